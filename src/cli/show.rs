//! `quorate show FILE`: prints a saved plan as it was first shown, or as Markdown for a pull request.

use super::args::ShowArgs;
use super::context::Screen;
use super::exit::Exit;
use super::failure::Failure;
use crate::plan::file;
use crate::view::plan_markdown;

pub fn run(args: &ShowArgs, screen: &Screen) -> Result<Exit, Failure> {
    let plan = file::load(&args.file)?;
    if args.markdown {
        screen.out.write(&plan_markdown(&plan));
    } else {
        screen.show_plan(&plan);
    }
    Ok(Exit::Success)
}
