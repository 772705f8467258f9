//! Tells the headers of a tar stream from the data of its files.
//!
//! Nothing is restored from what this parses, so a mistake costs only deduplication.

use crate::layout::{Kind, Layout};

const RECORD_BYTES: usize = 512;

/// The first bytes of a compiled Python file, which hold the time of its source.
const PYC_HEADER_BYTES: u64 = 16;

/// The bytes of an extended header in which a long name is looked for.
const EXTENSION_BYTES: usize = 8 << 10;

#[derive(Default)]
pub(crate) struct Tar {
    /// The part of the next header that has arrived.
    header: Vec<u8>,
    /// The bytes of the current entry that remain: those that are stored with its header, its data, and its padding.
    remaining: [u64; 3],
    /// The payload of the extended headers before the next file.
    extension: Vec<u8>,
    is_extension: bool,
}

impl Tar {
    /// Adds the layout of the next bytes.
    pub(crate) fn scan(&mut self, mut bytes: &[u8], layout: &mut Layout) {
        while !bytes.is_empty() {
            let part = self.remaining.iter().position(|it| *it > 0);
            let wanted = part.map_or((RECORD_BYTES - self.header.len()) as u64, |it| {
                self.remaining[it]
            });
            let taken;
            (taken, bytes) = bytes.split_at(wanted.min(bytes.len() as u64) as usize);
            let kind = match part {
                Some(1) => Kind::Contents,
                _ => Kind::Header,
            };
            layout.push(kind, taken.len());
            let Some(part) = part else {
                self.header.extend_from_slice(taken);
                if self.header.len() == RECORD_BYTES {
                    self.begin_entry();
                    self.header.clear();
                }
                continue;
            };
            self.remaining[part] -= taken.len() as u64;
            if self.is_extension && self.extension.len() + taken.len() <= EXTENSION_BYTES {
                self.extension.extend_from_slice(taken);
            }
        }
    }

    fn begin_entry(&mut self) {
        if self.header.iter().all(|byte| *byte == 0) {
            return;
        }
        let is_valid = octal(&self.header[148..156]) == Some(checksum(&self.header));
        let Some(size) = octal(&self.header[124..136]).filter(|_| is_valid) else {
            // The rest is not tar, or has a file of over 8 GiB.
            (self.remaining, self.is_extension) = ([0, u64::MAX, 0], false);
            return;
        };
        self.is_extension = b"xgLK".contains(&self.header[156]);
        let is_pyc = |text: &[u8]| {
            text.windows(5)
                .any(|it| matches!(it, b".pyc\0" | b".pyc\n"))
        };
        let with_header = if self.is_extension {
            size
        } else if is_pyc(&std::mem::take(&mut self.extension)) || is_pyc(&self.header[..101]) {
            size.min(PYC_HEADER_BYTES)
        } else {
            0
        };
        let padding = size.next_multiple_of(RECORD_BYTES as u64) - size;
        self.remaining = [with_header, size - with_header, padding];
    }
}

fn octal(field: &[u8]) -> Option<u64> {
    let digits = str::from_utf8(field).ok()?.trim_matches([' ', '\0']);
    u64::from_str_radix(digits, 8)
        .ok()
        .or(digits.is_empty().then_some(0))
}

/// Sums a header's bytes, with spaces in place of the checksum.
fn checksum(header: &[u8]) -> u64 {
    let bytes = header[..148].iter().chain(&[b' '; 8]).chain(&header[156..]);
    bytes.map(|byte| u64::from(*byte)).sum()
}
