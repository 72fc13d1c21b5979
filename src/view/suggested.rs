//! The commands that a hint suggests, as values.
//!
//! Hints are strings in exported types and in journals, so a command is written in them as a code span that begins with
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
}
