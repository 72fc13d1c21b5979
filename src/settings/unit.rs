//! Edits options in a unit's effective `ExecStart`, in the unit file or a drop-in. It implements as much of
//! systemd.unit(5) as is needed to change single words and preserve everything else.

use std::ops::Range;

use crate::formats::systemd::{is_shell_prefix, shell_words, split_variable};
use crate::settings::command_line::{WordChange, renamed};
use crate::settings::drop_in;

const EXEC_START: &str = "ExecStart";
const NEEDS_QUOTES: &str = "the new value has characters that would need quotes";

/// A word of a command line in a unit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Token {
    /// The text with its quotes. Line continuations inside it are blanks. Behind a shell, this is what the shell sees.
    pub raw: String,
    pub at: Range<usize>,
}

/// One assignment to a key in the `Service` section.
pub struct Directive {
    /// Empty if the directive resets the earlier ones.
    pub words: Vec<Token>,
    /// The range of all its lines, without the last line break.
    pub whole: Range<usize>,
}

/// The command of the effective `ExecStart`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Command {
    /// The index of the file that contains it.
    pub file: usize,
    /// All words of `ExecStart`.
    pub line: Vec<Token>,
    /// The first word or, if that is a shell that runs one simple command, the program of that command.
    program: Token,
    /// The arguments of the program.
    pub words: Vec<Token>,
}

impl Token {
    /// Returns the word without quotes, which may also surround only a part of it: `--name="m1"`.
    pub fn plain(&self) -> String {
        let mut out = String::with_capacity(self.raw.len());
        let mut quote = None;
        let mut is_escaped = false;
        for character in self.raw.chars() {
            let is_quote = !is_escaped && matches!(character, '"' | '\'');
            is_escaped = character == '\\' && !is_escaped;
            match quote {
                Some(open) if is_quote && character == open => quote = None,
                None if is_quote => quote = Some(character),
                _ => out.push(character),
            }
        }
        // An unclosed quote is taken literally.
        if quote.is_none() { out } else { self.raw.clone() }
    }

    /// Returns the variable name if the word is just a variable, which systemd expands to any number of words.
    pub fn variable(&self) -> Option<&str> {
        self.raw.strip_prefix('$').filter(|name| !name.starts_with(['{', '$']))
    }

    /// Returns the file name of a program, without the `ExecStart` prefixes.
    pub fn program_name(&self) -> String {
        self.plain().trim_start_matches(['-', ':', '+', '!']).rsplit('/').next().unwrap_or_default().to_owned()
    }
}

impl Command {
    /// Returns `None` for an empty `ExecStart`.
    fn new(file: usize, line: Vec<Token>) -> Option<Self> {
        let mut words = shell_command(&line).unwrap_or_else(|| line.clone()).into_iter();
        Some(Self { file, program: words.next()?, words: words.collect(), line })
    }

    /// Whether the program is etcd itself, and not a wrapper script.
    pub fn is_etcd(&self) -> bool {
        self.program.program_name().starts_with("etcd")
    }

    /// The program and its arguments.
    pub fn with_program(self) -> Vec<Token> {
        [vec![self.program], self.words].concat()
    }

    pub fn is_behind_shell(&self) -> bool {
        self.line.first() != Some(&self.program)
    }
}

/// Finds the effective command in unit files, given in the order in which systemd reads them. The error explains why no
/// command can be edited.
pub fn find(files: &[(&str, &str)]) -> Result<Command, String> {
    let mut found = Vec::new();
    for (file, (_, text)) in files.iter().enumerate() {
        for Directive { words, .. } in directives(text, EXEC_START) {
            match Command::new(file, words) {
                Some(command) => found.push(command),
                // An empty ExecStart resets the earlier ones.
                None => found.clear(),
            }
        }
    }
    let [command] = <[_; 1]>::try_from(found)
        .map_err(|found| format!("the unit has {} effective ExecStart lines instead of one", found.len()))?;
    if command.line[0].raw.trim_start_matches(['-', ':', '+', '!']).starts_with('@') {
        return Err("its ExecStart overrides the program name with the @ prefix".to_owned());
    }
    if command.line.iter().any(|word| word.raw == ";") {
        return Err("its ExecStart contains several commands".to_owned());
    }
    Ok(command)
}

/// Returns every assignment to this key in the `Service` section, in order.
pub fn directives(text: &str, wanted: &str) -> Vec<Directive> {
    directives_in(text, "[Service]", wanted)
}

pub(super) fn directives_in(text: &str, section: &str, wanted: &str) -> Vec<Directive> {
    let mut found = Vec::new();
    let mut in_section = false;
    let mut lines = lines(text).into_iter().peekable();
    while let Some(line) = lines.next() {
        let content = text[line.clone()].trim();
        if content.starts_with('[') {
            in_section = content == section;
            continue;
        }
        let is_comment = content.starts_with(['#', ';']);
        let mut parts = vec![line.clone()];
        let mut continues = !is_comment && text[line.clone()].ends_with('\\');
        while continues {
            let Some(next) = lines.next() else { break };
            // Comments between continued lines are skipped.
            if text[next.clone()].trim_start().starts_with(['#', ';']) {
                continue;
            }
            continues = text[next.clone()].ends_with('\\');
            parts.push(next);
        }
        if is_comment || !in_section {
            continue;
        }
        let Some((key, value)) = text[line.clone()].split_once('=') else { continue };
        if key.trim() == wanted {
            let whole = line.start..parts.last().map_or(line.end, |last| last.end);
            parts[0].start = line.end - value.len();
            found.push(Directive { words: words(&joined(text, &parts), parts[0].start), whole });
        }
    }
    found
}

/// Returns the byte ranges of all lines, without their line breaks.
fn lines(text: &str) -> Vec<Range<usize>> {
    let mut at = 0;
    let line = |line: &str| {
        let range = at..at + line.len();
        at = range.end + 1;
        range
    };
    text.split('\n').map(line).collect()
}

/// Joins continued lines. Backslashes, line breaks and comments between them become blanks, so that offsets stay valid.
fn joined(text: &str, lines: &[Range<usize>]) -> String {
    let mut out = String::new();
    for line in lines {
        out.push_str(&" ".repeat(line.start - lines[0].start - out.len()));
        out.push_str(text[line.clone()].strip_suffix('\\').unwrap_or(&text[line.clone()]));
    }
    out
}

/// Splits a text that starts at `offset` in its file into words.
pub fn words(text: &str, offset: usize) -> Vec<Token> {
    let piece = |at: Range<usize>| Token { raw: text[at.clone()].to_owned(), at: offset + at.start..offset + at.end };
    let mut found = Vec::new();
    let mut start: Option<usize> = None;
    let mut quote: Option<char> = None;
    let mut escaped = false;
    for (at, character) in text.char_indices() {
        match (quote, character) {
            _ if escaped => escaped = false,
            (_, '\\') => {
                escaped = true;
                start.get_or_insert(at);
            }
            (Some(open), _) if open == character => quote = None,
            (None, '"' | '\'') => {
                quote = Some(character);
                start.get_or_insert(at);
            }
            (None, _) if character.is_whitespace() => {
                found.extend(start.take().map(|start| piece(start..at)));
            }
            _ => {
                start.get_or_insert(at);
            }
        }
    }
    found.extend(start.map(|start| piece(start..text.len())));
    found
}

/// Applies the changes to the command, and returns the path and new text of the file that then defines it: the original
/// file or a drop-in.
pub fn changed(files: &[(&str, &str)], command: &Command, changes: &[WordChange]) -> Result<(String, String), String> {
    let (path, text, command) = editable(files, command)?;
    let text = edited(&text, &command, changes)?;
    Ok((path, text))
}

/// Like [`changed`], but inserts one word after the program.
pub fn add_argument(files: &[(&str, &str)], command: &Command, word: &str) -> Result<(String, String), String> {
    if !command.is_etcd() {
        return Err(format!("the unit starts etcd through {}", command.program.program_name()));
    }
    if !is_safe(word) {
        return Err(NEEDS_QUOTES.to_owned());
    }
    let (path, mut text, command) = editable(files, command)?;
    text.insert_str(command.program.at.end, &format!(" {word}"));
    let wanted: Vec<String> = std::iter::once(word.to_owned()).chain(plain(&command)).collect();
    checked(text, &wanted).map(|text| (path, text))
}

/// Returns the path and text of the file in which the command can be edited, and the command in it.
fn editable(files: &[(&str, &str)], command: &Command) -> Result<(String, String, Command), String> {
    let (path, text) = files[command.file];
    if !drop_in::is_packaged(path) {
        return Ok((path.to_owned(), text.to_owned(), command.clone()));
    }
    let drop_in = drop_in::for_command(files, command.file)?;
    let words: Vec<&str> = command.line.iter().map(|word| &text[word.at.clone()]).collect();
    let copy = format!(
        "# By quorate: ExecStart of {path}, with options that its etcd knows.\n[Service]\nExecStart=\nExecStart={}\n",
        words.join(" ")
    );
    drop_in::check_copy(&copy, path)?;
    let command = find(&[(&drop_in, &copy)])?;
    Ok((drop_in, copy, command))
}

/// Returns the file with the changes applied.
fn edited(text: &str, command: &Command, changes: &[WordChange]) -> Result<String, String> {
    let mut out = text.to_owned();
    for (piece, change) in command.words.iter().zip(changes).rev() {
        match change {
            WordChange::Stays => {}
            WordChange::Renamed { old, new } => {
                out.replace_range(piece.at.clone(), &renamed(&text[piece.at.clone()], old, new))
            }
            WordChange::Becomes(new) if new.is_empty() => remove(&mut out, piece.at.clone()),
            // A literal value would replace the different values of all instances of the unit.
            WordChange::Becomes(_) if piece.raw.contains('%') => {
                return Err(format!("{} is written with a specifier", piece.raw));
            }
            WordChange::Becomes(new) if !new.iter().all(|word| is_safe(word)) => return Err(NEEDS_QUOTES.to_owned()),
            WordChange::Becomes(new) => out.replace_range(piece.at.clone(), &new.join(" ")),
        }
    }
    checked(out, &super::command_line::applied(&plain(command), changes))
}

/// Returns the text only if one of its commands has these words.
fn checked(text: String, wanted: &[String]) -> Result<String, String> {
    let mut commands =
        directives(&text, EXEC_START).into_iter().filter_map(|directive| Command::new(0, directive.words));
    let is_match = commands.any(|command| plain(&command) == wanted);
    if is_match { Ok(text) } else { Err("its ExecStart uses a syntax that quorate does not edit".to_owned()) }
}

pub fn plain(command: &Command) -> Vec<String> {
    command.words.iter().map(Token::plain).collect()
}

/// Whether a word needs no quotes in any version of systemd, or in a shell.
pub fn is_safe(word: &str) -> bool {
    word.chars().all(|c| c.is_ascii_alphanumeric() || "-_.,:/=@+".contains(c))
}

/// Removes a word with the space before it, and its line if nothing else is on it.
pub fn remove(text: &mut String, word: Range<usize>) {
    let line_start = text[..word.start].rfind('\n').map_or(0, |at| at + 1);
    let end = text[word.end..].find('\n').map_or(text.len(), |at| word.end + at);
    let before = &text[line_start..word.start];
    let after = &text[word.end..end];
    let is_alone = before.trim().is_empty() && line_start > 0;
    if !is_alone {
        let space = before.len() - before.trim_end_matches([' ', '\t']).len();
        text.replace_range(word.start - space..word.end, "");
    } else if after.trim() == "\\" {
        text.replace_range(line_start..end + 1, "");
    } else if after.trim().is_empty() {
        // This is the command's last line, so remove the continuation from the previous line.
        let previous = text[..line_start - 1].trim_end_matches(['\\', ' ', '\t']).len();
        text.replace_range(previous..end, "");
    } else {
        let space = after.len() - after.trim_start_matches([' ', '\t']).len();
        text.replace_range(word.start..word.end + space, "");
    }
}

/// Extracts the command inside `ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd …"`, so that its words can be
/// edited like those of any other `ExecStart`.
///
/// Returns the program and its arguments, with their positions in the unit file. Returns `None` if `line` does not
/// start a shell, or if the shell does more than set variables and run one program.
fn shell_command(line: &[Token]) -> Option<Vec<Token>> {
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
