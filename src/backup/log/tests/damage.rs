//! A property test: any stored file is removed, truncated or corrupted, and any write of the upkeep fails. After a round of
//! upkeep, whatever is listed restores, and whatever no longer restores is reported. A failure prints its seed.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use proptest::prelude::*;
use proptest::sample::Index;

use super::{SECOND, keys, log_in};
use crate::backup::error::BackupError;
use crate::backup::formats::identities::Identities;
use crate::backup::formats::manifest::Manifest;
use crate::backup::formats::rebuilt;
use crate::backup::log::block_queue::{BlockQueue, Position};
use crate::backup::log::catalog::{Base, TimelineId};
use crate::backup::log::change_log::ChangeLog;
use crate::backup::log::restorable::{Restorable, Route, Target};
use crate::backup::log::scrub::Upkeep;
use crate::backup::log::testing::{TIMELINE, transaction};
use crate::backup::restoring::open::open_path;
use crate::etcd::{History, empty_database};
use crate::units::{Revision, Timestamp};

/// For each log, the number of writes that succeed before one fails.
static FAILING: Mutex<BTreeMap<PathBuf, usize>> = Mutex::new(BTreeMap::new());

pub(in crate::backup::log) fn fail_if_asked(log: &Path) -> Result<(), BackupError> {
    let mut failing = FAILING.lock().unwrap();
    match failing.remove(log) {
        Some(0) => return Err(BackupError::file(log, &std::io::ErrorKind::StorageFull.into())),
        Some(left) => drop(failing.insert(log.to_owned(), left - 1)),
        None => {}
    }
    Ok(())
}

/// Revision N is written N times this after the epoch, so that three segments are merged into one.
const PACE: u64 = 100 * SECOND;
/// The first timeline has revisions 2 to 9, and the second 12 to 19.
const TIMELINES: [(u32, u64, u64); 2] = [(1, 1, 9), (2, 11, 19)];
const BASES: [u64; 5] = [1, 5, 11, 14, 17];
fn now() -> Timestamp {
    Timestamp::from_unix_millis(20 * PACE)
}

struct Store {
    dir: tempfile::TempDir,
    scratch: tempfile::TempDir,
    log: ChangeLog,
    upkeep: Upkeep,
}

impl Store {
    async fn recorded() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let scratch = tempfile::tempdir().unwrap();
        let log = log_in(dir.path());
        let store = Self { upkeep: Upkeep::new(log.clone()), dir, scratch, log };
        for (number, first, last) in TIMELINES {
            let timeline = TimelineId { number, ..TIMELINE };
            let start = Position {
                timeline,
                revision: Revision(first),
                until: Timestamp::from_unix_millis(first * PACE),
                tail: None,
            };
            let mut queue = BlockQueue::new(start, Vec::new(), None);
            for revision in first + 1..=last {
                queue.add(vec![transaction(revision, revision * PACE)], BTreeMap::new()).unwrap();
                queue.confirm(Revision(revision), Timestamp::from_unix_millis(revision * PACE + 1));
                queue.seal_now().unwrap();
                let segment = queue.next_segment().unwrap();
                queue.mark_stored(segment.blocks);
                store.upkeep.remember(segment.extent.key(timeline));
                store.log.add_segment(segment).unwrap();
            }
            for revision in BASES.into_iter().filter(|base| (first..=last).contains(base)) {
                store.add_base(timeline, revision).await;
            }
        }
        store
    }

    async fn add_base(&self, timeline: TimelineId, revision: u64) {
        let id = format!("b{revision}");
        let at = Timestamp::from_unix_millis(revision * PACE + 2);
        let dir = self.dir.path().join(&id);
        std::fs::create_dir(&dir).unwrap();
        let mut history = History::open(empty_database(), tempfile::tempfile().unwrap()).unwrap();
        (2..=revision).for_each(|revision| history.append(&transaction(revision, 0)).unwrap());
        let (snapshot, _) = rebuilt::write(&history, Revision(0), (&dir, &dir)).unwrap();
        let manifest = Manifest {
            id: id.clone(),
            cluster: self.log.scope.cluster.clone(),
            cluster_id: timeline.cluster_id,
            taken_at: at,
            ..open_path(&snapshot.path, &dir, &|_| ()).await.unwrap().kept.manifest
        };
        manifest.write(&dir).await.unwrap();
        let base = Base { revision: Revision(revision), at, setup: revision as u32, backup: id };
        self.upkeep.remember(base.key(timeline));
        self.log.add_base(timeline, &base).unwrap();
    }

    fn files(&self) -> Vec<PathBuf> {
        fn walk(dir: &Path, files: &mut Vec<PathBuf>) {
            for path in std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
                if path.is_dir() { walk(&path, files) } else { files.push(path) }
            }
        }
        let mut files = Vec::new();
        walk(self.dir.path(), &mut files);
        files.sort();
        files
    }

    /// Returns the value of the one key, which is the revision that wrote it.
    async fn restore(&self, route: &Route) -> Result<u64, BackupError> {
        let backups = &self.log.backups;
        let identities = Identities::default();
        let scratch = self.scratch.path();
        let base = backups.open(backups.get(&route.base.backup)?, &identities, scratch, &|_| ()).await?;
        let restored = self.log.restore(route, base, &identities, scratch, &|_| ()).await?;
        Ok(keys(&restored).await.pop().map_or(1, |record| String::from_utf8(record.value).unwrap().parse().unwrap()))
    }
}

fn listed(restorable: &Restorable) -> BTreeSet<u64> {
    restorable.ranges.iter().flat_map(|range| range.bases[0].revision.0..=range.last.0).collect()
}

#[derive(Debug, Clone)]
enum Harm {
    Remove,
    Truncate(Index),
    Flip(Index),
}

impl Harm {
    fn apply(&self, file: &Path) {
        let Some(mut bytes) = std::fs::read(file).ok().filter(|bytes| !bytes.is_empty()) else { return };
        match self {
            Self::Remove => return std::fs::remove_file(file).unwrap(),
            Self::Truncate(at) => bytes.truncate(at.index(bytes.len())),
            Self::Flip(at) => *at.get_mut(&mut bytes) ^= 0x10,
        }
        std::fs::write(file, bytes).unwrap();
    }
}

fn harms() -> impl Strategy<Value = Vec<(Index, Harm)>> {
    let harm =
        prop_oneof![Just(Harm::Remove), any::<Index>().prop_map(Harm::Truncate), any::<Index>().prop_map(Harm::Flip)];
    prop::collection::vec((any::<Index>(), harm), 0..4)
}

async fn check(is_merged: bool, harms: Vec<(Index, Harm)>, failing_write: Option<usize>) {
    let store = Store::recorded().await;
    if is_merged {
        assert!(store.upkeep.run(now()).await.problem.is_none());
    }
    let before = listed(&store.log.restorable().unwrap());
    assert_eq!(before.len(), 18);
    let files = store.files();
    harms.iter().for_each(|(file, harm)| harm.apply(file.get::<PathBuf>(&files)));

    FAILING.lock().unwrap().extend(failing_write.map(|number| (store.log.folder.path(), number)));
    let mut round = store.upkeep.run(now()).await;
    let has_failed = FAILING.lock().unwrap().remove(&store.log.folder.path()).is_none() && failing_write.is_some();
    assert_eq!(round.problem.is_some(), has_failed, "{:?}", round.problem);
    if has_failed {
        round = store.upkeep.run(now()).await;
    }

    // Another process, such as `backup list` or `drift`, must agree with the recorder and its metric.
    let restorable = store.log.restorable().unwrap();
    let damage = restorable.damage(now());
    assert_eq!(round.restorable.unwrap().damage(now()), damage);
    let after = listed(&restorable);
    for &revision in &after {
        let route = restorable.route(Target::Revision(Revision(revision))).unwrap();
        assert_eq!(store.restore(&route).await.unwrap(), revision);
    }
    for backup in store.log.backups.list().unwrap().complete {
        store.log.backups.verify(&backup, &Identities::default()).await.unwrap();
    }
    for &revision in before.difference(&after) {
        assert!(restorable.route(Target::Revision(Revision(revision))).is_err());
        let written = Timestamp::from_unix_millis(revision * PACE);
        let mut periods = damage.iter().filter_map(|damage| damage.lost);
        let is_reported =
            periods.any(|lost| lost.from.unix_millis() <= written.unix_millis() + 2 && written <= lost.until);
        assert!(is_reported, "revision {revision} is lost, but the report is {damage:?}");
    }
    assert!(!harms.is_empty() || (damage.is_empty() && after == before));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]
    #[test]
    #[ignore = "full suite"]
    fn whatever_is_listed_restores_and_whatever_is_lost_is_reported(
        is_merged in any::<bool>(),
        harms in harms(),
        failing_write in prop::option::of(0usize..12),
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(check(is_merged, harms, failing_write));
    }
}

#[tokio::test]
async fn a_file_that_is_copied_back_counts_again() {
    let store = Store::recorded().await;
    let is_chosen =
        |file: &PathBuf| file.ends_with("b11/snapshot.db") || file.to_string_lossy().contains("/00000000000000000007-");
    let files: Vec<_> =
        store.files().into_iter().filter(is_chosen).map(|file| (std::fs::read(&file).unwrap(), file)).collect();
    for (bytes, file) in &files {
        std::fs::write(file, bytes.iter().map(|byte| byte ^ 1).collect::<Vec<u8>>()).unwrap();
    }
    assert_eq!(store.upkeep.run(Timestamp::from_unix_millis(0)).await.restorable.unwrap().damage(now()).len(), 2);
    // A file's time has the resolution of the kernel's tick.
    tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    files.iter().for_each(|(bytes, file)| std::fs::write(file, bytes).unwrap());
    let restorable = store.log.restorable().unwrap();
    assert_eq!((restorable.damage(now()), listed(&restorable).len()), (Vec::new(), 18));
}

#[tokio::test]
async fn a_loss_is_reported_until_it_is_older_than_keep_log() {
    let store = Store::recorded().await;
    std::fs::remove_dir_all(store.dir.path().join("b11")).unwrap();
    // Without a later backup, a log that has stopped does not age.
    store.add_base(TimelineId { number: 2, ..TIMELINE }, 19).await;
    let week = store.log.retention.keep_log.duration().as_secs() * SECOND;
    for (now, reports) in [(week + 13 * PACE, 1), (week + 15 * PACE, 0), (week + 17 * PACE, 0)] {
        let round = store.upkeep.run(Timestamp::from_unix_millis(now)).await;
        assert_eq!(round.restorable.unwrap().damage(Timestamp::from_unix_millis(now)).len(), reports, "{now}");
    }
    assert!(store.log.catalog().unwrap().bases().all(|(_, base)| base.backup != "b11"));
}

#[tokio::test]
async fn nothing_expires_for_a_base_that_is_damaged() {
    let store = Store::recorded().await;
    store.add_base(TimelineId { number: 2, ..TIMELINE }, 19).await;
    let snapshot = store.dir.path().join("b14/snapshot.db");
    let mut bytes = std::fs::read(&snapshot).unwrap();
    bytes[100] ^= 1;
    std::fs::write(&snapshot, bytes).unwrap();
    let now = Timestamp::from_unix_millis(17 * PACE) + store.log.retention.keep_log.duration();

    let error = store.log.clone().prune(now).await.unwrap_err();
    assert!(matches!(&error, BackupError::StayingDamaged { id, .. } if id == "b14"), "{error}");
    assert_eq!(listed(&store.log.restorable().unwrap()).len(), 18);

    store.log.clone().prune(now).await.unwrap();
    let restorable = store.log.restorable().unwrap();
    assert!(listed(&restorable).into_iter().eq(11..=19));
    assert_eq!(store.restore(&restorable.route(Target::Revision(Revision(15))).unwrap()).await.unwrap(), 15);
}
