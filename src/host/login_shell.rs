//! Turns a list of words into a command line that every login shell runs alike.
//!
//! sshd hands a command to the account's shell as one string, and shells disagree on quoting. Even in single quotes,
//! tcsh rejects a newline and expands `!`, and fish reads backslashes. Old versions of csh also limit a word's length.
//! So the login shell gets only short words of harmless characters. Any other word is encoded, and `sh` decodes it.

/// Run as `sh -c DECODER sh PIECES…`. The first character of a piece says what the rest is: a whole word after `:`, a
/// part of an encoded word after `+`, and its last part after `.`. The dot that printf adds protects trailing newlines.
const DECODER: &str = "w=; for p do shift; case $p in :*) set -- \"$@\" \"${p#?}\" ;; +*) w=$w${p#?} ;; \
    *) w=$(printf %b \"$w${p#?}.\"); set -- \"$@\" \"${w%.}\"; w= ;; esac; done; exec \"$@\"";

/// The length at which a word is split. The strictest csh accepts about 1,020 bytes.
const PIECE_LENGTH: usize = 900;

/// Returns the line that replaces the login shell with the program in the first word. No word may contain a NUL byte.
pub(super) fn command_line(words: &[String]) -> String {
    if words.iter().all(|word| is_plain(word)) {
        return exec(words);
    }
    let mut arguments = Vec::from(["sh", "-c", DECODER, "sh"].map(str::to_owned));
    arguments.extend(words.iter().flat_map(|word| pieces(word)));
    exec(&arguments)
}

/// Without `exec`, tcsh and fish would stay as the command's parent, and report its signals as exit codes.
fn exec(words: &[String]) -> String {
    format!("exec '{}'", words.join("' '"))
}

fn is_plain(word: &str) -> bool {
    word.len() <= PIECE_LENGTH && word.bytes().all(is_literal)
}

/// Whether every shell leaves the byte alone in single quotes, in any locale.
fn is_literal(byte: u8) -> bool {
    matches!(byte, b' '..=b'~') && !matches!(byte, b'\'' | b'\\' | b'!')
}

fn pieces(word: &str) -> Vec<String> {
    if is_plain(word) {
        return vec![format!(":{word}")];
    }
    let mut pieces = Vec::new();
    let mut piece = String::new();
    for byte in word.bytes() {
        if piece.len() >= PIECE_LENGTH {
            pieces.push(format!("+{piece}"));
            piece.clear();
        }
        if is_literal(byte) {
            piece.push(char::from(byte));
        } else {
            // No shell reads a backslash before a digit in single quotes.
            piece.push_str(&format!("\\0{byte:03o}"));
        }
    }
    pieces.push(format!(".{piece}"));
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_words_are_only_quoted() {
        assert_eq!(command_line(&["echo", "", "a $b"].map(str::to_owned)), "exec 'echo' '' 'a $b'");
    }

    #[test]
    fn the_login_shell_gets_only_short_and_harmless_words() {
        assert!(is_plain(DECODER));
        assert_eq!(pieces("a!\n"), [".a\\0041\\0012"]);
        let long = pieces(&"it's\n".repeat(1000));
        assert!(long.iter().all(|piece| piece.len() < 1000 && !piece.contains(['\'', '\n'])), "{long:?}");
    }
}
