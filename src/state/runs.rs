//! Lists and reads stored runs.

use std::fs;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::erased::Order as _;
use crate::journal::{Entry, RunState};
use crate::plan::model::{Kind, Plan};
use crate::state::journal_file::ReadBack;
use crate::state::plan_file::{self, Unknown};
use crate::state::{State, StateError, write_private};
use crate::store::{Folder as _, if_exists};
use crate::units::{Bytes, ClusterName};

/// The maximum size of a plan that is read. A plan for a hundred members is under one megabyte.
pub(super) const MAX_PLAN_BYTES: u64 = 64 * 1024 * 1024;

/// A stored run.
#[derive(Debug)]
pub struct StoredRun {
    pub id: String,
    pub dir: PathBuf,
    /// The plan, or the reason that it cannot be read. A run can be shown without it.
    pub plan: Result<Plan, String>,
    pub journal: ReadBack,
}

/// A run's cluster and kind, read from the start of its plan.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct RunHead {
    pub cluster: ClusterName,
    pub kind: Kind,
}

impl StoredRun {
    /// `read_journal` gets the plan, if that is readable.
    pub(super) fn read(
        id: &str,
        dir: PathBuf,
        mut plan: Result<Plan, String>,
        read_journal: impl FnOnce(Option<&Plan>) -> Result<ReadBack, StateError>,
    ) -> Result<Self, StateError> {
        let journal = read_journal(plan.as_ref().ok())?;
        if let (Ok(plan), Some(Entry::RunStarted { plan: id, .. })) =
            (&mut plan, journal.lines.first().map(|line| &line.entry))
        {
            plan.known_as = Some(*id);
        }
        Ok(Self { id: id.to_owned(), dir, plan, journal })
    }

    /// Returns the run under the name that its cluster has now, if that is known.
    pub(super) fn named(mut self, name: Option<ClusterName>) -> Self {
        let Some(name) = name else { return self };
        if let Some(Entry::RunStarted { cluster, .. }) = self.journal.lines.first_mut().map(|line| &mut line.entry) {
            *cluster = name.to_string();
        }
        if let Ok(plan) = &mut self.plan {
            plan.cluster = name.clone();
            plan.declared.name = name;
        }
        self
    }

    /// Returns what the run has done. `None` if its plan is unreadable, or it has not started.
    pub(crate) fn state(&self) -> Option<RunState> {
        let plan = self.plan.as_ref().ok()?;
        (!self.journal.lines.is_empty()).then(|| RunState::new(plan.clone(), &self.journal.lines))
    }
}

/// The maximum number of directory entries that [`ids_in`] reads.
const MAX_ENTRIES: usize = 20_000;

/// The prefix of a marker file in the runs directory, followed by the cluster name.
const SERVED: &str = "served-";
pub(super) const RUNS: &str = "runs";
/// File names in a run's directory.
pub(super) const PLAN: &str = "plan.json";
pub(super) const JOURNAL: &str = "journal.jsonl";
const LOGS: &str = "logs.json";
const BACKUP: &str = "backup.json";
const SECOND_BACKUP: &str = "backup-after.json";
pub(super) const COMMAND: &str = "command.json";
pub(super) const REPORT: &str = "report.html";

const SECOND_BACKUP_SUFFIX: &str = "-after";
const FINAL_BACKUP_SUFFIX: &str = "-final";

/// The maximum size of the stored member logs. A run stores a few dozen lines per member.
const MAX_LOG_BYTES: Bytes = Bytes::mebi(4);

/// Returns the ID of the backup that a run takes after its change. Its first one has the ID of the run.
pub(crate) fn second_backup_id(run: &str) -> String {
    format!("{run}{SECOND_BACKUP_SUFFIX}")
}

/// Returns the ID of the backup that a run takes of the data that its stopped members have left.
pub(crate) fn final_backup_id(run: &str) -> String {
    format!("{run}{FINAL_BACKUP_SUFFIX}")
}

/// Returns the run that has taken a backup.
pub(crate) fn run_of_backup(backup: &str) -> &str {
    manifest_file(backup).0
}

/// Returns the run that has taken a backup, and the name of the manifest among its files. No run takes both kinds of second backup.
fn manifest_file(backup: &str) -> (&str, &'static str) {
    let run = backup.strip_suffix(SECOND_BACKUP_SUFFIX).or_else(|| backup.strip_suffix(FINAL_BACKUP_SUFFIX));
    run.map_or((backup, BACKUP), |run| (run, SECOND_BACKUP))
}

impl State {
    /// Returns the IDs of all runs, oldest first.
    pub fn run_ids(&self) -> Result<Vec<String>, StateError> {
        self.store.run_ids()
    }

    /// Reads a run. An untrustworthy one (corrupt, in another format, or a copy of another run's directory) is an error
    /// with its location.
    pub fn run(&self, id: &str) -> Result<StoredRun, StateError> {
        let stored = self.store.run(self.checked_id(id)?)?;
        if let Some(first) = stored.journal.lines.first() {
            let invalid = |reason: String| StateError::Journal { path: stored.dir.join(JOURNAL), line: 1, reason };
            match &first.entry {
                Entry::RunStarted { run, .. } if run == id => {}
                Entry::RunStarted { run, .. } => {
                    return Err(invalid(format!(
                        "this is the journal of run {run}, so the directory of run {id} is a copy"
                    )));
                }
                _ => {
                    return Err(invalid("the first line of the journal does not identify its run".to_owned()));
                }
            }
        }
        Ok(stored)
    }

    /// Announces that these runs are about to be read, so that a shared state can fetch them in parallel.
    pub(crate) fn prefetch_runs(&self, ids: &[String]) {
        self.store.prefetch_runs(ids);
    }

    /// Reads only enough of a run to decide whether to skip it. Returns `None` if it is unreadable.
    pub fn run_head(&self, id: &str) -> Option<RunHead> {
        self.store.run_head(self.checked_id(id).ok()?)
    }

    /// Returns whether the cluster was ever seen serving. If that cannot be determined, assumes that it was.
    pub fn has_served(&self, cluster: &ClusterName) -> bool {
        let key = served_key(cluster);
        // The local marker of a shared state is from before the spec named the store.
        !matches!(self.local.files.read(&key, MAX_LOG_BYTES), Ok(None))
            || (self.is_shared() && !matches!(self.get_object(&key), Ok(None)))
    }

    /// Records that the cluster has served. The marker lasts until the cluster is destroyed, or the runs directory is
    /// removed.
    pub fn mark_served(&self, cluster: &ClusterName) -> Result<(), StateError> {
        self.put_object(&served_key(cluster), b"")
    }

    /// Removes the marker of [`Self::mark_served`], if there is one.
    pub(crate) fn unmark_served(&self, cluster: &ClusterName) -> Result<(), StateError> {
        self.local.files.remove(&served_key(cluster))?;
        self.delete_object(&served_key(cluster))
    }

    /// Saves the unexpected lines from the members' logs, which are not in the journal.
    pub fn keep_logs(&self, id: &str, logs: &[u8]) -> Result<(), StateError> {
        self.write_run_file(id, LOGS, logs)
    }

    /// Returns the saved log lines, or `None` if there are none or they exceed the size limit.
    pub fn logs(&self, id: &str) -> Option<Vec<u8>> {
        self.read_run_file(id, LOGS)
    }

    /// Saves the command that finishes a run, with its original options. The spec may need the same variables to
    /// declare the same cluster.
    pub fn keep_command(&self, id: &str, command: &[u8]) -> Result<(), StateError> {
        self.write_run_file(id, COMMAND, command)
    }

    /// Returns the saved command, if any.
    pub fn command(&self, id: &str) -> Option<Vec<u8>> {
        self.read_run_file(id, COMMAND)
    }

    /// Saves the manifest of a backup that a run has taken, which has the digests of its files.
    pub(crate) fn keep_backup_manifest(&self, backup: &str, manifest: &[u8]) -> Result<(), StateError> {
        let (run, name) = manifest_file(backup);
        self.write_run_file(run, name, manifest)
    }

    pub(crate) fn backup_manifest(&self, backup: &str) -> Option<Vec<u8>> {
        let (run, name) = manifest_file(backup);
        self.read_run_file(run, name)
    }

    fn read_run_file(&self, id: &str, name: &str) -> Option<Vec<u8>> {
        self.store.run_file(&run_key(self.checked_id(id).ok()?, name), MAX_LOG_BYTES).ok()?
    }

    fn write_run_file(&self, id: &str, name: &str, bytes: &[u8]) -> Result<(), StateError> {
        // This fails if the run does not exist.
        self.store.local_run_dir(self.checked_id(id)?)?;
        let key = run_key(id, name);
        self.store.forget_run_file(&key);
        self.put_object(&key, bytes)
    }

    /// Writes a run's report to its directory on this machine.
    pub fn keep_report(&self, id: &str, html: &str) -> Result<PathBuf, StateError> {
        let path = self.store.local_run_dir(self.checked_id(id)?)?.join(REPORT);
        write_private(&path, html.as_bytes())?;
        Ok(path)
    }

    fn checked_id<'a>(&self, id: &'a str) -> Result<&'a str, StateError> {
        if is_id(id) {
            return Ok(id);
        }
        Err(StateError::NoRun { id: id.chars().take(80).collect(), dir: self.location().join(RUNS) })
    }

    /// Removes the torn last line of each journal, so that other programs can read it, and uploads what a shared state
    /// lacks. Returns the IDs of the repaired runs. Requires the lock, because an active run may be about to complete
    /// its line.
    pub fn repair_journals(&self) -> Result<Vec<String>, StateError> {
        self.store.repair_journals()
    }
}

pub(super) fn run_key(id: &str, name: &str) -> String {
    format!("{RUNS}/{id}/{name}")
}

fn served_key(cluster: &ClusterName) -> String {
    format!("{RUNS}/{SERVED}{cluster}")
}

/// Returns the subdirectory names that could be IDs, newest first, for shell completion. Does not read or create them.
/// An unreadable directory has none.
pub fn ids_in(run_dir: &Path) -> Vec<String> {
    let mut ids = ids_among(fs::read_dir(run_dir).into_iter().flatten().take(MAX_ENTRIES).flatten());
    ids.order_by(|one, other| other.cmp(one));
    ids
}

pub(super) fn ids_among(entries: impl Iterator<Item = fs::DirEntry>) -> Vec<String> {
    let dirs = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    dirs.filter_map(|entry| entry.file_name().into_string().ok()).filter(|name| is_id(name)).collect()
}

/// Returns whether a name can be a run ID. This also rules out names that would escape the directory.
pub(super) fn is_id(name: &str) -> bool {
    !name.is_empty() && name.len() <= 64 && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
}

pub(super) fn read_plan_file(path: &Path) -> Result<Vec<u8>, String> {
    let mut text = Vec::new();
    if fs::metadata(path).is_ok_and(|found| !found.is_file()) {
        return Err(format!("{}: not a regular file", path.display()));
    }
    let file = fs::File::open(path).map_err(|error| format!("{}: {error}", path.display()))?;
    file.take(MAX_PLAN_BYTES).read_to_end(&mut text).map_err(|error| format!("{}: {error}", path.display()))?;
    Ok(text)
}

pub(super) fn parse_plan(text: &[u8], path: &Path) -> Result<Plan, String> {
    plan_file::decode(text, Unknown::Ignored)
        .map_err(|error| format!("{}: not a plan that this version of quorate can read: {error}", path.display()))
}

/// Returns whether a file ends with a newline, is empty, or does not exist.
pub(super) fn ends_with_newline(path: &Path) -> std::io::Result<bool> {
    let Some(mut file) = if_exists(fs::File::open(path))? else { return Ok(true) };
    if file.metadata()?.len() == 0 {
        return Ok(true);
    }
    let mut last = [0];
    file.seek(SeekFrom::End(-1))?;
    file.read_exact(&mut last)?;
    Ok(last == *b"\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::Ending;
    use crate::state::JournalFile;
    use crate::units::Sha256;

    fn started(run: &str) -> Entry {
        Entry::RunStarted {
            run: run.to_owned(),
            cluster: "prod".to_owned(),
            plan: Sha256::of(b"x"),
            who: "alice".to_owned(),
            controller: "ops1".to_owned(),
            pid: 1,
            accepted: Vec::new(),
        }
    }

    fn state_with(runs: &[&str]) -> (tempfile::TempDir, State) {
        let dir = tempfile::tempdir().unwrap();
        let state = State::at(dir.path());
        for run in runs {
            let run_dir = dir.path().join("runs").join(run);
            fs::create_dir_all(&run_dir).unwrap();
            let mut journal = JournalFile::create(&run_dir.join("journal.jsonl")).unwrap();
            journal.append(started(run)).unwrap();
            journal.append(Entry::RunEnded { ending: Ending::Succeeded }).unwrap();
        }
        (dir, state)
    }

    #[test]
    fn runs_are_listed_oldest_first_and_nothing_else_is_a_run() {
        let (dir, state) = state_with(&["20260102T000000Z-b", "20260101T000000Z-a"]);
        fs::write(dir.path().join("runs/file"), "").unwrap();
        fs::create_dir(dir.path().join("runs/.hidden")).unwrap();
        assert_eq!(state.run_ids().unwrap(), ["20260101T000000Z-a", "20260102T000000Z-b"]);
        assert_eq!(state.run("20260101T000000Z-a").unwrap().journal.lines.len(), 2);
        for id in ["", "..", "../runs", "x/y", "20260101T000000Z-c"] {
            assert!(matches!(state.run(id), Err(StateError::NoRun { .. })), "{id:?}");
        }
    }

    #[test]
    fn a_copied_run_directory_is_refused_with_its_location() {
        let (dir, state) = state_with(&["r1"]);
        fs::create_dir(dir.path().join("runs/r2")).unwrap();
        fs::copy(dir.path().join("runs/r1/journal.jsonl"), dir.path().join("runs/r2/journal.jsonl")).unwrap();
        let error = state.run("r2").unwrap_err().to_string();
        assert!(error.contains("r2/journal.jsonl:1:") && error.contains("run r1"), "{error}");
        // A journal without its first line.
        let text = fs::read_to_string(dir.path().join("runs/r1/journal.jsonl")).unwrap();
        let second = text.lines().nth(1).unwrap().replace("\"seq\":2", "\"seq\":1");
        fs::write(dir.path().join("runs/r1/journal.jsonl"), second + "\n").unwrap();
        assert!(state.run("r1").unwrap_err().to_string().contains("journal.jsonl:1: the first line"));
    }

    #[test]
    fn a_run_that_never_wrote_a_line_is_still_a_run() {
        let (dir, state) = state_with(&[]);
        fs::create_dir_all(dir.path().join("runs/r1")).unwrap();
        let run = state.run("r1").unwrap();
        assert!(run.journal.lines.is_empty() && run.plan.is_err());
    }

    #[test]
    fn reports_and_logs_are_stored_only_in_their_run() {
        use std::os::unix::fs::PermissionsExt as _;
        let (dir, state) = state_with(&["r1"]);
        assert_eq!(state.logs("r1"), None);
        state.keep_logs("r1", b"[]").unwrap();
        assert_eq!(state.logs("r1").unwrap(), b"[]");
        let path = state.keep_report("r1", "<p>").unwrap();
        assert_eq!(path, dir.path().join("runs/r1/report.html"));
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert!(state.keep_report("../r1", "").is_err() && state.keep_logs("r2", b"").is_err());
        fs::write(dir.path().join("runs/r1/logs.json"), vec![b' '; MAX_LOG_BYTES.0 as usize + 1]).unwrap();
        assert_eq!(state.logs("r1"), None);
    }

    #[test]
    fn repair_removes_only_the_torn_tail() {
        let (dir, state) = state_with(&["r1", "r2"]);
        let path = dir.path().join("runs/r1/journal.jsonl");
        let whole = fs::read(&path).unwrap();
        fs::write(&path, [&whole[..], b"{\"format\":1,\"se"].concat()).unwrap();
        assert!(state.run("r1").unwrap().journal.torn);
        assert_eq!(state.repair_journals().unwrap(), ["r1"]);
        assert_eq!(fs::read(&path).unwrap(), whole);
        assert!(!state.run("r1").unwrap().journal.torn);
        assert!(state.repair_journals().unwrap().is_empty());
        // A journal with only a torn line.
        fs::write(&path, b"{\"for").unwrap();
        assert_eq!(state.repair_journals().unwrap(), ["r1"]);
        assert_eq!(fs::read(&path).unwrap(), b"");
    }
}
