//! Does what quorate suggests, and nothing else, until it says that the cluster is healthy and matches the spec.
//!
//! The cures of `status` are data. The fix of a refusal is a sentence, so it is followed only where it has the words that are
//! listed here. Any other fails the walk, and is either useless advice or a new entry for that list.

use std::time::SystemTime;

use serde_json::Value;

use crate::hosts::Slot;
use crate::spec::{Presence, Spec, Stray, Tls, VERSIONS, member_block};
use crate::walk::Walk;
use crate::{Checked, FailureKind, shell};

const MAX_COMMANDS_PER_FAULT: usize = 3;

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

impl Walk<'_> {
    pub fn follow_advice(&mut self) -> Checked {
        // Edits that are not applied yet count as one more fault.
        let allowed = MAX_COMMANDS_PER_FAULT * (self.faults + 1);
        let commands_before = self.counts.changes;
        // Some rounds only edit the spec.
        for _ in 0..3 * allowed {
            if self.counts.changes - commands_before > allowed {
                break;
            }
            if self.follow_once()? {
                self.faults = 0;
                return Ok(());
            }
        }
        Err(FailureKind::UselessAdvice
            .because(format!("{allowed} commands do not lead to a healthy cluster without changes")))
    }

    /// Returns whether nothing is left to do.
    fn follow_once(&mut self) -> Checked<bool> {
        let status = self.quorate.run(&["status", "-json"])?;
        let report = status.json();
        let cure = items(&report["status"]["causes"][0]["cures"]).next();
        let is_plain_apply = |step: &Value| step["args"] == serde_json::json!(["apply"]);
        if let Some(cure) = cure.filter(|cure| !items(&cure["steps"]).all(is_plain_apply)) {
            return self.take_cure(cure).map(|()| false);
        }
        let plan = self.quorate.run(&["plan", "-json", "-detailed-exitcode"])?;
        match plan.status {
            Some(0) if status.succeeded() => return self.check_claims().map(|()| true),
            // A member that has just started takes a moment.
            Some(0) => std::thread::sleep(std::time::Duration::from_secs(3)),
            Some(2) if plan.json()["changes"] == true => drop(self.change(&["apply"], None)?),
            Some(2) => self.follow_fixes(items(&plan.json()["plan"]["warnings"]))?,
            _ if cure.is_some() => {
                return Err(FailureKind::UselessAdvice.because("the suggested apply is refused".to_owned()));
            }
            _ => self.follow_refusal(&plan.json())?,
        }
        Ok(false)
    }

    /// A cure that begins with a command has been planned, unless that needs a backup. After another step, the command may
    /// still be refused for what the spec declares.
    fn take_cure(&mut self, cure: &Value) -> Checked {
        let mut newest: Option<(SystemTime, String)> = None;
        for step in items(&cure["steps"]) {
            self.quorate.record(&format!("# advice: {}", text(&step["text"])))?;
            match text(&step["type"]) {
                // The team picks the newest backup from the list.
                "command" if step["args"] == serde_json::json!(["backup", "list"]) => newest = self.backups()?.pop(),
                "command" => {
                    let mut args: Vec<&str> = items(&step["args"]).map(text).collect();
                    if let (["restore", backup @ "BACKUP"], Some((_, id))) = (args.as_mut_slice(), &newest) {
                        *backup = id;
                    }
                    let ran = self.change(&args, None)?;
                    if !ran.succeeded() && ran.says("Refused") {
                        if *step == cure["steps"][0] && args[0] != "restore" {
                            return Err(cannot_follow(step));
                        }
                        let options = args.iter().copied().filter(|arg| arg.starts_with("-replace"));
                        let plan =
                            self.quorate.run(&["plan", "-json"].into_iter().chain(options).collect::<Vec<_>>())?;
                        // Only `apply` has a refusal that `plan` repeats as data.
                        return if args[0] == "apply" {
                            self.follow_refusal(&plan.json())
                        } else if ran.says("declare the previous CA") {
                            self.declare_previous_ca()
                        } else if ran.says("`certificates` block with") {
                            self.declare(Spec { tls: Some(Tls::Optional), ..self.spec.clone() })
                        } else {
                            Err(cannot_follow(step))
                        };
                    }
                }
                "edit" => self.take_edit(step)?,
                _ if text(&step["text"]).contains("declare the previous CA") => return self.declare_previous_ca(),
                // The fault that made a command fail may have been a passing one, so the team tries again.
                _ if text(&step["text"]).contains("what made the last attempt fail") => {}
                _ if step["action"] == "meet-precondition" => return self.follow_fixes([step].into_iter()),
                _ => self.act_on_hosts(step)?,
            }
        }
        Ok(())
    }

    fn declare_previous_ca(&mut self) -> Checked {
        self.declare(Spec { ca: 1 - self.spec.ca, trusts_other_ca: false, ..self.spec.clone() })
    }

    fn take_edit(&mut self, step: &Value) -> Checked {
        let attributes = &step["attributes"];
        let by_address = self.client.hosts.find_address(&attributes.to_string());
        let slot = Slot::named(text(&step["member"])).or(by_address.map(|(slot, _)| slot));
        let mut spec = self.spec.clone();
        match (text(&step["edit"]), slot) {
            ("add-member", Some(slot)) if Slot::named(text(&step["member"])).is_none() => {
                let values = attributes
                    .as_object()
                    .into_iter()
                    .flatten()
                    .map(|(name, value)| (name.as_str(), text(value).to_owned()));
                spec.strays.retain(|stray| stray.slot != slot);
                spec.strays.push(Stray { slot, block: member_block(text(&step["member"]), values) });
            }
            ("add-member" | "set-state" | "set-address", Some(slot)) => {
                let member = spec.member(slot);
                member.presence = if attributes["state"] == "absent" { Presence::Absent } else { Presence::Present };
                member.is_moved = by_address.map_or(member.is_moved, |(_, is_second)| is_second);
            }
            ("set-version", _) => {
                spec.version = version_in(text(&attributes["version"])).ok_or_else(|| cannot_follow(step))?
            }
            _ => return Err(cannot_follow(step)),
        }
        self.declare(spec)
    }

    fn act_on_hosts(&mut self, step: &Value) -> Checked {
        let hosts = self.client.hosts;
        if step["action"] == "repair-network" && hosts.repair_links() {
            // TCP may wait for a minute before it sends a lost packet again.
            let _ = shell::retry(60, || self.checker().is_healthy());
            return Ok(());
        }
        for slot in items(&step["members"]).filter_map(|name| Slot::named(text(name))) {
            match (step["command"].as_str(), text(&step["action"])) {
                (Some(command), _) => drop(hosts.run(slot, command)?),
                (None, "stop") => hosts.kill(slot)?,
                (None, "start" | "restart") => hosts.kill(slot).and_then(|()| hosts.start_member(slot))?,
                (None, "wait") => {}
                _ => return Err(cannot_follow(step)),
            }
        }
        // Nothing waits for the member after an action on its host.
        let _ = shell::retry(10, || self.checker().is_healthy());
        Ok(())
    }

    fn follow_refusal(&mut self, answer: &Value) -> Checked {
        self.follow_fixes(items(&answer["refusals"]).chain(items(&answer["diagnostics"])))
    }

    fn follow_fixes<'v>(&mut self, findings: impl Iterator<Item = &'v Value>) -> Checked {
        let findings: Vec<&Value> = findings.collect();
        for finding in &findings {
            if self.follow_fix(finding)? {
                self.quorate.record(&format!("# advice: {finding}"))?;
                return Ok(());
            }
        }
        Err(FailureKind::UselessAdvice
            .because(format!("no fix can be followed: {}", serde_json::to_string(&findings)?)))
    }

    /// Returns whether the finding has a fix that changes something.
    fn follow_fix(&mut self, finding: &Value) -> Checked<bool> {
        let said = [&finding["fix"], &finding["text"], &finding["help"]].map(text).concat();
        let mut spec = self.spec.clone();
        if said.contains("apply -refresh-only") && self.has_bypassed_state {
            return self.accept_changes().map(|()| true);
        } else if said.contains("the members and the CA in separate applies") {
            self.declare_previous_ca()?;
            self.change(&["apply"], None)?;
        } else if said.contains("add it to `trust`") {
            spec.trusts_other_ca = true;
        } else if said.contains("users = \"frozen\"") {
            spec.are_users_frozen = true;
        } else if said.contains("Remove client-cert-auth from `settings`") {
            spec.has_lenient_clients = false;
        } else if said.contains("`certificates` block with") && spec.tls.is_none() {
            spec.tls = Some(Tls::Optional);
        } else if said.contains("declare 3.4.32 or a newer patch") {
            // The fixtures have no such patch, so the team stays on 3.5.
            spec.version = 1;
        } else if finding["rule"] == "shared-client-port" && said.contains("declare version") {
            spec.version = spec.version.max(1);
        } else if let Some(version) = version_in(&said)
            && said.contains("declare")
        {
            spec.version = version;
        }
        if spec != self.spec {
            self.declare(spec)?;
            return Ok(true);
        }
        Ok(false)
    }
}

fn version_in(said: &str) -> Option<usize> {
    let mentioned = VERSIONS.iter().enumerate().filter_map(|(index, version)| Some((said.find(version)?, index)));
    mentioned.min().map(|(_, index)| index)
}

fn cannot_follow(step: &Value) -> crate::Failure {
    FailureKind::UselessAdvice
        .because(format!("this is refused, or nothing in the walk should need it: {}", text(&step["text"])))
}
