//! Extracts the command inside `ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd …"`, so that its words can be
//! edited like those of any other `ExecStart`.

use crate::formats::systemd::{is_shell_prefix, shell_words, split_variable};
use crate::settings::unit::Token;

/// Returns the program and its arguments, with their positions in the unit file. Returns `None` if `line` does not
/// start a shell, or if the shell does more than set variables and run one program.
pub fn command(line: &[Token]) -> Option<Vec<Token>> {
    let [shell, option, script] = line else { return None };
    if !matches!(shell.program_name().as_str(), "sh" | "bash" | "dash") || option.plain() != "-c" {
        return None;
    }
    let text = ['"', '\''].into_iter().find_map(|quote| script.raw.strip_prefix(quote)?.strip_suffix(quote))?;
    let offset = script.at.start + 1;
    let words = shell_words(text)?.into_iter().skip_while(|at| is_shell_prefix(&text[at.clone()]));
    let words =
        words.map(|at| Token { raw: as_seen_by_shell(&text[at.clone()]), at: offset + at.start..offset + at.end });
    let words: Vec<Token> = words.collect();
    let is_plain = |word: &Token| !word.raw.contains([';', '|', '&', '<', '>', '(', ')', '`', '\\']);
    (words.first()?.plain().starts_with('/') && words.iter().all(is_plain)).then_some(words)
}

/// Removes the backslashes before quotes, as systemd does. An unquoted variable is converted to systemd's notation for
/// one that is split into words.
fn as_seen_by_shell(word: &str) -> String {
    match split_variable(word) {
        Some(name) => format!("${name}"),
        None => word.replace("\\\"", "\"").replace("\\'", "'"),
    }
}
