//! Optional debug logging to standard error.

use tracing_subscriber::filter::Targets;
use tracing_subscriber::prelude::*;

use super::failure::Failure;
use super::screen::LOG_VARIABLE;

pub fn start() -> Result<(), Failure> {
    let Some(wanted) = std::env::var_os(LOG_VARIABLE).filter(|value| !value.is_empty()) else { return Ok(()) };
    let to_failure =
        |reason: String| Failure::Usage(format!("{LOG_VARIABLE}: {reason}; use a level, such as \"debug\""));
    let wanted = wanted.into_string().map_err(|_| to_failure("not valid UTF-8".to_owned()))?;
    let filter = directives(&wanted).parse::<Targets>().map_err(|error| to_failure(error.to_string()))?;
    let lines = tracing_subscriber::fmt::layer().with_writer(std::io::stderr);
    tracing_subscriber::registry().with(lines).with(filter).try_init().map_err(|error| to_failure(error.to_string()))
}

/// A bare level applies only to quorate, because libraries would log the data that passes through them.
fn directives(wanted: &str) -> String {
    const LEVELS: [&str; 5] = ["error", "warn", "info", "debug", "trace"];
    let lower = wanted.to_ascii_lowercase();
    if LEVELS.contains(&lower.as_str()) { format!("quorate={lower}") } else { wanted.to_owned() }
}
