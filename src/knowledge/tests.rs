mod binaries;
mod config_rules;
mod features;
mod gaps;
mod log_lines;
mod old_binary;
mod options;
mod rungs;

use super::Knowledge;
use crate::units::Version;

fn knowledge() -> Knowledge {
    match Knowledge::embedded() {
        Ok(knowledge) => knowledge,
        Err(error) => panic!("{error}"),
    }
}

fn version(text: &str) -> Version {
    text.parse().unwrap()
}
