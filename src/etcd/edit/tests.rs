use std::os::unix::fs::FileExt as _;

use super::*;
use crate::etcd::holdings::tests::leased;
use crate::etcd::snapshot_db::revision_of;
use crate::etcd::{History, KeyChange, PartialDatabase, Record, Transaction, empty_database};
use crate::units::{RaftIndex, RaftTerm};

const POSITION: RaftPosition = RaftPosition { index: RaftIndex(10_000_000), term: RaftTerm(1_002) };

fn new_file() -> File {
    tempfile::tempfile().unwrap()
}

fn copy_of(file: &File) -> File {
    let copy = new_file();
    copy.write_all_at(&bytes_of(file), 0).unwrap();
    copy
}

fn bytes_of(file: &File) -> Vec<u8> {
    let mut bytes = vec![0; usize::try_from(file.metadata().unwrap().len()).unwrap()];
    file.read_exact_at(&mut bytes, 0).unwrap();
    bytes
}

fn open(file: &File) -> SnapshotDb {
    let db = SnapshotDb::open(file.try_clone().unwrap()).unwrap();
    db.check_pages().unwrap();
    db
}

/// Returns `base` after one transaction for each write, compacted at `compacted`. A write is a key and its lease, or `None` to delete it.
fn written(base: &File, writes: impl IntoIterator<Item = (String, Option<i64>)>, compacted: u64) -> File {
    let mut history = History::open(copy_of(base), new_file()).unwrap();
    for (key, lease) in writes {
        let revision = history.revision().0 + 1;
        let at = i64::try_from(revision).unwrap();
        let record = match lease {
            Some(lease) => Record {
                key: key.into(),
                value: vec![7; 900],
                lease,
                create_revision: at,
                mod_revision: at,
                version: 1,
            },
            None => Record { key: key.into(), ..Record::default() },
        };
        let changes = vec![KeyChange { record, is_deletion: lease.is_none() }];
        history.append(&Transaction { revision, changes, ..Transaction::default() }).unwrap();
    }
    history.write(Revision(compacted), new_file()).unwrap()
}

fn keys(prefix: &'static str, count: usize, lease: i64) -> impl Iterator<Item = (String, Option<i64>)> {
    (0..count).map(move |number| (format!("{prefix}{number}"), Some(lease)))
}

/// It has two levels of branches, and whole leaves of leased keys. Its revision is 1,101.
fn backup() -> File {
    written(&empty_database(), keys("plain", 500, 0).chain(keys("lock", 100, 1)).chain(keys("later", 500, 0)), 0)
}

fn edit(editor: &mut DatabaseEditor, holdings: &Holdings, bumped_to: Option<u64>) {
    let cluster = StoredCluster::new(&[("m1".parse().unwrap(), vec!["http://m1:2380".to_owned()])].into(), "token");
    let bumped_to = bumped_to.map(Revision);
    editor.edit(&DatabaseEdit { holdings, bumped_to, cluster: &cluster, position: POSITION }).unwrap();
}

/// Returns the revisions at which the database has a record of this key.
fn revisions_of(db: &SnapshotDb, key: &str) -> Vec<u64> {
    let mut revisions = Vec::new();
    let collect = |position: &[u8], record: &[u8]| {
        if Head::decode(record).unwrap().key == key.as_bytes() {
            revisions.push(revision_of(position)?.0);
        }
        Ok(())
    };
    db.bolt.for_each(&db.keys, collect).unwrap();
    revisions
}

#[test]
fn a_bump_keeps_the_keys_and_counts_all_earlier_revisions_as_compacted() {
    let original = backup();
    let file = copy_of(&original);
    let mut editor = DatabaseEditor::open(file.try_clone().unwrap()).unwrap();
    let holdings = editor.original_holdings().clone();
    edit(&mut editor, &holdings, Some(5_000));
    let db = open(&file);
    assert_eq!(db.revisions().unwrap().last_record, Revision(5_000));
    assert_eq!(db.compacted().unwrap(), Revision(5_000));
    assert_eq!(db.current_keys(|_| true).unwrap(), open(&original).current_keys(|_| true).unwrap());
    assert_eq!(db.applied_index().unwrap(), POSITION.index);
    assert_eq!(db.peer_urls().unwrap(), ["http://m1:2380"]);
    assert!(!editor.has_other_holdings());
}

#[test]
fn a_carried_key_has_one_record_at_its_own_revision_and_a_released_one_has_none() {
    let file = backup();
    let mut editor = DatabaseEditor::open(file.try_clone().unwrap()).unwrap();
    edit(&mut editor, &leased(2_000, &[("lock3", "b", 2, 30), ("lock4", "b", 2, 30)]), Some(5_000));
    let last = leased(2_500, &[("lock3", "c", 3, 30), ("plain7", "c", 3, 30)]);
    edit(&mut editor, &last, Some(5_000));

    let db = open(&file);
    assert_eq!(revisions_of(&db, "lock3"), [2_500]);
    assert_eq!(revisions_of(&db, "plain7"), [2_500]);
    assert_eq!(revisions_of(&db, "lock4"), [0; 0]);
    assert_eq!(db.holdings().unwrap().keys, last.keys);
    assert_eq!(db.current_keys(|_| true).unwrap().len(), 1_001);
    assert_eq!(db.revisions().unwrap().current, Revision(5_000));
}

#[test]
fn without_a_bump_no_key_is_newer_than_the_store() {
    let file = backup();
    let mut editor = DatabaseEditor::open(file.try_clone().unwrap()).unwrap();
    edit(&mut editor, &leased(2_000, &[("leader", "b", 2, 30)]), None);
    assert_eq!(open(&file).revisions().unwrap().current, Revision(2_000));
}

#[test]
fn small_patches_make_a_copy_the_same_as_the_edited_file() {
    let file = backup();
    let on_host = copy_of(&file);
    let mut editor = DatabaseEditor::open(file.try_clone().unwrap()).unwrap();
    let mut installed = editor.original_pages();
    for (revision, key) in [(2_000, "lock3"), (2_500, "leader")] {
        edit(&mut editor, &leased(revision, &[(key, "b", 2, 30)]), Some(5_000));
        let patch = editor.patch_from(installed).unwrap();
        on_host.write_all_at(&patch.appended, patch.first_page * patch.page_size).unwrap();
        on_host.write_all_at(&patch.meta_pages, 0).unwrap();
        let pages = patch.appended.len() as u64 / patch.page_size;
        assert!(pages * 5 < installed, "{pages} of {installed} pages");
        installed += pages;
        assert!(bytes_of(&on_host) == bytes_of(&file));
    }
}

/// Returns the tail of `today`, and how many pages that took.
fn tail_of(today: &File, earlier: &Holdings) -> (crate::etcd::DatabaseTail, u64) {
    let bytes = bytes_of(today);
    let mut partial = PartialDatabase::new(new_file(), &bytes[..PartialDatabase::HEAD_SIZE as usize]).unwrap();
    let mut fetched = 0;
    loop {
        match partial.tail_after(earlier) {
            Ok(tail) => return (tail, fetched),
            Err(BoltError::Unfetched(ranges)) => {
                for range in ranges {
                    fetched += range.end - range.start;
                    let page_size = partial.page_size();
                    let part = &bytes[(range.start * page_size) as usize..(range.end * page_size) as usize];
                    partial.add(range, part).unwrap();
                }
            }
            Err(error) => panic!("{error}"),
        }
    }
}

fn late_writes() -> impl Iterator<Item = (String, Option<i64>)> {
    [("lock1", None), ("lock2", Some(2)), ("lock3", Some(0)), ("leader", Some(2)), ("plain1", None), ("last", Some(0))]
        .into_iter()
        .map(|(key, lease)| (key.to_owned(), lease))
}

#[test]
fn an_earlier_database_and_a_few_pages_have_every_write() {
    let earlier = open(&backup());
    let today = written(&backup(), late_writes(), 0);
    let (tail, fetched) = tail_of(&today, &earlier.holdings().unwrap());
    assert!(fetched < 20, "{fetched} pages");
    assert!(tail.is_complete() && tail.adds_to(&earlier).unwrap());
    assert!(tail.holdings(&earlier.holdings().unwrap()).unwrap() == open(&today).holdings().unwrap());
    let whole = open(&earlier.write_with_tail(Some(&tail), new_file()).unwrap());
    assert_eq!(whole.current_keys(|_| true).unwrap(), open(&today).current_keys(|_| true).unwrap());

    let (nothing, _) = tail_of(&backup(), &earlier.holdings().unwrap());
    assert!(!nothing.adds_to(&earlier).unwrap());
}

#[test]
fn a_lock_stays_released_if_a_compaction_has_removed_its_deletion() {
    let earlier = open(&backup()).holdings().unwrap();
    let today = written(&backup(), late_writes(), 1_107);
    let (tail, _) = tail_of(&today, &earlier);
    assert!(!tail.is_complete());
    let holdings = tail.holdings(&earlier).unwrap();
    assert!(!holdings.keys.contains_key(&b"lock1"[..]));
    assert!(holdings == open(&today).holdings().unwrap());
}
