//! Clearing the bytes of a database that belong to no row.
//!
//! `secure_delete` clears a row where it is deleted, but not the copies that SQLite left when it moved the row between
//! pages. The format is described at <https://sqlite.org/fileformat2.html>.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;

use rusqlite::Connection;

use super::checksums::PAGE_BYTES;
use super::connection::open_plain;
use crate::Fault;

type Page = [u8; PAGE_BYTES];

/// The size up to which the first byte identifies a b-tree page, with a wide margin.
///
/// Other pages begin with a page number. Its first byte can equal a b-tree's type only from 128 GiB on.
pub(super) const MAX_DATABASE_BYTES: i64 = 96 << 30;

/// The length of the file's header, which precedes the b-tree on the first page.
const FILE_HEADER_BYTES: usize = 100;
/// The offset of the number of the first freelist trunk page in that header.
const FIRST_TRUNK_AT: usize = 32;

/// The role of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Unknown,
    Tree,
    /// An overflow or freelist page, of which only the first bytes count.
    Prefix(u16),
}

/// Clears the gap and the freeblocks of a b-tree page, and returns whether that changed it. Leaves other pages alone.
pub(super) fn clear_tree_page(page: &mut Page, is_first: bool) -> bool {
    let header = if is_first { FILE_HEADER_BYTES } else { 0 };
    let mut has_changed = false;
    for range in unused_ranges(page, header).unwrap_or_default() {
        has_changed |= clear(&mut page[range]);
    }
    has_changed
}

/// Returns `None` unless the page is a well-formed b-tree page.
fn unused_ranges(page: &Page, header: usize) -> Option<Vec<Range<usize>>> {
    let number = |at: usize| {
        Some(usize::from(u16::from_be_bytes(
            *page.get(at..)?.first_chunk()?,
        )))
    };
    let pointers = match page[header] {
        2 | 5 => header + 12,
        10 | 13 => header + 8,
        _ => return None,
    };
    let (gap, content) = (pointers + 2 * number(header + 3)?, number(header + 5)?);
    if gap > content || content > PAGE_BYTES {
        return None;
    }
    let mut ranges = Vec::new();
    ranges.push(gap..content);
    let (mut block, mut end) = (number(header + 1)?, content);
    while block != 0 {
        let length = number(block + 2)?;
        if block < end || length < 4 || block + length > PAGE_BYTES {
            return None;
        }
        end = block + length;
        ranges.push(block + 4..end);
        block = number(block)?;
    }
    Some(ranges)
}

fn clear(bytes: &mut [u8]) -> bool {
    static ZEROS: Page = [0; PAGE_BYTES];
    let has_content = *bytes != ZEROS[..bytes.len()];
    if has_content {
        bytes.copy_from_slice(&ZEROS[..bytes.len()]);
    }
    has_content
}

/// Clears all unused bytes of a sound database that no connection has open and that has no checksums.
///
/// It changes no byte that SQLite reads, so a crash at any point is harmless. The caller syncs the file.
pub(crate) fn clear_file(path: &Path, file: &File) -> Result<(), Fault> {
    let connection = open_plain(path)?;
    let roles = roles(&connection).map_err(Fault::sqlite("list the pages of"))?;
    let closed = connection.close();
    closed.map_err(|(_, error)| Fault::sqlite("close")(error))?;
    clear_pages(file, roles).map_err(Fault::file("clear the unused bytes of", path))
}

/// Returns the role of each page that belongs to a table or an index.
fn roles(connection: &Connection) -> rusqlite::Result<Vec<Role>> {
    let count: usize = connection.pragma_query_value(None, "page_count", |row| row.get(0))?;
    let mut roles = vec![Role::Unknown; count];
    let mut pages = connection.prepare(&format!(
        "SELECT pageno - 1, pagetype = 'overflow', {PAGE_BYTES} - unused FROM dbstat"
    ))?;
    let mut rows = pages.query([])?;
    while let Some(row) = rows.next()? {
        let role = match row.get(1)? {
            true => Role::Prefix(row.get(2)?),
            false => Role::Tree,
        };
        if let Some(known) = roles.get_mut(row.get::<_, usize>(0)?) {
            *known = role;
        }
    }
    Ok(roles)
}

/// Adds the roles of the freelist's pages.
fn add_freelist(file: &File, roles: &mut [Role]) -> io::Result<()> {
    let mut assign = |number: usize, used: usize| {
        match (roles.get_mut(number.wrapping_sub(1)), u16::try_from(used)) {
            (Some(role @ Role::Unknown), Ok(used)) => *role = Role::Prefix(used),
            _ => return Err(io::Error::from(io::ErrorKind::InvalidData)),
        }
        Ok(())
    };
    let numbers = |index: usize| -> io::Result<Vec<usize>> {
        let page = read_page(file, index)?;
        let words = page.as_chunks().0.iter();
        Ok(words
            .map(|word| u32::from_be_bytes(*word) as usize)
            .collect())
    };
    let mut trunk = numbers(0)?[FIRST_TRUNK_AT / 4];
    while trunk != 0 {
        // The next trunk, the number of leaves, and the leaves.
        let words = numbers(trunk - 1)?;
        assign(trunk, 8 + 4 * words[1])?;
        for leaf in words.iter().skip(2).take(words[1]) {
            assign(*leaf, 0)?;
        }
        trunk = words[0];
    }
    Ok(())
}

fn clear_pages(file: &File, mut roles: Vec<Role>) -> io::Result<()> {
    add_freelist(file, &mut roles)?;
    for (index, role) in roles.into_iter().enumerate() {
        let mut page = read_page(file, index)?;
        let has_changed = match role {
            Role::Unknown => false,
            Role::Tree => clear_tree_page(&mut page, index == 0),
            Role::Prefix(used) => page.get_mut(usize::from(used)..).is_some_and(clear),
        };
        if has_changed {
            file.write_all_at(&page, (index * PAGE_BYTES) as u64)?;
        }
    }
    Ok(())
}

/// Reads zeros beyond the end of the file, because SQLite need not write a last page that is free.
fn read_page(file: &File, index: usize) -> io::Result<Page> {
    let mut page = [0; PAGE_BYTES];
    match file.read_exact_at(&mut page, (index * PAGE_BYTES) as u64) {
        Err(error) if error.kind() != io::ErrorKind::UnexpectedEof => Err(error),
        _ => Ok(page),
    }
}
