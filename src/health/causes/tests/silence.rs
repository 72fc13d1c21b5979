//! Members that run but do not respond, and links that drop packets.

use super::*;
use crate::facts::inventory::{DialOutcome, Limit, RecentLog};
use crate::knowledge::Stall;
use crate::pki::{Certificate, new_ca};

impl Situation {
    fn logging(self, member: &str, stall: Stall) -> Self {
        let log = RecentLog { stall: Some((stall, "the message".to_owned())), usual_warning: None };
        self.host(member, |host| host.vitals.log = Some(log))
    }
}

#[test]
fn each_limit_of_a_host_is_a_cause() {
    let frozen = Limit::Frozen { file: "/sys/fs/cgroup/a b/cgroup.freeze".to_owned(), thawed: "0".to_owned() };
    for (limit, kind, cure, text) in [
        (frozen, Kind::Suspended, "Continue", "echo 0 > '/sys/fs/cgroup/a b/cgroup.freeze'"),
        (Limit::Traced { by: 42 }, Kind::Suspended, "Continue", "process 42"),
        (Limit::OpenFiles { max: 1024 }, Kind::TooManyFiles, "RaiseLimit", "LimitNOFILE=65536"),
        (Limit::Tasks { max: 9 }, Kind::TooManyThreads, "RaiseLimit", "set-property etcd.service TasksMax=infinity"),
        (Limit::Memory { max: Bytes::mebi(64) }, Kind::OutOfMemory, "RaiseLimit", "MemoryHigh=infinity"),
        (Limit::Cpu { percent: 1 }, Kind::CpuThrottled, "RaiseLimit", "CPUQuota="),
        (Limit::DiskWait, Kind::DiskStalled, "RepairDisk", "/var/lib/etcd"),
    ] {
        // Its backlog of connections is full, and it complains about its peers.
        let stuck =
            cluster().silent("m1").dialed("m2", "m1", DialOutcome::TimedOut).logging("m1", Stall::NameUnresolved);
        let status = assert_causes(&stuck.host("m1", |host| host.vitals.limits = vec![limit]), &[(kind, cure)]);
        assert!(status.causes[0].fix().to_string().contains(text), "{}", status.causes[0].fix().to_string());
    }
}

#[test]
fn each_repeated_warning_is_a_cause() {
    let prober =
        |error: &str| format!(r#"{{"level":"warn","msg":"prober detected unhealthy status","error":"{error}"}}"#);
    for (line, kind, cure) in [
        ("db file is flocked by another process, or taking too long".to_owned(), Kind::DatabaseLocked, "ReleaseLock"),
        ("http: Accept error: accept4: too many open files".to_owned(), Kind::TooManyFiles, "RaiseLimit"),
        (
            "E | rafthttp: request sent was ignored (cluster ID mismatch".to_owned(),
            Kind::ForeignData,
            "Stop, apply -replace=m1 | SetState, apply",
        ),
        (prober("http: server gave HTTP response to HTTPS client"), Kind::PeerSchemeDiffers, "FixOptions"),
        (prober("remote error: tls: bad certificate"), Kind::PeerCertificateRejected, "FixCertificates"),
        (prober("dial tcp: lookup m2 on 10.0.0.1:53: no such host"), Kind::NameUnresolved, "RepairNetwork"),
        ("slow fdatasync".to_owned(), Kind::DiskStalled, "RepairDisk"),
        ("receiving database snapshot".to_owned(), Kind::CatchingUp, "Wait"),
    ] {
        let (stall, _) = KNOWLEDGE.stall(&[line, prober("connection refused")]).unwrap();
        assert_causes(&cluster().silent("m1").logging("m1", stall), &[(kind, cure)]);
    }
    assert_eq!(KNOWLEDGE.stall(&["rejected connection from a scanner: tls: bad certificate".to_owned()]), None);
}

#[test]
fn a_member_that_follows_the_leader_is_not_restarted() {
    let situation = cluster().silent("m1").with_progress(|_| ());
    assert_causes(&situation, &[(Kind::ClientPortBlocked, "RepairNetwork")]);
}

#[test]
fn a_start_that_timed_out_is_explained_by_its_log() {
    let timed_out = cluster().crashing("m1", Crash::StartTimedOut).logging("m1", Stall::DatabaseLocked);
    assert_causes(&timed_out, &[(Kind::DatabaseLocked, "ReleaseLock, apply")]);
    let waited = cluster().without_leader().crashing("m1", Crash::StartTimedOut).crashing("m2", Crash::StartTimedOut);
    assert_causes(&waited, &[(Kind::StartTimedOut, "apply")]);
}

#[test]
fn a_dropped_link_shows_only_in_the_dials() {
    let connected = || cluster().metrics("m1", |_| ()).metrics("m3", |_| ());
    let dropped = connected().dialed("m1", "m3", DialOutcome::TimedOut);
    let status = assert_causes(&dropped, &[(Kind::LinkBroken, "RepairNetwork")]);
    assert_eq!(status.causes[0].evidence, ["m1 cannot connect to m3 at http://m3:2380: no response"]);
    assert_eq!(status.quorum.unwrap().may_fail, Some(0));
    dropped.clone().to("3.6.18").refused("peer-links");
    // One URL that works is enough.
    assert_causes(&dropped.dialed("m1", "m3", DialOutcome::Reached), &[]);
    let isolated =
        cluster().silent("m3").dialed("m3", "m1", DialOutcome::TimedOut).dialed("m3", "m2", DialOutcome::TimedOut);
    assert_causes(&isolated, &[(Kind::LinkBroken, "RepairNetwork")]);
    let untried = assert_causes(&connected().dialed("m1", "m3", DialOutcome::NotTried), &[]);
    assert_eq!(Vec::from_iter(untried.unknown.iter().map(|result| result.check.name())), ["peer-links"]);
}

#[test]
fn the_member_that_disagrees_with_most_about_a_ca_is_blamed() {
    let ca = |name| Certificate::all_in(&new_ca(name, std::time::Duration::from_secs(60), NOW).unwrap().certificate);
    let ours = ca("ours");
    let theirs = ca("theirs");
    let secured = ["m1", "m2", "m3"].into_iter().fold(cluster(), |situation, name| {
        let files = ["peer-cert-file", "peer-trusted-ca-file"].map(|option| certificate(option, &[]));
        let files = files.map(|file| crate::facts::inventory::CertificateFacts { ip_addresses: Vec::new(), ..file });
        situation
            .facts(name, |facts| facts.certificates = files.to_vec())
            .host(name, |host| (host.vitals.peer_chain, host.vitals.peer_authorities) = (ours.clone(), ours.clone()))
    });
    let secured = secured.every_etcd(|etcd| {
        etcd.members.iter_mut().for_each(|entry| entry.peer_urls[0] = entry.peer_urls[0].replace("http:", "https:"));
    });
    assert_replaced_ca_is_cured(&secured, &theirs);
    let untrusted = secured.clone().host("m3", |host| host.vitals.peer_chain = theirs.clone());
    let distrustful = secured.host("m3", |host| host.vitals.peer_authorities = theirs.clone());
    let at_next_start = super::status(&distrustful).wrong;
    assert_eq!(Vec::from_iter(at_next_start.iter().map(|finding| finding.rule.name())), ["ca-at-next-start"]);
    for (situation, text) in
        [(untrusted, "a CA that the others trust"), (distrustful, "add the CA of the other members")]
    {
        // The running members have loaded other files.
        assert!(super::status(&situation).causes.is_empty());
        let status = assert_causes(&situation.silent("m3"), &[(Kind::CertificateMismatch, "FixCertificates")]);
        assert_eq!(status.causes[0].members, ["m3".parse().unwrap()]);
        assert!(status.causes[0].fix().to_string().contains(text), "{}", status.causes[0].fix().to_string());
    }
}

fn assert_replaced_ca_is_cured(secured: &Situation, other_ca: &[Certificate]) {
    let all = ["m1", "m2", "m3"];
    let rejected_by = |outdated: &[&str]| {
        all.into_iter().fold(secured.clone(), |situation, member| {
            situation.host(member, |host| {
                host.vitals.peer_identity = Some(Default::default());
                host.vitals.has_loaded_peer_authorities = !outdated.contains(&member);
                host.vitals.rejected_by = outdated.iter().filter(|peer| **peer != member).map(|it| name(it)).collect();
            })
        })
    };
    for outdated in [&all[..], &all[2..]] {
        let status = assert_causes(&rejected_by(outdated), &[(Kind::CaNotLoaded, "Restart | FixCertificates")]);
        let CureAction::Host { members, .. } = &status.causes[0].cures[0].steps[0].action else { panic!() };
        assert_eq!(*members, Vec::from_iter(outdated.iter().map(|it| name(it))));
    }
    // A restart would cut off the host that has other files.
    let one_left_out = rejected_by(&all).host("m3", |host| host.vitals.peer_authorities = other_ca.to_vec());
    assert!(super::status(&one_left_out).causes.is_empty());
}
