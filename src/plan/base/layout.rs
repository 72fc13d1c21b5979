//! The paths on a host, for each runtime. They match the paths that `observe` reads and `runtime` creates.

use crate::spec::model::Runtime;
use crate::units::Version;

/// Returns the directory of a staged release.
pub fn release_dir(runtime: &Runtime, version: &Version) -> String {
    format!("{}/{version}", runtime.store())
}

/// Returns the path of one program of a staged release.
pub fn staged(runtime: &Runtime, version: &Version, program: &str) -> String {
    format!("{}/{program}", release_dir(runtime, version))
}
