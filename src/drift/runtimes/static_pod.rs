//! Drift checks of a static pod's manifest, and of kubeadm's CA.

use crate::drift::host::require_usable_baseline;
use crate::drift::{Check, Input, baseline};
use crate::facts::inventory::CaKeyState;
use crate::facts::kubeadm::{KubeadmPaths, is_stacked};
use crate::facts::survey::SurveyedMember;
use crate::health::member::host;
use crate::health::{Judged, NotMade, one};
use crate::units::{Problem, fix};

pub(super) fn checks(input: &Input<'_>, member: &SurveyedMember<'_>) -> Vec<(Check, Judged)> {
    vec![
        (Check::ManifestUnchanged, require_usable_baseline(input).and_then(|()| manifest_unchanged(input, member))),
        (Check::KubeadmCaKey, kubeadm_ca_key(member)),
    ]
}

fn kubeadm_ca_key(member: &SurveyedMember<'_>) -> Judged {
    let host = host(member)?;
    let Some((KubeadmPaths { ca_cert, ca_key, .. }, pod)) = KubeadmPaths::of(host).zip(host.pod.as_ref()) else {
        return one(None);
    };
    match pod.ca_key {
        CaKeyState::Absent | CaKeyState::Matches => one(None),
        CaKeyState::Unknown => Err(NotMade::unknown(format!("{ca_key} or its certificate cannot be read"))),
        CaKeyState::Differs => one(Some(Problem::new(
            "kubeadm can renew etcd's certificates",
            format!("{ca_key} is not the key of the first CA in {ca_cert}, so `kubeadm upgrade` fails"),
        ))),
    }
}

fn manifest_unchanged(input: &Input<'_>, member: &SurveyedMember<'_>) -> Judged {
    let before = baseline::known(input, member)?;
    let pod = host(member)?.pod.as_ref().ok_or_else(|| NotMade::unknown("its manifest was not observed"))?;
    let (then, now) =
        before.unit_sha256.zip(pod.sha256).ok_or_else(|| NotMade::unknown("its manifest cannot be read"))?;
    one((then != now).then(|| {
        let declared = format!("{} as of {} (sha256 {})", pod.manifest, before.seen_at.whole_second(), then.short());
        let container = member.facts().and_then(|facts| facts.container.as_ref());
        let image = container.map(|container| format!(", image {}", container.image)).unwrap_or_default();
        let cause = match member.host().is_some_and(is_stacked) {
            true => "if kubeadm rewrote it, make etcd.local in the ConfigMap kubeadm-config match the spec",
            false => "find out what changed it",
        };
        Problem::new(declared, format!("the manifest has changed (sha256 {}{image})", now.short()))
            .fix(fix!("{cause}; ", baseline::REVERT_OR_ACCEPT_HINT()))
    }))
}
