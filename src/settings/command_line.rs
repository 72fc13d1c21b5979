//! Rewrites options in the words of a command line.

use crate::formats::options::flags;
use crate::knowledge::Knowledge;
use crate::settings::decide::{Decision, Setting};

/// The change to one word.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WordChange {
    Stays,
    /// Only the option's name changes.
    Renamed {
        old: String,
        new: String,
    },
    /// The word is replaced by these words.
    Becomes(Vec<String>),
}

/// Returns the options of a command line. If `hidden` is set, etcd ignores all of them except the name of the config
/// file.
pub fn settings(words: &[String], hidden: bool, knowledge: &Knowledge) -> Vec<Setting> {
    let flags = flags(words, knowledge);
    let is_repeated = |index: usize| flags[index + 1..].iter().any(|is_repeated| is_repeated.name == flags[index].name);
    flags
        .iter()
        .enumerate()
        .map(|(index, flag)| Setting {
            name: flag.name.clone(),
            value: flag.value.clone(),
            effective: !is_repeated(index) && (!hidden || flag.name == "config-file"),
        })
        .collect()
}

/// Translates the decision for each option into a change to each word.
pub fn words(words: &[String], decisions: &[Decision], knowledge: &Knowledge) -> Vec<WordChange> {
    let mut out = vec![WordChange::Stays; words.len()];
    for (flag, decision) in flags(words, knowledge).iter().zip(decisions) {
        let Decision::Becomes(new) = decision else { continue };
        if let [(name, value)] = new.as_slice()
            && *value == flag.value
        {
            out[flag.at] = WordChange::Renamed { old: flag.name.clone(), new: name.clone() };
            continue;
        }
        let dashes = if words[flag.at].starts_with("--") { "--" } else { "-" };
        let whole = new.iter().map(|(name, value)| format!("{dashes}{name}={value}")).collect();
        out[flag.at] = WordChange::Becomes(whole);
        for word in &mut out[flag.at + 1..flag.at + flag.words] {
            *word = WordChange::Becomes(Vec::new());
        }
    }
    out
}

/// Returns the command line with the changes applied.
pub fn applied(words: &[String], changes: &[WordChange]) -> Vec<String> {
    words
        .iter()
        .zip(changes)
        .flat_map(|(word, change)| match change {
            WordChange::Stays => vec![word.clone()],
            WordChange::Renamed { old, new } => vec![renamed(word, old, new)],
            WordChange::Becomes(new) => new.clone(),
        })
        .collect()
}

/// Renames the option in a word, which may be raw text with quotes.
pub fn renamed(word: &str, old: &str, new: &str) -> String {
    word.replacen(old, new, 1)
}
