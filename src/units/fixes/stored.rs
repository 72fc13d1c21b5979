//! Fixes in journals and JSON, whose formats have them as text.

use std::cmp::Ordering;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Fix, FixStep, Invocation};

const COMMAND_START: &str = "`quorate ";
const NOTE_START: &str = " (and ";
const NOTE_END: &str = "possible secrets are not shown)";

impl Serialize for Fix {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_plain_text())
    }
}

impl<'de> Deserialize<'de> for Fix {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Self::from_stored(&String::deserialize(deserializer)?))
    }
}

#[cfg(test)]
impl schemars::JsonSchema for Fix {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Fix".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        String::json_schema(generator)
    }
}

/// A fix equals the one that is read back from its text.
impl PartialEq for Fix {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Fix {}

impl PartialOrd for Fix {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Fix {
    fn cmp(&self, other: &Self) -> Ordering {
        self.to_plain_text().cmp(&other.to_plain_text())
    }
}

impl Fix {
    /// Finds the commands in a text that was read from a file.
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
        assert_eq!(Fix::from_stored(&fix.to_string()).steps, fix.steps);
    }
}
