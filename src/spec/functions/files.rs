//! Functions on files and paths on the controller. Relative paths are resolved against the spec directory.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::super::diagnostic::REDACTED;
use super::super::source;
use super::super::text;
use super::super::value::Value;
use super::{Call, CallError, Function, argument_error, function};

pub const ALL: &[Function] = &[
    function("basename", 1, Some(1), |call| Ok(base_name(&call.text(0)?).into())),
    function("dirname", 1, Some(1), |call| Ok(dir_name(&call.text(0)?).into())),
    function("file", 1, Some(1), |call| {
        let path = resolve(call)?;
        let shown = if call.secret { REDACTED.to_owned() } else { text::plain(&source::shown_path(&path)) };
        let failed = |why: String| argument_error(0, format!("Cannot read {shown}: {why}"));
        let bytes = source::read_bounded(&path).map_err(failed)?;
        let text = String::from_utf8(bytes).map_err(|_| failed("the file is not valid UTF-8.".to_owned()))?;
        Ok(Value::String(text))
    }),
    function("fileexists", 1, Some(1), |call| match resolve(call)?.metadata() {
        Ok(found) if found.is_file() => Ok(true.into()),
        Ok(_) => Err(argument_error(0, "This path exists, but is not a regular file.")),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false.into()),
        Err(error) => Err(argument_error(0, format!("Cannot check this path: {error}."))),
    }),
];

fn resolve(call: &Call) -> Result<PathBuf, CallError> {
    let given = call.text(0)?;
    if given.is_empty() || given.contains('\0') {
        return Err(argument_error(0, "The path is empty or contains a NUL character."));
    }
    Ok(match (given.strip_prefix("~/"), call.home) {
        (Some(rest), Some(home)) => Path::new(home).join(rest),
        _ => call.dir.join(given),
    })
}

fn base_name(path: &str) -> &str {
    let fallback = if path.is_empty() { "." } else { "/" };
    path.rsplit('/').find(|part| !part.is_empty()).unwrap_or(fallback)
}

/// Returns everything before the last slash, with `.` and `..` resolved.
fn dir_name(path: &str) -> String {
    let is_absolute = path.starts_with('/');
    let mut parts = Vec::new();
    for part in path.rsplit_once('/').map_or("", |(dir, _)| dir).split('/') {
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
