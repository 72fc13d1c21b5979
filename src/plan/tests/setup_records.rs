//! Which of the stored records a rebuild takes each file from.

use std::time::Duration;

use super::builders::{healthy, name};
use crate::facts::setup::{ClusterSetup, FileContent, FileRole, HostFile, MemberSetup};
use crate::pki::new_ca;
use crate::plan::commands::rebuild::records::{Secrets, combine};
use crate::units::Timestamp;

const CA: &str = "/pki/ca.crt";
const CERTIFICATE: &str = "/pki/server.crt";
const KEY: &str = "/pki/server.key";
const UNIT: &str = "/etcd.service";

/// Each call makes other certificates.
fn setup(version: &str) -> MemberSetup {
    let pair = new_ca("test", Duration::from_secs(60), Timestamp::now()).unwrap();
    let file = |role, path: &str, text: &str| HostFile {
        role,
        path: path.to_owned(),
        owner: "etcd".to_owned(),
        group: "etcd".to_owned(),
        mode: "600".to_owned(),
        content: FileContent::Text(text.to_owned()),
    };
    MemberSetup {
        files: vec![
            file(FileRole::TrustedCa, CA, &pair.certificate),
            file(FileRole::Certificate, CERTIFICATE, &pair.certificate),
            file(FileRole::Key, KEY, &pair.key),
            file(FileRole::Definition, UNIT, version),
        ],
        keys: [(CERTIFICATE.to_owned(), KEY.to_owned())].into(),
        ..MemberSetup::empty("10.0.0.1", &version.parse().unwrap())
    }
}

/// Returns what m1 gets at 3.5.21 from these records, newest first.
fn combined(records: &[(&str, &MemberSetup)]) -> MemberSetup {
    let records: Vec<ClusterSetup> =
        records.iter().map(|(member, setup)| [(name(member), (*setup).clone())].into()).collect();
    combine(&healthy("3.5.21").cluster, &records, Secrets::Needed).remove(&name("m1")).unwrap()
}

#[test]
fn the_unit_of_an_earlier_version_gets_the_newest_certificates() {
    let newest = setup("3.6.14");
    let older = setup("3.5.21");
    let result = combined(&[("m1", &newest), ("m1", &older)]);
    assert!(result.file(UNIT) == older.file(UNIT));
    for path in [CA, CERTIFICATE, KEY] {
        assert!(result.file(path) == newest.file(path), "{path}");
    }
}

#[test]
fn a_member_that_the_newest_record_lacks_trusts_no_retired_ca() {
    let newest = setup("3.5.21");
    let result = combined(&[("m2", &newest), ("m1", &setup("3.5.21"))]);
    assert!(result.file(CA) == newest.file(CA));
}

#[test]
fn an_older_key_is_taken_only_for_the_same_certificate() {
    let with_key = setup("3.5.21");
    let mut without_key = with_key.clone();
    without_key.set_content(KEY, &FileContent::Omitted);
    assert!(combined(&[("m1", &without_key), ("m1", &with_key)]).has_content(KEY));
    assert!(!combined(&[("m1", &without_key), ("m1", &setup("3.5.21"))]).has_content(KEY));
}
