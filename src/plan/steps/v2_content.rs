//! Retires the v2 API before a minor version that lacks it. If the spec allows it, the v2 keys are backed up and
//! deleted, and the members are restarted on their current release with the API disabled. The rung then follows as a
//! separate run.

use std::collections::BTreeSet;

use crate::knowledge::{Check, Knowledge};
use crate::observe::inventory::{EtcdFacts, HostFacts, MemberFacts, MemberView, Seen, V2Left};
use crate::plan::checks::findings::{Findings, Words};
use crate::plan::model::{Action, Refusal, Step};
use crate::plan::path::target::Way;
use crate::plan::rules::FactRule;
use crate::plan::steps::settings;
use crate::plan::steps::upgrade::Ingredients;
use crate::plan::survey::{Survey, Surveyed};
use crate::spec::model::{Cluster, SettingsPolicy, V2Content};
use crate::units::{Minor, Version};

/// Returns the option that enables the v2 API, if the rung from `minor` to `to` requires it to be off.
pub fn option_of_api<'k>(knowledge: &'k Knowledge, minor: Minor, to: &Version) -> Option<&'k str> {
    let rung = knowledge.rung(minor, to.minor())?;
    let demands = || rung.requirements.iter().filter(|demand| demand.targets.contains(to)).map(|demand| &demand.check);
    let serves = option_that_serves(knowledge)?;
    let goes_off = demands().any(|check| matches!(check, Check::OptionOff { option } if option == serves));
    (goes_off && demands().any(|check| matches!(check, Check::NoV2Content {}))).then_some(serves)
}

/// Returns the option that enables the v2 API: the one that v2 users had to set when the API became off by default.
pub(in crate::plan) fn option_that_serves(knowledge: &Knowledge) -> Option<&str> {
    let all = knowledge.rungs().iter().flat_map(|rung| &rung.requirements);
    all.map(|demand| &demand.check).find_map(|check| match check {
        Check::V2UsersSetOption { option } => Some(option.as_str()),
        _ => None,
    })
}

/// Returns whether the spec allows quorate to change the option and to delete any v2 keys.
pub fn is_given_up(cluster: &Cluster, survey: &Survey<'_>) -> bool {
    let may_go = cluster.rollout.v2_content == V2Content::Delete || is_known_empty(survey);
    may_go && cluster.rollout.settings == SettingsPolicy::Rewrite
}

/// Returns whether a member serves the v2 API and reports that it is empty.
pub fn is_known_empty(survey: &Survey<'_>) -> bool {
    survey.serving().any(|(_, etcd)| etcd.v2_keys.is_some()) && keys(survey) == 0 && others(survey).is_empty()
}

/// Returns whether quorate could enable or disable the v2 API on every member, if the spec allowed it.
pub fn can_switch_api(cluster: &Cluster, survey: &Survey<'_>, way: &Way, knowledge: &Knowledge) -> bool {
    let restart = if out_of_sight(survey).is_some() { Restart::WithApi } else { Restart::WithoutApi };
    let cluster = restart.spec(Cluster { version: way.from.clone(), ..cluster.clone() }, knowledge);
    restart.check(&cluster, survey, knowledge).is_ok()
}

/// Returns the number of rolling restarts before the rung, if the spec allows them. One disables the v2 API. If the API
/// is already off but keys remain, another comes first to enable it, because only the API can delete them.
pub fn restarts_before(
    cluster: &Cluster,
    survey: &Survey<'_>,
    knowledge: &Knowledge,
    minor: Minor,
    to: &Version,
) -> usize {
    let option = option_of_api(knowledge, minor, to).filter(|_| is_given_up(cluster, survey));
    let Some(option) = option else { return 0 };
    let serves = |member: &Surveyed<'_>| {
        member.facts().and_then(|facts| facts.option(option)).is_some_and(|set| set.value != "false")
    };
    if survey.members.iter().any(serves) || keys(survey) > 0 || !others(survey).is_empty() {
        1
    } else if out_of_sight(survey).is_some() {
        2
    } else {
        0
    }
}

/// A rolling restart on the current release, before the next leg.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Restart {
    /// Enables the v2 API, so that the keys can be deleted before the next restart.
    WithApi,
    /// Disables the v2 API, after the keys have been deleted.
    WithoutApi,
}

impl Restart {
    pub fn of(knowledge: &Knowledge, runs: &Version, next: &Version) -> Option<Self> {
        let goes_off = option_of_api(knowledge, runs.minor(), next).is_some();
        goes_off.then_some(Self::WithoutApi).or_else(|| (runs == next).then_some(Self::WithApi))
    }

    /// Returns the spec for this restart.
    #[must_use]
    pub fn spec(self, mut cluster: Cluster, knowledge: &Knowledge) -> Cluster {
        if let Some(option) = option_that_serves(knowledge) {
            cluster.settings.insert(option.to_owned(), (self == Self::WithApi).to_string());
        }
        cluster
    }

    /// Refuses members whose option cannot be rewritten. `cluster` comes from [`Self::spec`]: the generic refusal would
    /// tell the user to remove a setting that their own spec does not contain.
    pub fn check(self, cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge) -> Result<(), Vec<Refusal>> {
        let Some(option) = option_that_serves(knowledge) else { return Ok(()) };
        let (rule, must, value) = match self {
            Self::WithApi => {
                (FactRule::NoV2Content, "the members must serve the v2 API, so that its keys can be deleted", true)
            }
            Self::WithoutApi => {
                (FactRule::V2ApiOff, "the v2 API must be disabled on all members before the upgrade starts", false)
            }
        };
        let mut findings = Findings::default();
        for member in &survey.members {
            let Some(why) = settings::beyond_reach(cluster, member, knowledge).remove(option) else { continue };
            let name = &member.view.name;
            let words = Words {
                seen: format!("quorate cannot change {option} on {name}: {why}"),
                must: must.to_owned(),
                fix: format!("set {option}={value} on {name} by hand and restart it, then plan again"),
            };
            findings.refuse(rule, Some(member.view), words, None);
        }
        if findings.refusals.is_empty() { Ok(()) } else { Err(findings.refusals) }
    }

    /// Updates `view` to the member's predicted state after this restart.
    pub fn leaves(self, view: &mut MemberView) {
        let left = match &mut view.host {
            Seen::Known(HostFacts { member: Some(facts), .. }) => {
                if let Some(snap) = &mut facts.data_dir.newest_snap {
                    snap.v2_keys = false;
                }
                facts.data_dir.v2_left.take()
            }
            _ => None,
        };
        if let Seen::Known(etcd) = &mut view.etcd {
            etcd.v2_keys = left.filter(|_| self == Self::WithApi).map(|left| left.keys);
            etcd.v2_others.clear();
        }
    }
}

/// Returns the v2 keys that are on disk but not served, from the member that has the most.
pub fn out_of_sight<'v>(survey: &Survey<'v>) -> Option<&'v V2Left> {
    let facts = survey.members.iter().filter_map(Surveyed::facts);
    facts.filter_map(|facts| facts.data_dir.v2_left.as_ref()).filter(|left| left.keys > 0).max_by_key(|left| left.keys)
}

/// Returns the action that deletes the v2 keys before the restart that disables the API.
pub fn deletion(from: &Ingredients<'_>) -> Option<Action> {
    let minor = from.way.to.minor();
    let next = from.knowledge.latest(from.knowledge.next_minor(minor)?)?;
    let option = option_of_api(from.knowledge, minor, next)?;
    let is_given_up = from.cluster.rollout.v2_content == V2Content::Delete;
    let goes_off = from.cluster.settings.get(option).is_some_and(|value| value == "false");
    let holds = |etcd: &EtcdFacts| etcd.v2_keys.is_some_and(|keys| keys > 0) || !etcd.v2_others.is_empty();
    let through = from.survey.serving().find(|(_, etcd)| holds(etcd));
    through.filter(|_| is_given_up && goes_off && !from.way.is_rung()).map(|(view, _)| Action::DeleteV2Keys {
        through: view.name.clone(),
        keys: keys(from.survey),
        hidden: hidden(from.survey),
        others: others(from.survey),
    })
}

/// Warns if v2 keys remain on members that are restarted with the v2 API disabled.
pub fn tell_who_loses_the_api(
    (cluster, knowledge): (&Cluster, &Knowledge),
    (survey, way): (&Survey<'_>, &Way),
    steps: &[Step],
    findings: &mut Findings,
) {
    let keys = keys(survey);
    let deletes = steps.iter().any(|step| matches!(step.action, Action::DeleteV2Keys { .. }));
    let Some(option) = option_that_serves(knowledge).filter(|_| keys > 0 && !deletes && !way.is_rung()) else { return };
    let is_on = |facts: &MemberFacts| facts.option(option).is_some_and(|set| set.value != "false");
    let goes_off = |member: &&Surveyed<'_>| {
        way.left.contains(&member.view.name)
            && member.facts().is_some_and(is_on)
            && settings::after(cluster, way, member, knowledge).is_some_and(|after| !is_on(&after))
    };
    if survey.members.iter().any(|member| goes_off(&member)) {
        let text = format!(
            "{keys} v2 keys are no longer served once {option} is disabled, and clients that use them get 404. The \
             keys stay in the members' data, where they cannot be listed, and block an upgrade to a version without \
             the v2 API"
        );
        findings.warn(FactRule::NoV2Content, None, text, None);
    }
}

/// Explains why members are restarted with the v2 API enabled although the spec does not ask for it.
pub fn tell_who_gets_the_api(
    (cluster, knowledge): (&Cluster, &Knowledge),
    (survey, way): (&Survey<'_>, &Way),
    findings: &mut Findings,
) {
    let Some(left) = out_of_sight(survey).filter(|_| is_given_up(cluster, survey) && !way.is_rung()) else { return };
    let comes_on = |option: &str| cluster.settings.get(option).is_some_and(|value| value == "true");
    if option_that_serves(knowledge).is_some_and(comes_on) {
        let text = format!(
            "the members' data contains {}, which only the v2 API can delete. The members are restarted with that \
             API enabled, the v2 data is backed up and deleted, and they are restarted again with it disabled",
            counted(left)
        );
        findings.warn(FactRule::NoV2Content, None, text, None);
    }
}

/// Describes the keys, such as `3 v2 keys ("/a", "/b", "/c")`.
pub fn counted(left: &V2Left) -> String {
    let more = if left.keys > left.first.len() as u64 { ", …" } else { "" };
    let what = if left.keys == 1 { "1 v2 key" } else { &format!("{} v2 keys", left.keys) };
    format!("{what} ({}{more})", left.first.join(", "))
}

/// Warns about the deletion of v2 keys, so that it also appears just above the approval prompt.
pub fn tell(steps: &[Step], findings: &mut Findings) {
    for step in steps {
        if let Action::DeleteV2Keys { keys, others, .. } = &step.action {
            let others = others.iter().map(|other| format!(", {other}")).collect::<String>();
            let text = format!(
                "{keys} v2 keys{others} will be deleted, because the next minor version has no v2 API; the preceding \
                 backup contains them"
            );
            findings.warn(FactRule::NoV2Content, None, text, None);
        }
    }
}

/// Returns the v2 paths that listings do not show.
pub fn hidden(survey: &Survey<'_>) -> Vec<String> {
    let facts = survey.members.iter().filter_map(Surveyed::facts);
    let all: BTreeSet<&String> = facts.flat_map(|facts| &facts.data_dir.v2_hidden).collect();
    all.into_iter().cloned().collect()
}

/// Returns the v2 users, roles and empty directories, which a version without the v2 API also rejects.
pub fn others(survey: &Survey<'_>) -> Vec<String> {
    let all: BTreeSet<&String> = survey.serving().flat_map(|(_, etcd)| &etcd.v2_others).collect();
    all.into_iter().cloned().collect()
}

fn keys(survey: &Survey<'_>) -> u64 {
    survey.serving().filter_map(|(_, etcd)| etcd.v2_keys).max().unwrap_or_default()
}
