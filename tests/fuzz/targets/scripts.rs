#![no_main]
libfuzzer_sys::fuzz_target!(|bytes: &[u8]| quorate::for_tests::scripts(bytes));
