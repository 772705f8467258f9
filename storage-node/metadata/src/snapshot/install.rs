use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use rusqlite::{Connection, ErrorCode};

use super::stream::Parser;
use crate::limits::MAX_MEMORY_SNAPSHOT_BYTES;
use crate::machine::set_marker;
use crate::store::{
    Active, Store, check_format, clear_file, open_image, open_plain, remove_database,
    sync_directory,
};
use crate::{Fault, SnapshotError, integrity};

/// A snapshot being taken from another replica. Dropped before
/// [`finish`](Self::finish), it leaves nothing.
#[derive(Debug)]
pub struct SnapshotWriter {
    store: Arc<Store>,
    parser: Parser,
    aside: Aside,
}

/// Where the image is until it is the state.
#[derive(Debug)]
enum Aside {
    File(PathBuf, Option<File>),
    Memory(Vec<u8>),
}

/// What is done to the disk on finishing, in order. A crash after any of these
/// leaves the old state or the new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Verified,
    Synced,
    Renamed,
    Switched,
    Removed,
}

impl SnapshotWriter {
    pub(crate) fn begin(store: Arc<Store>) -> Result<Self, Fault> {
        let aside = match store.temporary_path() {
            None => Aside::Memory(Vec::new()),
            Some(path) => {
                let file = File::create_new(&path);
                let file = file.map_err(Fault::file("create", &path))?;
                Aside::File(path, Some(file))
            }
        };
        Ok(Self {
            store,
            parser: Parser::default(),
            aside,
        })
    }

    /// Takes the next bytes, cut in any way.
    pub fn part(&mut self, bytes: &Bytes) -> Result<(), Fault> {
        let mut rest = &bytes[..];
        while !rest.is_empty() {
            let image = self.parser.image(&mut rest)?;
            match &mut self.aside {
                Aside::File(path, file) => {
                    let file = file.as_mut().expect("only finishing closes the file");
                    file.write_all(image)
                        .map_err(Fault::file("write", path.as_path()))?;
                }
                Aside::Memory(_) if self.parser.image_bytes() > MAX_MEMORY_SNAPSHOT_BYTES => {
                    return Err(SnapshotError::TooLarge(self.parser.image_bytes()).into());
                }
                Aside::Memory(all) => all.extend(image),
            }
        }
        Ok(())
    }

    /// Verifies the snapshot, gives it `marker`, makes it durable and switches to
    /// it, all or nothing, also when the machine crashes. Afterwards queries see
    /// the new state; those that run finish on the old one.
    pub fn finish(self, marker: &[u8]) -> Result<(), Fault> {
        self.finish_watched(marker, &mut |_| {})
    }

    pub(super) fn finish_watched(
        mut self,
        marker: &[u8],
        watch: &mut dyn FnMut(Step),
    ) -> Result<(), Fault> {
        self.parser.finish()?;
        match &mut self.aside {
            Aside::Memory(image) => {
                let connection = open_image(Some(&std::mem::take(image)))?;
                verify(&connection, marker)?;
                let new = Active::new(connection)?;
                let mut active = self.store.lock();
                self.store.replace(&mut active, new);
                self.store.keep_image(&active)
            }
            Aside::File(path, file) => {
                let file = file.take().expect("a snapshot is finished once");
                let connection = open_plain(path)?;
                verify(&connection, marker)?;
                connection
                    .close()
                    .map_err(|(_, e)| Fault::sqlite("close")(e))?;
                clear_file(path, &file)?;
                watch(Step::Verified);
                file.sync_all()
                    .map_err(Fault::file("sync", path.as_path()))?;
                // Closing it after the switch would release SQLite's locks on the new state.
                drop(file);
                watch(Step::Synced);
                switch(&self.store, path, watch)
            }
        }
    }
}

/// Makes the database at `path` the state.
fn switch(store: &Store, path: &Path, watch: &mut dyn FnMut(Step)) -> Result<(), Fault> {
    let mut active = store.lock();
    let [Some(directory), Some(old), Some(new)] = [
        store.directory().cloned(),
        store.state_path(),
        store.next_state_path(),
    ] else {
        return Ok(());
    };
    fs::rename(path, &new).map_err(Fault::file("rename", path))?;
    // From here on the old state must not change: it is no longer the newest.
    let switched = sync_directory(&directory).and_then(|()| {
        watch(Step::Renamed);
        Active::open(&new)
    });
    match switched {
        Ok(new) => store.replace(&mut active, new),
        Err(fault) => {
            active.stopped = true;
            return Err(fault);
        }
    }
    drop(active);
    watch(Step::Switched);
    remove_database(&old)?;
    watch(Step::Removed);
    Ok(())
}

/// Checks that an image is consistent and of this program, and sets its marker.
fn verify(connection: &Connection, marker: &[u8]) -> Result<(), Fault> {
    let verdict = integrity::check(connection).map_err(inconsistent)?;
    if verdict != integrity::SOUND {
        return Err(SnapshotError::Inconsistent(verdict).into());
    }
    check_format(connection)?;
    set_marker(connection, marker).map_err(inconsistent)
}

/// The image is at fault if SQLite says so, and this replica otherwise.
fn inconsistent(error: rusqlite::Error) -> Fault {
    match error.sqlite_error_code() {
        Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => {
            SnapshotError::Inconsistent(error.to_string()).into()
        }
        _ => Fault::sqlite("verify")(error),
    }
}

impl Drop for SnapshotWriter {
    fn drop(&mut self) {
        if let Aside::File(path, _) = &self.aside
            && let Err(fault) = remove_database(path)
        {
            tracing::warn!(error = %fault, "an unfinished snapshot stays until the next start");
        }
    }
}
