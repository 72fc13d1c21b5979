//! The options of a member that the target version does not recognize. They have one fix together, because several may become
//! one option, such as `feature-gates`.

use crate::diff::obsolete::newer_form;
use crate::facts::inventory::{MemberFacts, OptionFact, OptionSource};
use crate::facts::settings::{SettingsChange, SettingsKind};
use crate::facts::survey::SurveyedMember;
use crate::knowledge::{FlagState, Knowledge, Replacement};
use crate::plan::base::findings::Findings;
use crate::plan::base::transition::Transition;
use crate::plan::preconditions::checks::options::{current_version, describe_source, is_in_file};
use crate::plan::rules::PlanRule;
use crate::settings::{FEATURE_GATES, Rewrite, gates, is_as_declared, is_default, line_to_write, older_form};
use crate::units::{Problem, Version, listed, option_variable};

pub(super) struct DroppedOptions<'a> {
    options: Vec<DroppedOption<'a>>,
    member: &'a SurveyedMember<'a>,
    /// The member as it will start on the target version.
    facts: &'a MemberFacts,
    path: &'a Transition,
    knowledge: &'a Knowledge,
}

struct DroppedOption<'a> {
    option: &'a OptionFact,
    consequence: Consequence<'a>,
    /// What the target version needs for the same effect, and the member does not have yet.
    successors: Vec<(String, String)>,
    /// Such as ` (last supported in 3.4)`.
    since: String,
    advice: Option<&'a str>,
    is_known_to_running: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Consequence<'a> {
    Exits,
    LosesProtection(&'a str),
    TurnsOff,
    /// It has its default value, its successor is already set, or etcd needs nothing in its place.
    Harmless,
}

/// An option to write, and where.
struct Successor<'a> {
    name: String,
    value: String,
    source: &'a OptionSource,
}

impl<'a> DroppedOptions<'a> {
    pub fn find(
        member: &'a SurveyedMember<'a>,
        facts: &'a MemberFacts,
        path: &'a Transition,
        knowledge: &'a Knowledge,
    ) -> Self {
        let mut found = Self { options: Vec::new(), member, facts, path, knowledge };
        let read = facts.options.iter().filter(|option| option.effective || !is_in_file(option));
        found.options = read.filter_map(|option| found.judge(option)).collect();
        found
    }

    pub fn is_empty(&self) -> bool {
        self.options.is_empty()
    }

    fn present(&self) -> &'a Version {
        current_version(self.member, self.path)
    }

    fn is_accepted_by(&self, name: &str, version: &Version) -> bool {
        !matches!(self.knowledge.flag_state(name, version), FlagState::Absent { .. })
    }

    /// Returns `None` if the change of version does not affect the option.
    fn judge(&self, option: &'a OptionFact) -> Option<DroppedOption<'a>> {
        let Self { facts, path, knowledge, .. } = *self;
        let FlagState::Absent { gone_after, comes_with, instead, guards, advice } =
            knowledge.flag_state(&option.name, &path.to)
        else {
            return None;
        };
        // An empty value counts as unset, as in etcd's sample config file. An empty argument still makes the server exit.
        let is_empty = option.value.trim().is_empty();
        let is_argument = option.source == OptionSource::Argument;
        let is_known_to_running =
            self.member.etcd().is_none_or(|etcd| self.is_accepted_by(&option.name, &etcd.server_version));
        if !is_argument && (is_empty || !is_known_to_running) {
            return None;
        }

        let (mut successors, is_replaceable) = if is_empty || !option.effective {
            (Vec::new(), true)
        } else if path.is_downgrade() {
            let parts = older_form(&option.name, &option.value, &path.to, knowledge);
            (parts.iter().flatten().cloned().collect(), parts.iter().all(Option::is_some))
        } else {
            (newer_form(option, instead, facts), instead.is_some())
        };
        successors.retain(|(name, value)| !is_as_declared(name, facts.option(name).map(|set| &*set.value), value));

        let is_replaced = matches!(instead, Some(Replacement::Options { .. })) && successors.is_empty();
        let present = self.present();
        let has_effect = self.is_accepted_by(&option.name, present) && !is_default(option, present, knowledge);
        let consequence = match guards {
            _ if is_argument => Consequence::Exits,
            Some(protection) if !is_replaced => Consequence::LosesProtection(protection),
            _ if has_effect && (!is_replaceable || !successors.is_empty()) => Consequence::TurnsOff,
            _ => Consequence::Harmless,
        };
        let since = match (gone_after, comes_with) {
            (_, Some(first)) if path.is_downgrade() => format!(" (added in {first})"),
            (Some(last), _) => format!(" (last supported in {last})"),
            (None, _) => String::new(),
        };
        let advice = if path.is_downgrade() { None } else { advice };
        Some(DroppedOption { option, consequence, successors, since, advice, is_known_to_running })
    }

    /// Refuses each option that stops the member or costs it a protection. The others get one decision or warning.
    pub fn report(&self, rewritten: Option<&Rewrite>, findings: &mut Findings) {
        if self.is_empty() {
            return;
        }
        let to = &self.path.to;
        let fix = format!("{}{}; {}", self.edit_in_words(), self.why_not_rewritten(rewritten), self.next_step());
        let mut ignored = Vec::new();
        for dropped in &self.options {
            let DroppedOption { option: OptionFact { name, .. }, since, .. } = dropped;
            let location = describe_source(dropped.option, self.member);
            match dropped.consequence {
                Consequence::Exits => findings.rule(PlanRule::OptionRemoved).member(self.member.view).refuse(
                    Problem::observed(format!("--{name} is set {location}"))
                        .expected(format!("{to} does not recognize this option{since} and would exit with code 2"))
                        .fix(&fix),
                ),
                Consequence::LosesProtection(protection) => {
                    let why =
                        format!("{to} does not recognize this option{since} and silently ignores it. {protection}");
                    let problem = Problem::observed(format!("{name} is set {location}")).expected(why).fix(&fix);
                    findings.rule(PlanRule::OptionThatGuards).member(self.member.view).refuse(problem);
                }
                Consequence::TurnsOff | Consequence::Harmless => ignored.push(dropped),
            }
        }
        if !ignored.is_empty() {
            let turns_off = ignored.iter().any(|dropped| dropped.consequence == Consequence::TurnsOff);
            let rule = if turns_off { PlanRule::OptionTurnedOff } else { PlanRule::OptionWithoutEffect };
            findings.rule(rule).member(self.member.view).warn(Problem::observed(self.describe(&ignored)).fix(fix));
        }
    }

    fn describe(&self, ignored: &[&DroppedOption<'_>]) -> String {
        let to = &self.path.to;
        if let [DroppedOption { option, since, .. }] = ignored {
            let location = describe_source(option, self.member);
            return format!(
                "{} is set {location}; {to} does not recognize it{since} and silently ignores it",
                option.name
            );
        }
        let file = self.facts.config_file.as_deref().unwrap_or("its config file");
        let mut places = Vec::new();
        for (in_file, place) in [(false, "its environment"), (true, file)] {
            let here = ignored.iter().filter(|dropped| is_in_file(dropped.option) == in_file);
            let names: Vec<&str> = here.map(|dropped| dropped.option.name.as_str()).collect();
            if !names.is_empty() {
                let verb = if names.len() == 1 { "is" } else { "are" };
                places.push(format!("{} {verb} set in {place}", listed(&names)));
            }
        }
        format!("{}; {to} does not recognize them and silently ignores them", places.join(", and "))
    }

    /// Returns the alternative to `settings = "rewrite"`, for a fix that shows `change`.
    pub fn by_hand(&self, change: &SettingsChange, suits_present_version: bool) -> String {
        if !suits_present_version {
            return format!("{}; {}", self.edit_in_words(), self.next_step());
        }
        let edits_unit = change.files.iter().any(|file| matches!(file.kind, SettingsKind::Unit | SettingsKind::DropIn));
        let reload = if edits_unit { " and run `systemctl daemon-reload`" } else { "" };
        format!("make that edit by hand{reload}; {}", self.next_step())
    }

    /// Returns each successor once, so that no key is written twice. One that the member already sets stays in its place.
    fn successors(&self) -> Vec<Successor<'a>> {
        let mut all: Vec<Successor<'a>> = Vec::new();
        for dropped in &self.options {
            for (name, value) in &dropped.successors {
                let position = all.iter().position(|successor| successor.name == *name).unwrap_or_else(|| {
                    let existing = self.facts.option(name);
                    let value = match existing {
                        Some(gates) if name == FEATURE_GATES => gates.value.clone(),
                        _ => value.clone(),
                    };
                    all.push(Successor {
                        name: name.clone(),
                        value,
                        source: &existing.unwrap_or(dropped.option).source,
                    });
                    all.len() - 1
                });
                let merged = &mut all[position].value;
                let is_new = |(gate, _): (&str, &str)| gates(merged).all(|(set, _)| set != gate);
                if name == FEATURE_GATES && gates(value).any(is_new) {
                    *merged = if merged.is_empty() { value.clone() } else { format!("{merged},{value}") };
                }
            }
        }
        all
    }

    /// Describes the whole edit, for files that quorate cannot read or edit.
    fn edit_in_words(&self) -> String {
        let to = &self.path.to;
        let present = self.present();
        let mut removed: Vec<&OptionFact> = self.options.iter().map(|dropped| dropped.option).collect();
        let mut now = Vec::new();
        let mut later = Vec::new();
        let mut remarks = Vec::new();
        for Successor { name, value, source } in self.successors() {
            removed.extend(self.facts.option(&name));
            match source {
                // The member would not start with it. An unknown variable or key is only ignored.
                OptionSource::Argument if !self.is_accepted_by(&name, present) => {
                    later.push(format!("--{name}={value}"))
                }
                OptionSource::Argument => now.push(format!("--{name}={value}")),
                OptionSource::Environment => now.push(format!("{}={value}", option_variable(&name))),
                OptionSource::ConfigFile { .. } => match line_to_write(&name, &value, to, self.knowledge) {
                    Ok(line) => now.push(line),
                    Err(why) => remarks.push(why),
                },
            }
        }
        if !later.is_empty() {
            remarks.push(format!("{present} does not accept {}, so add that once {to} is running", listed(&later)));
        }
        let advice = self.options.iter().filter_map(|dropped| dropped.advice);
        remarks.extend(advice.map(|advice| advice.trim_end_matches('.').to_owned()));
        remarks.dedup();

        let removed: Vec<String> = removed.into_iter().map(spelling).collect();
        let edit = match (now.is_empty(), removed.len()) {
            (true, 1) => "remove it".to_owned(),
            (true, _) => format!("remove {}", listed(&removed)),
            (false, 1) => format!("write {} instead", listed(&now)),
            (false, _) => format!("write {} instead of {}", listed(&now), listed(&removed)),
        };
        remarks.iter().fold(edit, |text, remark| format!("{text} ({remark})"))
    }

    fn why_not_rewritten(&self, rewritten: Option<&Rewrite>) -> String {
        let is_dropped = |name: &str, source: &OptionSource| {
            self.options.iter().any(|dropped| dropped.option.name == name && dropped.option.source == *source)
        };
        let unfit = rewritten.iter().flat_map(|rewrite| &rewrite.unfit);
        let mut reasons: Vec<&str> =
            unfit.filter(|unfit| is_dropped(&unfit.option, &unfit.source)).map(|unfit| unfit.why.as_str()).collect();
        reasons.dedup();
        if reasons.is_empty() { String::new() } else { format!(" (quorate cannot change it: {})", reasons.join("; ")) }
    }

    fn next_step(&self) -> String {
        let present = self.present();
        let stays_on =
            |dropped: &DroppedOption<'_>| self.knowledge.flag(&dropped.option.name).is_some_and(|flag| flag.stays_on);
        if self.options.iter().any(stays_on) {
            format!(
                "do not restart the member before its upgrade ({present} does not start without this option once it has \
                 used it), and plan again"
            )
        } else if self.options.iter().any(|dropped| dropped.is_known_to_running) {
            format!("restart the member on {present}, then plan again")
        } else {
            "do not restart the member until then".to_owned()
        }
    }
}

/// Returns the name of an option as its source has it.
fn spelling(option: &OptionFact) -> String {
    match &option.source {
        OptionSource::Argument => format!("--{}", option.name),
        OptionSource::Environment => option_variable(&option.name),
        OptionSource::ConfigFile { key, .. } => key.clone(),
    }
}
