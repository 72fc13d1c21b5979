//! The arguments that choose a backup or a moment of the change log, the keys in it, and how far to trust it.

use std::path::PathBuf;

use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use crate::backup::log::Target;
use crate::plan::model::{KeyFilter, RestoreChoices};
use crate::session::{BackupAccess, RestoreOrigin};
use crate::units::{Age, Revision, Timestamp};

#[derive(Debug, Args)]
#[group(id = "source", required = true, multiple = false)]
pub(super) struct SourceOptions {
    /// A backup ID, `latest`, a backup directory or URL, a file from `etcdctl snapshot save`, or a member/snap/db.
    #[arg(value_name = "BACKUP")]
    backup: Option<String>,
    /// This revision, from the change log. Chosen keys are read from the cluster's own history, if it still has it.
    #[arg(long, value_name = "N", value_parser = parse_revision)]
    to_revision: Option<Revision>,
    /// This moment, from the change log: a time with its zone, a duration such as 10m for that long ago, or latest.
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    to_time: Option<Target>,
    /// Use the newest intact database file on the hosts, if there is no backup and no member starts.
    #[arg(long)]
    from_hosts: bool,
}

impl SourceOptions {
    pub(super) fn source(&self) -> RestoreOrigin {
        match self.to_revision.map(Target::Revision).or(self.to_time) {
            Some(target) => RestoreOrigin::Log(target),
            None if self.from_hosts => RestoreOrigin::Hosts,
            None => RestoreOrigin::Backup(self.backup.clone().unwrap_or_default()),
        }
    }
}

#[derive(Debug, Args)]
pub(super) struct TrustOptions {
    /// A file with a private age key that decrypts backups and the change log. Can be repeated.
    #[arg(long, value_name = "FILE")]
    age_key: Vec<PathBuf>,
    /// Accept backups, records and change logs that no key in signed_by has signed, such as older ones.
    #[arg(long)]
    pub allow_unsigned: bool,
}

impl TrustOptions {
    pub(super) fn access(&self) -> BackupAccess {
        BackupAccess { identity_files: self.key_files(), allows_unsigned: self.allow_unsigned, branch: None }
    }

    pub(super) fn key_files(&self) -> Vec<PathBuf> {
        self.age_key.iter().map(|path| super::specs::expand_home(path)).collect()
    }

    /// Returns the option for a command that is suggested or repeated.
    pub(super) fn option(&self) -> Option<String> {
        self.allow_unsigned.then(|| "-allow-unsigned".to_owned())
    }
}

/// Parses a number as it is typed or as it is printed, with commas between its thousands.
pub(super) fn parse_number(text: &str) -> Option<u64> {
    let is_grouped = text.split(',').skip(1).all(|group| group.len() == 3) && !text.starts_with(',');
    if !is_grouped {
        return None;
    }
    text.replace(',', "").parse().ok()
}

fn parse_revision(text: &str) -> Result<Revision, String> {
    let revision = parse_number(text).filter(|number| (1..=i64::MAX.cast_unsigned()).contains(number));
    revision.map(Revision).ok_or_else(|| "expected a revision of 1 or more, such as 48213 or 48,213".to_owned())
}

fn parse_time(text: &str) -> Result<Target, String> {
    if text == "latest" {
        return Ok(Target::Latest);
    }
    let ago = || {
        let age: Age = text.strip_suffix("ago").unwrap_or(text).trim().parse().ok()?;
        Some(Timestamp::now() - age.duration())
    };
    to_rfc_3339(text).parse().ok().or_else(ago).map(Target::Time).ok_or_else(|| {
        "expected a time with its zone, such as 2026-01-31T10:15:00Z or 2026-01-31T11:15:00+01:00, a duration such as 10m, \
         or latest"
            .to_owned()
    })
}

/// Rewrites the forms that `date`, `git` and `journalctl` print: with spaces, and an offset such as +0100 or +01.
fn to_rfc_3339(text: &str) -> String {
    let text = text.trim().replacen(' ', "T", 1).replace(' ', "").replace("UTC", "Z");
    let Some(sign) = text.rfind(['+', '-']).filter(|sign| text[..*sign].contains('T')) else { return text };
    match text[sign + 1..].split_at_checked(2) {
        Some((hours, "")) => format!("{}{hours}:00", &text[..=sign]),
        Some((hours, minutes)) if !minutes.starts_with(':') => format!("{}{hours}:{minutes}", &text[..=sign]),
        _ => text,
    }
}

/// Far below etcd's 63 bits, and exact in every JSON reader.
const MAX_REVISION_BUMP: u64 = 1_000_000_000_000_000;

/// The options that choose what goes back with the data.
#[derive(Debug, Args)]
#[group(id = "going_back")]
pub(super) struct GoingBackOptions {
    /// Raise the revision by N, instead of just past the cluster's, so that watchers reload. With 0, it goes back.
    #[arg(long, value_name = "N", value_parser = parse_bump)]
    bump_revision: Option<u64>,
    /// Bring back the older data's leases and their keys, in place of today's. A former holder may get its lock back.
    #[arg(long)]
    restore_leases: bool,
    /// Bring back the older data's users, roles and authentication, in place of today's.
    #[arg(long)]
    restore_users: bool,
    /// Do not back up the data that is replaced, as may be necessary if the cluster is damaged or the store is down.
    #[arg(long)]
    skip_backup: bool,
}

impl GoingBackOptions {
    pub(super) fn choices(&self) -> RestoreChoices {
        RestoreChoices {
            bump_revision: self.bump_revision,
            restores_leases: self.restore_leases,
            restores_users: self.restore_users,
            skips_backup: self.skip_backup,
        }
    }
}

pub(super) fn parse_bump(text: &str) -> Result<u64, String> {
    let bump = parse_number(text).filter(|bump| *bump <= MAX_REVISION_BUMP);
    bump.ok_or_else(|| format!("expected a number from 0 to {MAX_REVISION_BUMP}"))
}

#[derive(Debug, Args)]
#[group(id = "keys", multiple = true)]
pub(super) struct KeyOptions {
    /// Only the keys that begin with this. Can be repeated.
    #[arg(long, value_name = "PREFIX", value_parser = NonEmptyStringValueParser::new())]
    prefix: Vec<String>,
    /// Only this key. Can be repeated.
    #[arg(long, value_name = "KEY", value_parser = NonEmptyStringValueParser::new())]
    key: Vec<String>,
    /// Only this Kubernetes namespace, with all objects in it. Can be repeated.
    #[arg(long, value_name = "NAME", value_parser = parse_namespace)]
    namespace: Vec<String>,
}

fn parse_namespace(text: &str) -> Result<String, String> {
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    if text.is_empty() || !text.chars().all(is_allowed) {
        return Err("expected the name of one namespace, which has lowercase letters, digits and '-'".to_owned());
    }
    Ok(text.to_owned())
}

impl KeyOptions {
    pub(super) fn filter(&self) -> KeyFilter {
        KeyFilter { prefixes: self.prefix.clone(), keys: self.key.clone(), namespaces: self.namespace.clone() }
    }
}

#[cfg(test)]
mod tests {
    use crate::units::timestamp::time;
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_time_is_accepted_as_common_tools_print_it() {
        let expected = Ok(Target::Time(time("2026-01-31T10:15:00Z")));
        for text in [
            "2026-01-31T10:15:00.000Z",
            "2026-01-31T11:15:00+01:00",
            "2026-01-31T11:15:00+0100",
            "2026-01-31 11:15:00 +0100",
            "2026-01-31 05:15:00-05",
            "2026-01-31T15:45:00+0530",
            "2026-01-31 10:15:00 UTC",
        ] {
            assert_eq!(parse_time(text), expected, "{text}");
        }
        for text in ["2026-01-31T10:15:00", "2026-01-31 10:15:00", "2026-01-31", "ago", "", "T+é", "10:15"] {
            assert!(parse_time(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_duration_means_that_long_ago() {
        for text in ["10m", "10m ago"] {
            let earliest = Timestamp::now() - Duration::from_secs(600);
            let Ok(Target::Time(time)) = parse_time(text) else { panic!("{text}") };
            assert!((earliest..=Timestamp::now() - Duration::from_secs(600)).contains(&time), "{text}");
        }
    }

    #[test]
    fn a_revision_is_accepted_as_it_is_printed() {
        assert_eq!(parse_revision("1,234,567"), Ok(Revision(1_234_567)));
        assert_eq!(parse_revision("1234567"), Ok(Revision(1_234_567)));
        for text in ["0", "12,34", "1,", ",123", "-1", "", "9223372036854775808"] {
            assert!(parse_revision(text).is_err(), "{text}");
        }
    }
}
