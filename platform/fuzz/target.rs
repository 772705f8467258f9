//! The program of every target. It runs the target that has its name.

#![no_main]

mod targets;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let name = env!("CARGO_BIN_NAME");
    let target = targets::ALL.iter().find(|(target, _)| *target == name);
    (target.expect("it has the name of a target").1)(data);
});
