use bytes::Bytes;
use raft::{Committed, Fault, Machine, SnapshotRead, SnapshotWrite};
use storage_node_metadata::{Reader, SnapshotReader, SnapshotWriter, SqliteMachine};

/// A replica of the facts.
#[derive(Debug)]
pub struct MetadataMachine(SqliteMachine);

impl MetadataMachine {
    /// The replica over this database.
    pub fn new(machine: SqliteMachine) -> Self {
        Self(machine)
    }

    /// Queries beside it.
    pub fn reader(&self) -> Reader {
        self.0.reader()
    }
}

impl Machine for MetadataMachine {
    fn applied(&mut self) -> Result<Option<Bytes>, Fault> {
        self.0
            .applied()
            .map_err(|error| Fault::new("read the applied index of the metadata", error))
    }

    fn apply(&mut self, entries: Vec<Committed>, marker: Bytes) -> Result<Vec<Bytes>, Fault> {
        let entries: Vec<_> = entries
            .into_iter()
            .map(|entry| (entry.index, entry.command))
            .collect();
        self.0
            .apply(&entries, &marker)
            .map_err(|error| Fault::new("apply an entry to the metadata", error))
    }

    fn sync(&mut self) -> Result<(), Fault> {
        self.0
            .sync()
            .map(drop)
            .map_err(|error| Fault::new("sync the metadata", error))
    }

    fn snapshot(&mut self) -> Result<Box<dyn SnapshotRead>, Fault> {
        let reader = self
            .0
            .snapshot()
            .map_err(|error| reading("begin a snapshot of the metadata", error))?;
        Ok(Box::new(Reading(reader)))
    }

    fn begin_install(&mut self) -> Result<Box<dyn SnapshotWrite>, Fault> {
        let writer = self
            .0
            .begin_install()
            .map_err(|error| Fault::new("begin to receive a snapshot of the metadata", error))?;
        Ok(Box::new(Writing(writer)))
    }
}

struct Reading(SnapshotReader);

impl SnapshotRead for Reading {
    fn next(&mut self, max_bytes: usize) -> Result<Option<Bytes>, Fault> {
        let next = self.0.next(max_bytes);
        next.map_err(|error| reading("read a snapshot of the metadata", error))
    }
}

/// A fault of reading: unless the files are damaged, it may go better later.
fn reading(doing: &'static str, error: storage_node_metadata::Fault) -> Fault {
    if error.is_damage() {
        Fault::new(doing, error)
    } else {
        Fault::passing(doing, error)
    }
}

struct Writing(SnapshotWriter);

impl SnapshotWrite for Writing {
    fn part(&mut self, bytes: Bytes) -> Result<(), Fault> {
        self.0
            .part(&bytes)
            .map_err(|error| Fault::new("receive a snapshot of the metadata", error))
    }

    fn finish(self: Box<Self>, marker: Bytes) -> Result<(), Fault> {
        self.0
            .finish(&marker)
            .map_err(|error| Fault::new("switch to the received metadata", error))
    }
}
