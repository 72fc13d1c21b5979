//! What the latest `apply` declared, as the hosts' markers keep it, and whether a plan undoes that.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::diff::options;
use crate::facts::identity::{Declaration, RunNote, Topic};
use crate::facts::inventory::{Inventory, MemberView};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::urls::host_of;
use crate::health::member_list::newest;
use crate::knowledge::Knowledge;
use crate::plan::model::{Note, Plan, StageSubject};
use crate::plan::rules::PlanRule;
use crate::spec::model::{Cluster, SettingsPolicy};
use crate::units::Problem;
use crate::units::{Sha256, Version, listed};

type Values = BTreeMap<Topic, String>;

/// Returns the declarations on the hosts that have seen the latest change.
pub(crate) fn on_hosts(inventory: &Inventory) -> &[Declaration] {
    let own = inventory.identity.as_ref().and_then(|found| found.record.as_ref());
    let markers = inventory.members.iter().filter_map(MemberView::marker);
    let markers = markers.filter(|marker| own.is_some_and(|own| own.is_same_cluster(&marker.record)));
    let latest_change =
        |declared: &&[Declaration]| declared.iter().filter_map(|one| Some(one.changed_by.as_ref()?.at)).max();
    markers.map(|marker| marker.declared.as_slice()).max_by_key(latest_change).unwrap_or_default()
}

/// Whether an `apply` has given the members this option, with the value that the spec declares now.
pub(crate) fn was_applied(cluster: &Cluster, inventory: &Inventory, option: &str) -> bool {
    let mut written = on_hosts(inventory).iter().filter(|one| one.written_option().is_some_and(|name| name == option));
    written.any(|one| one.value.as_ref() == of_spec(cluster).get(&one.topic))
}

/// Returns the declarations once `run` has applied the spec.
pub(crate) fn after_run(
    cluster: &Cluster,
    inventory: &Inventory,
    run: &RunNote,
    knowledge: &Knowledge,
) -> Vec<Declaration> {
    let earlier = on_hosts(inventory);
    let mut wanted = of_spec(cluster);
    // The digest includes the CA's key. A run without that has changed no certificate.
    if cluster.certificates.as_ref().is_some_and(|policy| policy.absent_key().is_some()) {
        wanted.remove(&Topic::Certificates);
        let recorded = earlier.iter().find(|one| one.topic == Topic::Certificates);
        wanted.extend(recorded.and_then(|one| Some((Topic::Certificates, one.value.clone()?))));
    }
    let live = of_observation(cluster, inventory);
    let mut topics: BTreeSet<&Topic> = wanted.keys().chain(live.keys()).collect();
    topics.extend(
        earlier.iter().filter(|one| one.value.is_some() || one.written_option().is_some()).map(|one| &one.topic),
    );
    let is_written = |topic: &Topic| {
        let Topic::Setting(name) = topic else { return None };
        let was_written = earlier.iter().any(|one| one.written_option() == Some(name));
        Some(was_written || writes_setting(cluster, inventory, name, knowledge))
    };
    let declaration = |topic: &Topic| {
        let value = wanted.get(topic).cloned();
        let before = match earlier.iter().find(|one| one.topic == *topic) {
            Some(unchanged) if unchanged.value == value => {
                return Declaration { is_written: is_written(topic), ..unchanged.clone() };
            }
            Some(changed) => changed.value.clone(),
            None => live.get(topic).cloned(),
        };
        let changed_by = (before != value).then(|| run.clone());
        Declaration { topic: topic.clone(), value, before, changed_by, is_written: is_written(topic) }
    };
    topics.into_iter().map(declaration).collect()
}

/// An adopted member that has the declared value already has it from its owner.
fn writes_setting(cluster: &Cluster, inventory: &Inventory, name: &str, knowledge: &Knowledge) -> bool {
    let Some(value) = cluster.settings.get(name) else { return false };
    let members = || inventory.members.iter().filter_map(|view| view.host.known()?.member.as_ref());
    cluster.runtime.is_managed()
        || (cluster.rollout.settings == SettingsPolicy::Rewrite
            && members().next().is_some()
            && members().all(|facts| options::differs(facts, name, value, knowledge)))
}

/// Returns the options that a run has set, and that the spec no longer declares.
pub(crate) fn dropped_options<'a>(cluster: &Cluster, inventory: &'a Inventory) -> BTreeSet<&'a str> {
    let written = on_hosts(inventory).iter().filter_map(Declaration::written_option);
    written.filter(|name| !cluster.settings.contains_key(*name)).collect()
}

fn of_spec(cluster: &Cluster) -> Values {
    let sealed = cluster.sealed();
    let mut values = Values::from([(Topic::Version, cluster.version.to_string())]);
    for member in &cluster.members {
        let host = host_of(&cluster.peer_url(member)).map(str::to_owned);
        values.insert(Topic::Member(member.name.clone()), host.unwrap_or_default());
    }
    values.extend(cluster.settings.iter().map(|(name, value)| (Topic::Setting(name.clone()), digest(value))));
    values.extend(sealed.certificates.map(|certificates| (Topic::Certificates, digest(&certificates))));
    values.extend(sealed.auth.map(|auth| (Topic::Users, digest(&auth))));
    values
}

/// Stands in for the previous spec of a cluster whose hosts have no declarations.
fn of_observation(cluster: &Cluster, inventory: &Inventory) -> Values {
    let survey = Survey::from_inventory(inventory);
    let version = survey.serving_in_cluster().map(|(_, etcd)| &etcd.server_version).min();
    let mut values = Values::from_iter(version.map(|version| (Topic::Version, version.to_string())));
    for entry in newest(&survey).unwrap_or_default() {
        if let (Ok(name), Some(host)) = (entry.name.parse(), entry.peer_urls.first().and_then(|url| host_of(url))) {
            values.insert(Topic::Member(name), host.to_owned());
        }
    }
    let facts = survey.members.iter().find_map(SurveyedMember::facts);
    for option in cluster.settings.keys().filter_map(|name| facts?.option(name)) {
        values.insert(Topic::Setting(option.name.clone()), digest(&option.value));
    }
    values
}

fn digest(value: &impl Serialize) -> String {
    // The types of the spec always serialize.
    Sha256::of(&serde_json::to_vec(value).unwrap_or_default()).short()
}

/// Returns a warning for each run of another checkout whose changes the plan reverts.
pub(crate) fn undone_runs(
    plan: &Plan,
    cluster: &Cluster,
    inventory: &Inventory,
    is_of_this_checkout: impl Fn(&RunNote) -> bool,
) -> Vec<Note> {
    if plan.is_empty() {
        return Vec::new();
    }
    let wanted = of_spec(cluster);
    let subjects: Vec<StageSubject> = plan.later_stages().map(|(subject, _)| subject).chain([plan.subject()]).collect();
    let mut undone: BTreeMap<&RunNote, Vec<String>> = BTreeMap::new();
    for declaration in on_hosts(inventory) {
        let is_planned = subjects.iter().any(|subject| changes(*subject, &declaration.topic));
        if let Some(run) = &declaration.changed_by
            && is_planned
            && goes_back(declaration, wanted.get(&declaration.topic))
            && !is_first_record(declaration, run, on_hosts(inventory))
            && !is_of_this_checkout(run)
        {
            undone.entry(run).or_default().push(describe(declaration));
        }
    }
    let warning = |(run, changes): (&RunNote, Vec<String>)| {
        let text = format!(
            "this plan undoes run {} of another checkout ({} on {}, {}), which {}",
            run.run,
            run.who,
            run.controller,
            run.at.whole_second(),
            listed(changes.iter())
        );
        Note::warning(PlanRule::SpecCurrent, Problem::observed(text).fix("If this spec is outdated, update it first"))
    };
    undone.into_iter().map(warning).collect()
}

/// A run that has created the cluster, or has found it down, records every member and setting as added. No spec can have
/// missed that.
fn is_first_record(declaration: &Declaration, run: &RunNote, all: &[Declaration]) -> bool {
    let is_member = |one: &Declaration| matches!(one.topic, Topic::Member(_));
    let is_older = |one: &Declaration| one.changed_by.as_ref().is_none_or(|other| other.at < run.at);
    let has_added_members = all.iter().any(|one| is_member(one) && one.changed_by.as_ref() == Some(run));
    has_added_members && declaration.before.is_none() && !all.iter().any(|one| is_member(one) && is_older(one))
}

fn goes_back(declaration: &Declaration, wanted: Option<&String>) -> bool {
    let version = |text: Option<&String>| text?.parse::<Version>().ok();
    match (&declaration.topic, version(declaration.before.as_ref()), version(declaration.value.as_ref())) {
        // A checkout may have missed several upgrades.
        (Topic::Version, Some(before), Some(after)) if before < after => version(wanted) < Some(after),
        (Topic::Member(_), ..) => wanted == declaration.before.as_ref(),
        (Topic::Setting(_), ..) if declaration.written_option().is_some() => wanted == declaration.before.as_ref(),
        // Whatever else a spec leaves out stays as it is.
        _ => wanted.is_some() && wanted == declaration.before.as_ref(),
    }
}

fn changes(subject: StageSubject, topic: &Topic) -> bool {
    use StageSubject as Stage;
    match topic {
        Topic::Version => subject == Stage::Version,
        Topic::Member(_) => matches!(subject, Stage::Members | Stage::Addresses),
        Topic::Setting(_) => matches!(subject, Stage::Settings | Stage::Version),
        Topic::Certificates => matches!(subject, Stage::Certificates | Stage::ClientTls),
        Topic::Users => subject == Stage::Users,
    }
}

fn describe(declaration: &Declaration) -> String {
    match (&declaration.topic, &declaration.before, &declaration.value) {
        (Topic::Version, _, version) => format!("changed the version to {}", version.as_deref().unwrap_or_default()),
        (Topic::Member(name), None, _) => format!("added {name}"),
        (Topic::Member(name), _, None) => format!("removed {name}"),
        (Topic::Member(name), _, Some(address)) => format!("moved {name} to {address}"),
        (Topic::Setting(name), ..) => format!("changed {name}"),
        (Topic::Certificates, ..) => "changed the certificates".to_owned(),
        (Topic::Users, ..) => "changed the users and roles".to_owned(),
    }
}
