//! Links builds against the system's RocksDB, which saves compiling the bundled one.
//!
//! The `rocksdb` crate generates its bindings from the bundled header, which is newer than the libraries of most
//! distributions. That works because the C functions that `base/kv` calls have the same prototypes in all of
//! [`SUPPORTED`]. After upgrading the crate or calling a new function, compare the prototypes of the `rocksdb_*` symbols
//! that `nm --undefined-only` lists for the binary.

use std::fs;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::files;

/// Major versions of the system library that are used.
const SUPPORTED: RangeInclusive<u32> = 7..=11;

/// A destructor that RocksDB 7 lacks. The crate refers to it, but `base/kv` never creates such an object.
const UNUSED_SYMBOL: &str = "rocksdb_write_buffer_manager_destroy";

/// The static libraries that make up Debian's RocksDB, and the packages that state their licences.
const ARCHIVES: [(&str, &str); 6] = [
    ("librocksdb.a", "librocksdb-dev"),
    ("libbz2.a", "libbz2-dev"),
    ("liblz4.a", "liblz4-dev"),
    ("libsnappy.a", "libsnappy-dev"),
    ("libz.a", "zlib1g-dev"),
    ("libzstd.a", "libzstd-dev"),
];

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

/// Like [`link_directory`], for static libraries. The linker must search the returned directory first.
pub(crate) fn static_link_directory(target: &Path) -> Result<Option<PathBuf>, String> {
    let names = ARCHIVES
        .iter()
        .map(|(name, _)| *name)
        .chain(["libstdc++.a"]);
    let paths = names.map(|name| Some(format!("{:?} ", find_library(name)?)));
    let is_usable = system_library().is_some() && static_notices().is_some();
    let Some(paths) = paths.collect::<Option<String>>().filter(|_| is_usable) else {
        return Ok(None);
    };
    let directory = target.join("static-rocksdb");
    let rocksdb = format!("GROUP({paths})\nPROVIDE({UNUSED_SYMBOL} = 0);\n");
    files::write(&directory.join("librocksdb.so"), rocksdb)
        .and_then(|()| {
            fs::write(
                directory.join("libstdc++.so"),
                "/* Linked with RocksDB. */\n",
            )
        })
        .map_err(files::failed("write", &directory))?;
    Ok(Some(directory))
}

/// Returns the licences of the static libraries, or `None` if one is missing.
pub(crate) fn static_notices() -> Option<String> {
    let notice = |(_, package): &(&str, &str)| {
        let text = fs::read_to_string(format!("/usr/share/doc/{package}/copyright")).ok()?;
        Some(format!("\n{}\n{package}\n\n{text}", "=".repeat(80)))
    };
    ARCHIVES.iter().map(notice).collect()
}

fn system_library() -> Option<PathBuf> {
    let header = fs::read_to_string("/usr/include/rocksdb/version.h").ok()?;
    let major = header
        .lines()
        .find_map(|line| line.strip_prefix("#define ROCKSDB_MAJOR "))?;
    if !SUPPORTED.contains(&major.trim().parse().ok()?) {
        return None;
    }
    find_library("librocksdb.so")
}

fn find_library(name: &str) -> Option<PathBuf> {
    // The compiler prints the bare name if it does not find the file.
    let found = Command::new("cc")
        .arg(format!("-print-file-name={name}"))
        .output()
        .ok()?;
    let path = PathBuf::from(String::from_utf8(found.stdout).ok()?.trim());
    (path.is_absolute() && path.exists()).then_some(path)
}
