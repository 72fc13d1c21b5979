//! Reads and edits the variables that a unit sets itself (`Environment=`), in its file or a drop-in, following
//! systemd.exec(5). A variable is identified by its position in its file.

use crate::formats::systemd::unquoted;
use crate::settings::drop_in;
use crate::settings::environment::{Changes, Variable, quoted};
use crate::settings::unit::{Directive, Token, directives, remove};

const KEY: &str = "Environment";

/// Returns the effective assignments, each with the index of its file. `files` are in the order in which systemd reads
/// them.
pub fn variables(files: &[(&str, &str)]) -> Vec<(usize, Variable)> {
    let mut set = Vec::new();
    for (file, (_, text)) in files.iter().enumerate() {
        for (first, directive) in numbered(text) {
            if directive.words.is_empty() {
                // An empty directive resets the earlier ones.
                set.clear();
            }
            set.extend(assigned(first, &directive).map(|variable| (file, variable)));
        }
    }
    set
}

/// Returns the path and text of a drop-in that redeclares the variables of a packaged file, so that they can be edited.
///
/// Before systemd 235 a drop-in cannot remove a single variable, and etcd rejects some variables even when they are
/// empty. So this drop-in resets the list and repeats it. It is read right after the packaged file, so the
/// administrator's later drop-ins keep their effect.
pub fn restated(files: &[(&str, &str)], packaged: usize) -> Result<(String, String), String> {
    let path = drop_in::for_variables(files, packaged)?;
    let mut lines = String::new();
    for (_, text) in &files[..drop_in::read_before(files, &path)] {
        for directive in directives(text, KEY) {
            if directive.words.is_empty() {
                lines.clear();
            }
            lines.extend(directive.words.iter().map(|word| format!("{KEY}={}\n", &text[word.at.clone()])));
        }
    }
    let source = files[packaged].0;
    drop_in::check_copy(&lines, source)?;
    Ok((path, format!("# By quorate: replaces the {KEY} settings of {source}.\n[Service]\n{KEY}=\n{lines}")))
}

/// Returns the file with the changes applied.
pub fn edited(text: &str, changes: &Changes) -> Result<String, String> {
    let mut out = text.to_owned();
    for (first, directive) in numbered(text).iter().rev() {
        let words = || directive.words.iter().zip(*first..first + directive.words.len());
        if !directive.words.is_empty() && words().all(|(_, index)| changes.get(&index).is_some_and(Vec::is_empty)) {
            // Remove the whole line, because an empty directive would reset the earlier ones.
            let line_break = usize::from(out[directive.whole.end..].starts_with('\n'));
            out.replace_range(directive.whole.start..directive.whole.end + line_break, "");
            continue;
        }
        for (word, index) in words().rev() {
            match changes.get(&index) {
                Some(new) if new.is_empty() => remove(&mut out, word.at.clone()),
                Some(new) => out.replace_range(word.at.clone(), &assignments(word, new)?),
                None => {}
            }
        }
    }
    let wanted = all(text).into_iter().flat_map(|variable| match changes.get(&variable.place) {
        Some(new) => new.clone(),
        None => vec![(variable.name, variable.value)],
    });
    if all(&out).into_iter().map(|variable| (variable.name, variable.value)).eq(wanted) {
        Ok(out)
    } else {
        Err("its Environment uses a syntax that quorate does not edit".to_owned())
    }
}

/// Returns each directive with the position of its first word.
fn numbered(text: &str) -> Vec<(usize, Directive)> {
    let mut next = 0;
    let number = |directive: Directive| {
        let first = next;
        next += directive.words.len();
        (first, directive)
    };
    directives(text, KEY).into_iter().map(number).collect()
}

fn assigned(first: usize, directive: &Directive) -> impl Iterator<Item = Variable> {
    directive.words.iter().zip(first..).map(|(word, index)| {
        let (name, value) = parse_assignment(word);
        Variable { name, value, place: index }
    })
}

/// Parses a word into a name and a value. systemd ignores a word that is not an assignment. Here it gets an empty
/// value, so that an edit that accidentally produces one is detected.
fn parse_assignment(word: &Token) -> (String, String) {
    let text = unquoted(&word.raw);
    let (name, value) = text.split_once('=').unwrap_or((&text, ""));
    (name.to_owned(), value.to_owned())
}

/// Returns all variables, effective or not.
fn all(text: &str) -> Vec<Variable> {
    numbered(text).iter().flat_map(|(first, directive)| assigned(*first, directive)).collect()
}

/// Returns the text that replaces a word.
fn assignments(word: &Token, new: &[(String, String)]) -> Result<String, String> {
    // systemd expands these characters.
    if word.raw.contains(['%', '\\']) {
        return Err(format!("{} is written with specifiers or escapes", word.raw));
    }
    let (old, value) = parse_assignment(word);
    let format_assignment = |(name, new_value): &(String, String)| {
        // If the value is unchanged, keep its quoting.
        Ok(if *new_value == value {
            word.raw.replacen(&old, name, 1)
        } else {
            quoted(name, &format!("{name}={new_value}"))?
        })
    };
    let words: Result<Vec<String>, String> = new.iter().map(format_assignment).collect();
    Ok(words?.join(" "))
}
