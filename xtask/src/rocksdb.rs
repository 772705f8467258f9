//! Links development builds against the system's RocksDB, which saves compiling the bundled one.
//!
//! The `rocksdb` crate generates its bindings from the bundled header, which is newer than the libraries of most
//! distributions. That works because the C functions that `base/kv` calls have the same prototypes in all of
//! [`SUPPORTED`]. After upgrading the crate or calling a new function, compare the prototypes of the `rocksdb_*` symbols
//! that `nm --undefined-only` lists for the binary.

use std::fs;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Major versions of the system library that are used.
const SUPPORTED: RangeInclusive<u32> = 7..=11;

/// A destructor that RocksDB 7 lacks. The crate refers to it, but `base/kv` never creates such an object.
const UNUSED_SYMBOL: &str = "rocksdb_write_buffer_manager_destroy";

/// Writes linker scripts that stand for the system's libraries and returns their directory, or `None` if no supported
/// RocksDB is installed.
pub(crate) fn link_directory(target: &Path) -> Result<Option<PathBuf>, String> {
    let Some(library) = system_library() else {
        return Ok(None);
    };
    let directory = target.join("system-rocksdb");
    let rocksdb = format!("INPUT({library:?})\nPROVIDE({UNUSED_SYMBOL} = 0);\n");
    let snappy = "/* The system's RocksDB links its own Snappy. */\n";
    fs::create_dir_all(&directory)
        .and_then(|()| fs::write(directory.join("librocksdb.so"), rocksdb))
        .and_then(|()| fs::write(directory.join("libsnappy.so"), snappy))
        .map_err(|error| format!("write {}: {error}", directory.display()))?;
    Ok(Some(directory))
}

fn system_library() -> Option<PathBuf> {
    let header = fs::read_to_string("/usr/include/rocksdb/version.h").ok()?;
    let major = header
        .lines()
        .find_map(|line| line.strip_prefix("#define ROCKSDB_MAJOR "))?;
    if !SUPPORTED.contains(&major.trim().parse().ok()?) {
        return None;
    }
    // The compiler prints the bare name if it does not find the file.
    let found = Command::new("cc")
        .arg("-print-file-name=librocksdb.so")
        .output()
        .ok()?;
    let path = PathBuf::from(String::from_utf8(found.stdout).ok()?.trim());
    (path.is_absolute() && path.exists()).then_some(path)
}
