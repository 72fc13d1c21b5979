//! Plans the renewal of certificates and the rotation of their CA.
//!
//! Each pass follows from the members' files and from handshakes with their processes, so an interrupted run needs no
//! record: CA files that differ from the spec are written, members that have loaded other CAs are restarted, and only
//! then are certificates from another CA replaced.

mod checks;
mod kubeadm;
mod repair;
mod separation;
#[cfg(test)]
pub(crate) mod tests;

use crate::diff::certificates::{Needs, Observed};
use crate::facts::inventory::{self, Inventory};
use crate::facts::survey::Survey;
use crate::facts::tls_files::Side;
use crate::pki::{Authorities, Authority};
use crate::plan::base::draft::Draft;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::changes::maintenance::{self, Job};
use crate::plan::model::{
    Action, CertificateAction, CertificateChange, CertificateFile, ClusterOp, Gate, Kind, Note, Plan, Refusal, Step,
};
use crate::plan::preconditions::checks::health;
use crate::plan::rules::PlanRule;
use crate::spec::model::Cluster;
use crate::units::{Problem, fix, mention};

fn all_needs<'a>(input: &Input<'_>, observed: &'a Observed, survey: &Survey<'a>) -> Vec<Needs<'a>> {
    let compared = input.for_diff(Some(observed));
    survey.members.iter().filter_map(|member| Needs::find(&compared, observed, *member)).collect()
}

/// Checks that the block suits the members. A mismatch refuses every plan, because new members also get its CAs.
pub(crate) fn check_block(cluster: &Cluster, observed: &Observed) -> Result<(), Vec<Refusal>> {
    let mut findings = Findings::default();
    separation::check(cluster, observed, &mut findings);
    kubeadm::check_applies(observed, &mut findings);
    findings.stop_if_refused()
}

/// Returns whether a certificate, or the CA behind it, has expired.
pub(crate) fn any_expired(input: &Input<'_>, observed: &Observed) -> bool {
    all_needs(input, observed, &Survey::from_inventory(input.inventory)).iter().any(|needs| needs.is_out_of_date)
}

/// Refuses to add a member whose certificate from the declared CA another member would reject.
pub(crate) fn check_new_member(input: &Input<'_>, observed: &Observed) -> Result<(), Vec<Refusal>> {
    let all = all_needs(input, observed, &Survey::from_inventory(input.inventory));
    if all.iter().any(|needs| distrusts_ca(needs, observed)) {
        let problem = Problem::observed("a member is to be added, but the others do not trust ca_cert yet")
            .expected("the members must accept the new member's certificate")
            .fix(
                "change the members and the CA in separate applies. For a repair, declare the previous CA \
                     until it is done",
            );
        return Err(PlanRule::CaRotation.refusal(problem));
    }
    Ok(())
}

fn distrusts_ca(needs: &Needs<'_>, observed: &Observed) -> bool {
    needs.ca_files().any(|file| {
        let ca = &observed.authority(file.side).certificate;
        let mut valid = file.content.iter().filter(|certificate| certificate.is_valid_at(observed.now));
        let anchor = valid.find(|certificate| certificate.anchors(std::slice::from_ref(ca)));
        // Another CA with the same subject may be the one that is listed.
        let is_unsure = needs.changes_ca && needs.has_stale_trust;
        anchor.is_none_or(|anchor| {
            is_unsure || file.handshake.as_ref().and_then(|handshake| handshake.lists(anchor)) == Some(false)
        })
    })
}

/// Returns a warning for each CA that expires within `renew_before`.
pub(crate) fn expiring_authorities(observed: &Observed) -> Vec<Note> {
    let Authorities { client, peer } = &observed.authorities;
    let all = [(Side::Client, client)].into_iter().chain(peer.as_ref().map(|peer| (Side::Peer, peer)));
    let expiring = all.filter(|(_, authority)| {
        authority.certificate.not_after <= observed.now + observed.policy.renew_before.duration()
    });
    let warning = |(side, authority): (Side, &Authority)| {
        let expiry = authority.certificate.not_after.date();
        let text = format!("ca_cert expires on {expiry}, and its certificates with it: rotate the CA");
        Note::warning(PlanRule::CaUsable, in_block(side, &text))
    };
    expiring.map(warning).collect()
}

/// Marks a text about `ca_cert`, `ca_key` or `trust` if it means those of the `peer` block.
pub(crate) fn in_block(side: Side, text: &str) -> String {
    if side == Side::Peer { format!("in the `peer` block, {text}") } else { text.to_owned() }
}

pub(crate) fn unusable_ca(problem: String) -> Vec<Refusal> {
    PlanRule::CaUsable.refusal(
        Problem::observed(problem).expected("certificates are issued only by a valid CA with its key").fix(fix!(
            "correct the `certificates` block. ",
            mention!("cert", "init"),
            " creates a CA"
        )),
    )
}

pub(crate) fn failed_signer(problem: String) -> Vec<Refusal> {
    PlanRule::CaUsable.refusal(
        Problem::observed(problem)
            .expected("sign_command must print a certificate that fits the request")
            .fix("check sign_command, its login, and the names and usages that the CA allows"),
    )
}

/// Returns the plan for the existing members, or every reason to refuse.
pub(crate) fn plan(input: &Input<'_>, observed: &Observed) -> Result<Plan, Vec<Refusal>> {
    let survey = Survey::from_inventory(input.inventory);
    let all = all_needs(input, observed, &survey);
    let mut findings = Findings::default();
    all.iter().for_each(|needs| checks::files(needs, observed, &mut findings));
    let rungs = if all.iter().any(|needs| needs.is_out_of_date) {
        vec![repair::steps(input, observed, &survey, &all, &mut findings)]
    } else {
        checks::removals(&all, observed, &mut findings);
        if findings.refusals.is_empty() {
            all.iter().for_each(|needs| checks::distinguishable(needs, observed, &mut findings));
        }
        passes(input, observed, &survey, &all, &mut findings)
    };
    findings.stop_if_refused()?;
    kubeadm::warn(&all, observed, &mut findings);
    Ok(assemble(input, &survey, findings, rungs))
}

/// The CA files are written before any restart, so what they have now is no reason to refuse one.
fn with_new_ca_files(inventory: &Inventory) -> Inventory {
    let mut inventory = inventory.clone();
    for view in &mut inventory.members {
        if let inventory::Observed::Known(host) = &mut view.host {
            host.vitals.peer_authorities.clear();
        }
    }
    inventory
}

/// Returns the steps, in one list for each rolling restart.
fn passes(
    input: &Input<'_>,
    observed: &Observed,
    survey: &Survey<'_>,
    all: &[Needs<'_>],
    findings: &mut Findings,
) -> Vec<Vec<Step>> {
    let changes_ca = all.iter().any(|needs| needs.changes_ca);
    let for_trust = |needs: &Needs<'_>| needs.has_stale_trust || (changes_ca && needs.has_unknown_trust);
    let to_serve = |needs: &Needs<'_>| needs.needs_restart_to_serve;
    let is_unprepared = all.iter().any(|needs| needs.has_stale_trust || !needs.trust.is_empty() || !needs.is_running);
    let trusts_first = changes_ca && (is_unprepared || all.iter().any(for_trust));
    let restarts = trusts_first || all.iter().any(|needs| for_trust(needs) || to_serve(needs));
    let mut restart = Vec::new();
    if restarts {
        match maintenance::plan(&Input { inventory: &with_new_ca_files(input.inventory), ..*input }, Job::Restart) {
            Ok(plan) => {
                restart.extend(plan.steps().cloned());
                findings.checks.extend(plan.checks);
                findings.warnings.extend(plan.warnings);
            }
            Err(refusals) => findings.refusals.extend(refusals),
        }
    } else if changes_ca {
        health::check(input.cluster, survey, input.knowledge, findings);
    }
    let restarting = |is_wanted: &dyn Fn(&Needs<'_>) -> bool| -> Vec<Step> {
        let is_kept = |step: &&Step| match step.action.disrupts() {
            Some(name) => all.iter().any(|needs| needs.name() == name && (!needs.is_running || is_wanted(needs))),
            None => true,
        };
        restart.iter().filter(is_kept).cloned().collect()
    };

    // A renewal under the same CA cannot harm a member, so it does not wait for a healthy cluster.
    let within = input.cluster.rollout.gate_timeout;
    let gates = if changes_ca { vec![Gate::AllHealthy { within }, Gate::OneLeader { within }] } else { Vec::new() };
    let mut renewals = Vec::new();
    for needs in all {
        let serves_at_once = !to_serve(needs) && (needs.is_running || trusts_first);
        let step = renew(observed, needs, serves_at_once);
        renewals.extend(step.map(|step| step.between(gates.clone())));
    }
    if changes_ca {
        let concerns_clients = all.iter().any(|needs| needs.changes_client_ca);
        let holds = is_unprepared && (concerns_clients || observed.policy.holds_before_reissue);
        if let Some(Step { action: Action::Cluster(ClusterOp::Certificates(first)), .. }) = renewals.first_mut() {
            first.pauses = holds;
        }
        if concerns_clients {
            report_new_ca(observed, all, holds, findings);
        }
    }

    let loaded = all.iter().filter(|needs| for_trust(needs)).flat_map(|needs| needs.to_check(needs.ca_files()));
    let check_trust = step(observed, CertificateChange::CheckTrust, loaded.collect());
    let check_served = check_served(observed, all.iter().filter(|needs| to_serve(needs)));

    let mut first = Vec::from_iter(write_trust(observed, all));
    // kubeadm and the API server move to the CA as soon as all members accept it, and so before any pause.
    let mut for_kubeadm = Vec::from_iter(kubeadm::install_key(observed, all.iter()));
    for_kubeadm.extend(kubeadm::renew_clients(observed, all));
    if !all.iter().any(|needs| distrusts_ca(needs, observed)) {
        first.append(&mut for_kubeadm);
    }
    if !trusts_first {
        first.extend(renewals);
        first.extend(restarting(&|needs| for_trust(needs) || to_serve(needs)));
        first.extend(check_trust.into_iter().chain(for_kubeadm).chain(check_served));
        return vec![first];
    }
    first.extend(restarting(&for_trust));
    first.extend(check_trust.into_iter().chain(for_kubeadm).chain(renewals));
    let mut second = restarting(&to_serve);
    second.retain(|step| matches!(&step.action, Action::Member(action) if !action.only_starts()));
    second.extend(check_served);
    vec![first, second]
}

/// Quorate cannot see which CAs the clients trust. A pause gives the user the time to hand out the new one.
fn report_new_ca(observed: &Observed, all: &[Needs<'_>], holds: bool, findings: &mut Findings) {
    let ca = observed.authorities.client.certificate.label();
    let text = format!("clients must trust the new CA ({ca}) before the members present its certificates");
    if holds {
        findings.rule(PlanRule::CaRotation).warn(format!("{text}. The run pauses before that"));
        return;
    }
    // A paused run exits with 0, so a pipeline would continue at its next apply. Only a spec that asks for the pause expects that.
    let has_begun = all.iter().any(|needs| !needs.changes_client_ca);
    let rule =
        if observed.policy.holds_before_reissue || has_begun { PlanRule::CaRotation } else { PlanRule::CaNewToClients };
    findings.rule(rule).warn(format!("{text}, which they do from this run on"));
}

fn write_trust(observed: &Observed, all: &[Needs<'_>]) -> Option<Step> {
    step(observed, CertificateChange::Trust, all.iter().flat_map(|needs| needs.trust.clone()).collect())
}

fn renew(observed: &Observed, needs: &Needs<'_>, serves_at_once: bool) -> Option<Step> {
    let mut files = needs.renewals.clone();
    if !serves_at_once {
        files.iter_mut().for_each(|file| file.listeners.clear());
    }
    step(observed, CertificateChange::Renew, files)
}

fn check_served<'a, 'n: 'a>(observed: &Observed, members: impl Iterator<Item = &'a Needs<'n>>) -> Option<Step> {
    let files = members.flat_map(|needs| needs.to_check(needs.own_files()));
    step(observed, CertificateChange::CheckServed, files.collect())
}

/// Returns a step without gates, or `None` if there are no files.
fn step(observed: &Observed, change: CertificateChange, files: Vec<CertificateFile>) -> Option<Step> {
    if files.is_empty() {
        return None;
    }
    let why = match change {
        CertificateChange::Trust => "etcd loads its CAs only at startup, so the files change before any restart",
        CertificateChange::Renew | CertificateChange::RenewClients => {
            "the key is kept, so a single rename replaces each certificate"
        }
        CertificateChange::InstallKey => "`kubeadm upgrade` renews etcd's certificates with this key",
        CertificateChange::CheckTrust | CertificateChange::CheckServed => {
            "only a handshake shows what a process has loaded"
        }
    };
    let action = CertificateAction { change, authority: observed.authorities.digest(), files, pauses: false };
    Some(Step::new(ClusterOp::Certificates(action), why))
}

fn assemble(input: &Input<'_>, survey: &Survey<'_>, findings: Findings, rungs: Vec<Vec<Step>>) -> Plan {
    let running = survey.oldest_running();
    let installed = || survey.members.iter().filter_map(|member| member.facts()?.binary.version.as_ref()).min();
    let version = running.or_else(installed).unwrap_or(&input.cluster.version);
    let stages = rungs.iter().flatten().any(|step| matches!(step.action, Action::Cluster(ClusterOp::Stage { .. })));
    let draft = Draft::at(Kind::Certificates, version).releases(if stages { input.releases } else { &[] });
    let rungs = rungs.into_iter().filter(|steps| !steps.is_empty());
    rungs.fold(draft, |draft, steps| draft.steps(steps, Vec::new())).finish(input, survey, findings)
}
