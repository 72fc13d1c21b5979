//! Chooses the paths of quorate's drop-ins. A unit that belongs to a package is never edited, because the next update
//! would overwrite it.
//!
//! `files` are the paths and texts of a unit and its drop-ins, in the order in which systemd reads them: the unit
//! first, then the drop-ins by file name, whichever directory they are in.

use crate::facts::redaction::unknown_values;

const DIRECTORY: &str = "/etc/systemd/system";

/// Read last, because the last `ExecStart` wins.
const COMMAND: &str = "zz-quorate.conf";

/// Read first, because it resets the variables that were set before it.
const VARIABLES: &str = "00-quorate-environment.conf";

pub fn is_packaged(path: &str) -> bool {
    !path.starts_with("/etc/")
}

pub fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}

/// Returns the path of the drop-in that replaces the `ExecStart` of `files[packaged]`.
pub fn for_command(files: &[(&str, &str)], packaged: usize) -> Result<String, String> {
    path(files, packaged, COMMAND)
}

/// Returns the path of the drop-in that replaces the `Environment` of `files[packaged]`.
pub fn for_variables(files: &[(&str, &str)], packaged: usize) -> Result<String, String> {
    match packaged {
        0 => path(files, packaged, VARIABLES),
        _ => path(files, packaged, &format!("{}-quorate.conf", file_name(files[packaged].0))),
    }
}

/// Refuses a new drop-in that would repeat a secret of the packaged file `source`, because a plan has the drop-in's whole text.
pub fn check_copy(text: &str, source: &str) -> Result<(), String> {
    match unknown_values(text).next() {
        None => Ok(()),
        Some(_) => Err(format!(
            "it is set in {source}, which belongs to a package, and a drop-in would repeat a value that may be a secret"
        )),
    }
}

/// Returns how many of the files systemd reads before a drop-in.
pub fn read_before(files: &[(&str, &str)], drop_in: &str) -> usize {
    1 + files.iter().skip(1).filter(|(path, _)| file_name(path) < file_name(drop_in)).count()
}

fn path(files: &[(&str, &str)], packaged: usize, name: &str) -> Result<String, String> {
    let unit = file_name(files[0].0);
    let source = files[packaged].0;
    let path = format!("{DIRECTORY}/{unit}.d/{name}");
    let obstacle = if unit.contains("@.") {
        format!("a drop-in for {unit} would apply to all its instances")
    } else if files.iter().any(|(other, _)| *other == path) {
        format!("the drop-in {path} already exists")
    } else if read_before(files, &path) <= packaged {
        format!("it would override the drop-in {path}")
    } else {
        return Ok(path);
    };
    Err(format!("it is set in {source}, which belongs to a package, and {obstacle}"))
}
