//! Finds the errors of the operating system in etcd's log. Go writes them as `CALL PATH: DESCRIPTION`.

use super::fatal::message_of;
use super::log::LogLevel;

/// The errors of files and resources. Those of the network are left out, because any peer that is down causes them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Errno {
    NoSpace,
    Io,
    ReadOnly,
    Denied,
    NoMemory,
    TooManyFiles,
    FileTooLarge,
    Missing,
    Other,
}

const DESCRIPTIONS: [(&str, &str, Errno); 25] = [
    ("no space left on device", "ENOSPC", Errno::NoSpace),
    ("disk quota exceeded", "EDQUOT", Errno::NoSpace),
    ("input/output error", "EIO", Errno::Io),
    ("structure needs cleaning", "EUCLEAN", Errno::Io),
    ("stale file handle", "ESTALE", Errno::Io),
    ("stale NFS file handle", "ESTALE", Errno::Io),
    ("read-only file system", "EROFS", Errno::ReadOnly),
    ("permission denied", "EACCES", Errno::Denied),
    ("operation not permitted", "EPERM", Errno::Denied),
    ("cannot allocate memory", "ENOMEM", Errno::NoMemory),
    ("too many open files", "EMFILE", Errno::TooManyFiles),
    ("file too large", "EFBIG", Errno::FileTooLarge),
    ("no such file or directory", "ENOENT", Errno::Missing),
    ("is a directory", "EISDIR", Errno::Other),
    ("not a directory", "ENOTDIR", Errno::Other),
    ("too many levels of symbolic links", "ELOOP", Errno::Other),
    ("device or resource busy", "EBUSY", Errno::Other),
    ("invalid cross-device link", "EXDEV", Errno::Other),
    ("no such device or address", "ENXIO", Errno::Other),
    ("no such device", "ENODEV", Errno::Other),
    ("no locks available", "ENOLCK", Errno::Other),
    ("operation not supported", "EOPNOTSUPP", Errno::Other),
    ("function not implemented", "ENOSYS", Errno::Other),
    ("address family not supported by protocol", "EAFNOSUPPORT", Errno::Other),
    ("exec format error", "ENOEXEC", Errno::Other),
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OsError {
    pub errno: Errno,
    /// Such as `ENOSPC`.
    pub symbol: &'static str,
    pub path: Option<String>,
    /// The message that has it.
    pub message: String,
}

impl OsError {
    /// Returns the error in the newest line that has one.
    pub fn newest(lines: &[String]) -> Option<Self> {
        let is_routine = |line: &&String| matches!(LogLevel::from_line(line), LogLevel::Debug | LogLevel::Info);
        lines.iter().rev().filter(|line| !is_routine(line)).find_map(|line| Self::in_message(&message_of(line)))
    }

    fn in_message(message: &str) -> Option<Self> {
        let message = crate::units::host_text::sanitize(message.as_bytes());
        // systemd capitalizes the descriptions.
        let lowercase = message.to_ascii_lowercase();
        let (position, symbol, errno) = DESCRIPTIONS.iter().find_map(|(text, symbol, errno)| {
            Some((lowercase.find(&format!(": {}", text.to_ascii_lowercase()))?, *symbol, *errno))
        })?;
        let call = message[..position].rsplit(": ").next()?;
        // systemd names the binary, whichever step of its preparation has failed.
        let is_about_path = !call.contains("Failed at step") || call.contains("step EXEC");
        let path = if is_about_path { call.find(" /").map(|start| call[start + 1..].to_owned()) } else { None };
        Some(Self { errno, symbol, path, message })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_has_its_errno_and_path() {
        let line = r#"{"level":"fatal","msg":"failed to open WAL","error":"open /my data/0.tmp: is a directory"}"#;
        let error = OsError::newest(&[line.to_owned()]).unwrap();
        assert_eq!((error.symbol, error.path.as_deref()), ("EISDIR", Some("/my data/0.tmp")));
        assert_eq!(OsError::newest(&[line.replace("fatal", "info")]), None);
        let chdir = "Failed at step CHDIR spawning /usr/bin/etcd: No such file or directory";
        assert_eq!(OsError::newest(&[chdir.to_owned()]).unwrap().path, None);
        assert_eq!(OsError::newest(&["dial tcp 10.0.0.1:2380: connect: connection refused".to_owned()]), None);
    }
}
