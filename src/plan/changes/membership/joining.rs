//! Checks the hosts of the members that join, and decides how each one starts.

use std::collections::BTreeMap;

use super::changes::{Changes, MemberChange};
use super::copy::{copy_service, dependencies};
use super::derive::{Model, derived_cluster, flags, manifest_template};
use super::{Purpose, bootstrap, container, paths, trial};
use crate::facts::inventory::{HostFacts, MemberFacts, OptionSource};
use crate::facts::redaction::is_redacted;
use crate::facts::settings::SettingsChange;
use crate::facts::survey::Survey;
use crate::facts::url_list;
use crate::facts::urls::address_of;
use crate::health::traces;
use crate::knowledge::Knowledge;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::releases::{Pins, release_size};
use crate::plan::changes::create;
use crate::plan::model::{CreateAction, Retirement};
use crate::plan::preconditions::checks::hosts::check_certificate_files;
use crate::plan::preconditions::checks::{disk_space, peer_tls, quota, restart, runtimes, safe_start};
use crate::plan::preconditions::preparation::settings::at_start;
use crate::plan::rules::PlanRule;
use crate::site::{Trial, render_unit};
use crate::spec::model::{Cluster, Member};
use crate::units::{MemberName, Problem, Version};

/// A member that joins.
pub struct Joiner {
    pub peer_urls: Vec<String>,
    pub client_urls: Vec<String>,
    /// The trial before anything changes.
    pub trial: Trial,
    /// A second trial once it is created, if that gives it the files of another member.
    pub trial_of_copy: Option<Trial>,
    /// `None` if it keeps its adopted unit.
    pub create: Option<CreateAction>,
    /// See [`crate::plan::model::Joining::first_start`].
    pub first_start: Vec<String>,
    /// The edit that gives a container those options.
    pub edit: Option<SettingsChange>,
    /// Its peer URL leads into a network of containers, which its host is not part of.
    pub is_hidden: bool,
    pub on_failure: Retirement,
}

pub type Joiners = BTreeMap<MemberName, Joiner>;

/// The member list at one point of the run: each peer URL with its member's name.
type Peers = Vec<(MemberName, String)>;

pub fn prepare(
    input: &Input<'_>,
    changes: &Changes<'_>,
    pins: &Pins<'_>,
    purpose: Purpose<'_>,
    findings: &mut Findings,
) -> Joiners {
    let kept = changes.kept.iter().map(|member| (&member.view.name, member.entry_in(changes.list)));
    let up = changes.all.iter().filter(|change| change.is_up()).map(|change| (change.name(), change.entry));
    let mut peers = Peers::new();
    for (name, entry) in kept.chain(up) {
        peers.extend(entry.iter().flat_map(|entry| &entry.peer_urls).map(|url| (name.clone(), url.clone())));
    }
    // The trials of a recovery come before any member serves.
    let serving = if matches!(purpose, Purpose::Apply) { peers.clone() } else { Peers::new() };
    let mut joiners = BTreeMap::new();
    for change in changes.joining() {
        peers.retain(|(name, _)| name != change.name());
        let joiner = match (change.member.host(), change.member.facts()) {
            (None, _) => {
                findings.rule(PlanRule::HostReachable).member(change.member.view).refuse(
                    Problem::observed(change.member.view.host.why().unwrap_or_default().to_owned())
                        .expected("the host of a new member must be reachable")
                        .fix("if the host is lost, set the member's `address` to another one"),
                );
                None
            }
            (_, Some(facts)) if !input.cluster.runtime.is_managed() => {
                Some(with_own_unit(input, changes, change, &at_start(facts), &peers, findings))
            }
            (Some(_), _) if !container::can_create(input, change, findings) => None,
            (Some(host), _) => created(input, changes, change, host, &peers, pins, findings),
        };
        let Some(mut joiner) = joiner else { continue };
        if !joiner.is_hidden {
            joiner.trial.contact = trial::contact(change.name(), &serving);
        }
        if let Some((other, url)) = peers.iter().find(|(_, url)| joiner.peer_urls.contains(url)) {
            refuse(change, format!("{other} already has the peer URL {url}"), "set another `peer_url`", findings);
        }
        peers.extend(joiner.peer_urls.iter().map(|url| (change.name().clone(), url.clone())));
        joiners.insert(change.name().clone(), joiner);
    }
    joiners
}

/// Plans a member whose service quorate creates.
fn created(
    input: &Input<'_>,
    changes: &Changes<'_>,
    change: &MemberChange<'_>,
    host: &HostFacts,
    peers: &Peers,
    pins: &Pins<'_>,
    findings: &mut Findings,
) -> Option<Joiner> {
    // A member of an adopted cluster gets its TLS from its model, not from the spec.
    if input.cluster.runtime.is_managed()
        && !peer_tls::check_not_dropped(input.cluster, change.declared, &changes.kept, findings)
    {
        return None;
    }
    let derived = derived_cluster(input.cluster, input.inventory, change.declared, input.knowledge);
    let as_declared = || Cluster { members: vec![change.declared.clone()], ..input.cluster.clone() };
    let Some(mut cluster) = derived.or_else(|| input.cluster.runtime.is_managed().then(as_declared)) else {
        let seen = "no existing member can serve as its model".to_owned();
        refuse(change, seen, "make sure that a declared member is serving and can be inspected", findings);
        return None;
    };
    cluster.version = changes.version.clone();
    // Options of a later version are set by the rung that brings it.
    let is_for_later =
        |option: &str| !input.knowledge.has_flag(option, &changes.version) && changes.version != input.cluster.version;
    cluster.settings.retain(|option, _| !is_for_later(option));
    let whole = input;
    let inventory = input.inventory.only(|name| name == change.name());
    let input = &Input { cluster: &cluster, inventory: &inventory, ..*input };
    let survey = Survey::from_inventory(&inventory);

    check_host(&cluster, change, host, findings);

    create::check_new_members(input, &survey, findings);
    let own_quota = quota::declared(&cluster, input.knowledge);
    quota::check_joining(&change.member, own_quota, &changes.kept, input.knowledge, findings);
    let size = pins.get(&host.arch).map(|pin| release_size(pin)).unwrap_or_default();
    disk_space::check_store(input, &survey, size, findings);

    let token = changes.kept.iter().find_map(|member| member.facts()?.option("initial-cluster-token"));
    let mut action = create::actions(input, &survey, findings, |spec| {
        let own = spec.advertise_peer_urls.iter().map(|url| (spec.name.clone(), url.clone()));
        spec.initial_cluster = peers.iter().cloned().chain(own).collect();
        spec.joins = true;
        create::compaction::set_as_in(spec, whole.inventory, whole.knowledge);
        if let Some(template) = changes.kept.iter().find_map(|member| manifest_template(member.facts()?)) {
            spec.unit_template = Some(template);
        }
        if let Some(token) = token {
            spec.token.clone_from(&token.value);
        }
    })
    .pop()?;
    check_no_secret(change, &action.args, findings);
    if !whole.cluster.runtime.is_managed() {
        paths::explain(whole, change.declared, findings);
    }
    let mut trial_of_copy = None;
    if !whole.cluster.runtime.is_managed() && !whole.cluster.runtime.uses_images() {
        check_instance(whole, change, host, findings);
        trial_of_copy = copy_files(whole, change.declared, &mut action, findings);
    }
    if whole.cluster.runtime.has_fixed_command() && !whole.cluster.runtime.is_managed() {
        container::copy_files(whole, change, &mut action, findings);
    }
    let wal_dir = action.spec.locate().ok().and_then(|site| site.wal_dir);
    let urls = |option: &str, default: &Vec<String>| {
        cluster.settings.get(option).map_or_else(|| default.clone(), |value| split_urls(value))
    };
    Some(Joiner {
        peer_urls: urls("initial-advertise-peer-urls", &action.spec.advertise_peer_urls),
        client_urls: urls("advertise-client-urls", &action.spec.advertise_client_urls),
        trial: trial::of_new_member(&action),
        trial_of_copy,
        first_start: Vec::new(),
        edit: None,
        is_hidden: false,
        on_failure: Retirement { data_dir: action.data_dir.clone(), wal_dir, keeps_service: false },
        create: Some(action),
    })
}

/// Gives a new member of an adopted cluster the files of an existing one and returns their trial, or warns that it keeps the
/// template's unit.
pub(in crate::plan) fn copy_files(
    input: &Input<'_>,
    new: &Member,
    action: &mut CreateAction,
    findings: &mut Findings,
) -> Option<Trial> {
    let survey = Survey::from_inventory(input.inventory);
    let model = Model::find(input.cluster, &survey, new)?;
    let name = &new.name;
    let from = &model.declared.name;
    let unit_of = |member: &MemberName| {
        let service = survey.member(member).and_then(|member| member.host()?.service()?.unit_name());
        service.unwrap_or_default()
    };
    match copy_service(&model, new, &action.spec, unit_of(from), unit_of(name), input.knowledge) {
        Ok(copied) => {
            findings.pass(PlanRule::MemberFiles, format!("{name} gets the unit and configuration files of {from}"));
            let needs = dependencies(&copied);
            if !needs.is_empty() {
                let text = format!("its host must have what its copied unit refers to: {}", needs.join("; "));
                findings.rule(PlanRule::MemberFiles).member(name).warn(text);
            }
            action.spec.copied = Some(copied);
            action.unit_file = render_unit(&action.spec).ok();
            Some(trial::of_copied_service(action, reads_config_file(model.facts)))
        }
        Err(obstacle) => {
            let text = format!(
                "it gets quorate's own unit with the options of {from} as flags. The files of {from} cannot be \
                 copied, because {obstacle}"
            );
            findings.rule(PlanRule::MemberFiles).member(name).warn(text);
            None
        }
    }
}

/// Refuses the unit of another member, if each member is an instance of a template under its own name.
fn check_instance(input: &Input<'_>, change: &MemberChange<'_>, host: &HostFacts, findings: &mut Findings) {
    let Some(unit) = host.service().and_then(|service| service.unit_name()) else { return };
    let Some((template, instance)) = unit.trim_end_matches(".service").split_once('@') else { return };
    let units = input.inventory.members.iter().filter_map(|view| view.host.known()?.service()?.unit_name());
    let is_of_other =
        input.inventory.members.iter().any(|view| view.name != *change.name() && view.name.as_str() == instance);
    if is_of_other && units.into_iter().any(|other| other != unit) {
        let fix = format!("set unit = \"{template}@{}.service\" in its block", change.name());
        refuse(change, format!("its unit would be {unit}, which is named after another member"), &fix, findings);
    }
}

/// Checks that the host has no other etcd, and that the old member's client URL also reaches the new one.
fn check_host(cluster: &Cluster, change: &MemberChange<'_>, host: &HostFacts, findings: &mut Findings) {
    if let Some(facts) = change.member.facts() {
        let advertised = if facts.data_dir.has_member { facts.option("advertise-client-urls") } else { None };
        let declared = cluster.client_url(change.declared);
        let is_set = cluster.settings.contains_key("advertise-client-urls");
        // With `tls`, a later stage decides the scheme.
        let is_declared =
            |url: &str| url == declared || (cluster.tls().is_some() && address_of(url) == address_of(&declared));
        if let Some(old) = advertised.filter(|old| !is_set && !old.value.split(',').any(is_declared)) {
            let seen = format!("its client URL would change from {} to {declared} on the same host", old.value);
            let url = old.value.split(',').next().unwrap_or_default();
            let hint =
                format!("set client_url = \"{url}\" in its block, or remove it and add a member of another name");
            refuse(change, seen, &hint, findings);
        }
        return;
    }
    // What an earlier removal moved aside is not in the way.
    let mut host = host.clone();
    host.elsewhere.data.retain(|path| !path.contains(".quorate-"));
    host.elsewhere.units.retain(|path| !path.contains(".quorate-"));
    host.managed.take_if(|_| change.retires);
    let found = traces::conflicts(cluster, &host);
    if !found.is_empty() {
        findings.rule(PlanRule::HostsEmpty).member(change.member.view).refuse(
            Problem::observed(format!("the host of the new member {} has {}", change.name(), found.join(", and ")))
                .expected("a member is added only on a host with no trace of another etcd")
                .fix("check the member's address and `unit`. If these are no longer needed, remove them by hand"),
        );
    }
}

/// Plans an adopted member that keeps its unit, binary and configuration.
fn with_own_unit(
    input: &Input<'_>,
    changes: &Changes<'_>,
    change: &MemberChange<'_>,
    facts: &MemberFacts,
    peers: &Peers,
    findings: &mut Findings,
) -> Joiner {
    let name = change.name();
    let version = &changes.version;
    let value = |option: &str| url_list::value(facts, option);
    let mut refuse = |seen: String, fix: &str| refuse(change, seen, fix, findings);
    if facts.binary.version.as_ref().is_none_or(|own| own.minor() != version.minor()) {
        let (program, fix) = match &facts.container {
            Some(container) => {
                (format!("its image {}", container.image), format!("give its container an image of etcd {version}"))
            }
            None => (facts.binary.path.clone(), format!("install etcd {version} there")),
        };
        refuse(format!("{program} is not etcd {}", version.minor()), &fix);
    }
    if value("name") != Some(name.as_str()) {
        refuse(format!("its configuration does not name it {name}"), "correct its name, or its address in the spec");
    }
    if let Some(option) = ["discovery", "discovery-srv"].into_iter().find(|option| value(option).is_some()) {
        refuse(format!("it sets {option}, which etcd rejects together with a member list"), "remove that option");
    }
    if facts.started_by_other {
        refuse("its unit starts etcd through a script".to_owned(), "make the unit start etcd directly");
    }
    let own = value("initial-advertise-peer-urls");
    if own.is_none() {
        refuse("it does not set initial-advertise-peer-urls".to_owned(), "set that option to its peer URL");
    }
    let peer_urls = own.map(split_urls).unwrap_or_default();
    let all = peers.iter().map(|(name, url)| (name, url)).chain(peer_urls.iter().map(|url| (name, url)));
    let all: Vec<String> = all.map(|(name, url)| format!("{name}={url}")).collect();

    let mut first_start = Vec::new();
    let mut edit = None;
    if input.cluster.runtime.has_fixed_command() {
        match bootstrap::set_list(input, changes, facts, &all.join(",")) {
            Ok(change) => edit = change,
            Err(why) => refuse(
                format!("its initial-cluster cannot be set: {why}"),
                "set it in the member's own service or file",
            ),
        }
        runtimes::refuse_launch_problem(&change.member, findings);
    } else {
        first_start = instead_of_config_file(facts, version, input.knowledge);
    }
    first_start.extend([format!("--initial-cluster={}", all.join(",")), "--initial-cluster-state=existing".to_owned()]);
    check_no_secret(change, &first_start, findings);
    let own_quota = quota::at_next_start(facts, version, input.knowledge);
    quota::check_joining(&change.member, own_quota, &changes.kept, input.knowledge, findings);
    restart::check_volume(&change.member, findings);
    restart::check_runner(&change.member, findings);
    safe_start::check_force_new_cluster(&change.member, findings);
    check_certificate_files(change.member.view, &facts.certificates, "correct the file on its host", findings);
    let inventory = input.inventory.only(|other| other == name);
    create::disks_mounted(&Survey::from_inventory(&inventory), findings);
    let data = &facts.data_dir;
    let on_failure = Retirement { data_dir: data.path.clone(), wal_dir: data.wal_dir.clone(), keeps_service: true };
    let arch = change.member.host().map_or("", |host| host.arch.as_str());
    let trial = trial::Existing { facts, version, arch, knowledge: input.knowledge }.of_join(name, &first_start);
    let client_urls = value("advertise-client-urls").map(split_urls).unwrap_or_default();
    let is_hidden = facts.container.as_ref().is_some_and(|container| peer_urls.iter().all(|url| container.hides(url)));
    Joiner {
        peer_urls,
        client_urls,
        trial,
        trial_of_copy: None,
        create: None,
        first_start,
        edit,
        is_hidden,
        on_failure,
    }
}

pub(in crate::plan) fn split_urls(urls: &str) -> Vec<String> {
    urls.split(',').map(|url| url.trim().to_owned()).collect()
}

/// Returns whether the member's next start reads a config file. The process of an interrupted run may have bypassed it.
fn reads_config_file(facts: &MemberFacts) -> bool {
    match &facts.next_start {
        Some(next) => next.options.iter().any(|option| matches!(option.source, OptionSource::ConfigFile { .. })),
        None => facts.config_file.is_some(),
    }
}

/// etcd ignores all flags if it has a config file. Returns the arguments that replace the file for a start that needs
/// an extra flag, or none if the member has no such file.
pub fn instead_of_config_file(facts: &MemberFacts, version: &Version, knowledge: &Knowledge) -> Vec<String> {
    if !reads_config_file(facts) {
        return Vec::new();
    }
    [all_as_flags(facts, version, knowledge), vec!["--config-file=".to_owned()]].concat()
}

/// Returns the options of the member's next start, wherever they are set.
pub fn all_as_flags(facts: &MemberFacts, version: &Version, knowledge: &Knowledge) -> Vec<String> {
    let facts = at_start(facts);
    let options = flags(&facts, version, knowledge).into_iter().filter(|(name, _)| *name != "config-file");
    options.map(|(name, value)| format!("--{name}={value}")).collect()
}

/// Refuses arguments with a value that was redacted when it was observed.
fn check_no_secret(change: &MemberChange<'_>, args: &[String], findings: &mut Findings) {
    if let Some(arg) = args.iter().find(|arg| is_redacted(arg)) {
        let seen = format!("it needs {arg}, and quorate does not copy secrets");
        refuse(change, seen, "remove that option, or add the member with etcdctl", findings);
    }
}

fn refuse(change: &MemberChange<'_>, seen: String, fix: &str, findings: &mut Findings) {
    findings.rule(PlanRule::MemberCanJoin).member(change.member.view).refuse(
        Problem::observed(format!("{} cannot join: {seen}", change.name()))
            .expected("a member must be able to start before the member list changes")
            .fix(fix),
    );
}
