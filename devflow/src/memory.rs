//! Keeps the allocators from holding on to freed memory: mimalloc for Rust, and glibc's for SQLite and RocksDB.
//!
//! By default glibc spreads threads over eight arenas per core, none of which reuses what another has freed, and it
//! returns only the end of a heap to the system. A server would then stay as large as the sum of each arena's
//! busiest moment.

use std::ffi::{c_int, c_long};
use std::thread;
use std::time::Duration;

/// The time between two checks of whether the process is idle.
const CHECK_INTERVAL: Duration = Duration::from_secs(3);
/// The microseconds of CPU time between two checks from which it is busy: a tenth of a core.
const BUSY: c_long = 300_000;

/// The milliseconds for which mimalloc keeps a free page, and a quarter of the time for larger blocks. Its default of a
/// second adds over half to the memory of a conversion.
const PURGE_DELAY: c_long = 25;

/// The arenas beyond one for each worker of the runtime.
const EXTRA_ARENAS: usize = 2;
/// The size from which an allocation is a mapping of its own, and from which the free end of a heap is returned.
/// It is above the buffers that the databases reuse.
const LARGE_BYTES: c_int = 16 << 20;

// The parameters of mallopt(3), from `malloc.h`.
const M_TRIM_THRESHOLD: c_int = -1;
const M_MMAP_THRESHOLD: c_int = -3;
const M_ARENA_MAX: c_int = -8;

#[expect(unsafe_code, reason = "functions of libc that take no pointers")]
unsafe extern "C" {
    /// mallopt(3).
    safe fn mallopt(parameter: c_int, value: c_int) -> c_int;
    /// malloc_trim(3).
    safe fn malloc_trim(pad: usize) -> c_int;
    /// clock(3): the CPU time of the process, in microseconds.
    safe fn clock() -> c_long;
}

/// Sets the allocators' limits, unless the environment does. Call it before any thread starts.
pub(crate) fn limit_retention() {
    if std::env::var_os("MIMALLOC_PURGE_DELAY").is_none() {
        mimalloc::option_set(mimalloc::sys::mi_option_purge_delay, PURGE_DELAY);
    }
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let arenas = c_int::try_from(cores + EXTRA_ARENAS).unwrap_or(c_int::MAX);
    let tunables = std::env::var_os("GLIBC_TUNABLES").unwrap_or_default();
    if tunables.to_string_lossy().contains("glibc.malloc.") {
        return;
    }
    for (variable, parameter, value) in [
        ("MALLOC_ARENA_MAX", M_ARENA_MAX, arenas),
        ("MALLOC_MMAP_THRESHOLD_", M_MMAP_THRESHOLD, LARGE_BYTES),
        ("MALLOC_TRIM_THRESHOLD_", M_TRIM_THRESHOLD, LARGE_BYTES),
    ] {
        if std::env::var_os(variable).is_none() {
            mallopt(parameter, value);
        }
    }
}

/// Starts a thread that returns free pages to the system after each busy time. It waits until then because that
/// holds up allocations.
pub(crate) fn release_when_idle() {
    thread::spawn(|| {
        let mut was_busy = true;
        loop {
            let before = clock();
            thread::sleep(CHECK_INTERVAL);
            let is_busy = clock().wrapping_sub(before) >= BUSY;
            if was_busy && !is_busy {
                mimalloc::collect(true);
                malloc_trim(0);
            }
            was_busy = is_busy;
        }
    });
}
