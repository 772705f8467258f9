//! One batch in a file.
//!
//! ```text
//! 4  the first half of the file's salt
//! 4  number of the file
//! 4  bytes of the changes
//! 4  bytes of the file that were synced when this was written
//! 4  CRC-32 of the three numbers and the changes, begun with the other half
//!    the changes, each: kind (1), family, key, and a value or the end of a range;
//!    a family after its length as one byte, the others after theirs as four
//! ```
//!
//! All numbers are little-endian. The salt and the number, which are in the file's name, tell a record
//! from what was there when the file had another. What was synced tells damage from a crash: no crash takes what a
//! later record calls synced.

use std::io;

use bytes::Bytes;

use super::files::Label;
use crate::Operation;

/// Bytes before the changes.
pub(super) const HEAD_BYTES: usize = 20;
/// Memory that a draft keeps for the next record.
const KEPT_BYTES: usize = 1 << 20;

/// What a change does. Written to disk: the numbers never change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(super) enum Kind {
    Put = 1,
    Delete = 2,
    DeleteRange = 3,
}

/// A change as it stands in a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Change<'a> {
    pub(super) kind: Kind,
    /// The name of its family.
    pub(super) family: &'a str,
    pub(super) key: &'a [u8],
    /// The value, or the first key that stays.
    pub(super) value: &'a [u8],
    /// Where the value begins, counted from the start of the record.
    pub(super) value_at: usize,
}

/// A record that is being made. Its memory is used again for the next.
#[derive(Debug, Default)]
pub(super) struct Draft {
    bytes: Vec<u8>,
}

impl Draft {
    /// Begins with no change.
    pub(super) fn clear(&mut self) {
        self.bytes.clear();
        self.bytes.shrink_to(KEPT_BYTES);
        self.bytes.resize(HEAD_BYTES, 0);
    }

    pub(super) fn push(&mut self, operation: &Operation) -> io::Result<()> {
        let (kind, key, value) = match operation {
            Operation::Put { key, value, .. } => (Kind::Put, key, value),
            Operation::Delete { key, .. } => (Kind::Delete, key, &Bytes::new()),
            Operation::DeleteRange { from, to, .. } => (Kind::DeleteRange, from, to),
        };
        self.push_parts(kind, operation.family().name(), key, value)
    }

    pub(super) fn push_parts(
        &mut self,
        kind: Kind,
        family: &str,
        key: &[u8],
        value: &[u8],
    ) -> io::Result<()> {
        let length = u8::try_from(family.len()).map_err(too_large)?;
        self.bytes.extend([kind as u8, length]);
        self.bytes.extend(family.as_bytes());
        for part in [key, value] {
            let length = u32::try_from(part.len()).map_err(too_large)?;
            self.bytes.extend(length.to_le_bytes());
            self.bytes.extend(part);
        }
        Ok(())
    }

    /// Whether it has no change yet.
    pub(super) fn is_empty(&self) -> bool {
        self.bytes.len() == HEAD_BYTES
    }

    /// Bytes of the record, with its head.
    pub(super) fn len(&self) -> u64 {
        self.bytes.len() as u64
    }

    /// The record, complete for a place in a file of which `synced` bytes are synced.
    pub(super) fn finish(&mut self, label: Label, synced: u64) -> io::Result<Record<'_>> {
        let length = u32::try_from(self.bytes.len() - HEAD_BYTES).map_err(too_large)?;
        let synced = u32::try_from(synced).map_err(too_large)?;
        self.bytes[..4].copy_from_slice(&halves(label).0.to_le_bytes());
        self.bytes[4..8].copy_from_slice(&label.number.to_le_bytes());
        self.bytes[8..12].copy_from_slice(&length.to_le_bytes());
        self.bytes[12..16].copy_from_slice(&synced.to_le_bytes());
        let checksum = checksum(&self.bytes, label);
        self.bytes[16..20].copy_from_slice(&checksum.to_le_bytes());
        Ok(Record { bytes: &self.bytes })
    }
}

fn too_large(_: std::num::TryFromIntError) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, "the batch is too large")
}

/// The halves of a file's salt.
fn halves(label: Label) -> (u32, u32) {
    let [a, b, c, d, other @ ..] = label.salt.to_le_bytes();
    (u32::from_le_bytes([a, b, c, d]), u32::from_le_bytes(other))
}

/// Of a whole record, without the place for the checksum itself.
fn checksum(record: &[u8], label: Label) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(halves(label).1);
    hasher.update(&record[4..16]);
    hasher.update(&record[HEAD_BYTES..]);
    hasher.finalize()
}

/// A record that is as it was written.
#[derive(Clone, Copy, Debug)]
pub(super) struct Record<'a> {
    bytes: &'a [u8],
}

impl<'a> Record<'a> {
    /// The record of that file with which `bytes` begin, if they do.
    pub(super) fn read(bytes: &'a [u8], label: Label) -> Option<Self> {
        let length = Self::length(bytes, label)?;
        let bytes = bytes.get(..length)?;
        (word(bytes, 16) == Some(checksum(bytes, label))).then_some(Self { bytes })
    }

    /// How long the record is that begins with this head, if it is one of that file.
    pub(super) fn length(head: &[u8], label: Label) -> Option<usize> {
        let is_head = word(head, 0)? == halves(label).0 && word(head, 4)? == label.number;
        let changes = usize::try_from(word(head, 8)?).ok()?;
        is_head.then_some(HEAD_BYTES.checked_add(changes)?)
    }

    /// Whether a record of that file somewhere in `bytes` says that more than `synced` bytes of the
    /// file were synced when it was written.
    pub(super) fn any_synced_more(bytes: &[u8], label: Label, synced: usize) -> bool {
        let first = halves(label).0.to_le_bytes();
        let windows = bytes.windows(first.len()).enumerate();
        let starts = windows.filter(|(_, window)| *window == first);
        let mut records = starts.filter_map(|(start, _)| Record::read(&bytes[start..], label));
        records.any(|record| word(record.bytes, 12).is_some_and(|word| word as usize > synced))
    }

    /// The whole record.
    pub(super) fn bytes(self) -> &'a [u8] {
        self.bytes
    }

    /// The changes, in order; nothing in the place of one that this version does not know.
    pub(super) fn changes(self) -> impl Iterator<Item = Option<Change<'a>>> {
        let mut at = HEAD_BYTES;
        std::iter::from_fn(move || {
            if at >= self.bytes.len() {
                return None;
            }
            let change = change(self.bytes, &mut at);
            if change.is_none() {
                at = self.bytes.len();
            }
            Some(change)
        })
    }
}

fn word(bytes: &[u8], at: usize) -> Option<u32> {
    let word = bytes.get(at..at + 4)?.try_into().ok()?;
    Some(u32::from_le_bytes(word))
}

/// Reads the change at `at`, which is then after it.
fn change<'a>(bytes: &'a [u8], at: &mut usize) -> Option<Change<'a>> {
    let mut take = |length: usize| {
        let part = bytes.get(*at..at.checked_add(length)?)?;
        *at += length;
        Some(part)
    };
    let kind = match take(1)?[0] {
        1 => Kind::Put,
        2 => Kind::Delete,
        3 => Kind::DeleteRange,
        _ => return None,
    };
    let length = take(1)?[0];
    let family = std::str::from_utf8(take(length.into())?).ok()?;
    let length = word(take(4)?, 0)?;
    let key = take(length as usize)?;
    let length = word(take(4)?, 0)?;
    let value = take(length as usize)?;
    Some(Change {
        kind,
        family,
        key,
        value,
        value_at: *at - value.len(),
    })
}
