//! Drift checks of a static pod's manifest, and of kubeadm's CA.

use crate::drift::Check;
use crate::drift::manual::ManualChanges;
use crate::facts::inventory::CaKeyState;
use crate::facts::kubeadm::KubeadmPaths;
use crate::facts::survey::SurveyedMember;
use crate::health::member::host;
use crate::health::{Judged, NotMade, one};
use crate::units::Problem;

pub(super) fn checks(member: &SurveyedMember<'_>, manual: &ManualChanges) -> Vec<(Check, Judged)> {
    vec![(Check::ManifestUnchanged, manual.definition.clone()), (Check::KubeadmCaKey, kubeadm_ca_key(member))]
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
