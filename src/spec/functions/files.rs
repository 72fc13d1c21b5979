//! Functions on files and paths on the controller. Relative paths are resolved against the spec directory.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use globset::GlobBuilder;

use super::super::diagnostic::REDACTED;
use super::super::eval::Budget;
use super::super::source;
use super::{argument_error, function};
use crate::spec::eval::Cx;
use crate::spec::functions::{Call, CallError, Function};
use crate::spec::text;
use crate::spec::value::Value;
use crate::units::{Absent, Hasher};

/// The maximum number of directory entries that one call looks at.
const MAX_ENTRIES: usize = 200_000;
/// How deep `**` goes. It also ends a loop of symbolic links.
const MAX_DEPTH: usize = 32;

pub const ALL: &[Function] = &[
    function("abspath", 1, Some(1), |call| Ok(cleaned(&call.dir.join(call.text(0)?).to_string_lossy()).into())),
    function("basename", 1, Some(1), |call| Ok(base_name(&call.text(0)?).into())),
    function("dirname", 1, Some(1), |call| Ok(dir_name(&call.text(0)?).into())),
    function("file", 1, Some(1), |call| {
        let path = path_argument(call)?;
        read(&path, call.secret, call.budget).map(Value::String).map_err(|reason| {
            let absent = source::open_regular(&path).is_err().then(|| Absent::File(shown(&path, call.secret)));
            CallError { absent, ..argument_error(0, reason) }
        })
    }),
    function("fileexists", 1, Some(1), |call| match path_argument(call)?.metadata() {
        Ok(found) if found.is_file() => Ok(true.into()),
        Ok(_) => Err(argument_error(0, "This path exists, but is not a regular file.")),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false.into()),
        Err(error) => Err(argument_error(0, format!("Cannot check this path: {error}."))),
    }),
    function("fileset", 2, Some(2), fileset),
    function("filesha256", 1, Some(1), |call| {
        let path = path_argument(call)?;
        let digest = call.budget.digest_once(&path, || digest(&path));
        digest.map(Value::String).map_err(|why| argument_error(0, cannot_read(&path, call.secret, &why)))
    }),
    function("pathexpand", 1, Some(1), |call| {
        let path = call.text(0)?;
        match (path.strip_prefix('~'), call.home) {
            (None, _) => Ok(path.as_str().into()),
            (Some(rest), _) if !rest.is_empty() && !rest.starts_with('/') => {
                Err(argument_error(0, "Only the current user's home directory can be expanded: ~/…"))
            }
            (Some(rest), Some(home)) => Ok(cleaned(&format!("{home}{rest}")).into()),
            (Some(_), None) => Err(argument_error(0, "~ cannot be expanded, because HOME is not set.")),
        }
    }),
];

/// Reads a file as `file` does. The error omits the path if `secret` is set.
pub fn read_text(path: &str, secret: bool, cx: &mut Cx) -> Result<String, String> {
    read(&resolve(path, cx.dir, cx.home.as_deref())?, secret, &mut cx.budget)
}

fn read(path: &Path, secret: bool, budget: &mut Budget) -> Result<String, String> {
    let content = source::read_data(path).map_err(|why| cannot_read(path, secret, &why))?;
    budget.add_file(path, content.len());
    Ok(content)
}

fn cannot_read(path: &Path, secret: bool, why: &str) -> String {
    format!("Cannot read {}: {why}", shown(path, secret))
}

fn shown(path: &Path, secret: bool) -> String {
    if secret { REDACTED.to_owned() } else { text::plain(&source::shown_path(path)) }
}

/// The file may be large, such as a release archive.
fn digest(path: &Path) -> Result<String, String> {
    let mut file = source::open_regular(path)?;
    let mut hasher = Hasher::default();
    let mut buffer = vec![0; 64 * 1024];
    loop {
        match std::io::Read::read(&mut file, &mut buffer).map_err(|error| format!("{error}."))? {
            0 => return Ok(hasher.finish().to_string()),
            count => hasher.update(&buffer[..count]),
        }
    }
}

fn path_argument(call: &Call) -> Result<PathBuf, CallError> {
    resolve(&call.text(0)?, call.dir, call.home).map_err(|reason| argument_error(0, reason))
}

pub fn resolve(given: &str, dir: &Path, home: Option<&str>) -> Result<PathBuf, String> {
    if given.is_empty() || given.contains('\0') {
        return Err("The path is empty or contains a NUL character.".to_owned());
    }
    Ok(match (given.strip_prefix("~/"), home) {
        (Some(rest), Some(home)) => Path::new(home).join(rest),
        _ => dir.join(given),
    })
}

fn base_name(path: &str) -> &str {
    let fallback = if path.is_empty() { "." } else { "/" };
    path.rsplit('/').find(|part| !part.is_empty()).unwrap_or(fallback)
}

/// Returns everything before the last slash, with `.` and `..` resolved.
fn dir_name(path: &str) -> String {
    cleaned(&path[..path.rfind('/').map_or(0, |slash| slash + 1)])
}

/// Resolves `.` and `..` and removes repeated slashes, without looking at the file system.
pub fn cleaned(path: &str) -> String {
    let is_absolute = path.starts_with('/');
    let mut parts = Vec::new();
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." if is_absolute || parts.last().is_some_and(|last| *last != "..") => {
                parts.truncate(parts.len().saturating_sub(1))
            }
            part => parts.push(part),
        }
    }
    match parts.join("/") {
        dir if is_absolute => format!("/{dir}"),
        dir if dir.is_empty() => ".".to_owned(),
        dir => dir,
    }
}

/// `fileset`: the regular files below a directory whose paths match a pattern.
fn fileset(call: &mut Call) -> Result<Value, CallError> {
    let dir = resolve(&call.text(0)?, call.dir, call.home).map_err(|reason| argument_error(0, reason))?;
    let pattern = cleaned(call.text(1)?.trim_start_matches('/'));
    let glob = GlobBuilder::new(&pattern).literal_separator(true).empty_alternates(true).build();
    let matcher = glob.map_err(|_| argument_error(1, "The pattern is not a valid glob."))?.compile_matcher();
    // Only the directories that the pattern can reach are listed.
    let wildcard = pattern.find(['*', '?', '[', '{', '\\']).unwrap_or(pattern.len());
    let (start, rest) = pattern.split_at(pattern[..wildcard].rfind('/').map_or(0, |slash| slash + 1));
    let depth = if rest.contains("**") { MAX_DEPTH } else { rest.matches('/').count() };
    let files = files_below(&dir, start, depth).map_err(|reason| argument_error(0, reason))?;
    Ok(Value::set_of(files.into_iter().filter(|path| matcher.is_match(path)).map(Value::String).collect()))
}

/// Lists the files in `dir/start` and up to `depth` levels below it, by their paths relative to `dir`.
fn files_below(dir: &Path, start: &str, depth: usize) -> Result<Vec<String>, String> {
    let mut files = Vec::new();
    let mut pending = vec![(start.to_owned(), depth)];
    let mut count = 0;
    let unreadable = |error: std::io::Error| format!("Cannot list a directory: {error}.");
    while let Some((prefix, depth)) = pending.pop() {
        let entries = match dir.join(&prefix).read_dir() {
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => continue,
            entries => entries.map_err(unreadable)?,
        };
        for entry in entries {
            let entry = entry.map_err(unreadable)?;
            count += 1;
            if count > MAX_ENTRIES {
                return Err(format!("The pattern covers more than {MAX_ENTRIES} files. Name a smaller directory."));
            }
            let path = format!("{prefix}{}", entry.file_name().to_string_lossy());
            match entry.path().metadata() {
                Ok(found) if found.is_file() => files.push(path),
                Ok(found) if found.is_dir() && depth > 0 => pending.push((path + "/", depth - 1)),
                _ => {}
            }
        }
    }
    Ok(files)
}
