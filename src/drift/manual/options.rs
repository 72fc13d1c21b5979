//! Finds the options that the spec does not declare, and that have another value than they should.

use std::collections::{BTreeMap, BTreeSet};

use super::{Compared, REVERT_OR_ACCEPT, Subject};
use crate::diff::obsolete::v2_api_option;
use crate::diff::options::{describe, differs};
use crate::drift::{Baseline, Check, Input};
use crate::erased::CollectMap as _;
use crate::facts::inventory::{BOOTSTRAP_OPTIONS, MemberFacts, OptionSource};
use crate::facts::reverts::Reverts;
use crate::health::{Judged, NotMade};
use crate::knowledge::{Knowledge, Replacement, Rung};
use crate::plan::changes::create::compaction;
use crate::plan::preconditions::checks::retention;
use crate::plan::preconditions::identity::declared::{dropped_options, was_applied};
use crate::plan::preconditions::preparation::settings::{at_start, is_data_location};
use crate::settings::revert::{ARCH_OPTION, Reverter};
use crate::settings::{FEATURE_GATES, gates, is_as_declared, live};
use crate::spec::is_reserved_option;
use crate::spec::model::{Cluster, SettingsPolicy};
use crate::units::{Fix, HIDDEN, Problem, Timestamp, fix, quorate};

const CLUSTER_STATE: &str = "initial-cluster-state";

struct OptionChange {
    /// Empty if the option should not be set.
    wanted: String,
    found: Option<String>,
    reference: Reference,
}

/// Where the wanted value comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reference {
    /// `is_revertible` is false if the earlier value may no longer work.
    Baseline { seen_at: Timestamp, is_revertible: bool },
    /// A run has set the option, and the spec has dropped it since.
    Dropped,
    /// Quorate has created the member, so it has only the declared options.
    Spec,
}

type Changes = BTreeMap<String, OptionChange>;

pub(super) fn check(
    subject: &Subject<'_>,
    facts: &MemberFacts,
    compared: &Result<Compared, NotMade>,
    reverts: &mut Reverts,
) -> Judged {
    if let Err(in_progress @ NotMade::NotApplicable(_)) = compared {
        return Err(in_progress.clone());
    }
    let running = find(subject, facts, compared.as_ref().ok());
    if let Some(reverter) = &subject.reverter {
        let next = at_start(facts);
        let mut pending = Changes::new();
        if facts.next_start.as_ref().is_some_and(|next| !next.options.is_empty()) {
            pending = find(subject, &next, subject.compare(Some(&next)).ok().as_ref());
        }
        choose_reverts(subject, reverter, &next, running.iter().chain(&pending), reverts);
        let is_manual = |(name, change): &(&String, &OptionChange)| {
            change.reference != Reference::Dropped && reverts.options.contains_key(*name)
        };
        let undeclared = running.iter().chain(&pending).filter(is_manual).map(|(name, _)| name.clone());
        reverts.manual_options = undeclared.chain(changed_by_hand(subject, facts, compared.as_ref().ok())).collect();
        // What was edited in a config file since the start shows only against the baseline.
        let is_by_baseline = |change: &OptionChange| matches!(change.reference, Reference::Baseline { .. });
        reverts.leaves_changes |= facts.restart.config_is_newer && !running.values().any(is_by_baseline);
    }
    if running.is_empty() {
        compared.as_ref().map_err(Clone::clone)?;
    }
    let cluster = subject.input.cluster;
    Ok(running.iter().map(|(name, change)| change.problem(name, cluster, reverts.options.contains_key(name))).collect())
}

/// Returns the declared options that the member has had as declared, and no longer has. In any other, the spec has changed.
fn changed_by_hand(subject: &Subject<'_>, facts: &MemberFacts, compared: Option<&Compared>) -> Vec<String> {
    let Input { cluster, inventory, knowledge, memory, .. } = *subject.input;
    // The baseline of a fresh checkout has the members as they are now, but their hosts know what was applied last.
    let follows_a_run = memory.as_left.as_ref().is_some_and(Baseline::follows_a_run);
    let was_as_declared = |name: &str, declared: &str| match compared {
        Some(Compared { then, .. }) if follows_a_run => {
            is_as_declared(name, then.options.get(name).map(String::as_str), declared)
        }
        _ => was_applied(cluster, inventory, name),
    };
    let changed = cluster.settings.iter().filter(|(name, declared)| differs(facts, name, declared, knowledge));
    changed.filter(|(name, declared)| was_as_declared(name, declared)).map(|(name, _)| name.clone()).collect()
}

fn find(subject: &Subject<'_>, facts: &MemberFacts, compared: Option<&Compared>) -> Changes {
    let Input { cluster, inventory, knowledge, .. } = *subject.input;
    let mut changes = compared.map(|compared| since_baseline(compared, facts, knowledge)).unwrap_or_default();
    let mut expect = |name: &str, wanted: &str, reference| {
        changes.remove(name);
        if differs(facts, name, wanted, knowledge) {
            let found = live(facts, name, knowledge).map(str::to_owned);
            changes.insert(name.to_owned(), OptionChange { wanted: wanted.to_owned(), found, reference });
        }
    };
    if subject.owner_for(Check::OptionsUnchanged).is_some() {
        let accepted = compared.into_iter().flat_map(|compared| compared.then.options.keys());
        let names: BTreeSet<&String> = facts.options.iter().map(|option| &option.name).chain(accepted).collect();
        // A cluster keeps the compaction that it was created with.
        let is_owned = |name: &str| {
            knowledge.flag(name).is_some()
                && !is_left_to_a_person(name, knowledge)
                && !compaction::OPTIONS.contains(&name)
                && !compared.is_some_and(|compared| compared.then.keeps_option(name))
        };
        names.into_iter().filter(|name| is_owned(name)).for_each(|name| expect(name, "", Reference::Spec));
    }
    // An upgrade turns the v2 API off in a restart of its own, after it has checked the keys.
    let keeps_minor = facts.binary.version.as_ref().is_some_and(|version| version.minor() == cluster.version.minor());
    let dropped = dropped_options(cluster, inventory);
    let counts_hours = dropped.contains(retention::MODE) || !retention::counts_revisions(facts);
    let has_default = cluster.runtime.is_managed() && compaction::is_undeclared(&cluster.settings) && counts_hours;
    for name in dropped {
        if name == retention::RETENTION && has_default {
            expect(name, compaction::DEFAULT_RETENTION, Reference::Dropped);
        } else if !places_member(name, knowledge) && (keeps_minor || !is_left_to_a_person(name, knowledge)) {
            expect(name, "", Reference::Dropped);
        }
    }
    changes.retain(|name, _| !is_declared(name, cluster, knowledge) && !facts.is_guessed(name));
    changes
}

fn since_baseline(Compared { then, now }: &Compared, facts: &MemberFacts, knowledge: &Knowledge) -> Changes {
    let was_unread = |name: &str| {
        then.environment_unread
            && !then.options.contains_key(name)
            && facts.option(name).is_some_and(|option| option.source == OptionSource::Environment)
    };
    // Options that were changed together with the version may be ones that it needs.
    let running = facts.binary.version.as_ref();
    let has_same_minor = then.binary.as_ref().zip(running).is_none_or(|((then, _), now)| then.minor() == now.minor());
    // A member that has joined again runs with options for that one start. Behind a wrapper, no others can be read.
    let joins =
        |options: &BTreeMap<String, String>| options.get(CLUSTER_STATE).is_some_and(|state| state == "existing");
    let is_configuration_read = facts.next_start.as_ref().is_some_and(|next| !next.options.is_empty());
    let has_rejoined = joins(&now.options) && !joins(&then.options) && !is_configuration_read;
    let mut changes = Changes::new();
    for name in then.options.keys().chain(now.options.keys()) {
        let wanted = then.options.get(name).cloned().unwrap_or_default();
        let found = now.options.get(name).cloned();
        if found.as_deref().unwrap_or_default() == wanted || was_unread(name) {
            continue;
        }
        if has_rejoined && BOOTSTRAP_OPTIONS.contains(&name.as_str()) {
            continue;
        }
        let is_known = wanted.is_empty() || running.is_some_and(|version| knowledge.has_flag(name, version));
        let is_revertible =
            has_same_minor && is_known && !wanted.contains(HIDDEN) && !is_left_to_a_person(name, knowledge);
        let reference = Reference::Baseline { seen_at: then.seen_at, is_revertible };
        changes.insert(name.clone(), OptionChange { wanted, found, reference });
    }
    changes
}

/// `next` has the options of the member's next start.
fn choose_reverts<'c>(
    subject: &Subject<'_>,
    reverter: &Reverter<'_>,
    next: &MemberFacts,
    changes: impl Iterator<Item = (&'c String, &'c OptionChange)>,
    reverts: &mut Reverts,
) {
    let is_checked = subject.reverter_for(Check::OptionsUnchanged).is_some();
    for (name, change) in changes {
        let is_allowed = match change.reference {
            Reference::Baseline { is_revertible, .. } => is_revertible && is_checked,
            Reference::Dropped | Reference::Spec => true,
        };
        if is_allowed {
            reverts.options.insert(name.clone(), change.wanted.clone());
        }
        reverts.leaves_changes |= !is_allowed;
    }
    // The process has these as declared, so no other comparison sees the edit that waits for its next start.
    let knowledge = subject.input.knowledge;
    let is_edited = |(name, declared): &(&String, &String)| {
        let is_running = subject.member.facts().is_some_and(|facts| !differs(facts, name, declared, knowledge));
        is_running && !next.options.is_empty() && differs(next, name, declared, knowledge) && !is_data_location(name)
    };
    let edited = subject.input.cluster.settings.iter().filter(is_edited);
    reverts.options.extend(edited.map(|(name, value)| (name.clone(), value.clone())).collect_map());
    if reverts.options.is_empty() {
        return;
    }
    let edited = reverter.set_options(next, &reverts.options).after;
    let before = reverts.options.len();
    reverts.options.retain(|name, wanted| !differs(&edited, name, wanted, knowledge));
    reverts.leaves_changes |= reverts.options.len() < before;
}

/// Whether the option says where the member is, or how it proves that. These change only in stages that keep the members
/// connected, and never by a revert.
fn places_member(name: &str, knowledge: &Knowledge) -> bool {
    const OF_TLS: [&str; 6] = ["cert-file", "key-file", "ca-file", "crl-file", "client-cert-auth", "auto-tls"];
    is_reserved_option(name)
        || is_data_location(name)
        || name == "listen-client-http-urls"
        || knowledge.flag(name).is_some_and(|flag| matches!(flag.replacement, Some(Replacement::Url(_))))
        || OF_TLS.iter().any(|suffix| name.ends_with(suffix))
}

/// Also true for other URLs, which probes may use, and for the options that an upgrade or a downgrade sets by itself, because the cluster needs them.
fn is_left_to_a_person(name: &str, knowledge: &Knowledge) -> bool {
    places_member(name, knowledge)
        || name.ends_with("-urls")
        || name == ARCH_OPTION
        || v2_api_option(knowledge) == Some(name)
        || knowledge.rungs().iter().filter_map(Rung::compatibility_option).any(|option| option == name)
}

/// Whether `settings` has the option, under this name or under that of another version.
fn is_declared(name: &str, cluster: &Cluster, knowledge: &Knowledge) -> bool {
    let replacement = |name: &str| knowledge.flag(name).and_then(|flag| flag.replacement.as_ref());
    let has_successor = match replacement(name) {
        Some(Replacement::Renamed { to }) => cluster.settings.contains_key(to),
        Some(Replacement::FeatureGate { gate }) => {
            cluster.settings.get(FEATURE_GATES).is_some_and(|declared| gates(declared).any(|(own, _)| own == gate))
        }
        _ => false,
    };
    let has_predecessor = cluster.settings.keys().any(|declared| match replacement(declared) {
        Some(Replacement::Renamed { to }) => to == name,
        Some(Replacement::FeatureGate { .. }) => name == FEATURE_GATES,
        _ => false,
    });
    cluster.settings.contains_key(name) || has_successor || has_predecessor
}

impl OptionChange {
    fn problem(&self, name: &str, cluster: &Cluster, is_reverted: bool) -> Problem {
        let wanted = describe(name, Some(&self.wanted));
        let expected = match self.reference {
            Reference::Baseline { seen_at, .. } => format!("{wanted}, as of {}", seen_at.whole_second()),
            Reference::Dropped => format!("{wanted}, because `settings` no longer has it"),
            Reference::Spec => format!("{wanted}, because `settings` does not have it"),
        };
        Problem::new(expected, describe(name, self.found.as_deref())).about(name).fix(self.fix(cluster, is_reverted))
    }

    fn fix(&self, cluster: &Cluster, is_reverted: bool) -> Fix {
        let is_revertible = !matches!(self.reference, Reference::Baseline { is_revertible: false, .. });
        let could_revert =
            is_revertible && cluster.rollout.settings == SettingsPolicy::Keep && cluster.runtime.has_hosts();
        match is_reverted {
            true => {
                fix!("run ", quorate!("apply"), " to revert it, or ", quorate!("apply", "-refresh-only"), " to keep it")
            }
            false if could_revert => {
                fix!(REVERT_OR_ACCEPT(), ". With settings = \"rewrite\" in the `rollout` block, quorate reverts it")
            }
            false => REVERT_OR_ACCEPT(),
        }
    }
}
