//! The errors that a session can return.

use crate::backup::BackupError;
use crate::etcd::EtcdError;
use crate::execute::ExecuteError;
use crate::import::Obstacles;
use crate::knowledge::KnowledgeError;
use crate::plan::model::Refusal;
use crate::runtime::RuntimeError;
use crate::spec::Diagnostics;
use crate::state::StateError;
use crate::units::{ClusterName, ConstFix, Fix, Hinted, MemberName, Problem, const_fix, fix, mention, quorate};

#[derive(Debug, thiserror::Error)]
pub enum SessionError {
    #[error("the spec is not valid")]
    Spec(Diagnostics),
    #[error("the plan was refused")]
    Refused(Vec<Refusal>),
    /// A saved plan no longer matches the live cluster.
    #[error("the cluster has changed since the plan was made: {}", .0.join("; "))]
    Stale(Vec<String>),
    /// The spec has no matching cluster, or the choice is ambiguous.
    #[error("{0}")]
    Cluster(Problem),
    #[error(transparent)]
    State(#[from] StateError),
    #[error(transparent)]
    Knowledge(#[from] KnowledgeError),
    /// A custom template is invalid.
    #[error(transparent)]
    Template(RuntimeError),
    #[error(transparent)]
    Execute(#[from] ExecuteError),
    /// No host could be observed.
    #[error("cannot check any host of cluster {cluster}: {why}")]
    NothingSeen { cluster: ClusterName, why: Problem },
    #[error(transparent)]
    Import(#[from] Obstacles),
    #[error("cannot write to the temporary directory: {reason}")]
    Scratch { reason: std::io::Error },
    #[error("{member}: {why}")]
    NotConnected { member: MemberName, why: Problem },
    #[error("cannot query {member}: {why}")]
    NoClient { member: MemberName, why: Problem },
    #[error("the release needed to take or test the backup is not available: {}", .missing.join("; "))]
    NoTools { missing: Vec<String> },
    #[error("the backup failed: {0}")]
    BackupFailed(Problem),
    #[error("interrupted by {signal}; no backup was kept")]
    BackupStopped { signal: String },
    #[error("the run ended without a backup")]
    BackupMissing,
    #[error(transparent)]
    Backup(#[from] BackupError),
    /// The backup to restore has invalid files, or failed its test restore.
    #[error(transparent)]
    NotRestorable(BackupError),
    /// Another run holds a host's lock.
    #[error("{host} is locked by another run ({path}): {holder}")]
    HostLocked { host: String, path: String, holder: String },
    /// Some hosts cannot be locked, or their lock was lost.
    #[error("cannot lock all hosts: {0}")]
    HostsNotLocked(Problem),
    #[error("this is a bug in quorate: a run tried to start without the state lock")]
    NotLocked,
}

impl Hinted for SessionError {
    fn fixes(&self) -> Vec<Fix> {
        match self {
            Self::State(error) => error.fixes(),
            Self::Template(error) => error.fixes(),
            Self::Execute(error) => error.fixes(),
            Self::Import(error) => error.fixes(),
            Self::Backup(error) | Self::NotRestorable(error) => error.fixes(),
            Self::Cluster(why)
            | Self::NothingSeen { why, .. }
            | Self::NotConnected { why, .. }
            | Self::NoClient { why, .. }
            | Self::BackupFailed(why)
            | Self::HostsNotLocked(why) => why.fixes.clone(),
            _ => Vec::new(),
        }
    }
}

impl SessionError {
    /// Returns the message with the error's own fixes, or otherwise with the default one for its kind.
    pub(crate) fn explained(&self) -> Problem {
        self.problem().or_fix(|| self.advice())
    }

    fn advice(&self) -> Fix {
        match self {
            Self::Spec(_) => fix!("fix the spec; run ", quorate!("validate"), " to see all errors"),
            Self::Refused(_) => fix!("resolve each refusal, then plan again"),
            Self::Stale(_) => fix!("create a new plan: ", quorate!("plan", "-out=FILE")),
            Self::Cluster(_) => {
                fix!(
                    "select one of the spec's clusters with -cluster=NAME; status, drift, plan, apply and backup \
                     also take -all, -select=KEY=VALUE or a glob in -cluster"
                )
            }
            // Only a fallback, because state errors carry their own hints.
            Self::State(_) => REPLAN_HINT(),
            Self::Knowledge(_) => {
                fix!(
                    "fix that file in the `modules` directory of the quorate block, or remove it to use the \
                     built-in one"
                )
            }
            Self::Template(error) => runtime_hint(error),
            Self::Execute(error) => execute_hint(error),
            Self::NothingSeen { .. } => {
                fix!("check that `ssh` can reach the hosts with the spec's settings and passwords, then try again")
            }
            Self::Import(_) => {
                fix!(
                    "fix the reported problem, or specify the hosts, the unit (-unit) and the account (-user, \
                     -sudo)"
                )
            }
            Self::Scratch { .. } => fix!("free some disk space there, or set TMPDIR"),
            Self::NotConnected { .. } => {
                fix!("check that `ssh` can reach the host with the spec's settings and passwords, then try again")
            }
            Self::NoClient { .. } => {
                fix!(
                    "check that the member's configuration is readable on its host, or set `client_url` in its \
                     member block"
                )
            }
            Self::NoTools { .. } => fix!("check the `release` blocks, or put the release where one of them points"),
            Self::BackupFailed(_) => {
                fix!("fix the problem that the check reports, then run ", quorate!("backup"), " again")
            }
            Self::BackupStopped { .. } => fix!("run ", quorate!("backup"), " again"),
            Self::Backup(error) => backup_hint(error),
            Self::NotRestorable(error) => restore_hint(error),
            Self::HostLocked { .. } => {
                fix!(
                    "wait for that run to finish, or stop it safely with Ctrl-C; the lock is released when its \
                     connection closes, even after kill -9"
                )
            }
            Self::HostsNotLocked(_) => {
                fix!("check that every host is reachable and its lock can be created, then try again")
            }
            Self::NotLocked => fix!("report the bug, with the command that you ran"),
            Self::BackupMissing => fix!("check the run's journal under runs/ in the state directory, then try again"),
        }
    }
}

fn execute_hint(error: &ExecuteError) -> Fix {
    match error {
        ExecuteError::Runtime(error) => runtime_hint(error),
        ExecuteError::Etcd(error) => etcd_hint(error),
        ExecuteError::State(_) => REPLAN_HINT(),
        ExecuteError::Backup(error) => backup_hint(error),
        ExecuteError::HoldingsUnread { .. } | ExecuteError::DataUnread { .. } | ExecuteError::NoDraft => {
            error.problem().joined_fix()
        }
        ExecuteError::CaChanged => fix!("create a new plan"),
        ExecuteError::Certificate { .. } => before_apply("check the file, the CA and the member's log"),
        ExecuteError::NoPassword { .. } => before_apply("set the user's `password` in the spec"),
        ExecuteError::PeerUnreachable { .. } => {
            before_apply("check the address, the firewall and the peer certificates on both hosts")
        }
        ExecuteError::NoCluster => fix!("plan again when a member responds"),
        ExecuteError::UnknownMember { .. }
        | ExecuteError::NoHosts
        | ExecuteError::NoMembers
        | ExecuteError::NoKeyValues
        | ExecuteError::NotIsolated { .. } => {
            fix!("create a new plan; this one does not match the spec")
        }
        ExecuteError::MayNotStopAll | ExecuteError::Note { .. } => {
            fix!(
                "report this bug: quorate plans this step only for a rollback or a restore, and a marker file \
                 always serializes"
            )
        }
        ExecuteError::NoBackup { .. } => {
            fix!("run ", quorate!("restore", "BACKUP"), ", which plans and executes a restore in one command")
        }
        ExecuteError::NoRelease { .. } => fix!("check the `release` blocks, then create a new plan"),
        ExecuteError::NotSeen { .. } | ExecuteError::HostUnobserved { .. } => {
            fix!("check that the host is reachable, then plan again")
        }
        ExecuteError::OldBinaryGone { .. } => fix!("restore the member's running binary to its path, then plan again"),
        ExecuteError::CannotStop { .. } => {
            fix!("do not stop the member; run ", quorate!("doctor"), " to see what is unhealthy")
        }
        ExecuteError::NoHeir { .. } | ExecuteError::OthersUnwell { .. } => {
            before_apply("make the other members healthy")
        }
        ExecuteError::NoWayBack { .. } => {
            fix!(
                "check the member's log for why the new binary failed; run ",
                quorate!("plan"),
                " to see the remaining work"
            )
        }
        ExecuteError::WayBackNotKnown { .. } => before_apply("check that the other members are reachable"),
        ExecuteError::LeaderNotSeen { .. } | ExecuteError::NoAgreedLeader { .. } => {
            before_apply("find out why the members do not agree on a leader")
        }
        ExecuteError::StillLeads { .. } => before_apply("transfer leadership manually (etcdctl move-leader)"),
        ExecuteError::NoReadding { .. } => fix!("create a new plan; this one has no step to re-add the member"),

        ExecuteError::NotHeldBack { .. } => {
            fix!(
                "check the member's log for why the new binary failed, and fix it; then run ",
                quorate!("apply"),
                " to finish the upgrade"
            )
        }
        ExecuteError::ListUnchanged { .. } => {
            fix!(
                "check that the other members agree on a leader, then run ",
                quorate!("apply"),
                " to recheck the member list and continue"
            )
        }
        ExecuteError::HasLeft { .. } => {
            fix!(
                "check the member's log, then run ",
                quorate!("apply"),
                " or ",
                quorate!("rollback"),
                " to continue from the current state"
            )
        }
        ExecuteError::WouldNotStop { .. } => before_apply("check the member's log for what it is waiting on"),
    }
}

const REPLAN_HINT: ConstFix = const_fix!("run ", quorate!("plan"), " to check the cluster and see the remaining work");

const HOST_HINT: ConstFix = const_fix!(
    "check that the host is up and `ssh` can reach it with the spec's settings and passwords, then try again to continue \
     from the current state"
);

fn before_apply(remedy: &str) -> Fix {
    fix!("{remedy}, then run ", quorate!("apply"), " again")
}

fn runtime_hint(error: &RuntimeError) -> Fix {
    match error {
        RuntimeError::Host(_) => HOST_HINT(),
        RuntimeError::Refused { refusal, .. } => Fix::from(refusal.fix()),
        RuntimeError::Answer { .. } => REPLAN_HINT(),
        RuntimeError::Value { .. } => fix!("fix the value in the spec"),
        RuntimeError::Template { .. } => fix!("fix the template, or remove it to use the built-in one"),
    }
}

fn etcd_hint(error: &EtcdError) -> Fix {
    match error {
        EtcdError::Dial { .. }
        | EtcdError::Tunnel { .. }
        | EtcdError::Deadline { .. }
        | EtcdError::Stalled { .. }
        | EtcdError::Broken { .. } => fix!("check that the member is running, and read its log; then try again"),
        EtcdError::NoQuorum { .. } => fix!("run ", quorate!("plan"), " to see which members are down, and start them"),
        EtcdError::Tls { .. } | EtcdError::Denied { .. } => fix!("check the `client` block of the spec"),
        EtcdError::Sink { .. } => fix!("check that the controller has free disk space, then try again"),
        EtcdError::V2NotServed { .. } | EtcdError::Unsupported { .. } => {
            fix!("check which version the member runs, then plan again")
        }
        EtcdError::TooLarge { .. }
        | EtcdError::Malformed { .. }
        | EtcdError::HttpStatus { .. }
        | EtcdError::Compacted { .. }
        | EtcdError::Refused { .. }
        | EtcdError::Snapshot { .. } => {
            fix!("check that etcd is the service on that address, and read its log; then try again")
        }
    }
}

fn backup_hint(error: &BackupError) -> Fix {
    match error {
        BackupError::Etcd(error) => etcd_hint(error),
        BackupError::Host(_) => HOST_HINT(),
        BackupError::File { .. } => fix!("check that the controller has free disk space and the directory is writable"),
        BackupError::Assembly { .. } => {
            fix!("no member has been stopped; check the etcd log for the cause, then try again")
        }
        BackupError::Damaged { .. } => fix!("use another backup; run ", quorate!("backup", "list"), " to list them"),
        BackupError::AlreadyThere { .. } => fix!("try again; the next backup gets a new name"),
        BackupError::TrialStart { .. } | BackupError::Differs { .. } | BackupError::V2Differs { .. } => {
            fix!(
                "do not continue: take another backup (",
                mention!("backup"),
                "), and find out why this one does not match the live cluster"
            )
        }
        _ => fix!("take another backup (", mention!("backup"), "), and check whether it fails the same way"),
    }
}

/// No member has been stopped yet, so the problem is the backup or this machine.
fn restore_hint(error: &BackupError) -> Fix {
    match error {
        BackupError::Host(_) | BackupError::Etcd(_) => backup_hint(error),
        BackupError::File { .. } => {
            fix!("check that the backup exists, and is complete and readable: ", quorate!("backup", "verify", "ID"))
        }
        BackupError::Tool { .. } => {
            fix!(
                "check that this machine has disk space for the test restore, or choose another backup from ",
                quorate!("backup", "list")
            )
        }
        _ => fix!(
            "choose another backup from ",
            quorate!("backup", "list"),
            ", and check it with ",
            quorate!("backup", "verify", "ID")
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::CommandRule;
    use crate::spec::Diagnostics;

    fn one_of_each() -> Vec<SessionError> {
        let member = || "m1".parse().unwrap();
        let io = || std::io::Error::other("no space left on device");
        let etcd = EtcdError::Dial { endpoint: "m1".to_owned(), reason: "refused".to_owned() };
        vec![
            SessionError::Spec(Diagnostics(Vec::new())),
            SessionError::Refused(Vec::new()),
            SessionError::Stale(vec!["m1: version was 3.1.20, is 3.2.32".to_owned()]),
            SessionError::Cluster("the spec declares no cluster".into()),
            SessionError::State(StateError::Io {
                path: "/x".into(),
                action: "cannot be written",
                reason: io(),
                fix: "free up space",
            }),
            SessionError::State(StateError::Journal { path: "/x".into(), line: 3, reason: "torn".to_owned() }),
            SessionError::Knowledge(KnowledgeError::Folder { dir: "/x".into(), why: "not found".to_owned() }),
            SessionError::Template(RuntimeError::Template { name: "x.j2".to_owned(), reason: "line 2".to_owned() }),
            SessionError::Execute(ExecuteError::NoCluster),
            SessionError::Execute(ExecuteError::Etcd(etcd)),
            SessionError::Execute(ExecuteError::NoHeir { member: member() }),
            SessionError::Execute(ExecuteError::Backup(BackupError::AuthInTrial { said: "denied".to_owned() })),
            SessionError::Execute(ExecuteError::Backup(BackupError::Nothing)),
            SessionError::Execute(ExecuteError::NoBackup { wanted: "b1".to_owned(), opened: None }),
            SessionError::NotRestorable(BackupError::Archive { problem: "torn".to_owned() }),
            SessionError::NotRestorable(BackupError::Damaged { path: "/x".into(), reason: "truncated".to_owned() }),
            SessionError::NotRestorable(BackupError::File { path: "/x".into(), reason: "not found".to_owned() }),
            SessionError::NothingSeen { cluster: "prod".parse().unwrap(), why: "m1: no route".into() },
            SessionError::Import(Obstacles::one("m1: no route".to_owned())),
            SessionError::Scratch { reason: io() },
            SessionError::NotConnected { member: member(), why: "no route".into() },
            SessionError::NoClient { member: member(), why: "not checked".into() },
            SessionError::NoTools { missing: vec!["404".to_owned()] },
            SessionError::BackupFailed("it differs".into()),
            SessionError::BackupStopped { signal: "SIGINT".to_owned() },
            SessionError::BackupMissing,
        ]
    }

    #[test]
    fn every_error_has_a_message_and_a_hint() {
        for error in one_of_each() {
            let Problem { observed: seen, fixes, .. } = error.explained();
            let todo: Vec<String> = fixes.iter().map(Fix::to_string).collect();
            assert!(!seen.is_empty() && !seen.contains("do:"), "{error:?}: {seen}");
            assert!(!todo.is_empty() && todo.iter().all(|what| what.len() > 5 && !what.contains('\n')), "{todo:?}");
        }
    }

    /// Refusals and spec errors carry their own rules.
    #[test]
    fn every_error_names_a_rule() {
        for error in one_of_each() {
            let has_own_rule = matches!(error, SessionError::Spec(_) | SessionError::Refused(_));
            assert_eq!(error.rule().is_none(), has_own_rule, "{error:?}");
        }
    }

    #[test]
    fn an_error_keeps_its_own_hints() {
        let why = Problem::observed("no route").fixes(["start the host", "or use another"]);
        let error = SessionError::NotConnected { member: "m1".parse().unwrap(), why: why.clone() };
        assert_eq!(error.rule(), Some(CommandRule::MemberReached));
        assert_eq!(error.explained(), why.context("m1"));
    }
}
