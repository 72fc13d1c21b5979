//! Prints clap's own output: help, the version, and usage errors.

use std::ffi::OsString;

use clap::error::ErrorKind;

use super::exit::Exit;
use super::failure::report_output_error;
use super::screen::Screen;
use super::typed::{self, with_one_dash};
use crate::view::Output;

/// Prints help and the version to standard output, and everything else as an error. Avoids clap's exit code 2, which
/// means "changes" here.
pub fn show(error: &clap::Error, argv: &[OsString]) -> Exit {
    let help = || aligned(&error.render().to_string());
    match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => {
            let out = Output::stdout();
            out.write(&help());
            match out.failure() {
                None => Exit::Success,
                Some(why) => {
                    report_output_error(&Screen::of_line(argv), &why);
                    Exit::Error
                }
            }
        }
        // The command was run without arguments, so print its help.
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            Output::stderr().write(&help());
            Exit::Error
        }
        _ => typed::failure(error, argv).show(&Screen::of_line(argv)),
    }
}

/// Rewrites options with one dash, and keeps their descriptions aligned with the continuation lines.
fn aligned(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for line in text.split_inclusive('\n') {
        let short = with_one_dash(line);
        let indent = short.len() - short.trim_start().len();
        let column =
            short[indent..].find("  ").filter(|_| short[indent..].starts_with('-') && short.len() < line.len());
        match column {
            Some(at) => {
                let (option, what) = short.split_at(indent + at);
                out.extend([option, " ", what]);
            }
            None => out.push_str(&short),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn option_descriptions_stay_aligned() {
        let columns =
            "      --out <FILE>  Save the plan,\n                    and go on\n  -h, --help        Print help\n";
        let expected =
            "      -out <FILE>   Save the plan,\n                    and go on\n  -h, -help         Print help\n";
        assert_eq!(aligned(columns), expected);
    }
}
