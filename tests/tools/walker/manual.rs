//! Follows the changes by hand that the spec says nothing about, until `apply` reverts them or `apply -refresh-only` accepts them.

use std::fmt;

use serde_json::Value;

use crate::client::Client;
use crate::hosts::Slot;
use crate::quorate::Ran;
use crate::spec::Presence;
use crate::steps::Tweak;
use crate::walk::{SECONDS_TO_CONFIRM, Walk};
use crate::{Checked, FailureKind, shell};

const UNIT: &str = "/etc/systemd/system/etcd.service";
const UNIT_LINE: &str = "Nice=1";
const COMPACTION: &str = "--auto-compaction-retention=7";

/// Adds the option wherever the member has its name.
const ENABLE_PROFILING: &str = r#"sed -i -E -e '/^--name=/i --enable-pprof=true' -e '/^ *"--name=/i "--enable-pprof=true" \\' \
    -e '/^ETCD_NAME=/i ETCD_ENABLE_PPROF=true' -e '/^name:/i enable-pprof: true' $files"#;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ManualChange {
    pub slot: Slot,
    pub tweak: Tweak,
}

impl fmt::Display for ManualChange {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "the manual change {:?} of {}", self.tweak, self.slot)
    }
}

impl ManualChange {
    /// Returns whether the layout allows the change, and the member did not have it yet.
    pub fn make(self, client: Client<'_>) -> Checked<bool> {
        let hosts = client.hosts;
        if !Tweak::all(hosts.is_adopted()).contains(&self.tweak) || self.is_on_member(client) {
            return Ok(false);
        }
        let script = match self.tweak {
            Tweak::Profiling => ENABLE_PROFILING.to_owned(),
            Tweak::Compaction => format!("sed -i 's/^--auto-compaction-retention=.*/{COMPACTION}/' $files"),
            Tweak::UnitEdited => format!(r"sed -i '/^\[Service\]/a {UNIT_LINE}' {UNIT} && systemctl daemon-reload"),
            Tweak::UnitDisabled => "systemctl -q disable etcd".to_owned(),
        };
        hosts.run(self.slot, &script)?;
        if !self.is_on_member(client) {
            return Err(FailureKind::Setup.because(format!("{self} has found nothing to edit")));
        }
        if self.tweak.is_option() {
            hosts.kill(self.slot)?;
            hosts.start_member(self.slot)?;
            let _ = shell::retry(SECONDS_TO_CONFIRM, || client.healthy_endpoint(self.slot).ok_or(()));
        }
        Ok(true)
    }

    /// Whether the member's next start would have it.
    fn is_on_disk(self, client: Client<'_>) -> bool {
        let script = match self.tweak {
            Tweak::Profiling => "grep -qi enable.pprof /dev/null $files".to_owned(),
            Tweak::Compaction => format!("grep -qx -e {COMPACTION} $files"),
            Tweak::UnitEdited => format!("grep -qx {UNIT_LINE} {UNIT}"),
            Tweak::UnitDisabled => r#"[ "$(systemctl is-enabled etcd)" = disabled ]"#.to_owned(),
        };
        client.hosts.run(self.slot, &script).is_ok()
    }

    /// Whether the member is healthy, and runs with it.
    fn is_in_effect(self, client: Client<'_>) -> bool {
        client.healthy_endpoint(self.slot).is_some_and(|endpoint| match self.tweak {
            Tweak::Profiling => client.get(&endpoint, "/debug/pprof/cmdline").is_ok(),
            Tweak::Compaction => {
                client.hosts.run(self.slot, &format!("grep -qzx -e {COMPACTION} /proc/$pid/cmdline")).is_ok()
            }
            Tweak::UnitEdited | Tweak::UnitDisabled => self.is_on_disk(client),
        })
    }

    fn is_on_member(self, client: Client<'_>) -> bool {
        self.is_on_disk(client) || self.is_in_effect(client)
    }

    /// Whether only the baseline speaks against it. Any other change differs from the spec, and cannot be accepted.
    fn can_be_accepted(self) -> bool {
        !matches!(self.tweak, Tweak::UnitDisabled)
    }

    /// Returns the check of `drift` that finds it, and the subject of the finding.
    fn finding(self) -> (&'static str, Option<&'static str>) {
        match self.tweak {
            Tweak::Profiling => ("options-unchanged", Some("enable-pprof")),
            Tweak::Compaction => ("options-unchanged", Some("auto-compaction-retention")),
            Tweak::UnitEdited => ("unit-unchanged", None),
            Tweak::UnitDisabled => ("unit-enabled", None),
        }
    }

    fn is_among(self, findings: &[Value]) -> bool {
        let (check, subject) = self.finding();
        let member = self.slot.to_string();
        findings.iter().any(|it| it["check"] == check && it["member"] == member && it["subject"].as_str() == subject)
    }

    fn is_shown_by(self, ran: &Ran) -> bool {
        let (check, subject) = self.finding();
        ran.says(check) && subject.is_none_or(|option| ran.says(option))
    }
}

impl Walk<'_> {
    /// Returns the changes that the declared members must not have unnoticed. A new member may get the options of any other.
    fn unaccepted_changes(&self) -> Vec<ManualChange> {
        let is_followed = |change: &ManualChange| {
            let is_unaccepted_option = change.tweak.is_option() && !self.accepted_tweaks.contains(&change.tweak);
            let is_source = |made: &ManualChange| is_unaccepted_option && made.tweak == change.tweak;
            self.manual_changes.iter().any(|made| made == change || is_source(made))
        };
        let tweaks = Tweak::all(self.client.hosts.is_adopted());
        let present = self.spec.with_presence(Presence::Present).into_iter();
        let possible = present.flat_map(|slot| tweaks.iter().map(move |&tweak| ManualChange { slot, tweak }));
        possible.filter(is_followed).collect()
    }

    /// Returns the changes that `drift` must report now.
    pub fn changes_in_effect(&mut self) -> Vec<ManualChange> {
        let hosts = self.client.hosts;
        let present = self.spec.with_presence(Presence::Present);
        // A member that comes back after its removal gets new files.
        self.manual_changes
            .retain(|change| present.contains(&change.slot) || hosts.running_binary(change.slot).is_some());
        self.unaccepted_changes().into_iter().filter(|change| change.is_in_effect(self.client)).collect()
    }

    /// The state has a new baseline, or that of another time.
    pub fn forget_acceptable_changes(&mut self) {
        let accepted = self.manual_changes.extract_if(.., |change| change.can_be_accepted());
        self.accepted_tweaks.extend(accepted.map(|change| change.tweak));
    }

    /// Returns `None` if `drift` cannot check the cluster.
    fn findings(&self) -> Checked<Option<Vec<Value>>> {
        let drift = self.quorate.run(&["drift", "-json"])?;
        if drift.status == Some(1) {
            return Ok(None);
        }
        Ok(Some(serde_json::from_value(drift.json()["drift"]["findings"].take())?))
    }

    /// `changes` were in effect before `plan` ran.
    pub fn check_reported(&mut self, changes: &[ManualChange], plan: &Ran) -> Checked {
        let Some(first) = changes.first() else { return Ok(()) };
        self.counts.manual_changes += changes.len();
        if plan.succeeded() || plan.says("No changes.") {
            return Err(FailureKind::FalseClaim.because(format!("a plan finds no difference beside {first}")));
        }
        let Some(findings) = self.findings()? else { return Ok(()) };
        match changes.iter().find(|change| !change.is_among(&findings)) {
            Some(change) => Err(FailureKind::FalseClaim.because(format!("drift does not report {change}"))),
            None => Ok(()),
        }
    }

    /// A successful `apply` must have shown each change that it leaves.
    pub fn check_reverted_or_shown(&self, apply: &Ran) -> Checked {
        let is_hidden = |change: &ManualChange| !change.is_shown_by(apply) || apply.says("No changes.");
        match self.unaccepted_changes().into_iter().filter(is_hidden).find(|change| change.is_on_member(self.client)) {
            Some(change) => Err(FailureKind::FalseClaim.because(format!("apply leaves {change} without saying so"))),
            None => Ok(()),
        }
    }

    /// `apply -refresh-only` must accept what can be accepted, and leave the members' processes and files as they are.
    pub fn accept_changes(&mut self) -> Checked {
        let client = self.client;
        let healthy: Vec<Slot> = Slot::all().filter(|slot| client.healthy_endpoint(*slot).is_some()).collect();
        let describe = |slot: &Slot| client.hosts.run(*slot, r#"echo "$pid"; cat $files"#).ok();
        let before: Vec<_> = healthy.iter().map(describe).collect();
        let must_succeed = self.checker().matches_spec().is_ok();
        let changes = self.changes_in_effect();
        let ran = self.quorate.run(&["apply", "-refresh-only", "-auto-approve"])?;
        self.counts.changes += 1;
        if let Some((slot, _)) = healthy.iter().zip(before).find(|(slot, before)| describe(slot) != *before) {
            return Err(FailureKind::FalseClaim.because(format!("-refresh-only has restarted or edited {slot}")));
        }
        if !ran.succeeded() {
            let failure = FailureKind::Crash.because("-refresh-only fails on a cluster that matches the spec");
            return if must_succeed { Err(failure) } else { Ok(()) };
        }
        self.forget_acceptable_changes();
        let findings = self.findings()?.unwrap_or_default();
        match changes.iter().find(|change| change.can_be_accepted() && change.is_among(&findings)) {
            Some(change) => Err(FailureKind::FalseClaim.because(format!("-refresh-only has not accepted {change}"))),
            None => Ok(()),
        }
    }
}
