//! Create: a new cluster, where nothing is there at all. A new, empty cluster is never put in place of an old one.

mod found;
mod member;

use std::collections::BTreeSet;

use crate::plan::checks::findings::{Findings, Words};
use crate::plan::checks::hosts::certificates_hold;
use crate::plan::checks::{declared, health, room};
use crate::plan::model::{
    Action, CreateAction, Gate, Kind, PLAN_FORMAT, Plan, Refusal, ReleasePin, Rung, Step, StepId, Summary, Undo,
};
use crate::plan::path::releases::pins;
use crate::plan::path::target;
use crate::plan::rules::PlanRule;
use crate::plan::steps::start;
use crate::plan::steps::upgrade::release_size;
use crate::plan::summary::estimate;
use crate::plan::survey::{Standing, Survey};
use crate::plan::{Input, basis};
use crate::spec::model::Cluster;
use crate::spec::schemes::{self, Misfit};
use crate::units::{MemberName, Span, Version};

pub use found::{
    created_once, in_the_way, leftovers, made_but_not_started, made_otherwise, nothing_is_there, take_in_never_served,
    tell_how_to_begin_anew,
};
pub use member::{actions, scheme_and_port, site};

/// For a saved plan that creates: why it may not be done any more.
pub fn refused(input: &Input<'_>) -> Vec<Refusal> {
    let (survey, mut findings) = (Survey::of(input.inventory), Findings::default());
    created_once(input, &survey, &mut findings);
    disks_mounted(&survey, &mut findings);
    health::hosts_empty(input.cluster, &survey, &mut findings);
    start::ports_free(input.cluster, &survey, &mut findings);
    findings.refusals
}

/// A member that is made with certificates serves with them, or is not made.
fn certificates_fit_urls(cluster: &Cluster, findings: &mut Findings) {
    for member in &cluster.members {
        for (of_peers, url) in [(false, cluster.client_url(member)), (true, cluster.peer_url(member))] {
            let Some(misfit) = schemes::misfit(&url, of_peers, &cluster.settings) else { continue };
            let (Misfit::InClear { why, fix } | Misfit::WithoutCertificate { why, fix }) = misfit;
            findings.refuse(
                PlanRule::CertificatesFitUrls,
                None,
                Words { seen: format!("member {} is to be at {url}", member.name), must: why, fix },
                None,
            );
        }
    }
}

/// The plan of a creation.
pub fn plan(input: &Input<'_>, survey: &Survey<'_>, mut findings: Findings) -> Result<Plan, Vec<Refusal>> {
    let cluster = input.cluster;
    created_once(input, survey, &mut findings);
    if !cluster.runtime.is_managed() {
        findings.refuse(
            PlanRule::NothingToAdopt,
            None,
            Words {
                seen: "no declared host has a unit, a process or a data directory of etcd".to_owned(),
                must: "`adopt = true` takes over a cluster that exists".to_owned(),
                fix: "check addresses and unit name; to create a new cluster, set `adopt = false`".to_owned(),
            },
            None,
        );
    }
    target::known_release(cluster, input.knowledge, &mut findings);
    let pins = pins(input, survey, &mut findings);
    let size = pins.values().map(|pin| release_size(pin)).max().unwrap_or_default();
    room::check_store(input, survey, size, &mut findings);
    declared::check_all(&cluster.settings, &cluster.version, input.knowledge, &mut findings);
    certificates_fit_urls(cluster, &mut findings);
    start::ports_free(cluster, survey, &mut findings);
    disks_mounted(survey, &mut findings);
    let fix = readable_by_its_account(cluster);
    for (view, host) in survey.members.iter().filter_map(|member| Some((member.view, member.host()?))) {
        certificates_hold(view, &host.certificates_without_member, &fix, &mut findings);
    }
    for member in survey.members.iter().filter(|member| member.host().is_some_and(|host| host.elsewhere.unfinished)) {
        let text = "there was no time to look for an old member in all folders of its host: see that there is none";
        findings.warn(PlanRule::HostsEmpty, Some(&member.view.name), text.to_owned(), None);
    }
    let actions = actions(input, survey, &mut findings);
    if !findings.refusals.is_empty() {
        return Err(findings.refusals);
    }
    let mut steps = vec![stage_step(input, survey, size)];
    steps.extend(preflight(&cluster.version, &actions));
    for action in actions {
        let why = format!("{} is made from the release that was staged; it is not started yet", action.member);
        steps.push(step(
            Action::CreateMember(Box::new(action)),
            why,
            Vec::new(),
            Undo::RemoveCreated,
            Span::from_secs(1),
        ));
    }
    steps.extend(start::steps(input, survey, &cluster.version));
    Ok(assemble(input, survey, findings, steps, pins.into_values().cloned().collect()))
}

/// A member that begins beside the disk that is meant for it is hidden when that is mounted, as after a reboot; and the disk may hold
/// data of a member already.
pub fn disks_mounted(survey: &Survey<'_>, findings: &mut Findings) {
    for member in &survey.members {
        let data = match member.standing {
            Standing::Absent { host } => host.data_without_member.as_ref(),
            _ => member.facts().map(|facts| &facts.data_dir),
        };
        let Some((data, place)) = data.and_then(|data| Some((data, data.unmounted.as_ref()?))) else { continue };
        findings.refuse(
            PlanRule::DataDiskMounted,
            Some(member.view),
            Words {
                seen: format!(
                    "/etc/fstab has a disk for {place}, which is not mounted, and {} would be made below it",
                    data.path
                ),
                must: "a new member is put on the disk that is meant for it, once that is seen to be empty".to_owned(),
                fix: format!("`mount {place}`, and see why it was not; or take the line out of /etc/fstab"),
            },
            None,
        );
    }
}

/// What to do about a certificate or key that a new member could not use.
fn readable_by_its_account(cluster: &Cluster) -> String {
    let files = "put certificates and keys on the host first: quorate makes none";
    match cluster.runtime.service_account() {
        Some(user) => {
            format!(
                "{files}. They have to be readable by the account {user}: where it is not there yet, make it (`useradd --system \
                 --user-group --no-create-home --shell /usr/sbin/nologin {user}`), then `chown {user}` the keys"
            )
        }
        None => files.to_owned(),
    }
}

pub(super) fn step(action: Action, why: String, after: Vec<Gate>, undo: Undo, estimate: Span) -> Step {
    Step { id: StepId(0), action, why, before: Vec::new(), after, undo, estimate }
}

/// The options of members that are not there yet, read by the binary that will.
pub(super) fn preflight(version: &Version, to_make: &[CreateAction]) -> Option<Step> {
    let members: Vec<MemberName> = to_make.iter().map(|create| create.member.clone()).collect();
    let why = "an option or a value that this version does not accept is found before anything is made";
    let action = Action::Preflight { version: version.clone(), members };
    (!to_make.is_empty()).then(|| step(action, why.to_owned(), Vec::new(), Undo::NothingToUndo, Span::from_secs(1)))
}

fn stage_step(input: &Input<'_>, survey: &Survey<'_>, size: crate::units::Bytes) -> Step {
    step(
        Action::Stage {
            version: input.cluster.version.clone(),
            members: survey.members.iter().map(|member| member.view.name.clone()).collect(),
            folder: input.cluster.runtime.store(),
            programs: programs(input.releases),
        },
        "the binaries are on all hosts, checked, before anything is made of them".to_owned(),
        Vec::new(),
        Undo::NothingToUndo,
        estimate::transfer(size),
    )
}

/// A new member's host gets the tools as well: people work there.
pub fn programs<'a>(releases: impl IntoIterator<Item = &'a ReleasePin>) -> Vec<String> {
    let all: BTreeSet<&String> = releases.into_iter().flat_map(|pin| pin.binaries.keys()).collect();
    all.into_iter().cloned().collect()
}

pub(super) fn assemble(
    input: &Input<'_>,
    survey: &Survey<'_>,
    findings: Findings,
    mut steps: Vec<Step>,
    releases: Vec<ReleasePin>,
) -> Plan {
    for (number, step) in (1..).zip(&mut steps) {
        step.id = StepId(number);
    }
    let estimate = estimate::total(steps.iter());
    Plan {
        format: PLAN_FORMAT,
        made_by: env!("CARGO_PKG_VERSION").to_owned(),
        kind: Kind::Create,
        cluster: input.cluster.name.clone(),
        state_dir: input.state_dir.to_owned(),
        modules_dir: input.modules_dir.map(std::path::Path::to_owned),
        declared: input.cluster.sealed(),
        basis: basis::of(input.inventory),
        summary: Summary {
            from: None,
            to: input.cluster.version.clone(),
            members: survey.members.len(),
            leader: None,
            db_size: None,
            v2_keys: None,
            v3_keys: None,
            revision: None,
            estimate,
        },
        releases,
        rungs: vec![Rung {
            from: None,
            to: input.cluster.version.minor(),
            steps,
            no_return: None,
            clients: Vec::new(),
            advisories: Vec::new(),
        }],
        given: Vec::new(),
        untold: Vec::new(),
        spec_dir: None,
        later: Vec::new(),
        checks: findings.checks,
        warnings: findings.warnings,
    }
}
