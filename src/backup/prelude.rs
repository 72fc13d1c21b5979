//! The names that many files of this module import.

pub(super) use crate::backup::BackupError;
pub(super) use crate::backup::manifest::Manifest;
pub(super) use crate::backup::test_restore::Release;
pub(super) use crate::etcd::{Client, EtcdError};
pub(super) use crate::spec::model::Verify;
pub(super) use crate::units::{Bytes, MemberId, MemberName, RaftIndex, Revision, Sha256};
