//! The scripts that run on hosts, assembled at build time. They are constant, and values reach them only as arguments.
//! Each is `lib-common.sh`, the helpers for files, the listed files, and a call of the `main` that the last of them defines.
//! Its constant has the name of that last file.

/// The text of some files, or of a set of libraries that several scripts share.
macro_rules! parts {
    (container) => { parts!("lib-systemd.sh", "../../observe/probe/compose.sh", "../../observe/probe/contained.sh", "lib-container.sh", "lib-engine.sh") };
    (pod) => { parts!("../../observe/probe/manifest.sh", "../../observe/probe/contained.sh", "lib-container.sh", "lib-pod.sh") };
    (image) => { parts!("../../observe/probe/image.sh", "lib-image.sh") };
    (moves) => { parts!("lib-data-swap.sh", "lib-label.sh", "lib-move.sh") };
    (restore) => { parts!("lib-data-swap.sh", "lib-label.sh", "lib-carry.sh", "lib-restore.sh") };
    (retire) => { parts!("lib-data-swap.sh", "lib-retire.sh") };
    ($($file:literal),+) => { concat!($(include_str!(concat!("scripts/", $file)), crate::host::part_separator!(),)+) };
}

macro_rules! scripts {
    ($($name:ident = $word:literal, [$($part:tt),+];)+) => {
        $(pub(super) const $name: Text = Text {
            name: $word,
            text: concat!(
                include_str!("scripts/lib-common.sh"),
                crate::host::part_separator!(),
                crate::host::file_helpers!(),
                crate::host::part_separator!(),
                $(parts!($part),)+
                "main \"$@\" </dev/null\n",
            ),
        };)+

        #[cfg(test)]
        pub(super) const ALL: &[Text] = &[$($name),+];
    };
}

/// A script's name in messages, and its full text.
#[derive(Debug, Clone, Copy)]
pub(super) struct Text {
    pub name: &'static str,
    pub text: &'static str,
}

scripts! {
    RELEASE_DIR = "stage", ["release-dir.sh"];
    PREFLIGHT = "preflight", ["preflight.sh"];
    SAVE_BINARY = "save the old binary", ["lib-label.sh", "lib-save.sh", "save-binary.sh"];
    NEWEST_SNAP = "find the newest raft snapshot", ["newest-snap.sh"];
    REPLACE_SNAP = "correct the raft snapshot", ["replace-snap.sh"];
    FIND_DATABASE = "find the database file", ["find-database.sh"];
    FIND_LEARNER_RECORD = "search the database for learners", ["find-learner-record.sh"];
    FIND_CLIENTS = "search the database for known clients", ["find-clients.sh"];
    READ_DATABASE = "read the database", ["lib-data-swap.sh", "read-database.sh"];
    INSPECT_LOG = "inspect the raft log", ["inspect-log.sh"];
    PATCH_DATA = "edit the data", ["lib-data-swap.sh", "patch-data.sh"];
    REPLACE_DATABASE = "replace the database", ["lib-data-swap.sh", "replace-database.sh"];
    SYNC_DATABASE = "sync the database's directory", ["sync-database.sh"];
    FIND_SAVED_BINARY = "find a saved binary", ["find-saved-binary.sh"];
    PREPARE_SWAP = "prepare the swap", ["lib-save.sh", "lib-package.sh", "lib-label.sh", "prepare-swap.sh"];
    PACKAGE = "find the owning package", ["lib-package.sh", "package.sh"];
    COMMIT_SWAP = "swap the binary", ["lib-undo.sh", "commit-swap.sh"];
    ROLLBACK_BINARY = "restore the old binary", ["lib-label.sh", "lib-undo.sh", "rollback-binary.sh"];
    DISCARD_SWAP = "discard a prepared swap", ["discard-swap.sh"];
    CHECK_BOOT = "check the next boot", ["lib-boot.sh", "lib-activity.sh", "lib-mounts.sh", "check-boot.sh"];
    CHECK_ACTIVITY = "check what the host is doing", ["lib-activity.sh", "check-activity.sh"];
    FIND_DATA_USERS = "find the users of the data", ["lib-activity.sh", "find-data-users.sh"];
    BOOT_STATUS = "read the boot ID", ["lib-boot.sh", "boot-status.sh"];
    REBOOT = "reboot", ["lib-boot.sh", "lib-activity.sh", "reboot.sh"];
    FIND_TOOL = "check a tool", ["lib-tools.sh", "find-tool.sh"];
    INSTALL_TOOL = "install a tool", ["lib-tools.sh", "lib-label.sh", "install-tool.sh"];
    SET_MODE = "set the mode of a file", ["set-mode.sh"];
    RESTORE_TOOL = "restore a tool", ["lib-tools.sh", "restore-tool.sh"];
    WRITE_SETTINGS = "change the settings", ["lib-undo.sh", "write-settings.sh"];
    COPY_DATA = "copy the data directory", ["lib-patch.sh", "copy-data.sh"];
    COPY_AHEAD = "copy the data ahead of the stop", ["lib-patch.sh", "copy-ahead.sh"];
    INSPECT_TARGET = "inspect the new directory", ["lib-data-swap.sh", "lib-mounts.sh", "inspect-target.sh"];
    BEGIN_MOVE = "prepare the new directory", [moves, "begin-move.sh"];
    COPY_MOVE = "copy the data", [moves, "lib-patch.sh", "copy-move.sh"];
    FIND_NEWER_SIDE = "find the current data", [moves, "find-newer-side.sh"];
    END_MOVE = "move the old data aside", [moves, "end-move.sh"];
    PRELOAD_COPY = "read the copy into memory", ["preload-copy.sh"];
    COPIED = "check the copy's progress", ["copied.sh"];
    FLUSH = "flush the copy", ["flush.sh"];
    SEAL = "hash the copy", ["seal.sh"];
    ABANDON_POINTS = "abandon rollback points", ["abandon-points.sh"];
    STAGE_POINT = "stage a copy", ["lib-data-swap.sh", "lib-carry.sh", "stage-point.sh"];
    MARK_REPLACEMENT = "write the marker file", ["lib-data-swap.sh", "mark-replacement.sh"];
    SET_MARKER = "record the cluster's identity", ["lib-data-swap.sh", "set-marker.sh"];
    SWAP_DATA = "replace the data", ["lib-data-swap.sh", "swap-data.sh"];
    STAGE_EMPTY = "inspect the data", ["lib-data-swap.sh", "stage-empty.sh"];
    UNMARK_REPLACEMENT = "remove the marker file", ["lib-data-swap.sh", "unmark-replacement.sh"];
    ARM_TIMER = "arm the restart timer", ["lib-timer.sh", "arm-timer.sh"];
    SETTLE_TIMER = "check the restart timer", ["lib-timer.sh", "settle-timer.sh"];
    CHECK_TIMER = "check the restart timer", ["check-timer.sh"];
    RESTART_TIMER = "restart timer", ["lib-data-swap.sh", "lib-timer.sh", "restart-timer.sh"];
    CHECK_BARE = "check the container", ["check-bare.sh"];
    RELEASE_POD = "release the pod", ["release-pod.sh"];
    STOP_SYSTEMD = "stop", ["lib-systemd.sh", "lib-reset.sh", "stop-systemd.sh"];
    START_SYSTEMD = "start", ["lib-systemd.sh", "lib-once.sh", "start-systemd.sh"];
    END_JOINING = "remove the join options", ["lib-systemd.sh", "end-joining.sh"];
    STATUS_SYSTEMD = "check the member", ["lib-systemd.sh", "status-systemd.sh"];
    LOG_SYSTEMD = "read the log", ["lib-systemd.sh", "log-systemd.sh"];
    CREATE_SYSTEMD = "create the member", ["lib-systemd.sh", "lib-user.sh", "create-systemd.sh"];
    READ_FILES = "read the member's files", ["read-files.sh"];
    WRITE_FILES = "write the member's files", ["lib-user.sh", "lib-installed.sh", "write-files.sh"];
    INSTALL_PROGRAMS = "install etcd", ["lib-installed.sh", "install-programs.sh"];
    LIST_INSTALLED = "list the installed files", ["list-installed.sh"];
    FINISH_INSTALLATION = "finish the installation", ["finish-installation.sh"];
    UNDO_INSTALLATION = "undo the earlier installation", ["lib-data-swap.sh", "lib-uninstall.sh", "undo-installation.sh"];
    REMOVE_COPY = "remove the copy", ["lib-data-swap.sh", "lib-uninstall.sh", "remove-copy.sh"];
    PREPARE_MEMBER = "prepare the member", ["lib-user.sh", "prepare-member.sh"];
    LOAD_UNIT = "load the unit", ["lib-systemd.sh", "load-unit.sh"];
    READ_PEM = "read certificates", ["read-pem.sh"];
    READ_PUBLIC_KEY = "read a public key", ["read-public-key.sh"];
    WRITE_PEM = "write a certificate file", ["lib-user.sh", "write-pem.sh"];
    STOP_PROCESS = "stop", ["lib-process.sh", "lib-reset.sh", "stop-process.sh"];
    START_PROCESS = "start", ["lib-process.sh", "start-process.sh"];
    STATUS_PROCESS = "check the member", ["lib-process.sh", "status-process.sh"];
    LOG_PROCESS = "read the log", ["lib-process.sh", "log-process.sh"];
    CREATE_PROCESS = "create the member", ["lib-process.sh", "create-process.sh"];
    RESTORE_DIR = "prepare for a restore", [restore, "restore-dir.sh"];
    STAGE_SNAPSHOT = "stage the snapshot", [restore, "stage-snapshot.sh"];
    UNPACK_DATA = "unpack the data directory", [restore, "unpack-data.sh"];
    LEFTOVERS = "list leftovers", ["lib-leftovers.sh", "leftovers.sh"];
    REMOVE_LEFTOVERS = "remove leftovers", ["lib-leftovers.sh", "remove-leftovers.sh"];
    PROBE_PORT = "check a peer port", ["probe-port.sh"];
    LISTEN_PORT = "listen on a peer port", ["listen-port.sh"];
    RETIRE_PROCESS = "retire the member", [retire, "retire-process.sh"];
    RETIRE_SYSTEMD = "retire the member", ["lib-systemd.sh", retire, "retire-systemd.sh"];
    ENABLE_SYSTEMD = "enable the unit", ["lib-systemd.sh", "enable-systemd.sh"];
    DISABLE_SYSTEMD = "disable the unit", ["disable-systemd.sh"];
    FIND_RETIRED = "find data that was moved aside", ["find-retired.sh"];
    MOVE_BACK = "move the data back", [retire, "move-back.sh"];
    TRY_PROGRAM = "trial start", ["lib-data-swap.sh", "lib-user.sh", "lib-process.sh", "lib-trial.sh", "try-program.sh"];
    TRY_PROCESS = "trial start", ["lib-data-swap.sh", "lib-process.sh", "lib-trial.sh", "try-process.sh"];
    TRY_SYSTEMD = "trial start", ["lib-systemd.sh", "lib-once.sh", "lib-data-swap.sh", "lib-trial.sh", "try-systemd.sh"];
    TRY_IMAGE = "trial start", [image, "lib-data-swap.sh", "lib-trial.sh", "try-image.sh"];
    CHECK_SPACE = "check the disk", ["check-space.sh"];
    RECORD_EDIT = "record the edit", ["record-edit.sh"];
    DIGEST_IN_HELPER = "identify the binary", ["../../observe/probe/image.sh", "digest-in-helper.sh"];
    DISARM_CHART = "disarm the scripts of the chart", ["disarm-chart.sh"];
    RESOLVE_IN_POD = "look up a name", ["resolve-in-pod.sh"];
    START_IN_HELPER = "forced start", ["../../observe/probe/image.sh", "lib-data-swap.sh", "start-in-helper.sh"];
    PULL_IMAGE = "pull the image", [image, "pull-image.sh"];
    UNPACK_IMAGE = "check the image", [image, "unpack-image.sh"];
    STAGE_IMAGE = "stage the image", [image, "stage-image.sh"];
    SAVE_IMAGE = "record the old image", [image, "lib-label.sh", "lib-save.sh", "save-image.sh"];
    READ_DEFINITION = "read the member's files", ["../../observe/probe/manifest.sh", "read-definition.sh"];
    STOP_CONTAINER = "stop", [container, "lib-reset.sh", "stop-container.sh"];
    START_CONTAINER = "start", [container, "start-container.sh"];
    STATUS_CONTAINER = "check the member", [container, "status-container.sh"];
    LOG_CONTAINER = "read the log", [container, "log-container.sh"];
    START_ONCE_CONTAINER = "start", [container, "start-once-container.sh"];
    END_ONCE_CONTAINER = "stop", [container, "end-once-container.sh"];
    DISABLE_CONTAINER = "disable the container", [container, "disable-container.sh"];
    ENABLE_CONTAINER = "enable the container", [container, "enable-container.sh"];
    CREATE_CONTAINER = "create the member", [container, "create-container.sh"];
    REMOVE_CONTAINER = "remove the container", [container, "remove-container.sh"];
    RETIRE_DATA = "retire the member", [retire, "retire-data.sh"];
    DEFINE_BARE = "describe the container", ["lib-bare.sh", "define-bare.sh"];
    RECORD_BARE = "record the container", ["lib-bare.sh", "record-bare.sh"];
    STOP_POD = "stop", [pod, "lib-reset.sh", "stop-pod.sh"];
    START_POD = "start", [pod, "start-pod.sh"];
    END_ONCE_POD = "remove the temporary manifest", [pod, "end-once-pod.sh"];
    STATUS_POD = "check the member", ["../../observe/probe/contained.sh", "lib-container.sh", "status-pod.sh"];
    LOG_POD = "read the log", [pod, "log-pod.sh"];
    CREATE_POD = "create the member", [pod, "create-pod.sh"];
    RETIRE_POD = "retire the member", [pod, retire, "retire-pod.sh"];
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::process::{Command, Stdio};

    use super::ALL;

    fn feed(program: &str, args: &[&str], text: &str) -> Option<(bool, String)> {
        let mut child = Command::new(program)
            .args(args)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .ok()?;
        child.stdin.take().unwrap().write_all(text.as_bytes()).unwrap();
        let output = child.wait_with_output().unwrap();
        let printed = [output.stdout, output.stderr].concat();
        Some((output.status.success(), String::from_utf8_lossy(&printed).into_owned()))
    }

    #[test]
    fn every_available_shell_parses_every_script() {
        let mut checked = 0;
        for (shell, args) in [("sh", &["-n"][..]), ("dash", &["-n"]), ("bash", &["-n"]), ("busybox", &["sh", "-n"])] {
            for script in ALL {
                if let Some((success, output)) = feed(shell, args, script.text) {
                    assert!(success, "{shell}, {}: {output}", script.name);
                    checked += 1;
                }
            }
        }
        assert!(checked >= ALL.len());
    }

    #[test]
    #[ignore = "needs shellcheck"]
    fn shellcheck_finds_nothing() {
        // The helpers are checked once, with the probe. In each script they would double the time.
        let helpers_variables = "pinned='' resolved_path='' link_error='' program='' program_account='' unused_account='' \
             account_switch='' lent_dir='' tree='' pinned_tree=''\n";
        for script in ALL {
            let text = script.text.replace(crate::host::file_helpers!(), helpers_variables);
            let (success, output) =
                feed("shellcheck", &["-s", "sh", "-f", "gcc", "-"], &text).expect("shellcheck is not installed");
            assert!(success, "{}: {output}", script.name);
        }
    }
}
