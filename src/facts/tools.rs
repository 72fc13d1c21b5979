//! The command-line tools beside a member's binary.

use crate::units::Version;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Tools {
    pub etcdctl: ToolFile,
    pub etcdutl: ToolFile,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ToolFile {
    Absent,
    /// A script or another file that is not from a release. It is never run or replaced.
    Wrapper,
    Binary {
        /// `None` if it does not run.
        version: Option<Version>,
        /// The file that quorate has replaced with it is still there.
        has_previous: bool,
    },
}

impl Tools {
    pub fn by_name(&self) -> [(&'static str, &ToolFile); 2] {
        [("etcdctl", &self.etcdctl), ("etcdutl", &self.etcdutl)]
    }
}

/// Returns the path of a program in the directory of `binary`.
pub(crate) fn path_beside(binary: &str, program: &str) -> String {
    format!("{}/{program}", binary.rsplit_once('/').map_or("", |(dir, _)| dir))
}
