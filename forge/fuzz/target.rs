//! The program of every target. It runs the target that has its name.

#![no_main]

mod targets;

// libFuzzer's hook aborts at every panic, also at those of the formula library, which the renderer
// catches and reports. Without the hook, only a panic that leaves the target is a crash.
libfuzzer_sys::fuzz_target!(init: drop(std::panic::take_hook()), |data: &[u8]| {
    let name = env!("CARGO_BIN_NAME");
    let target = targets::ALL.iter().find(|(target, _)| *target == name);
    (target.expect("it has the name of a target").1)(data);
});
