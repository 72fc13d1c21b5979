//! Plans a new cluster on hosts that have no trace of one. A new, empty cluster never replaces an existing one.

pub(crate) mod compaction;
mod existing;
mod exposure;
mod member;
pub(in crate::plan) mod start;

pub use existing::{
    add_start_over_hint, created_from_older_spec, hosts_are_empty, mark_never_served_as_stopped, only_needs_start,
    refuse_recreation,
};
pub use member::{actions, is_token_of, site};

use crate::facts::survey::{Survey, SurveyedMember};
use crate::plan::base::draft::Draft;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::releases::{pins, warn_unverified};
use crate::plan::base::{estimate, releases};
use crate::plan::model::{ClusterOp, CreateAction, Kind, Plan, Refusal, Step, Undo};
use crate::plan::preconditions::checks::hosts::check_certificate_files;
use crate::plan::preconditions::checks::{declared, disk_space, health};
use crate::plan::preconditions::path::target;
use crate::plan::rules::PlanRule;
use crate::plan::steps::stage_op;
use crate::spec::model::Cluster;
use crate::spec::schemes::{self, Misfit};
use crate::units::{MemberName, Problem, Version};

/// Returns the reasons why a saved creation plan can no longer be applied.
pub fn refused(input: &Input<'_>) -> Vec<Refusal> {
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    refuse_recreation(input, &survey, &mut findings);
    disks_mounted(&survey, &mut findings);
    health::hosts_empty(input.cluster, &survey, &mut findings);
    start::ports_free(input.cluster, &survey, &mut findings);
    findings.refusals
}

/// Checks that URL schemes match the declared certificates, so that a member with certificates really uses them.
fn certificates_fit_urls(cluster: &Cluster, findings: &mut Findings) {
    if cluster.tls().is_none() {
        for member in &cluster.members {
            for (is_peer, url) in [(false, cluster.client_url(member)), (true, cluster.peer_url(member))] {
                let Some(misfit) = schemes::misfit(&url, is_peer, &cluster.settings) else { continue };
                let (Misfit::InClear { why, fix } | Misfit::WithoutCertificate { why, fix }) = misfit;
                findings.rule(PlanRule::CertificatesFitUrls).refuse(
                    Problem::observed(format!("member {} would use {url}", member.name)).expected(why).fix(fix),
                );
            }
        }
    }
}

/// Plans the creation of a cluster.
pub fn plan(input: &Input<'_>, survey: &Survey<'_>, mut findings: Findings) -> Result<Plan, Vec<Refusal>> {
    let cluster = input.cluster;
    refuse_recreation(input, survey, &mut findings);
    if !cluster.runtime.is_managed() {
        findings.rule(PlanRule::NothingToAdopt).refuse(
            Problem::observed("no declared host has an etcd unit, process or data directory")
                .expected("`adopt = true` needs an existing cluster")
                .fix("check the addresses and the unit name; to create a new cluster, set `adopt = false`"),
        );
    }
    target::known_release(cluster, input.knowledge, &mut findings);
    target::warn_of_older_patch(&cluster.version, input.knowledge, &mut findings);
    exposure::check(cluster, &mut findings);
    let pins = pins(input, survey, &mut findings);
    warn_unverified(survey, &pins, &mut findings);
    let size = releases::largest_size(&pins);
    disk_space::check_store(input, survey, size, &mut findings);
    check_new_members(input, survey, &mut findings);
    let actions = actions(input, survey, &mut findings, |spec| compaction::set_default(spec, input.knowledge));
    findings.stop_if_refused()?;
    let stage = stage_op(cluster, &cluster.version, survey.names_where(|_| true), releases::programs(input.releases));
    let why = "the binaries are staged and verified on all hosts before any member is created";
    let mut steps = vec![Step::new(stage, why).takes(estimate::transfer(size))];
    steps.extend(preflight(&cluster.version, &actions));
    for action in actions {
        let why = format!("{} is created from the staged release, but not started yet", action.member);
        steps.push(Step::new(ClusterOp::CreateMember(Box::new(action)), why).undo(Undo::RemoveCreated));
    }
    steps.extend(start::steps(input, survey, &cluster.version));
    let draft = Draft::new(Kind::Create, None, &cluster.version).steps(steps, Vec::new());
    Ok(draft.releases(pins.into_values()).finish(input, survey, findings))
}

/// Checks the options, ports, disks and certificates of members that are to be created.
pub(in crate::plan) fn check_new_members(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) {
    let cluster = input.cluster;
    declared::check_all(cluster, input.knowledge, findings);
    certificates_fit_urls(cluster, findings);
    start::ports_free(cluster, survey, findings);
    disks_mounted(survey, findings);
    let lacks_kubelet = |member: &&SurveyedMember<'_>| {
        member.host().and_then(|host| host.pod.as_ref()).is_some_and(|pod| !pod.kubelet_runs)
    };
    for member in survey.members.iter().filter(lacks_kubelet) {
        let problem = Problem::new("only the kubelet can start a static pod", "the kubelet is not running on its host");
        findings.rule(PlanRule::KubeletRunning).member(member.view).refuse(problem.fix("start it there"));
    }
    let fix = certificate_hint(cluster);
    for (view, host) in survey.members.iter().filter_map(|member| Some((member.view, member.host()?))) {
        let mut files = host.certificates_without_member.clone();
        if cluster.certificates.is_some() {
            // The run issues missing certificates and renews the others, so only an unusable key is in the way.
            files.retain(|file| file.problem.is_some() && file.validity.is_some());
        }
        check_certificate_files(view, &files, &fix, findings);
    }
    for member in survey.members.iter().filter(|member| member.host().is_some_and(|host| host.elsewhere.unfinished)) {
        let text = "the search for an existing member on its host timed out, so check by hand that there is none";
        findings.rule(PlanRule::HostsEmpty).member(member.view).warn(text.to_owned());
    }
}

/// Refuses if a new member's data disk is not mounted. Its data would be hidden once the disk is mounted, such as after
/// a reboot, and the disk may already hold a member's data.
pub fn disks_mounted(survey: &Survey<'_>, findings: &mut Findings) {
    for member in &survey.members {
        let data = member.view.data_dir();
        let Some((data, mount_point)) = data.and_then(|data| Some((data, data.unmounted.as_ref()?))) else { continue };
        findings.rule(PlanRule::DataDiskMounted).member(member.view).refuse(
            Problem::observed(format!(
                "/etc/fstab lists a disk for {mount_point} that is not mounted, and {} would be created under that \
                 mount point",
                data.path
            ))
            .expected(
                "a new member's data disk must be mounted, so that quorate can check that it is empty and write \
                 to it",
            )
            .fix(format!(
                "run `mount {mount_point}` and find out why it was not mounted, or remove the line from /etc/fstab"
            )),
        );
    }
}

/// Returns the hint for a certificate or key that a new member could not use.
fn certificate_hint(cluster: &Cluster) -> String {
    if cluster.certificates.is_some() {
        return "fix the file, or remove it to have a new key and certificate issued".to_owned();
    }
    let files = "add a `certificates` block to have them issued, or copy the certificates and keys to the host first";
    match cluster.runtime.service_account() {
        Some(user) if user != "root" && !user.bytes().all(|byte| byte.is_ascii_digit()) => {
            format!(
                "{files}. They must be readable by the account {user}: create it if it does not exist (`useradd \
                 --system --user-group --no-create-home --shell /usr/sbin/nologin {user}`), then `chown {user}` the \
                 keys"
            )
        }
        _ => files.to_owned(),
    }
}

/// Returns the step that tests the new members' options against the binary that they will run.
pub(in crate::plan) fn preflight(version: &Version, to_create: &[CreateAction]) -> Option<Step> {
    let members: Vec<MemberName> = to_create.iter().map(|create| create.member.clone()).collect();
    let why = "finds any option or value that this version rejects before anything is created";
    let action = ClusterOp::Preflight { version: version.clone(), members };
    (!to_create.is_empty()).then(|| Step::new(action, why))
}
