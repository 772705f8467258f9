//! A SQLite VFS that adds checksums to the default one, and clears the [`unused`] bytes of the database's pages.
//!
//! The default VFS opens each file. For a database or a write-ahead log, the file's table of methods
//! is then replaced by a [`Shim`], which begins with such a table.

#![expect(unsafe_code, reason = "SQLite's VFS is a C interface")]

use std::ffi::{CStr, OsStr, c_int, c_void};
use std::io::{self, ErrorKind};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Once};
use std::{ptr, slice};

use rusqlite::ffi::{self, SQLITE_OK, sqlite3_file, sqlite3_io_methods, sqlite3_vfs};

use super::super::unused;
use super::wal::Frames;
use super::{Checksums, PAGE_BYTES};

const NAME: &CStr = c"devflow-checksums";
const COMPLETE: &str = "the default VFS has this method";

/// Returns the name of the VFS, which the first call registers.
pub(in crate::store) fn name() -> &'static CStr {
    static REGISTER: Once = Once::new();
    // SAFETY: A registered VFS lives forever, and so does its leaked copy. Only `xOpen` of the Unix
    // VFS reads the structure that it is called with, and `open` calls it with the original.
    REGISTER.call_once(|| unsafe {
        let default = ffi::sqlite3_vfs_find(ptr::null());
        let vfs = sqlite3_vfs {
            zName: NAME.as_ptr(),
            pAppData: default.cast(),
            xOpen: Some(open),
            ..*default.as_ref().expect("SQLite has a default VFS")
        };
        ffi::sqlite3_vfs_register(Box::into_raw(Box::new(vfs)), 0);
    });
    NAME
}

#[repr(C)]
struct Shim {
    methods: sqlite3_io_methods,
    inner: sqlite3_io_methods,
    checks: Checks,
}

enum Checks {
    Database {
        checksums: Checksums,
        write: bool,
    },
    Wal {
        frames: Arc<Frames>,
        database: PathBuf,
    },
}

impl Checks {
    fn open(path: &Path, flags: c_int) -> io::Result<Option<Self>> {
        if flags & ffi::SQLITE_OPEN_WAL != 0 {
            let (frames, database) = (Frames::of(path), path.with_extension("db"));
            return Ok(Some(Self::Wal { frames, database }));
        }
        let write = flags & ffi::SQLITE_OPEN_READWRITE != 0;
        let checksums = Checksums::open_current(path, write)?;
        Ok(checksums.map(|checksums| Self::Database { checksums, write }))
    }

    fn verify(&self, offset: u64, bytes: &[u8]) -> io::Result<bool> {
        match self {
            // The only shorter reads are of the header, which SQLite reads again with its page.
            Self::Database { .. } if bytes.len() < PAGE_BYTES => Ok(true),
            Self::Database { checksums, .. } => checksums.verify(offset, bytes),
            Self::Wal { frames, .. } => Ok(frames.verify(offset, bytes)),
        }
    }

    fn update(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        match self {
            Self::Database { checksums, .. } => checksums.update(offset, bytes)?,
            Self::Wal { frames, .. } => frames.update(offset, bytes),
        }
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        match self {
            Self::Database { checksums, .. } => checksums.finish_checkpoint(),
            Self::Wal { frames, database } => frames.take_commit().map_or(Ok(()), |synced| {
                Checksums::open(database, true)?.begin_checkpoint(synced)
            }),
        }
    }
}

fn code(result: io::Result<()>, failure: c_int) -> c_int {
    match result.map_err(|error| error.kind()) {
        Ok(()) => SQLITE_OK,
        Err(ErrorKind::StorageFull) => ffi::SQLITE_FULL,
        Err(_) => failure,
    }
}

unsafe extern "C" fn open(
    vfs: *mut sqlite3_vfs,
    name: ffi::sqlite3_filename,
    file: *mut sqlite3_file,
    flags: c_int,
    out_flags: *mut c_int,
) -> c_int {
    // SAFETY: SQLite passes the registered VFS, room for a file of the default one, and a C string
    // or null. After a successful open, the file has methods.
    unsafe {
        (*file).pMethods = ptr::null();
        let mut checks = None;
        if !name.is_null() && flags & (ffi::SQLITE_OPEN_MAIN_DB | ffi::SQLITE_OPEN_WAL) != 0 {
            let path = Path::new(OsStr::from_bytes(CStr::from_ptr(name).to_bytes()));
            let Ok(opened) = Checks::open(path, flags) else {
                return ffi::SQLITE_CANTOPEN;
            };
            checks = opened;
        }
        let default = (*vfs).pAppData.cast::<sqlite3_vfs>();
        let opened = (*default).xOpen.expect(COMPLETE)(default, name, file, flags, out_flags);
        if let (SQLITE_OK, Some(checks)) = (opened, checks) {
            let inner = *(*file).pMethods;
            let methods = sqlite3_io_methods {
                // Version 3 maps pages into memory, past `xRead`.
                iVersion: 2,
                xClose: Some(close),
                xRead: Some(read),
                xWrite: Some(write),
                xSync: Some(sync),
                xDeviceCharacteristics: Some(characteristics),
                ..inner
            };
            let shim = Shim {
                methods,
                inner,
                checks,
            };
            (*file).pMethods = Box::into_raw(Box::new(shim)).cast_const().cast();
        }
        opened
    }
}

/// # Safety
/// [`open`] has given the file a shim, and the file stays open for `'a`.
unsafe fn shim<'a>(file: *mut sqlite3_file) -> &'a Shim {
    // SAFETY: The methods are the first field of the shim.
    unsafe { &*(*file).pMethods.cast() }
}

unsafe extern "C" fn close(file: *mut sqlite3_file) -> c_int {
    // SAFETY: `open` made the box, and SQLite closes a file once.
    let shim = unsafe { Box::from_raw((*file).pMethods.cast::<Shim>().cast_mut()) };
    if let Checks::Database {
        checksums,
        write: true,
    } = &shim.checks
    {
        // After a failure, the next start computes the checksums again.
        drop(checksums.record_wal());
    }
    // SAFETY: The file is open, and of the default VFS.
    unsafe { shim.inner.xClose.expect(COMPLETE)(file) }
}

unsafe extern "C" fn read(
    file: *mut sqlite3_file,
    buffer: *mut c_void,
    length: c_int,
    offset: i64,
) -> c_int {
    // SAFETY: SQLite passes an open file and a buffer of this length. A read that succeeds or is
    // short fills all of it.
    unsafe {
        let shim = shim(file);
        let read = shim.inner.xRead.expect(COMPLETE)(file, buffer, length, offset);
        if read != SQLITE_OK && read != ffi::SQLITE_IOERR_SHORT_READ {
            return read;
        }
        let bytes = slice::from_raw_parts(buffer.cast::<u8>(), length.unsigned_abs() as usize);
        match shim.checks.verify(offset.unsigned_abs(), bytes) {
            Ok(true) => read,
            Ok(false) => ffi::SQLITE_CORRUPT,
            Err(_) => ffi::SQLITE_IOERR_READ,
        }
    }
}

unsafe extern "C" fn write(
    file: *mut sqlite3_file,
    buffer: *const c_void,
    length: c_int,
    offset: i64,
) -> c_int {
    // SAFETY: SQLite passes an open file and this many bytes.
    unsafe {
        let shim = shim(file);
        let bytes = slice::from_raw_parts(buffer.cast::<u8>(), length.unsigned_abs() as usize);
        let cleared = cleared(file, bytes, offset);
        let bytes = cleared.as_ref().map_or(bytes, |page| &page[..]);
        let written =
            shim.inner.xWrite.expect(COMPLETE)(file, bytes.as_ptr().cast(), length, offset);
        if written != SQLITE_OK {
            if let Checks::Wal { frames, .. } = &shim.checks {
                // The commit may be incomplete, so no sync must count it.
                frames.take_commit();
            }
            return written;
        }
        let updated = shim.checks.update(offset.unsigned_abs(), bytes);
        code(updated, ffi::SQLITE_IOERR_WRITE)
    }
}

/// Returns a b-tree page of the database without its unused bytes, if it has any that are not zero.
///
/// # Safety
/// As for [`shim`].
unsafe fn cleared(file: *mut sqlite3_file, bytes: &[u8], offset: i64) -> Option<[u8; PAGE_BYTES]> {
    // SAFETY: The caller guarantees it.
    let shim = unsafe { shim(file) };
    if !matches!(shim.checks, Checks::Database { .. }) {
        return None;
    }
    let mut page: [u8; PAGE_BYTES] = bytes.try_into().ok()?;
    if !unused::clear_tree_page(&mut page, offset == 0) {
        return None;
    }
    let mut size = 0;
    // SAFETY: The file is open, and of the default VFS.
    let measured = unsafe { shim.inner.xFileSize.expect(COMPLETE)(file, &raw mut size) };
    (measured == SQLITE_OK && size.max(offset) < unused::MAX_DATABASE_BYTES).then_some(page)
}

unsafe extern "C" fn sync(file: *mut sqlite3_file, flags: c_int) -> c_int {
    // SAFETY: SQLite passes an open file.
    unsafe {
        let shim = shim(file);
        match shim.inner.xSync.expect(COMPLETE)(file, flags) {
            SQLITE_OK => code(shim.checks.sync(), ffi::SQLITE_IOERR_FSYNC),
            failure => failure,
        }
    }
}

/// Makes SQLite read whole pages, also of a long value.
unsafe extern "C" fn characteristics(file: *mut sqlite3_file) -> c_int {
    // SAFETY: SQLite passes an open file.
    let all = unsafe { shim(file).inner.xDeviceCharacteristics.expect(COMPLETE)(file) };
    all & !ffi::SQLITE_IOCAP_SUBPAGE_READ
}
