//! Helpers for host paths, which are plain strings, for file extensions, and for URLs that were given as paths.

use std::path::Path;

/// Resolves `path` against `base` and removes trailing slashes.
pub fn absolute(path: &str, base: &str) -> String {
    let path = match path.starts_with('/') {
        true => path.to_owned(),
        false => format!("{}/{}", base.trim_end_matches('/'), path.trim_start_matches("./")),
    };
    match path.trim_end_matches('/') {
        "" => "/".to_owned(),
        trimmed => trimmed.to_owned(),
    }
}

/// Returns whether `path` is inside a directory, comparing only the text of the paths.
pub fn is_below(path: &str, dir: &str) -> bool {
    path.strip_prefix(dir).is_some_and(|rest| rest.starts_with('/'))
}

/// Returns whether a file name has this extension, ignoring case.
pub(crate) fn has_extension(path: &Path, wanted: &str) -> bool {
    path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case(wanted))
}

/// The schemes by which Quorate and other tools name a store.
const SCHEMES: [&str; 14] =
    ["s3", "s3a", "arn", "az", "azure", "azurerm", "abfs", "abfss", "wasbs", "gs", "gcs", "file", "http", "https"];
const STORE_DOMAINS: [&str; 3] = [".amazonaws.com", ".core.windows.net", ".googleapis.com"];

/// Returns whether a path was probably meant as a URL, such as `s3:/bucket`. Taken as a path, it would put data into the current
/// directory. A path that begins with `./` is always meant as one.
pub(crate) fn looks_like_url(path: &str) -> bool {
    if path.starts_with("./") {
        return false;
    }
    let path = path.trim_start().to_ascii_lowercase();
    let first_part = path.split(['/', '\\']).next().unwrap_or_default();
    let (word, rest) = path.split_at(path.find(|c: char| !c.is_ascii_alphanumeric()).unwrap_or(path.len()));
    let has_known_scheme = SCHEMES.contains(&word) && (rest.starts_with([':', ';']) || rest.starts_with("//"));
    // A colon elsewhere is common in the name of a snapshot, as part of a time.
    let has_other_scheme = first_part.ends_with(':') || path.contains("://");
    has_known_scheme || has_other_scheme || STORE_DOMAINS.iter().any(|domain| first_part.ends_with(domain))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistyped_url_is_not_taken_for_a_path() {
        for url in [
            "s3:/bucket/x",
            "s3:bucket",
            "s3//bucket",
            "s3;//bucket",
            "S3://bucket",
            " s3://bucket",
            r"s3:\\bucket",
            "az:/container",
            "minio:/bucket",
            "file:/var/backups",
            "arn:aws:s3:::bucket",
            "bucket.s3.amazonaws.com/x",
            "account.blob.core.windows.net/container",
            "root@vault:/backups",
            "/srv/spec/s3://bucket",
        ] {
            assert!(looks_like_url(url), "{url}");
        }
        for path in
            ["backups", "s3", "s3/backups", "s3-backups", "./s3:/x", "/mnt/s3:/x", "etcd-10:15:00.db", "~/x", ""]
        {
            assert!(!looks_like_url(path), "{path}");
        }
    }
}
