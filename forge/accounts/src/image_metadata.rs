//! Removes what cameras and editors record in an image, such as the place of a photo, without decoding it.
//!
//! Colour profiles and a JPEG's orientation stay. Whatever follows a fault in the structure is kept as it is.

const JPEG_START: &[u8] = b"\xff\xd8";
const PNG_START: &[u8] = b"\x89PNG\r\n\x1a\n";
const WEBP_HEADER_BYTES: usize = 12;
/// The bits of a WebP's `VP8X` chunk that announce Exif and XMP.
const WEBP_METADATA_FLAGS: u8 = 0b1100;
const ORIENTATION_TAG: usize = 0x0112;

/// Returns a JPEG, PNG or WebP image without its metadata, and anything else unchanged.
pub(crate) fn strip(image: &[u8]) -> Vec<u8> {
    if let Some(segments) = image.strip_prefix(JPEG_START) {
        strip_jpeg(segments)
    } else if let Some(chunks) = image.strip_prefix(PNG_START) {
        strip_png(chunks)
    } else if image.get(8..WEBP_HEADER_BYTES) == Some(b"WEBP".as_slice()) {
        strip_webp(&image[WEBP_HEADER_BYTES..])
    } else {
        image.to_vec()
    }
}

/// Reads an unsigned number of `width` bytes, at most four.
fn number(bytes: &[u8], offset: usize, width: usize, is_big_endian: bool) -> Option<usize> {
    let digits = bytes.get(offset..offset.checked_add(width)?)?.iter();
    let append = |value: usize, digit: &u8| (value << 8) | usize::from(*digit);
    Some(match is_big_endian {
        true => digits.fold(0, append),
        false => digits.rfold(0, append),
    })
}

fn strip_png(mut rest: &[u8]) -> Vec<u8> {
    let mut kept = PNG_START.to_vec();
    while let Some(length) = number(rest, 0, 4, true)
        && let Some((chunk, next)) = rest.split_at_checked(length.saturating_add(12))
    {
        if !matches!(
            &chunk[4..8],
            b"eXIf" | b"tEXt" | b"zTXt" | b"iTXt" | b"tIME"
        ) {
            kept.extend(chunk);
        }
        rest = next;
    }
    kept.extend(rest);
    kept
}

fn strip_webp(mut rest: &[u8]) -> Vec<u8> {
    let mut kept = b"RIFF\0\0\0\0WEBP".to_vec();
    while let Some(length) = number(rest, 4, 4, false)
        && let Some((chunk, next)) = rest.split_at_checked(length.saturating_add(8 + length % 2))
    {
        let start = kept.len();
        if !matches!(&chunk[..4], b"EXIF" | b"XMP ") {
            kept.extend(chunk);
        }
        if chunk.starts_with(b"VP8X") && length > 0 {
            kept[start + 8] &= !WEBP_METADATA_FLAGS;
        }
        rest = next;
    }
    kept.extend(rest);
    let size = (kept.len() - 8) as u32;
    kept[4..8].copy_from_slice(&size.to_le_bytes());
    kept
}

fn strip_jpeg(mut rest: &[u8]) -> Vec<u8> {
    let mut kept = JPEG_START.to_vec();
    loop {
        // Compressed data, its restart markers and fill bytes lie between the segments.
        let is_marker = |pair: &[u8]| pair[0] == 0xff && !matches!(pair[1], 0 | 0xd0..=0xd7 | 0xff);
        let Some(start) = rest.windows(2).position(is_marker) else {
            break;
        };
        let (data, marked) = rest.split_at(start);
        kept.extend(data);
        rest = marked;
        // Phones append further images, with metadata of their own, after the end marker.
        if rest[1] == 0xd9 {
            rest = &rest[..2];
            break;
        }
        let length = number(rest, 2, 2, true).filter(|length| *length >= 2);
        let Some((segment, next)) = length.and_then(|it| rest.split_at_checked(it + 2)) else {
            break;
        };
        let content = &segment[4..];
        match segment[1] {
            0xe1 => kept.extend(orientation_segment(content).unwrap_or_default()),
            0xe2 if !content.starts_with(b"ICC_PROFILE") => {}
            // Of the other application segments, only JFIF's and Adobe's affect the picture.
            0xe3..=0xed | 0xef | 0xfe => {}
            _ => kept.extend(segment),
        }
        rest = next;
    }
    kept.extend(rest);
    kept
}

/// Returns an Exif segment that has only the orientation of this one.
fn orientation_segment(content: &[u8]) -> Option<Vec<u8>> {
    let tiff = content.strip_prefix(b"Exif\0\0")?;
    let read = |offset, width| number(tiff, offset, width, tiff.starts_with(b"MM"));
    let directory = read(4, 4)?;
    let entry = (0..read(directory, 2)?)
        .map(|index| directory + 2 + 12 * index)
        .find(|entry| read(*entry, 2) == Some(ORIENTATION_TAG))?;
    let orientation = u8::try_from(read(entry + 8, 2)?).ok()?;
    let mut segment =
        b"\xff\xe1\0\x22Exif\0\0MM\0\x2a\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0".to_vec();
    segment.extend([orientation, 0, 0, 0, 0, 0, 0]);
    Some(segment)
}
