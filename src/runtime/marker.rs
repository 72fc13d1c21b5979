//! Writes and removes the marker file that says whose member a data directory is.

use crate::facts::identity::MARKER_SUFFIX;
use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::service::MARGIN;
use crate::runtime::{RuntimeError, scripts};
use crate::site::check_path;

/// Without a text, removes the file.
pub(crate) async fn set_marker(host: &Host, data_dir: &str, text: Option<&str>) -> Result<(), RuntimeError> {
    let data_dir = check_path("data directory", data_dir)?;
    let args: Vec<&str> = [data_dir.as_str(), MARKER_SUFFIX].into_iter().chain(text).collect();
    run_script(host, scripts::SET_MARKER, &args, MARGIN).await.map(drop)
}
