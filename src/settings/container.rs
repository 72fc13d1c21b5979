//! Edits etcd's arguments and variables where a container gets them: in a run command, a Quadlet file or a Compose service.
//!
//! All are read as lists of [`Word`]s. Every edit is verified by reading the new text again.

use std::ops::Range;

use crate::erased::Order as _;
use crate::facts::settings::{SettingsFile, SettingsKind};
use crate::formats::run_command::{RunCommand, RunOption, etcd_arguments_at};
use crate::formats::shell_script;
use crate::settings::environment::{Changes, Variable};
use crate::settings::unit::{self, Token, is_safe};
use crate::yaml::{self, Node, Scalar};

const NEEDS_QUOTES: &str = "the new value has characters that would need quotes";

/// An argument or a `NAME=value`, and how it is written.
struct Word {
    plain: String,
    form: Form,
}

enum Form {
    /// A word of a command line. `at` includes `prefix`, the `-e ` of a variable.
    Inline { at: Range<usize>, prefix: String },
    /// The only word of a line in a Quadlet file.
    Assignment { line: Range<usize> },
    /// An item of a YAML list.
    Item(Scalar),
    /// An entry of a YAML map, on one line.
    Entry { line: Range<usize>, name: String },
}

/// What a file gives to etcd.
pub struct ContainerFile<'f> {
    file: &'f SettingsFile,
    service: &'f str,
    /// The words of the container's command, after the last word before etcd's arguments if there is one.
    command: Vec<Word>,
    /// How many words of `command` are not arguments.
    skipped: usize,
    /// Whether more arguments can follow `command`, which is not so if they would replace the image's own command.
    takes_arguments: bool,
    variables: Vec<Word>,
    volumes: Vec<Word>,
}

impl<'f> ContainerFile<'f> {
    /// The error explains why the file cannot be edited.
    pub fn read(file: &'f SettingsFile, service: &'f str) -> Result<Self, String> {
        let mut read = Self {
            file,
            service,
            command: Vec::new(),
            skipped: 0,
            takes_arguments: false,
            variables: Vec::new(),
            volumes: Vec::new(),
        };
        let text = &file.text;
        let is_read = match file.kind {
            SettingsKind::Compose => {
                read.read_service(Node::parse(text).map_err(|error| error.to_string())?.get("services").get(service))
            }
            SettingsKind::ContainerScript => shell_script::commands(text).iter().any(|command| {
                let token = |at: &Range<usize>| Token { raw: text[at.clone()].to_owned(), at: at.clone() };
                read.read_run_command(&shell_script::from_program(text, command).iter().map(token).collect::<Vec<_>>())
            }),
            _ if file.path.ends_with(".container") => read.read_quadlet(),
            _ => read.read_run_command(&unit::find(&[(&file.path, text)])?.with_program()),
        };
        if is_read { Ok(read) } else { Err(read.unsupported()) }
    }

    fn unsupported(&self) -> String {
        format!("{} starts etcd in a way that quorate does not edit", self.file.path)
    }

    fn read_run_command(&mut self, tokens: &[Token]) -> bool {
        let mut words: Vec<String> = tokens.iter().map(Token::plain).collect();
        // The command is known to run an engine, which may be written as a variable or with a prefix of systemd.
        if let Some(program) = words.first_mut().filter(|word| word.starts_with(['$', '-', '+', '!', ':'])) {
            "docker".clone_into(program);
        }
        let Some((first, run)) = RunCommand::parse(&words).and_then(|run| Some((run.arguments_at?, run))) else {
            return false;
        };
        self.command = tokens[first - 1..].iter().map(inline).collect();
        self.skipped = 1;
        self.takes_arguments = first > run.image_at + 1 || first < words.len() || run.value(&["entrypoint"]).is_some();
        let word = |option: &RunOption<'_>| {
            let prefix = match option.at == option.value_at {
                true => words[option.at][..words[option.at].len() - option.value.len()].to_owned(),
                false => format!("{} ", words[option.at]),
            };
            let at = tokens[option.at].at.start..tokens[option.value_at].at.end;
            Word { plain: option.value.to_owned(), form: Form::Inline { at, prefix } }
        };
        self.variables = run.variables().filter(|option| option.value.contains('=')).map(word).collect();
        self.volumes = run.all(&["v", "volume", "mount"]).map(word).collect();
        true
    }

    fn read_quadlet(&mut self) -> bool {
        let directives = |key: &str| unit::directives_in(&self.file.text, "[Container]", key);
        let last = |key: &str| directives(key).pop().map(|it| it.words).unwrap_or_default();
        let entrypoint = last("Entrypoint").first().map(Token::plain);
        let command = last("Exec");
        let plain: Vec<String> = command.iter().map(Token::plain).collect();
        let Some(at) = etcd_arguments_at(entrypoint.as_deref(), &plain) else { return false };
        self.skipped = at;
        self.takes_arguments = !command.is_empty();
        self.command = command.iter().map(inline).collect();
        for directive in directives("Volume").into_iter().chain(directives("Mount")) {
            if let [word] = &directive.words[..] {
                self.volumes.push(Word { plain: word.plain(), form: Form::Assignment { line: directive.whole } });
            }
        }
        for directive in directives("Environment") {
            match &directive.words[..] {
                [] => self.variables.clear(),
                [word] => {
                    self.variables.push(Word { plain: word.plain(), form: Form::Assignment { line: directive.whole } })
                }
                words => self.variables.extend(words.iter().map(inline)),
            }
        }
        true
    }

    fn read_service(&mut self, service: &Node) -> bool {
        let text = &self.file.text;
        let entrypoint = yaml_words(text, service.get("entrypoint"));
        let command = yaml_words(text, service.get("command"));
        let plain: Vec<String> = command.iter().map(|word| word.plain.clone()).collect();
        let Some(at) = etcd_arguments_at(entrypoint.first().map(|word| word.plain.as_str()), &plain) else {
            return false;
        };
        self.skipped = at + usize::from(!entrypoint.is_empty());
        self.command = entrypoint.into_iter().chain(command).collect();
        self.takes_arguments = !self.command.is_empty();
        let environment = service.get("environment");
        let entries = environment.entries().filter_map(|(name, value)| entry(text, name, value.scalar()?));
        let items = environment.items().filter_map(Node::scalar).filter(|it| it.text.contains('=')).map(item);
        self.variables = entries.chain(items).collect();
        self.volumes = service.get("volumes").items().filter_map(Node::scalar).map(item).collect();
        true
    }

    pub fn arguments(&self) -> Vec<String> {
        self.command[self.skipped..].iter().map(|word| word.plain.clone()).collect()
    }

    pub fn variables(&self) -> Vec<Variable> {
        let variable = |(place, word): (usize, &Word)| {
            let (name, value) = word.plain.split_once('=').unwrap_or_default();
            Variable { name: name.to_owned(), value: value.to_owned(), place }
        };
        self.variables.iter().enumerate().map(variable).collect()
    }

    /// Returns the text in which each argument is replaced by its list of words.
    pub fn with_arguments(&self, new: Vec<Vec<String>>) -> Result<String, String> {
        let kept = self.command[..self.skipped].iter().map(|word| vec![word.plain.clone()]);
        self.edited(|file| &file.command, kept.chain(new).collect())
    }

    pub fn with_variables(&self, changes: &Changes) -> Result<String, String> {
        let new = self.variables.iter().enumerate().map(|(place, word)| match changes.get(&place) {
            Some(new) => new.iter().map(|(name, value)| format!("{name}={value}")).collect(),
            None => vec![word.plain.clone()],
        });
        self.edited(|file| &file.variables, new.collect())
    }

    pub fn volumes(&self) -> Vec<String> {
        self.volumes.iter().map(|word| word.plain.clone()).collect()
    }

    /// Returns the text in which each volume is replaced by its list.
    pub fn with_volumes(&self, new: Vec<Vec<String>>) -> Result<String, String> {
        self.edited(|file| &file.volumes, new)
    }

    /// Adds an argument after the last one.
    pub fn add_argument(&self, word: &str) -> Result<String, String> {
        if !self.takes_arguments {
            return Err(format!("{} gives etcd no arguments or variables to add it to", self.file.path));
        }
        self.edited(|file| &file.command, appended(&self.command, word))
    }

    /// Adds a variable after the last one.
    pub fn add_variable(&self, name: &str, value: &str) -> Result<String, String> {
        self.edited(|file| &file.variables, appended(&self.variables, &format!("{name}={value}")))
    }

    /// Replaces each word of one list by its new words.
    fn edited(
        &self,
        list: for<'a> fn(&'a ContainerFile<'_>) -> &'a Vec<Word>,
        new: Vec<Vec<String>>,
    ) -> Result<String, String> {
        let mut changes: Vec<(&Word, &Vec<String>)> = list(self).iter().zip(&new).collect();
        changes.retain(|(word, new)| new[..] != [word.plain.as_str()]);
        changes.order_by_key(|(word, _)| std::cmp::Reverse(word.form.start()));
        let mut text = self.file.text.clone();
        for (word, new) in changes {
            text = word.replaced(text, new, self.file.kind)?;
        }
        let file = SettingsFile { text, ..self.file.clone() };
        let actual: Vec<String> =
            list(&ContainerFile::read(&file, self.service)?).iter().map(|word| word.plain.clone()).collect();
        if actual == new.concat() && !new.is_empty() { Ok(file.text) } else { Err(self.unsupported()) }
    }
}

impl Form {
    fn start(&self) -> usize {
        match self {
            Self::Inline { at, .. } | Self::Assignment { line: at } | Self::Entry { line: at, .. } => at.start,
            Self::Item(scalar) => scalar.span.start,
        }
    }
}

impl Word {
    fn replaced(&self, mut text: String, new: &[String], kind: SettingsKind) -> Result<String, String> {
        // A word that stays, or is only renamed, keeps its quotes and variables.
        let reused = |raw: &str, word: &String| {
            let (old_name, old_value) = self.plain.split_once('=').unwrap_or((&self.plain, ""));
            let (name, value) = word.split_once('=').unwrap_or((word, ""));
            let is_same_form = word.contains('=') == self.plain.contains('=');
            (is_same_form && value == old_value).then(|| raw.replacen(old_name, name, 1))
        };
        if new.iter().any(|word| reused("", word).is_none() && word.contains(['$', '%', '\n'])) {
            return Err(NEEDS_QUOTES.to_owned());
        }
        match &self.form {
            Form::Item(scalar) => return Ok(yaml::replace(&text, vec![(scalar, new.to_vec())])),
            Form::Inline { at, .. } if new.is_empty() => remove(&mut text, at.clone(), kind),
            Form::Inline { at, prefix } => {
                let written = |word: &String| {
                    reused(&text[at.clone()], word).or_else(|| is_safe(word).then(|| format!("{prefix}{word}")))
                };
                let words: Vec<String> = new.iter().map(written).collect::<Option<_>>().ok_or(NEEDS_QUOTES)?;
                let separator = separator(&text, at.start, kind);
                text.replace_range(at.clone(), &words.join(&separator));
            }
            Form::Assignment { line } => {
                let key = text[line.clone()].split('=').next().unwrap_or_default();
                let written = |word: &String| {
                    reused(&text[line.clone()], word).or_else(|| is_safe(word).then(|| format!("{key}={word}")))
                };
                let lines: Vec<String> = new.iter().map(written).collect::<Option<_>>().ok_or(NEEDS_QUOTES)?;
                text.replace_range(line.start.saturating_sub(usize::from(new.is_empty()))..line.end, &lines.join("\n"));
            }
            Form::Entry { line, name } => {
                let old = &text[line.clone()];
                let indent = &old[..old.len() - old.trim_start().len()];
                let written = |word: &String| {
                    let (new_name, value) = word.split_once('=').unwrap_or_default();
                    let fresh = || format!("{indent}{new_name}: {}", serde_json::Value::from(value));
                    reused("", word).map_or_else(fresh, |_| old.replacen(name, new_name, 1))
                };
                let lines = new.iter().map(written).collect::<Vec<_>>().join("\n");
                // A line that is removed takes the line break before it along.
                text.replace_range(line.start.saturating_sub(usize::from(new.is_empty()))..line.end, &lines);
            }
        }
        Ok(text)
    }
}

fn inline(token: &Token) -> Word {
    Word { plain: token.plain(), form: Form::Inline { at: token.at.clone(), prefix: String::new() } }
}

fn item(scalar: &Scalar) -> Word {
    Word { plain: scalar.text.clone(), form: Form::Item(scalar.clone()) }
}

/// Returns `None` unless the entry has a line of its own.
fn entry(text: &str, name: &str, value: &Scalar) -> Option<Word> {
    let line = line_around(text, value.span.start);
    let is_alone =
        text[line.clone()].trim_start().trim_start_matches(['"', '\'']).starts_with(name) && value.span.end <= line.end;
    is_alone
        .then(|| Word { plain: format!("{name}={}", value.text), form: Form::Entry { line, name: name.to_owned() } })
}

/// The words of a Compose command, which is a list or one string. Returns none if the string is not written as it is read.
fn yaml_words(text: &str, node: &Node) -> Vec<Word> {
    let Some(scalar) = node.scalar() else { return node.items().filter_map(Node::scalar).map(item).collect() };
    let mut from = scalar.span.start;
    let locate = |token: Token| {
        let start = from + text.get(from..scalar.span.end)?.find(&token.raw)?;
        from = start + token.raw.len();
        Some(inline(&Token { at: start..from, ..token }))
    };
    unit::words(&scalar.text, 0).into_iter().map(locate).collect::<Option<_>>().unwrap_or_default()
}

fn appended(words: &[Word], last: &str) -> Vec<Vec<String>> {
    let mut all: Vec<Vec<String>> = words.iter().map(|word| vec![word.plain.clone()]).collect();
    if let Some(end) = all.last_mut() {
        end.push(last.to_owned());
    }
    all
}

/// The line that contains a position, without its line break.
fn line_around(text: &str, at: usize) -> Range<usize> {
    text[..at].rfind('\n').map_or(0, |before| before + 1)..text[at..].find('\n').map_or(text.len(), |after| at + after)
}

/// What goes between the word at a position and a new one: a new line if the word starts its own.
fn separator(text: &str, at: usize, kind: SettingsKind) -> String {
    let indent = &text[line_around(text, at).start..at];
    match (indent.trim().is_empty(), kind) {
        (false, _) => " ".to_owned(),
        (true, SettingsKind::Compose) => format!("\n{indent}"),
        (true, _) => format!(" \\\n{indent}"),
    }
}

fn remove(text: &mut String, at: Range<usize>, kind: SettingsKind) {
    let line = line_around(text, at.start);
    if kind == SettingsKind::Compose && text[line.clone()].trim() == &text[at.clone()] {
        text.replace_range(line.start.saturating_sub(1)..line.end, "");
    } else {
        unit::remove(text, at);
    }
}
