//! Determines each restored member's data location, identity, binary and settings, and which members have to be created.

use std::collections::BTreeMap;

use crate::facts::inventory::ListedMember;
use crate::facts::redaction::is_redacted;
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::facts::url_list::{self, ADVERTISE_PEER};
use crate::health::traces;
use crate::knowledge::Feature;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::layout;
use crate::plan::base::releases::Pins;
use crate::plan::changes::membership::joining::{instead_of_config_file, split_urls};
use crate::plan::changes::membership::trial::Existing;
use crate::plan::changes::{create, going_back};
use crate::plan::model::{BinaryChange, CreateAction, RestoreMember};
use crate::plan::preconditions::checks::hosts::IF_INSTALLED;
use crate::plan::preconditions::checks::peer_tls;
use crate::plan::preconditions::preparation::settings::{at_start, set_options};
use crate::plan::rules::PlanRule;
use crate::settings::{Rewrite, after_change};
use crate::site::Trial;
use crate::spec::model::TlsMode;
use crate::spec::model::{Cluster, Verify};
use crate::units::{MemberName, Problem, is_below};

/// Returns the actions that create the absent members.
pub(super) fn to_create(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) -> Vec<CreateAction> {
    let mut absent = Vec::new();
    for member in &survey.members {
        match member.status {
            MemberState::HostUnknown { why } => findings.rule(PlanRule::HostReachable).member(member.view).refuse(
                Problem::observed(why)
                    .expected("every host must be reachable, because either all members are restored or none")
                    .fix("bring the host back online, or declare the member at another address")
                    .with_plan_hints(&member.view.failure.hints),
            ),
            MemberState::Absent { host } => {
                let remains = traces::leftovers(input.cluster, host);
                if !input.cluster.runtime.is_managed() || !remains.is_empty() {
                    let seen = if remains.is_empty() {
                        "the member was not found on its host".to_owned()
                    } else {
                        remains.join(", ")
                    };
                    findings.rule(PlanRule::MemberFound).member(member.view).refuse(
                        Problem::observed(seen).expected("a restored member must exist, or have an empty host").fix(
                            traces::hidden_member_hint(host).unwrap_or_else(|| {
                                "correct the address or the `runtime` block. Remove these only if no other cluster uses them".to_owned()
                            }),
                        ),
                    );
                } else {
                    absent.push(&member.view.name);
                }
            }
            _ => {}
        }
    }
    if absent.is_empty() {
        return Vec::new();
    }
    for new in input.cluster.members.iter().filter(|member| absent.contains(&&member.name)) {
        peer_tls::check_not_dropped(input.cluster, new, &survey.members, findings);
        peer_tls::check_not_pending(input.cluster, new, &survey.members, findings);
    }
    let new_hosts = input.inventory.only(|name| absent.contains(&name));
    create::check_new_members(input, &Survey::from_inventory(&new_hosts), findings);
    let advertises_plain = has_advertised_plain(input);
    let actions = create::actions(input, survey, findings, |spec| {
        create::compaction::set_as_in(spec, input.inventory, input.knowledge);
        if advertises_plain {
            for url in &mut spec.advertise_client_urls {
                *url = url.replacen("https:", "http:", 1);
            }
        }
    });
    actions.into_iter().filter(|action| absent.contains(&&action.member)).collect()
}

/// A cluster on its way to TLS still advertises HTTP, because its clients may take their endpoints from the member list.
fn has_advertised_plain(input: &Input<'_>) -> bool {
    let Some(record) = input.inventory.own_record() else { return false };
    let mut urls = record.members.iter().filter_map(|member| member.client_url.as_deref());
    input.cluster.tls() == Some(TlsMode::Optional) && urls.any(|url| url.starts_with("http:"))
}

/// Returns each member's data location and identity.
pub(super) fn members(
    input: &Input<'_>,
    survey: &Survey<'_>,
    findings: &mut Findings,
) -> BTreeMap<MemberName, RestoreMember> {
    let cluster = input.cluster;
    let mut members = BTreeMap::new();
    for member in &survey.members {
        let name = &member.view.name;
        let facts = member.facts();
        if let Some(own) = facts.and_then(|facts| facts.option("name")).filter(|own| own.value != name.as_str()) {
            findings.rule(PlanRule::MemberName).member(member.view).refuse(
                Problem::observed(format!("the member is configured with the name {}", own.value))
                    .expected("a restored member must have its declared name")
                    .fix(format!("declare it as member \"{}\"", own.value)),
            );
        }
        if let MemberState::HostUnknown { .. } = member.status {
            // The data location is unknown, so there is nothing to check.
            continue;
        }
        let configured = facts.map(|facts| (facts.data_dir.path.clone(), facts.data_dir.wal_dir.clone()));
        let generated = || create::site(cluster, name).map(|site| (site.data_dir, site.wal_dir));
        let Some((data_dir, mut wal_dir)) = configured.or_else(generated) else { continue };
        wal_dir.take_if(|wal| *wal == format!("{data_dir}/member/wal"));
        check_wal_mount(member, &data_dir, findings);
        let peer_urls = peer_urls(input, survey, member);
        let user = account(cluster, member);
        members.insert(name.clone(), RestoreMember { data_dir, wal_dir, peer_urls, user, trial: trial(input, member) });
    }
    members
}

/// systemd gives a dynamic account its directories at each start.
fn account(cluster: &Cluster, member: &SurveyedMember<'_>) -> Option<String> {
    if member.facts().is_none() {
        return cluster.runtime.service_account().map(str::to_owned);
    }
    let vitals = &member.host()?.vitals;
    if vitals.has_dynamic_account { None } else { vitals.account.clone() }
}

/// A member that serves has the proof in its process, and its new data gets the owner of the old. A trial is only possible with a
/// unit that starts etcd directly, and only means something if the binary and the options stay.
fn trial(input: &Input<'_>, member: &SurveyedMember<'_>) -> Option<Trial> {
    let Input { cluster, knowledge, .. } = *input;
    let (host, facts) = member.host().zip(member.facts())?;
    let version = &cluster.version;
    let features = knowledge.features(version);
    let is_wanted = member.etcd().is_none() && cluster.backup.verify == Verify::Restore;
    let can_be_tried = cluster.runtime.is_host_service()
        && !facts.started_by_other
        && !host.vitals.has_dynamic_account
        && features.has(Feature::V3Api);
    let stays_as_it_is = facts.binary.version.as_ref() == Some(version)
        && declared_settings(input, member).is_none_or(|rewrite| rewrite.change.is_none())
        && going_back::options::change(input, member, version).is_none();
    if !is_wanted || !can_be_tried || !stays_as_it_is {
        return None;
    }
    let mut arguments = instead_of_config_file(facts, version, knowledge);
    arguments.push("--force-new-cluster=true".to_owned());
    let trial = Existing { facts, version, arch: &host.arch, knowledge }.of_forced_start(&arguments);
    trial.arguments.iter().all(|argument| !is_redacted(argument)).then_some(trial)
}

/// Returns the peer URLs of the member's old settings, if the restore goes back to settings with other URLs.
fn reverted_peer_urls(input: &Input<'_>, member: &SurveyedMember<'_>) -> Option<Vec<String>> {
    let to = &input.cluster.version;
    let now = at_start(member.facts()?);
    let then = after_change(&now, &going_back::options::change(input, member, to)?, to, input.knowledge)?;
    let urls = url_list::urls(&then, ADVERTISE_PEER);
    (!url_list::are_same(&urls, &url_list::urls(&now, ADVERTISE_PEER))).then_some(urls)
}

/// Returns the URLs at which the restored member is reached by its peers. The options count first if they go back, or if the
/// listeners and the spec confirm them. Otherwise the member list does, because etcd ignores the advertised peer URLs after
/// its first start, so they may be outdated.
fn peer_urls(input: &Input<'_>, survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Vec<String> {
    let cluster = input.cluster;
    if let Some(urls) = reverted_peer_urls(input, member).or_else(|| input.locator().right_urls(member)) {
        return urls;
    }
    let name = member.view.name.as_str();
    let listed = survey.serving_in_cluster().flat_map(|(_, etcd)| &etcd.members).find(|listed| listed.name == name);
    if let Some(listed) = listed.filter(|listed| !listed.peer_urls.is_empty()) {
        return listed.peer_urls.clone();
    }
    match member.facts().and_then(|facts| facts.option(ADVERTISE_PEER)) {
        Some(urls) => split_urls(&urls.value),
        None => Vec::from_iter(cluster.present_member(&member.view.name).map(|declared| cluster.peer_url(declared))),
    }
}

/// Returns the binary changes for members whose installed version is not the declared one.
pub(super) fn binaries(
    input: &Input<'_>,
    survey: &Survey<'_>,
    pins: &Pins<'_>,
    findings: &mut Findings,
) -> BTreeMap<MemberName, BinaryChange> {
    let to = &input.cluster.version;
    let mut changes = BTreeMap::new();
    for member in &survey.members {
        let (Some(facts), Some(host)) = (member.facts(), member.host()) else { continue };
        if facts.binary.version.as_ref() == Some(to) {
            continue;
        }
        let new = pins.get(&host.arch).and_then(|pin| pin.binaries.get("etcd"));
        let (Some(old), Some(version)) = (facts.binary.sha256, &facts.binary.version) else {
            findings.rule(PlanRule::BinaryOnDisk).member(member.view).refuse(
                Problem::observed(format!("{} is not an etcd binary that runs on this host", facts.binary.path))
                    .expected(format!(
                        "quorate must be able to identify the member's binary before replacing it with {to}"
                    ))
                    .fix(format!("install etcd {to} at that path. {IF_INSTALLED}")),
            );
            continue;
        };
        let Some(new) = new else { continue };
        let change = BinaryChange {
            path: facts.binary.path.clone(),
            old_sha256: Some(old),
            new_sha256: new.sha256,
            staged: layout::staged(&input.cluster.runtime, to, "etcd"),
            kept: layout::staged(&input.cluster.runtime, version, "etcd"),
        };
        changes.insert(member.view.name.clone(), change);
    }
    changes
}

/// A disk below `member/` cannot stay in place while that directory is renamed.
fn check_wal_mount(member: &SurveyedMember<'_>, data: &str, findings: &mut Findings) {
    let point = member.host().and_then(|host| host.vitals.profile.mount_point(crate::facts::profile::WAL_DIR));
    if let Some(point) = point.filter(|point| is_below(point, &format!("{data}/member"))) {
        findings.rule(PlanRule::WalDir).member(member.view).refuse(Problem::new(
            "a restore must be able to move member/ aside",
            format!("a disk is mounted at {point}"),
        ));
    }
}

/// Refuses if the undeclared members have a quorum. They are not stopped, so they would keep serving next to the
/// restored cluster.
pub(super) fn refuse_undeclared_quorum(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) {
    let voting: Vec<&str> =
        not_declared(input, survey).filter(|listed| !listed.is_learner).map(|listed| listed.name.as_str()).collect();
    if voting.len() < survey.quorum() {
        return;
    }
    findings.rule(PlanRule::MemberNotDeclared).refuse(
        Problem::observed(format!(
            "{} of {} voters are not declared: {}. They would be neither stopped nor restored",
            voting.len(),
            survey.voters(),
            voting.join(", ")
        ))
        .expected(
            "undeclared members must not have a quorum, or the old cluster keeps serving next to the restored one",
        )
        .fix("declare them, or remove them from the cluster first (`etcdctl member remove`)"),
    );
}

pub(super) fn ask_about_undeclared(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) {
    for undeclared in not_declared(input, survey) {
        findings.rule(PlanRule::OldMembersStopped).warn(format!(
            "{} ({}) is a member of the existing cluster but is not declared, so it is neither stopped nor restored. \
             Make sure that it is not running",
            undeclared.name,
            undeclared.peer_urls.join(", ")
        ));
    }
}

/// Returns the members that the cluster lists but the spec does not declare.
fn not_declared<'a>(input: &'a Input<'_>, survey: &'a Survey<'_>) -> impl Iterator<Item = &'a ListedMember> {
    let listed = survey.serving_in_cluster().next().into_iter().flat_map(|(_, etcd)| etcd.members.iter());
    let declared = |name: &str| input.cluster.members.iter().any(|member| member.name.as_str() == name);
    listed.filter(move |listed| !listed.name.is_empty() && !declared(&listed.name))
}

/// Whether an option names files or URLs, which `apply` prepares and checks before it changes them.
pub(in crate::plan) fn needs_own_stage(option: &str) -> bool {
    ["-file", "-dir", "-urls"].iter().any(|suffix| option.ends_with(suffix))
}

/// Gives a member that a rebuild has installed the declared `settings`, before its first start. Returns `None` for any
/// other member. The spec need not allow a rewrite, because quorate has just written these files.
pub(super) fn declared_settings(input: &Input<'_>, member: &SurveyedMember<'_>) -> Option<Rewrite> {
    let cluster = input.cluster;
    if cluster.runtime.is_managed() || member.view.unfinished_rebuild().is_none() {
        return None;
    }
    let mut declared = cluster.settings.clone();
    declared.retain(|name, _| !needs_own_stage(name));
    Some(set_options(&at_start(member.facts()?), &cluster.version, declared, input.knowledge))
}

pub(super) fn warn_of_unwritten(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) {
    for member in &survey.members {
        for unfit in declared_settings(input, member).into_iter().flat_map(|rewrite| rewrite.unfit) {
            let text = format!("the rebuild leaves {} as it was, and not as declared: {}", unfit.option, unfit.why);
            findings.rule(PlanRule::BackupRebuilds).member(member.view).warn(text);
        }
    }
}
