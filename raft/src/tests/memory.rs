//! What a group takes of memory while nothing is asked of it.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

use super::cluster::{Cluster, members};
use super::machine::Journal;
use crate::{Config, GroupId, NodeId};

/// An idle group has fewer bytes than this. What is allotted and not yet used counts too: it will be.
const MOST_BYTES: isize = 56 << 10;

/// The system's allocator, which counts for each thread.
struct Counting;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

thread_local! {
    /// What this thread has allocated, less what it has freed, in bytes.
    static HELD: Cell<isize> = const { Cell::new(0) };
}

fn count(size: usize, sign: isize) {
    let bytes = size.cast_signed() * sign;
    // A thread that ends frees what its own variables held.
    let _ = HELD.try_with(|held| held.set(held.get() + bytes));
}

#[expect(
    unsafe_code,
    reason = "an allocator is an unsafe trait; this one only passes on"
)]
// SAFETY: everything is the system's allocator's doing; a thread-local number allocates nothing.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(layout.size(), 1);
        // SAFETY: the caller's promise is passed on.
        unsafe { System.alloc(layout) }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        count(layout.size(), 1);
        // SAFETY: the caller's promise is passed on.
        unsafe { System.alloc_zeroed(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        count(layout.size(), -1);
        // SAFETY: the caller's promise is passed on.
        unsafe { System.dealloc(pointer, layout) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        count(layout.size(), -1);
        count(size, 1);
        // SAFETY: the caller's promise is passed on.
        unsafe { System.realloc(pointer, layout, size) }
    }
}

#[tokio::test]
async fn an_idle_group_takes_little_memory() {
    const GROUPS: isize = 16;
    let mut cluster = Cluster::empty(Config::for_testing());
    cluster.add_node(1, &[]).await;
    let raft = &cluster.nodes[&NodeId(1)].raft;
    let before = HELD.get();
    for group in 1..=GROUPS.unsigned_abs() as u64 {
        let machine = Box::new(Journal::in_memory());
        let group = raft.open(GroupId(group), machine).await.unwrap();
        group.initialize(members([1])).await.unwrap();
    }
    let each = (HELD.get() - before) / GROUPS;
    assert!(
        (1..MOST_BYTES).contains(&each),
        "{each} bytes for each group"
    );
}
