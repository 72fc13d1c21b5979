//! A whole member: which of its options another version does not know, and its files without them.

use std::collections::{BTreeMap, BTreeSet};

use crate::knowledge::{ConfigRule, ConfigRuleKind, FlagState, Knowledge};
use crate::observe::config_file as yaml;
use crate::observe::inventory::{MemberFacts, OptionFact, OptionSource};
use crate::observe::options::Sources;
use crate::observe::settings::{FileEdit, MOST_FILES, SettingsChange, SettingsFile, SettingsKind};
use crate::settings::decide::{Fate, Question, Setting, by_live_names, decide};
use crate::settings::environment::{Changes, Variable};
use crate::settings::from_variables::{self, variable};
use crate::settings::{command_line, config_file, environment, unit, unit_variables};
use crate::units::Version;

/// What a member's settings become.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rewrite {
    /// `None`: no file is changed.
    pub change: Option<SettingsChange>,
    /// The facts of the member with them.
    pub after: MemberFacts,
    /// Options that stay, though the version does not know them.
    pub unfit: Vec<Unfit>,
}

/// An option that is not rewritten, and why.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unfit {
    pub option: String,
    pub source: OptionSource,
    pub why: String,
}

/// Options that have to be there, with their values.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Wanted {
    /// One that is there already, whatever its value, is somebody's, and stays.
    pub set: BTreeMap<String, String>,
    /// One that is there gets this value.
    pub declared: BTreeMap<String, String>,
}

/// From what a member is started with next to what `to` accepts. `runs`: its version today; what that does not know either
/// has no effect where it stands in a file.
pub fn rewrite(
    facts: &MemberFacts,
    (runs, to): (Option<&Version>, &Version),
    wanted: &Wanted,
    knowledge: &Knowledge,
) -> Rewrite {
    let (texts, edits) = (facts.files.clone(), BTreeMap::new());
    let declared = by_live_names(&wanted.declared, facts, to, knowledge);
    let mut work = Work {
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
    work.free_variables();
    let mut args = work.arguments();
    let mut entries = work.config_file(runs);
    // First: what is added to the arguments would keep what is in the environment from becoming it.
    let environment = work.environment(runs, &args);
    let in_file = |entries: &Option<Vec<_>>| Some(yaml::options(entries.as_ref()?, Some(to), knowledge));
    for (name, value) in wanted.set.iter().chain(&declared) {
        // What has taken the place of another option counts as well.
        let is_argument = command_line::settings(&args, false, knowledge).iter().any(|setting| setting.name == *name);
        let is_variable = environment.iter().any(|(set, _)| *set == variable(name));
        let is_set = match in_file(&entries) {
            Some(options) => options.iter().any(|set| set.effective && set.name == *name),
            None => facts.option(name).is_some() || (facts.config_file.is_none() && (is_argument || is_variable)),
        };
        if !is_set {
            work.add(name, value, &mut args, &mut entries);
        }
    }
    let Work { texts, edits, unfit, .. } = work;
    if edits.is_empty() {
        return Rewrite { change: None, after: facts.clone(), unfit };
    }
    let options = Sources { args: args.clone(), environment }.options(in_file(&entries), knowledge);
    let after = MemberFacts { options, args: args.clone(), files: texts, next_start: None, ..facts.clone() };
    let change = SettingsChange { files: edits.into_values().collect(), args_before: facts.args.clone(), args };
    Rewrite { change: Some(change), after, unfit }
}

/// A word of a command line, without quotes.
struct Visible {
    text: String,
    place: Place,
}

/// Where it stands.
enum Place {
    /// Among the words of the unit.
    Unit(usize),
    /// In the value of the variable at a place of a file.
    Variable { file: usize, at: usize },
}

struct Work<'a> {
    facts: &'a MemberFacts,
    to: &'a Version,
    declared: &'a BTreeMap<String, String>,
    knowledge: &'a Knowledge,
    /// The member's files as they are by now; those that are new stand behind the others.
    texts: Vec<SettingsFile>,
    /// By their place among them.
    edits: BTreeMap<usize, FileEdit>,
    unfit: Vec<Unfit>,
    /// The arguments by now.
    words: Vec<String>,
    /// Options that were arguments made of their own variables, and are those alone by now.
    freed: BTreeSet<String>,
}

impl Work<'_> {
    /// Of what is set as an argument and by a variable, the argument goes where it is made of the variable.
    fn free_variables(&mut self) {
        let units = self.of_kind(SettingsKind::Unit);
        let texts = self.paths_and_texts(&units);
        let Ok(command) = unit::find(&texts) else { return };
        // Where it cannot be edited, the variables are refused for being used by it.
        let Ok(Some(without)) = from_variables::without(&texts, &command, &|option| self.is_twice(option)) else {
            return;
        };
        if self.commit_path(without.path, without.text).is_err() {
            return;
        }
        let settings = command_line::settings(&self.words, false, self.knowledge);
        let is_gone = |setting: &Setting| without.options.contains(&setting.name);
        let fate = |setting: &Setting| if is_gone(setting) { Fate::Becomes(Vec::new()) } else { Fate::Stays };
        let fates: Vec<Fate> = settings.iter().map(fate).collect();
        self.words = command_line::applied(&self.words, &command_line::words(&self.words, &fates, self.knowledge));
        self.freed = without.options;
    }

    /// Whether an option is an argument and a variable, on which the version exits.
    fn is_twice(&self, name: &str) -> bool {
        let is_hidden = |option: &OptionFact| {
            option.name == name && option.source == OptionSource::Environment && !option.effective
        };
        self.in_one_place_only()
            && self.facts.options.iter().any(is_hidden)
            && command_line::settings(&self.words, false, self.knowledge).iter().any(|setting| setting.name == name)
    }

    /// Why a variable is not changed, where the command of the unit is made of it, or a script may be.
    fn is_used(&self, variable: &str, is_twice: bool) -> Option<String> {
        let command = unit::find(&self.paths_and_texts(&self.of_kind(SettingsKind::Unit))).ok()?;
        let by_script = is_twice && !command.is_etcd() && command.given_to_shell().is_none();
        (by_script || from_variables::uses(&command, variable))
            .then(|| format!("what the unit starts makes an argument of {variable}"))
    }

    /// The command line after it.
    fn arguments(&mut self) -> Vec<String> {
        let words = &self.words.clone();
        let settings = command_line::settings(words, self.facts.config_file.is_some(), self.knowledge);
        let declared = self.declared;
        // The server exits on an argument that it does not know, whether it has an effect or not.
        let question = Question {
            knowledge: self.knowledge,
            to: self.to,
            declared: &|name| declared.get(name).map(String::as_str),
            ignored_today: &|_| false,
            elsewhere: &|name| self.in_environment(name),
        };
        let fates = decide(&settings, &question);
        self.note_unfit(&settings, &fates, &|_| OptionSource::Argument);
        let changed: Vec<usize> = (0..fates.len()).filter(|&place| fates[place].changes()).collect();
        if changed.is_empty() {
            return words.clone();
        }
        let before = (self.texts.clone(), self.edits.clone());
        match self.edit_command(&settings, &fates) {
            Ok(()) => command_line::applied(words, &command_line::words(words, &fates, self.knowledge)),
            Err(why) => {
                (self.texts, self.edits) = before;
                for place in changed {
                    let option = settings[place].name.clone();
                    self.unfit.push(Unfit { option, source: OptionSource::Argument, why: why.clone() });
                }
                words.clone()
            }
        }
    }

    /// One more option: in the config file where there is one, for that hides all else; else among the arguments.
    fn add(&mut self, name: &str, value: &str, args: &mut Vec<String>, entries: &mut Option<Vec<yaml::Entry>>) {
        let word = format!("--{name}={value}");
        let done = if let Some(place) = self.of_kind(SettingsKind::ConfigFile).first().copied() {
            let text = config_file::with_another(&self.texts[place].text, (name, value), self.to, self.knowledge);
            text.and_then(|text| self.commit(place, text))
                .map(|()| *entries = yaml::parse(&self.texts[place].text).ok())
        } else if let Some(path) = &self.facts.config_file {
            Err(format!("{path}, beside which no argument counts, is not read whole (it holds a secret?)"))
        } else if let [place] = self.of_kind(SettingsKind::Arguments)[..] {
            let text = &self.texts[place].text;
            let text = format!("{text}{}{word}\n", if text.is_empty() || text.ends_with('\n') { "" } else { "\n" });
            self.commit(place, text).map(|()| args.push(word))
        } else {
            self.add_to_unit(&word).map(|()| args.insert(0, word))
        };
        if let Err(why) = done {
            self.unfit.push(Unfit { option: name.to_owned(), source: OptionSource::Argument, why });
        }
    }

    fn add_to_unit(&mut self, word: &str) -> Result<(), String> {
        let units = self.of_kind(SettingsKind::Unit);
        let texts = self.paths_and_texts(&units);
        let (path, text) = unit::with_another(&texts, &unit::find(&texts)?, word)?;
        self.commit_path(path, text)
    }

    /// The same, where the file may be a new one.
    fn commit_path(&mut self, path: String, text: String) -> Result<(), String> {
        let place = self.texts.iter().position(|file| file.path == path).unwrap_or_else(|| {
            self.texts.push(SettingsFile { path, kind: SettingsKind::Unit, text: String::new() });
            self.texts.len() - 1
        });
        self.commit(place, text)
    }

    /// A file has become another.
    fn commit(&mut self, place: usize, text: String) -> Result<(), String> {
        if self.edits.len() >= MOST_FILES && !self.edits.contains_key(&place) {
            return Err(format!("more than {MOST_FILES} files would change"));
        }
        let new = || SettingsFile { kind: SettingsKind::DropIn, text: String::new(), ..self.texts[place].clone() };
        let before = self.facts.files.get(place).cloned().unwrap_or_else(new);
        self.edits.insert(place, FileEdit::of(&before, &text)?);
        self.texts[place].text = text;
        Ok(())
    }

    fn paths_and_texts(&self, places: &[usize]) -> Vec<(&str, &str)> {
        places.iter().map(|&place| (self.texts[place].path.as_str(), self.texts[place].text.as_str())).collect()
    }

    fn of_kind(&self, kind: SettingsKind) -> Vec<usize> {
        (0..self.texts.len()).filter(|&place| self.texts[place].kind == kind).collect()
    }

    /// The files that the arguments stand in, changed.
    fn edit_command(&mut self, settings: &[Setting], fates: &[Fate]) -> Result<(), String> {
        if let [place] = self.of_kind(SettingsKind::Arguments)[..] {
            let file = &self.texts[place];
            let words: Vec<String> = file.text.lines().map(str::to_owned).collect();
            let fates = self.by_name(&words, settings, fates)?;
            let changes = command_line::words(&words, &fates, self.knowledge);
            let after = command_line::applied(&words, &changes);
            let end = if file.text.ends_with('\n') && !after.is_empty() { "\n" } else { "" };
            let text = format!("{}{end}", after.join("\n"));
            if text.contains('\r') || words.iter().any(String::is_empty) {
                return Err(format!("{} holds empty lines or carriage returns", file.path));
            }
            return self.commit(place, text);
        }
        let units = self.of_kind(SettingsKind::Unit);
        if units.is_empty() {
            return Err(
                "the file that they are set in is not known (a script around etcd?), or holds secrets".to_owned()
            );
        }
        let texts = self.paths_and_texts(&units);
        let command = unit::find(&texts)?;
        let words = self.words(&command)?;
        let visible: Vec<String> = words.iter().map(|word| word.text.clone()).collect();
        let fates = self.by_name(&visible, settings, fates)?;
        let changes = command_line::words(&visible, &fates, self.knowledge);
        let mut of_unit = vec![command_line::Word::Stays; command.words.len()];
        let mut of_variables: BTreeMap<(usize, usize), Vec<String>> = BTreeMap::new();
        for (word, change) in words.iter().zip(&changes) {
            match word.place {
                Place::Unit(place) => of_unit[place] = change.clone(),
                Place::Variable { file, at } => {
                    let after = command_line::applied(std::slice::from_ref(&word.text), std::slice::from_ref(change));
                    of_variables.entry((file, at)).or_default().extend(after);
                }
            }
        }
        if of_unit.iter().any(|change| *change != command_line::Word::Stays) {
            let (path, text) = unit::changed(&texts, &command, &of_unit)?;
            self.commit_path(path, text)?;
        }
        for ((file, at), words) in of_variables {
            self.edit_variable(file, at, &words.join(" "))?;
        }
        Ok(())
    }

    /// The words of the command, those of its variables among them, as far as they are what they seem.
    fn words(&self, command: &unit::Command) -> Result<Vec<Visible>, String> {
        let mut visible = Vec::new();
        for (place, piece) in command.words.iter().enumerate() {
            let Some(name) = piece.variable() else {
                visible.push(Visible { text: piece.plain(), place: Place::Unit(place) });
                continue;
            };
            // One that stands there twice would have to change for both.
            let is_alone = command.words.iter().filter(|other| other.variable() == Some(name)).count() == 1;
            let found = self.variable(name).filter(|_| is_alone);
            let found = found.and_then(|(file, variable)| Some((file, variable.place, variable.words()?)));
            if let Some((file, at, words)) = found {
                let place = |text| Visible { text, place: Place::Variable { file, at } };
                visible.extend(words.into_iter().map(place));
                continue;
            }
            let before = place.checked_sub(1).map(|before| &command.words[before].raw);
            let takes_next = before.filter(|word| word.starts_with('-') && !word.contains('='));
            let is_gone = |name: &str| matches!(self.knowledge.flag_state(name, self.to), FlagState::Absent { .. });
            if takes_next.is_some_and(|option| is_gone(option.trim_start_matches('-'))) {
                return Err(format!("its value is that of the variable {}", piece.raw));
            }
        }
        Ok(visible)
    }

    /// Where a variable is set: the last one counts.
    fn variable(&self, name: &str) -> Option<(usize, Variable)> {
        self.variables().into_iter().rfind(|(_, variable)| variable.name == name)
    }

    /// All that are set, with their files, in the order in which systemd takes them: environment files after the unit itself.
    fn variables(&self) -> Vec<(usize, Variable)> {
        let units = self.of_kind(SettingsKind::Unit);
        let by_unit = unit_variables::variables(&self.paths_and_texts(&units));
        let mut all: Vec<_> = by_unit.into_iter().map(|(unit, variable)| (units[unit], variable)).collect();
        for file in self.of_kind(SettingsKind::Environment) {
            let of_file = environment::variables(&self.texts[file].text).unwrap_or_default();
            all.extend(of_file.into_iter().map(|variable| (file, variable)));
        }
        all
    }

    fn edit_variable(&mut self, file: usize, at: usize, value: &str) -> Result<(), String> {
        let is_it = |(of, variable): &(usize, Variable)| *of == file && variable.place == at;
        let Some((_, variable)) = self.variables().into_iter().find(is_it) else { return Ok(()) };
        if variable.value.split_whitespace().eq(value.split_whitespace()) {
            return Ok(());
        }
        let text = self.with_variables(file, &Changes::from([(at, vec![(variable.name, value.to_owned())])]))?;
        self.commit(file, text)
    }

    /// The text of a file after some of its variables have become others.
    fn with_variables(&self, file: usize, changes: &Changes) -> Result<String, String> {
        let SettingsFile { path, kind, text } = &self.texts[file];
        match kind {
            SettingsKind::Unit => unit_variables::edited(path, text, changes),
            _ => environment::edited(text, changes),
        }
    }

    /// What becomes of the options among other words that should be the same command line: by name, each as often as it is
    /// set.
    fn by_name(&self, words: &[String], settings: &[Setting], fates: &[Fate]) -> Result<Vec<Fate>, String> {
        let there = command_line::settings(words, false, self.knowledge);
        for (setting, fate) in settings.iter().zip(fates) {
            let count = |all: &[Setting]| all.iter().filter(|other| other.name == setting.name).count();
            if fate.changes() && count(settings) != count(&there) {
                return Err(format!("{} is set by a variable of the unit, or by a script", setting.name));
            }
        }
        let nth = |place: usize| there[..place].iter().filter(|other| other.name == there[place].name).count();
        Ok((0..there.len())
            .map(|place| {
                let same = settings.iter().zip(fates).filter(|(setting, _)| setting.name == there[place].name);
                same.map(|(_, fate)| fate.clone()).nth(nth(place)).unwrap_or(Fate::Stays)
            })
            .collect())
    }

    /// The entries of the config file after it, where there is one.
    fn config_file(&mut self, runs: Option<&Version>) -> Option<Vec<yaml::Entry>> {
        let place = self.texts.iter().position(|file| file.kind == SettingsKind::ConfigFile)?;
        let before = yaml::parse(&self.texts[place].text).ok()?;
        let settings = config_file::settings(&before, self.to, self.knowledge);
        let (knowledge, declared) = (self.knowledge, self.declared);
        let question = Question {
            knowledge,
            to: self.to,
            declared: &|name| declared.get(name).map(String::as_str),
            ignored_today: &|name| self.is_ignored_today(name, runs),
            // A config file hides everything else.
            elsewhere: &|_| None,
        };
        let mut fates = decide(&settings, &question);
        config_file::fit_to_file(&before, &mut fates, self.to, knowledge);
        let source = |at: usize| OptionSource::ConfigFile {
            key: before[at].key.clone(),
            yaml_type: before[at].yaml_type.to_owned(),
        };
        self.note_unfit(&settings, &fates, &source);
        if !fates.iter().any(|fate| fate.changes()) {
            return Some(before);
        }
        let edited = config_file::edited(&self.texts[place].text, &fates, self.to, knowledge);
        match edited.and_then(|text| self.commit(place, text)) {
            Ok(()) => yaml::parse(&self.texts[place].text).ok(),
            Err(why) => {
                for (at, setting) in settings.iter().enumerate() {
                    if fates[at].changes() {
                        let option = setting.name.clone();
                        self.unfit.push(Unfit { option, source: source(at), why: why.clone() });
                    }
                }
                Some(before)
            }
        }
    }

    /// The variables after it. Those of environment files and of units are rewritten there; of others it is told why not.
    fn environment(&mut self, runs: Option<&Version>, args: &[String]) -> Vec<(String, String)> {
        let all = self.facts.options.iter().filter(|option| option.source == OptionSource::Environment);
        let mut after: Vec<(String, String)> =
            all.clone().map(|option| (variable(&option.name), option.value.clone())).collect();
        let (effective, hidden): (Vec<&OptionFact>, Vec<_>) =
            all.partition(|option| option.effective || self.freed.contains(&option.name));
        // One with another value is not what the member has: a file that is not read whole sets it again.
        let is_it = |option: &OptionFact, set: &Variable| set.value == option.value || set.value.contains('%');
        let place = |option: &&OptionFact| {
            self.variable(&variable(&option.name)).filter(|(_, variable)| is_it(option, variable))
        };
        let setting =
            |option: &&OptionFact| Setting { name: option.name.clone(), value: option.value.clone(), effective: true };
        let mut settings: Vec<Setting> = effective.iter().map(setting).collect();
        let as_argument = command_line::settings(args, false, self.knowledge);
        let declared = self.declared;
        let question = Question {
            knowledge: self.knowledge,
            to: self.to,
            declared: &|name| declared.get(name).map(String::as_str),
            ignored_today: &|name| self.is_ignored_today(name, runs),
            elsewhere: &|name| {
                let set = as_argument.iter().any(|setting| setting.name == name);
                set.then(|| "as an argument".to_owned())
            },
        };
        let mut fates = decide(&settings, &question);
        // An argument hides a variable; from 3.4 on the server exits on the two.
        let is_twice = |option: &&OptionFact| {
            self.in_one_place_only() && as_argument.iter().any(|setting| setting.name == option.name)
        };
        let twice: Vec<&OptionFact> = hidden.into_iter().filter(is_twice).collect();
        settings.extend(twice.iter().map(setting));
        fates.extend(twice.iter().map(|_| Fate::Becomes(Vec::new())));
        let places: Vec<Option<(usize, Variable)>> = effective.iter().chain(&twice).map(place).collect();
        for (at, (fate, place)) in fates.iter_mut().zip(&places).enumerate().filter(|(_, (fate, _))| fate.changes()) {
            let why = match place {
                Some((_, variable)) => self.is_used(&variable.name, at >= effective.len()),
                None => Some(
                    "it is set in a file that quorate does not read whole (it holds a secret, or variables of something \
                     else)"
                        .to_owned(),
                ),
            };
            if let Some(why) = why {
                *fate = Fate::Unfit(why);
            }
        }
        for file in 0..self.texts.len() {
            self.edit_environment(file, &places, &mut fates);
        }
        self.note_unfit(&settings, &fates, &|_| OptionSource::Environment);
        for (setting, fate) in settings.iter().zip(fates) {
            if let Fate::Becomes(new) = fate {
                after.retain(|(name, _)| *name != variable(&setting.name));
                after.extend(new.into_iter().map(|(name, value)| (variable(&name), value)));
            }
        }
        after
    }

    /// The variables of one file; where it cannot be edited, what would change in it is unfit.
    fn edit_environment(&mut self, file: usize, places: &[Option<(usize, Variable)>], fates: &mut [Fate]) {
        let mut changes = Changes::new();
        for (place, fate) in places.iter().zip(fates.iter()) {
            if let (Some((of, old)), Fate::Becomes(new)) = (place, fate)
                && *of == file
            {
                let new = new.iter().map(|(name, value)| (variable(name), value.clone())).collect();
                changes.insert(old.place, new);
            }
        }
        if changes.is_empty() {
            return;
        }
        let edited = self.with_variables(file, &changes);
        let Err(why) = edited.and_then(|text| self.commit(file, text)) else { return };
        for (place, fate) in places.iter().zip(fates) {
            if fate.changes() && place.as_ref().is_some_and(|(of, _)| *of == file) {
                *fate = Fate::Unfit(why.clone());
            }
        }
    }

    fn note_unfit(&mut self, settings: &[Setting], fates: &[Fate], source: &dyn Fn(usize) -> OptionSource) {
        for (at, (setting, fate)) in settings.iter().zip(fates).enumerate() {
            if let Fate::Unfit(why) = fate {
                self.unfit.push(Unfit { option: setting.name.clone(), source: source(at), why: why.clone() });
            }
        }
    }

    /// Whether the version exits where an option is both an argument and a variable. With a config file neither counts.
    fn in_one_place_only(&self) -> bool {
        let is_it = |rule: &ConfigRule| matches!(rule.rule, ConfigRuleKind::SetInOnePlace {});
        self.facts.config_file.is_none() && self.knowledge.config_rules(self.to).any(is_it)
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
