//! Fixes in journals and exported types, whose formats have them as text.

use super::{Fix, FixStep, Invocation};

const COMMAND_START: &str = "`quorate ";
const NOTE_START: &str = " (and ";
const NOTE_END: &str = "possible secrets are not shown)";

/// The steps from which a neighboring field of text was rendered. They are not stored, and the default stands for a text
/// that came from elsewhere. So they cannot be compared: a type that has them compares its text.
#[derive(Debug, Clone, Default)]
pub struct TypedFixes(pub(crate) Vec<Fix>);

impl TypedFixes {
    /// Returns the fixes behind these texts.
    pub(crate) fn of(&self, texts: &[String]) -> Vec<Fix> {
        if Fix::texts(&self.0) == texts {
            return self.0.clone();
        }
        texts.iter().map(|text| Fix::from_stored(text)).collect()
    }

    pub(crate) fn of_one(&self, text: &str) -> Fix {
        Fix::join(self.of(&[text.to_owned()]), "")
    }
}

impl Fix {
    /// Finds the commands in a text that was read from a file, or passed to an exported function.
    pub(crate) fn from_stored(mut text: &str) -> Self {
        let mut steps = Vec::new();
        while let Some((before, rest)) = text.split_once(COMMAND_START)
            && let Some((args, after)) = rest.split_once('`')
        {
            let note_end = if after.starts_with(NOTE_START) { after.find(NOTE_END) } else { None };
            let (note, after) = after.split_at(note_end.map_or(0, |end| end + NOTE_END.len()));
            let command = Invocation {
                args: args.split(' ').map(str::to_owned).collect(),
                line: format!("quorate {args}"),
                // An option before the subcommand is `-chdir`, possibly quoted.
                is_complete: args.starts_with(['-', '\'']) || note_end.is_some(),
                note: note_end.map(|_| note.trim().to_owned()),
            };
            let begins_clause = before.is_empty() || before.trim_end().ends_with(['.', ';']);
            let is_subject = begins_clause && after.starts_with(' ');
            let is_aside = before.matches('(').count() > before.matches(')').count();
            steps.push(FixStep::Text(before.to_owned()));
            steps.push(if is_subject || is_aside { FixStep::Mention(command) } else { FixStep::Run(command) });
            text = after;
        }
        steps.push(FixStep::Text(text.to_owned()));
        Self { steps }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::{fix, mention, quorate};

    #[test]
    fn a_stored_fix_gets_its_commands_back() {
        let fix = fix!("see `etcdctl` (", mention!("runs"), "), then run ", quorate!("apply", "-replace=m2"), ".");
        assert_eq!(Fix::from_stored(&fix.to_string()), fix);
    }
}
