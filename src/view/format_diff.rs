//! The unified diff that `fmt -diff` prints.
//!
//! The formatter changes lines in place, and removes only blank lines at the end. So each line is compared with the one of the
//! same number. A general diff would take quadratic time when most lines change.

use similar::udiff::UnifiedHunkHeader;
use similar::{ChangeTag, DiffOp};

use crate::units::escape::escape_lines;
use crate::view::terminal::page::{Style, Tone, paint};

/// The number of unchanged lines around a change.
const CONTEXT_LINES: usize = 3;

/// Renders the changes that formatting makes to one file.
pub fn diff_text(name: &str, old: &str, new: &str, style: Style) -> String {
    let old: Vec<&str> = old.split_inclusive('\n').collect();
    let new: Vec<&str> = new.split_inclusive('\n').collect();
    let hunks = similar::group_diff_ops(compare_by_position(&old, &new), CONTEXT_LINES);
    if hunks.is_empty() {
        return String::new();
    }
    let mut out = String::new();
    let mut write = |tone: Tone, text: &str| {
        for line in escape_lines(text).lines() {
            out.push_str(&paint(style.color, tone, line));
            out.push('\n');
        }
    };
    write(Tone::Bad, &format!("--- {name}"));
    write(Tone::Good, &format!("+++ {name}"));
    for hunk in &hunks {
        write(Tone::Faint, &UnifiedHunkHeader::new(hunk).to_string());
        for change in hunk.iter().flat_map(|operation| operation.iter_changes(&old, &new)) {
            let tone = match change.tag() {
                ChangeTag::Delete => Tone::Bad,
                ChangeTag::Insert => Tone::Good,
                ChangeTag::Equal => Tone::Plain,
            };
            let line: &str = change.value();
            write(tone, &format!("{}{line}", change.tag()));
            if !line.ends_with('\n') {
                write(Tone::Plain, "\\ No newline at end of file");
            }
        }
    }
    out
}

/// Returns one operation for each run of equal or of different lines.
fn compare_by_position(old: &[&str], new: &[&str]) -> Vec<DiffOp> {
    let are_equal: Vec<bool> = (0..old.len().max(new.len())).map(|at| old.get(at) == new.get(at)).collect();
    let mut operations = Vec::new();
    let mut start = 0;
    for run in are_equal.chunk_by(|one, next| one == next) {
        let end = start + run.len();
        operations.push(if run[0] {
            DiffOp::Equal { old_index: start, new_index: start, len: run.len() }
        } else {
            // Only the last run can reach past the end of one text.
            let old_len = end.min(old.len()) - start;
            let new_len = end.min(new.len()) - start;
            DiffOp::Replace { old_index: start, old_len, new_index: start, new_len }
        });
        start = end;
    }
    operations
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_characters_are_escaped() {
        let text = diff_text("a.hcl", "a  = 1\nb = \"\u{1b}[2J\"\n", "a = 1\nb = \"\u{1b}[2J\"\n", Style::plain(80));
        assert_eq!(text, "--- a.hcl\n+++ a.hcl\n@@ -1,2 +1,2 @@\n-a  = 1\n+a = 1\n b = \"\\u{1b}[2J\"\n");
    }

    #[test]
    fn the_diff_is_that_of_a_general_algorithm() {
        let same = "a\nb\nc\nd\ne\nf\ng\nh\n";
        for (old, new) in [
            (same.to_owned(), same.to_owned()),
            (format!("x=1\ny=2\n{same}z=3\n"), format!("x = 1\ny = 2\n{same}z = 3\n")),
            (format!("{same}\n\n"), same.to_owned()),
            (same.trim_end().to_owned(), same.to_owned()),
            ("\n".to_owned(), String::new()),
        ] {
            let expected =
                similar::TextDiff::from_lines(&old, &new).unified_diff().header("a.hcl", "a.hcl").to_string();
            assert_eq!(diff_text("a.hcl", &old, &new, Style::plain(80)), expected);
        }
    }
}
