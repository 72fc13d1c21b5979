//! The commands that a hint suggests, as values.
//!
//! The cures of causes are typed, and do not pass through here. But the hints of errors, refusals and findings are strings
//! in exported types and in journals, so a command is written in them as a code span that begins with
//! the program's name. Only that markup and the command line's own syntax have meaning here; the prose has none.

/// Opens the code span of a suggested command.
const OPEN: &str = "`quorate ";

/// A piece of a hint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Part<'a> {
    Prose(&'a str),
    Command(SuggestedCommand<'a>),
}

/// Splits a hint into prose and commands. Every command is followed by prose, which may be empty.
pub(super) fn parts(mut hint: &str) -> Vec<Part<'_>> {
    let mut parts = Vec::new();
    while let Some((before, rest)) = hint.split_once(OPEN)
        && let Some((line, after)) = rest.split_once('`')
    {
        parts.extend([Part::Prose(before), Part::Command(SuggestedCommand::parse(line))]);
        hint = after;
    }
    parts.push(Part::Prose(hint));
    parts
}

/// A paragraph of a hint, or a command on a line of its own.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Line {
    Prose(String),
    Command(String),
}

/// Sets the suggested commands apart. One that is only mentioned, in parentheses or as the subject of a clause, stays in
/// its sentence.
pub(super) fn lines(hint: &str) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut prose = String::new();
    let mut parts = parts(hint).into_iter().peekable();
    while let Some(part) = parts.next() {
        match part {
            Part::Prose(text) if prose.is_empty() && !lines.is_empty() => {
                prose.push_str(text.trim_start_matches([',', ';', ':', '.', ' ']));
            }
            Part::Prose(text) => prose.push_str(text),
            Part::Command(SuggestedCommand { line, .. }) => {
                let begins_clause = prose.is_empty() || prose.trim_end().ends_with(['.', ';']);
                let has_verb = matches!(parts.peek(), Some(Part::Prose(text)) if text.starts_with(' '));
                if (begins_clause && has_verb) || prose.matches('(').count() > prose.matches(')').count() {
                    prose.push_str(&format!("{OPEN}{line}`"));
                } else {
                    lines.extend([Line::Prose(std::mem::take(&mut prose)), Line::Command(format!("quorate {line}"))]);
                }
            }
        }
    }
    lines.push(Line::Prose(prose));
    lines.retain(|line| !matches!(line, Line::Prose(text) if text.is_empty()) || hint.is_empty());
    lines
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SuggestedCommand<'a> {
    /// The command line after the program's name.
    pub line: &'a str,
    pub needs: Needs,
    /// The subcommand, if the hint adds no options to it. The user's own invocation of it can then take its place.
    pub bare: Option<&'a str>,
}

/// Which of the user's options a suggested command needs in order to work when it is pasted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Needs {
    Nothing,
    /// `-chdir`.
    Directory,
    /// `-chdir`, `-var`, `-var-file` and `-cluster`.
    Spec,
}

impl<'a> SuggestedCommand<'a> {
    fn parse(line: &'a str) -> Self {
        let words: Vec<&str> = line.split(' ').collect();
        let selects_spec = |word: &&str| word.starts_with("-var") || word.starts_with("-cluster=");
        let needs = match words.as_slice() {
            // An option before the subcommand is `-chdir`, possibly quoted: the command is complete.
            [first, ..] if first.starts_with(['-', '\'']) => Needs::Nothing,
            ["explain" | "help" | "completion" | "man" | "version", ..] | [.., "-help" | "--help"] => Needs::Nothing,
            ["fmt" | "import" | "show", ..] | ["apply", "FILE", ..] => Needs::Directory,
            _ if words.iter().any(selects_spec) => Needs::Directory,
            _ => Needs::Spec,
        };
        let bare = match words.as_slice() {
            [name] => Some(*name),
            // The user's own `restore` names the backup.
            [name @ "restore", rest @ ..] if !rest.iter().any(|word| word.starts_with('-')) => Some(*name),
            _ => None,
        };
        Self { line, needs, bare }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_needs_only_the_options_that_it_accepts_and_lacks() {
        for (line, needs) in [
            ("plan -out=FILE", Needs::Spec),
            ("runs show ID", Needs::Spec),
            ("apply FILE", Needs::Directory),
            ("apply -var a=1", Needs::Directory),
            ("explain let-in", Needs::Nothing),
            ("backup -help", Needs::Nothing),
            ("'-chdir=my prod' plan", Needs::Nothing),
        ] {
            assert_eq!(SuggestedCommand::parse(line).needs, needs, "{line}");
        }
    }

    #[test]
    fn other_code_spans_and_an_unclosed_one_are_prose() {
        let plan = SuggestedCommand { line: "plan", needs: Needs::Spec, bare: Some("plan") };
        assert_eq!(
            parts("`etcdctl defrag`, `quorate plan`, `quorate apply"),
            [Part::Prose("`etcdctl defrag`, "), Part::Command(plan), Part::Prose(", `quorate apply")]
        );
    }

    #[test]
    fn a_suggested_command_is_printed_on_its_own_line() {
        let hint =
            "see (`quorate runs`), then run `quorate -chdir=a apply -replace=m2`, or wait. `quorate clean` helps";
        let text = crate::view::error_text("it failed", &[hint.to_owned()], crate::view::Style::plain(40));
        let lines: Vec<&str> = text.lines().skip(2).map(str::trim).collect();
        let command = "quorate -chdir=a apply -replace=m2";
        assert_eq!(lines, ["Fix: see (`quorate runs`), then run", command, "or wait. `quorate clean` helps"]);
    }
}
