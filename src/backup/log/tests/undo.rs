//! Which moment `backup log` suggests after a deletion.

use crate::backup::log::search::{Matches, Recorded, Search};
use crate::backup::log::undo::UndoObstacle;
use crate::etcd::{KeyChange, Record, Transaction};
use crate::plan::model::KeyFilter;
use crate::units::Timestamp;

const SHOP: &str = "/registry/namespaces/shop";
const SECRET: &str = "/registry/secrets/shop/db";
const POD: &str = "/registry/pods/shop/web";

#[derive(Clone, Copy)]
enum Write {
    Create,
    Update,
    /// With a `deletionTimestamp` of this second.
    Mark(u64),
    Encrypt,
    Delete,
}

/// Each write has its own revision, beginning with 2, and the given second.
fn undos(filter: KeyFilter, limit: usize, writes: &[(u64, &str, Write)]) -> Vec<Result<String, UndoObstacle>> {
    let mut matches = Matches::new(Search { filter, only_deletions: false, limit });
    for (index, (second, key, write)) in writes.iter().enumerate().rev() {
        let (version, value) = match write {
            Write::Create => (1, r#"{"metadata": {}}"#.to_owned()),
            Write::Update => (2, r#"{"metadata": {}}"#.to_owned()),
            Write::Mark(at) => {
                (2, format!(r#"{{"metadata": {{"deletionTimestamp": "{}"}}}}"#, Timestamp::from_unix_millis(at * 1000)))
            }
            Write::Encrypt => (2, "k8s:enc:".to_owned()),
            Write::Delete => (0, String::new()),
        };
        let record = Record { key: key.as_bytes().to_vec(), value: value.into_bytes(), version, ..Record::default() };
        let changes = vec![KeyChange { is_deletion: version == 0, record }];
        let transaction = Transaction { revision: index as u64 + 2, at: second * 1000, changes, not_before: 0 };
        if matches.add(&transaction, Recorded::InLog { timeline: 1, is_current: true }).is_break() {
            break;
        }
    }
    matches.finish().undos.into_iter().map(|undo| undo.obstacle.map_or(Ok(undo.arguments.join(" ")), Err)).collect()
}

fn prefix(prefix: &str) -> KeyFilter {
    KeyFilter { prefixes: vec![prefix.to_owned()], ..KeyFilter::default() }
}

fn shop() -> KeyFilter {
    KeyFilter { namespaces: vec!["shop".to_owned()], ..KeyFilter::default() }
}

fn suggests(arguments: &str) -> Vec<Result<String, UndoObstacle>> {
    vec![Ok(arguments.to_owned())]
}

#[test]
fn ordinary_keys_come_from_before_the_largest_deletion() {
    use Write::*;
    let writes = [(0, "/a/1", Create), (10, "/a/1", Delete), (11, "/a/2", Delete), (60, "/a/3", Delete)];
    assert_eq!(undos(prefix("/a/"), 20, &writes), suggests("-prefix=/a/ -to-revision=2"));
    assert_eq!(undos(KeyFilter::default(), 20, &writes), []);
}

#[test]
fn a_namespace_comes_from_before_its_deletion_began_whatever_the_filter_and_limit() {
    use Write::*;
    let day = 86_400;
    let writes = [
        (0, SHOP, Create),
        (1, SECRET, Create),
        (2, POD, Create),
        (10, SHOP, Mark(10)),
        (15, SECRET, Delete),
        (15, POD, Mark(15)),
        (16, SHOP, Mark(10)),
        (5000, "/registry/leases/other/one", Update),
        (day, POD, Delete),
        (day, SHOP, Mark(10)),
        (day, SHOP, Delete),
    ];
    for (filter, limit) in [(shop(), 1), (shop(), 20), (prefix("/registry/"), 2), (prefix("/registry/secrets/"), 20)] {
        assert_eq!(undos(filter, limit, &writes), suggests("-namespace=shop -to-revision=4"));
    }
    // It is still being deleted.
    assert_eq!(undos(shop(), 1, &writes[..4]), suggests("-namespace=shop -to-revision=4"));
    // It has been created again, and its new writes fill the list.
    let again = [&writes[..], &[(day + 60, SHOP, Create), (day + 61, SECRET, Create)]].concat();
    assert_eq!(undos(shop(), 1, &again), suggests("-namespace=shop -to-revision=4"));
    assert_eq!(undos(shop(), 20, &writes[7..]), [Err(UndoObstacle::BeganEarlier)]);
}

#[test]
fn an_object_comes_from_before_its_deletion_timestamp() {
    use Write::*;
    let writes = [
        (0, SHOP, Create),
        (1, POD, Create),
        (2, POD, Update),
        (10, POD, Mark(10)),
        (40, POD, Mark(10)),
        (41, POD, Delete),
    ];
    assert_eq!(undos(prefix(POD), 1, &writes), suggests("-prefix=/registry/pods/shop/web -to-revision=4"));
    assert_eq!(undos(shop(), 20, &writes), suggests("-namespace=shop -to-revision=4"));
}

#[test]
fn the_last_updates_of_an_encrypted_namespace_count_as_its_deletion() {
    use Write::*;
    let writes = [
        (0, SHOP, Encrypt),
        (9000, SECRET, Create),
        (9010, SHOP, Encrypt),
        (9015, SECRET, Delete),
        (9016, SHOP, Encrypt),
        (9016, SHOP, Delete),
    ];
    assert_eq!(undos(shop(), 20, &writes), suggests("-namespace=shop -to-revision=3"));
}
