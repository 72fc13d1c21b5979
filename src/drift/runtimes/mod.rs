//! The drift checks that only one runtime has.

mod process;
mod static_pod;
mod systemd;

use crate::drift::manual::ManualChanges;
use crate::drift::{Check, Input};
use crate::facts::survey::SurveyedMember;
use crate::health::Judged;
use crate::spec::model::Runtime;

/// The results for one member, in the order in which they are reported.
pub(super) fn checks(input: &Input<'_>, member: &SurveyedMember<'_>, manual: &ManualChanges) -> Vec<(Check, Judged)> {
    match &input.cluster.runtime_of(&member.view.name) {
        Runtime::Systemd(systemd) => systemd::checks(systemd, member, manual),
        Runtime::Process(_) => process::checks(member),
        Runtime::StaticPod(_) => static_pod::checks(member, manual),
        Runtime::StatefulSet(_) => vec![
            (Check::PodReady, crate::health::pods::ready(member)),
            (Check::PodTemplate, crate::health::pods::template_kept(input.cluster, member)),
        ],
        Runtime::External(_) => Vec::new(),
        Runtime::Container(container) => {
            container.as_systemd().map(|systemd| systemd::checks(&systemd, member, manual)).unwrap_or_default()
        }
    }
}
