//! Rules for hosts: binaries, units and disk space.

use super::check;
use crate::units::Rule;

pub(super) const BINARY_FOLDER: Rule = check(
    "binary-folder",
    "The folder of a member's binary is not named for a version that it will not hold.",
    "The new binary takes the place of the old one, whatever the folder is called: who looks for a version there finds another.",
    "Let the unit start etcd from a folder without a version in its name, or named for the new one.",
);

pub(super) const BINARY_OF_PACKAGE: Rule = check(
    "binary-of-package",
    "No dpkg or rpm package owns a binary that quorate replaces.",
    "Updating or reinstalling the package puts its binary back, and an older etcd cannot start in an upgraded cluster.",
    "Divert the file with dpkg-divert, or exclude the package from yum and dnf. If it has already happened, `quorate apply` repairs \
     the member.",
);

pub(super) const BINARY_LINK: Rule = check(
    "binary-link",
    "A binary that is a link leads to the release that was staged, from the upgrade on.",
    "The old one stays where it is; who removes the folder of staged releases removes what runs.",
    "Nothing, where that suits; else let the unit start a file of its own.",
);

pub(super) const BINARY_OF_OTHERS: Rule = check(
    "binary-of-others",
    "No other etcd of the host is started from a member's binary.",
    "It would come up with the new version the next time, without a backup and without its peers.",
    "Give it a binary of its own first, or declare its cluster and upgrade it as well.",
);

pub(super) const BINARY_OF_THE_DATA: Rule = check(
    "binary-of-the-data",
    "Members that are all down are started on the minor that their cluster is at, or on one that quorate put there.",
    "A package may have put a newer binary in place: started like that, the cluster would move there at once, with no backup \
     and no way back.",
    "Put the binary of the cluster's version back and start the members; then upgrade.",
);

pub(super) const BINARY_ON_DISK: Rule = check(
    "binary-on-disk",
    "The file that a member is started from is the one that it runs, or the declared release.",
    "Somebody replaced it: a restart would start what nobody has looked at, and a swap would throw it away.",
    "If a package put an older binary there, `quorate apply` repairs the member. Otherwise find out where the file came from, and put \
     the right binary back at that path.",
);

pub(super) const DISK_BACKUP: Rule = check(
    "disk-backup",
    "There is room on the host for the v2 backup until it is fetched.",
    "It is made with etcdctl on the host, in /var/tmp.",
    "Make room.",
);

pub(super) const DISK_BINARY: Rule = check(
    "disk-binary",
    "There is room for the new binary beside the old one.",
    "It is laid there before the stop, so that the swap is one rename.",
    "Make room.",
);

pub(super) const DISK_DATA: Rule = check(
    "disk-data",
    "There is room for a member to start.",
    "A member on a full disk ends at its next start; one that runs may still serve.",
    "Make room.",
);

pub(super) const DISK_ROLLBACK_POINT: Rule = check(
    "disk-rollback-point",
    "There is room for a copy of each data directory beside it.",
    "The copy is the way back after completion; half of one is none.",
    "Make room, or do without: rollback_points { enabled = false }.",
);

pub(super) const DISK_HERE: Rule = check(
    "disk-here",
    "The machine that quorate runs on has room for the backup, and for what is restored of it on trial.",
    "A backup that does not fit would end the run before its first stop, after everything else was made ready.",
    "Free some space there, set `to` in the `backup` block to a folder with more, or remove older backups with \
     `quorate backup prune`.",
);

pub(super) const DISK_ROOM: Rule = check(
    "disk-room",
    "All that a plan writes has room, summed up by file system.",
    "Each alone may fit where all together do not.",
    "Make room on the file system that is named.",
);

pub(super) const DISK_STORE: Rule = check(
    "disk-store",
    "There is room for the releases that are staged and kept.",
    "New and old binaries are on the hosts before anything is stopped.",
    "Make room.",
);

pub(super) const ETCDCTL_STAYS: Rule = check(
    "etcdctl-stays",
    "The etcdctl beside a member's binary is of the version that the member will run.",
    "Only what serves is changed; an old etcdctl lacks commands that the new version has, and since 3.6 some have moved to etcdutl.",
    "Take etcdctl and etcdutl out of the release's archive, when it suits.",
);

pub(super) const HOST_REACHABLE: Rule = check(
    "host-reachable",
    "Every host can be reached and looked at.",
    "No gate holds on what nobody sees.",
    "See why it does not answer: the error of ssh is shown.",
);

pub(super) const HOSTS_EMPTY: Rule = check(
    "hosts-empty",
    "With adopt = true there is a member on each host; with adopt = false a host that is made into one is empty.",
    "An existing cluster is never taken for an empty place, nor an empty one for a cluster.",
    "Say in the runtime block which of the two is meant.",
);

pub(super) const DATA_DISK_MOUNTED: Rule = check(
    "data-disk-mounted",
    "Where /etc/fstab has a disk for the data of a new member, it is mounted.",
    "A member that is made beside it is gone once it is mounted, as after a reboot; and the disk may hold an older member.",
    "Mount it, and plan again.",
);

pub(super) const PORTS_FREE: Rule = check(
    "ports-free",
    "The ports of a member that is started for the first time are free on its host.",
    "What listens there may be the very cluster that is meant, under another folder or unit than the spec names: a new, \
     empty one is never put beside it, or in its place.",
    "Name the right folder or unit in the runtime block, or give the member other URLs.",
);

pub(super) const HOSTS_READY: Rule = check(
    "hosts-ready",
    "Units or processes were found, certificates hold.",
    "It is what is left of the checks of hosts when nothing is wrong.",
    "Nothing.",
);

pub(super) const LOG_THERE: Rule = check(
    "log-there",
    "A member that has data has the log that belongs to it.",
    "Without one, as where the disk with it is not mounted, it begins a new log, and with it a new cluster.",
    "Mount that disk; where the log is lost, restore a backup.",
);

pub(super) const MEMBER_BINARY: Rule = check(
    "member-binary",
    "The binary of a member that is down says its version.",
    "What wrote its data has to be known before anything reads it.",
    "Put the binary that it ran back.",
);

pub(super) const MEMBER_CAN_BE_MADE: Rule = check(
    "member-can-be-made",
    "Arguments and unit of a new member can be written.",
    "A value that no unit can hold is found before anything is made.",
    "Correct the value that is named.",
);

pub(super) const MEMBER_IN_FOLDER: Rule = check(
    "member-in-folder",
    "A member of plain processes is run from its folder.",
    "Stopping that process is what stops the member.",
    "End the other process; start it through quorate.",
);

pub(super) const MEMBER_IN_UNIT: Rule = check(
    "member-in-unit",
    "A member is run by the declared unit.",
    "Stopping the unit has to stop the member.",
    "Correct `unit` in the runtime block, or in the member's own where it has one.",
);

pub(super) const ROOM_FOR_RESTORE: Rule = check(
    "room-for-restore",
    "There is room for what a restore lays beside the data that is there.",
    "Old data is moved aside, never deleted.",
    "Make room.",
);

pub(super) const START_PERMITTED: Rule = check(
    "start-permitted",
    "The account that a member runs as can run its binary and read its config file.",
    "Both are needed only when it starts: one that runs now would not come back, on either binary.",
    "Mend the owner or the mode of the file, or of a folder above it.",
);

pub(super) const STOP_TIMEOUT: Rule = check(
    "stop-timeout",
    "systemd leaves a member enough time to stop.",
    "It kills one that takes longer; handing over leadership takes time.",
    "Raise TimeoutStopSec of the unit.",
);

pub(super) const SYSTEMD_THERE: Rule = check(
    "systemd-there",
    "A host of the runtime \"systemd\" is run by systemd.",
    "Units are how members are stopped and started there.",
    "Say another runtime.",
);

pub(super) const UNIT_TAKES_ALONG: Rule = check(
    "unit-takes-along",
    "No service on the host goes down with the unit of a member.",
    "systemd stops what requires a unit together with it, and does not start it again.",
    "Nothing: quorate starts again what ran. Where that service must not go down, let it only want etcd (Wants=).",
);

pub(super) const STORE_WRITABLE: Rule = check(
    "store-writable",
    "Releases can be staged on the host of a member.",
    "On CoreOS and Flatcar /usr is read-only; else a run would end at its first step.",
    "Name a folder that can be written by `store_dir` in the runtime block, as /opt/quorate.",
);

pub(super) const BINARY_REPLACEABLE: Rule = check(
    "binary-replaceable",
    "The binary of a member can be replaced where it is.",
    "What is part of a read-only system image is replaced with the image alone.",
    "Copy it to a folder that can be written, let the unit start it from there, and restart the members one by one.",
);

pub(super) const UNSUPPORTED_ARCH: Rule = check(
    "unsupported-arch",
    "A member has ETCD_UNSUPPORTED_ARCH in its environment if its next version needs it.",
    "On arm64, etcd before 3.5 exits without it.",
    "Set it to the host's architecture, or set settings = \"rewrite\" in the `rollout` block.",
);

pub(super) const UNIT_LEAVES_BINARY: Rule = check(
    "unit-leaves-binary",
    "The unit of a member does not touch its binary as it starts.",
    "Whatever installs or links it then puts the old version back after the swap.",
    "Let it install the new version, or take it out: the member is put back on the old binary else, and the run ends.",
);

pub(super) const UNIT_ENABLED: Rule = check(
    "unit-enabled",
    "The unit of a member is started when its host boots.",
    "After a reboot in the middle the member would stay down.",
    "systemctl enable it.",
);

pub(super) const UNIT_LOADED: Rule = check(
    "unit-loaded",
    "The unit of a member is there, can be read and can be started.",
    "A masked unit stops and does not start again.",
    "Correct `unit`, or unmask it.",
);

pub(super) const UNIT_RELOADED: Rule = check(
    "unit-reloaded",
    "systemd has read the unit as it is on disk.",
    "What it starts next may be something that nobody has tried.",
    "See what changed, then systemctl daemon-reload.",
);
