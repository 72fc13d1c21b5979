//! The fake cluster that the tests of the planner and the views, the simulator and the fuzz targets all start from: `prod`, with
//! the members m1, m2, … on 10.0.0.11, 10.0.0.12, …. Each changes only what it is about.

mod facts;
mod spec;

use std::sync::LazyLock;

pub use facts::*;
pub use spec::*;

use crate::knowledge::Knowledge;
use crate::plan::model::{PinnedBinary, ReleasePin};
use crate::units::{Bytes, MemberId, MemberName, Sha256, Version};

pub static KNOWLEDGE: LazyLock<Knowledge> = LazyLock::new(|| Knowledge::embedded().unwrap());

pub const NAMES: [&str; 3] = ["m1", "m2", "m3"];

pub fn name(text: &str) -> MemberName {
    text.parse().unwrap()
}

pub fn version(text: &str) -> Version {
    text.parse().unwrap()
}

/// Returns the digest of a release's `etcd` binary.
pub fn etcd_digest(release: &str) -> Sha256 {
    Sha256::of(format!("etcd {release}").as_bytes())
}

pub fn member_id(number: usize) -> MemberId {
    MemberId(0xa1b2_c300 + number as u64)
}

pub fn pin(release: &str, arch: &str) -> ReleasePin {
    let program =
        |program: &str, digest, size| (program.to_owned(), PinnedBinary { sha256: digest, size: Bytes(size) });
    ReleasePin {
        version: version(release),
        arch: arch.to_owned(),
        source: format!("https://mirror.example/etcd-v{release}-linux-{arch}.tar.gz"),
        archive_sha256: Some(Sha256::of(format!("{release} {arch}").as_bytes())),
        checked: crate::units::Verification::Sums,
        binaries: [
            program("etcd", etcd_digest(release), 17_301_504),
            program("etcdctl", Sha256::of(format!("etcdctl {release}").as_bytes()), 14_680_064),
        ]
        .into(),
    }
}

/// Returns the address of member `number`. Member 1 is 10.0.0.11, and high numbers carry into 10.0.1.0.
pub fn address(number: usize) -> String {
    format!("10.0.{}.{}", (10 + number) / 256, (10 + number) % 256)
}
