//! Lays out a fix, so that each command to run can be copied whole.

use crate::units::{Fix, FixStep};

/// A paragraph of a fix, or a command on a line of its own.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Line {
    Prose(String),
    Command(String),
}

pub(super) fn lines(fix: &Fix) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut prose = String::new();
    for step in &fix.steps {
        match step {
            FixStep::Run(command) => {
                if !prose.is_empty() {
                    lines.push(Line::Prose(prose));
                }
                lines.push(Line::Command(command.line.clone()));
                prose = command.note.clone().unwrap_or_default();
            }
            // The line break takes the place of the punctuation after a command.
            FixStep::Text(text) if prose.is_empty() && !lines.is_empty() => {
                prose.push_str(text.trim_start_matches([',', ';', ':', '.', ' ']));
            }
            FixStep::Text(text) => prose.push_str(text),
            FixStep::Mention(command) => prose.push_str(&command.to_string()),
        }
    }
    if !prose.is_empty() || lines.is_empty() {
        lines.push(Line::Prose(prose));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::{fix, mention, quorate};

    #[test]
    fn only_a_command_to_run_gets_its_own_line() {
        let fix = fix!("see ", mention!("runs"), ", then run ", quorate!("restore", "my backup"), ", or wait");
        let expected = [
            Line::Prose("see `quorate runs`, then run ".to_owned()),
            Line::Command("quorate restore 'my backup'".to_owned()),
            Line::Prose("or wait".to_owned()),
        ];
        assert_eq!(lines(&fix), expected);
    }
}
