//! Detects deceptive characters and makes text safe to display.

use crate::units::escape::Hidden;
use icu_segmenter::GraphemeClusterSegmenter;

/// The maximum length of a value quoted in a message.
const MAX_QUOTE_CHARS: usize = 64;

/// Returns whether `c` is a control character, or reorders or hides text on screen.
pub fn is_unsafe_char(c: char) -> bool {
    Hidden::of(c).is_some_and(|hidden| hidden != Hidden::Modifier)
}

/// Replaces every unsafe character except newlines with its Unicode escape.
pub fn plain(text: &str) -> String {
    if !text.contains(|c| c != '\n' && is_unsafe_char(c)) {
        return text.to_owned();
    }
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        if c != '\n' && is_unsafe_char(c) {
            out.extend(c.escape_unicode());
        } else {
            out.push(c);
        }
    }
    out
}

/// Quotes text for a message, truncating it and escaping unsafe characters.
pub fn quoted(text: &str) -> String {
    let mut out = String::from("\"");
    for (count, c) in text.chars().enumerate() {
        if count >= MAX_QUOTE_CHARS {
            out.push('…');
            break;
        }
        match c {
            '"' => out.push_str("\\\""),
            '\n' => out.push_str("\\n"),
            '\t' => out.push_str("\\t"),
            c if is_unsafe_char(c) => out.extend(c.escape_unicode()),
            c => out.push(c),
        }
    }
    out.push('"');
    out
}

/// Returns the known name closest to `input`, if it is close enough to suggest.
pub fn did_you_mean<'a>(input: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    if input.chars().count() > MAX_QUOTE_CHARS {
        return None;
    }
    let input_folded = input.to_lowercase().replace('-', "_");
    let length = input_folded.chars().count();
    let max_distance = |name: &str| 1 + name.len().min(input.len()) / 5;
    // The distance is slow to compute. It is at least the difference in length, and at least the number of missing letters.
    let has_similar_length =
        |name: &&str| name.chars().take(2 * MAX_QUOTE_CHARS).count().abs_diff(length) <= max_distance(name);
    known
        .into_iter()
        .filter(has_similar_length)
        .map(|name| (name.to_lowercase().replace('-', "_"), name))
        .filter(|(folded, name)| input_folded.chars().filter(|c| !folded.contains(*c)).count() <= max_distance(name))
        .map(|(folded, name)| (strsim::damerau_levenshtein(&input_folded, &folded), name))
        .filter(|(distance, name)| *distance <= max_distance(name) && *distance < input.len())
        .min()
        .map(|(_, name)| name)
}

/// Splits text into grapheme clusters, so that a letter with its accents counts as one character.
pub fn graphemes(text: &str) -> impl Iterator<Item = &str> {
    let ends = GraphemeClusterSegmenter::new().segment_str(text).skip(1);
    ends.scan(0, |start, end| Some(&text[std::mem::replace(start, end)..end]))
}

/// Returns the passwords and sensitive defaults that appear literally in a spec. It uses text matching, so that they
/// can also be redacted from errors about a file that does not parse.
pub fn literal_secrets(text: &str) -> Vec<&str> {
    let mut found = Vec::new();
    // A variable block ends no later than where the next one starts.
    for part in text.split("\nvariable") {
        let is_sensitive = part.contains("sensitive");
        for line in part.lines() {
            for name in ["password", "passwd", "pass", "passphrase", "secret", "oidc_token", "connection_string"] {
                found.extend(literals_of(name, line));
            }
            if is_sensitive {
                found.extend(literals_of("default", line));
            }
            found.extend(logins(line));
            found.extend(signatures(line));
        }
    }
    found.extend(private_keys(text));
    found
}

/// Returns the signature of each SAS token in a line.
fn signatures(line: &str) -> impl Iterator<Item = &str> {
    line.split(['?', '&', '"']).filter_map(|parameter| parameter.strip_prefix("sig="))
}

/// Returns the `user:password` part of each URL in a line.
fn logins(line: &str) -> impl Iterator<Item = &str> {
    line.match_indices("://").filter_map(|(at, found)| {
        let rest = &line[at + found.len()..];
        let authority = &rest[..rest.find(['/', '"', '?', ' ']).unwrap_or(rest.len())];
        authority.rsplit_once('@').map(|(login, _)| login)
    })
}

/// Returns the lines of private keys that were pasted into `text`.
fn private_keys(text: &str) -> impl Iterator<Item = &str> {
    let mut in_key = false;
    text.lines().map(str::trim).filter(move |line| {
        in_key |= line.contains("-----BEGIN ") && line.contains("PRIVATE KEY");
        let is_key_line = in_key && !line.is_empty();
        in_key &= !line.contains("-----END ");
        is_key_line
    })
}

/// Returns the literal values, quoted or not, that a line assigns to attributes whose names end in `name`.
fn literals_of<'t>(name: &'t str, line: &'t str) -> impl Iterator<Item = &'t str> {
    const QUOTES: [char; 6] = ['"', '\'', '`', '\u{201c}', '\u{201d}', '\u{201e}'];
    line.match_indices(name).filter_map(move |(at, _)| {
        let rest = line[at + name.len()..].trim_start_matches(QUOTES).trim_start();
        let value = rest.strip_prefix(['=', ':'])?.trim_start();
        let plain = value.trim_start_matches(QUOTES);
        let end = if plain.len() < value.len() { plain.find(QUOTES) } else { plain.find([',', '}', ';', ' ', '\t']) };
        let literal = &plain[..end.unwrap_or(plain.len())];
        let is_expression = literal.contains("${") || plain.len() == value.len() && literal.contains(['.', '(']);
        let is_word = ["true", "false", "null"].contains(&literal);
        (!is_expression && !is_word).then_some(literal)
    })
}

/// Returns whether `text` looks like an unquoted version, address or path: it contains a dot or a slash, and no
/// expression syntax.
pub fn is_unquoted(text: &str) -> bool {
    let is_name = ["var.", "local.", "each.", "path.", "module."].iter().any(|root| text.starts_with(root));
    !is_name && text.contains(['.', '/']) && text.chars().all(|c| c.is_ascii_alphanumeric() || "._-/:".contains(c))
}

/// Removes the byte order mark that Windows programs put at the start of a file.
pub fn without_bom(text: &str) -> &str {
    text.strip_prefix('\u{feff}').unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quoted_text_is_truncated_and_escaped() {
        assert_eq!(quoted("a\u{1b}[31m\u{202e}\n"), "\"a\\u{1b}[31m\\u{202e}\\n\"");
        assert!(quoted(&"x".repeat(10_000)).chars().count() < 80);
    }

    #[test]
    fn passwords_are_found_without_parsing() {
        let found = |text| literal_secrets(text);
        assert_eq!(found("client { user = \"root\", password = \"hunter2, too\" }"), ["hunter2, too"]);
        assert_eq!(
            found("password = hunter2\n \"password\": 'x y'\npassword = \u{201c}äö\u{201d}"),
            ["hunter2", "x y", "äö"]
        );
        assert_eq!(found("url = \"https://ci:hunter2@mirror/a@b\""), ["ci:hunter2"]);
        assert_eq!(found("https://mirror/a@b"), [""; 0]);
        let key = "key = \"-----BEGIN RSA PRIVATE KEY-----\nMIIE\n-----END RSA PRIVATE KEY-----\"\nuser = 1";
        assert_eq!(found(key).len(), 3);
        assert_eq!(found("become_pass = hunter2"), ["hunter2"]);
        assert_eq!(found("password = var.pw\npassword = file(\"x\")\npassword_file = \"x\"\nthe password"), [""; 0]);
        let text =
            "variable \"v\" {\n default = \"3.5\"\n}\nvariable \"s\" {\n default: \"hunter2\"\n sensitive = true\n}\n";
        assert_eq!(found(text), ["hunter2"]);
    }

    #[test]
    fn only_similar_names_are_suggested() {
        assert_eq!(did_you_mean("adress", ["address", "name"]), Some("address"));
        assert_eq!(did_you_mean("identity-file", ["identity_file"]), Some("identity_file"));
        assert_eq!(did_you_mean("whatever", ["address", "name"]), None);
        assert_eq!(did_you_mean(&"x".repeat(100_000), ["address"]), None);
    }
}
