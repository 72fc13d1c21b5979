//! Decides which options a member has once it is back at an older version.

use std::collections::{BTreeMap, BTreeSet};

use crate::erased::CollectMap as _;
use crate::facts::inventory::{MemberFacts, OptionFact, OptionSource};
use crate::facts::settings::SettingsChange;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::url_list::{self, ADVERTISE_PEER};
use crate::knowledge::{FlagState, Knowledge};
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::model::{ClusterPart, Fate, WayBack};
use crate::plan::preconditions::preparation::settings::{EarlierFiles, at_start, files_under};
use crate::plan::rules::PlanRule;
use crate::settings::{RequiredOptions, after_change, rewrite};
use crate::spec::model::SettingsPolicy;
use crate::units::{Problem, Version, fix, quorate};

/// Returns the edit of a member's files that goes with a return to version `to`.
///
/// If only the upgrade has edited them, they get their old content. Otherwise today's files stay, and are only adapted to the
/// version, as in a downgrade.
pub(in crate::plan) fn change(input: &Input<'_>, member: &SurveyedMember<'_>, to: &Version) -> Option<SettingsChange> {
    let knowledge = input.knowledge;
    let now = at_start(member.facts()?);
    let installed = now.binary.version.as_ref();
    let mut wanted = RequiredOptions::default();
    match files_under(member, to) {
        Some(EarlierFiles { change, undoes_other_changes }) => {
            let then = after_change(&now, &change, to, knowledge);
            // The options that came with an unfinished upgrade may be the reason for the rollback.
            let loses_what_stays = !is_unfinished_upgrade(input, to)
                && then.as_ref().is_some_and(|then| differs_in_what_stays(then, &now, to, knowledge));
            if !undoes_other_changes && !loses_what_stays {
                return Some(change);
            }
            if let Some((then, installed)) = then.as_ref().zip(installed) {
                wanted.set = dropped_by_upgrade(then, installed, knowledge);
            }
        }
        None => {
            let may_rewrite = input.cluster.rollout.settings == SettingsPolicy::Rewrite;
            if !may_rewrite || installed.is_none_or(|installed| installed <= to) {
                return None;
            }
        }
    }
    rewrite(&now, (installed, to), &wanted, knowledge).change
}

fn is_unfinished_upgrade(input: &Input<'_>, to: &Version) -> bool {
    let survey = Survey::from_inventory(input.inventory);
    let mut installed = survey.members.iter().filter_map(|member| member.facts()?.binary.version.as_ref());
    installed.any(|version| version == to)
}

/// The upgrade may have renamed such options, so the old ones are compared in the form that it would give them.
fn differs_in_what_stays(then: &MemberFacts, now: &MemberFacts, to: &Version, knowledge: &Knowledge) -> bool {
    let Some(installed) = &now.binary.version else { return false };
    let upgraded = rewrite(then, (Some(to), installed), &RequiredOptions::default(), knowledge).after;
    let names: BTreeSet<&str> =
        now.options.iter().chain(&upgraded.options).map(|option| option.name.as_str()).collect();
    let stays = |name: &&str| WayBack::Points.fate_of(ClusterPart::of_option(name)) == Fate::Stays;
    names.into_iter().filter(stays).any(|name| url_list::value(now, name) != url_list::value(&upgraded, name))
}

/// Returns the old options that the newer version lacks, such as `enable-v2`.
fn dropped_by_upgrade(then: &MemberFacts, newer: &Version, knowledge: &Knowledge) -> BTreeMap<String, String> {
    let is_dropped = |option: &&OptionFact| {
        let is_removed = matches!(
            knowledge.flag_state(&option.name, newer),
            FlagState::Absent { instead: Some(crate::knowledge::Replacement::Remove), .. }
        );
        option.effective && is_removed && ClusterPart::of_option(&option.name) == ClusterPart::Options
    };
    then.options.iter().filter(is_dropped).map(|option| (option.name.clone(), option.value.clone())).collect_map()
}

/// Refuses an argument that only a later version knows. It is not dropped, because it may be what keeps a client out.
pub(super) fn check_accepted(
    member: &SurveyedMember<'_>,
    at_next_start: &MemberFacts,
    to: &Version,
    knowledge: &Knowledge,
    findings: &mut Findings,
) {
    for option in at_next_start.options.iter().filter(|option| option.source == OptionSource::Argument) {
        let FlagState::Absent { comes_with: Some(first), .. } = knowledge.flag_state(&option.name, to) else {
            continue;
        };
        findings.rule(PlanRule::GoesBack).member(member.view).refuse(
            Problem::observed(format!("it has the argument --{}, which was only added in {first}", option.name))
                .expected(format!("etcd {to} must accept every argument, or the member does not start"))
                .fix(
                    "remove it from `settings` in the spec, and by hand from the member's unit or manifest. After a unit, run \
                     `systemctl daemon-reload`. Then run this command again",
                ),
        );
    }
}

/// Refuses rollback points whose member list has other peer URLs than the member has today. Its files show that even if no
/// member responds.
pub(in crate::plan) fn check_point_has_peer_urls(
    input: &Input<'_>,
    member: &SurveyedMember<'_>,
    to: &Version,
    findings: &mut Findings,
) {
    let (Some(facts), Some(earlier)) = (member.facts(), files_under(member, to)) else { return };
    let now = at_start(facts);
    let Some(then) = after_change(&now, &earlier.change, to, input.knowledge) else { return };
    let old = peer_urls(&then, to);
    let current = peer_urls(&now, to);
    if old.is_empty() || current.is_empty() || old.iter().any(|url| current.contains(url)) {
        return;
    }
    let name = &member.view.name;
    findings.rule(PlanRule::RollbackPoints).member(member.view).refuse(
        Problem::observed(format!(
            "under {to}, {name} was at {}, but it is now at {}",
            old.join(","),
            current.join(",")
        ))
        .expected("the rollback points must have today's peer URLs, or the members do not find each other")
        .fix(fix!("restore a backup instead: declare version = \"{to}\", then run ", quorate!("restore", "BACKUP"))),
    );
}

/// Reads the URLs as the old version does, because an interrupted run may have put its options back already.
pub(super) fn peer_urls(facts: &MemberFacts, to: &Version) -> Vec<String> {
    let mut facts = facts.clone();
    facts.binary.version = Some(to.clone());
    url_list::urls(&facts, ADVERTISE_PEER)
}
