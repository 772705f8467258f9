//! rpm's SQLite database, whose rows are package headers.

use std::collections::HashMap;
use std::io;

use rusqlite::config::DbConfig;
use rusqlite::limits::Limit;
use rusqlite::{Connection, MAIN_DB};

use crate::layers::ensure;
use crate::limits::{ENTRIES, TEXT_BYTES, TEXT_CHARS};
use crate::packages::{Contents, path_hash};

const NAME: u32 = 1000;
const VERSION: u32 = 1001;
const RELEASE: u32 = 1002;
const EPOCH: u32 = 1003;
const LICENSE: u32 = 1014;
const SOURCE_RPM: u32 = 1044;
const DIRECTORY_INDEXES: u32 = 1116;
const BASE_NAMES: u32 = 1117;
const DIRECTORY_NAMES: u32 = 1118;

/// The steps of SQLite's virtual machine after which a query is stopped.
const MAX_STEPS: i32 = 1_000_000;

/// Returns the headers. The file is untrusted: it is opened in memory and read-only, and views are off.
fn headers(mut file: Vec<u8>) -> rusqlite::Result<Vec<Vec<u8>>> {
    // SQLite cannot open a database in memory that is marked as having a write-ahead log.
    file.iter_mut().skip(18).take(2).for_each(|byte| *byte = 1);
    let mut connection = Connection::open_in_memory()?;
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_DEFENSIVE, true)?;
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_VIEW, false)?;
    connection.set_limit(Limit::SQLITE_LIMIT_LENGTH, TEXT_BYTES as i32)?;
    connection.execute_batch("PRAGMA trusted_schema = OFF; PRAGMA cell_size_check = ON")?;
    connection.progress_handler(MAX_STEPS, Some(|| true));
    connection.deserialize_read_exact(MAIN_DB, &file[..], file.len(), true)?;
    // Generated columns, virtual tables and shared pages could yield more than the file holds.
    let plain = "SELECT 1 FROM pragma_table_list t, pragma_table_xinfo('Packages') c \
                 WHERE t.name = 'Packages' AND t.type = 'table' AND c.name = 'blob' AND c.hidden = 0";
    connection.query_row(plain, [], |_| Ok(()))?;
    let (mut query, mut left) = (connection.prepare("SELECT blob FROM Packages")?, file.len());
    let rows = query.query_map([], |row| {
        let header: Vec<u8> = row.get(0)?;
        left = (left.checked_sub(header.len())).ok_or(rusqlite::Error::InvalidQuery)?;
        Ok(header)
    });
    rows?.collect()
}

fn numbers(bytes: &[u8]) -> impl Iterator<Item = u32> {
    bytes.as_chunks().0.iter().map(|it| u32::from_be_bytes(*it))
}

/// Returns the data of a header from a tag's offset on, and the number of its values.
fn find(header: &[u8], tag: u32) -> Option<(&[u8], usize)> {
    let entries = numbers(header).next()? as usize;
    let (index, data) = header
        .get(8..)?
        .split_at_checked(entries.checked_mul(16)?)?;
    let entry = index
        .as_chunks::<16>()
        .0
        .iter()
        .find(|it| it[..4] == tag.to_be_bytes())?;
    let mut place = numbers(&entry[8..]).map(|it| it as usize);
    Some((data.get(place.next()?..)?, place.next()?))
}

fn strings(header: &[u8], tag: u32) -> impl Iterator<Item = &str> {
    let (data, count) = find(header, tag).unwrap_or_default();
    let values = data.split(|byte| *byte == 0).take(count);
    values.map(|it| str::from_utf8(&it[..it.len().min(TEXT_CHARS)]).unwrap_or_default())
}

/// Reads the packages of a database, and the files that they own.
pub(crate) fn read(file: Vec<u8>, contents: &mut Contents) -> io::Result<()> {
    let headers = headers(file).map_err(|_| io::Error::other("it is not an rpm database"))?;
    let text = |header, tag| strings(header, tag).next().unwrap_or_default();
    let epoch = |header| find(header, EPOCH).and_then(|it| numbers(it.0).next());
    // A source package's epoch is not recorded, and some of its packages have a lower one.
    let mut epochs = HashMap::new();
    for header in &headers {
        let highest = epochs.entry(text(header, SOURCE_RPM)).or_default();
        *highest = epoch(header).max(*highest);
    }
    let label = |epoch: Option<u32>, version: &str, release: &str| match epoch {
        None | Some(0) => format!("{version}-{release}"),
        Some(epoch) => format!("{epoch}:{version}-{release}"),
    };
    for header in headers.iter().filter(|it| text(it, NAME) != "gpg-pubkey") {
        let own = label(epoch(header), text(header, VERSION), text(header, RELEASE));
        let file = text(header, SOURCE_RPM);
        let (name, version) =
            match Vec::from_iter(file.trim_end_matches(".src.rpm").rsplitn(3, '-'))[..] {
                [release, version, name] => (name, label(epochs[file], version, release)),
                _ => ("", String::new()),
            };
        contents.add("rpm", [text(header, NAME), &own], [name, &version])?;
        contents.set_license(text(header, NAME), text(header, LICENSE));
        let directories = Vec::from_iter(strings(header, DIRECTORY_NAMES).take(ENTRIES));
        let indexes = numbers(find(header, DIRECTORY_INDEXES).unwrap_or_default().0);
        for (index, name) in indexes.zip(strings(header, BASE_NAMES)) {
            let directory = directories.get(index as usize).unwrap_or(&"");
            (contents.owned).push(path_hash(&format!("{directory}{name}")));
        }
        ensure(contents.owned.len() <= ENTRIES, "it lists too many files")?;
    }
    Ok(())
}
