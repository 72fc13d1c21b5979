//! How a journal entry refers to an operation of its step.

use serde::{Deserialize, Serialize};

use crate::plan::model::{Operation, Plan, StepId};
use crate::units::MemberName;

/// An operation of a step. The plan has its parameters, and the names are for those who read the journal alone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct OperationRef {
    /// Its position among the operations of the step, from 0. Absent for the rollback of the step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index: Option<usize>,
    /// The position of the last operation that is sent to the host together with this one. The host may perform them all
    /// without the controller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub through: Option<usize>,
    /// `operate` in a member's turn, `put-back` for the rollback of one, `membership` in a change of membership, and otherwise
    /// the name of the operation.
    pub effect: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member: Option<MemberName>,
    /// Present for `operate` and `membership`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operation: Option<OperationName>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct OperationName {
    pub r#type: String,
}

impl OperationRef {
    pub(crate) fn new(index: Option<usize>, operation: Operation<'_>) -> Self {
        let (effect, name): (&str, Option<&str>) = match operation {
            Operation::Cluster(operation) => (operation.into(), None),
            Operation::Turn(_, operation) => ("operate", Some(operation.into())),
            Operation::HandOver(..) => ("operate", Some("hand-over")),
            Operation::Hook(..) => ("operate", Some("hook")),
            Operation::RollBack(_) => ("put-back", None),
            Operation::Defragment(_) => ("defragment", None),
            Operation::Membership(_, change) => ("membership", Some(change.into())),
            Operation::TransferLeadership { .. } => ("membership", Some("transfer-leadership")),
            Operation::StartAdded(..) => ("membership", Some("start")),
            Operation::Promote(..) => ("membership", Some("promote")),
            Operation::StopSurvivor(_) => ("membership", Some("stop")),
            Operation::RestartSurvivor(..) => ("membership", Some("restart")),
            Operation::AssembleData(_) => ("assemble-data", None),
            Operation::LayRestored(_) => ("lay-restored", None),
            Operation::ReplaceData(_) => ("replace-data", None),
            Operation::RevertData(_) => ("revert-data", None),
            Operation::ReplaceBinary(_) => ("replace-binary", None),
        };
        Self {
            index,
            through: None,
            effect: effect.to_owned(),
            member: operation.member().cloned(),
            operation: name.map(|name| OperationName { r#type: name.to_owned() }),
        }
    }

    /// Returns `None` if the journal belongs to another plan.
    pub(crate) fn resolve<'p>(&self, plan: &'p Plan, step: StepId) -> Option<Operation<'p>> {
        plan.step(step)?.operation(self.index)
    }

    pub(crate) fn name(&self) -> &str {
        self.operation.as_ref().map_or(&self.effect, |name| &name.r#type)
    }
}
