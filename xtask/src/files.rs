//! Listing source files, and error messages for file operations.

use std::path::{Path, PathBuf};
use std::{fs, io};

/// Names below a source directory that tools or users generate.
const GENERATED: [&str; 3] = [".env", "__pycache__", "node_modules"];

/// Returns the files at or below `path` in order, without generated ones. A missing path has none.
pub(crate) fn list(path: &Path) -> io::Result<Vec<PathBuf>> {
    let (mut files, mut pending) = (Vec::new(), vec![path.to_owned()]);
    while let Some(path) = pending.pop() {
        if GENERATED.iter().any(|name| path.ends_with(name)) {
            continue;
        }
        if path.is_file() {
            files.push(path);
        } else if path.is_dir() && !path.join("CACHEDIR.TAG").exists() {
            for entry in fs::read_dir(&path)? {
                pending.push(entry?.path());
            }
        }
    }
    files.sort();
    Ok(files)
}

/// Writes a file, and creates its directory first.
pub(crate) fn write(path: &Path, content: impl AsRef<[u8]>) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(path, content)
}

/// Returns a function that turns an I/O error into `OPERATION PATH: ERROR`.
pub(crate) fn failed(operation: &str, path: &Path) -> impl Fn(io::Error) -> String + use<> {
    let subject = format!("{operation} {}", path.display());
    move |error| format!("{subject}: {error}")
}

/// A directory for one test, which is deleted on drop.
#[cfg(test)]
pub(crate) struct Scratch(pub(crate) PathBuf);

#[cfg(test)]
impl Scratch {
    pub(crate) fn new(name: &str) -> Self {
        let path = std::env::temp_dir().join(format!("xtask-{name}-{}", std::process::id()));
        fs::create_dir_all(&path).unwrap();
        Self(path)
    }

    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        let path = self.0.join(name);
        write(&path, content).unwrap();
        path
    }
}

#[cfg(test)]
impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}
