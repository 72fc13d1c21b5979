//! Rewrites a whole member: finds the options that another version does not accept, and edits its files to replace
//! them.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::inventory::{MemberFacts, OptionFact, OptionSource};
use crate::facts::settings::{FileEdit, MAX_FILES, SettingsChange, SettingsFile, SettingsKind};
use crate::formats::config_file as yaml;
use crate::formats::manifest::Manifest;
use crate::formats::options::Sources;
use crate::knowledge::{ConfigRule, ConfigRuleKind, FlagState, Knowledge};
use crate::settings::container::ContainerFile;
use crate::settings::decide::{Context, Decision, Setting, by_live_names, decide};
use crate::settings::environment::{Changes, Variable};
use crate::settings::from_variables::{self, variable};
use crate::settings::{command_line, config_file, drop_in, environment, probes, unit, unit_variables};
use crate::units::Version;

const NOT_READ: &str =
    "it is set in a file that quorate does not read in full (the file contains a secret, or unrelated variables)";

/// The result of rewriting a member's settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rewrite {
    /// `None` if no file changes.
    pub change: Option<SettingsChange>,
    /// The member's facts after the rewrite.
    pub after: MemberFacts,
    /// Options that remain although the version does not accept them.
    pub unfit: Vec<UnrewritableOption>,
}

/// An option that cannot be rewritten, and why.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnrewritableOption {
    pub option: String,
    pub source: OptionSource,
    pub why: String,
}

/// Options that must be set, with their values.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RequiredOptions {
    /// Added only if missing. An existing value is the user's choice, and is kept.
    pub set: BTreeMap<String, String>,
    /// Added if missing. An existing value is overwritten.
    pub declared: BTreeMap<String, String>,
}

/// Rewrites the settings of a member's next start into ones that `to` accepts. `runs` is its current version: an option
/// in a file that this version does not know either has no effect.
pub fn rewrite(
    facts: &MemberFacts,
    (runs, to): (Option<&Version>, &Version),
    wanted: &RequiredOptions,
    knowledge: &Knowledge,
) -> Rewrite {
    let (texts, edits) = (facts.files.clone(), BTreeMap::new());
    let declared = by_live_names(&wanted.declared, facts, to, knowledge);
    let mut rewriter = Rewriter {
        facts,
        to,
        declared: &declared,
        knowledge,
        texts,
        edits,
        unfit: Vec::new(),
        words: facts.args.clone(),
        freed: BTreeSet::new(),
    };
    rewriter.remove_repeated_arguments();
    let mut args = rewriter.arguments();
    let mut entries = rewriter.config_file(runs);
    // Rewrite the environment first, because a newly added argument would stop a variable from being rewritten into
    // that option.
    let mut environment = rewriter.environment(runs, &args);
    let in_file = |entries: &Option<Vec<_>>| Some(yaml::options(entries.as_ref()?, Some(to), knowledge));
    for (name, value) in wanted.set.iter().chain(&declared) {
        // A replacement of another option also counts as set.
        let is_argument = command_line::settings(&args, false, knowledge).iter().any(|setting| setting.name == *name);
        let is_variable = environment.iter().any(|(set, value)| *set == variable(name) && !value.is_empty());
        let is_set = match in_file(&entries) {
            Some(options) => options.iter().any(|set| set.effective && set.name == *name),
            None => facts.option(name).is_some() || (facts.config_file.is_none() && (is_argument || is_variable)),
        };
        if !is_set && !rewriter.add_as_variable(name, value, &mut environment) {
            rewriter.add(name, value, &mut args, &mut entries);
        }
    }
    rewriter.adapt_probes();
    let Rewriter { texts, edits, unfit, .. } = rewriter;
    if edits.is_empty() {
        return Rewrite { change: None, after: facts.clone(), unfit };
    }
    let options = Sources { args: args.clone(), environment }.options(in_file(&entries), knowledge);
    let after = MemberFacts { options, args: args.clone(), files: texts, next_start: None, ..facts.clone() };
    let change = SettingsChange { files: edits.into_values().collect(), args_before: facts.args.clone(), args };
    Rewrite { change: Some(change), after, unfit }
}

/// A word of a command line, and its origin.
struct CommandWord {
    piece: unit::Token,
    origin: Origin,
}

/// Where a word is written.
enum Origin {
    /// At this index among the words of the unit's command.
    Unit(usize),
    /// In the value of the variable with this name.
    Variable(String),
}

/// The assignments that replace each variable, keyed by its name.
type Replacements = BTreeMap<String, Vec<(String, String)>>;

struct Rewriter<'a> {
    facts: &'a MemberFacts,
    to: &'a Version,
    declared: &'a BTreeMap<String, String>,
    knowledge: &'a Knowledge,
    /// The member's files with the edits so far. New files come last.
    texts: Vec<SettingsFile>,
    /// Keyed by index into `texts`.
    edits: BTreeMap<usize, FileEdit>,
    unfit: Vec<UnrewritableOption>,
    /// The arguments with the edits so far.
    words: Vec<String>,
    /// Options whose argument only repeated their variable and was removed, so that only the variable sets them now.
    freed: BTreeSet<String>,
}

impl Rewriter<'_> {
    /// Removes an argument that repeats its own variable, if the version rejects the two together or the option has to change.
    fn remove_repeated_arguments(&mut self) {
        let units = self.of_kind(SettingsKind::Unit);
        let texts = self.paths_and_texts(&units);
        let Ok(command) = unit::find(&texts) else { return };
        // If the command cannot be edited, the variables that it uses are refused later.
        let (settings, decisions) = self.decide_arguments();
        let changes = |name: &str| {
            self.variable(&variable(name)).is_some()
                && settings
                    .iter()
                    .zip(&decisions)
                    .any(|(setting, decision)| setting.name == name && decision.is_change())
        };
        let selected = |name: &str| self.is_set_twice(name) && (self.in_one_place_only() || changes(name));
        let Ok(Some(stripped)) = from_variables::remove_repeated_arguments(&texts, &command, &selected) else { return };
        if self.commit_path(stripped.path, stripped.text).is_err() {
            return;
        }
        let is_removed = |setting: &Setting| stripped.options.contains(&setting.name);
        let decision =
            |setting: &Setting| if is_removed(setting) { Decision::Becomes(Vec::new()) } else { Decision::Stays };
        let decisions: Vec<Decision> = settings.iter().map(decision).collect();
        self.words = command_line::applied(&self.words, &command_line::words(&self.words, &decisions, self.knowledge));
        self.freed = stripped.options;
    }

    /// Whether an option is set both as an argument and as a variable. With a config file, neither has any effect.
    fn is_set_twice(&self, name: &str) -> bool {
        let is_hidden = |option: &OptionFact| {
            option.name == name && option.source == OptionSource::Environment && !option.effective
        };
        self.facts.config_file.is_none()
            && self.facts.options.iter().any(is_hidden)
            && command_line::settings(&self.words, false, self.knowledge).iter().any(|setting| setting.name == name)
    }

    /// Returns why a variable cannot be changed, if the unit's command uses it or a script might.
    fn why_in_use(&self, variable: &str, is_set_twice: bool) -> Option<String> {
        let command = unit::find(&self.paths_and_texts(&self.of_kind(SettingsKind::Unit))).ok()?;
        let by_script = is_set_twice && !command.is_etcd();
        (by_script || from_variables::uses(&command, variable))
            .then(|| format!("the unit's command builds an argument from {variable}"))
    }

    /// Returns the options in the arguments, and the decision for each.
    fn decide_arguments(&self) -> (Vec<Setting>, Vec<Decision>) {
        let settings = command_line::settings(&self.words, self.facts.config_file.is_some(), self.knowledge);
        let declared = self.declared;
        // etcd exits on an unknown argument, whether or not it would have an effect.
        let context = Context {
            knowledge: self.knowledge,
            to: self.to,
            declared: &|name| declared.get(name).map(String::as_str),
            ignored_today: &|_| false,
            // A variable that an argument already overrides does not conflict: it stays overridden, or is removed.
            elsewhere: &|name| self.in_environment(name).filter(|_| settings.iter().all(|set| set.name != name)),
        };
        let decisions = decide(&settings, &context);
        (settings, decisions)
    }

    /// Rewrites the arguments and returns the new command line.
    fn arguments(&mut self) -> Vec<String> {
        let words = &self.words.clone();
        let (settings, decisions) = self.decide_arguments();
        self.record_unrewritable(&settings, &decisions, &|_| OptionSource::Argument);
        let changed: Vec<usize> = (0..decisions.len()).filter(|&index| decisions[index].is_change()).collect();
        if changed.is_empty() {
            return words.clone();
        }
        let before = (self.texts.clone(), self.edits.clone());
        match self.edit_command(&settings, &decisions) {
            Ok(()) => command_line::applied(words, &command_line::words(words, &decisions, self.knowledge)),
            Err(why) => {
                (self.texts, self.edits) = before;
                for index in changed {
                    let option = settings[index].name.clone();
                    self.unfit.push(UnrewritableOption { option, source: OptionSource::Argument, why: why.clone() });
                }
                words.clone()
            }
        }
    }

    /// Adds an option as a variable if that is the right place, and returns whether it is. It is if the variable exists
    /// and is empty, because an argument would conflict with it. It also is behind a shell, where options are kept in
    /// an environment file.
    fn add_as_variable(&mut self, option: &str, value: &str, environment: &mut Vec<(String, String)>) -> bool {
        if self.facts.config_file.is_some() {
            return false;
        }
        let (name, value) = (variable(option), value.to_owned());
        if let Some((_, empty)) = environment.iter_mut().find(|(set, _)| *set == name) {
            let replacement = Replacements::from([(name.clone(), vec![(name.clone(), value.clone())])]);
            match self.why_in_use(&name, false).map_or_else(|| self.replace_variables(&replacement), Err) {
                Ok(()) => *empty = value,
                Err(why) => self.unfit.push(UnrewritableOption {
                    option: option.to_owned(),
                    source: OptionSource::Environment,
                    why,
                }),
            }
            return true;
        }
        if self.facts.container.as_ref().is_some_and(|container| container.file_kind.starts_container()) {
            let is_added = self.add_to_container_environment(&name, &value).is_some();
            environment.extend(is_added.then_some((name, value)));
            return is_added;
        }
        let command = unit::find(&self.paths_and_texts(&self.of_kind(SettingsKind::Unit)));
        let Some(&file) = self.of_kind(SettingsKind::Environment).last() else { return false };
        let is_added = command.is_ok_and(|command| command.is_behind_shell() && !from_variables::uses(&command, &name))
            && environment::add_variable(&self.texts[file].text, &name, &value)
                .and_then(|text| self.commit(file, text))
                .is_ok();
        environment.extend(is_added.then_some((name, value)));
        is_added
    }

    /// The file that starts the member's container, if it has one.
    fn container_file(&self) -> Option<(usize, Result<ContainerFile<'_>, String>)> {
        let index = self.texts.iter().position(|file| file.kind.starts_container())?;
        let service = self.facts.container.as_ref()?.name.as_deref().unwrap_or_default();
        Some((index, ContainerFile::read(&self.texts[index], service)))
    }

    /// Adds a variable next to the last of etcd's variables, unless the container gets its options as arguments.
    fn add_to_container_environment(&mut self, name: &str, value: &str) -> Option<()> {
        let (file, _) = self.variables().into_iter().rfind(|(_, variable)| variable.name.starts_with("ETCD_"))?;
        let text = match self.container_file() {
            _ if !self.words.is_empty() => return None,
            Some((index, own)) if index == file => own.ok()?.add_variable(name, value),
            // The engines read quotes in such a file literally.
            _ => environment::add_variable(&self.texts[file].text, name, unit::is_safe(value).then_some(value)?),
        };
        self.commit(file, text.ok()?).ok()
    }

    /// Adds an option to the config file if there is one, because that overrides everything else. Otherwise adds it to
    /// the arguments.
    fn add(&mut self, name: &str, value: &str, args: &mut Vec<String>, entries: &mut Option<Vec<yaml::Entry>>) {
        let word = format!("--{name}={value}");
        let done = if let Some(index) = self.of_kind(SettingsKind::ConfigFile).first().copied() {
            let text = config_file::add_option(&self.texts[index].text, (name, value), self.to, self.knowledge);
            text.and_then(|text| self.commit(index, text))
                .map(|()| *entries = yaml::parse(&self.texts[index].text).ok())
        } else if let Some(path) = &self.facts.config_file {
            Err(format!("{path} overrides all arguments, but was not read in full (it may contain a secret)"))
        } else if let [index] = self.of_kind(SettingsKind::Arguments)[..] {
            let text = &self.texts[index].text;
            let text = format!("{text}{}{word}\n", if text.is_empty() || text.ends_with('\n') { "" } else { "\n" });
            self.commit(index, text).map(|()| args.push(word))
        } else if let [index] = self.of_kind(SettingsKind::Manifest)[..] {
            let text =
                Manifest::parse(&self.texts[index].text).and_then(|own| own.with_options(std::slice::from_ref(&word)));
            text.and_then(|text| self.commit(index, text)).map(|()| args.push(word))
        } else if let Some((index, own)) = self.container_file() {
            let text = own.and_then(|own| own.add_argument(&word));
            text.and_then(|text| self.commit(index, text)).map(|()| args.push(word))
        } else {
            self.add_to_unit(&word).map(|()| args.insert(0, word))
        };
        if let Err(why) = done {
            self.unfit.push(UnrewritableOption { option: name.to_owned(), source: OptionSource::Argument, why });
        }
    }

    /// Probes that cannot be adapted are left as they are, for the planner to refuse.
    fn adapt_probes(&mut self) {
        if let [index] = self.of_kind(SettingsKind::Manifest)[..]
            && let Ok(text) =
                probes::adapted(&self.facts.files[index].text, &self.texts[index].text, self.to, self.knowledge)
            && text != self.texts[index].text
        {
            let _ = self.commit(index, text);
        }
    }

    fn add_to_unit(&mut self, word: &str) -> Result<(), String> {
        let units = self.of_kind(SettingsKind::Unit);
        let texts = self.paths_and_texts(&units);
        let (path, text) = unit::add_argument(&texts, &unit::find(&texts)?, word)?;
        self.commit_path(path, text)
    }

    /// Like [`Self::commit`], but by path, so the file may be new.
    fn commit_path(&mut self, path: String, text: String) -> Result<(), String> {
        let index = self.texts.iter().position(|file| file.path == path).unwrap_or_else(|| {
            self.texts.push(SettingsFile { path, kind: SettingsKind::Unit, text: String::new() });
            self.texts.len() - 1
        });
        self.commit(index, text)
    }

    /// Records a file's new text.
    fn commit(&mut self, index: usize, text: String) -> Result<(), String> {
        if self.edits.len() >= MAX_FILES && !self.edits.contains_key(&index) {
            return Err(format!("more than {MAX_FILES} files would change"));
        }
        let new = || SettingsFile { kind: SettingsKind::DropIn, text: String::new(), ..self.texts[index].clone() };
        let before = self.facts.files.get(index).cloned().unwrap_or_else(new);
        self.edits.insert(index, FileEdit::between(&before, &text)?);
        self.texts[index].text = text;
        Ok(())
    }

    fn paths_and_texts(&self, indexes: &[usize]) -> Vec<(&str, &str)> {
        indexes.iter().map(|&index| (self.texts[index].path.as_str(), self.texts[index].text.as_str())).collect()
    }

    /// Returns the indexes of the files of one kind, in the order in which they are read. Drop-ins, including new ones,
    /// follow their unit, sorted by name.
    fn of_kind(&self, kind: SettingsKind) -> Vec<usize> {
        let mut indexes: Vec<usize> = (0..self.texts.len()).filter(|&index| self.texts[index].kind == kind).collect();
        if let (SettingsKind::Unit, [_, drop_ins @ ..]) = (kind, &mut indexes[..]) {
            drop_ins.sort_by_key(|&index| drop_in::file_name(&self.texts[index].path));
        }
        indexes
    }

    /// Edits the files that contain the arguments.
    fn edit_command(&mut self, settings: &[Setting], decisions: &[Decision]) -> Result<(), String> {
        if let [index] = self.of_kind(SettingsKind::Manifest)[..] {
            let manifest = Manifest::parse(&self.texts[index].text)?;
            let words: Vec<String> = manifest.args().into_iter().map(|word| word.text.clone()).collect();
            let changes = command_line::words(&words, &self.by_name(&words, settings, decisions)?, self.knowledge);
            let each = words.chunks(1).zip(changes.chunks(1)).map(|(word, change)| command_line::applied(word, change));
            let text = manifest.with_args(each.collect())?;
            return self.commit(index, text);
        }
        if let Some((index, own)) = self.container_file() {
            let own = own?;
            let words = own.arguments();
            let changes = command_line::words(&words, &self.by_name(&words, settings, decisions)?, self.knowledge);
            let each = words.chunks(1).zip(changes.chunks(1)).map(|(word, change)| command_line::applied(word, change));
            let text = own.with_arguments(each.collect())?;
            return self.commit(index, text);
        }
        if let [index] = self.of_kind(SettingsKind::Arguments)[..] {
            let file = &self.texts[index];
            let words: Vec<String> = file.text.lines().map(str::to_owned).collect();
            let decisions = self.by_name(&words, settings, decisions)?;
            let changes = command_line::words(&words, &decisions, self.knowledge);
            let after = command_line::applied(&words, &changes);
            let end = if file.text.ends_with('\n') && !after.is_empty() { "\n" } else { "" };
            let text = format!("{}{end}", after.join("\n"));
            if text.contains('\r') || words.iter().any(String::is_empty) {
                return Err(format!("{} contains empty lines or carriage returns", file.path));
            }
            return self.commit(index, text);
        }
        let units = self.of_kind(SettingsKind::Unit);
        if units.is_empty() {
            return Err("the file that sets them is unknown (a script may wrap etcd) or contains secrets".to_owned());
        }
        let texts = self.paths_and_texts(&units);
        let command = unit::find(&texts)?;
        let words = self.words(&command)?;
        let visible: Vec<String> = words.iter().map(|word| word.piece.plain()).collect();
        let decisions = self.by_name(&visible, settings, decisions)?;
        let changes = command_line::words(&visible, &decisions, self.knowledge);
        let mut unit_changes = vec![command_line::WordChange::Stays; command.words.len()];
        let mut variable_words: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        let mut changed_variables = BTreeSet::new();
        for (word, change) in words.iter().zip(&changes) {
            match &word.origin {
                Origin::Unit(index) => unit_changes[*index] = change.clone(),
                Origin::Variable(name) => {
                    if matches!(change, command_line::WordChange::Becomes(new) if new.iter().any(|word| word.contains(' ')))
                    {
                        return Err(format!("a value with a space cannot be written into ${name}"));
                    }
                    let after =
                        command_line::applied(std::slice::from_ref(&word.piece.raw), std::slice::from_ref(change));
                    variable_words.entry(name).or_default().extend(after);
                    changed_variables.extend((*change != command_line::WordChange::Stays).then_some(name.as_str()));
                }
            }
        }
        if unit_changes.iter().any(|change| *change != command_line::WordChange::Stays) {
            let (path, text) = unit::changed(&texts, &command, &unit_changes)?;
            self.commit_path(path, text)?;
        }
        let replacement = |name: &str| (name.to_owned(), vec![(name.to_owned(), variable_words[name].join(" "))]);
        self.replace_variables(&changed_variables.into_iter().map(replacement).collect())
    }

    /// Returns the words of the command, including those in its variables where these can be expanded reliably.
    fn words(&self, command: &unit::Command) -> Result<Vec<CommandWord>, String> {
        let mut visible = Vec::new();
        for (position, piece) in command.words.iter().enumerate() {
            let Some(name) = piece.variable() else {
                visible.push(CommandWord { piece: piece.clone(), origin: Origin::Unit(position) });
                continue;
            };
            // A variable that occurs twice cannot be changed for only one of its uses.
            let is_alone = command.words.iter().filter(|other| other.variable() == Some(name)).count() == 1;
            let found = self.variable(name).filter(|_| is_alone);
            if let Some(words) = found.and_then(|(_, variable)| variable.words()) {
                let position = |piece| CommandWord { piece, origin: Origin::Variable(name.to_owned()) };
                visible.extend(words.into_iter().map(position));
                continue;
            }
            let before = position.checked_sub(1).map(|before| &command.words[before].raw);
            let takes_next = before.filter(|word| word.starts_with('-') && !word.contains('='));
            let is_removed = |name: &str| matches!(self.knowledge.flag_state(name, self.to), FlagState::Absent { .. });
            if takes_next.is_some_and(|option| is_removed(option.trim_start_matches('-'))) {
                return Err(format!("its value comes from the variable {}", piece.raw));
            }
        }
        Ok(visible)
    }

    /// Returns the last assignment of a variable, which is the effective one.
    fn variable(&self, name: &str) -> Option<(usize, Variable)> {
        self.variables().into_iter().rfind(|(_, variable)| variable.name == name)
    }

    /// Returns all assignments with their files, in the order in which systemd applies them: the unit first, then the
    /// environment files.
    fn variables(&self) -> Vec<(usize, Variable)> {
        let units = self.of_kind(SettingsKind::Unit);
        let by_unit = unit_variables::variables(&self.paths_and_texts(&units));
        let mut all: Vec<_> = by_unit.into_iter().map(|(unit, variable)| (units[unit], variable)).collect();
        for file in self.of_kind(SettingsKind::Environment) {
            let from_file = environment::variables(&self.texts[file].text).unwrap_or_default();
            all.extend(from_file.into_iter().map(|variable| (file, variable)));
        }
        if let Some((file, Ok(own))) = self.container_file() {
            all.extend(own.variables().into_iter().map(|variable| (file, variable)));
        }
        all
    }

    /// Replaces variables in the files that set them, either all or none.
    fn replace_variables(&mut self, replacements: &Replacements) -> Result<(), String> {
        let before = (self.texts.clone(), self.edits.clone());
        self.edit_variables(replacements).inspect_err(|_| (self.texts, self.edits) = before)
    }

    fn edit_variables(&mut self, replacements: &Replacements) -> Result<(), String> {
        let mut changes = self.changes_by_file(replacements)?;
        let units = self.of_kind(SettingsKind::Unit);
        let is_packaged = |file: &usize| changes.contains_key(file) && drop_in::is_packaged(&self.texts[*file].path);
        if let Some(packaged) = units.iter().rposition(is_packaged) {
            let (path, text) = unit_variables::restated(&self.paths_and_texts(&units), packaged)?;
            self.commit_path(path, text)?;
            changes = self.changes_by_file(replacements)?;
        }
        for (file, changes) in changes {
            let SettingsFile { kind, text, .. } = &self.texts[file];
            let needs_quotes = changes.values().flatten().any(|(_, value)| !unit::is_safe(value));
            let text = match (kind, self.container_file()) {
                (SettingsKind::Unit, _) => unit_variables::edited(text, &changes),
                (_, Some((index, own))) if index == file => own.and_then(|own| own.with_variables(&changes)),
                _ if needs_quotes && self.facts.container.is_some() => {
                    Err("the value needs quotes, which a container's environment file does not have".to_owned())
                }
                _ => environment::edited(text, &changes),
            };
            self.commit(file, text?)?;
        }
        Ok(())
    }

    /// Replaces the last assignment of each variable. If that removes the variable, the earlier assignments are removed
    /// too, because they would take effect.
    fn changes_by_file(&self, replacements: &Replacements) -> Result<BTreeMap<usize, Changes>, String> {
        let all = self.variables();
        let mut changes: BTreeMap<usize, Changes> = BTreeMap::new();
        for (name, new) in replacements {
            let mut assignments = all.iter().rev().filter(|(_, variable)| variable.name == *name);
            let (file, last) = assignments.next().ok_or(NOT_READ)?;
            changes.entry(*file).or_default().insert(last.place, new.clone());
            for (file, earlier) in assignments.filter(|_| new.iter().all(|(kept, _)| kept != name)) {
                changes.entry(*file).or_default().insert(earlier.place, Vec::new());
            }
        }
        Ok(changes)
    }

    /// Maps the decisions onto another spelling of the same command line, matching options by name and occurrence.
    fn by_name(&self, words: &[String], settings: &[Setting], decisions: &[Decision]) -> Result<Vec<Decision>, String> {
        let in_words = command_line::settings(words, false, self.knowledge);
        for (setting, decision) in settings.iter().zip(decisions) {
            let count = |all: &[Setting]| all.iter().filter(|other| other.name == setting.name).count();
            if decision.is_change() && count(settings) != count(&in_words) {
                return Err(format!("{} is set by a variable of the unit, or by a script", setting.name));
            }
        }
        let nth = |index: usize| in_words[..index].iter().filter(|other| other.name == in_words[index].name).count();
        let decision_for = |index: usize| {
            let written = &in_words[index];
            let mut same = settings.iter().zip(decisions).filter(|(setting, _)| setting.name == written.name);
            match same.nth(nth(index)) {
                // Behind a shell, such a variable may expand to several arguments.
                Some((live, Decision::Becomes(_))) if written.value.contains('$') && live.value.contains(" -") => {
                    Err(format!("the variable in the value of {} contains other options", live.name))
                }
                // A renamed option keeps the variable or specifier that its value is written with.
                Some((live, Decision::Becomes(new))) if matches!(&new[..], [(_, value)] if *value == live.value) => {
                    Ok(Decision::Becomes(vec![(new[0].0.clone(), written.value.clone())]))
                }
                other => Ok(other.map_or(Decision::Stays, |(_, decision)| decision.clone())),
            }
        };
        (0..in_words.len()).map(decision_for).collect()
    }

    /// Rewrites the config file, if there is one, and returns its new entries.
    fn config_file(&mut self, runs: Option<&Version>) -> Option<Vec<yaml::Entry>> {
        let index = self.texts.iter().position(|file| file.kind == SettingsKind::ConfigFile)?;
        let before = yaml::parse(&self.texts[index].text).ok()?;
        let settings = config_file::settings(&before, self.to, self.knowledge);
        let (knowledge, declared) = (self.knowledge, self.declared);
        let context = Context {
            knowledge,
            to: self.to,
            declared: &|name| declared.get(name).map(String::as_str),
            ignored_today: &|name| self.is_ignored_today(name, runs),
            // A config file overrides everything else.
            elsewhere: &|_| None,
        };
        let mut decisions = decide(&settings, &context);
        config_file::fit_to_file(&before, &mut decisions, self.to, knowledge);
        let source = |at: usize| OptionSource::ConfigFile {
            key: before[at].key.clone(),
            yaml_type: before[at].yaml_type.to_owned(),
        };
        self.record_unrewritable(&settings, &decisions, &source);
        if !decisions.iter().any(|decision| decision.is_change()) {
            return Some(before);
        }
        let edited = config_file::edited(&self.texts[index].text, &decisions, self.to, knowledge);
        match edited.and_then(|text| self.commit(index, text)) {
            Ok(()) => yaml::parse(&self.texts[index].text).ok(),
            Err(why) => {
                for (at, setting) in settings.iter().enumerate() {
                    if decisions[at].is_change() {
                        let option = setting.name.clone();
                        self.unfit.push(UnrewritableOption { option, source: source(at), why: why.clone() });
                    }
                }
                Some(before)
            }
        }
    }

    /// Rewrites the variables in environment files and units, and returns the new environment. For any other variable,
    /// records why it cannot be rewritten.
    fn environment(&mut self, runs: Option<&Version>, args: &[String]) -> Vec<(String, String)> {
        let all = self.facts.options.iter().filter(|option| option.source == OptionSource::Environment);
        let mut after: Vec<(String, String)> =
            all.clone().map(|option| (variable(&option.name), option.value.clone())).collect();
        let (effective, hidden): (Vec<&OptionFact>, Vec<_>) =
            all.partition(|option| option.effective || self.freed.contains(&option.name));
        // If the value differs from the member's, a file that was not read in full sets the variable again.
        let is_effective = |option: &OptionFact, set: &Variable| set.value == option.value || set.value.contains('%');
        let assignment = |option: &&OptionFact| {
            self.variable(&variable(&option.name)).filter(|(_, variable)| is_effective(option, variable))
        };
        let setting =
            |option: &&OptionFact| Setting { name: option.name.clone(), value: option.value.clone(), effective: true };
        let mut settings: Vec<Setting> = effective.iter().map(setting).collect();
        let as_argument = command_line::settings(args, false, self.knowledge);
        let declared = self.declared;
        let context = Context {
            knowledge: self.knowledge,
            to: self.to,
            declared: &|name| declared.get(name).map(String::as_str),
            ignored_today: &|name| self.is_ignored_today(name, runs),
            elsewhere: &|name| {
                let set = as_argument.iter().any(|setting| setting.name == name);
                set.then(|| "as an argument".to_owned())
            },
        };
        let mut decisions = decide(&settings, &context);
        // An argument overrides a variable, but since 3.4 etcd exits if both are set.
        let is_set_twice = |option: &&OptionFact| {
            self.in_one_place_only() && as_argument.iter().any(|setting| setting.name == option.name)
        };
        let twice: Vec<&OptionFact> = hidden.into_iter().filter(is_set_twice).collect();
        settings.extend(twice.iter().map(setting));
        decisions.extend(twice.iter().map(|_| Decision::Becomes(Vec::new())));
        let assignments: Vec<Option<(usize, Variable)>> = effective.iter().chain(&twice).map(assignment).collect();
        for (at, (decision, assignment)) in
            decisions.iter_mut().zip(&assignments).enumerate().filter(|(_, (decision, _))| decision.is_change())
        {
            let why = match assignment {
                Some((_, variable)) => self.why_in_use(&variable.name, at >= effective.len()),
                None => Some(NOT_READ.to_owned()),
            };
            if let Some(why) = why {
                *decision = Decision::Unfit(why);
            }
        }
        self.edit_environment(&settings, &mut decisions);
        self.record_unrewritable(&settings, &decisions, &|_| OptionSource::Environment);
        for (setting, decision) in settings.iter().zip(decisions) {
            if let Decision::Becomes(new) = decision {
                after.retain(|(name, _)| *name != variable(&setting.name));
                after.extend(new.into_iter().map(|(name, value)| (variable(&name), value)));
            }
        }
        after
    }

    /// If the files cannot be edited, marks every variable that would change as not rewritable.
    fn edit_environment(&mut self, settings: &[Setting], decisions: &mut [Decision]) {
        let replacement = |(setting, decision): (&Setting, &Decision)| {
            let Decision::Becomes(new) = decision else { return None };
            Some((variable(&setting.name), new.iter().map(|(name, value)| (variable(name), value.clone())).collect()))
        };
        let replacements = settings.iter().zip(decisions.iter()).filter_map(replacement).collect();
        if let Err(why) = self.replace_variables(&replacements) {
            decisions
                .iter_mut()
                .filter(|decision| decision.is_change())
                .for_each(|decision| *decision = Decision::Unfit(why.clone()));
        }
    }

    fn record_unrewritable(
        &mut self,
        settings: &[Setting],
        decisions: &[Decision],
        source: &dyn Fn(usize) -> OptionSource,
    ) {
        for (at, (setting, decision)) in settings.iter().zip(decisions).enumerate() {
            if let Decision::Unfit(why) = decision {
                self.unfit.push(UnrewritableOption {
                    option: setting.name.clone(),
                    source: source(at),
                    why: why.clone(),
                });
            }
        }
    }

    /// Whether the version exits if an option is set both as an argument and as a variable. With a config file, neither
    /// has any effect.
    fn in_one_place_only(&self) -> bool {
        let is_match = |rule: &ConfigRule| matches!(rule.rule, ConfigRuleKind::SetInOnePlace {});
        self.facts.config_file.is_none() && self.knowledge.config_rules(self.to).any(is_match)
    }

    fn is_ignored_today(&self, name: &str, runs: Option<&Version>) -> bool {
        runs.is_some_and(|runs| matches!(self.knowledge.flag_state(name, runs), FlagState::Absent { .. }))
    }

    fn in_environment(&self, name: &str) -> Option<String> {
        let set = |option: &&OptionFact| {
            option.source == OptionSource::Environment && option.name == name && !option.value.is_empty()
        };
        self.facts.options.iter().find(set).map(|_| "in the environment".to_owned())
    }
}
