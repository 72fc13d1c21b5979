//! All fuzz targets in one binary, for short runs. The name of the link that runs it selects the target.
#![no_main]

use std::sync::OnceLock;

static TARGET: OnceLock<fn(&[u8])> = OnceLock::new();

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    TARGET.get_or_init(|| {
        let program = std::env::args().next().unwrap_or_default();
        let name = program.rsplit('/').next().unwrap_or_default();
        let found = quorate::for_tests::TARGETS.iter().find(|(target, _)| *target == name);
        found.unwrap_or_else(|| panic!("unknown target {name:?}")).1
    })(bytes);
});
