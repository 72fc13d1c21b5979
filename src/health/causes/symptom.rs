//! Links the findings of checks to the causes that explain them.

use super::{Cause, Symptom};
use crate::units::MemberName;

/// Returns the cause of a symptom of one member, or of the whole cluster.
pub(crate) fn cause_of<'c>(causes: &'c [Cause], symptom: Symptom, member: Option<&MemberName>) -> Option<&'c Cause> {
    let is_at_fault = |cause: &Cause| member.is_some_and(|name| cause.members.contains(name));
    let is_own = |cause: &&Cause| match symptom {
        Symptom::NoQuorum => is_at_fault(cause),
        _ => cause.kind.explains(symptom) && (member.is_none() || is_at_fault(cause)),
    };
    let follows = matches!(symptom, Symptom::NoQuorum | Symptom::Down);
    causes.iter().find(is_own).or_else(|| causes.iter().find(|cause| follows && cause.affects_others))
}
