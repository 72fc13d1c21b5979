//! What a user can do about a cause: commands, edits of the spec, and actions on hosts.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::erased::CollectMap as _;
use crate::units::{Fix, HostAction, Invocation, MemberName, SpecEdit, fix, quorate};

/// Steps to take in order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Cure {
    /// The condition under which it applies, which only the user can judge.
    pub when: Option<String>,
    pub steps: Vec<CureStep>,
    /// What may be lost.
    pub risk: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct CureStep {
    #[serde(flatten)]
    pub action: CureAction,
    /// The step for people. A command in it has the options that select the spec.
    pub text: Fix,
    /// The command line in `text`, if there is one to paste: on this machine for a `command`, and on each member's host
    /// for a `host` step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// The options that the user must add to `command`, because they may be secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// What a command is for, if its name does not say. `text` ends with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purpose: Option<String>,
    #[serde(skip)]
    pub repair: Option<RepairCommand>,
}

/// A command that is planned before it is suggested. The others only read, or depend on a backup or a journal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RepairCommand {
    Apply { replace: Vec<MemberName> },
    Recover { from: Option<MemberName>, lost: Vec<MemberName> },
    Compact,
    CorrectVoters,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub(crate) enum CureAction {
    /// Run quorate with these arguments, and the options that select the spec.
    Command { args: Vec<String> },
    /// Edit the spec.
    Edit {
        edit: SpecEdit,
        /// The label of the `member` block, if the edit is in one.
        member: Option<MemberName>,
        /// The values to set, as far as they are known.
        attributes: BTreeMap<String, String>,
    },
    /// Do something on the hosts of these members.
    Host { action: HostAction, members: Vec<MemberName> },
}

impl Cure {
    pub fn of(steps: impl IntoIterator<Item = CureStep>) -> Self {
        Self { when: None, steps: steps.into_iter().collect(), risk: None }
    }

    pub fn when(self, condition: impl Into<String>) -> Self {
        Self { when: Some(condition.into()), ..self }
    }

    pub fn risk(self, risk: impl Into<String>) -> Self {
        Self { risk: Some(risk.into()), ..self }
    }

    /// The user has to choose the directory.
    pub fn move_data(members: &[MemberName]) -> Self {
        let edit = |name| {
            let text = format!("set data_dir of {name} to a new directory on that disk");
            CureStep::edit(SpecEdit::SetDataDir, Some(name), &[], text)
        };
        Self::of(members.iter().map(edit).chain([CureStep::apply([])]))
    }

    pub fn removes_members(&self) -> bool {
        self.steps.iter().any(|step| matches!(step.action, CureAction::Edit { edit: SpecEdit::SetState, .. }))
    }

    pub fn fix(&self) -> Fix {
        let mut fix = self.when.as_ref().map(|when| fix!("{when}, ")).unwrap_or_default();
        fix.push(Fix::join(self.steps.iter().map(|step| &step.text), ", then "));
        fix.push(".");
        if let Some(risk) = &self.risk {
            fix.push(format!(" {risk}"));
        }
        fix.capitalized()
    }
}

impl CureStep {
    pub fn command(command: Invocation) -> Self {
        let text = fix!("run ", command.clone());
        let step = Self::new(CureAction::Command { args: command.args }, text);
        Self { command: Some(command.line), note: command.note, ..step }
    }

    pub fn repair(repair: RepairCommand) -> Self {
        let command = match &repair {
            RepairCommand::Apply { replace } => quorate!("apply").replacing(replace),
            RepairCommand::Recover { from: Some(from), lost } => quorate!("recover", "-from={from}").with_lost(lost),
            RepairCommand::Recover { from: None, lost } => quorate!("recover").with_lost(lost),
            RepairCommand::Compact => quorate!("defrag", "-compact"),
            RepairCommand::CorrectVoters => quorate!("restart", "-correct-voters"),
        };
        Self { repair: Some(repair), ..Self::command(command) }
    }

    pub fn for_purpose(self, purpose: &str) -> Self {
        Self { text: fix!(self.text, " {purpose}"), purpose: Some(purpose.to_owned()), ..self }
    }

    /// `apply`, which also replaces these members.
    pub fn apply<'a>(replace: impl IntoIterator<Item = &'a MemberName>) -> Self {
        Self::repair(RepairCommand::Apply { replace: replace.into_iter().cloned().collect() })
    }

    pub fn recover<'a>(lost: impl IntoIterator<Item = &'a MemberName>) -> Self {
        Self::repair(RepairCommand::Recover { from: None, lost: lost.into_iter().cloned().collect() })
    }

    fn new(action: CureAction, text: impl Into<Fix>) -> Self {
        Self { action, text: text.into(), command: None, note: None, purpose: None, repair: None }
    }

    pub fn on_hosts<'a>(
        action: HostAction,
        members: impl IntoIterator<Item = &'a MemberName>,
        text: impl Into<Fix>,
    ) -> Self {
        Self::new(CureAction::Host { action, members: members.into_iter().cloned().collect() }, text)
    }

    pub fn precondition<'a>(members: impl IntoIterator<Item = &'a MemberName>, fix: Fix) -> Self {
        Self::on_hosts(HostAction::MeetPrecondition, BTreeSet::from_iter(members), fix)
    }

    pub fn set_absent(member: &MemberName) -> Self {
        Self::edit(
            SpecEdit::SetState,
            Some(member),
            &[("state", "absent")],
            format!("set state = \"absent\" for {member}"),
        )
    }

    pub fn edit(edit: SpecEdit, member: Option<&MemberName>, attributes: &[(&str, &str)], text: String) -> Self {
        let attributes = attributes.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect_map();
        Self::new(CureAction::Edit { edit, member: member.cloned(), attributes }, text)
    }

    /// Declares options, and the policy that lets `apply` change them if the spec lacks that.
    pub fn settings(cluster: &crate::spec::model::Cluster, options: &[(&str, &str)]) -> Self {
        let is_kept = cluster.rollout.settings == crate::spec::model::SettingsPolicy::Keep;
        let policy = if is_kept { ", and settings = \"rewrite\" in the `rollout` block" } else { "" };
        Self::edit(SpecEdit::SetSettings, None, options, format!("set {} in `settings`{policy}", assignments(options)))
    }
}

/// `a = "1" and b = "2"`.
pub(super) fn assignments(attributes: &[(&str, &str)]) -> String {
    let each: Vec<String> = attributes.iter().map(|(name, value)| format!("{name} = {value:?}")).collect();
    crate::units::listed(each.iter())
}
