//! Checksums for the pages of SQLite files, which have none of their own.
//!
//! A layer over SQLite's file access stores a CRC-32 in the reserved bytes of each page that is
//! written to the file or its log, and reports a mismatch as corruption. SQLite itself always sees
//! zeros there, so its checksums of log frames stay valid. The log's index is kept in memory, so
//! only one process can use a file.

#![expect(unsafe_code, reason = "SQLite's file layer is a C interface")]

use std::ffi::{CStr, c_char, c_int, c_void};
use std::path::Path;
use std::sync::LazyLock;
use std::{ptr, slice};

use rusqlite::ffi::{self, sqlite3_file, sqlite3_io_methods, sqlite3_vfs};
use rusqlite::{Connection, OpenFlags};

const NAME: &CStr = c"checksums";

const PAGE_BYTES: usize = 4096;
const CHECKSUM_BYTES: usize = 4;

/// The size of a log frame, which ends with a page.
const FRAME_BYTES: usize = 24 + PAGE_BYTES;

/// Opens a file whose pages have checksums. An existing file must have been created by this function.
pub fn open_with_checksums(path: &Path, flags: OpenFlags) -> rusqlite::Result<Connection> {
    static REGISTERED: LazyLock<()> = LazyLock::new(register);
    LazyLock::force(&REGISTERED);
    let connection = Connection::open_with_flags_and_vfs(path, flags, NAME)?;
    connection.pragma_update(None, "page_size", PAGE_BYTES)?;
    let mut reserved = CHECKSUM_BYTES as c_int;
    // SAFETY: the connection is open, and this operation takes a pointer to an integer.
    unsafe {
        let (operation, reserved) = (ffi::SQLITE_FCNTL_RESERVE_BYTES, (&raw mut reserved).cast());
        ffi::sqlite3_file_control(connection.handle(), ptr::null(), operation, reserved);
    }
    Ok(connection)
}

/// The methods of one open file. They are stored after the base layer's own state.
#[repr(C)]
struct Methods {
    /// The first field, so that the file's pointer to it is also one to the whole.
    checked: sqlite3_io_methods,
    base: *const sqlite3_io_methods,
}

fn base() -> *mut sqlite3_vfs {
    // SAFETY: the name is a C string.
    unsafe { ffi::sqlite3_vfs_find(c"unix-excl".as_ptr()) }
}

fn register() {
    // SAFETY: SQLite has the base layer on every Unix, and the new one is never freed.
    unsafe {
        let base = *base();
        let layer = Box::leak(Box::new(sqlite3_vfs {
            zName: NAME.as_ptr(),
            szOsFile: base.szOsFile + size_of::<Methods>() as c_int,
            xOpen: Some(open),
            ..base
        }));
        ffi::sqlite3_vfs_register(layer, 0);
    }
}

unsafe extern "C" fn open(
    _: *mut sqlite3_vfs,
    name: *const c_char,
    file: *mut sqlite3_file,
    flags: c_int,
    out_flags: *mut c_int,
) -> c_int {
    // SAFETY: `file` has the size that `register` declared. The base layer's part holds pointers, so
    // its end is aligned for `Methods`. A file that has opened has methods.
    unsafe {
        let base = base();
        let open = (*base).xOpen;
        let status = open.map_or(ffi::SQLITE_CANTOPEN, |open| {
            open(base, name, file, flags, out_flags)
        });
        if status == ffi::SQLITE_OK
            && flags & (ffi::SQLITE_OPEN_MAIN_DB | ffi::SQLITE_OPEN_WAL) != 0
        {
            let methods = file.byte_add((*base).szOsFile as usize).cast::<Methods>();
            let base = (*file).pMethods;
            let checked = sqlite3_io_methods {
                // Version 3 would allow reads through a memory map.
                iVersion: (*base).iVersion.min(2),
                xRead: Some(read),
                xWrite: Some(write),
                xDeviceCharacteristics: Some(characteristics),
                ..*base
            };
            methods.write(Methods { checked, base });
            (*file).pMethods = methods.cast();
        }
        status
    }
}

unsafe extern "C" fn read(
    file: *mut sqlite3_file,
    buffer: *mut c_void,
    length: c_int,
    offset: i64,
) -> c_int {
    // SAFETY: `open` has installed this function with its `Methods`. After a successful read, the
    // buffer has `length` initialised bytes.
    let bytes = unsafe {
        let read = (*(*(*file).pMethods.cast::<Methods>()).base).xRead;
        let status = read.map_or(ffi::SQLITE_IOERR, |read| read(file, buffer, length, offset));
        if status != ffi::SQLITE_OK || ![PAGE_BYTES, FRAME_BYTES].contains(&(length as usize)) {
            return status;
        }
        slice::from_raw_parts_mut(buffer.cast::<u8>(), length as usize)
    };
    let (content, stored) = bytes.split_at_mut(bytes.len() - CHECKSUM_BYTES);
    // Whole frames are read to recover the log, where SQLite expects torn ones and finds them itself.
    if length as usize == PAGE_BYTES && *stored != checksum(content) {
        return ffi::SQLITE_CORRUPT;
    }
    stored.fill(0);
    ffi::SQLITE_OK
}

unsafe extern "C" fn write(
    file: *mut sqlite3_file,
    mut buffer: *const c_void,
    length: c_int,
    offset: i64,
) -> c_int {
    let mut page;
    // SAFETY: `open` has installed this function with its `Methods`. The buffer has `length` bytes,
    // and so has the copy that replaces it.
    unsafe {
        if length as usize == PAGE_BYTES {
            page = buffer.cast::<[u8; PAGE_BYTES]>().read();
            let (content, stored) = page.split_at_mut(PAGE_BYTES - CHECKSUM_BYTES);
            stored.copy_from_slice(&checksum(content));
            buffer = page.as_ptr().cast();
        }
        let write = (*(*(*file).pMethods.cast::<Methods>()).base).xWrite;
        write.map_or(ffi::SQLITE_IOERR, |write| {
            write(file, buffer, length, offset)
        })
    }
}

/// Forbids reads of part of a page, with which SQLite would load long values unverified.
unsafe extern "C" fn characteristics(file: *mut sqlite3_file) -> c_int {
    // SAFETY: `open` has installed this function with its `Methods`.
    unsafe {
        let base = (*(*(*file).pMethods.cast::<Methods>()).base).xDeviceCharacteristics;
        base.map_or(0, |base| base(file)) & !ffi::SQLITE_IOCAP_SUBPAGE_READ
    }
}

/// Returns the checksum of a page's content. That of a page which was never written is zero.
fn checksum(content: &[u8]) -> [u8; CHECKSUM_BYTES] {
    let mut crc = crc32fast::Hasher::new_with_initial(u32::MAX);
    crc.update(content);
    (!crc.finalize()).to_le_bytes()
}
