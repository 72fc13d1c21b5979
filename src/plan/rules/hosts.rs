//! Rules for hosts: binaries, units and disk space.

use super::check;
use crate::units::Rule;

pub(super) const BINARY_FOLDER: Rule = check(
    "binary-folder",
    "The directory of a member's binary should not be named after a version that it will no longer hold.",
    "The new binary replaces the old one in place, so the directory name would be misleading.",
    "Have the unit start etcd from a directory with no version in its name, or one named after the new version.",
);

pub(super) const BINARY_OF_PACKAGE: Rule = check(
    "binary-of-package",
    "A binary that quorate replaces should not belong to a dpkg or rpm package.",
    "Updating or reinstalling the package restores its binary, and an older etcd cannot start in an upgraded cluster.",
    "Divert the file with dpkg-divert, or exclude the package in yum and dnf. If the package has already overwritten \
     the binary, `quorate apply` repairs the member.",
);

pub(super) const BINARY_LINK: Rule = check(
    "binary-link",
    "If a member's binary is a symlink, the upgrade points it at the staged release.",
    "The old target is left in place. Deleting the directory of staged releases would then delete the binary in use.",
    "No action is needed if that is acceptable. Otherwise have the unit start a regular file.",
);

pub(super) const BINARY_OF_OTHERS: Rule = check(
    "binary-of-others",
    "No other etcd on the host may use a member's binary.",
    "The other etcd would run the new version at its next start, without a backup and without its peers.",
    "Give the other etcd its own binary first, or declare its cluster and upgrade it too.",
);

pub(super) const BINARY_OF_THE_DATA: Rule = check(
    "binary-of-the-data",
    "When all members are down, their binaries must be of the cluster's minor version, or have been installed by \
     quorate.",
    "A package may have installed a newer binary. Starting the members on it would upgrade the cluster at once, with \
     no backup and no rollback.",
    "Restore the binary of the cluster's version and start the members, then upgrade.",
);

pub(super) const BINARY_ON_DISK: Rule = check(
    "binary-on-disk",
    "A member's binary on disk must be the running one or the declared release.",
    "If the file was replaced, a restart would run an unchecked binary, and a swap would discard it.",
    "If a package installed an older binary, `quorate apply` repairs the member. Otherwise find out where the file \
     came from, and restore the correct binary at that path.",
);

pub(super) const DISK_BACKUP: Rule = check(
    "disk-backup",
    "The host must have disk space to hold the v2 backup until it is fetched.",
    "etcdctl writes the backup to /var/tmp on the host.",
    "Free up disk space.",
);

pub(super) const DISK_BINARY: Rule = check(
    "disk-binary",
    "There must be disk space for the new binary next to the old one.",
    "The new binary is copied there before the member stops, so that the swap is a single rename.",
    "Free up disk space.",
);

pub(super) const DISK_DATA: Rule = check(
    "disk-data",
    "There must be enough disk space for a member to start.",
    "A member on a full disk may keep serving, but exits at its next start.",
    "Free up disk space.",
);

pub(super) const DISK_ROLLBACK_POINT: Rule = check(
    "disk-rollback-point",
    "There must be disk space for a copy next to each data directory.",
    "The copy is needed to roll back a completed upgrade, and a partial copy is useless.",
    "Free up disk space, or disable the copies with rollback_points { enabled = false }.",
);

pub(super) const DISK_HERE: Rule = check(
    "disk-here",
    "The machine that runs quorate must have disk space for the backup and its test restore.",
    "A backup that does not fit would fail the run after all the preparation, though before any member is stopped.",
    "Free up disk space, set `to` in the `backup` block to a directory with more space, or remove old backups with \
     `quorate backup prune`.",
);

pub(super) const DISK_ROOM: Rule = check(
    "disk-room",
    "Each file system must have space for the total that the plan writes to it.",
    "Files that fit individually may not fit together.",
    "Free up space on the file system named in the refusal.",
);

pub(super) const DISK_STORE: Rule = check(
    "disk-store",
    "There must be disk space for the releases that are staged and kept.",
    "Both the new and the old binaries are stored on the hosts before any member is stopped.",
    "Free up disk space.",
);

pub(super) const ETCDCTL_STAYS: Rule = check(
    "etcdctl-stays",
    "The etcdctl next to a member's binary should match the version that the member will run.",
    "quorate replaces only the server binary. An old etcdctl lacks the new version's commands, and some commands \
     moved to etcdutl in 3.6.",
    "Install etcdctl and etcdutl from the release archive when convenient.",
);

pub(super) const HOST_REACHABLE: Rule = check(
    "host-reachable",
    "quorate must be able to reach and inspect every host.",
    "A gate cannot pass for a host that cannot be observed.",
    "Use the ssh error in the refusal to find out why the host does not respond.",
);

pub(super) const HOSTS_EMPTY: Rule = check(
    "hosts-empty",
    "With adopt = true, each host must have a member. With adopt = false, the host of a new member must be empty.",
    "This prevents mistaking an existing cluster for empty hosts, or the reverse.",
    "Set adopt in the runtime block to the value that you intend.",
);

pub(super) const DATA_DISK_MOUNTED: Rule = check(
    "data-disk-mounted",
    "If /etc/fstab lists a disk for a new member's data, the disk must be mounted.",
    "Data written under the mount point is hidden once the disk is mounted, such as after a reboot. The disk may \
     also hold an older member.",
    "Mount the disk, then plan again.",
);

pub(super) const PORTS_FREE: Rule = check(
    "ports-free",
    "The ports of a new member must be free on its host.",
    "The listener may be the intended cluster, in a different directory or unit than the spec sets. quorate never \
     creates an empty cluster next to it or in its place.",
    "Set the correct directory or unit in the runtime block, or give the member different URLs.",
);

pub(super) const HOSTS_READY: Rule = check(
    "hosts-ready",
    "The units or processes were found, and the certificates are valid.",
    "This summarizes the host checks when they all pass.",
    "Nothing.",
);

pub(super) const LOG_THERE: Rule = check(
    "log-there",
    "A member that has data must also have its write-ahead log (WAL).",
    "Without it, such as when the WAL disk is not mounted, the member starts a new log and with it a new cluster.",
    "Mount the WAL disk. If the WAL is lost, replace the member, or run `quorate recover` if quorum is lost too.",
);

pub(super) const MEMBER_BINARY: Rule = check(
    "member-binary",
    "The binary of a stopped member must report its version.",
    "quorate must know which version wrote the data before any binary opens it.",
    "Restore the binary that the member last ran.",
);

pub(super) const MEMBER_CAN_BE_MADE: Rule = check(
    "member-can-be-made",
    "quorate must be able to generate a new member's arguments and unit.",
    "This finds a value that a unit cannot contain before anything is created.",
    "Correct the value named in the refusal.",
);

pub(super) const MEMBER_IN_FOLDER: Rule = check(
    "member-in-folder",
    "With the process runtime, a member must be run from its own directory.",
    "quorate stops the member by stopping the process of that directory.",
    "Stop the other process, and start the member with quorate.",
);

pub(super) const MEMBER_IN_UNIT: Rule = check(
    "member-in-unit",
    "A member must be run by the declared unit.",
    "quorate stops the member by stopping the unit.",
    "Correct `unit` in the runtime block, or in the member's own runtime block if it has one.",
);

pub(super) const ROOM_FOR_RESTORE: Rule = check(
    "room-for-restore",
    "There must be disk space for the restored data next to the existing data.",
    "Old data is moved aside, never deleted.",
    "Free up disk space.",
);

pub(super) const START_PERMITTED: Rule = check(
    "start-permitted",
    "A member's account must be able to execute its binary and read its config file.",
    "Both are needed only at startup, so a running member would fail to restart on either the old or the new binary.",
    "Fix the owner or mode of the file, or of a parent directory.",
);

pub(super) const STOP_TIMEOUT: Rule = check(
    "stop-timeout",
    "The unit should give a member enough time to stop.",
    "systemd kills a member that exceeds the timeout, and transferring leadership takes time.",
    "Raise TimeoutStopSec in the unit.",
);

pub(super) const SYSTEMD_THERE: Rule = check(
    "systemd-there",
    "With the \"systemd\" runtime, each host must be running systemd.",
    "That runtime stops and starts members through their units.",
    "Declare a different runtime.",
);

pub(super) const UNIT_TAKES_ALONG: Rule = check(
    "unit-takes-along",
    "No other service on the host should stop with a member's unit.",
    "When a unit stops, systemd also stops the units that require it, and does not start them again.",
    "No action is needed: quorate restarts the services that were running. If a service must stay up, make it depend \
     on etcd with Wants= only.",
);

pub(super) const STORE_WRITABLE: Rule = check(
    "store-writable",
    "The directory for staged releases must be writable on each host.",
    "Otherwise the run would fail at its first step. On CoreOS and Flatcar, /usr is read-only.",
    "Set `store_dir` in the runtime block to a writable directory, such as /opt/quorate.",
);

pub(super) const BINARY_REPLACEABLE: Rule = check(
    "binary-replaceable",
    "A member's binary must be replaceable in place.",
    "A binary in a read-only system image can only be replaced with the whole image.",
    "Copy the binary to a writable directory, have the unit start it from there, and restart the members one at a \
     time.",
);

pub(super) const UNSUPPORTED_ARCH: Rule = check(
    "unsupported-arch",
    "A member must have ETCD_UNSUPPORTED_ARCH in its environment if its next version needs it.",
    "On arm64, etcd before 3.5 exits without it.",
    "Set it to the host's architecture, or set settings = \"rewrite\" in the `rollout` block.",
);

pub(super) const UNIT_LEAVES_BINARY: Rule = check(
    "unit-leaves-binary",
    "A member's unit should not modify the binary when it starts.",
    "A command that installs or links the binary at startup would restore the old version after the swap.",
    "Make the command install the new version, or remove it. Otherwise the member is rolled back to the old binary \
     and the run fails.",
);

pub(super) const UNIT_ENABLED: Rule = check(
    "unit-enabled",
    "A member's unit should start when its host boots.",
    "Otherwise the member would stay down if its host rebooted during a run.",
    "Enable the unit with systemctl enable.",
);

pub(super) const UNIT_LOADED: Rule = check(
    "unit-loaded",
    "A member's unit must exist, be readable, and be able to start.",
    "A masked unit can be stopped but not started again.",
    "Correct `unit`, or unmask the unit.",
);

pub(super) const UNIT_RELOADED: Rule = check(
    "unit-reloaded",
    "systemd must have loaded the current version of the unit file.",
    "Otherwise the next start may use an untested configuration.",
    "Review the changes, then run systemctl daemon-reload.",
);
