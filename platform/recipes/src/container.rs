//! Finds the DEFLATE streams of a gzip or zip file, from front to back.
//!
//! Everything around them is stored as it is, so only its length matters.

use crate::Unsupported::{self, Malformed, Truncated};

/// The bytes that [`is_archive`] needs.
pub const SIGNATURE_BYTES: usize = 4;

const GZIP: &[u8] = b"\x1f\x8b\x08";
const ZIP_MEMBER: &[u8] = b"PK\x03\x04";
const ZIP_DIRECTORY: &[u8] = b"PK\x01\x02";

/// The longest name or comment in a gzip header, and the longest record of Zip64.
const FIELD_BYTES: usize = 64 << 10;

/// Returns whether a file begins like one that can be unpacked.
pub fn is_archive(start: &[u8]) -> bool {
    start.starts_with(GZIP) || start.starts_with(ZIP_MEMBER)
}

/// A part of a file that precedes a stream or data, or follows it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Record {
    First,
    GzipTrailer,
    Zip,
    /// The sizes after a member whose header lacks them.
    ZipDescriptor,
}

/// The next part of a file.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Next {
    Record(Record),
    /// A DEFLATE stream, and then a record.
    Stream(Record),
    /// This many bytes of a zip member that is not deflated, and then a record.
    Data(u64, Record),
    End,
}

impl Record {
    /// Returns the length of the record with which `input` begins, and what follows it.
    pub(crate) fn measure(self, input: &[u8]) -> Result<(usize, Next), Unsupported> {
        let (length, next) = match self {
            Self::First if input.starts_with(GZIP) => {
                (gzip_header(input)?, Next::Stream(Self::GzipTrailer))
            }
            Self::First | Self::Zip => zip_record(input)?,
            Self::GzipTrailer => (8, Next::End),
            Self::ZipDescriptor => (descriptor(input)?, Next::Record(Self::Zip)),
        };
        (length <= input.len())
            .then_some((length, next))
            .ok_or(Truncated)
    }
}

/// Reads a little-endian number.
fn number(input: &[u8], offset: usize, bytes: usize) -> Result<u64, Unsupported> {
    let field = input.get(offset..offset + bytes).ok_or(Truncated)?;
    Ok(field
        .iter()
        .rfold(0, |sum, byte| sum << 8 | u64::from(*byte)))
}

fn gzip_header(input: &[u8]) -> Result<usize, Unsupported> {
    let (flags, mut length) = (number(input, 3, 1)?, 10);
    if flags & 4 != 0 {
        length += 2 + number(input, length, 2)? as usize;
    }
    for _ in [8, 16].into_iter().filter(|flag| flags & flag != 0) {
        let rest = input.get(length..).ok_or(Truncated)?;
        length += match rest.iter().take(FIELD_BYTES).position(|byte| *byte == 0) {
            Some(end) => end + 1,
            None if rest.len() < FIELD_BYTES => return Err(Truncated),
            None => return Err(Malformed),
        };
    }
    Ok(length + (flags & 2) as usize)
}

fn zip_record(input: &[u8]) -> Result<(usize, Next), Unsupported> {
    let short = |offset| number(input, offset, 2).map(|it| it as usize);
    let more = Next::Record(Record::Zip);
    Ok(match input.get(..SIGNATURE_BYTES).ok_or(Truncated)? {
        ZIP_MEMBER => {
            let (flags, method, extra) = (short(6)?, short(8)?, 30 + short(26)?);
            let length = extra + short(28)?;
            let after = match flags & 8 {
                0 => Record::Zip,
                _ => Record::ZipDescriptor,
            };
            if method == 8 && flags & 1 == 0 {
                return Ok((length, Next::Stream(after)));
            }
            let size = match number(input, 18, 4)? {
                0xffff_ffff => zip64_size(input.get(extra..length).ok_or(Truncated)?),
                size => Some(size),
            };
            (length, Next::Data(size.ok_or(Malformed)?, after))
        }
        ZIP_DIRECTORY => (46 + short(28)? + short(30)? + short(32)?, more),
        b"PK\x06\x06" => match number(input, 4, 8)? {
            size if size <= FIELD_BYTES as u64 => (12 + size as usize, more),
            _ => return Err(Malformed),
        },
        b"PK\x06\x07" => (20, more),
        b"PK\x05\x06" => (22 + short(20)?, Next::End),
        _ => return Err(Malformed),
    })
}

/// Finds the compressed size among a member's extra fields.
fn zip64_size(mut fields: &[u8]) -> Option<u64> {
    while number(fields, 0, 2).ok()? != 1 {
        fields = fields.get(4 + number(fields, 2, 2).ok()? as usize..)?;
    }
    number(fields, 12, 8).ok()
}

/// A descriptor may lack its signature, and has sizes of 4 or 8 bytes. So the next record tells its length.
fn descriptor(input: &[u8]) -> Result<usize, Unsupported> {
    for length in [12, 16, 20, 24] {
        let next = input.get(length..length + SIGNATURE_BYTES);
        if matches!(next.ok_or(Truncated)?, ZIP_MEMBER | ZIP_DIRECTORY) {
            return Ok(length);
        }
    }
    Err(Malformed)
}
