//! A problem that `doctor` has measured, and its form in JSON.

use serde::Serialize;

use crate::health::catalogue::{DoctorCheck, DoctorSeverity};
use crate::health::causes::Cure;
use crate::units::{MemberName, Problem};

#[derive(Debug, Clone, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(with = "DoctorFindingJson"))]
#[serde(into = "DoctorFindingJson")]
pub(crate) struct DoctorFinding {
    /// Its subject is the summary, and it has observed the measurement.
    pub problem: Problem<DoctorCheck>,
    /// That of the check, unless the measurement or the spec raises it.
    pub severity: DoctorSeverity,
    /// The members at fault. Empty for the whole cluster.
    pub members: Vec<MemberName>,
    /// In place of the problem's fixes, because a program can follow them.
    pub cures: Vec<Cure>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "DoctorFinding"))]
struct DoctorFindingJson {
    check: DoctorCheck,
    severity: DoctorSeverity,
    /// The members at fault. Empty for the whole cluster.
    members: Vec<MemberName>,
    summary: String,
    measured: String,
    threshold: String,
    cures: Vec<Cure>,
}

impl From<DoctorFinding> for DoctorFindingJson {
    fn from(DoctorFinding { problem, severity, members, cures }: DoctorFinding) -> Self {
        let Problem { rule: check, subject: summary, observed: measured, expected: threshold, .. } = problem;
        Self { check, severity, members, summary, measured, threshold, cures }
    }
}
