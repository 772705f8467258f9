//! Installs mimalloc as the allocator of the program, and measures the memory and CPU time of each thread.
//!
//! It is a crate of its own so that quick builds can optimise it.

#![expect(
    unsafe_code,
    reason = "an allocator is an unsafe trait, and the standard library has no thread clock"
)]

use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::time::Duration;

use mimalloc::MiMalloc;

struct Measured;

/// With glibc's allocator, a quarter of a page's CPU time goes to allocation.
#[global_allocator]
static ALLOCATOR: Measured = Measured;

thread_local! {
    static BALANCE: Cell<usize> = const { Cell::new(0) };
}

fn record(allocated: usize, freed: usize) {
    BALANCE.set(BALANCE.get().wrapping_add(allocated).wrapping_sub(freed));
}

// SAFETY: each method forwards its arguments to mimalloc. The counter has no destructor and does not allocate.
unsafe impl GlobalAlloc for Measured {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        record(layout.size(), 0);
        // SAFETY: the caller guarantees the same conditions.
        unsafe { MiMalloc.alloc(layout) }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        record(layout.size(), 0);
        // SAFETY: the caller guarantees the same conditions.
        unsafe { MiMalloc.alloc_zeroed(layout) }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        record(size, layout.size());
        // SAFETY: the caller guarantees the same conditions.
        unsafe { MiMalloc.realloc(block, layout, size) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        record(0, layout.size());
        // SAFETY: the caller guarantees the same conditions.
        unsafe { MiMalloc.dealloc(block, layout) }
    }
}

/// Returns the bytes that this thread has allocated, less those that it has freed.
pub fn thread_bytes() -> i64 {
    BALANCE.get().cast_signed() as i64
}

/// Returns the CPU time of this thread, or zero if the system does not report it.
pub fn thread_time() -> Duration {
    let mut time = libc::timespec {
        tv_sec: 0,
        tv_nsec: 0,
    };
    // SAFETY: the pointer is valid for the duration of the call.
    unsafe { libc::clock_gettime(libc::CLOCK_THREAD_CPUTIME_ID, &raw mut time) };
    Duration::new(time.tv_sec.unsigned_abs(), time.tv_nsec as u32)
}
