//! Reads on threads that may be long without a processor.

use std::io;
use std::sync::{Arc, Barrier};
use std::time::Duration;

use kv::Memory;
use runtime::{File, FileHooks, HookedFiles, MemoryFiles, Runtime, is_background};

use super::world::{DOMAIN, IDENTITY, NOW, chunk, config, served};
use crate::volumes::{ChunkStore, Config, INDEX_FAMILY, Metrics};

/// A read in the background meets the test twice: when it has its turn, and to go on.
#[derive(Debug)]
struct Starved(Barrier);

impl FileHooks for Starved {
    fn read_at(&self, file: &dyn File, buf: &mut [u8], offset: u64) -> io::Result<usize> {
        if is_background() {
            self.0.wait();
            self.0.wait();
        }
        file.read_at(buf, offset)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_in_the_background_takes_no_clients_turn() {
    let starved = Arc::new(Starved(Barrier::new(2)));
    let files = HookedFiles::new(Arc::new(MemoryFiles::new()), starved.clone());
    let config = Config {
        readers: 1,
        ..config()
    };
    let store = ChunkStore::open(
        Arc::new(files),
        Arc::new(Memory::new(&[INDEX_FAMILY])),
        IDENTITY,
        config.validate().unwrap(),
        None,
        Runtime::real(),
        Metrics::default(),
    );
    let (store, chunks) = (store.await.unwrap(), vec![chunk(1, 100)]);
    store.put(NOW, DOMAIN, chunks.clone()).await.unwrap();

    let background = Runtime::real().in_background().unwrap();
    let (same, wanted) = (store.clone(), chunks.clone());
    let copy = async move { assert_eq!(served(&same, &wanted).await, [true]) };
    let copy = background.tasks.spawn("copy", Box::pin(copy));
    starved.0.wait();
    let read = tokio::time::timeout(Duration::from_secs(30), served(&store, &chunks)).await;
    starved.0.wait();
    assert_eq!(read, Ok(vec![true]));
    copy.join().await.unwrap();
}
