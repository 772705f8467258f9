//! Checking tar and zip archives and reading some of their files.
//!
//! An archive is refused if a client that unpacks it could write outside its directory, if it
//! unpacks to more than a limit, or if it has two different entries for a file that is read.

use std::cell::Cell;
use std::collections::{BTreeMap, HashSet};
use std::io::{self, BufRead, Read, Seek};

use registry_protocol::{Error, OrInvalid, Result};
use tar::EntryType;

use super::{MAX_MANIFEST_BYTES, decompress};

/// The most entries of an archive.
const MAX_ENTRIES: usize = 500_000;

/// The most bytes of all files that are read from one archive.
const MAX_READ_BYTES: u64 = 4 * MAX_MANIFEST_BYTES;

/// The most bytes of a tar entry's headers, long names included.
const MAX_HEADER_BYTES: u64 = 1 << 20;

/// The longest path of an entry.
const MAX_PATH_BYTES: usize = 1024;

/// The most components of such a path.
const MAX_PATH_DEPTH: usize = 64;

/// The files that were read, by path. A path has no `./` and uses `/`.
pub type Files = BTreeMap<String, Vec<u8>>;

/// The links that an archive may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Links {
    /// None, for types whose tools never pack any.
    Refuse,
    /// Links whose target is in the archive's directory.
    Inside,
    /// Symbolic links whose target is in the top directory, which clients strip whatever its name.
    InsideTop,
}

impl Links {
    /// Returns the path at which clients unpack an entry.
    fn unpacked(self, path: &str) -> &str {
        match self {
            Self::InsideTop => path.split_once('/').map_or("", |(_, rest)| rest),
            Self::Refuse | Self::Inside => path,
        }
    }
}

/// The state of checking one archive.
struct Scan<W> {
    wanted: W,
    limit: u64,
    unpacked: u64,
    read: u64,
    entries: usize,
    files: Files,
}

/// Returns a path's components without empty ones and `.`, or `None` if it is absolute.
fn components(path: &str) -> Option<Vec<&str>> {
    let is_absolute =
        path.starts_with(['/', '\\']) || matches!(path.as_bytes(), [_, b':', b'/' | b'\\', ..]);
    (!is_absolute).then(|| {
        path.split(['/', '\\'])
            .filter(|part| !matches!(*part, "" | "."))
            .collect()
    })
}

impl<W: FnMut(&str) -> bool> Scan<W> {
    fn new(limit: u64, wanted: W) -> Self {
        Self {
            wanted,
            limit,
            unpacked: 0,
            read: 0,
            entries: 0,
            files: Files::new(),
        }
    }

    /// Counts an entry and returns its normalised path.
    fn enter(&mut self, path: &[u8], size: u64) -> Result<String> {
        self.entries += 1;
        self.unpacked = self.unpacked.saturating_add(size);
        if self.entries > MAX_ENTRIES {
            return Err(Error::invalid(format!(
                "the archive has more than {MAX_ENTRIES} entries"
            )));
        }
        if self.unpacked > self.limit {
            return Err(Error::too_large("the unpacked archive", self.limit));
        }
        let depth = path.iter().filter(|byte| b"/\\".contains(byte)).count();
        if path.len() > MAX_PATH_BYTES || depth > MAX_PATH_DEPTH {
            return Err(Error::invalid(format!(
                "a path in the archive has more than {MAX_PATH_BYTES} bytes or {MAX_PATH_DEPTH} levels"
            )));
        }
        let path = String::from_utf8_lossy(path);
        let parts = components(&path).filter(|parts| !parts.contains(&".."));
        Ok(parts
            .or_invalid(&format!("the archive's path {path:?} leaves its directory"))?
            .join("/"))
    }

    /// Reads or skips a file, which must have its stated size.
    fn file(&mut self, path: String, size: u64, content: impl Read) -> Result<()> {
        let (mut content, mut bytes) = (content.take(size + 1), Vec::new());
        let is_wanted = (self.wanted)(&path);
        if is_wanted {
            self.read += size;
            if size > MAX_MANIFEST_BYTES || self.read > MAX_READ_BYTES {
                return Err(Error::too_large(&path, MAX_MANIFEST_BYTES));
            }
        }
        let copied = match is_wanted {
            true => io::copy(&mut content, &mut bytes),
            false => io::copy(&mut content, &mut io::sink()),
        };
        if copied.or_invalid("the archive is damaged")? != size {
            return Err(Error::invalid(format!(
                "the archive is damaged: {path} does not have its stated size"
            )));
        }
        if is_wanted
            && *self
                .files
                .entry(path.clone())
                .or_insert_with(|| bytes.clone())
                != bytes
        {
            return Err(Error::invalid(format!(
                "the archive has two different files named {path}"
            )));
        }
        Ok(())
    }
}

/// A reader that fails once a budget is used up.
struct Budgeted<'a, R>(R, &'a Cell<u64>);

impl<R: Read> Read for Budgeted<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.0.read(buffer)?;
        let left = self.1.get().checked_sub(read as u64);
        self.1
            .set(left.ok_or_else(|| io::Error::other("an entry's header is too large"))?);
        Ok(read)
    }
}

/// Checks a tar archive, compressed or not, that unpacks to at most `limit` bytes. Returns the
/// regular files whose paths `wanted` accepts.
pub fn read_tar(
    mut input: impl BufRead,
    limit: u64,
    links: Links,
    mut wanted: impl FnMut(&str) -> bool,
) -> Result<Files> {
    scan_tar(&mut input, limit, links, &mut wanted)
}

fn scan_tar(
    input: &mut dyn BufRead,
    limit: u64,
    links: Links,
    wanted: &mut dyn FnMut(&str) -> bool,
) -> Result<Files> {
    const DAMAGED: &str = "the file is not a valid tar archive";
    let (mut scan, budget) = (Scan::new(limit, wanted), Cell::new(MAX_HEADER_BYTES));
    let mut archive = tar::Archive::new(Budgeted(decompress(input)?, &budget));
    let (mut link_paths, mut traversed) = (HashSet::new(), HashSet::new());
    for entry in archive.entries().or_invalid(DAMAGED)? {
        let mut entry = entry.or_invalid(DAMAGED)?;
        let (kind, size) = (entry.header().entry_type(), entry.size());
        // Headers count too, since long names can also make a bomb.
        scan.unpacked += MAX_HEADER_BYTES - budget.get().min(MAX_HEADER_BYTES);
        let path = scan.enter(&entry.path_bytes(), size)?;
        budget.set(size.saturating_add(MAX_HEADER_BYTES));
        if links != Links::Refuse {
            traversed.extend(
                links
                    .unpacked(&path)
                    .rsplit_once('/')
                    .map(|(parent, _)| parent.to_lowercase()),
            );
        }
        match kind {
            EntryType::Regular | EntryType::Continuous => scan.file(path, size, &mut entry)?,
            // A disk image can be sparse. Not every client would unpack a sparse manifest.
            EntryType::GNUSparse if !(scan.wanted)(&path) => scan.file(path, size, &mut entry)?,
            EntryType::Directory | EntryType::XGlobalHeader => {}
            EntryType::Symlink if links == Links::InsideTop && path.contains('/') => {
                let (path, target) = (links.unpacked(&path), entry.link_name_bytes());
                check_link(
                    path,
                    &String::from_utf8_lossy(&target.unwrap_or_default()),
                    true,
                )?;
                link_paths.insert(path.to_lowercase());
            }
            EntryType::Symlink | EntryType::Link if links == Links::Inside => {
                let target = entry.link_name_bytes().unwrap_or_default();
                check_link(
                    &path,
                    &String::from_utf8_lossy(&target),
                    kind == EntryType::Symlink,
                )?;
                link_paths.insert(path.to_lowercase());
            }
            _ => {
                return Err(Error::invalid(format!(
                    "the archive's entry {path} is a link or a special file"
                )));
            }
        }
    }
    let is_link = |path: &&String| link_paths.contains(&links.unpacked(path).to_lowercase());
    if links == Links::InsideTop
        && let Some(path) = scan.files.keys().find(is_link)
    {
        return Err(Error::invalid(format!(
            "a link in the archive replaces {path}"
        )));
    }
    let is_below = |parent: &String| {
        let mut ends = parent
            .match_indices('/')
            .map(|(end, _)| end)
            .chain([parent.len()]);
        !link_paths.is_empty() && ends.any(|end| link_paths.contains(&parent[..end]))
    };
    match traversed.into_iter().find(is_below) {
        Some(path) => Err(Error::invalid(format!(
            "the archive has files below the link {path}"
        ))),
        None => Ok(scan.files),
    }
}

/// Calls `visit` with the path of each entry of a tar archive as it is written there, whether it is a
/// directory, and its content. It allows any link, which a package of an operating system needs.
pub fn visit_tar(
    input: impl BufRead,
    limit: u64,
    mut visit: impl FnMut(&str, bool, &mut dyn Read) -> Result<()>,
) -> Result<()> {
    const DAMAGED: &str = "the file is not a valid tar archive";
    let (mut scan, budget) = (
        Scan::new(limit, |_: &str| false),
        Cell::new(MAX_HEADER_BYTES),
    );
    let mut archive = tar::Archive::new(Budgeted(decompress(input)?, &budget));
    for entry in archive.entries().or_invalid(DAMAGED)? {
        let mut entry = entry.or_invalid(DAMAGED)?;
        let (kind, size) = (entry.header().entry_type(), entry.size());
        let path = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
        scan.unpacked += MAX_HEADER_BYTES - budget.get().min(MAX_HEADER_BYTES);
        scan.enter(path.as_bytes(), size)?;
        budget.set(size.saturating_add(MAX_HEADER_BYTES));
        if kind != EntryType::XGlobalHeader {
            visit(&path, kind.is_dir(), &mut entry)?;
        }
        io::copy(&mut entry, &mut io::sink()).or_invalid(DAMAGED)?;
    }
    Ok(())
}

/// Accepts a target that first goes up, within the archive, and then only down.
fn check_link(path: &str, target: &str, is_relative_to_link: bool) -> Result<()> {
    let depth = if is_relative_to_link {
        path.matches('/').count()
    } else {
        0
    };
    let stays_inside = components(target).is_some_and(|parts| {
        let up = parts.iter().take_while(|part| **part == "..").count();
        up <= depth && !parts[up..].contains(&"..")
    });
    stays_inside
        .then_some(())
        .or_invalid(&format!("the archive's link {path} leaves its directory"))
}

/// Like [`read_tar`] for a zip archive, which may have no links.
pub fn read_zip(
    mut input: impl Read + Seek,
    limit: u64,
    mut wanted: impl FnMut(&str) -> bool,
) -> Result<Files> {
    scan_zip(&mut input, limit, &mut wanted)
}

trait ReadSeek: Read + Seek {}

impl<T: Read + Seek> ReadSeek for T {}

fn scan_zip(
    input: &mut dyn ReadSeek,
    limit: u64,
    wanted: &mut dyn FnMut(&str) -> bool,
) -> Result<Files> {
    const DAMAGED: &str = "the file is not a valid zip archive";
    let (mut scan, mut archive) = (
        Scan::new(limit, wanted),
        zip::ZipArchive::new(input).or_invalid(DAMAGED)?,
    );
    for index in 0..archive.len() {
        let mut entry = archive.by_index(index).or_invalid(DAMAGED)?;
        let (path, size) = (scan.enter(entry.name_raw(), entry.size())?, entry.size());
        // `is_symlink` also holds for the mode -1, which old Maven plugins wrote into jars.
        if entry
            .unix_mode()
            .is_some_and(|mode| mode & 0o170_000 == 0o120_000)
        {
            return Err(Error::invalid(format!(
                "the archive's entry {path} is a link or a special file"
            )));
        }
        if !entry.is_dir() {
            scan.file(path, size, &mut entry)?;
        }
    }
    Ok(scan.files)
}
