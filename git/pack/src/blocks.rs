use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};

/// The stack of a worker. Comparing trees recurses 512 levels deep, which overflows the default in an unoptimised build.
const STACK_BYTES: usize = 8 << 20;

/// Divides so many pieces of work into blocks of neighbours and has threads take them, each with a state of its own
/// that `start` makes. Gives what came of each block, in order, or the first failure.
pub(crate) fn in_blocks<S, T: Send, E: Send>(
    count: usize,
    block: usize,
    threads: usize,
    start: impl Fn() -> S + Sync,
    work: impl Fn(&mut S, Range<usize>) -> Result<T, E> + Sync,
) -> Result<Vec<T>, E> {
    let next = AtomicUsize::new(0);
    let done: Mutex<Vec<(usize, T)>> = Mutex::default();
    let take = || -> Result<(), E> {
        let mut state = start();
        loop {
            let first = next.fetch_add(block, Ordering::Relaxed);
            if first >= count {
                return Ok(());
            }
            let made = work(&mut state, first..count.min(first + block))?;
            let mut done = done.lock().unwrap_or_else(PoisonError::into_inner);
            done.push((first, made));
        }
    };
    std::thread::scope(|scope| {
        let spawn = |_| {
            let builder = std::thread::Builder::new().stack_size(STACK_BYTES);
            let worker = builder.spawn_scoped(scope, take);
            worker.expect("failed to spawn a worker thread")
        };
        let workers: Vec<_> = (0..threads.max(1)).map(spawn).collect();
        workers.into_iter().try_for_each(|worker| {
            worker
                .join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    })?;
    let mut blocks = done.into_inner().unwrap_or_else(PoisonError::into_inner);
    blocks.sort_unstable_by_key(|(first, _)| *first);
    Ok(blocks.into_iter().map(|(_, made)| made).collect())
}

#[cfg(test)]
mod tests {
    use super::in_blocks;

    #[test]
    fn all_is_done_once_and_in_order() {
        for threads in [0, 1, 3] {
            let work = |(), range: std::ops::Range<usize>| Ok::<_, ()>(range.collect::<Vec<_>>());
            let made = in_blocks(103, 10, threads, || (), |(), range| work((), range)).unwrap();
            assert_eq!(made.len(), 11);
            assert!(made.into_iter().flatten().eq(0..103));
        }
        let fails = |(): &mut (), range: std::ops::Range<usize>| match range.start {
            20 => Err(20),
            _ => Ok(()),
        };
        assert_eq!(in_blocks(103, 10, 2, || (), fails), Err(20));
    }
}
