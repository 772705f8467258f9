//! The files of a replica on disk.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::checksums;
use crate::Fault;

const PREFIX: &str = "state-";
const SUFFIX: &str = ".db";
const TEMPORARY: &str = ".part";
/// The endings of a database's files. After a crash during the switch to WAL mode, the rollback
/// journal restores the first page and its checksum.
const FILES: [&str; 5] = ["", "-wal", "-shm", "-journal", checksums::SUFFIX];

/// Makes the directory, finds the number of its state (1 if there is none yet),
/// and removes what a crash left.
pub(super) fn prepare(directory: &Path) -> Result<u64, Fault> {
    fs::create_dir_all(directory).map_err(Fault::file("create", directory))?;
    let number = newest(directory)?;
    for name in &names(directory)? {
        let ending = name.strip_prefix(&format!("{PREFIX}{number}{SUFFIX}"));
        let current = ending.is_some_and(|ending| FILES.contains(&ending));
        let ours = name.starts_with(PREFIX) || name.contains(TEMPORARY);
        if ours && !current {
            let path = directory.join(name);
            fs::remove_file(&path).map_err(Fault::file("remove", path))?;
        }
    }
    Ok(number)
}

/// The number of the state, 1 if there is none yet.
pub(super) fn newest(directory: &Path) -> Result<u64, Fault> {
    let names = names(directory)?;
    let numbers = names.iter().filter_map(|name| state_number(name));
    Ok(numbers.max().unwrap_or(1))
}

/// Whether the directory holds a snapshot that is being sent or received, or a state that one has replaced.
pub(super) fn has_other_copies(directory: &Path, number: u64) -> Result<bool, Fault> {
    let is_other = |name: &String| {
        name.contains(TEMPORARY) || state_number(name).is_some_and(|other| other != number)
    };
    Ok(names(directory)?.iter().any(is_other))
}

pub(super) fn state_path(directory: &Path, number: u64) -> PathBuf {
    directory.join(format!("{PREFIX}{number}{SUFFIX}"))
}

pub(super) fn temporary_path(directory: &Path, number: u64) -> PathBuf {
    directory.join(format!("{number}{TEMPORARY}"))
}

/// Removes a database and the files beside it.
pub(crate) fn remove_database(path: &Path) -> Result<(), Fault> {
    for suffix in FILES {
        let path = beside(path, suffix);
        match fs::remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                return Err(Fault::file("remove", path)(error));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Makes all commits to a live database durable by syncing its write-ahead log.
///
/// The database file needs no sync: SQLite syncs it before it reuses or removes the log. It must not
/// be opened here either (see the parent module); the log carries no locks. A missing log belongs to
/// a state that a synced snapshot has replaced.
pub(crate) fn sync_wal(database: &Path) -> Result<(), Fault> {
    let path = beside(database, "-wal");
    match File::open(&path).and_then(|file| file.sync_all()) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(Fault::file("sync", path)(error)),
        _ => Ok(()),
    }
}

/// Waits until the names in a directory are on the disk.
pub(crate) fn sync_directory(directory: &Path) -> Result<(), Fault> {
    File::open(directory)
        .and_then(|directory| directory.sync_all())
        .map_err(Fault::file("sync", directory))
}

pub(super) fn beside(path: &Path, suffix: &str) -> PathBuf {
    let mut name = OsString::from(path);
    name.push(suffix);
    name.into()
}

fn names(directory: &Path) -> Result<Vec<String>, Fault> {
    let mut names = Vec::new();
    for entry in fs::read_dir(directory).map_err(Fault::file("list", directory))? {
        let entry = entry.map_err(Fault::file("list", directory))?;
        names.extend(entry.file_name().into_string());
    }
    Ok(names)
}

fn state_number(name: &str) -> Option<u64> {
    name.strip_prefix(PREFIX)?
        .strip_suffix(SUFFIX)?
        .parse()
        .ok()
}
