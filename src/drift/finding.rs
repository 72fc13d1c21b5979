//! A problem that `drift` has found, and its form in JSON.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Check, Severity};
use crate::health::causes::{self, Cause};
use crate::units::{Fix, MemberName, Problem};

/// A difference from the spec, or a health problem.
pub type Finding = Problem<Check>;

impl Finding {
    pub fn severity(&self) -> Severity {
        self.rule.severity()
    }

    pub(crate) fn cause<'c>(&self, causes: &'c [Cause]) -> Option<&'c Cause> {
        let of_all = causes.iter().find(|cause| cause.kind.explains_everything());
        of_all.or_else(|| causes::cause_of(causes, self.rule.symptom()?, self.member.as_ref()))
    }
}

/// A difference from the spec, or a health problem.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct StoredFinding {
    check: Check,
    severity: Severity,
    member: Option<MemberName>,
    /// The option, file or other member that the finding is about, if the check can have several findings. Otherwise
    /// empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    subject: String,
    /// The name of the member's host.
    host: Option<String>,
    /// What is declared or expected.
    declared: String,
    found: String,
    todo: Fix,
    /// How a unit or a manifest has changed, without etcd's options and without secrets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    diff: Vec<String>,
}

impl Serialize for Finding {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let todo = self.joined_fix();
        let Self { rule: check, member, host, subject, expected: declared, observed: found, diff, .. } = self.clone();
        StoredFinding { check, severity: check.severity(), member, subject, host, declared, found, todo, diff }
            .serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Finding {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let StoredFinding { check, member, subject, host, declared, found, todo, diff, .. } =
            StoredFinding::deserialize(deserializer)?;
        Ok(Self { member, host, diff, ..Problem::new(declared, found).about(subject).fix(todo).under(check) })
    }
}

#[cfg(test)]
impl schemars::JsonSchema for Finding {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Finding".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        StoredFinding::json_schema(generator)
    }
}
