//! Rewrites options in the words of a command line.

use crate::knowledge::Knowledge;
use crate::observe::options::flags;
use crate::settings::decide::{Fate, Setting};

/// The change to one word.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Word {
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
    let later = |place: usize| flags[place + 1..].iter().any(|later| later.name == flags[place].name);
    flags
        .iter()
        .enumerate()
        .map(|(place, flag)| Setting {
            name: flag.name.clone(),
            value: flag.value.clone(),
            effective: !later(place) && (!hidden || flag.name == "config-file"),
        })
        .collect()
}

/// Translates the decision for each option into a change to each word.
pub fn words(words: &[String], fates: &[Fate], knowledge: &Knowledge) -> Vec<Word> {
    let mut out = vec![Word::Stays; words.len()];
    for (flag, fate) in flags(words, knowledge).iter().zip(fates) {
        let Fate::Becomes(new) = fate else { continue };
        if let [(name, value)] = new.as_slice()
            && *value == flag.value
        {
            out[flag.at] = Word::Renamed { old: flag.name.clone(), new: name.clone() };
            continue;
        }
        let dashes = if words[flag.at].starts_with("--") { "--" } else { "-" };
        let whole = new.iter().map(|(name, value)| format!("{dashes}{name}={value}")).collect();
        out[flag.at] = Word::Becomes(whole);
        for word in &mut out[flag.at + 1..flag.at + flag.words] {
            *word = Word::Becomes(Vec::new());
        }
    }
    out
}

/// Returns the command line with the changes applied.
pub fn applied(words: &[String], changes: &[Word]) -> Vec<String> {
    words
        .iter()
        .zip(changes)
        .flat_map(|(word, change)| match change {
            Word::Stays => vec![word.clone()],
            Word::Renamed { old, new } => vec![renamed(word, old, new)],
            Word::Becomes(new) => new.clone(),
        })
        .collect()
}

/// Renames the option in a word, which may be raw text with quotes.
pub fn renamed(word: &str, old: &str, new: &str) -> String {
    word.replacen(old, new, 1)
}
