//! Keeps kubeadm's CA key and etcd client certificates in step with the declared CA, or warns that they are not.

use super::{Observed, step};
use crate::diff::certificates::{KubeadmFiles, Needs};
use crate::facts::inventory::CaKeyState;
use crate::plan::base::findings::Findings;
use crate::plan::model::{CertificateChange, Step};
use crate::plan::rules::PlanRule;
use crate::units::Problem;

pub fn install_key<'a>(observed: &Observed, members: impl Iterator<Item = &'a Needs<'a>>) -> Option<Step> {
    step(observed, CertificateChange::InstallKey, members.filter_map(|needs| needs.kubeadm.key.clone()).collect())
}

pub fn renew_clients(observed: &Observed, all: &[Needs<'_>]) -> Option<Step> {
    let files = all.iter().flat_map(|needs| needs.kubeadm.clients.clone());
    step(observed, CertificateChange::RenewClients, files.collect())
}

/// Refuses `update_kubeadm` where it could do nothing.
pub fn check_applies(observed: &Observed, findings: &mut Findings) {
    if observed.policy.update_kubeadm && observed.kubeadm.is_empty() && !observed.files.is_empty() {
        findings.rule(PlanRule::CertificatesManaged).refuse(
            Problem::observed("update_kubeadm is set, but kubeadm has set up none of the members")
                .expected("it applies to static pods from kubeadm whose trusted-ca-file is etcd/ca.crt")
                .fix("remove update_kubeadm from the `certificates` block"),
        );
    }
}

/// Warns of what a change of the CA leaves for the user to do.
pub fn warn(all: &[Needs<'_>], observed: &Observed, findings: &mut Findings) {
    let ca = &observed.authorities.client.certificate;
    let members = || all.iter().filter_map(|needs| Some((needs, observed.kubeadm.get(needs.name())?)));
    if members().any(|(needs, _)| needs.changes_client_ca) {
        let text =
            "kube-apiserver loads etcd's CAs only at startup: restart it on each node once ca.crt has the new CA";
        findings.rule(PlanRule::CaRotation).warn(text);
    }
    let breaks_key = |(needs, files): &(&Needs<'_>, &KubeadmFiles)| {
        let state = needs.member.host().and_then(|host| host.pod.as_ref()).map(|pod| pod.ca_key).unwrap_or_default();
        let is_rewritten = needs.trust.iter().any(|file| file.path == files.paths.ca_cert);
        let first =
            needs.ca_files().find(|file| file.path == files.paths.ca_cert).and_then(|file| file.content.first());
        let gets_other_key = is_rewritten && first.is_some_and(|first| !first.has_same_key(ca));
        if gets_other_key { state != CaKeyState::Absent } else { state == CaKeyState::Differs }
    };
    if !observed.policy.update_kubeadm
        && let Some((_, files)) = members().find(breaks_key)
    {
        let text = format!(
            "`kubeadm upgrade` fails unless {} is the key of ca_cert. To install it, and renew kubeadm's etcd client \
             certificates, set update_kubeadm = true in the `certificates` block",
            files.paths.ca_key
        );
        findings.rule(PlanRule::KubeadmCaKey).warn(text);
    }
}
