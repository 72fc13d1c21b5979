//! What quorate cannot see is neither fine nor broken.

use super::*;
use crate::facts::inventory::{Dial, DialOutcome, FailureKind};

const NAMES: [&str; 3] = ["m1", "m2", "m3"];

impl Situation {
    /// The member runs, but the request fails in this way.
    pub(crate) fn hidden(self, member: &str, kind: FailureKind) -> Self {
        let mut situation = self.silent(member);
        situation.view(member).failure.kind = kind;
        situation
    }

    pub(crate) fn denying_login(self, member: &str) -> Self {
        let mut situation = self.unreachable(member);
        situation.view(member).failure.kind = FailureKind::HostDenied;
        situation
    }

    pub(super) fn dialed(self, from: &str, to: &str, outcome: DialOutcome) -> Self {
        let dial = Dial { to: to.parse().unwrap(), url: format!("http://{to}:2380"), outcome };
        self.host(from, |host| host.vitals.dials.push(dial))
    }
}

#[test]
fn no_problem_of_access_leads_to_a_restart_a_replacement_or_a_recovery() {
    let denied = FailureKind::Denied { error: "denied".to_owned() };
    for (failure, kind) in [
        (FailureKind::Tunnel, Kind::ForwardingRefused),
        (FailureKind::Tls, Kind::HandshakeFailed),
        (FailureKind::FileMissing, Kind::ClientFilesUnusable),
        (denied, Kind::LoginDenied),
    ] {
        for count in 1..=3 {
            let situation = NAMES[..count].iter().fold(cluster(), |all, name| all.hidden(name, failure.clone()));
            let status = assert_causes(&situation, &[(kind, "GrantAccess")]);
            let mut refusals = situation.to("3.6.18").plan().unwrap_err();
            advise_refusals(&status.causes, &mut refusals);
            let text = format!("{}{refusals:?}", status_text(&status, Style::plain(100)));
            for harmful in ["restart", "-replace", "recover", "0 of 3", "lost quorum", "degraded"] {
                assert!(!text.contains(harmful), "{harmful}: {text}");
            }
        }
    }
}

#[test]
fn a_host_that_denies_the_login_is_not_lost() {
    let situation = cluster().without_leader().denying_login("m1").denying_login("m2");
    let causes = status(&situation).causes;
    assert_eq!(Vec::from_iter(causes.iter().map(cures)), ["MakeReachable"]);
}

#[test]
fn a_jump_host_that_hides_all_hosts_is_one_cause() {
    let situation = NAMES.iter().fold(cluster(), |all, name| all.denying_login(name));
    let causes = status(&situation).causes;
    assert_eq!(Vec::from_iter(causes.iter().map(cures)), ["MakeReachable"]);
}

#[test]
fn an_ssh_timeout_is_judged_by_what_the_other_hosts_reach() {
    let timed_out = || cluster().metrics("m2", |_| ()).unreachable("m1");
    let reached = timed_out().dialed("m2", "m1", DialOutcome::Reached);
    assert_causes(&reached, &[(Kind::HostInaccessible, "MakeReachable")]);
    // The metrics still show a connection to a host that has lost its power.
    let gone = timed_out().dialed("m2", "m1", DialOutcome::TimedOut);
    assert_causes(&gone, &[(Kind::HostUnreachable, "MakeReachable | SetAddress, apply -replace=m1 | SetState, apply")]);
}

#[test]
fn the_word_of_the_leader_is_reported() {
    let situation = cluster().hidden("m1", FailureKind::Tunnel).with_progress(|_| ());
    let status = assert_causes(&situation, &[(Kind::ForwardingRefused, "GrantAccess")]);
    assert_eq!(status.causes[0].evidence[0], "the leader reports that m1 is connected and up to date");
}
