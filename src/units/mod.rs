//! Value types shared by all other modules.
//!
//! Versions, member IDs, revisions, raft indexes, sizes, digests and names each have their own type, so that a revision
//! cannot be confused with a raft index, or a name with a path. Values are validated once, when they are constructed
//! from text or numbers. This module does no I/O and knows nothing about etcd's rules, which are data in
//! `modules/etcd`.

mod absent;
mod brief;
pub(crate) mod escape;
mod feature;
mod fixes;
mod go_duration;
mod hinted;
mod histogram;
pub(crate) mod host_text;
mod identity;
mod ids;
pub(crate) mod image;
mod interface;
mod list;
mod names;
mod paths;
mod permission;
mod problem;
mod raft_position;
mod rule;
mod secrets;
pub(crate) mod sensitive;
mod shell;
mod sizes;
mod stored;
pub(crate) mod timestamp;
mod value_count;
mod verification;
mod version;

pub use absent::Absent;
pub(crate) use brief::{abridged, some_of};
pub(crate) use feature::MissingFeature;
pub(crate) use fixes::{ConstFix, Fix, FixStep, HostAction, Invocation, SpecEdit, const_fix, fix, mention, quorate};
pub use go_duration::GoDuration;
pub(crate) use hinted::{Hinted, one_line};
pub(crate) use histogram::Histogram;
pub(crate) use identity::{Anchor, BranchId, ClusterIdentity};
pub(crate) use ids::{ClusterId, Hasher, MemberId, RaftIndex, RaftTerm, Revision, Sha256};
pub(crate) use interface::interface;
pub use list::{distinct, group_pairs, listed};
pub(crate) use names::{ClusterName, MemberName, NameError, is_account_name, option_variable};
pub(crate) use paths::{absolute, has_extension, is_below, looks_like_url};
pub(crate) use permission::{Access, KeyRange, Permission};
pub(crate) use problem::Problem;
pub use raft_position::RaftPosition;
pub use rule::RuleKind;
pub(crate) use rule::{Grade, Rule, RuleId, rules};
pub use secrets::{HIDDEN, is_secret, without_credentials, without_secrets};
pub use shell::{shell_word, shell_words};
pub use sizes::{Age, Bytes, Span, SpanError};
pub(crate) use stored::{is_default, stored_as_text};
pub use timestamp::Timestamp;
pub(crate) use value_count::{TooManyValues, ValueCount};
pub use verification::Verification;
pub use version::{Minor, Version, VersionError};
