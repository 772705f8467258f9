//! Keeps embedded images out of Markdown and HTML while these are rendered, so that they count
//! against no limit on text.
//!
//! Only the Base64 data of a URL is replaced with a marker. The sanitiser still sees the media type,
//! and the data that comes back has no character with a meaning in HTML.

use std::collections::BTreeMap;

use percent_encoding::percent_decode_str;

const BASE64: &str = ";base64,";

/// A marker is this, an index and a slash.
const MARKER: &str = ";base64,Embedded";

const ATTACHMENT: &str = "attachment:";

/// The longest name of an attachment, in bytes.
const MAX_NAME_BYTES: usize = 255;

pub(crate) fn is_base64(byte: u8) -> bool {
    matches!(byte, b'A'..=b'Z' | b'a'..=b'z' | b'0'..=b'9' | b'+' | b'/' | b'=')
}

#[derive(Default)]
pub(crate) struct Embedded<'a> {
    data: Vec<&'a str>,
}

impl<'a> Embedded<'a> {
    /// Returns a text with markers for its `data:` URLs and its references to attachments.
    pub(crate) fn lift(
        &mut self,
        text: &'a str,
        attachments: &'a BTreeMap<String, String>,
    ) -> String {
        // An attachment is read once, however often it is used. Its address identifies it.
        let (mut lifted, mut known) = (String::new(), BTreeMap::new());
        for (index, mut piece) in text.split(ATTACHMENT).enumerate() {
            if index > 0 {
                let (length, url) = find_attachment(piece, attachments).unwrap_or((0, ATTACHMENT));
                let marked: &String = known.entry(url.as_ptr()).or_insert_with(|| {
                    let mut marked = String::new();
                    self.lift_urls(url, &mut marked);
                    marked
                });
                lifted.push_str(marked);
                piece = &piece[length..];
            }
            self.lift_urls(piece, &mut lifted);
        }
        lifted
    }

    fn lift_urls(&mut self, text: &'a str, lifted: &mut String) {
        let mut pieces = text.split(BASE64);
        lifted.extend(pieces.next());
        for piece in pieces {
            let length = piece.bytes().position(|byte| !is_base64(byte));
            let (data, rest) = piece.split_at(length.unwrap_or(piece.len()));
            lifted.extend([MARKER, &self.data.len().to_string(), "/", rest]);
            self.data.push(data);
        }
    }

    /// Puts the data back, as long as it fits into `room`.
    pub(crate) fn restore(&self, html: &str, room: usize) -> String {
        let mut pieces = html.split(MARKER);
        let mut restored = String::from_iter(pieces.next());
        for piece in pieces {
            let found = piece.split_once('/').and_then(|(index, rest)| {
                Some((*self.data.get(index.parse::<usize>().ok()?)?, rest))
            });
            match found.filter(|(data, _)| restored.len() + data.len() <= room) {
                Some((data, rest)) => restored.extend([BASE64, data, rest]),
                None => restored.extend([MARKER, piece]),
            }
        }
        restored
    }
}

/// Returns the length of the name that begins a text, and the attachment's URL. A name may contain
/// spaces and parentheses, so each possible end is tried.
fn find_attachment<'a>(
    text: &str,
    attachments: &'a BTreeMap<String, String>,
) -> Option<(usize, &'a str)> {
    let text = &text[..text.floor_char_boundary(MAX_NAME_BYTES)];
    let ends = text.match_indices([')', '"', '\'', '>', ' ', '\n']);
    ends.map(|(at, _)| at).chain([text.len()]).find_map(|end| {
        let decoded = || percent_decode_str(&text[..end]).decode_utf8_lossy();
        let url = attachments.get(&text[..end]);
        Some((end, url.or_else(|| attachments.get(&*decoded()))?.as_str()))
    })
}
