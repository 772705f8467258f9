//! Decodes text in any common encoding for display.

use std::borrow::Cow;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, ISO_2022_JP, UTF_8, UTF_16BE, UTF_16LE};

/// The number of leading bytes in which a NUL marks content as binary, as in git.
const SNIFFED_BYTES: usize = 8000;

/// The most bytes from which a legacy encoding is guessed.
const GUESSED_BYTES: usize = 64 << 10;

/// Decoded text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decoded<'a> {
    /// The text, without a byte order mark.
    pub text: Cow<'a, str>,
    /// The name of the encoding, such as `UTF-8` or `Shift_JIS`.
    pub encoding: &'static str,
}

/// Decodes a file. Returns `None` if it is binary.
pub fn decode(bytes: &[u8]) -> Option<Decoded<'_>> {
    if let Some(decoded) = decode_utf32(bytes) {
        return Some(decoded);
    }
    let head = &bytes[..bytes.len().min(SNIFFED_BYTES)];
    let encoding = match Encoding::for_bom(bytes) {
        Some((encoding, _)) => encoding,
        None if head.contains(&0) => return decode_unmarked_utf16(bytes),
        None => guess(bytes),
    };
    let (text, _) = encoding.decode_with_bom_removal(bytes);
    let is_binary = text.bytes().take(SNIFFED_BYTES).any(|byte| byte == 0);
    (!is_binary).then(|| Decoded {
        text,
        encoding: encoding.name(),
    })
}

/// Encodes text in an encoding that [`decode`] names. Returns `None` if that lacks a character.
pub fn encode(text: &str, encoding: &str) -> Option<Vec<u8>> {
    let code_points = text.chars().map(u32::from);
    match encoding {
        "UTF-16LE" => Some(text.encode_utf16().flat_map(u16::to_le_bytes).collect()),
        "UTF-16BE" => Some(text.encode_utf16().flat_map(u16::to_be_bytes).collect()),
        "UTF-32LE" => Some(code_points.flat_map(u32::to_le_bytes).collect()),
        "UTF-32BE" => Some(code_points.flat_map(u32::to_be_bytes).collect()),
        _ => {
            let (bytes, _, is_lossy) = Encoding::for_label(encoding.as_bytes())?.encode(text);
            (!is_lossy).then(|| bytes.into_owned())
        }
    }
}

/// Decodes a name, message or line, guessing the encoding if it is not UTF-8.
pub fn decode_lossy(bytes: &[u8]) -> Cow<'_, str> {
    guess(bytes).decode_with_bom_removal(bytes).0
}

/// Decodes a part of a commit by the commit's `encoding` header. Guesses the encoding if the header
/// is missing, unknown or wrong.
pub fn decode_labelled<'a>(bytes: &'a [u8], label: Option<&[u8]>) -> Cow<'a, str> {
    label
        .and_then(Encoding::for_label_no_replacement)
        // A commit cannot be in UTF-16; this maps it to UTF-8.
        .map(Encoding::output_encoding)
        .and_then(|encoding| encoding.decode_without_bom_handling_and_without_replacement(bytes))
        .unwrap_or_else(|| decode_lossy(bytes))
}

fn guess(bytes: &[u8]) -> &'static Encoding {
    let valid = Encoding::utf8_valid_up_to(bytes);
    if valid == bytes.len() {
        let is_jis = bytes.contains(&0x1b)
            && bytes.is_ascii()
            && bytes.windows(3).any(|escape| escape == b"\x1b$B");
        return if is_jis { ISO_2022_JP } else { UTF_8 };
    }
    if is_damaged_utf8(bytes) {
        return UTF_8;
    }
    // Leading ASCII says nothing about the encoding.
    let start = Encoding::ascii_valid_up_to(bytes).saturating_sub(16);
    let sample = &bytes[start..bytes.len().min(start + GUESSED_BYTES)];
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(sample, start + sample.len() == bytes.len());
    detector.guess(None, Utf8Detection::Deny)
}

/// Returns whether valid multi-byte characters far outnumber the invalid sequences.
fn is_damaged_utf8(bytes: &[u8]) -> bool {
    let (mut valid, mut invalid) = (0, 0);
    for chunk in bytes.utf8_chunks() {
        valid += chunk.valid().bytes().filter(|byte| *byte >= 0xc0).count();
        invalid += usize::from(!chunk.invalid().is_empty());
    }
    valid > 3 * invalid
}

/// Recognises UTF-16 by the zero bytes of its ASCII characters.
fn decode_unmarked_utf16(bytes: &[u8]) -> Option<Decoded<'_>> {
    let zeros = |offset: usize| {
        let alternate = bytes.iter().take(SNIFFED_BYTES).skip(offset).step_by(2);
        alternate.filter(|byte| **byte == 0).count()
    };
    let encoding = if zeros(1) >= zeros(0) {
        UTF_16LE
    } else {
        UTF_16BE
    };
    let text = encoding.decode_without_bom_handling_and_without_replacement(bytes)?;
    let is_implausible = |character: char| match character {
        '\t' | '\n' | '\r' | '\x0c' | '\x1b' => false,
        '\u{e000}'..='\u{f8ff}' | '\u{fffe}' | '\u{ffff}' => true,
        _ => character.is_control(),
    };
    let is_text = !text.contains(is_implausible) && (text.is_ascii() || text.contains([' ', '\n']));
    is_text.then(|| Decoded {
        text,
        encoding: encoding.name(),
    })
}

fn decode_utf32(bytes: &[u8]) -> Option<Decoded<'_>> {
    let (units, []) = bytes.as_chunks::<4>() else {
        return None;
    };
    let (read, encoding): (fn([u8; 4]) -> u32, _) = match units.first()? {
        [0xff, 0xfe, 0, 0] => (u32::from_le_bytes, "UTF-32LE"),
        [0, 0, 0xfe, 0xff] => (u32::from_be_bytes, "UTF-32BE"),
        _ => return None,
    };
    let character = |unit: &[u8; 4]| char::from_u32(read(*unit)).filter(|found| *found != '\0');
    let text: Option<String> = units[1..].iter().map(character).collect();
    Some(Decoded {
        text: text?.into(),
        encoding,
    })
}
