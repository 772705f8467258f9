//! Gives memory that was freed back to the system.
//!
//! glibc keeps it for the process unless it lies at the end of a heap, so that a server would stay as large as it
//! was in its busiest minute. Giving it back holds up allocations, so it waits until a busy time is over.

use std::ffi::{c_int, c_long};
use std::thread;
use std::time::Duration;

/// How often it is looked whether the process rests.
const LOOK: Duration = Duration::from_secs(10);
/// Microseconds of processor time between two looks from which it does not: a tenth of a core.
const BUSY: c_long = 1_000_000;

#[expect(unsafe_code, reason = "two functions of libc that take no pointers")]
unsafe extern "C" {
    /// malloc_trim(3).
    safe fn malloc_trim(pad: usize) -> c_int;
    /// clock(3): the processor time of the process, in microseconds.
    safe fn clock() -> c_long;
}

/// Starts the thread that does it.
pub(crate) fn release_when_idle() {
    thread::spawn(|| {
        let mut was_busy = true;
        loop {
            let before = clock();
            thread::sleep(LOOK);
            let is_busy = clock().wrapping_sub(before) >= BUSY;
            if was_busy && !is_busy {
                malloc_trim(0);
            }
            was_busy = is_busy;
        }
    });
}
