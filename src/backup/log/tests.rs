//! Records, merges, prunes and replays logs in a directory. tests/e2e/local/log has the tests with etcd.

mod clocks;
pub(super) mod damage;
mod origin;
mod undo;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use super::catalog::{Catalog, Objects};
use super::change_log::ChangeLog;
use super::owners::Inherited;
use super::testing::{TIMELINE, transaction};
use super::{upkeep, *};
use crate::backup::error::BackupError;
use crate::backup::formats::identities::Identities;
use crate::backup::formats::opened::Opened;
use crate::backup::formats::scope::BackupScope;
use crate::backup::formats::trust::Trust;
use crate::backup::log_error::Flaw;
use crate::backup::repository::Repository;
use crate::backup::restoring::open::open_path;
use crate::etcd::{HashKv, SnapshotDb, empty_database};
use crate::facts::identity::KnownBackup;
use crate::plan::model::KeyFilter;
use crate::spec::model::Retention;
use crate::store::{Directory, Stamp};
use crate::units::{Revision, Timestamp};

const SECOND: u64 = 1000;
const DAY: u64 = 86_400 * SECOND;

struct Fixture {
    dir: tempfile::TempDir,
    log: ChangeLog,
    queue: BlockQueue,
}

fn base(revision: u64, at: u64) -> Base {
    Base { revision: Revision(revision), at: Timestamp::from_unix_millis(at), setup: 0, backup: format!("b{at}") }
}

fn backup_of(base: &Base) -> KnownBackup {
    KnownBackup {
        id: base.backup.clone(),
        taken_at: base.at,
        served_until: base.at,
        cluster_id: TIMELINE.cluster_id,
        revision: Some(base.revision),
        record: None,
        is_scheduled: true,
        raft_index: Default::default(),
        precedes_restore: false,
        flaw: None,
        interval: None,
        is_moment: false,
    }
}

/// The log of cluster `test` among the backups in `dir`.
fn log_in(dir: &Path) -> ChangeLog {
    ChangeLog {
        folder: Arc::new(Directory(dir.join("_log/test"))),
        withheld: None,
        retention: Retention::default(),
        scope: BackupScope::by_name(&"test".parse().unwrap()),
        inherited: Inherited::All,
        backups: Repository::in_dir(dir),
        trust: Trust::default(),
    }
}

/// As if the backup of every base existed.
fn with_all_bases(catalog: Catalog) -> Restorable {
    let ids = catalog.bases().map(|(_, base)| base.backup.clone()).collect();
    Restorable::new(catalog, ids)
}

fn queue(revision: u64) -> BlockQueue {
    BlockQueue::new(
        Position {
            timeline: TIMELINE,
            revision: Revision(revision),
            until: Timestamp::from_unix_millis(0),
            tail: None,
        },
        Vec::new(),
        None,
    )
}

impl Fixture {
    /// Revision N is written in second N, and has its own segment.
    fn up_to(last: u64) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let log = log_in(dir.path());
        log.add_base(TIMELINE, &base(1, SECOND)).unwrap();
        let mut fixture = Self { dir, log, queue: queue(1) };
        (2..=last).for_each(|revision| fixture.write(revision, revision * SECOND));
        fixture
    }

    fn write(&mut self, revision: u64, at: u64) {
        self.queue.add(vec![transaction(revision, at)], BTreeMap::new()).unwrap();
        self.queue.confirm(Revision(revision), Timestamp::from_unix_millis(at + 100));
        self.queue.seal_now().unwrap();
        let segment = self.queue.next_segment().unwrap();
        self.queue.mark_stored(segment.blocks);
        self.log.add_segment(segment).unwrap();
    }

    fn segments(&self) -> Vec<std::path::PathBuf> {
        let timeline = self.log.catalog().unwrap().timelines.remove(&TIMELINE).unwrap();
        timeline.segments.keys().map(|extent| self.log.folder.path().join(extent.key(TIMELINE))).collect()
    }

    async fn restore(&self, target: Target) -> Result<Opened, BackupError> {
        let route = with_all_bases(self.log.catalog()?).route(target)?;
        let path = self.dir.path().join("db");
        let mut database = empty_database();
        std::io::Seek::rewind(&mut database).unwrap();
        std::io::copy(&mut database, &mut std::fs::File::create(&path).unwrap()).unwrap();
        let mut base = open_path(&path, self.dir.path(), &|_| ()).await?;
        base.kept.manifest.cluster_id = TIMELINE.cluster_id;
        self.log.restore(&route, base, &Identities::default(), self.dir.path(), &|_| ()).await
    }

    async fn value(&self, target: Target) -> String {
        String::from_utf8(keys(&self.restore(target).await.unwrap()).await.remove(0).value).unwrap()
    }

    async fn error(&self, target: Target) -> LogError {
        match self.restore(target).await {
            Err(BackupError::Log(error)) => error,
            other => panic!("{other:?}"),
        }
    }
}

async fn keys(opened: &Opened) -> Vec<crate::etcd::Record> {
    SnapshotDb::read(&opened.snapshot.as_ref().unwrap().path, |db| db.current_keys(|_| true)).await.unwrap()
}

#[tokio::test]
async fn a_time_gives_the_same_snapshot_as_its_revision() {
    let mut log = Fixture::up_to(9);
    let by_time = log.restore(Target::Time(Timestamp::from_unix_millis(5999))).await.unwrap();
    let by_revision = log.restore(Target::Revision(Revision(5))).await.unwrap();
    assert_eq!(by_time.kept.manifest.id, "b1000-r5");
    assert_eq!(by_time.snapshot.as_ref().unwrap().sha256, by_revision.snapshot.as_ref().unwrap().sha256);
    assert_eq!(log.value(Target::Latest).await, "9");
    assert!(matches!(log.error(Target::Time(Timestamp::from_unix_millis(999))).await, LogError::NoTime(_)));
    assert!(matches!(log.error(Target::Time(Timestamp::from_unix_millis(DAY))).await, LogError::Ended { .. }));
    assert!(matches!(log.error(Target::Revision(Revision(10))).await, LogError::NoRevision(_)));
    let without_base = Restorable::new(log.log.catalog().unwrap(), Default::default());
    assert!(matches!(without_base.route(Target::Latest), Err(LogError::BaseMissing(_))));
    // The recorder was down, so revision 10 may have been written at any time in between.
    log.write(10, 19 * SECOND);
    assert!(matches!(
        log.error(Target::Time(Timestamp::from_unix_millis(14 * SECOND))).await,
        LogError::NoTimes { revision: Revision(9), .. }
    ));
}

#[tokio::test]
async fn any_damage_is_an_error_that_names_the_last_good_revision() {
    let log = Fixture::up_to(4);
    let path = log.segments().remove(1);
    let whole = std::fs::read(&path).unwrap();
    for at in 0..whole.len() {
        let mut flipped = whole.clone();
        flipped[at] ^= 1;
        for damaged in [&whole[..at], &flipped] {
            std::fs::write(&path, damaged).unwrap();
            let read = log.log.read(TIMELINE, Revision(1), |_| Ok(std::ops::ControlFlow::Continue(())));
            assert!(matches!(read, Err(BackupError::Log(LogError::Segment { after: Revision(2), .. }))), "{at}");
        }
    }
    std::fs::copy(&log.segments()[2], &path).unwrap();
    assert!(matches!(log.error(Target::Latest).await, LogError::Segment { flaw: Flaw::Misplaced, .. }));
    std::fs::remove_file(&path).unwrap();
    for target in [Target::Latest, Target::Revision(Revision(4)), Target::Time(Timestamp::from_unix_millis(4000))] {
        assert!(matches!(log.error(target).await, LogError::Hole { after: Revision(2) }));
    }
    assert_eq!(log.value(Target::Revision(Revision(2))).await, "2");
    assert_eq!(with_all_bases(log.log.catalog().unwrap()).current_base(), None);
}

#[tokio::test]
async fn a_checkpoint_that_differs_stops_a_restore() {
    let mut log = Fixture::up_to(3);
    log.queue.add_checkpoint(HashKv { revision: Revision(3), hash: 1, compact_revision: Revision(0) });
    log.write(4, 4000);
    assert!(matches!(log.error(Target::Latest).await, LogError::Differs { revision: Revision(3), .. }));
}

#[tokio::test]
async fn a_replay_is_compacted_where_the_cluster_was() {
    let mut log = Fixture::up_to(5);
    log.queue.add_compaction(Revision(4));
    (6..=7).for_each(|revision| log.write(revision, revision * SECOND));
    for (revision, history) in [(4, vec![2, 3, 4]), (7, vec![5, 6, 7])] {
        let snapshot = log.restore(Target::Revision(Revision(revision))).await.unwrap();
        let read = SnapshotDb::read(&snapshot.snapshot.as_ref().unwrap().path, |db| {
            let mut revisions = Vec::new();
            db.visit_history(Revision(0)..=Revision(9), crate::etcd::Direction::Forward, |transaction| {
                revisions.push(transaction.revision);
                std::ops::ControlFlow::Continue(())
            })?;
            Ok(revisions)
        });
        assert_eq!(read.await.unwrap(), history);
    }
}

#[tokio::test]
async fn overlaps_are_read_once_and_merged() {
    let mut log = Fixture::up_to(320);
    log.queue = queue(5);
    log.queue.add((6..9).map(|revision| transaction(revision, revision * SECOND)).collect(), BTreeMap::new()).unwrap();
    log.write(9, 9 * SECOND);
    let search = Search { filter: KeyFilter::default(), only_deletions: false, limit: 1000 };
    for segments in [320, 22, 22] {
        assert_eq!(log.segments().len(), segments);
        assert_eq!(log.value(Target::Revision(Revision(7))).await, "7");
        assert_eq!(log.value(Target::Latest).await, "320");
        let mut matches = Matches::new(search.clone());
        log.log.search(&log.log.catalog().unwrap(), None, &Identities::default(), &mut matches).unwrap();
        assert!(matches.finish().found.iter().map(|found| found.moment.revision.0).eq(2..=320));
        log.log.merge(&log.log.catalog().unwrap(), Timestamp::from_unix_millis(321 * SECOND)).unwrap();
    }
}

/// Ten days with a segment for each hour, and a base every six.
#[test]
fn pruning_keeps_every_moment_of_its_period_even_if_it_is_interrupted() {
    const HOUR: u64 = DAY / 24;
    let bases: Vec<Base> =
        (0..240).step_by(6).map(|hour| Base { setup: u32::from(hour > 200), ..base(hour, hour * HOUR) }).collect();
    let segment = |hour: u64| Extent {
        after: Revision(hour),
        last: Revision(hour + 1),
        until: Timestamp::from_unix_millis((hour + 1) * HOUR),
    };
    let keys = (0..240).map(|hour| segment(hour).key(TIMELINE)).chain(bases.iter().map(|base| base.key(TIMELINE)));
    let mut objects: Objects = keys.map(|key| (key, Stamp::default())).collect();
    let mut backups: Vec<_> = bases.iter().map(backup_of).collect();
    let expired = |objects: &Objects, backups: &[_], day| {
        upkeep::expired(
            &Catalog::from_objects(objects),
            backups,
            Timestamp::from_unix_millis(day * DAY),
            Duration::from_millis(7 * DAY),
        )
    };
    for key in expired(&objects, &backups, 10) {
        objects.remove(&key).unwrap();
        let ranges = with_all_bases(Catalog::from_objects(&objects)).ranges;
        assert!(matches!(&ranges[..], [it] if it.bases[0].at.unix_millis() <= 3 * DAY && it.last.0 == 240), "{key}");
    }
    let left: Vec<u64> = Catalog::from_objects(&objects).bases().map(|(_, base)| base.revision.0).collect();
    assert_eq!(left, [72, 96, 120, 144, 168, 192, 204, 216, 234]);
    assert_eq!(objects.len(), left.len() + 169);
    assert_eq!(expired(&objects, &backups, 99), Vec::<String>::new(), "the clock may be ahead");
    // A stopped log has the newest data, until there is a later backup.
    backups.push(backup_of(&base(239, 49 * DAY)));
    assert!(expired(&objects, &backups, 99).len() < objects.len() - 6, "its date is later, but not its data");
    backups.push(backup_of(&base(240, 50 * DAY)));
    assert_eq!(expired(&objects, &backups, 99).len(), objects.len());
}

#[tokio::test]
async fn format_1_is_replayed() {
    let dir = tempfile::tempdir().unwrap();
    let compat = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compat");
    let packed = std::fs::File::open(compat.join("log/backups.tar.gz")).unwrap();
    tar::Archive::new(flate2::read::GzDecoder::new(packed)).unpack(dir.path()).unwrap();
    let log = log_in(dir.path());
    let identities = Identities::load(&[compat.join("ed257fed/identity.txt")]).unwrap();
    let repository = Repository::in_dir(dir.path());
    let route = log.restorable().unwrap().route(Target::Latest).unwrap();
    let base =
        repository.open(repository.get(&route.base.backup).unwrap(), &identities, dir.path(), &|_| ()).await.unwrap();
    let checked = log
        .verify(&Route { target: Target::Latest, ..route.clone() }, Some(base.clone()), None, &identities, dir.path())
        .await;
    assert!(checked.unwrap().checkpoints > Some(0));
    let restored = keys(&log.restore(&route, base, &identities, dir.path(), &|_| ()).await.unwrap()).await;
    let restored: Vec<_> =
        restored.iter().map(|entry| (entry.key.as_slice(), entry.mod_revision, entry.lease != 0)).collect();
    assert_eq!(restored, [(&b"/last"[..], 5, false), (b"/leased", 3, true)]);
}
