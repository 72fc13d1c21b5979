//! Shell quoting for the commands that are suggested to the user.

/// Quotes `text` unless a shell would already treat it as one literal word.
pub fn shell_word(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_./=+:,@".contains(c);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', "'\\''"))
}

/// Quotes `words` and joins them into a shell command.
pub fn shell_words(words: &[String]) -> String {
    words.iter().map(|word| shell_word(word)).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn special_characters_are_quoted() {
        for (text, word) in [
            ("prod.plan", "prod.plan"),
            ("my plan", "'my plan'"),
            ("it's", "'it'\\''s'"),
            ("$(rm)", "'$(rm)'"),
            ("", "''"),
        ] {
            assert_eq!(shell_word(text), word);
        }
        let words = ["ssh-keygen", "-R", "[10.0.0.11]:2222"].map(str::to_owned);
        assert_eq!(shell_words(&words), "ssh-keygen -R '[10.0.0.11]:2222'");
    }
}
