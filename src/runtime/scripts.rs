//! The scripts that run on hosts, assembled at build time. They are constant, and values reach them only as arguments.

macro_rules! scripts {
    ($($name:ident = $word:literal, [$($part:literal),+];)+) => {
        $(pub(super) const $name: Text = Text {
            name: $word,
            text: concat!($(include_str!(concat!("scripts/", $part))),+),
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
    FOLDER = "stage", ["lib-common.sh", "release-dir.sh"];
    DIGESTS = "check staged files", ["lib-common.sh", "digests.sh"];
    PREFLIGHT = "preflight", ["lib-common.sh", "preflight.sh"];
    KEEP = "save the old binary", ["lib-common.sh", "lib-save.sh", "save-binary.sh"];
    NEWEST_SNAP = "find the newest raft snapshot", ["lib-common.sh", "newest-snap.sh"];
    FIND_DATABASE = "find the database file", ["lib-common.sh", "find-database.sh"];
    FIND_KEPT = "find a saved binary", ["lib-common.sh", "find-saved-binary.sh"];
    PREPARE_SWAP = "prepare the swap", ["lib-common.sh", "lib-save.sh", "lib-package.sh", "prepare-swap.sh"];
    PACKAGE = "find the owning package", ["lib-common.sh", "lib-package.sh", "package.sh"];
    COMMIT_SWAP = "swap the binary", ["lib-common.sh", "commit-swap.sh"];
    RESTORE_BINARY = "restore the old binary", ["lib-common.sh", "rollback-binary.sh"];
    DISCARD_SWAP = "discard a prepared swap", ["lib-common.sh", "discard-swap.sh"];
    EDIT_SETTINGS = "change the settings", ["lib-common.sh", "write-settings.sh"];
    COPY_DATA = "copy the data directory", ["lib-common.sh", "copy-data.sh"];
    COPIED = "check the copy's progress", ["lib-common.sh", "copied.sh"];
    FLUSH = "flush the copy", ["lib-common.sh", "flush.sh"];
    SEAL = "hash the copy", ["lib-common.sh", "seal.sh"];
    GIVE_UP_POINTS = "abandon rollback points", ["lib-common.sh", "abandon-points.sh"];
    STAGE_COPY = "stage a copy", ["lib-common.sh", "lib-replace.sh", "stage-point.sh"];
    MARK_REPLACEMENT = "write the marker file", ["lib-common.sh", "lib-replace.sh", "mark-replacement.sh"];
    REPLACE_DATA = "replace the data", ["lib-common.sh", "lib-replace.sh", "replace-data.sh"];
    EMPTY_READY = "inspect the data", ["lib-common.sh", "lib-replace.sh", "stage-empty.sh"];
    UNMARK_REPLACEMENT = "remove the marker file", ["lib-common.sh", "lib-replace.sh", "unmark-replacement.sh"];
    STOP_SYSTEMD = "stop", ["lib-common.sh", "lib-systemd.sh", "stop-systemd.sh"];
    START_SYSTEMD = "start", ["lib-common.sh", "lib-systemd.sh", "lib-once.sh", "start-systemd.sh"];
    END_JOINING = "remove the join options", ["lib-common.sh", "lib-systemd.sh", "end-joining.sh"];
    NOW_SYSTEMD = "check the member", ["lib-common.sh", "lib-systemd.sh", "status-systemd.sh"];
    LOG_SYSTEMD = "read the log", ["lib-common.sh", "lib-systemd.sh", "log-systemd.sh"];
    CREATE_SYSTEMD = "create the member", ["lib-common.sh", "lib-systemd.sh", "lib-user.sh", "create-systemd.sh"];
    READ_PEM = "read certificates", ["lib-common.sh", "read-pem.sh"];
    WRITE_PEM = "write a certificate file", ["lib-common.sh", "lib-user.sh", "write-pem.sh"];
    STOP_PROCESS = "stop", ["lib-common.sh", "lib-process.sh", "stop-process.sh"];
    START_PROCESS = "start", ["lib-common.sh", "lib-process.sh", "start-process.sh"];
    NOW_PROCESS = "check the member", ["lib-common.sh", "lib-process.sh", "status-process.sh"];
    LOG_PROCESS = "read the log", ["lib-common.sh", "lib-process.sh", "log-process.sh"];
    CREATE_PROCESS = "create the member", ["lib-common.sh", "lib-process.sh", "create-process.sh"];
    RESTORE_ROOM = "prepare for a restore", ["lib-common.sh", "lib-replace.sh", "lib-restore.sh", "restore-dir.sh"];
    RESTORE_SNAPSHOT = "restore the snapshot", ["lib-common.sh", "lib-replace.sh", "lib-restore.sh", "restore-snapshot.sh"];
    UNPACK_DATA = "unpack the data directory", ["lib-common.sh", "lib-replace.sh", "lib-restore.sh", "unpack-data.sh"];
    LEFTOVERS = "list leftovers", ["lib-common.sh", "lib-leftovers.sh", "leftovers.sh"];
    REMOVE_LEFTOVERS = "remove leftovers", ["lib-common.sh", "lib-leftovers.sh", "remove-leftovers.sh"];
    REMOVE_PROCESS = "remove the member", ["lib-common.sh", "lib-process.sh", "remove-process.sh"];
    PROBE_PORT = "check a peer port", ["lib-common.sh", "probe-port.sh"];
    LISTEN_PORT = "listen on a peer port", ["lib-common.sh", "listen-port.sh"];
    RETIRE_PROCESS = "retire the member", ["lib-common.sh", "lib-replace.sh", "lib-retire.sh", "retire-process.sh"];
    RETIRE_SYSTEMD = "retire the member", ["lib-common.sh", "lib-systemd.sh", "lib-replace.sh", "lib-retire.sh", "retire-systemd.sh"];
    ENABLE_SYSTEMD = "enable the unit", ["lib-common.sh", "lib-systemd.sh", "enable-systemd.sh"];
    DISABLE_SYSTEMD = "disable the unit", ["lib-common.sh", "disable-systemd.sh"];
    FIND_RETIRED = "find data that was moved aside", ["lib-common.sh", "find-retired.sh"];
    MOVE_BACK = "move the data back", ["lib-common.sh", "lib-replace.sh", "lib-retire.sh", "move-back.sh"];
    TRY_PROGRAM = "trial start", ["lib-common.sh", "lib-replace.sh", "lib-user.sh", "lib-trial.sh", "try-program.sh"];
    TRY_PROCESS = "trial start", ["lib-common.sh", "lib-replace.sh", "lib-trial.sh", "try-process.sh"];
    TRY_SYSTEMD = "trial start", ["lib-common.sh", "lib-systemd.sh", "lib-once.sh", "lib-replace.sh", "lib-trial.sh", "try-systemd.sh"];
    TRY_IMAGE = "trial start", ["lib-common.sh", "../../observe/probe/image.sh", "lib-image.sh", "lib-replace.sh", "lib-trial.sh", "try-image.sh"];
    PULL_IMAGE = "pull the image", ["lib-common.sh", "../../observe/probe/image.sh", "lib-image.sh", "pull-image.sh"];
    UNPACK_IMAGE = "check the image", ["lib-common.sh", "../../observe/probe/image.sh", "lib-image.sh", "unpack-image.sh"];
    STAGE_IMAGE = "stage the image", ["lib-common.sh", "../../observe/probe/image.sh", "lib-image.sh", "stage-image.sh"];
    SAVE_IMAGE = "record the old image", ["lib-common.sh", "../../observe/probe/image.sh", "lib-image.sh", "lib-save.sh", "save-image.sh"];
    READ_DEFINITION = "read the member's files", ["lib-common.sh", "../../observe/probe/manifest.sh", "read-definition.sh"];
    STOP_CONTAINER = "stop", ["lib-common.sh", "lib-systemd.sh", "../../observe/probe/compose.sh", "lib-container.sh", "lib-engine.sh", "stop-container.sh"];
    START_CONTAINER = "start", ["lib-common.sh", "lib-systemd.sh", "../../observe/probe/compose.sh", "lib-container.sh", "lib-engine.sh", "start-container.sh"];
    NOW_CONTAINER = "check the member", ["lib-common.sh", "lib-systemd.sh", "../../observe/probe/compose.sh", "lib-container.sh", "lib-engine.sh", "status-container.sh"];
    LOG_CONTAINER = "read the log", ["lib-common.sh", "lib-systemd.sh", "../../observe/probe/compose.sh", "lib-container.sh", "lib-engine.sh", "log-container.sh"];
    STOP_POD = "stop", ["lib-common.sh", "../../observe/probe/manifest.sh", "lib-container.sh", "lib-pod.sh", "stop-pod.sh"];
    START_POD = "start", ["lib-common.sh", "../../observe/probe/manifest.sh", "lib-container.sh", "lib-pod.sh", "start-pod.sh"];
    END_ONCE_POD = "remove the temporary manifest", ["lib-common.sh", "../../observe/probe/manifest.sh", "lib-container.sh", "lib-pod.sh", "end-once-pod.sh"];
    NOW_POD = "check the member", ["lib-common.sh", "lib-container.sh", "status-pod.sh"];
    LOG_POD = "read the log", ["lib-common.sh", "../../observe/probe/manifest.sh", "lib-container.sh", "lib-pod.sh", "log-pod.sh"];
    CREATE_POD = "create the member", ["lib-common.sh", "../../observe/probe/manifest.sh", "lib-container.sh", "lib-pod.sh", "create-pod.sh"];
    RETIRE_POD = "retire the member", ["lib-common.sh", "../../observe/probe/manifest.sh", "lib-container.sh", "lib-pod.sh", "lib-replace.sh", "lib-retire.sh", "retire-pod.sh"];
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
        for script in ALL {
            let (success, output) =
                feed("shellcheck", &["-s", "sh", "-f", "gcc", "-"], script.text).expect("shellcheck is not installed");
            assert!(success, "{}: {output}", script.name);
        }
    }
}
