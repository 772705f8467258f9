//! Where a replica keeps its database, and who may use it.
//!
//! On disk a replica is a directory. The state is the file `state-N.db` of the
//! greatest N, with SQLite's `-wal` and `-shm` and its [`checksums`] beside it. Installing a snapshot
//! builds another file under a temporary name, syncs it, and renames it to
//! `state-(N+1).db`: that rename is the switch. Whatever else is there after a
//! crash, lower numbers and temporary files, is removed on opening.
//!
//! One process per directory: the caller holds the lock.
//!
//! Only SQLite may open the live database and its `-shm` file. Closing any descriptor of a file
//! releases all POSIX locks that the process holds on it. An outside reader would then take itself
//! for the last connection and delete the write-ahead log when it closes.

mod checksums;
mod connection;
mod directory;
mod erase;
mod image;
mod readers;
mod unused;

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rusqlite::{Connection, ErrorCode};
use storage_node_api::query_cache::{ResultCache, Tables};

use connection::configure;
pub(crate) use connection::{check_format, open_image, open_plain, open_reading};
pub(crate) use directory::{remove_database, sync_directory, sync_wal};
pub use image::MemoryDirectory;
use readers::Readers;
pub(crate) use unused::clear_file;

use crate::Fault;
use crate::limits::READER_CACHE_KIB;
use crate::sql::gate::Gate;
use crate::topics::Topics;

/// One replica's database.
#[derive(Debug)]
pub(crate) struct Store {
    place: Place,
    active: Mutex<Active>,
    /// The number of the active state, to be read without waiting for it.
    number: AtomicU64,
    readers: Readers,
    temporary: AtomicU64,
    pub(crate) topics: Topics,
    /// Every change of the state must run inside [`ResultCache::begin_change`].
    pub(crate) results: ResultCache,
}

#[derive(Debug)]
enum Place {
    Memory(MemoryDirectory),
    Directory(PathBuf),
}

/// The connection that applies.
#[derive(Debug)]
pub(crate) struct Active {
    pub(crate) connection: Connection,
    pub(crate) gate: Arc<Gate>,
    /// Set by a fault; nothing is applied any more.
    pub(crate) stopped: bool,
}

/// A connection that only reads, with its gate.
#[derive(Debug)]
struct Reading {
    connection: Connection,
    gate: Arc<Gate>,
    number: u64,
}

impl Store {
    /// The state of the twin of a directory.
    pub(crate) fn in_memory(directory: MemoryDirectory) -> Result<Self, Fault> {
        let connection = directory.open()?;
        Self::new(Place::Memory(directory), connection, 1)
    }

    /// The state of a directory, which is made if there is none.
    pub(crate) fn open(path: PathBuf) -> Result<Self, Fault> {
        let number = directory::prepare(&path)?;
        let file = directory::state_path(&path, number);
        checksums::repair_wal(&file)?;
        erase::clear_foreign(&file)?;
        let connection = connection::open_writing(&file)?;
        let store = Self::new(Place::Directory(path.clone()), connection, number)?;
        sync_wal(&file)?;
        sync_directory(&path)?;
        Ok(store)
    }

    /// Opens the state of a directory for reading only. Like a state in memory, it has one connection.
    pub(crate) fn inspect(path: &Path) -> Result<Self, Fault> {
        let number = directory::newest(path)?;
        let file = directory::state_path(path, number);
        let has_wal = directory::beside(&file, "-wal").exists();
        let connection = match has_wal && checksums::is_wal_usable(&file)? {
            true => open_reading(&file)?,
            false => connection::open_immutable(&file)?,
        };
        check_format(&connection)?;
        let store = Self::new(
            Place::Memory(MemoryDirectory::default()),
            connection,
            number,
        )?;
        store.lock().stopped = true;
        Ok(store)
    }

    fn new(place: Place, connection: Connection, number: u64) -> Result<Self, Fault> {
        let active = Active::new(connection)?;
        Ok(Self {
            place,
            active: Mutex::new(active),
            number: AtomicU64::new(number),
            readers: Readers::default(),
            temporary: AtomicU64::new(1),
            topics: Topics::default(),
            results: ResultCache::default(),
        })
    }

    /// The connection that applies. Waits for whoever has it.
    pub(crate) fn lock(&self) -> MutexGuard<'_, Active> {
        self.active.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The replica's directory, if it is on disk.
    pub(crate) fn directory(&self) -> Option<&PathBuf> {
        match &self.place {
            Place::Memory(_) => None,
            Place::Directory(path) => Some(path),
        }
    }

    /// The file of the active state, if the replica is on disk.
    pub(crate) fn state_path(&self) -> Option<PathBuf> {
        let number = self.number.load(Ordering::Acquire);
        Some(directory::state_path(self.directory()?, number))
    }

    /// The file of the state after the active one, if the replica is on disk.
    pub(crate) fn next_state_path(&self) -> Option<PathBuf> {
        let number = self.number.load(Ordering::Acquire) + 1;
        Some(directory::state_path(self.directory()?, number))
    }

    /// A file name of the directory that opening it again removes.
    pub(crate) fn temporary_path(&self) -> Option<PathBuf> {
        let number = self.temporary.fetch_add(1, Ordering::Relaxed);
        Some(directory::temporary_path(self.directory()?, number))
    }

    /// Begins again with what a restart would find, after a fault: it may have passed.
    pub(crate) fn open_again(&self, active: &mut Active) -> Result<(), Fault> {
        let _change = self.results.begin_change(&Tables::All);
        let mut number = self.number.load(Ordering::Acquire);
        *active = match &self.place {
            Place::Memory(directory) => Active::new(directory.open()?)?,
            Place::Directory(path) => {
                // A snapshot may have been on its way into the place of the last one.
                number = directory::newest(path)?;
                Active::open(&directory::state_path(path, number))?
            }
        };
        self.number.store(number, Ordering::Release);
        self.readers.forget();
        Ok(())
    }

    /// Makes the state what a restart finds, if the replica is in memory.
    pub(crate) fn keep_image(&self, active: &Active) -> Result<(), Fault> {
        match &self.place {
            Place::Memory(directory) => directory.keep(&active.connection),
            Place::Directory(_) => Ok(()),
        }
    }

    /// Runs `read` on a connection that reads the newest state: one of a bounded
    /// pool on disk, the one that applies in memory.
    pub(crate) fn read<T>(&self, read: impl FnOnce(&Connection, &Gate) -> T) -> Result<T, Fault> {
        if self.directory().is_none() {
            let active = self.lock();
            return Ok(read(&active.connection, &active.gate));
        }
        let slot = self.readers.wait();
        let reading = match slot.take_idle(self.number.load(Ordering::Acquire)) {
            Some(reading) => reading,
            None => {
                let reading = self.open_reading()?;
                (reading.connection)
                    .pragma_update(None, "cache_size", -READER_CACHE_KIB)
                    .map_err(Fault::sqlite("configure"))?;
                reading
            }
        };
        let answer = read(&reading.connection, &reading.gate);
        slot.put_back(reading);
        Ok(answer)
    }

    /// Like [`read`](Self::read), but on the connection that applies if that is idle. Between two migrations, any
    /// other connection must first parse the whole schema again.
    pub(crate) fn read_between_migrations<T>(
        &self,
        read: impl FnOnce(&Connection) -> T,
    ) -> Result<T, Fault> {
        if let Ok(active) = self.active.try_lock()
            && !active.stopped
        {
            return Ok(read(&active.connection));
        }
        self.read(|connection, _| read(connection))
    }

    /// What SQLite finds damaged, if anything. Reads the files, not what other
    /// connections remember of them.
    pub(crate) fn check(
        &self,
        integrity: fn(&Connection) -> Result<String, rusqlite::Error>,
    ) -> Result<Option<String>, Fault> {
        let checked = if self.directory().is_none() {
            integrity(&self.lock().connection)
        } else {
            let fresh = self.open_reading();
            match fresh {
                Ok(fresh) => integrity(&fresh.connection),
                Err(Fault::Sqlite { source, .. }) => Err(source),
                Err(fault) => return Err(fault),
            }
        };
        match checked {
            Ok(verdict) if verdict == crate::integrity::SOUND => Ok(None),
            Ok(verdict) => Ok(Some(verdict)),
            Err(error) if is_damage(&error) => Ok(Some(error.to_string())),
            Err(error) => Err(Fault::sqlite("check")(error)),
        }
    }

    /// A reading connection that is nobody else's and counts for no limit.
    pub(crate) fn reading_apart(&self) -> Result<Connection, Fault> {
        Ok(self.open_reading()?.connection)
    }

    fn open_reading(&self) -> Result<Reading, Fault> {
        // While it is locked, the file is not replaced.
        let active = self.lock();
        let number = self.number.load(Ordering::Acquire);
        let path = self
            .state_path()
            .expect("only replicas on disk have readers of their own");
        let connection = open_reading(&path)?;
        drop(active);
        let gate = configure(&connection)?;
        Ok(Reading {
            connection,
            gate,
            number,
        })
    }

    /// Makes `new`, the state of the next number, the active one.
    pub(crate) fn replace(&self, active: &mut Active, new: Active) {
        let _change = self.results.begin_change(&Tables::All);
        *active = new;
        self.number.fetch_add(1, Ordering::AcqRel);
        self.readers.forget();
    }
}

pub(crate) fn is_damage(error: &rusqlite::Error) -> bool {
    matches!(
        error.sqlite_error_code(),
        Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase)
    )
}

impl Active {
    /// Takes a connection for applying, and makes this crate's tables in an
    /// empty database.
    pub(crate) fn new(connection: Connection) -> Result<Self, Fault> {
        let gate = configure(&connection)?;
        connection::initialize(&connection)?;
        Ok(Self {
            connection,
            gate,
            stopped: false,
        })
    }

    /// Opens a file for applying.
    pub(crate) fn open(path: &Path) -> Result<Self, Fault> {
        Self::new(connection::open_writing(path)?)
    }
}
