//! Sanitizes text from hosts for use in messages.

use crate::units::without_secrets;

/// The maximum number of characters of host text that a message shows.
const MAX_CHARS: usize = 200;

/// Returns the text as one truncated line, with secrets redacted and control characters and direction marks escaped.
pub fn sanitize(bytes: &[u8]) -> String {
    // No character is longer than four bytes.
    let text = without_secrets(&String::from_utf8_lossy(&bytes[..bytes.len().min(MAX_CHARS * 4)])).trim().to_owned();
    if text.is_empty() {
        return "no output".to_owned();
    }
    let mut out = String::new();
    for character in text.chars().take(MAX_CHARS) {
        let direction = matches!(character, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}');
        if character == '\n' {
            out.push_str(" | ");
        } else if character.is_control() || direction {
            out.extend(character.escape_default());
        } else {
            out.push(character);
        }
    }
    if text.chars().count() > MAX_CHARS || bytes.len() > MAX_CHARS * 4 {
        out.push('…');
    }
    out
}
