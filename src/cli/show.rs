//! `quorate show FILE`: prints a saved plan as it was first shown, or as Markdown for a pull request.

use super::args::ShowArgs;
use super::context::Screen;
use super::exit::Exit;
use super::failure::Failure;
use crate::plan::file::{self, Saved};
use crate::view::plan_markdown;

pub fn run(args: &ShowArgs, screen: &Screen) -> Result<Exit, Failure> {
    match file::load_any(&args.file)? {
        Saved::One(plan) if args.markdown => screen.out.write(&plan_markdown(&plan)),
        Saved::One(plan) => screen.show_plan(&plan),
        Saved::Fleet(plan) => super::fleet::plan::show(&plan, args.markdown, screen),
    }
    Ok(Exit::Success)
}
