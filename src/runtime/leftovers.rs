//! Lists what quorate has left on a host (staged and saved releases, rollback points, replaced data and partial files),
//! and removes what the caller selects. Only names that quorate generates are considered.

use std::time::Duration;

use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::{RuntimeError, Site, scripts};
use crate::site::{Leftover, LeftoverKind};
use crate::units::Bytes;
use crate::units::host_text::sanitize_line;

/// The timeout for measuring large directories on a slow disk.
const LIST_TIMEOUT: Duration = Duration::from_secs(300);

/// The timeout for removing them.
const REMOVE_TIMEOUT: Duration = Duration::from_secs(1800);

/// The maximum number of paths for one script call. All arguments together form one word in the remote shell.
const MAX_PATHS_PER_CALL: usize = 20;

/// The maximum number of leftovers that are listed for one member.
const MAX_LISTED: usize = 10_000;

/// The result of a removal.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Removed {
    pub gone: Vec<String>,
    /// The paths that were not removed, each with the reason.
    pub kept: Vec<String>,
}

/// Lists the leftovers of one member.
pub async fn leftovers(host: &Host, site: &Site, store: &str) -> Result<Vec<Leftover>, RuntimeError> {
    let response = run_script(host, scripts::LEFTOVERS, &script_paths(site, store), LIST_TIMEOUT).await?;
    let lines = response.all("left");
    if lines.len() > MAX_LISTED {
        return Err(response.malformed(&format!("it lists too many entries ({})", lines.len()), ""));
    }
    lines
        .into_iter()
        .map(|line| {
            read(line)
                .ok_or_else(|| response.malformed(&format!("it has an invalid line {:?}", sanitize_line(line)), ""))
        })
        .collect()
}

/// Removes the given leftovers. Each is checked again first.
pub async fn remove_leftovers(
    host: &Host,
    site: &Site,
    store: &str,
    paths: &[String],
) -> Result<Removed, RuntimeError> {
    let mut removed = Removed::default();
    for chunk in paths.chunks(MAX_PATHS_PER_CALL) {
        let mut args = script_paths(site, store).to_vec();
        args.extend(chunk.iter().map(String::as_str));
        let response = run_script(host, scripts::REMOVE_LEFTOVERS, &args, REMOVE_TIMEOUT).await?;
        removed.gone.extend(response.texts("gone"));
        removed.kept.extend(response.texts("kept"));
    }
    Ok(removed)
}

fn script_paths<'a>(site: &'a Site, store: &'a str) -> [&'a str; 4] {
    [store, &site.binary, &site.data_dir, site.wal_dir.as_deref().unwrap_or_default()]
}

pub(super) fn read(line: &str) -> Option<Leftover> {
    let (kind, rest) = line.split_once(' ')?;
    let (size, path) = rest.split_once(' ')?;
    let size = Bytes(size.parse::<u64>().ok()?.saturating_mul(1024));
    let path = path.to_owned();
    let kind = match kind {
        "release" => {
            path.rsplit('/').next()?.parse().map_or(LeftoverKind::Unknown, |version| LeftoverKind::Release { version })
        }
        "used" => LeftoverKind::UsedRelease,
        "part" => LeftoverKind::Part,
        "beside" => classify_sibling(&path),
        _ => return None,
    };
    Some(Leftover { kind, size, path })
}

/// Classifies a path next to a data directory.
fn classify_sibling(path: &str) -> LeftoverKind {
    let name = path.rsplit('/').next().unwrap_or_default();
    // The data directory's own name may contain anything.
    if name.contains(".part.quorate-") || name.ends_with(".json") || name.ends_with(".json.part") {
        return LeftoverKind::Part;
    }
    let Some((_, suffix)) = name.rsplit_once(".quorate-") else { return LeftoverKind::Unknown };
    let owned = |run: &str| run.to_owned();
    if suffix == "replacing" {
        LeftoverKind::Note
    } else if suffix.starts_with("trial-") {
        LeftoverKind::Trial
    } else if let Some(run) = suffix.strip_prefix("replaced-").or_else(|| suffix.strip_prefix("moved-")) {
        // A run that moves a directory aside more than once numbers the later ones.
        let run = run.rsplit_once('.').filter(|(_, number)| number.parse::<u32>().is_ok()).map_or(run, |(run, _)| run);
        LeftoverKind::Replaced { run: owned(run) }
    } else if let Some(run) = suffix.strip_prefix("in-").or_else(|| suffix.strip_prefix("restoring-")) {
        LeftoverKind::Incoming { run: owned(run) }
    } else if let Some((run, version)) = suffix.rsplit_once("-v")
        && let Ok(version) = version.parse()
    {
        LeftoverKind::RollbackPoint { run: owned(run), version }
    } else {
        LeftoverKind::Unknown
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::Version;

    #[test]
    fn names_next_to_the_data_directory_are_classified() {
        let run = || "20261121T095732Z-fc0332c1".to_owned();
        let version: Version = "3.1.20".parse().unwrap();
        for (suffix, kind) in [
            ("quorate-20261121T095732Z-fc0332c1-v3.1.20", LeftoverKind::RollbackPoint { run: run(), version }),
            ("quorate-20261121T095732Z-fc0332c1-v3.1.20.json", LeftoverKind::Part),
            ("part.quorate-20261121T095732Z-fc0332c1-v3.1.20", LeftoverKind::Part),
            ("quorate-replaced-20261121T095732Z-fc0332c1", LeftoverKind::Replaced { run: run() }),
            ("quorate-in-20261121T095732Z-fc0332c1", LeftoverKind::Incoming { run: run() }),
            ("quorate-replaced-20261121T095732Z-fc0332c1.2", LeftoverKind::Replaced { run: run() }),
            ("quorate-trial-5f2a", LeftoverKind::Trial),
            ("quorate-replacing", LeftoverKind::Note),
            ("quorate-of-tomorrow", LeftoverKind::Unknown),
        ] {
            assert_eq!(classify_sibling(&format!("/var/lib/my etcd.{suffix}")), kind, "{suffix}");
        }
    }

    #[test]
    fn response_lines_are_parsed_or_rejected() {
        let left = read("release 2048 /usr/local/lib/quorate/3.1.20").unwrap();
        assert_eq!(
            (left.size, left.kind),
            (Bytes::mebi(2), LeftoverKind::Release { version: "3.1.20".parse().unwrap() })
        );
        assert_eq!(read("release 0 /x/not-a-version").unwrap().kind, LeftoverKind::Unknown);
        for invalid in ["", "release", "release x /y", "release 1", "other 1 /y"] {
            assert_eq!(read(invalid), None, "{invalid:?}");
        }
    }
}
