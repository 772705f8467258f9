use runtime::{MemoryFiles, RealFiles, Runtime, SeededRandom, Survives};

use super::files::Label;
use super::record::{Draft, Kind};
use super::*;
use crate::suite::{self, ALPHA, BETA, FAMILIES, Victim};

/// So small that the suite's cases go through many files.
const SMALL: u64 = 512;

fn random() -> Arc<dyn Random> {
    Runtime::real().random
}

fn open(files: &MemoryFiles, file_bytes: u64) -> Result<Journal, OpenError> {
    Journal::open_sized(Arc::new(files.clone()), &FAMILIES, random(), file_bytes)
}

/// The names of the files in use, in order.
fn names(files: &MemoryFiles) -> Vec<String> {
    let mut names = files.list("").unwrap();
    names.retain(|name| Label::of(name).is_some());
    names
}

fn put(store: &Journal, key: &[u8], value: Vec<u8>, durability: Durability) {
    let mut batch = Batch::new();
    batch.put(ALPHA, key.to_vec(), value);
    store.write(batch, durability).unwrap();
}

#[test]
fn the_journal_passes_the_suite() {
    for file_bytes in [SMALL, FILE_BYTES] {
        suite::conformance(&mut || Arc::new(open(&MemoryFiles::new(), file_bytes).unwrap()));
    }
    let place = tempfile::tempdir().unwrap();
    let mut stores = 0;
    suite::conformance(&mut || {
        stores += 1;
        let files = RealFiles::open(place.path().join(stores.to_string())).unwrap();
        Arc::new(Journal::open(Arc::new(files), &FAMILIES, random()).unwrap())
    });
}

struct PowerFailure {
    files: MemoryFiles,
    file_bytes: u64,
    store: Arc<Journal>,
}

impl PowerFailure {
    fn new(files: MemoryFiles, file_bytes: u64) -> Self {
        let store = Arc::new(open(&files, file_bytes).unwrap());
        Self {
            files,
            file_bytes,
            store,
        }
    }
}

impl Victim for PowerFailure {
    fn store(&self) -> Arc<dyn KeyValue> {
        self.store.clone()
    }
    fn synced(&mut self) {}
    fn crash(&mut self, seed: u64) {
        let files = self.files.crash(Survives::Random(seed));
        *self = Self::new(files, self.file_bytes);
    }
}

#[test]
fn power_failures_leave_a_prefix_of_whole_batches() {
    for file_bytes in [SMALL, FILE_BYTES] {
        let mut make =
            || -> Box<dyn Victim> { Box::new(PowerFailure::new(MemoryFiles::new(), file_bytes)) };
        suite::crash(&mut make, 0..400);
    }
}

/// Many keys that change and some that stay, over many rounds of the log, with a power failure now
/// and then.
#[test]
fn what_lives_moves_on_and_the_log_stays_short() {
    for seed in 0..40 {
        let random = SeededRandom::new(seed);
        let below = |n| Random::below(&random, n);
        let mut files = MemoryFiles::new();
        let mut store = open(&files, SMALL).unwrap();
        let mut expected = std::collections::BTreeMap::new();
        for i in 0..40_u8 {
            put(&store, &[0, i], vec![i; 20], Durability::Synced);
            expected.insert(vec![0, i], vec![i; 20]);
        }
        for round in 0..600_u32 {
            let key = vec![1, u8::try_from(below(20)).unwrap()];
            let value = round.to_le_bytes().repeat(6);
            put(&store, &key, value.clone(), Durability::Synced);
            expected.insert(key, value);
            if below(100) == 0 {
                files = files.crash(Survives::Random(seed));
                store = open(&files, SMALL).unwrap();
            }
        }
        let mut found = std::collections::BTreeMap::new();
        let all = (std::ops::Bound::Unbounded, std::ops::Bound::Unbounded);
        store
            .scan(ALPHA, all, Direction::Ascending, &mut |key, value| {
                found.insert(key.to_vec(), value.to_vec());
                std::ops::ControlFlow::Continue(())
            })
            .unwrap();
        assert_eq!(found, expected, "seed {seed}");
        let live = index::read(&store.index).live_bytes();
        let names = files.list("").unwrap();
        let most = 2 * live / SMALL + 8;
        assert!(
            names.len() as u64 <= most,
            "seed {seed}: {names:?} for {live} bytes"
        );
    }
}

/// Whichever call of the disk fails: what was acknowledged is there after a restart, and of the rest
/// a prefix.
#[test]
fn a_failing_disk_loses_nothing_that_was_acknowledged() {
    for n in 0..200 {
        for survives in [Survives::Nothing, Survives::Everything, Survives::Random(n)] {
            let files = MemoryFiles::new();
            let store = open(&files, SMALL).unwrap();
            files.faults().fail_after(n);
            let mut acknowledged = 0;
            for i in 0..60_u8 {
                let mut batch = Batch::new();
                batch.put(ALPHA, vec![i], vec![i; 60]);
                if i >= 5 {
                    batch.delete(ALPHA, vec![i - 5]);
                }
                match store.write(batch, Durability::Synced) {
                    Ok(()) => acknowledged = i + 1,
                    Err(error) => {
                        assert!(matches!(error, KvError::Write { .. } | KvError::Poisoned));
                        assert!(matches!(store.sync(), Err(KvError::Poisoned)));
                    }
                }
            }
            let after = open(&files.crash(survives), SMALL).unwrap();
            let there = |i: u8| after.get(ALPHA, &[i]).unwrap().is_some();
            let last = (0..60).rfind(|i| there(*i)).map_or(0, |last| last + 1);
            assert!(last == acknowledged || last == acknowledged + 1, "call {n}");
            assert!((0..last).all(|i| there(i) == (i + 5 >= last)), "call {n}");
        }
    }
}

/// What was only buffered outlives the process; once a start has shown it, it may not go any more.
#[test]
fn what_a_start_has_found_survives_a_power_failure_after_it() {
    let files = MemoryFiles::new();
    put(
        &open(&files, SMALL).unwrap(),
        b"vote",
        vec![1],
        Durability::Buffered,
    );
    let again = open(&files, SMALL).unwrap();
    assert!(again.get(ALPHA, b"vote").unwrap().is_some());
    let after = open(&files.crash(Survives::Nothing), SMALL).unwrap();
    assert!(after.get(ALPHA, b"vote").unwrap().is_some());
}

/// After a sync that failed, what was written may be in memory only, where the next start finds it.
#[test]
fn what_a_start_has_found_after_a_failed_sync_survives_a_power_failure_too() {
    let mut found = 0;
    for n in 0..12 {
        let files = MemoryFiles::new();
        let store = open(&files, SMALL).unwrap();
        put(&store, b"term", vec![1], Durability::Synced);
        files.faults().fail_after(n);
        let mut batch = Batch::new();
        batch.put(ALPHA, "vote", "2");
        let _failed = store.write(batch, Durability::Synced);
        files.faults().heal();
        let vote = open(&files, SMALL).unwrap().get(ALPHA, b"vote").unwrap();
        found += usize::from(vote.is_some());
        let after = open(&files.crash(Survives::Nothing), SMALL).unwrap();
        assert_eq!(after.get(ALPHA, b"vote").unwrap(), vote, "call {n}");
        assert!(after.get(ALPHA, b"term").unwrap().is_some(), "call {n}");
    }
    assert!(found > 0);
}

/// Strangers choose values, and a file that is used again still holds them: here those that look like
/// records of the files to come, as far as anybody can know how those look.
#[test]
fn values_do_not_pass_for_records() {
    let files = MemoryFiles::new();
    for i in 0..300 {
        let store = open(&files, SMALL).unwrap();
        let newest = names(&files).pop().and_then(|name| Label::of(&name));
        let newest = newest.unwrap();
        let next = Label {
            number: newest.number + 1 + i % 4,
            ..newest
        };
        let mut draft = Draft::default();
        draft.clear();
        draft
            .push_parts(Kind::Delete, ALPHA.name(), b"key", b"")
            .unwrap();
        let forged = draft.finish(next, u64::from(u32::MAX)).unwrap();
        put(&store, b"key", forged.bytes().to_vec(), Durability::Synced);
        assert!(store.get(ALPHA, b"key").unwrap().is_some());
    }
}

#[test]
fn the_first_journals_had_no_salt_and_are_read() {
    let files = MemoryFiles::new();
    let name = "0000000001.journal";
    let mut draft = Draft::default();
    draft.clear();
    draft
        .push_parts(Kind::Put, ALPHA.name(), b"vote", b"1")
        .unwrap();
    let record = draft.finish(Label::of(name).unwrap(), 0).unwrap().bytes();
    assert_eq!(&record[..8], b"DfJ1\x01\0\0\0");
    files.create(name).unwrap().write_at(record, 0).unwrap();
    for round in 0..40 {
        let store = open(&files, SMALL).unwrap();
        assert_eq!(store.get(ALPHA, b"vote").unwrap().unwrap(), "1");
        put(&store, b"more", vec![round; 60], Durability::Synced);
    }
    assert!(!names(&files).contains(&name.to_owned()), "it went round");
}

/// A file that is read keeps its content, however often the log has gone round.
#[test]
fn who_reads_a_file_keeps_it() {
    let files = MemoryFiles::new();
    let store = open(&files, SMALL).unwrap();
    put(&store, b"old", vec![1; 50], Durability::Synced);
    let view = store.view();
    for i in 0..200_u8 {
        put(&store, b"old", vec![i; 50], Durability::Synced);
    }
    assert_eq!(view.get(ALPHA, b"old").unwrap().unwrap(), vec![1; 50]);
    assert_eq!(store.get(ALPHA, b"old").unwrap().unwrap(), vec![199; 50]);
}

#[test]
fn a_disk_that_is_almost_full_takes_what_fits() {
    let files = MemoryFiles::new();
    let store = open(&files, FILE_BYTES).unwrap();
    files.set_capacity(1000);
    put(&store, b"vote", vec![1; 100], Durability::Synced);
    let mut batch = Batch::new();
    batch.put(ALPHA, "large", vec![1; 2000]);
    assert!(store.write(batch, Durability::Synced).is_err());
    let after = open(&files.crash(Survives::Everything), FILE_BYTES).unwrap();
    assert!(after.get(ALPHA, b"vote").unwrap().is_some());
    assert!(after.get(ALPHA, b"large").unwrap().is_none());
}

/// Changes one byte of the file with this name.
fn rot(files: &MemoryFiles, name: &str, at: u64) {
    let file = files.open(name).unwrap();
    let mut byte = [0];
    file.read_at(&mut byte, at).unwrap();
    file.write_at(&[byte[0] ^ 1], at).unwrap();
}

/// Three files, the last of them with two records.
fn three_files() -> (MemoryFiles, Vec<String>) {
    let files = MemoryFiles::new();
    let store = open(&files, SMALL).unwrap();
    for i in 0..12_u8 {
        put(&store, &[i], vec![i; 60], Durability::Synced);
    }
    let names = names(&files);
    assert_eq!(names.len(), 3, "{names:?}");
    (files, names)
}

/// Bytes of each record in them.
const RECORD: u64 = 20 + 2 + 5 + 4 + 1 + 4 + 60;

#[test]
fn damage_is_refused_wherever_it_is() {
    let (files, names) = three_files();
    let is_refused = |copy: &MemoryFiles| matches!(open(copy, SMALL), Err(OpenError::Store { .. }));
    for (name, records) in names.iter().zip([5, 5, 2]) {
        for at in 0..records * RECORD {
            let copy = files.crash(Survives::Everything);
            rot(&copy, name, at);
            assert!(is_refused(&copy), "{name} at {at}");
        }
        let copy = files.crash(Survives::Everything);
        let all = vec![0x5a; usize::try_from(SMALL).unwrap()];
        copy.open(name).unwrap().write_at(&all, 0).unwrap();
        assert!(is_refused(&copy), "{name} written over");
    }
    // The oldest may go: it is what going round removes.
    for name in &names[1..] {
        let copy = files.crash(Survives::Everything);
        copy.remove(name).unwrap();
        assert!(is_refused(&copy), "{name} removed");
    }
}

/// After a power failure it may not be known how far the log was synced; then the records tell.
#[test]
fn damage_before_what_a_record_calls_synced_is_refused_without_the_mark() {
    let (files, names) = three_files();
    files.remove("synced.journal").unwrap();
    for at in 0..2 * RECORD {
        let copy = files.crash(Survives::Everything);
        rot(&copy, &names[2], at);
        let opened = open(&copy, SMALL);
        assert_eq!(opened.is_err(), at < RECORD, "at {at}: {opened:?}");
    }
}

#[test]
fn a_value_that_rotted_fails_its_read_and_the_store_is_known_to_be_damaged() {
    let files = MemoryFiles::new();
    let store = open(&files, FILE_BYTES).unwrap();
    put(&store, b"key", vec![7; 100], Durability::Synced);
    assert!(!store.is_damaged());
    rot(&files, &names(&files)[0], 60);
    let read = store.get(ALPHA, b"key");
    assert!(matches!(read, Err(KvError::Read { .. })), "{read:?}");
    assert!(store.is_damaged());
}

#[test]
fn a_newer_store_is_refused_in_words() {
    let files = MemoryFiles::new();
    let store = open(&files, FILE_BYTES).unwrap();
    let mut batch = Batch::new();
    batch.put(BETA, "key", "value");
    store.write(batch, Durability::Synced).unwrap();
    drop(store);
    let older = Journal::open(Arc::new(files), &[ALPHA], random());
    let Err(OpenError::Newer { families, .. }) = older else {
        panic!("{older:?}");
    };
    assert_eq!(families, [BETA.name()]);
}

fn holds(files: &MemoryFiles, needle: &[u8]) -> bool {
    files.list("").unwrap().iter().any(|name| {
        let bytes = files.open(name).unwrap().read_bytes(0, 1 << 20).unwrap();
        bytes.windows(needle.len()).any(|window| window == needle)
    })
}

/// Replaces a value so often that recycled files and the spare one hold it.
fn with_replaced_secret(files: &MemoryFiles) -> Journal {
    let store = open(files, SMALL).unwrap();
    put(&store, b"live", b"stays".to_vec(), Durability::Synced);
    for _ in 0..60 {
        put(&store, b"key", b"secret".repeat(9), Durability::Synced);
    }
    put(&store, b"key", b"new".to_vec(), Durability::Synced);
    store
}

#[test]
fn an_erasure_leaves_replaced_values_in_no_file() {
    let files = MemoryFiles::new();
    let store = with_replaced_secret(&files);
    assert!(!store.erase_deleted(0).unwrap(), "without room");
    assert!(holds(&files, b"secret"));
    for _ in 0..2 {
        assert!(store.erase_deleted(u64::MAX).unwrap());
        assert!(!holds(&files, b"secret"));
    }
    assert!(!holds(&files.crash(Survives::Nothing), b"secret"));
}

#[test]
fn a_power_failure_anywhere_in_an_erasure_loses_nothing() {
    for calls in 0.. {
        let files = MemoryFiles::new();
        let store = with_replaced_secret(&files);
        files.faults().fail_all_after(calls);
        let is_done = store.erase_deleted(u64::MAX).is_ok();
        let store = open(&files.crash(Survives::Random(calls)), SMALL).unwrap();
        assert_eq!(store.get(ALPHA, b"live").unwrap().unwrap(), &b"stays"[..]);
        assert_eq!(store.get(ALPHA, b"key").unwrap().unwrap(), &b"new"[..]);
        if is_done {
            break;
        }
    }
}
