//! Every check of a cluster. After its name, an entry has those of these keys that apply, and then what it requires, why, and
//! the fix:
//!
//! | key | meaning |
//! |---|---|
//! | `plan` | its [`Grade`] in a plan |
//! | `drift` | `drift` reports it with this severity. `status` does too if its nature is `Unhealthy` |
//! | `doctor` | `doctor` reports it with this severity, unless the measurement or the spec raises that |
//! | `symptom` | what its failure shows, for which a cause is looked up |
//! | `test` | the function that judges it, if one observation is all that it needs |
//! | `required` | every rolling pass is refused if that test fails, with this explanation |
//! | `harmless` | why nothing is lost if its warning is not read. A `Refusal` that has this only warns in the cases that it describes |

use serde::Serialize;

use super::define::catalogue;
use super::{Definition, DoctorSeverity, Nature, Severity, Test};
use crate::health::causes::Symptom;
use crate::health::{capacity, cluster, links, member, member_list, raft_voters, replication};
use crate::spec::model::StandingDecision;
use crate::units::{Grade, Rule, RuleKind, const_fix};

catalogue! {
    // What `drift` checks of the whole cluster, in the order of its report.
    ClusterIdentity: "cluster-identity", plan Refusal, drift Critical Unhealthy, symptom WrongCluster,
        harmless "The plan changes only the declared members, whose identity has been checked.",
        "The declared addresses must lead to the cluster that the spec's `identity`, the state, the hosts and the backups know. \
         No other live cluster may have its identity.",
        "An address may be mistyped or reused, and a command would then change another cluster. After a rebuild, the old \
         members may return and take writes too.",
        ["Correct the addresses. If the cluster was really rebuilt, or is the branch of a fork to keep, run ", quorate!("state", "accept", "ID"),
         " with its cluster ID."];
    DataKept: "data-kept", plan Refusal, drift Critical Unhealthy, symptom DataLost,
        "The cluster must have every revision that the state, the hosts or the backups have recorded, unless it was restored.",
        "Members that start on empty or reverted disks form a healthy cluster, which has lost its data.",
        ["Run ", quorate!("restore", "BACKUP"), ". If the loss was intended, run ", quorate!("state", "accept", "ID"),
         " with its cluster ID."];
    ClusterCreated: "cluster-created", drift Critical Unhealthy, symptom NoCluster,
        "At least one declared member has data.",
        "Without data there is no cluster: it was never created, its creation was interrupted, or all of its data is \
         lost.",
        ["Run ", quorate!("plan"), " to see which case applies, and ", quorate!("apply"),
         " to create a new cluster. If the cluster existed, check that the disks are mounted, or restore it with ",
         quorate!("restore", "BACKUP"), "."];
    OneCluster: "one-cluster", plan Refusal, drift Critical Unhealthy, symptom OtherCluster,
        test Test::Cluster(cluster::one_cluster),
        "All declared members must have the same cluster ID.",
        "Two clusters in one spec would be upgraded as one, and a restore would replace both.",
        "Correct the addresses. If they are right, stop the member that was started on another cluster's data, and \
         find its own data.";
    OneLeader: "one-leader", plan Refusal, drift Critical Unhealthy, symptom NoQuorum,
        test Test::Cluster(cluster::one_leader),
        harmless "The others elect a leader within seconds.",
        "All members must report the same leader, which must be a declared member that responds.",
        "If they disagree, the cluster is about to lose quorum or has only just gained it.",
        "Wait for the election to finish, and check whether a member is partitioned from the others.";
    LeaderStable: "leader-stable", drift Warning Unhealthy, symptom Elections,
        "Not every voter has seen six leader changes: in the last 15 minutes by its log, or since it started at a rate of \
         four in 15 minutes or more.",
        "Requests fail or wait during each election.",
        ["Run ", quorate!("doctor"), " to find the slow member or link."];
    PeerLinks: "peer-links", plan Refusal, drift Critical Unhealthy, symptom BrokenLink,
        test Test::Cluster(links::connected),
        harmless "The plan stops no member, or etcd itself reports that the members are connected.",
        "Every voter must be connected to every other.",
        "Two followers that cannot reach each other go unnoticed while the leader reaches both. Without it, they \
         cannot form a quorum.",
        "Check the routes, firewalls and peer certificates between their hosts.";
    MemberListAgreed: "member-list-agreed", plan Refusal, drift Critical Unhealthy,
        test Test::Cluster(member_list::agreed),
        "All members must report the same member list.",
        "Different lists mean that a membership change is in progress, or that a member's list is stale.",
        "Wait for the change to finish, then plan again.";
    MemberDeclared: "member-declared", plan Refusal, drift Warning Undeclared, symptom Undeclared,
        test Test::Cluster(member_list::declared),
        harmless "The next `apply` does what is left, and `drift` reports it until then.",
        "The spec must declare every member of the cluster.",
        "Every member has to be upgraded, and every gate checks all of them.",
        "Declare the member. To remove it from the cluster, set state = \"absent\" in its block.";
    MemberStarted: "member-started", plan Refusal, drift Critical Unhealthy, symptom Unstarted,
        test Test::Cluster(member_list::started),
        "Every member in the member list must have started.",
        "A member that never responds blocks the cluster version from advancing, and counts against quorum.",
        "Start the member, or remove it from the member list.";
    MemberNamesUnique: "member-names-unique", plan Refusal, drift Warning Unhealthy,
        test Test::Cluster(member_list::names_unique),
        "Each member of the cluster must have a unique name.",
        "With duplicate names, quorate would have to guess which member a host runs.",
        "Give one of the members a different --name, restart it, and plan again.";
    NoLearner: "no-learner", plan Refusal, drift Warning Undeclared, symptom Learner,
        test Test::Cluster(member_list::no_learner),
        "The member list must not contain a learner.",
        "Membership changes must finish before the version changes.",
        "Promote or remove the learner.";
    NoAlarm: "no-alarm", plan Refusal, drift Critical Unhealthy, symptom Alarm,
        test Test::Cluster(cluster::no_alarm),
        harmless "The plan makes room, or replaces a member that is needed for that.",
        "No alarm may be active when a change starts.",
        "NOSPACE blocks writes, and CORRUPT means that the members' data is inconsistent.",
        ["For NOSPACE, run ", quorate!("defrag", "-compact"),
         ", or raise quota-backend-bytes in `settings` and apply. For CORRUPT, find the member whose data \
          differs (HashKV), replace it, and run `etcdctl alarm disarm`."];
    OneVersion: "one-version", drift Warning Unhealthy, symptom Versions,
        test Test::Cluster(cluster::one_version),
        "All members run the same version.",
        "A cluster with two versions is only partly upgraded. The new version's features are unavailable, and \
         rolling back gets harder over time.",
        ["Run ", quorate!("plan"), " to see the remaining steps."];
    ClusterVersionFollows: "cluster-version-follows", drift Warning Undeclared,
        "The cluster version is the minor version that all members run.",
        "An upgrade is not complete, and the new version's features are unavailable, until the cluster version has \
         changed.",
        ["Run ", quorate!("plan"), " to see the remaining steps."];
    DataEqual: "data-equal", plan Refusal, drift Critical Unhealthy, symptom DataDiffers,
        harmless "Writes wait during a comparison, but none is lost.",
        "All members must hold the same data, compared by its hash at one revision.",
        "This finds an inconsistent member before the upgrade, which would otherwise get the blame.",
        ["Find out which member has the correct data, then replace the other: ", quorate!("apply", "-replace=NAME"),
         "."];
    ReplacementUnderWay: "replacement-under-way", plan Refusal, drift Critical Unhealthy, symptom DataSwap,
        harmless "The plan finishes what was approved before.",
        "A rollback or restore that replaces all data must finish before any other operation.",
        "Some members may have their new data and others their old, so starting them together would make the cluster \
         inconsistent.",
        ["Run ", quorate!("plan"), " to see the command that finishes it: ", quorate!("rollback"), ", or ",
         quorate!("restore", "BACKUP"), " with its backup. Until then, do not start any member by hand."];
    RunFinished: "run-finished", drift Warning Undeclared,
        "The last run that set out to change the cluster succeeded, or the cluster matches the spec anyway.",
        "A paused, interrupted or failed run leaves the cluster in an intermediate state.",
        ["Run ", quorate!("plan"), " to see the remaining steps, and ", quorate!("runs", "show", "ID"),
         " to see what was done."];
    BaselineIntact: "baseline-intact", drift Warning Undeclared,
        "The drift baseline in the state has not been damaged since it was last accepted.",
        "Without it, a manual change of a unit, an option or a peer URL cannot be found. So `maintain` starts no member.",
        ["Copy the state's as-left-CLUSTER.json back if you have it elsewhere. Otherwise review the members' units and \
          options, and run ", quorate!("apply", "-refresh-only"), ", which accepts them as they are."];
    NothingOwed: "nothing-owed", plan Refusal, drift Critical Undeclared,
        harmless "The plan stops no other member, or is a repair. Any other runs the hooks first.",
        "No run has left a member's turn or its `after_start` hooks unfinished, and no job of `maintain` has failed.",
        "A member may still be out of service, and the same failure may hit the next one. So `maintain` disrupts no further \
         member.",
        ["Fix the cause, and run ", quorate!("maintain"), ". If you have dealt with it by hand, run ",
         quorate!("maintain", "dismiss"), "."];
    EncryptionChosen: "encryption-chosen", plan Refusal, drift Critical Undeclared,
        "If backups go to a bucket, the spec must say whether they are encrypted. Until then, repairs, restores and services \
         keep theirs on the controller.",
        "A backup has every key, including secrets, and a bucket often has more readers than the cluster.",
        "In the `backup` block, set encrypt_to to the public key that `age-keygen -o key.txt` prints, and keep that file. To \
         store plain backups, set encrypt = false instead.";
    RestorePossible: "restore-possible", drift Warning Undeclared,
        "The newest backup is sound, and its restore would not be refused. What only empty hosts need is advice without `include_keys`. \
         With a `backup` block, missing keys, files or tokens are a finding until `include_keys` is set either way.",
        "An obstacle to a restore is otherwise found on the day on which the cluster is gone.",
        "Remove the obstacle that the finding names.";
    BackupRecent: "backup-recent", drift Warning Undeclared, doctor Advice,
        "The latest backup is no older than `backup` in the `drift` block allows, or else than three intervals of the \
         schedule on which backups were taken. A cluster with a `backup` block has one.",
        "If the cluster is lost, so is everything written since that backup.",
        ["Run ", quorate!("backup"), ", and find out why the scheduled backup did not run."];
    LogCurrent: "log-current", drift Warning Undeclared,
        "The store of the backups can be read, and a change log in it can restore all but the last 30 seconds, or three \
         times `log_interval`.",
        "Writes after its end cannot be restored, and etcd may compact them before the recorder is back.",
        ["Check the service that runs ", quorate!("backup", "-follow"), ", and read its log."];
    LogIntact: "log-intact", drift Warning Undeclared,
        "No backup of a cluster with a change log is damaged, and nothing that the log recorded within `keep_log` is lost.",
        "A lost period cannot be restored, and whatever damaged one file may damage more.",
        "Find out what changed the store. Copy the file back if you have it elsewhere, or else remove a damaged backup. A \
         lost period is reported until it is older than `keep_log`; to accept it sooner, add \"log-intact\" to `ignore` in \
         the `drift` block.";
    AuthAsDeclared: "auth-as-declared", plan Refusal, drift Warning Undeclared,
        harmless "The `auth` block asks for the change, or `drift` reports the difference that stays.",
        "The users, passwords and roles are as the `auth` block declares them.",
        "They decide who can read and write which keys.",
        ["Run ", quorate!("apply"), ", or correct the block."];
    AuthUndeclared: "auth-undeclared", drift Warning Undeclared,
        "Every user and role is in the `auth` block.",
        "An undeclared one keeps its access, because quorate leaves it alone.",
        "Declare it. To delete it, declare it with state = \"absent\".";
    ReleaseExposure: "release-exposure", plan Refusal, drift Warning Undeclared, doctor Advice,
        harmless "It only names what the upgrade fixes.",
        "The members run a supported release without a security advisory or data-loss defect that applies to the cluster.",
        "A patch release fixes these without changing anything else. An end-of-life version gets no more fixes.",
        "Declare the version that `drift` names, and apply. This is only advice, unless the `drift` block sets releases = \
         \"warn\".";

    // What `drift` checks of each member.
    HostReachable: "host-reachable", plan Refusal, drift Critical Unhealthy, symptom HostDown,
        test Test::Member(member::host_reachable),
        "quorate must be able to reach and inspect every host.",
        "A gate cannot pass for a host that cannot be observed.",
        "Use the ssh error in the refusal to find out why the host does not respond.";
    MemberFound: "member-found", plan Refusal, drift Critical Unhealthy, symptom Down,
        "Each declared member of an existing cluster must be present on its host.",
        "quorate never creates an empty member in place of an existing one.",
        "Check the member's address, unit and data directory in the spec.";
    MemberHasData: "member-has-data", plan Refusal, drift Critical Unhealthy, symptom Down,
        "A member must have its data to be upgraded.",
        "Without its data, the member could not rejoin its cluster.",
        ["Check whether the data is in a directory other than data_dir, or on an unmounted disk. Only if it is \
          permanently lost, run ", quorate!("apply", "-replace=NAME"), "."];
    MemberRunning: "member-running", drift Critical Unhealthy, symptom Down,
        "Every declared member is running.",
        "Each member that is down reduces the number of failures that the cluster can tolerate.",
        ["Check the member's log for why it exited. If it has its data and is in the cluster's member list, ",
         quorate!("apply"), " starts it. If its data is damaged or lost, run ", quorate!("apply", "-replace=NAME"),
         ", or ", quorate!("recover"), " if that is so on a majority."];
    MemberAnswers: "member-answers", plan Refusal, drift Critical Unhealthy, symptom Down,
        test Test::AmongPeers(member::responds),
        "A running member must respond on its client URL.",
        "No member is stopped while another is unresponsive, because that one may be needed for quorum.",
        "Check the member's log, and client_url and the certificates in the spec.";
    MemberAsked: "member-asked", plan Refusal, drift Warning Unhealthy, symptom NoAccess,
        test Test::Member(member::queried),
        "quorate must be able to query every running member.",
        "Gates depend on the members' responses.",
        "Give quorate read access to the file named in the refusal, or set other files in a `client` block.";
    LetIn: "let-in", plan Refusal, drift Warning Unhealthy, symptom NoAccess,
        test Test::Member(member::authorized),
        harmless "The data is restored either way. Only the last check needs the login.",
        "If authentication is enabled, quorate's user must have the root role, so that every request of a run is \
         authorized.",
        "A request that is denied in the middle of a run stops the run with members on two versions.",
        "Set `user` and `password` in the `client` block, and grant that user the root role.";
    MembersHealthy: "members-healthy", plan Refusal, drift Critical Unhealthy, symptom NoQuorum,
        test Test::Member(member::healthy),
        harmless "The next `apply` does what is left, and `drift` reports it until then.",
        "All members must report healthy before one is stopped.",
        "If one member is unhealthy, stopping another may lose quorum.",
        ["Run ", quorate!("status"), ", which names the cause and the fix. If the member is only stopped, ",
         quorate!("apply"), " starts it."];
    MemberReplicates: "member-replicates", plan Refusal, drift Critical Unhealthy, symptom NoQuorum,
        test Test::AmongPeers(replication::replicates),
        "Every voter must follow the current leader, and acknowledge the leader's newest entries within three seconds.",
        "A member that responds but does not replicate is no spare: without one of the others, writes stop.",
        "Check the links between its host and the others, with large packets too, and then its disk.";
    RaftVoters: "raft-voters", plan Refusal, drift Critical Unhealthy, symptom StaleVoters,
        test Test::ByVersion(raft_voters::as_listed),
        harmless "The run corrects them while the member is stopped.",
        "Raft must count the voters of the member list: on the leader by its own report, and on each member of etcd 3.6 by \
         its newest raft snapshot.",
        "A former member whose vote is still counted raises the quorum, so stopping one member may halt all writes.",
        ["Run ", quorate!("restart", "-correct-voters"), "."];
    MemberNamed: "member-named", plan Refusal, drift Warning Undeclared,
        test Test::AmongPeers(member_list::named),
        "The label of a `member` block must be the member's name in etcd.",
        "quorate never guesses which host runs which member.",
        "Correct the label.";
    MemberListed: "member-listed", plan Refusal, drift Critical Unhealthy, symptom Down,
        test Test::AmongPeers(member_list::listed),
        "Every declared member must be in the cluster's member list.",
        "A process that belongs to no cluster, or to another cluster, must not be upgraded with this one.",
        ["Set state = \"absent\" in its block. To bring it back, run ", quorate!("apply", "-replace=NAME"), "."];
    PeerUrlsUnchanged: "peer-urls-unchanged", drift Warning Undeclared,
        "Each member has the peer URLs of the drift baseline in the member list.",
        "At another URL, its peers may reach nothing or the wrong server. That only shows when they next connect.",
        ["Run ", quorate!("apply"),
         ", which reverts a URL that is not in the member's options. Accept any other with ", quorate!("apply", "-refresh-only"), "."];
    PeerUrlListed: "peer-url-listed", plan Refusal, drift Warning Undeclared,
        "The member list has the peer URLs of each member's options, and other hosts can reach them.",
        "A member at a wrong URL stays healthy over its own connections, but gets no snapshot, and two of them cannot reach each other.",
        ["Run ", quorate!("apply"), ". If that changes nothing, set the right `peer_url` in the member's block."];
    UrlsAsDeclared: "urls-as-declared", plan Refusal, drift Warning Undeclared,
        harmless "The member keeps the URLs that work now.",
        "Each member's URLs have its declared address, and the scheme that `tls` asks for.",
        "Quorate changes them by editing the member's options and restarting it.",
        ["Run ", quorate!("apply"), ". An adopted cluster needs settings = \"rewrite\" in its `rollout` block."];
    QuotaRoom: "quota-room", plan Refusal, drift Critical Unhealthy, symptom Quota,
        test Test::ByVersion(|_, member, knowledge| capacity::quota_room(member, knowledge)),
        required || format!("the database must be below {} % of its quota", capacity::QUOTA_SHARE_PERCENT),
        harmless "No key is lost, and `status` names the cure if the cluster is full.",
        "The database must be well below its quota.",
        "Otherwise an upgrade or a restore could trigger a NOSPACE alarm.",
        ["Run ", quorate!("defrag", "-compact"), ", or raise the quota, first."];
    Fragmentation: "fragmentation", drift Warning Undeclared, doctor Warning,
        test Test::Member(capacity::fragmentation),
        "Free pages take less than half of a member's database file, or less than 128 MB.",
        "The file never shrinks by itself. Its free pages count toward the quota, and make backups larger.",
        ["Run ", quorate!("defrag"), "."];
    DiskData: "disk-data", plan Refusal, drift Critical Unhealthy, symptom DiskSpace,
        test Test::Member(capacity::disk_room),
        "There must be enough disk space for a member to start.",
        "A member on a full disk may keep serving, but exits at its next start.",
        "Free up disk space.";
    VersionAsDeclared: "version-as-declared", drift Warning Undeclared,
        "Every member runs the declared version.",
        "A member with another version was changed outside a plan, or has not been upgraded yet.",
        ["Run ", quorate!("plan"),
         " to see the steps to the declared version, or declare the version that is running."];
    BinaryOnDisk: "binary-on-disk", plan Refusal, drift Critical Unhealthy,
        "A member's binary on disk must be the running one or the declared release.",
        "If the file was replaced, a restart would run an unchecked binary, and a swap would discard it.",
        ["If a package installed an older binary, ", quorate!("apply"),
         " repairs the member. Otherwise find out where the file came from, and restore the correct binary at \
          that path."];
    BinaryOfRelease: "binary-of-release", drift Warning Undeclared,
        "A member's running binary, and the file that it is started from, have the digest of the declared release's \
         `etcd`.",
        "A binary that reports the right version but differs from the release was rebuilt or modified.",
        ["Find out where the binary came from. If quorate has created the member, ", quorate!("apply"),
         " installs the release again. Otherwise do that by hand, and restart the member."];
    UnitLoaded: "unit-loaded", plan Refusal, drift Critical Unhealthy,
        "A member's unit must exist, be readable, and be able to start.",
        "A masked unit can be stopped but not started again.",
        "Correct `unit`, or unmask the unit.";
    UnitReloaded: "unit-reloaded", plan Refusal, drift Warning Undeclared,
        "systemd must have loaded the current version of the unit file.",
        "Otherwise the next start may use an untested configuration.",
        "Review the changes, then run systemctl daemon-reload.";
    UnitEnabled: "unit-enabled", plan Refusal, drift Warning Undeclared,
        harmless "The run does not depend on it, and `reboot` refuses it.",
        "A member's unit should start when its host boots.",
        "Otherwise the member would stay down if its host rebooted during a run.",
        ["Enable the unit with systemctl enable. In a created cluster, or with settings = \"rewrite\", run ",
         quorate!("apply"), " instead."];
    MemberInUnit: "member-in-unit", plan Refusal, drift Warning Undeclared,
        "A member must be run by the declared unit.",
        "quorate stops the member by stopping the unit.",
        "Correct `unit` in the runtime block, or in the member's own runtime block if it has one.";
    MemberInFolder: "member-in-folder", plan Refusal, drift Warning Undeclared,
        "With the process runtime, a member must be run from its own directory.",
        "quorate stops the member by stopping the process of that directory.",
        "Stop the other process, and start the member with quorate.";
    UnitUnchanged: "unit-unchanged", drift Warning Undeclared,
        "Apart from etcd's options, a member's unit and its drop-ins are as quorate writes them, or as in the drift baseline.",
        "The unit sets a member's limits, restart policy and user account, so a manual change may not show until it \
         is too late.",
        ["Revert the change, which ", quorate!("apply"), " does for a unit that quorate has created. Accept any other with ",
         quorate!("apply", "-refresh-only"), "."];
    ModesAsCreated: "modes-as-created", plan Refusal, drift Warning Undeclared,
        harmless "The member runs as before, and `drift` reports it.",
        "The data directory, the binary and the keys of a member that quorate has created have their original modes.",
        "Another account could read the data or the keys, or replace the binary. Or the member could not start again.",
        ["Run ", quorate!("apply"), ", which corrects them unless the spec has settings = \"keep\"."];
    PodReady: "pod-ready", drift Critical Unhealthy, symptom Down,
        "The pod of each member of a StatefulSet is ready.",
        "A Service sends no clients to a pod that is not ready, even if its etcd is healthy.",
        "See `kubectl describe pod`.";
    PodTemplate: "pod-template", drift Warning Undeclared,
        "A StatefulSet has its own update strategy, a pod for each member, and the image and options that they run.",
        "A sync by Helm, Argo CD or Flux may have undone a run. A new pod would then start with the old image or options.",
        "Correct the values or the manifest that the StatefulSet comes from.";
    GatewayUser: "gateway-user", doctor Warning,
        "With authentication and client-cert-auth, no user has the common name of a member's certificate.",
        "On a release with the flaw gateway-acts-as-server, any client with a trusted certificate can act as that user.",
        "Delete the user, or give the member a certificate with another common name.";
    NodesSpread: "nodes-spread", doctor Advice,
        "The pods of a StatefulSet are spread, so that the cluster keeps its quorum without any one node.",
        "One failed node would stop all writes.",
        "Add a pod anti-affinity on kubernetes.io/hostname, and move one pod at a time, with its volume.";
    ManifestUnchanged: "manifest-unchanged", drift Warning Undeclared,
        "Apart from etcd's options, a static pod's manifest is as quorate writes it, or as in the drift baseline.",
        "`kubeadm upgrade` writes the manifest again, which may bring back an older image or drop options.",
        ["Make etcd.local in the ConfigMap kubeadm-config match the spec. Then run ", quorate!("apply"),
         " to restore the declared state, or ", quorate!("apply", "-refresh-only"), " to accept the change."];
    SettingsAsDeclared: "settings-as-declared", plan Refusal, drift Warning Undeclared,
        harmless "The member keeps the options that it runs with, and `drift` reports them.",
        "Members should run with the options that the spec declares.",
        "The spec describes how members run, but quorate restarts a member to change its options only if the spec \
         allows that.",
        ["Set settings = \"rewrite\" in the rollout block and run ", quorate!("apply"),
         ". Or change the option by hand, or correct the spec."];
    OptionsUnchanged: "options-unchanged", drift Warning Undeclared,
        "An option that the spec does not declare is not set on a member that quorate has created, or if the spec has dropped \
         it. Any other is as in the drift baseline.",
        "A manual change makes one member differ from the others, with no record of why.",
        ["Revert the change, or run ", quorate!("apply", "-refresh-only"), " to accept it if it is intended."];
    DataDirAsDeclared: "data-dir-as-declared", plan Refusal, drift Warning Undeclared,
        harmless "The old data stays, and the member starts from the new place. A disk that does not last is the \
         decision `data-not-durable`.",
        "If the spec sets a member's data directory, the member must be using it.",
        "Otherwise quorate would copy and check the wrong directory. A target of a move that is not mounted, writable, \
         unused and large enough could lose the member's data.",
        ["Correct the spec, or move the data with ", quorate!("apply"), ". An adopted cluster needs settings = \
         \"rewrite\" in the `rollout` block for that."];
    NextStart: "next-start", plan Refusal, drift Warning Undeclared,
        harmless "The command is meant to apply it, or a gate catches a member that does not come back. An edit that \
         `apply` would activate is the decision `unreviewed-edit`.",
        "A member's configuration for its next start should match its running configuration.",
        "If its unit, environment, arguments or config file changed after it started, the upgrade's restart would \
         apply that change too. So would a variable or a limit that it inherits from its host.",
        ["Revert the change or, if it is intended, run ", quorate!("restart"), ", which checks that the members would come back."];
    CertificateReadable: "certificate-readable", plan Refusal, drift Critical Unhealthy,
        "A member's account must be able to read its certificates and keys, and each key must match its certificate.",
        "etcd reads them at startup, so a running member would fail to restart.",
        "Fix the files, their owner or their mode.";
    CertificateValid: "certificate-valid", plan Refusal, drift Critical Unhealthy, symptom Certificate,
        "A member's certificates must be currently valid.",
        "Its peers and clients would reject the member.",
        "Renew the certificates first.";
    CaAtNextStart: "ca-at-next-start", plan Refusal, drift Critical Unhealthy, symptom Certificate,
        "A member's certificate must fit the CA that its running peers have loaded, and its CA file must cover theirs.",
        "etcd reads its CA only at the start, so the member and its peers would reject each other after a restart.",
        "Put the previous files back, and rotate the CA in steps.";
    CertificateLasts: "certificate-lasts", drift Warning Undeclared,
        "A member's certificates remain valid for longer than `certificates` in the `drift` block requires.",
        "Peers and clients refuse to connect to a member with an expired certificate.",
        "Renew the certificate before it expires.";
    NoForcedCluster: "no-forced-cluster", plan Refusal, drift Critical Unhealthy,
        "No member may be configured with force-new-cluster.",
        "The option is meant for a single start during recovery. The member forms a new cluster by itself, and the \
         other members' data is lost.",
        "Remove the option from the member's configuration.";
    LogThere: "log-there", plan Refusal, drift Critical Unhealthy, symptom Down,
        "A member that has data must also have its write-ahead log (WAL).",
        "Without it, such as when the WAL disk is not mounted, the member starts a new log and with it a new cluster.",
        ["Mount the WAL disk. If the WAL is lost, replace the member, or run ", quorate!("recover"),
         " if quorum is lost too."];
    DataAtNextStart: "data-at-next-start", plan Refusal, drift Critical Unhealthy,
        "A member must use its current data after a restart.",
        "If data-dir or wal-dir was changed since the member started, it would restart without its data or fail to \
         start.",
        "Revert the option. To move the data, then change data_dir or wal-dir in the spec.";
    StartPermitted: "start-permitted", plan Refusal, drift Critical Unhealthy,
        "A member's account must be able to run its programs, read its config file and write to its data.",
        "These count only at startup, so a running member would fail to come back from a restart.",
        "Fix the owner or mode of the file, or of a parent directory.";
    OptionsAtNextStart: "options-at-next-start", drift Critical Unhealthy,
        "A member's binary must accept the options of its next start.",
        "etcd reads its options only at startup, so a running member would fail to come back from a restart.",
        "Revert the option.";
    ProxySparesPeers: "proxy-spares-peers", plan Refusal, drift Critical Unhealthy,
        "No proxy variable may cut a member off from its peers after a restart.",
        "etcd sends its peer traffic through the proxy in its environment, which it reads only at startup.",
        "Add the addresses of all members to NO_PROXY, or remove the proxy.";
    MemberRestartable: "member-restartable", drift Warning Undeclared,
        "The member passes every other check that `plan` makes before it restarts a member.",
        "Otherwise the problem shows only when an upgrade is refused, or when the member does not come back from a reboot.",
        "Follow the advice in the finding. Its subject in JSON is the name of the planner's rule.";
    KubeadmCaKey: "kubeadm-ca-key", plan Refusal, drift Warning Undeclared,
        harmless "kubeadm fails before it changes anything, and `drift` reports it.",
        "Under kubeadm, etcd/ca.key is the key of the first CA in etcd/ca.crt.",
        "`kubeadm upgrade` renews etcd's certificates with these two files, and fails if they do not match.",
        ["Set update_kubeadm = true in the `certificates` block, and run ", quorate!("apply"), "."];
    CertificatesAsDeclared: "certificates-as-declared", plan Refusal, drift Warning Undeclared,
        harmless "The members keep the certificates that work now, and `drift` reports them.",
        "Each member has certificates from the declared CA that are not due for renewal, and trusts the declared CAs.",
        "A member with other ones may reject its peers or clients, or be rejected by them.",
        ["Run ", quorate!("apply"), "."];
    ToolsAsDeclared: "tools-as-declared", plan Refusal, drift Warning Undeclared,
        harmless "The members do not depend on the tools.",
        "The etcdctl and etcdutl beside a member's binary have the declared version, if quorate has installed them or with \
         tools = \"update\".",
        "An older tool lacks commands, and may not read the member's snapshots.",
        ["Run ", quorate!("plan"), " to see what `apply` would change. It replaces the tools last."];

    // What only the planner checks, by name.
    BackupNotTried: "backup-not-tried", plan Warning,
        harmless "The spec has chosen that, and the restore checks the data before it replaces any.",
        "The backup is being restored without a test restore first.",
        "The spec sets verify = \"hash\", so only the backup's hash is verified.",
        "Set verify = \"restore\" in the `backup` block.";
    BackupHoldsAlarm: "backup-holds-alarm", plan Warning,
        harmless "No key is lost, and an alarm that protected the data then should protect it now.",
        "The backup contains an alarm that was active when it was taken.",
        "The restored cluster rejects writes until the alarm is disarmed. NOSPACE is left out, unless the backup has v2 keys.",
        ["After the restore, run ", quorate!("status"), ", which names the cure."];
    BackupOfAnotherCluster: "backup-of-another-cluster", plan Warning,
        harmless "Replacing data by that of another cluster is the decision `data-of-another-cluster`.",
        "Another cluster's backup is restored only if it is named by its path.",
        "This may be intended, such as for a test copy, or it may be a mistake.",
        "Check that it is the right backup.";
    BinaryFolder: "binary-folder", plan Warning,
        harmless "Only the name of a directory is misleading.",
        "The directory of a member's binary should not be named after a version that it will no longer hold.",
        "The new binary replaces the old one in place, so the directory name would be misleading.",
        "Have the unit start etcd from a directory with no version in its name, or one named after the new version.";
    BinaryOfPackage: "binary-of-package", plan Warning,
        harmless "The package's release of the same minor version still starts, and `drift` reports it. Otherwise it \
         is the decision `undone-by-owner`.",
        "A binary that quorate replaces should not belong to a dpkg or rpm package.",
        "Updating or reinstalling the package restores its binary, and an older etcd cannot start in an upgraded \
         cluster.",
        ["Divert the file with dpkg-divert, or exclude the package in yum and dnf. If the package has already \
          overwritten the binary, ", quorate!("apply"), " repairs the member."];
    BinaryLink: "binary-link", plan Warning,
        harmless "The member starts either way, and `clean` keeps a release that is in use.",
        "If a member's binary is a symlink, the upgrade points it at the staged release.",
        "The old target is left in place. Deleting the directory of staged releases would then delete the binary in \
         use.",
        "No action is needed if that is acceptable. Otherwise have the unit start a regular file.";
    BinaryOfOthers: "binary-of-others", plan Warning,
        harmless "It is a patch, or the other cluster is declared with the same version. Otherwise it is the decision \
         `shared-binary`.",
        "No other etcd on the host may use a member's binary.",
        "The other etcd would run the new version at its next start, without a backup and without its peers.",
        "Give the other etcd its own binary first, or declare its cluster and upgrade it too.";
    BinaryOfTheData: "binary-of-the-data", plan Refusal,
        "When all members are down, their binaries must be of the cluster's minor version, or have been installed by \
         quorate.",
        "A package may have installed a newer binary. Starting the members on it would upgrade the cluster at once, \
         with no backup and no rollback.",
        "Restore the binary of the cluster's version and start the members, then upgrade.";
    CaRotation: "ca-rotation", plan Refusal,
        harmless "The run pauses before the members present the new CA, or the old one has expired. Otherwise it is \
         the decision `ca-new-to-clients`.",
        "Members and clients must trust a CA before it is used, and for as long as it is used.",
        "etcd loads its CAs only when it starts, and rejects certificates from any other.",
        "Keep the old CA in `trust` until members and clients have certificates from the new one.";
    CaSeparation: "ca-separation", plan Refusal,
        "Separate peer and client CAs stay separate, each in its own file, unless the spec sets allow_ca_merge.",
        "If the peer port accepts the clients' CA, any client can pose as a member and bypass authentication.",
        "Declare the peers' CA in a `peer` block inside `certificates`.";
    CaUsable: "ca-usable", plan Refusal,
        harmless "The CA is still valid, and `drift` reports the expiry.",
        "ca_cert must be a currently valid CA certificate, and ca_key must be its key.",
        "Members would reject the certificates that it issues. No certificate outlives its CA.",
        ["Correct the `certificates` block. ", mention!("cert", "init"), " creates a CA."];
    CertificatesExpired: "certificates-expired", plan Refusal,
        harmless "The plan only repairs what has stopped working.",
        "Expired certificates are replaced before any other change.",
        "Members with expired certificates cannot be queried, so the usual checks and the backup are not possible.",
        "If the members also need a restart, set allow_downtime = true in the `rollout` block.";
    CertificatesManaged: "certificates-managed", plan Refusal,
        harmless "The rest is not done, and the next plan refuses it with its reason.",
        "The `certificates` block issues certificates for new members, and renews the files that existing members use.",
        "A cluster without TLS would need new URLs for all members and clients.",
        "Enable TLS on the members first, or remove the block.";
    ClusterAnswers: "cluster-answers", plan Refusal, symptom NoQuorum,
        harmless "The plan only starts members, on the binaries that they have.",
        "At least one member of an existing cluster must respond.",
        "Only a member can report the cluster's versions and membership.",
        "Start the members. They have their data.";
    ClusterVersionAboutToMove: "cluster-version-about-to-move", plan Refusal,
        "Old binaries can be swapped back only if the cluster version has not advanced and cannot advance during the \
         rollback.",
        "The leader advances the cluster version within seconds of all members running the new minor version. After \
         that an older binary refuses to start.",
        "Roll back with rollback points, restore a backup, or continue the upgrade.";
    ClusterVersionDecided: "cluster-version-decided", plan Refusal,
        "The cluster version must be decided, and all members must report the same one.",
        "Every plan starts from the cluster version.",
        "Wait a few seconds. If the problem persists, find the member that does not respond to /version on its peer \
         URL.";
    ConfigValueType: "config-value-type", plan Refusal,
        "A config file key that the new version is the first to read must have the type that it expects.",
        "The running version ignores the key whatever its value, but the new version would exit at startup.",
        "Write the value as shown in the refusal, or remove the key.";
    DataOfOneCluster: "data-of-one-cluster", plan Refusal, symptom OtherCluster,
        "The data of a stopped member must belong to the declared cluster, according to the cluster ID in its WAL.",
        "With another cluster's data, the member would serve wrong or stale keys to clients, or fail to start.",
        ["Restore the member's own data directory, or correct its data-dir. If its data is lost, run ",
         quorate!("apply", "-replace=NAME"), "."];
    DefragSafe: "defrag-safe", plan Refusal,
        harmless "That needs a snapshot from the leader, and the member must have caught up first.",
        "The running release must be able to defragment safely.",
        "Some releases may corrupt the database when they defragment it.",
        "Upgrade first. If the cluster is full, raise quota-backend-bytes in `settings` and apply that before the \
         upgrade.";
    DiskBackup: "disk-backup", plan Refusal,
        "The host must have disk space to hold the v2 backup until it is fetched.",
        "etcdctl writes the backup to /var/tmp on the host.",
        "Free up disk space.";
    DiskBinary: "disk-binary", plan Refusal,
        "There must be disk space for the new binary next to the old one.",
        "The new binary is copied there before the member stops, so that the swap is a single rename.",
        "Free up disk space.";
    DiskRollbackPoint: "disk-rollback-point", plan Refusal,
        "There must be disk space for a copy next to each data directory.",
        "The copy is needed to roll back a completed upgrade, and a partial copy is useless.",
        "Free up disk space, or disable the copies with rollback_points { enabled = false }.";
    DiskHere: "disk-here", plan Refusal,
        "The machine that runs quorate must have disk space for the backup and its test restore.",
        "A backup that does not fit would fail the run after all the preparation, though before any member is stopped.",
        ["Free up disk space, set `to` in the `backup` block to a directory with more space, or remove old \
          backups with ", quorate!("backup", "prune"), "."];
    DiskRoom: "disk-room", plan Refusal,
        "Each file system must have space for the total that the plan writes to it.",
        "Files that fit individually may not fit together.",
        "Free up space on the file system named in the refusal.";
    DiskStore: "disk-store", plan Refusal,
        "There must be disk space for the releases that are staged and kept.",
        "Both the new and the old binaries are stored on the hosts before any member is stopped.",
        "Free up disk space.";
    DowngradeUnderWay: "downgrade-under-way", plan Refusal,
        "A downgrade in progress must be finished or canceled before any other version change.",
        "After `downgrade enable`, etcd holds the cluster at the target version, whichever version the members run.",
        "Declare the downgrade's target version to finish it, or the original version to cancel it, then apply.";
    EtcdctlStays: "etcdctl-stays", plan Warning,
        harmless "The members do not depend on it.",
        "The etcdctl next to a member's binary should match the version that the member will run.",
        "quorate replaces only the server binary. An old etcdctl lacks the new version's commands, and some commands \
         moved to etcdutl in 3.6.",
        "Set tools = \"update\" in a `release` block, or install etcdctl and etcdutl from the release archive.";
    CreatedByQuorate: "created-by-quorate", plan Refusal,
        "Only a cluster that quorate created can be destroyed. Its members are recognized by their cluster token.",
        "The units and binaries of any other cluster belong to whatever installed them.",
        "Check the cluster's name and addresses. Remove an adopted cluster the way it was installed.";
    FinalBackup: "final-backup", plan Refusal,
        harmless "The data is moved aside, and not deleted.",
        "A cluster is backed up before it is destroyed, which needs quorum.",
        "The backup is what `restore` brings back.",
        ["Start the members with ", quorate!("apply"), ". If they cannot form a quorum, run ",
         quorate!("destroy", "-skip-backup"), "."];
    CreatedOnce: "created-once", plan Refusal, symptom NoCluster,
        "A cluster that has served clients, or may have, is never created again.",
        "If no member has data, a disk may be unmounted or the hosts may be new. A new, empty cluster would be \
         mistaken for the old one.",
        ["Find the data, or restore a backup with ", quorate!("restore", "BACKUP"),
         ". To create a new, empty cluster, choose another name, and forget the old one with ",
         quorate!("state", "rm", "NAME"), "."];
    DestroyFinished: "destroy-finished", plan Refusal,
        harmless "The plan starts the members with the data that they had.",
        "No destruction of the cluster is unfinished.",
        "Starting the members would bring back a cluster that was meant to be gone.",
        ["Finish it with ", quorate!("destroy"), ". To keep the cluster, run ", quorate!("apply"), "."];
    CreatedAgain: "created-again", plan Warning,
        harmless "The spec declares the cluster, and the final backup and the old data stay.",
        "A cluster that was destroyed, and is still declared, is created again without its data.",
        "Clients would find an empty cluster under the old name and addresses.",
        ["Remove it from the spec, or restore its final backup with ", quorate!("restore", "BACKUP"),
         ", unless it should be empty."];
    ClusterIsNew: "cluster-is-new", plan Refusal,
        harmless "The command has -new-cluster, and the old cluster's backups stay.",
        "An empty cluster is created only if neither the spec's `identity`, a host nor the store of the backups knows the cluster.",
        "After the loss of the hosts and the state, clients would find an empty cluster where their data was.",
        ["Run ", quorate!("restore", "BACKUP"), ". For a new, empty cluster, run ",
         quorate!("apply", "-new-cluster"), "."];
    MinMembers: "min-members", plan Refusal,
        "A plan must end with at least `min_members` voters.",
        "A generated member list may come back incomplete, and healthy members would then be removed.",
        "Correct the list of members, or lower `min_members` in the `rollout` block.";
    SpecCurrent: "spec-current", plan Decision,
        "The plan undoes what another checkout has applied.",
        "A spec that has missed a change looks like a request to revert it, even by a downgrade.",
        "Update the spec, unless the change is meant to be reverted.";
    ClusterRenamed: "cluster-renamed", plan Warning,
        harmless "Nothing is deleted, and the records can be moved at any time.",
        "The state should have a cluster under the name that the spec gives it.",
        "Runs, backups and the drift baseline are found by name, so a rollback or a restore would miss them.",
        ["Run ", quorate!("state", "mv", "OLD", "NEW"), "."];
    HostsEmpty: "hosts-empty", plan Refusal,
        harmless "Creating a member overwrites no file, and its ports must be free.",
        "With adopt = true, each host must have a member. With adopt = false, the host of a new member must be empty.",
        "This prevents mistaking an existing cluster for empty hosts, or the reverse.",
        "Set adopt in the runtime block to the value that you intend.";
    DataDiskMounted: "data-disk-mounted", plan Refusal,
        "If /etc/fstab lists a disk for a new member's data, the disk must be mounted.",
        "Data written under the mount point is hidden once the disk is mounted, such as after a reboot. The disk may \
         also hold an older member.",
        "Mount the disk, then plan again.";
    PortsFree: "ports-free", plan Refusal,
        "The ports of a new member must be free on its host.",
        "The listener may be the intended cluster, in a different directory or unit than the spec sets. quorate never \
         creates an empty cluster next to it or in its place.",
        "Set the correct directory or unit in the runtime block, or give the member different URLs.";
    CertificatesFitUrls: "certificates-fit-urls", plan Refusal,
        "A new member's URLs must use https:// if certificates are declared for them, and http:// otherwise.",
        "With http://, etcd silently ignores certificates and sends everything in cleartext. With https://, it does \
         not start without them.",
        "Use https:// in client_url and peer_url and declare the certificates in `settings`, or use http:// without \
         certificates.";
    HostsReady: "hosts-ready", plan Info,
        "The units or processes were found, and the certificates are valid.",
        "This summarizes the host checks when they all pass.",
        "Nothing.";
    MemberBinary: "member-binary", plan Refusal,
        "The binary of a stopped member must report its version.",
        "quorate must know which version wrote the data before any binary opens it.",
        "Restore the binary that the member last ran.";
    MemberCanBeMade: "member-can-be-made", plan Refusal,
        "quorate must be able to generate a new member's arguments and unit.",
        "This finds a value that a unit cannot contain before anything is created.",
        "Correct the value named in the refusal.";
    MemberName: "member-name", plan Refusal,
        "A restored member must have its declared name.",
        "The name goes into the new member list.",
        "Correct the label of the `member` block.";
    MemberNotDeclared: "member-not-declared", plan Refusal,
        harmless "That member keeps its data, and has no quorum.",
        "A member of the existing cluster is not declared, so a restore or `destroy` does not stop it.",
        "If the undeclared members have a quorum, they keep the old cluster alive, so the restore is refused.",
        "Declare the member, remove it from the cluster, or make sure that it is stopped.";
    MembersAbove: "members-above", plan Warning,
        harmless "The plan only starts members, on the binaries that they have.",
        "All members are down on the minor version above the declared one, and etcd supports that downgrade.",
        "Only running members can report how far a downgrade has progressed, so they are started unchanged.",
        "Apply again to downgrade.";
    MembersDown: "members-down", plan Warning,
        harmless "A member that is down gets no worse, and `status` reports it.",
        "Some members do not respond.",
        "The rollback covers all members, including those.",
        "No action is needed. Each member is started after it is rolled back.";
    MembersMade: "members-made", plan Info,
        "Every member exists as declared, and none has served clients yet.",
        "An interrupted creation continues from this point.",
        ["No action is needed. ", mention!("apply"), " starts the members."];
    MembersOfTwoMinors: "members-of-two-minors", plan Warning,
        harmless "The plan only starts members, on the binaries that they have.",
        "All members are down, on two releases of the same or adjacent minor versions.",
        "A run between the two releases was interrupted, and then the hosts went down. The members are started \
         unchanged, because the cluster version is unknown until they are serving.",
        "Apply again to continue, or roll back.";
    MembersNearClusterVersion: "members-near-cluster-version", plan Refusal,
        "Every member must run the cluster's minor version or the declared one.",
        "Any other version does not fit a single upgrade or downgrade.",
        "Declare a release of the minor version that members already run.";
    NoStepDown: "no-step-down", plan Refusal,
        "No member is moved to an older release, except by one minor version where etcd supports that downgrade.",
        "An older binary refuses to start on newer data, or starts and misbehaves.",
        ["Declare the newest running release. To return to an older one, use ", quorate!("rollback"),
         ", or restore a backup with ", quorate!("restore", "BACKUP"), "."];
    NotReserved: "not-reserved", plan Decision,
        "No other member has a reservation from `prepare-stop`.",
        "The reserved member may go down at any moment, although it still looks healthy.",
        ["Wait until the reservation ends, or end it with ", quorate!("prepare-stop", "-release", "NAME"), "."];
    NotVetoed: "not-vetoed", plan Refusal,
        "No `before_job` hook exits with 1.",
        "That is how a hook says that the job must not be done now.",
        "Try again later. `maintain` asks again in its next round.";
    NothingToHoldBefore: "nothing-to-hold-before", plan Warning,
        harmless "A patch upgrade can be rolled back at any time.",
        "hold_before pauses a run only before it completes a minor version upgrade.",
        "A patch upgrade can be rolled back at any time, so it has no point of no return to pause before.",
        ["To stop after a member, press Ctrl-C, which ends the run at a safe point. Continue with ",
         quorate!("apply"), "."];
    NothingToAdopt: "nothing-to-adopt", plan Refusal,
        "With adopt = true, there must be an existing cluster to adopt.",
        "No member was found on any host.",
        "Correct the addresses, or set adopt = false to create a cluster.";
    OldBinaryKept: "old-binary-kept", plan Refusal,
        harmless "The binary has the right version, and a gate checks that the member comes back.",
        "A member's previous binary must still be on its host.",
        "A rollback reinstalls that binary.",
        "Copy the binary to the path named in the refusal.";
    OneMinorAtATime: "one-minor-at-a-time", plan Refusal,
        "A cluster must be upgraded one minor version at a time.",
        "etcd does not support skipping a minor version, but does not prevent it either.",
        "Use `via` to set a release for each minor version in between.";
    OneRelease: "one-release", plan Refusal,
        harmless "The next `apply` does what is left, and `drift` reports it until then.",
        "A version change must be finished before members are restarted or defragmented.",
        "While versions are mixed, only an upgrade or a rollback knows which gates and rollbacks apply.",
        ["Finish it with ", quorate!("apply"), ", or revert it with ", quorate!("rollback"), "."];
    StaleVotersFound: "stale-voters-found", plan Refusal,
        "`restart -correct-voters` needs a running member whose raft snapshot has stale voters.",
        "It may stop writes, so it restarts no other member.",
        ["Run ", quorate!("status"), "."];
    RebootNeighbors: "reboot-neighbors", plan Refusal,
        "Every other cluster of the spec on a host can do without that host.",
        "A reboot stops all members on the host, whichever cluster they belong to.",
        "Repair the other cluster.";
    RebootRequired: "reboot-required", plan Refusal,
        "With -if-required, each host can report whether it needs a reboot.",
        "A host that cannot would otherwise keep its old kernel unnoticed.",
        "On RHEL, install dnf-plugins-core or yum-utils. Elsewhere, leave out -if-required.";
    RebootSafe: "reboot-safe", plan Refusal,
        "The member starts at boot with its data, and Quorate runs on another machine.",
        "A member that stays down after a reboot leaves the cluster one failure from an outage.",
        "Enable the unit, and list the data disk in /etc/fstab.";
    RebootedOnce: "rebooted-once", plan Warning,
        harmless "The host has had its reboot.",
        "A host that an unfinished run has rebooted within the last day is not rebooted again.",
        "Repeating an interrupted command must finish it, not start it over.",
        ["To reboot it again, run ", quorate!("reboot"), " once more after this run."];
    SettingsRewritten: "settings-rewritten", plan Info,
        "Options that the new version does not accept are rewritten in the file that sets them, as part of the \
         member's step.",
        "The spec sets settings = \"rewrite\". The plan shows the change, and rolling back the step reverts it.",
        "Review the change in the plan. To make it yourself, set settings = \"keep\".";
    OptionRemoved: "option-removed", plan Refusal,
        "The new version must recognize every option that a member is started with.",
        "Otherwise it exits with status 2 at startup.",
        "Remove the option, or use the replacement named in the refusal.";
    OptionThatGuards: "option-that-guards", plan Refusal,
        "The new version must not silently ignore an option that protects the member.",
        "The member would start, but with less protection than before.",
        "Use the replacement named in the refusal.";
    OptionTurnedOff: "option-turned-off", plan Decision,
        "The new version silently ignores an option that a member sets in its environment or config file.",
        "The member would start, but without what that option does today.",
        "Set settings = \"rewrite\" in the `rollout` block, or make the edit that the plan shows.";
    OptionWithoutEffect: "option-without-effect", plan Warning,
        harmless "The member behaves as before. A loss is reported as `option-turned-off` or `option-that-guards`.",
        "A member sets an option that the new version ignores, or is the first to read.",
        "The member's files no longer describe what it does.",
        "Make the edit that the warning shows.";
    PointsNeeded: "points-needed", plan Refusal,
        "Rollback points are used only if there is no other way to roll back.",
        "Using them would needlessly lose the writes made since they were taken.",
        ["Run ", quorate!("rollback"), " without -points."];
    QuorumWithoutMember: "quorum-without-member", plan Refusal,
        harmless "The spec sets allow_downtime, or the command is a repair that needs it.",
        "The cluster must keep quorum while one member is stopped.",
        "Writes must continue while members are upgraded one at a time.",
        "Add members until there are three, or accept the downtime with allow_downtime = true in the `rollout` block.";
    HostPrograms: "host-programs", plan Refusal,
        harmless "The program gets none of your files, or the spec sets require_sandbox = false. A backup does not run \
         it at all.",
        "A program that only a host has supplied should run on the controller only in a sandbox.",
        "Test restores and rehearsals run the programs of the members' image, and the controller has the keys to every host.",
        "Add a `release` block with the `url` or `sha256` of the archive, whose programs are then used instead. Or \
         install util-linux, and allow this account to create namespaces. If you trust the hosts, set require_sandbox = false.";
    ReleaseAvailable: "release-available", plan Refusal,
        "The release must be available for every host's architecture.",
        "It is staged on all hosts before any member is stopped.",
        "Correct the `release` blocks.";
    ReleaseChecksum: "release-checksum", plan Warning,
        harmless "The archive is a file of yours, a host runs its binary already, or it is in your own cache. Any \
         other is the decision `release-unverified`.",
        "A release should be verified against a known checksum.",
        "Otherwise its checksum is trusted on first use and pinned in the plan.",
        ["Set sha256 or sha256sums in the `release` block. ", mention!("plan", "-verbose"), " shows the digest."];
    ReleaseKnown: "release-known", plan Refusal,
        harmless "The spec declares that version, and one that loses data is refused.",
        "The declared version must be a known release that is not marked as bad.",
        "Some releases lose data or do not start.",
        "Declare the release that the message suggests.";
    ReplacementNote: "replacement-note", plan Refusal,
        "The marker files next to the data directories must be readable and describe the same replacement.",
        "The whole cluster's data is being replaced, and the run that continues must know what replaces it.",
        "Do not delete the marker files. Run the command named in the refusal.";
    ServedMeanwhile: "served-meanwhile", plan Refusal,
        "An interrupted rollback or restore needs an explicit option to finish if members may since have served \
         clients from the data that it would replace.",
        "Hosts start their members after a reboot, and clients resume writing. Finishing would discard those writes.",
        ["To finish anyway, run ", quorate!("rollback", "-points"), " or ", quorate!("restore", "-from-scratch", "BACKUP"),
         ". If no data has been replaced yet, ", quorate!("rollback", "-cancel"), " cancels it."];
    RestoreKnown: "restore-known", plan Refusal,
        "A backup is restored only into a version that is known to support it.",
        "Other versions lose data or fail to start.",
        "Declare one of the versions named in the refusal.";
    RestoreLosesWrites: "restore-loses-writes", plan Warning,
        harmless "That is what a restore is for, and a cluster with a quorum is backed up first.",
        "The restored cluster will not contain writes made after the backup.",
        "A restore returns the cluster to the moment of the backup.",
        "Take a new backup first, if a member is available to take it from.";
    RevisionsGoBack: "revisions-go-back", plan Decision,
        "The revision cannot be raised above those that clients have seen.",
        "A watcher that is ahead of the cluster gets neither events nor an error, and a revision that is used twice \
         defeats fencing tokens.",
        "Restart the clients that watch or cache keys, or are logged in, afterwards. -bump-revision=0 also accepts this.";
    BumpRevisionSupported: "bump-revision-supported", plan Refusal,
        "-bump-revision needs data that has v3 keys, and a backup that has no v2 keys.",
        "Without the bump, the revision would decrease, which is what the option is meant to prevent.",
        "Go on without -bump-revision, and restart the clients that watch keys.";
    RollbackPoints: "rollback-points", plan Refusal,
        harmless "The run takes a verified backup.",
        "Each member should have a rollback point: a copy of its data directory taken just before its upgrade.",
        "After the upgrade completes, a full set of rollback points is the rollback that loses the fewest writes.",
        "Keep rollback_points enabled, with a large enough max_size.";
    RollbackTarget: "rollback-target", plan Refusal,
        "The version to roll back to must be unambiguous.",
        "A rollback reverts exactly one upgrade.",
        "Pass -to VERSION.";
    RoomForRestore: "room-for-restore", plan Refusal,
        "There must be disk space for the restored data next to the existing data.",
        "Old data is moved aside, never deleted.",
        "Free up disk space.";
    RungKnown: "rung-known", plan Refusal,
        "The requirements of a rung must be known.",
        "quorate does not apply a rung that has no knowledge file.",
        "Use a knowledge directory that has the rung.";
    SettingsObsolete: "settings-obsolete", plan Warning,
        harmless "The upgrade gives the members its replacement.",
        "`settings` should not declare an option that the declared version has removed or replaced.",
        "With settings = \"rewrite\", the upgrade rewrites such an option on the members and ignores the declaration.",
        "Remove it from the spec, or declare its replacement after the upgrade.";
    StopTimeout: "stop-timeout", plan Warning,
        harmless "The run moves the leadership before it stops a member, and etcd survives being killed.",
        "The unit should give a member enough time to stop.",
        "systemd kills a member that exceeds the timeout, and transferring leadership takes time.",
        "Raise TimeoutStopSec in the unit.";
    SystemdThere: "systemd-there", plan Refusal,
        "With the \"systemd\" runtime, each host must be running systemd.",
        "That runtime stops and starts members through their units.",
        "Declare a different runtime.";
    TrialLetIn: "trial-let-in", plan Refusal,
        "If authentication is enabled, a test restore of v2 keys needs a user and a password in the spec.",
        "The restored copy has the cluster's users, but quorate connects to it without TLS and so cannot authenticate \
         by certificate.",
        "Set `user` and `password` in the `client` block, or verify = \"hash\" in the `backup` block.";
    UnattendedRepair: "unattended-repair", plan Refusal,
        "`maintain` replaces a member only if the others are healthy, hold the same data, and match the spec.",
        "Without a person, nothing may be rebuilt from doubtful data, and no edit of the spec may be applied.",
        ["Check ", quorate!("status"), ", then run ", quorate!("apply", "-replace=NAME"), "."];
    QuorumUnproved: "quorum-unproved", plan Decision,
        "Before a member is stopped, the links between the others or the voters that they count cannot be checked.",
        "If a link is broken or a voter is stale, the others have no quorum until the member is back.",
        "Remove the cause that the decision names, such as a host without bash.";
    VetoHookWorks: "veto-hook-works", plan Refusal,
        "Each `before_job` hook exits in time, with 0 or 1.",
        "A hook that cannot answer may have had a reason to veto the job.",
        "Fix the hook.";
    UnitTakesAlong: "unit-takes-along", plan Warning,
        harmless "The run starts those services again.",
        "No other service on the host should stop with a member's unit.",
        "When a unit stops, systemd also stops the units that require it, and does not start them again.",
        "No action is needed: quorate restarts the services that were running. If a service must stay up, make it \
         depend on etcd with Wants= only.";
    BackupThroughQuorum: "backup-through-quorum", plan Refusal, symptom NoQuorum,
        "A backup should be taken while the cluster has quorum.",
        "Without quorum, there is no way to confirm that a member has all acknowledged writes.",
        ["Start the stopped members with ", quorate!("apply"), "."];
    StoreWritable: "store-writable", plan Refusal,
        "The directory for staged releases must be writable on each host.",
        "Otherwise the run would fail at its first step. On CoreOS and Flatcar, /usr is read-only.",
        "Set `store_dir` in the runtime block to a writable directory, such as /opt/quorate.";
    BinaryReplaceable: "binary-replaceable", plan Refusal,
        "A member's binary must be replaceable in place.",
        "A binary in a read-only system image can only be replaced with the whole image.",
        "Copy the binary to a writable directory, have the unit start it from there, and restart the members one at a \
         time.";
    UnsupportedArch: "unsupported-arch", plan Refusal,
        "A member must have ETCD_UNSUPPORTED_ARCH in its environment if its next version needs it.",
        "On arm64, etcd before 3.5 exits without it.",
        "Set it to the host's architecture, or set settings = \"rewrite\" in the `rollout` block.";
    UnitLeavesBinary: "unit-leaves-binary", plan Warning,
        harmless "A gate checks the binary that runs, and the member is rolled back.",
        "A member's unit should not modify the binary when it starts.",
        "A command that installs or links the binary at startup would restore the old version after the swap.",
        "Make the command install the new version, or remove it. Otherwise the member is rolled back to the old binary \
         and the run fails.";
    V2BackupPossible: "v2-backup-possible", plan Refusal,
        "quorate must be able to back up all of the cluster's data before it stops a member.",
        "Only a v2 backup contains v2 keys, and only a snapshot contains v3 keys.",
        "Follow the fix in the refusal.";
    V2KeysNotInBackup: "v2-keys-not-in-backup", plan Decision,
        "The cluster has v2 keys, but the backup being restored has none.",
        "The restore would lose the v2 keys.",
        "Restore a backup that has both v2 and v3 keys.";
    DataOfAnotherCluster: "data-of-another-cluster", plan Decision,
        "The backup or snapshot file is from another cluster than the one whose data it replaces.",
        "That is right for seeding a cluster, and otherwise means that the wrong file was named.",
        ["Choose a backup from ", quorate!("backup", "list"), "."];
    OldMembersStopped: "old-members-stopped", plan Decision,
        "A restore cannot stop the members that are not declared, or whose hosts it cannot reach.",
        "If they keep running or come back, two clusters may take writes.",
        "Declare them, or make sure that they stay off. For a drill, restore with -as-copy.";
    UsersGoBack: "users-go-back", plan Decision,
        "Older data has the users and roles of its time, and today's cannot be carried into it.",
        "Deleted users, old passwords and revoked permissions would work again, and authentication may be off.",
        "Repeat the later changes right afterwards, or declare the users in an `auth` block.";
    BackupUnproved: "backup-unproved", plan Decision,
        "The files that a rebuild installs are not signed, or a backup is plain although the spec encrypts.",
        "Any account that can write to the store could replace the data, or have a program run as root.",
        "Make sure that you trust every account that can write to the store. -allow-unsigned also accepts this.";
    BackupBeforeRestore: "backup-before-restore", plan Refusal,
        "A cluster that has a quorum is backed up before a restore or a rollback replaces its data.",
        "The wrong backup may have been chosen, and then this one has the only copy of the later writes.",
        "If the cluster is too damaged to be backed up, add -skip-backup.";
    BackupRebuilds: "backup-rebuilds", plan Refusal,
        harmless "The data is restored whole, and the warning names what stays as it was recorded.",
        "The backup and the spec must have all that a member needs on an empty host.",
        "A member without its unit, its keys or a certificate for its address could not start.",
        "Put the missing files on the host, or add a `certificates` block. Set include_keys for later backups.";
    BackupOrigin: "backup-origin", plan Refusal,
        harmless "The command has -allow-unsigned, or the doubtful files are not used.",
        "A backup must match the state's record of it. With signed_by, whatever is read from the store must be signed.",
        "Encryption and checksums do not show who wrote a backup, and a rebuild installs its files as root.",
        "Use another backup, or add -allow-unsigned for one that is older than signed_by. Set signed_by to have later \
         backups proved without the state.";
    BackupSigned: "backup-signed", plan Refusal,
        "With signed_by, a command that writes backups needs the private key of one of those public keys.",
        "An unsigned backup would be refused when it is needed.",
        "Set QUORATE_SIGNING_KEY_FILE to the path of the private key, or QUORATE_SIGNING_KEY to its content.";
    WalDir: "wal-dir", plan Refusal,
        "A restored member's write-ahead log must not be on a disk that is mounted below member/.",
        "That disk would be moved aside with the data, and be mounted over the new log at the next boot.",
        "Mount that disk elsewhere, and set wal-dir.";
    WayBackByAddingAgain: "way-back-by-adding-again", plan Refusal,
        "If the older binary cannot read the newer one's data, a member is rolled back by removing it from the cluster \
         and adding it again.",
        "While versions are mixed, rejoining without its data is the member's only rollback. While it is out of the \
         member list, another member must hold the cluster version back, and all other members must stay up.",
        "Follow the fix in the message. The last member of such a rung cannot be rolled back by itself.";
    WayDownKnown: "way-down-known", plan Refusal,
        "A fully upgraded cluster is downgraded by one minor version only if etcd's downgrade API supports it.",
        "The API first lowers the cluster version and each member's storage version. Without that, an older binary \
         would not start.",
        "Declare a version that supports a downgrade. To reach an older one, restore a backup.";
    WritesLost: "writes-lost", plan Warning,
        harmless "That is what the command asks for, and the replaced data is kept.",
        "Writes made after the newest rollback point are lost.",
        "All members return to the data that they had at that time.",
        "Nothing is deleted. The replaced data is kept next to the data directory.";
    StagesConverge: "stages-converge", plan Refusal,
        harmless "The rest is not done, and the next plan refuses it with its reason.",
        "Each stage of a plan brings the cluster closer to the spec.",
        "If two parts of the spec ask for different values, the stages would undo each other forever.",
        "Remove one of the two from the spec. It is usually an option in `settings` that `tls` or an address also sets.";
    StartFirst: "start-first", plan Warning,
        harmless "Starting a member changes nothing else.",
        "Members that are only stopped are started, even if the rest of the spec is refused.",
        "The cluster may need them for quorum, and every other change needs a healthy cluster.",
        ["After they have started, run ", quorate!("plan"), " to see what is refused."];
    GoesBack: "goes-back", plan Refusal,
        harmless "These options open no access and cut off no client. Otherwise it is the decision `tls-goes-back`.",
        "A rollback or restore keeps today's addresses, certificates and paths, and leaves each member with options that its version accepts.",
        "Today's clients depend on them, and trust that was withdrawn must not return.",
        ["Remove an option that the older version lacks. If options have gone back with an unfinished upgrade, run ", quorate!("apply"), " afterwards."];
    StartTimeout: "start-timeout", plan Refusal,
        "systemd gives each member enough time to load the restored data.",
        "It would otherwise kill the members at every start, after their data has been replaced.",
        ["Set TimeoutStartSec=0 in the member's unit."];
    ClientsComeThrough: "clients-come-through", plan Warning,
        harmless "These changes concern few clients, and a rollback to the old release loses nothing. A likely \
         lockout is the decision `clients-locked-out`.",
        "A plan names each change of its releases that can lock out a client.",
        "The health gates pass while a client is locked out, and even a patch release can do that.",
        ["Read about each change with ", quorate!("explain", "NAME"), ", and update the clients that it concerns first."];
    FileManaged: "file-managed", plan Warning,
        harmless "The member still starts with the old content, and `drift` reports it. Otherwise it is the decision \
         `undone-by-owner`.",
        "A warning that a file which the run edits has the header of Ansible, Chef, Puppet or Salt.",
        "That tool writes the old content back at its next run, and the member may not start with it.",
        "Make the same change in that tool, and keep it from running until then.";
    LocksGoBack: "locks-go-back", plan Decision,
        "Older data has the locks of its time, and today's cannot be carried into it.",
        "A former holder takes over again, although another client has held the lock since.",
        "Stop the clients that could win a lock back, such as Patroni on the replicas.";
    GatewayClients: "gateway-clients", plan Warning,
        harmless "The spec asks for both, and the cluster has no keys of such a client. Otherwise it is the decision \
         `known-client-locked-out`.",
        "With authentication and client-cert-auth, etcd's JSON gateway rejects a certificate that has a common name.",
        "Clients that use it, such as Patroni and APISIX, are locked out even with the right password.",
        ["Give them a certificate from ", quorate!("cert", "client", "NAME", "-no-common-name"), " first."];
    OldAddress: "old-address", plan Warning,
        harmless "The run removes no address, and `status` names the cure if the connections hang.",
        "An old address is removed from a host only while its member is stopped.",
        "The kernel keeps using it as the source of peer connections. They hang when it goes away, and the cluster \
         loses its leader.",
        ["On one host at a time: stop etcd, remove the address, and run ", quorate!("apply"),
         " to restart the member."];
    SharedClientPort: "shared-client-port", plan Refusal,
        harmless "The port is as it was, and a gate catches a member that does not respond.",
        "A client port serves both HTTP and HTTPS only on etcd 3.4.25, 3.5.8 or later.",
        "Earlier releases often start without plain gRPC there. The move to TLS and tls = \"optional\" need such a port.",
        "Upgrade in one apply, and change TLS in the next.";
    MemberHasMoved: "member-has-moved", plan Refusal,
        "A member gets a new address only once it has left the old one, and has brought its current data.",
        "A copy of a member has the same ID. With older data it exits at its start, and the cluster has lost the original.",
        "Stop the member at the old address and copy its data again, or replace it.";
    HostsMoved: "hosts-moved", plan Refusal,
        "A cluster has quorum while its members' addresses change.",
        "The addresses are in the member list, which only a quorum can change.",
        ["Give the hosts their old addresses as well and apply, or run ", quorate!("recover"), "."];
    AuthLockout: "auth-lockout", plan Refusal,
        "After a change of users, quorate still has the root role.",
        "Only that role can take backups and change users, so nothing could undo the change.",
        "Set `user` and `password` in the `client` block, and keep that user and the user root.";
    RuntimeExternal: "runtime-external", plan Refusal,
        harmless "The plan changes no member.",
        "A cluster with runtime \"external\" is only used through its API.",
        "Another tool runs its members, so quorate can neither stop nor start one, nor read its files.",
        "Make the change with that tool, and then update the spec.";
    StatefulSetOwner: "statefulset-owner", plan Refusal,
        harmless "The members still start with the old values, and `drift` reports them. Otherwise it is the decision \
         `undone-by-owner`.",
        "No operator controls the StatefulSet. If Helm, Argo CD or Flux manages it, the plan says what to change there.",
        "An operator would act during the run, and the next sync would undo it.",
        "Make the change through the operator, or change the values after the run.";
    StatefulSetSize: "statefulset-size", plan Refusal,
        "The members are the first pods of their StatefulSet, and each keeps its volume.",
        "A StatefulSet adds and removes only its last pod.",
        "Declare the members without a gap.";
    StatefulSetAccess: "statefulset-access", plan Refusal,
        "Quorate can lock and change the StatefulSet, and start a helper pod beside each member.",
        "The image of etcd has no shell, so only another pod can read and move a member's files.",
        "Use the Role for changing and the helper image that docs/how-to/statefulsets.md describes.";
    ContainerMembership: "container-membership", plan Refusal,
        "A new container is made from the unit or Compose file of a member on another host, or already exists.",
        "Quorate copies those files, but does not invent services, volumes or ports.",
        "Define the new container yourself and create it without starting it. Then apply again.";
    StartScript: "start-script", plan Refusal,
        harmless "The run only turns off what could delete data or remove a member.",
        "No operation is planned in which an image's start script could delete data or change the member list.",
        "With peers, Bitnami's script starts a temporary etcd, and deletes the data directory if the peers reject it or, \
         from 3.6 on, if it logs a fatal error.",
        "Have the containers run etcd itself. In a StatefulSet, quorate does that by itself where it can.";
    ContainerReplaceable: "container-replaceable", plan Refusal,
        "Quorate must be able to change the member's image alone, and a new container must get the mounts of the old one.",
        "Quorate changes the version by replacing that name, and the unit or Compose then creates a new container.",
        "Change the unit, script or Compose file as the refusal describes.";
    KubeadmConfig: "kubeadm-config", plan Refusal,
        harmless "The member still starts from what kubeadm writes, or the spec sets update_kubeadm. Otherwise it is \
         the decision `undone-by-kubeadm`.",
        "A warning that kubeadm does not know of a change to etcd's manifest.",
        "`kubeadm upgrade` writes the manifest again from the ConfigMap kubeadm-config, which may bring back the old \
         image and options.",
        "Set update_kubeadm = true in the runtime block, or make etcd.local in that ConfigMap match.";
    KubeletRunning: "kubelet-running", plan Refusal,
        "The kubelet must run on the host of a static pod, and the pod must not be stopping.",
        "Only the kubelet stops and starts a static pod. etcd keeps running without it, but would not follow its \
         manifest.",
        "Start the kubelet.";
    OneManifest: "one-manifest", plan Refusal,
        "Only one file in the kubelet's folder may define a member's pod.",
        "The kubelet reads every file there, including a copy such as etcd.yaml.bak. It would bring the old version \
         back seconds after the new one turns healthy.",
        "Move the copy out of the folder.";
    ProbesValid: "probes-valid", plan Refusal,
        "The probes of a static pod must work with its new version and options.",
        "The kubelet kills a member whose liveness or startup probe fails.",
        "Set settings = \"rewrite\" in the `rollout` block to have the probes adapted, or change them in the manifest.";
    ClientUrls: "client-urls", plan Warning,
        harmless "An endpoint that the clients know stays, or the spec asks for the change. Otherwise it is the \
         decision `endpoints-replaced`.",
        "Clients must know the endpoints that remain before a member's client URL goes away.",
        "A client that knows only removed members loses the cluster, and with it its leases and locks.",
        "Update the clients first. If their new endpoints do not exist yet, add a client_urls hook, or set hold_before \
         = \"remove\" in the `rollout` block.";
    InitialCluster: "initial-cluster", plan Warning,
        harmless "The list was outdated before, or the member only ever joins. Otherwise it is the decision \
         `initial-cluster-outdated`.",
        "A member's initial-cluster should list the current members once the member list has changed.",
        "etcd ignores it while the member has data. Started without data, the member could form a new, empty cluster.",
        "Set initial-cluster as the warning shows, and initial-cluster-state to existing, or set settings = \
         \"rewrite\".";
    MemberCanJoin: "member-can-join", plan Refusal,
        "A new or replaced member must be able to start before the member list changes.",
        "Otherwise a replacement would leave the cluster with one member fewer.",
        "Correct the member's block or its configuration, as the refusal describes.";
    MemberComplete: "member-complete", plan Refusal,
        "A member has its account, binary, unit, options and certificates.",
        "It cannot start without them. Quorate installs what the spec, a release, another member or a backup has.",
        ["Run ", quorate!("restore", "-missing-files"), ", or install the part on the host again."];
    MemberFiles: "member-files", plan Warning,
        harmless "The member is tried on its host before it joins.",
        "A new member of an adopted cluster gets copies of an existing member's unit and configuration files.",
        "All members are then maintained the same way. If the files cannot be copied, it gets quorate's own unit.",
        ["Review the files with ", quorate!("plan", "-verbose"),
         ", and install whatever else the unit needs on the new host."];
    MemberRetired: "member-retired", plan Warning,
        harmless "The cluster rejects a removed member.",
        "A removed member is stopped and disabled, and its data is moved aside, if its host can be reached.",
        "The cluster rejects a removed member, but its service would keep trying to start.",
        "If the host returns, apply again while the member is declared absent, or stop and disable etcd there.";
    RemovalEndsUpgrade: "removal-ends-upgrade", plan Warning,
        harmless "The spec declares the newer version, and the run takes a backup first.",
        "Removing or replacing the last member on the older minor version completes an upgrade.",
        "The cluster version rises as soon as every listed member runs the newer minor version.",
        ["To undo the upgrade instead, run ", quorate!("rollback"),
         " first, which needs the data of every member. Otherwise going back takes a downgrade or a restore."];
    ReplacedOnce: "replaced-once", plan Warning,
        harmless "The member has been replaced.",
        "An apply that stopped after its replacements does not repeat them when it is run again.",
        "Members are changed only while all others are healthy, and an interrupted upgrade may have left one down.",
        "To replace the member a second time, finish this apply, then run it again.";
    MembershipFirst: "membership-first", plan Warning,
        harmless "The rest is not done, and the next plan refuses it with its reason.",
        "Members change first, at the running version. Changes of the version and the settings follow.",
        "A failed member can then be replaced even if the rest of the spec cannot be applied yet.",
        ["After the members have changed, run ", quorate!("plan"), " to see what is refused."];
    MembershipQuorum: "membership-quorum", plan Refusal, symptom NoQuorum,
        "The cluster must have quorum to change its member list, and at least one serving member must stay.",
        "A membership change is a raft entry, and a new member copies its data from the leader.",
        ["Start the members that have their data. If a majority is lost, run ", quorate!("recover"), "."];
    MembershipSupported: "membership-supported", plan Refusal,
        harmless "The other voters keep a quorum, and a member that does not start is removed again.",
        "Members are changed through the v3 API, outside a downgrade, and join as learners if the version has them.",
        "A member that joins as a voter raises the quorum before it has started.",
        "Finish any downgrade. If possible, upgrade to a version with learners first.";
    OddVoters: "odd-voters", plan Warning,
        harmless "The spec declares that size, and the cluster works with it.",
        "A cluster should have an odd number of voters, and at least three.",
        "An even number raises the quorum without tolerating another failure.",
        "Add or remove one more member.";
    LostMembers: "lost-members", plan Warning,
        harmless "They are too few for a quorum, or the command has named them with -lost.",
        "A recovery leaves out the members whose hosts cannot be reached, and cannot stop them.",
        "The recovered cluster rejects them, but a majority of them would serve the old data as a second cluster.",
        "Keep their hosts off, or disable etcd and move its data aside there. Give each a new address or declare it \
         absent, and apply.";
    QuorumLost: "quorum-lost", plan Refusal,
        "A cluster is recovered only if it has no quorum, and the members that cannot be observed are too few to form \
         one.",
        "A recovery next to a live quorum would split the cluster in two.",
        ["Make the hosts reachable. If they are gone for good, name each member with ",
         quorate!("recover", "-lost=NAME"), "."];
    RecoveryLosesWrites: "recovery-loses-writes", plan Warning,
        harmless "No member that can be read has those writes, and the survivor gets those that a backup or the change log has.",
        "A recovery keeps only the writes that the survivor knows to be committed, or that the store has.",
        "The other members may have acknowledged more, and etcd discards the survivor's unconfirmed entries.",
        "If a majority of the members can be started with their data, do that instead.";
    LogIsNewer: "log-is-newer", plan Decision,
        "The change log or a backup may have writes that the survivor lacks, and cannot be read.",
        "A recovery gives the survivor the newest data in the store, and without that it loses those writes.",
        "Make the store readable, or give the decryption key with -age-key.";
    QuorumHasData: "quorum-has-data", plan Decision,
        "A quorum of members still has its data, but starting them does not help, or -from names a survivor.",
        "Repairing those members loses nothing, but a recovery keeps only the writes that one of them has.",
        ["Run ", quorate!("status"), " to see what keeps them from electing a leader."];
    SurvivorNotCopied: "survivor-not-copied", plan Decision,
        "Neither its host nor the backup store can take a copy of the survivor's data before its forced start.",
        "That start rewrites the log of what may be the last copy of the data.",
        "Free up disk space, or make the store readable.";
    KeysRestorable: "keys-restorable", plan Refusal,
        "A restore of keys needs etcd 3.4 or later, and a source that has at least one of the keys.",
        "Otherwise a mistyped prefix would look like a success.",
        ["Check the prefix, and find the moment before the deletion with ", quorate!("backup", "log"), "."];
    KeysSkipped: "keys-skipped", plan Warning,
        harmless "The keys that the cluster has now stay as they are.",
        "A restore of keys leaves out those that have changed since, and those that have a lease.",
        "A newer value may be the right one. A leased key may be a lock that its holder has released.",
        "Add -overwrite to reset changed keys, and -restore-leases for the keys of leases that still exist.";
    ObjectsStay: "objects-stay", plan Refusal,
        harmless "Kubernetes deletes again only what was gone.",
        "Restored Kubernetes objects have no deletionTimestamp, and their namespace exists and is not being deleted.",
        "Otherwise Kubernetes deletes them again within seconds of the restore, or cannot use them.",
        ["Find the moment before the deletion began with ", quorate!("backup", "log", "-namespace=shop"),
         ", and restore that namespace."];
    SurvivorFound: "survivor-found", plan Refusal,
        harmless "A copy of the survivor's data is kept, and a failed start is rolled back.",
        "A cluster is recovered from a declared voter whose data has been shown to start, with an additional option.",
        "All other members copy their data from it.",
        ["Choose another member with ", quorate!("recover", "-from=NAME"),
         ". If no member has data, restore a backup."];

    // The decisions about a change that keeps the data.
    OpenToNetwork: "open-to-network", plan Decision,
        "A new cluster listens on the network, and a port has no TLS or checks no identity.",
        "Anyone who can reach it can read and write all keys, or pose as a member.",
        ["Run ", quorate!("cert", "init"), ", and add the `certificates` block that it prints."];
    SharedCa: "shared-ca", plan Decision,
        "A new cluster has one CA for its clients and its peers.",
        "The peer port then accepts every client's certificate, so a client can pose as a member and bypass \
         authentication.",
        "Declare the peers' CA in a `peer` block inside `certificates`. allow_ca_merge = true also accepts this.";
    ReleaseUnverified: "release-unverified", plan Decision,
        "No checksum is known for a downloaded release that the hosts do not run yet.",
        "Its server, or anyone who can write there, decides what runs on every host.",
        "Check the digest, and set sha256 or sha256sums in the `release` block.";
    DataNotDurable: "data-not-durable", plan Decision,
        "Data moves into memory, or to a disk that nothing mounts at boot.",
        "After a power cut, the members come back without their data.",
        "Choose a disk that /etc/fstab lists.";
    CaNewToClients: "ca-new-to-clients", plan Decision,
        "The members begin to present certificates from a new CA.",
        "A client that does not trust that CA is locked out.",
        "Give every client the new CA first. With hold_before = \"reissue\", the apply after the pause also accepts this.";
    CaWithdrawn: "ca-withdrawn", plan Decision,
        "The members stop trusting a CA of clients that is still valid.",
        "A client whose certificate is from that CA is locked out.",
        "List the CA in `trust` until every client has a new certificate.";
    SharedBinary: "shared-binary", plan Decision,
        "A new minor version replaces a binary that another etcd on the host uses.",
        "That etcd would change its version at its next start, without a backup and without its peers, and may not \
         start at all.",
        "Give the other etcd its own binary, or declare its cluster with the same version.";
    StartUnproved: "start-unproved", plan Decision,
        "Before a member is stopped, its files, its certificate or its proxy cannot be tried.",
        "If one of them is wrong, the member does not come back.",
        "Remove the cause that the decision names.";
    ClientsLockedOut: "clients-locked-out", plan Decision,
        "The run makes the members reject a kind of client that this cluster may have: by a new release, by required TLS or by \
         authentication.",
        "The health gates pass while a client is locked out.",
        "Update the clients that the decision describes first.";
    KnownClientLockedOut: "known-client-locked-out", plan Decision,
        "The cluster has the keys of a client that the change locks out, such as Patroni before 4.1.1.",
        "The health gates pass while that client is locked out. Patroni then makes its database read-only.",
        "Update that client, or give it the certificate that the decision describes.";
    RehearsalFailed: "rehearsal-failed", plan Decision,
        "The latest rehearsal of this change has failed.",
        "The same failure is likely on the real cluster.",
        ["Fix the cause that its report names, and run ", quorate!("rehearse"), " again."];
    UndoneByKubeadm: "undone-by-kubeadm", plan Decision,
        "kubeadm does not know of a new minor version, or of a move of data.",
        "`kubeadm upgrade` would write a manifest with which the member cannot start.",
        "Set update_kubeadm = true in the runtime block. If you change kubeadm-config yourself, set it to false.";
    UndoneByOwner: "undone-by-owner", plan Decision,
        "A package, Helm, Argo CD, Flux or a configuration tool owns what gets a new minor version, new URLs or a new \
         place for its data.",
        "Its next run puts back what the member can no longer start with.",
        "Make the same change in that tool, and keep it from running until then.";
    SyncDuringRun: "sync-during-run", plan Decision,
        "Argo CD or Flux manages the StatefulSet, and Quorate cannot see whether its sync is paused.",
        "A sync during the run would undo it halfway, and replace pods without any gate.",
        "Pause the sync for the run.";
    NoRestartTimer: "no-restart-timer", plan Decision,
        "Kubernetes does not admit the holder pod, with which a member that is stopped for its turn comes back by itself. \
         In `accept`, it also lets a run stop a member whose host cannot arm its timer.",
        "If the run is interrupted, that member stays down until the command is repeated.",
        "Remove the obstacle that the decision names: a missing permission, a policy or a quota.";
    ContextUnpinned: "context-unpinned", plan Decision,
        "The spec does not say in which Kubernetes cluster its StatefulSet is.",
        "The run would change the one of the current context, whichever that is.",
        "Set `uid` or `context` in the runtime block.";
    ChartSnapshotsEnd: "chart-snapshots-end", plan Decision,
        "The members leave the scripts with which Bitnami's chart takes its snapshots.",
        "The cluster has no new backups from then on.",
        ["Schedule ", quorate!("backup"), ", and turn off disasterRecovery in the values."];
    UnreviewedEdit: "unreviewed-edit", plan Decision,
        "A member's configuration has changed since it started, and this run would activate that.",
        "The edit is in no plan, and may remove a protection such as client-cert-auth.",
        ["Revert the edit or, if it is intended, run ", quorate!("restart"), " first."];
    ManualChange: "manual-change", plan Decision,
        "The run restarts a member in order to revert a change that was made by hand.",
        "The change may be an emergency fix, and the outage would then return.",
        ["To keep an option, declare its value in `settings`. To keep any other change, run ",
         quorate!("apply", "-refresh-only"), "."];
    EndpointsReplaced: "endpoints-replaced", plan Decision,
        "No client URL that the cluster has now is left after the run.",
        "Clients lose the cluster, and with it their leases and locks, unless they find it through DNS or a load \
         balancer.",
        "Add a client_urls hook, or change the members in two steps and update the clients in between.";
    UndeclaredEtcd: "undeclared-etcd", plan Decision,
        "A host that is rebooted runs another etcd, which the spec does not declare.",
        "Its cluster may lose its quorum.",
        "Declare that cluster in this spec.";
    InitialClusterOutdated: "initial-cluster-outdated", plan Decision,
        "A change of members outdates the initial-cluster of a member that has initial-cluster-state=new, and Quorate \
         may not edit it.",
        "If that member ever starts without its data, it may form a second, empty cluster.",
        "Set settings = \"rewrite\" in the `rollout` block, or set initial-cluster-state to existing on the members.";
    TlsGoesBack: "tls-goes-back", plan Decision,
        "The options of an older version come back, and with them weaker TLS or former client URLs.",
        "Today's clients are cut off, or the cluster is open to others again.",
        "Prepare the clients, and close the ports with a firewall until the options are changed again.";

    // The gates of a run.
    AllHealthy: "all-healthy", plan Gate,
        "Waits until all members respond and report healthy, and no alarm is active.",
        "If one member is unhealthy, stopping another may lose quorum.",
        ["Check the log of the member named in the error, or the alarms (`etcdctl alarm list`). Once all members \
          are healthy, continue with ", quorate!("apply"), "."];
    AllServe: "all-serve", plan Gate,
        "Waits until all members respond and report healthy. A NOSPACE alarm is allowed.",
        "A backup of a full cluster contains that alarm, and a plan that makes room has to work while it is active.",
        "Check the log of the member named in the error, then run the same command again to continue.";
    MemberList: "member-list", plan Gate,
        "Waits until every member reports the member list that the plan was made for.",
        "A membership change during an upgrade changes the quorum.",
        ["Find out who is adding or removing members, and have them wait. ", mention!("apply"),
         " plans again from the current state."];
    QuorumWithout: "quorum-without", plan Gate,
        "Waits until enough healthy, caught-up members remain for a quorum without the member that is stopped next.",
        "A voter that is far behind cannot help commit writes when it is needed.",
        ["Fix the member named in the error, or wait for it to catch up, then run ", quorate!("apply"), "."];
    RunsVersion: "runs-version", plan Gate,
        "Waits until the member runs the new binary, identified by its digest, and reports the new version.",
        "This immediately detects a leftover old process, or a unit that starts a different binary.",
        "Check which binary the unit starts, and the last lines of the member's log.";
    CaughtUp: "caught-up", plan Gate,
        "Waits until the member's raft index is close to the leader's.",
        "A lagging member cannot cover for the next one that stops. If it is serving but never catches up, the run \
         fails without stopping it again.",
        ["Check the disk and network of the member named in the error, then run ", quorate!("apply"),
         ". To allow more time, raise gate_timeout in the `rollout` block."];
    ClusterVersion: "cluster-version", plan Gate,
        "Waits until every member reports the new cluster version.",
        "The upgrade is complete once the cluster version has advanced on all members. After that an older binary \
         refuses to start.",
        ["Check that every listed member is running and responding, because a stopped member blocks the cluster \
          version. Then run ", quorate!("apply"), "."];
    StorageReadable: "storage-readable", plan Gate,
        "Waits until every member has migrated its storage to the downgrade's target version.",
        "Each member migrates its storage once the cluster version has changed. An older binary refuses to read newer \
         storage.",
        ["Wait, then run ", quorate!("apply"), " again. If a member does not migrate, check its log."];
    Serving: "serving", plan Gate,
        "Waits until the members started so far are serving and one of them is the leader.",
        "When members are started in sequence, the later ones are still down.",
        "Check the logs of those members, then run the same command again to continue.";
    DeclaredMembers: "declared-members", plan Gate,
        "Waits until every member lists exactly the declared member names.",
        "This confirms that the created or restored cluster is the declared one.",
        "Check which name is extra or missing, and that the spec describes this cluster.";
    Settled: "settled", plan Gate,
        "Waits until a started member has committed what it has applied, reaches its peers, and has the clients back that \
         cannot use another. It must keep its process for the rest of the run.",
        "A member that answers once may still crash, or be of no use to the API server on its node.",
        "Check the member's log, and that of its API server. With soak in the `rollout` block, a fixed wait replaces this gate.";
    Soak: "soak", plan Gate,
        "Waits until all gates have passed continuously for the soak time.",
        "Some members crash at their first commits or requests.",
        "No action is needed. Set the duration with soak in the `rollout` block. If a member crashes during the soak, \
         check its log.";
    V2Settle: "v2-settle", plan Gate,
        "Waits as the upgrade guides recommend for clusters with a lot of v2 data.",
        "More than 50 MB of v2 data is slow to send and apply, so the guides recommend two minutes per member.",
        "No action is needed. Set the duration with v2_settle in the `rollout` block.";
    Voters: "voters", plan Gate,
        "The members that stay are healthy and caught up, agree on the leader, and list exactly the expected voters.",
        "The member list changes one member at a time, and only while the other members hold quorum.",
        "Check the members that the message names, and whether the member list was changed outside this run.";

    // What only `doctor` checks.
    WalFsync: "wal-fsync", doctor Warning,
        "The p99 of each member's WAL syncs is under 10 ms. Above 500 ms, it is critical.",
        "Every write waits for this sync on a majority, and a leader that waits for it misses heartbeats.",
        "Move the member to a faster disk of its own by setting its data_dir, or move other writers off its disk.";
    BackendCommit: "backend-commit", doctor Warning,
        "The p99 of each member's database commits is under 25 ms. Above 250 ms, it is critical.",
        "A member applies no write while it commits, so it falls behind.",
        "Move the member to a faster disk of its own by setting its data_dir, or move other writers off its disk.";
    RoundTrip: "round-trip", doctor Warning,
        "The p99 of the round trips between two members is under 150 ms. Above 1 s, it is critical.",
        "Every write takes a round trip, and one that outlasts the election timeout starts an election.",
        "Check the route between the hosts for distance, congestion and packet loss.";
    Timeouts: "timeouts", doctor Warning,
        "The election timeout lasts at least ten round trips of the slowest link.",
        "With less, an ordinary delay looks like the loss of the leader.",
        "Raise election-timeout and heartbeat-interval in `settings`, unless the network can be made faster.";
    Elections: "elections", doctor Warning,
        "The leader does not change while `doctor` takes its sample.",
        "Requests fail or wait during each election.",
        "Unless a member was restarted, give the slow member a faster disk or more CPU. A longer sample may name it.";
    SlowApplies: "slow-applies", doctor Warning,
        "Each member applies fewer than five requests slowly during the sample.",
        "A member applies one write at a time, so a slow one delays all that follow.",
        "Find the requests under \"took too long\" in the log. Page large reads, or add CPU.";
    Clocks: "clocks", plan Warning, drift Warning Undeclared, doctor Warning,
        harmless "Certificates are issued for the hosts' clocks, and revisions order the backups.",
        "The clocks of the hosts and of the machine that runs quorate agree within a minute. `doctor` expects 1 s among the hosts.",
        "A host with a wrong clock may reject valid certificates, etcd warns of it, and logs can no longer be compared.",
        "Synchronize the clocks, as with NTP.";
Growth: "growth", doctor Warning,
        "At its current rate, the database does not reach its quota within four hours.",
        "At its quota, the cluster rejects writes.",
        "Compact the history. If the live keys grow, raise quota-backend-bytes in `settings`.";
    BusyKey: "busy-key", doctor Warning,
        "The history of one key takes less than a quarter of the database, or less than 8 MB.",
        "etcd keeps every revision of a value in full until it is compacted.",
        "Have its client write it less often, or with a smaller value, and compact the history.";
    History: "history", doctor Warning,
        "The history is no larger than the live data, or smaller than 100 MB.",
        "It counts toward the quota, and makes backups larger.",
        "Set auto-compaction-retention in `settings`, or compact the history once.";
    AutoCompaction: "auto-compaction", doctor Advice,
        "The members compact their history, unless Kubernetes does it.",
        "Otherwise the database grows until it reaches its quota.",
        "Set auto-compaction-retention in `settings`, unless a client compacts.";
    KnownDefect: "known-defect", doctor Advice,
        "No member runs a release with a known defect. One that rules the release out is a warning.",
        "The defect may strike at any time, and a later patch release has the fix.",
        "Upgrade to the release that the finding names.";
}
