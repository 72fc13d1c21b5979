//! What a host shows of a running member's links, and of whatever holds it up.

use std::collections::BTreeMap;

use super::CertificateFacts;
use crate::facts::missing_parts::MissingPart;
use crate::facts::profile::Profile;
use crate::facts::reverts::Reverts;
use crate::knowledge::{OsError, Stall};
use crate::pki::Certificate;
use crate::units::{Bytes, MemberName, Span};

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Vitals {
    /// How far its clock is ahead of the controller's. `None` if it was not read.
    pub clock_seconds_ahead: Option<i64>,
    /// The attempts of this host to connect to the members on other hosts.
    pub dials: Vec<Dial>,
    /// The addresses that the host no longer has, but from which it still has peer connections. Only looked up while a member
    /// that runs has no leader.
    pub stale_sources: Vec<String>,
    /// The account that the member's unit runs it as, if not root.
    pub account: Option<String>,
    /// systemd makes that account at each start.
    pub has_dynamic_account: bool,
    /// The host no longer has that account, even if the member still runs.
    pub is_account_missing: bool,
    /// The programs that the unit of a running member would fail to run before etcd.
    pub unusable_programs: Vec<String>,
    /// What its next start would lack.
    pub missing_parts: Vec<MissingPart>,
    /// How long systemd waits for the member's unit to become ready, if not forever.
    pub start_timeout: Option<Span>,
    /// Its database may list a member as a learner. Only looked up before a version that reads the members from there.
    pub may_list_learner: bool,
    /// The probing account cannot look into the data directory, which is then assumed to have its data.
    pub is_data_hidden: bool,
    /// The certificates in `peer-cert-file`.
    pub peer_chain: Vec<Certificate>,
    /// The certificate that it shows to its peers, with its key.
    pub peer_identity: Option<PeerIdentity>,
    /// The members whose processes reject that certificate. They have loaded another CA.
    pub rejected_by: Vec<MemberName>,
    /// The peer URLs that the proxy of its process does not reach.
    pub cut_off_by_proxy: Vec<String>,
    /// The certificates in `peer-trusted-ca-file`.
    pub peer_authorities: Vec<Certificate>,
    /// That file has not changed since the process started.
    pub has_loaded_peer_authorities: bool,
    pub untried: Vec<Untried>,
    /// Only looked up for a member that does not respond, as is `log`.
    pub limits: Vec<Limit>,
    /// `None` if it was not read, or could not be.
    pub log: Option<RecentLog>,
    /// When it logged its last new leaders, in seconds since the Unix epoch. Only looked up if it has seen many.
    pub elections: Vec<i64>,
    /// The first line of the host's pause file, if it has one.
    pub pause: Option<String>,
    pub profile: Profile,
    /// The certificates that etcd has made for `auto-tls`. It verifies none of them.
    pub generated_certificates: Vec<CertificateFacts>,
    /// The error with which the member has exited or, if it is stuck, one among its last lines.
    pub os_error: Option<OsError>,
    /// Its process has ended or changed while it was observed.
    pub is_restarting: bool,
    /// Their paths, even if they were not read.
    pub environment_files: Vec<String>,
    pub is_wal_dir_mount_point: bool,
    /// Those of all members that share the store.
    pub moves: Vec<crate::facts::data_move::MoveRecord>,
    /// It is a node of kubeadm's control plane, whose static pod of etcd is therefore not external.
    pub is_control_plane: bool,
    /// Its version keeps no `.snap` files, so their absence says nothing.
    pub lacks_snap_files: bool,
    /// The data directory in a container that is not running, if it is on no volume.
    pub data_in_stopped_container: Option<String>,
    pub surroundings: crate::facts::surroundings::Surroundings,
    /// The CA, certificate and key of an etcd that is not the member, by their names in the `client` block.
    pub tls_files_of_process: Vec<(&'static str, String)>,
    /// The text of its unit and drop-ins, or of its manifest, by path. Lines that may hold a secret are hidden.
    pub definition: BTreeMap<String, String>,
    /// The private keys that its options name.
    pub key_files: Vec<KeyFile>,
    pub reverts: Reverts,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KeyFile {
    pub path: String,
    pub owner: String,
    /// Octal, such as `600`.
    pub mode: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct PeerIdentity {
    /// The path on the host.
    pub certificate: String,
    pub chain: Vec<Certificate>,
    /// The path of its key on the host.
    pub key: String,
}

/// What a member's next start depends on, and could not be tried.
#[derive(Debug, Clone, PartialEq, Eq, strum::Display)]
pub(crate) enum Untried {
    #[strum(to_string = "the host has no setpriv, runuser or GNU chroot to try the files as the member's account")]
    Access,
    #[strum(to_string = "{path} cannot be read, or its public half cannot be derived")]
    Key { path: String },
    #[strum(to_string = "no handshake with the peer port of {peer} shows whether it accepts the certificate")]
    PeerTrust { peer: MemberName },
    #[strum(to_string = "the proxy cannot be asked whether it reaches {url}")]
    Proxy { url: String },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Dial {
    pub to: MemberName,
    pub url: String,
    pub outcome: DialOutcome,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
pub(crate) enum DialOutcome {
    #[strum(to_string = "connected")]
    Reached,
    #[strum(to_string = "connection refused")]
    Refused,
    #[strum(to_string = "no response")]
    TimedOut,
    #[strum(to_string = "no route")]
    Unreachable,
    #[strum(to_string = "the name does not resolve")]
    Unresolved,
    /// The host has no program to connect with, or cannot connect from the network of the member's container.
    #[strum(to_string = "not tried")]
    NotTried,
}

impl DialOutcome {
    pub fn has_failed(self) -> bool {
        matches!(self, Self::Refused | Self::TimedOut | Self::Unreachable | Self::Unresolved)
    }
}

/// Something on the host that keeps a process from working.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Limit {
    /// Its cgroup is frozen. Writing `thawed` to `file` undoes that.
    Frozen {
        file: String,
        thawed: String,
    },
    /// A debugger has stopped it.
    Traced {
        by: u32,
    },
    OpenFiles {
        max: u64,
    },
    /// Its cgroup may have no more threads.
    Tasks {
        max: u64,
    },
    /// It spends its time reclaiming memory.
    Memory {
        max: Bytes,
    },
    /// It uses up its share of every period.
    Cpu {
        percent: u64,
    },
    /// A thread stays in an uninterruptible wait.
    DiskWait,
}

/// What a member has logged last.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct RecentLog {
    /// The reason that its lines give for being stuck, with the message that gives it.
    pub stall: Option<(Stall, String)>,
    /// The most repeated one.
    pub usual_warning: Option<String>,
}
