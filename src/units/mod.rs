//! Value types shared by all other modules.
//!
//! Versions, member IDs, revisions, raft indexes, sizes, digests and names each have their own type, so that a revision
//! cannot be confused with a raft index, or a name with a path. Values are validated once, when they are constructed
//! from text or numbers. This module does no I/O and knows nothing about etcd's rules, which are data in
//! `modules/etcd`.

mod advice;
mod as_text;
mod compat;
pub(crate) mod escape;
mod go_duration;
mod histogram;
pub(crate) mod host_text;
mod identity;
mod ids;
pub(crate) mod image;
mod interface;
mod names;
mod paths;
mod permission;
mod quantity;
mod rule;
mod secrets;
mod shell;
mod sizes;
mod timestamp;
mod version;

pub use advice::Advised;
pub use advice::Hinted;
pub(crate) use advice::one_line;
pub(crate) use as_text::stored_as_text;
pub(crate) use compat::renamed;
pub(crate) use compat::renamed_methods;
pub use go_duration::GoDuration;
pub(crate) use histogram::Histogram;
pub(crate) use identity::Anchor;
pub(crate) use identity::ClusterIdentity;
pub use ids::ClusterId;
pub(crate) use ids::Hasher;
pub use ids::MemberId;
pub use ids::RaftIndex;
pub use ids::RaftTerm;
pub use ids::Revision;
pub use ids::Sha256;
pub(crate) use interface::interface;
pub use names::ClusterName;
pub use names::MemberName;
pub use names::NameError;
pub use paths::absolute;
pub(crate) use paths::has_extension;
pub use paths::is_below;
pub(crate) use permission::Access;
pub(crate) use permission::KeyRange;
pub(crate) use permission::Permission;
pub use rule::Rule;
pub use rule::RuleKind;
pub use rule::as_advice;
pub(crate) use rule::rules;
pub use secrets::HIDDEN;
pub use secrets::is_secret;
pub use secrets::without_secrets;
pub use shell::shell_word;
pub use shell::shell_words;
pub use sizes::Age;
pub use sizes::AgeError;
pub use sizes::Bytes;
pub use sizes::Span;
pub use sizes::SpanError;
pub(crate) use timestamp::Timestamp;
pub use timestamp::whole_second;
pub use version::Minor;
pub use version::Version;
pub use version::VersionError;
