//! What a user can do about a cause: commands, edits of the spec, and actions on hosts.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::units::{MemberName, shell_words};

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
    pub text: String,
    /// The command line in `text`, if there is one to paste: on this machine for a `command`, and on each member's host
    /// for a `host` step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// The options that the user must add to `command`, because they may be secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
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

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum SpecEdit {
    AddMember,
    /// Change a member's `address`, and the URLs that contain it.
    SetAddress,
    SetState,
    SetSettings,
    SetVersion,
    AddCertificates,
    SetIdentity,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum HostAction {
    MakeReachable,
    /// Let quorate query a member. That may take a change of the spec or of sshd.
    GrantAccess,
    Start,
    Stop,
    Restart,
    Continue,
    MountDisk,
    FreeDiskSpace,
    RepairDisk,
    SpeedUp,
    RaiseLimit,
    FreePort,
    ReleaseLock,
    Wait,
    RestoreAddress,
    FixPermissions,
    FixCertificates,
    FixOptions,
    ReadLog,
    RepairNetwork,
    SetClock,
    ReduceWrites,
    DisarmAlarm,
    Promote,
    /// Make the change with the tool that runs an external cluster.
    UseOwnTool,
    /// Remove what another cluster has left on the host.
    RemoveMember,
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

    /// The cure in sentences, with its commands marked as in every hint.
    pub fn hint(&self) -> String {
        let steps: Vec<&str> = self.steps.iter().map(|step| step.text.as_str()).collect();
        let when = self.when.as_ref().map(|when| format!("{when}, ")).unwrap_or_default();
        let mut text = format!("{when}{}.", steps.join(", then "));
        if let Some(first) = text.get_mut(..1) {
            first.make_ascii_uppercase();
        }
        [text].into_iter().chain(self.risk.clone()).collect::<Vec<_>>().join(" ")
    }
}

impl CureStep {
    pub fn command(words: &[&str]) -> Self {
        Self::with_members(words, "", [])
    }

    /// `apply`, which also replaces these members.
    pub fn apply<'a>(replace: impl IntoIterator<Item = &'a MemberName>) -> Self {
        Self::with_members(&["apply"], "-replace", replace)
    }

    pub fn recover<'a>(lost: impl IntoIterator<Item = &'a MemberName>) -> Self {
        Self::with_members(&["recover"], "-lost", lost)
    }

    fn with_members<'a>(words: &[&str], option: &str, members: impl IntoIterator<Item = &'a MemberName>) -> Self {
        let options = members.into_iter().map(|name| format!("{option}={name}"));
        let args: Vec<String> = words.iter().map(|word| (*word).to_owned()).chain(options).collect();
        let line = format!("quorate {}", shell_words(&args));
        let mut step = Self::new(CureAction::Command { args }, String::new());
        step.set_command(line, None);
        step
    }

    fn new(action: CureAction, text: String) -> Self {
        Self { action, text, command: None, note: None }
    }

    /// Sets the line that runs a `command` step.
    pub fn set_command(&mut self, line: String, note: Option<String>) {
        self.text = format!("run `{line}`{}", note.as_ref().map(|note| format!(" {note}")).unwrap_or_default());
        self.command = Some(line);
        self.note = note;
    }

    pub fn on_hosts<'a>(
        action: HostAction,
        members: impl IntoIterator<Item = &'a MemberName>,
        text: impl Into<String>,
    ) -> Self {
        Self::new(CureAction::Host { action, members: members.into_iter().cloned().collect() }, text.into())
    }

    pub fn edit(edit: SpecEdit, member: Option<&MemberName>, attributes: &[(&str, &str)], text: String) -> Self {
        let attributes = attributes.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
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
    crate::spec::listed(each.iter().map(String::as_str))
}
