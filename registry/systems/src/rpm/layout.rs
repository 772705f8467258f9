//! Checks of an RPM file's structure and digests. The payload is never unpacked.

use std::io::{self, Read, Seek};

use digest_io::IoWrapper;
use registry_protocol::{Error, OrInvalid, Result, Upload};
use rpm::{IndexSignatureTag, IndexTag, PackageMetadata};
use sha2::{Digest, Sha256};

const DAMAGED: &str = "the RPM file is damaged or cut short";

/// The largest header.
const MAX_HEADER_BYTES: usize = 32 << 20;

/// The most tags of a header.
const MAX_TAGS: usize = 1024;

/// The most strings of one tag, such as the names of files.
const MAX_STRINGS: usize = 500_000;

/// Returns the headers of a file whose digests are correct.
pub(super) fn read_headers(upload: &Upload) -> Result<PackageMetadata> {
    let (mut input, mut lead) = (upload.reader(), [0; 96]);
    if input.read_exact(&mut lead).is_err() || !lead.starts_with(&[0xed, 0xab, 0xee, 0xdb]) {
        return Err(Error::invalid("the file is not an RPM package"));
    }
    let size = check_header(&mut input)?;
    let padding = size.next_multiple_of(8) - size;
    input.seek_relative(padding as i64).or_invalid(DAMAGED)?;
    check_header(&mut input)?;

    input.rewind().or_invalid(DAMAGED)?;
    let package = PackageMetadata::parse(&mut input).or_invalid(DAMAGED)?;
    let digests = package.check_digests().or_invalid(DAMAGED)?;
    if digests.header_sha256.is_mismatch() || digests.header_sha1.is_mismatch() {
        return Err(Error::invalid("the header does not match its checksum"));
    }
    let start = package.get_package_segment_offsets().header;
    let stated = (package.signature).get_entry_data_as_u32(IndexSignatureTag::RPMSIGTAG_SIZE);
    if stated.is_ok_and(|size| start + u64::from(size) > upload.size()) {
        return Err(Error::invalid(DAMAGED));
    }
    if let Ok(stated) = (package.header).get_entry_data_as_string(IndexTag::RPMTAG_PAYLOADSHA256) {
        let mut hasher = IoWrapper(Sha256::new());
        io::copy(&mut input, &mut hasher).map_err(Error::internal)?;
        if !stated.eq_ignore_ascii_case(&hex::encode(hasher.0.finalize())) {
            return Err(Error::invalid("the payload does not match its checksum"));
        }
    }
    Ok(package)
}

/// Checks that the values of a header's tags lie within it and together are no larger than it,
/// because the `rpm` crate indexes and allocates by the stated numbers. Returns the header's size.
fn check_header(input: &mut impl Read) -> Result<usize> {
    let number = |bytes: &[u8], at: usize| {
        u32::from_be_bytes(std::array::from_fn(|byte| bytes[4 * at + byte])) as usize
    };
    let mut start = [0; 16];
    input.read_exact(&mut start).or_invalid(DAMAGED)?;
    let (tags, size) = (number(&start, 2), number(&start, 3));
    if tags > MAX_TAGS || size > MAX_HEADER_BYTES {
        return Err(Error::too_large("the RPM header", MAX_HEADER_BYTES as u64));
    }
    let mut bytes = vec![0; 16 * tags + size];
    input.read_exact(&mut bytes).or_invalid(DAMAGED)?;
    let ((entries, store), mut left) = (bytes.split_at(16 * tags), size);
    for entry in entries.as_chunks::<16>().0 {
        let (values, count) = (store.get(number(entry, 2)..), number(entry, 3));
        let values = values.filter(|_| count > 0).or_invalid(DAMAGED)?;
        let length = match number(entry, 1) {
            1 | 2 | 7 => Some(count),
            3 => Some(2 * count),
            4 => Some(4 * count),
            5 => Some(8 * count),
            6 | 8 | 9 if count <= MAX_STRINGS => {
                let mut ends = values.iter().enumerate().filter(|(_, byte)| **byte == 0);
                ends.nth(count - 1).map(|(end, _)| end + 1)
            }
            _ => None,
        };
        left -= (length.filter(|it| *it <= values.len().min(left))).or_invalid(DAMAGED)?;
    }
    Ok(start.len() + bytes.len())
}
