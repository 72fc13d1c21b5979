//! Rewrites the options that a member gets from environment variables.

use std::collections::BTreeMap;

use super::Rewriter;
use crate::erased::CollectMap as _;
use crate::facts::inventory::{OptionFact, OptionSource};
use crate::facts::settings::{SettingsFile, SettingsKind};
use crate::settings::decide::{Context, Decision, Setting, decide};
use crate::settings::environment::{Changes, Variable};
use crate::settings::from_variables::{self};
use crate::settings::{command_line, drop_in, environment, unit, unit_variables};
use crate::units::{Version, option_variable};

const NOT_READ: &str =
    "it is set in a file that quorate does not read in full (the file contains a secret, or unrelated variables)";

/// The assignments that replace each variable, keyed by its name.
type Replacements = BTreeMap<String, Vec<(String, String)>>;

impl Rewriter<'_> {
    /// Rewrites the variables in environment files and units, and returns the new environment. For any other variable,
    /// records why it cannot be rewritten.
    pub(super) fn environment(&mut self, runs: Option<&Version>, args: &[String]) -> Vec<(String, String)> {
        let all = self.facts.options.iter().filter(|option| option.source == OptionSource::Environment);
        let mut after: Vec<(String, String)> =
            all.clone().map(|option| (option_variable(&option.name), option.value.clone())).collect();
        let (effective, hidden): (Vec<&OptionFact>, Vec<_>) =
            all.partition(|option| option.effective || self.freed.contains(&option.name));
        // If the value differs from the member's, a file that was not read in full sets the variable again.
        let is_effective = |option: &OptionFact, set: &Variable| set.value == option.value || set.value.contains('%');
        let assignment = |option: &&OptionFact| {
            self.variable(&option_variable(&option.name)).filter(|(_, variable)| is_effective(option, variable))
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
        // Once that argument is removed, the variable would take effect.
        let is_uncovered = |option: &&OptionFact| {
            self.facts.config_file.is_none() && declared.get(&option.name).is_some_and(String::is_empty)
        };
        let twice: Vec<&OptionFact> =
            hidden.into_iter().filter(|option| is_set_twice(option) || is_uncovered(option)).collect();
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
                after.retain(|(name, _)| *name != option_variable(&setting.name));
                after.extend(new.into_iter().map(|(name, value)| (option_variable(&name), value)));
            }
        }
        after
    }

    /// If the files cannot be edited, marks every variable that would change as not rewritable.
    fn edit_environment(&mut self, settings: &[Setting], decisions: &mut [Decision]) {
        let replacement = |(setting, decision): (&Setting, &Decision)| {
            let Decision::Becomes(new) = decision else { return None };
            Some((
                option_variable(&setting.name),
                new.iter().map(|(name, value)| (option_variable(name), value.clone())).collect(),
            ))
        };
        let replacements = settings.iter().zip(decisions.iter()).filter_map(replacement).collect_map();
        if let Err(why) = self.replace_variables(&replacements) {
            decisions
                .iter_mut()
                .filter(|decision| decision.is_change())
                .for_each(|decision| *decision = Decision::Unfit(why.clone()));
        }
    }

    /// Adds an option as a variable if that is the right place, and returns whether it is. It is if the variable exists
    /// and is empty, because an argument would conflict with it. It also is behind a shell, where options are kept in
    /// an environment file.
    pub(super) fn add_as_variable(
        &mut self,
        option: &str,
        value: &str,
        environment: &mut Vec<(String, String)>,
    ) -> bool {
        if self.facts.config_file.is_some() {
            return false;
        }
        let name = option_variable(option);
        let value = value.to_owned();
        if let Some((_, empty)) = environment.iter_mut().find(|(set, _)| *set == name) {
            let replacement = Replacements::from([(name.clone(), vec![(name.clone(), value.clone())])]);
            match self.why_in_use(&name, false).map_or_else(|| self.replace_variables(&replacement), Err) {
                Ok(()) => *empty = value,
                Err(why) => self.refuse(option, OptionSource::Environment, &why),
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
        // An argument would replace the command of the image, in a pod that has none.
        let is_pod_without_arguments =
            self.facts.is_launched_by_engine() && self.of_kind(SettingsKind::Arguments).is_empty();
        let is_behind_shell =
            command.is_ok_and(|command| command.is_behind_shell() && !from_variables::uses(&command, &name));
        let is_added = (is_pod_without_arguments || is_behind_shell)
            && environment::add_variable(&self.texts[file].text, &name, &value)
                .and_then(|text| self.commit(file, text))
                .is_ok();
        environment.extend(is_added.then_some((name, value)));
        is_added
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

    /// Returns why a variable cannot be changed, if the unit's command uses it or a script might.
    fn why_in_use(&self, variable: &str, is_set_twice: bool) -> Option<String> {
        let command = unit::find(&self.paths_and_texts(&self.of_kind(SettingsKind::Unit))).ok()?;
        let by_script = is_set_twice && !command.is_etcd();
        (by_script || from_variables::uses(&command, variable))
            .then(|| format!("the unit's command builds an argument from {variable}"))
    }

    /// Returns the last assignment of a variable, which is the effective one.
    pub(super) fn variable(&self, name: &str) -> Option<(usize, Variable)> {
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
    pub(super) fn replace_variables(&mut self, replacements: &Replacements) -> Result<(), String> {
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
                _ if needs_quotes && self.facts.is_launched_by_engine() => {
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
            if new.iter().all(|(kept, _)| kept != name) {
                for (file, earlier) in assignments {
                    changes.entry(*file).or_default().insert(earlier.place, Vec::new());
                }
            }
        }
        Ok(changes)
    }
}
