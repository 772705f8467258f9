//! Ends the process without running the destructors of C and C++ libraries.
//!
//! A thread can outlive the runtime's shutdown. If it then uses RocksDB, whose global objects a
//! normal exit destroys, the process aborts.

use std::ffi::c_int;
use std::io::{self, Write};

#[expect(unsafe_code, reason = "a function of libc that takes no pointers")]
unsafe extern "C" {
    /// _exit(2).
    safe fn _exit(status: c_int) -> !;
}

/// Flushes the standard output and ends the process.
pub(crate) fn immediately(status: u8) -> ! {
    // The reader may have gone, and then nobody is left to tell.
    let _ = io::stdout().flush();
    _exit(status.into())
}
