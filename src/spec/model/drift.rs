//! The `drift` block: what is reported, and to whom.

use std::collections::BTreeSet;

use super::Toggle;
use crate::units::Age;

/// The `drift` block: what counts as drift besides differences from the spec, and where to send notifications.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DriftPolicy {
    /// Report certificates that expire within this time. Defaults to 30 days.
    pub certificates: Age,
    /// The maximum age of the newest backup. If unset, only a schedule limits it.
    pub backup: Option<Age>,
    /// The cluster has a `backup` block, so its owner counts on having a backup.
    pub(crate) expects_backups: bool,
    /// Whether each check compares the data of all members by HashKV, which reads the whole database.
    pub compare_hashes: Toggle,
    /// Whether it otherwise compares small databases at each check, and large ones daily by their snapshots.
    /// On unless the spec sets `compare_hashes`.
    pub compare_harmlessly: Toggle,
    /// The names of checks to skip because their findings are intended.
    pub ignore: BTreeSet<String>,
    /// The names of checks that need not be able to run. Their findings are still reported.
    pub ignore_unknown: BTreeSet<String>,
    pub(crate) releases: ExposurePolicy,
    /// The URL to notify of changes.
    pub webhook: Option<NoticeUrl>,
    /// The base URL of an Alertmanager.
    pub alertmanager: Option<NoticeUrl>,
}

/// How `drift` and `doctor` report the known flaws of a release.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExposurePolicy {
    /// They do not change the exit code.
    Advise,
    Warn,
}

impl Default for DriftPolicy {
    fn default() -> Self {
        Self {
            certificates: Age::from_days(30),
            backup: None,
            expects_backups: false,
            compare_hashes: Toggle::Off,
            compare_harmlessly: Toggle::On,
            ignore: BTreeSet::new(),
            ignore_unknown: BTreeSet::new(),
            releases: ExposurePolicy::Advise,
            webhook: None,
            alertmanager: None,
        }
    }
}

/// An `http` or `https` URL. It may contain a token, so it is never stored or shown.
#[derive(Clone, PartialEq, Eq)]
pub struct NoticeUrl(pub String);

impl std::fmt::Debug for NoticeUrl {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("NoticeUrl(…)")
    }
}
