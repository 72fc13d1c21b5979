//! Expands specifiers such as `%i` and `%H` in a unit's command. Before version 233, systemd reports them unexpanded.

use crate::formats::systemd::{Exec, Properties};

/// Returns the command as systemd runs it. The probe adds `Specifier` properties only if systemd has not expanded them.
pub fn expand(exec: Exec, unit: &Properties) -> Exec {
    if unit.all("Specifier").is_empty() {
        return exec;
    }
    Exec { args: exec.args.iter().map(|word| expand_word(word, unit)).collect(), ..exec }
}

fn expand_word(word: &str, unit: &Properties) -> String {
    let mut out = String::new();
    let mut characters = word.chars().peekable();
    while let Some(character) = characters.next() {
        match characters.peek().and_then(|letter| value(*letter, unit)) {
            Some(value) if character == '%' => {
                out.push_str(&value);
                characters.next();
            }
            _ => out.push(character),
        }
    }
    out
}

fn value(letter: char, unit: &Properties) -> Option<String> {
    let name = unit.get("Id");
    let stem = name.strip_suffix(".service").unwrap_or(name);
    let (prefix, instance) = stem.split_once('@').unwrap_or((stem, ""));
    Some(match letter {
        '%' => "%".to_owned(),
        'n' => name.to_owned(),
        'N' => stem.to_owned(),
        'p' => prefix.to_owned(),
        'P' => unescape(prefix),
        'i' => instance.to_owned(),
        'I' => unescape(instance),
        't' => "/run".to_owned(),
        'u' => Some(unit.get("User")).filter(|user| !user.is_empty()).unwrap_or("root").to_owned(),
        _ => unit.all("Specifier").iter().find_map(|line| line.strip_prefix(letter)?.strip_prefix(' '))?.to_owned(),
    })
}

/// Reverses `systemd-escape`: `-` is a slash, and `\x2d` is a byte.
fn unescape(part: &str) -> String {
    let part = part.replace('-', "/");
    let mut pieces = part.split("\\x");
    let mut bytes = pieces.next().unwrap_or_default().as_bytes().to_vec();
    for piece in pieces {
        let (digits, rest) = piece.split_at_checked(2).unwrap_or(("", piece));
        bytes.extend(u8::from_str_radix(digits, 16));
        bytes.extend(rest.as_bytes());
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expanded(properties: &str, word: &str) -> String {
        let exec = Exec { path: "/usr/bin/etcd".to_owned(), args: vec![word.to_owned()] };
        expand(exec, &Properties::parse(properties)).args.concat()
    }

    #[test]
    fn expands_specifiers_for_old_systemd() {
        let unit = "Id=etcd@a-m\\x2d1.service\nUser=etcd\nSpecifier=H h1\n";
        assert_eq!(expanded(unit, "%H %p %i %I %u %%H %z 5%"), "h1 etcd a-m\\x2d1 a/m-1 etcd %H %z 5%");
    }

    #[test]
    fn does_not_expand_twice() {
        assert_eq!(expanded("Id=etcd.service\n", "%n%%"), "%n%%");
    }
}
