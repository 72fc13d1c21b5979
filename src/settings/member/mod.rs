//! Rewrites a whole member: finds the options that another version does not accept, and edits its files to replace
//! them.

mod arguments;
mod config;
mod variables;

use std::collections::{BTreeMap, BTreeSet};

use crate::erased::Order as _;
use crate::facts::inventory::{MemberFacts, OptionSource};
use crate::facts::settings::{FileEdit, MAX_FILES, SettingsChange, SettingsFile, SettingsKind};
use crate::formats::config_file as yaml;
use crate::formats::manifest::Manifest;
use crate::formats::options::Sources;
use crate::knowledge::{ConfigRule, ConfigRuleKind, FlagState, Knowledge};
use crate::settings::container::ContainerFile;
use crate::settings::decide::{Decision, Setting, by_live_names};
use crate::settings::{command_line, config_file, drop_in, probes};
use crate::units::{Version, option_variable};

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
    /// Added if missing. An existing value is overwritten, and an empty one removes the option.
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
    let declared = by_live_names(&wanted.declared, facts, to, knowledge);
    let mut rewriter = Rewriter {
        facts,
        to,
        declared: &declared,
        knowledge,
        texts: facts.files.clone(),
        edits: BTreeMap::new(),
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
    for (name, value) in wanted.set.iter().chain(&declared).filter(|(_, value)| !value.is_empty()) {
        // A replacement of another option also counts as set.
        let is_argument = command_line::settings(&args, false, knowledge).iter().any(|setting| setting.name == *name);
        let is_variable = environment.iter().any(|(set, value)| *set == option_variable(name) && !value.is_empty());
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
    /// The file that starts the member's container, if it has one.
    fn container_file(&self) -> Option<(usize, Result<ContainerFile<'_>, String>)> {
        let index = self.texts.iter().position(|file| file.kind.starts_container())?;
        let service = self.facts.container.as_ref()?.name.as_deref().unwrap_or_default();
        Some((index, ContainerFile::read(&self.texts[index], service)))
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
            self.refuse(name, OptionSource::Argument, &why);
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
            drop_ins.order_by_key(|&index| drop_in::file_name(&self.texts[index].path));
        }
        indexes
    }

    fn record_unrewritable(
        &mut self,
        settings: &[Setting],
        decisions: &[Decision],
        source: &dyn Fn(usize) -> OptionSource,
    ) {
        for (at, (setting, decision)) in settings.iter().zip(decisions).enumerate() {
            if let Decision::Unfit(why) = decision {
                self.refuse(&setting.name, source(at), why);
            }
        }
    }

    fn refuse(&mut self, option: &str, source: OptionSource, why: &str) {
        self.unfit.push(UnrewritableOption { option: option.to_owned(), source, why: why.to_owned() });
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
}
