//! Prints clap's own output: help, the version, and usage errors.

use std::ffi::OsString;

use clap::error::ErrorKind;

use super::commands::GROUPS;
use super::exit::Exit;
use super::failure::report_output_error;
use super::screen::Screen;
use super::typed::{self, with_one_dash};
use crate::view::Output;

/// Prints help and the version to standard output, and everything else as an error. Avoids clap's exit code 2, which
/// means "changes" here.
pub fn show(error: &clap::Error, argv: &[OsString]) -> Exit {
    let help = || grouped(&aligned(&error.render().to_string()));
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

/// Sorts the list of all commands under headings, which clap cannot do. Any other help is returned as it is.
fn grouped(text: &str) -> String {
    let regroup = || {
        let (before, rest) = text.split_once("Commands:\n")?;
        let (list, after) = rest.split_once("\n\n")?;
        let lines: Vec<&str> = list.lines().collect();
        let entries: Vec<&[&str]> = lines.chunk_by(|_, next| next.starts_with("   ")).collect();
        let entry = |name: &&str| entries.iter().find(|entry| entry[0].split_whitespace().next() == Some(name));
        let mut out = before.to_owned();
        for (heading, names) in GROUPS {
            let entries = names.iter().map(|name| Some(entry(name)?.join("\n"))).collect::<Option<Vec<_>>>()?;
            out.push_str(&format!("{heading}:\n{}\n\n", entries.join("\n")));
        }
        Some(out + after)
    };
    regroup().unwrap_or_else(|| text.to_owned())
}

/// Rewrites options with one dash, and keeps their descriptions aligned with the continuation lines.
fn aligned(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for line in text.split_inclusive('\n') {
        let short = with_one_dash(line);
        let indent = short.len() - short.trim_start().len();
        let column = if short[indent..].starts_with('-') && short.len() < line.len() {
            short[indent..].find("  ")
        } else {
            None
        };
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

    #[test]
    fn the_help_has_every_command_under_one_heading() {
        let mut definition = crate::cli::definition();
        let help = grouped(&definition.render_help().to_string());
        assert!(help.contains("Check a cluster:\n  status ") && !help.contains("Commands:"), "{help}");
        for command in definition.get_subcommands() {
            assert_eq!(help.matches(&format!("\n  {} ", command.get_name())).count(), 1, "{}", command.get_name());
        }
    }
}
