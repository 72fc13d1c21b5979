//! Finds the members that need a renewal, a defragmentation or a reboot, whether or not that can be done now.

use std::time::Duration;

use super::{Cadence, Chore, Expiring, Hindrance, Situation};
use crate::diff::certificates::{Needs, Observed};
use crate::facts::survey::Survey;
use crate::pki::Certificate;
use crate::spec::maintenance::{DefragThreshold, Maintenance};
use crate::units::{MemberName, Timestamp};

/// The service defragments a member at most this often, however fast its database frees space.
const MIN_DEFRAG_INTERVAL: Duration = Duration::from_secs(3600);

#[derive(Default)]
pub(super) struct Routine {
    pub renewal: Option<Renewal>,
    pub defrag: Vec<MemberName>,
    pub reboot: Vec<MemberName>,
    pub hindrances: Vec<Hindrance>,
}

impl Routine {
    /// Records the hindrance of a chore, which no member then gets.
    fn unless_hindered<T: Default>(&mut self, found: Result<T, Hindrance>) -> T {
        found.map_err(|hindrance| self.hindrances.push(hindrance)).unwrap_or_default()
    }
}

pub(super) struct Renewal {
    pub members: Vec<MemberName>,
    /// Those that present a new certificate only after a restart.
    pub restarted: Vec<MemberName>,
    /// When the first certificate expires.
    pub expiry: Timestamp,
}

pub(super) fn find(policy: &Maintenance, situation: &Situation<'_>, survey: &Survey<'_>) -> Routine {
    let mut routine = Routine::default();
    if policy.renew_certificates {
        routine.renewal = routine.unless_hindered(renewal(situation, survey));
        routine.hindrances.extend(situation.certificates.into_iter().flat_map(not_renewable));
    }
    if let Some(threshold) = &policy.defrag {
        routine.defrag = routine.unless_hindered(to_defragment(threshold, situation, survey));
    }
    if policy.reboot_if_required {
        routine.reboot = routine.unless_hindered(to_reboot(situation, survey));
    }
    routine
}

fn to_defragment(
    threshold: &DefragThreshold,
    situation: &Situation<'_>,
    survey: &Survey<'_>,
) -> Result<Vec<MemberName>, Hindrance> {
    let mut members = Vec::new();
    for (view, etcd) in survey.serving() {
        let (Some(size), Some(in_use)) = (etcd.db_size, etcd.db_size_in_use) else {
            return Err(Hindrance::Unknown { chore: Chore::Defrag, member: view.name.clone() });
        };
        let is_too_soon = situation.cadence == Cadence::Service
            && situation.runs_on(Chore::Defrag, &view.name).any(|run| run.age < MIN_DEFRAG_INTERVAL);
        if threshold.is_reached(size, in_use) && !is_too_soon {
            if view.is_external && situation.knowledge.needs_sync_after_defrag(&etcd.server_version) {
                return Err(Hindrance::UnsyncedDefrag { member: view.name.clone() });
            }
            members.push(view.name.clone());
        }
    }
    Ok(members)
}

fn to_reboot(situation: &Situation<'_>, survey: &Survey<'_>) -> Result<Vec<MemberName>, Hindrance> {
    let mut members = Vec::new();
    for name in survey.members.iter().map(|member| &member.view.name) {
        let is_required = situation.boots.get(name).and_then(|boot| boot.as_ref().ok()?.is_required);
        match (is_required, situation.runs_on(Chore::Reboot, name).next()) {
            (None, _) => return Err(Hindrance::Unknown { chore: Chore::Reboot, member: name.clone() }),
            (Some(false), _) => {}
            (Some(true), None) => members.push(name.clone()),
            (Some(true), Some(run)) => {
                return Err(Hindrance::RebootedBefore { member: name.clone(), run: run.id.clone() });
            }
        }
    }
    Ok(members)
}

fn renewal(situation: &Situation<'_>, survey: &Survey<'_>) -> Result<Option<Renewal>, Hindrance> {
    let Situation { cluster, inventory, knowledge, certificates, .. } = *situation;
    let compared = crate::diff::DiffInput { cluster, inventory, knowledge, certificates };
    let mut members = Vec::new();
    let mut restarted = Vec::new();
    let mut expiries = Vec::new();
    for member in &survey.members {
        let name = &member.view.name;
        let needs = certificates.and_then(|observed| Needs::find(&compared, observed, *member));
        let Some(needs) = needs.filter(|needs| needs.files.iter().all(|file| !file.content.is_empty())) else {
            return Err(Hindrance::Unknown { chore: Chore::Renew, member: name.clone() });
        };
        if needs.is_more_than_renewal() {
            return Err(Hindrance::MoreThanRenewal);
        }
        if !needs.renewals.is_empty() || !needs.kubeadm.clients.is_empty() || needs.needs_restart_to_serve {
            members.push(name.clone());
            restarted.extend(needs.needs_restart_to_serve.then(|| name.clone()));
            expiries.extend(certificates.and_then(|observed| first_expiry(observed, &needs)));
        }
    }
    Ok(expiries.into_iter().min().map(|expiry| Renewal { members, restarted, expiry }))
}

fn first_expiry(observed: &Observed, needs: &Needs<'_>) -> Option<Timestamp> {
    let in_files = needs.own_files().filter_map(|file| file.content.first());
    let presented = needs.own_files().filter_map(|file| file.handshake.as_ref()?.presented.first());
    let kubeadm = observed.kubeadm.get(needs.name()).into_iter().flat_map(|files| &files.clients);
    let of_clients = kubeadm.filter_map(|(_, chain)| chain.first());
    in_files.chain(presented).chain(of_clients).map(|certificate| certificate.not_after).min()
}

/// Returns the certificates within `renew_before` of their end that no renewal extends.
fn not_renewable(observed: &Observed) -> Vec<Hindrance> {
    let is_ending = |certificate: &&Certificate| {
        // A certificate that never lasts longer would always be reported.
        let lifetime = certificate.not_after.since(certificate.not_before);
        certificate.not_after <= observed.now + observed.policy.renew_before.duration().min(lifetime / 2)
    };
    let authorities = std::iter::once(&observed.authorities.client).chain(&observed.authorities.peer);
    let first_authority =
        authorities.map(|authority| &authority.certificate).filter(is_ending).map(|ca| ca.not_after).min();
    let own = observed.client.first().filter(is_ending).map(|certificate| certificate.not_after);
    let ends = [(Expiring::Authority, first_authority), (Expiring::Controller, own)];
    ends.into_iter().filter_map(|(what, at)| Some(Hindrance::Expires { what, at: at? })).collect()
}
