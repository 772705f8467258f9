//! Finds a text in bytes, also in Base64 and inside the compressed parts that a server writes.

use std::io::Read;
use std::path::{Path, PathBuf};

use base64::prelude::{BASE64_STANDARD, Engine};
use flate2::bufread::{GzDecoder, ZlibDecoder};
use memchr::memmem;

/// How many layers of compression are opened, as for a pack in a chunk in a table of RocksDB.
const DEPTH: u8 = 3;

/// The most bytes that one compressed part may have.
const PART_BYTES: usize = 64 << 20;

/// Returns whether `bytes` hold `text`.
pub(super) fn holds(bytes: &[u8], text: &str) -> bool {
    search(bytes, &spellings(text), DEPTH)
}

/// Returns the files below some directories that hold `text`.
pub(super) fn files_holding(directories: &[PathBuf], text: &str) -> Vec<PathBuf> {
    let entries = directories.iter().flat_map(walkdir::WalkDir::new).flatten();
    let files = entries.filter(|it| it.file_type().is_file());
    let paths = files.map(|it| it.path().to_owned());
    paths.filter(|path| file_holds(path, text)).collect()
}

fn file_holds(path: &Path, text: &str) -> bool {
    let bytes = match std::fs::read(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return false,
        bytes => bytes.unwrap(),
    };
    let is_table = path.extension().is_some_and(|it| it == "sst");
    holds(&bytes, text) || (is_table && snappy_blocks(&bytes).any(|block| holds(&block, text)))
}

/// Returns a text, and the part of its Base64 that its neighbours cannot change, at each alignment.
fn spellings(text: &str) -> Vec<String> {
    let encode = |skipped: usize| {
        let rest = &text[skipped..];
        BASE64_STANDARD.encode(&rest[..rest.len() / 3 * 3])
    };
    vec![text.to_owned(), encode(0), encode(1), encode(2)]
}

fn search(bytes: &[u8], spellings: &[String], depth: u8) -> bool {
    type Open = for<'a> fn(&'a [u8]) -> Box<dyn Read + 'a>;
    let zlib: Open = |it| Box::new(ZlibDecoder::new(it));
    let gzip: Open = |it| Box::new(GzDecoder::new(it));
    let zstd: Open = |it| Box::new(zstd::Decoder::with_buffer(it).unwrap().single_frame());
    let formats: [(&[u8], Open); 6] = [
        (b"\x28\xb5\x2f\xfd", zstd),
        (b"\x1f\x8b\x08", gzip),
        (b"\x78\x01", zlib),
        (b"\x78\x5e", zlib),
        (b"\x78\x9c", zlib),
        (b"\x78\xda", zlib),
    ];
    let is_in_part = |open: Open, start: usize| {
        let mut part = Vec::new();
        // A part that is cut off, or is none, yields what could be read.
        let _incomplete = open(&bytes[start..])
            .take(PART_BYTES as u64)
            .read_to_end(&mut part);
        !part.is_empty() && search(&part, spellings, depth - 1)
    };
    let is_compressed = |(magic, open): &(&[u8], Open)| {
        memmem::find_iter(bytes, magic).any(|start| is_in_part(*open, start))
    };
    spellings
        .iter()
        .any(|it| memmem::find(bytes, it.as_bytes()).is_some())
        || (depth > 0 && formats.iter().any(is_compressed))
}

/// Returns the compressed blocks of a table of RocksDB. They have no header, so every offset is tried.
fn snappy_blocks(table: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    (0..table.len()).filter_map(|start| snappy_block(&table[start..]))
}

/// Decodes Snappy's raw format, if the byte after it is the one with which RocksDB marks that.
fn snappy_block(mut input: &[u8]) -> Option<Vec<u8>> {
    let number = |input: &mut &[u8], width: usize| {
        let bytes = input.split_off(..width)?;
        Some(
            bytes
                .iter()
                .rev()
                .fold(0, |sum, byte| (sum << 8) | usize::from(*byte)),
        )
    };
    let digits = input.iter().take(4).position(|byte| byte & 0x80 == 0)? + 1;
    let digits = input.split_off(..digits)?.iter().rev();
    let length = digits.fold(0, |sum, byte| (sum << 7) | usize::from(byte & 0x7f));
    let mut output = Vec::new();
    while output.len() < length.min(PART_BYTES) {
        let tag = number(&mut input, 1)?;
        let (count, distance) = match (tag & 3, tag >> 2) {
            (0, size) => {
                let size = if size < 60 {
                    size
                } else {
                    number(&mut input, size - 59)?
                };
                output.extend(input.split_off(..=size)?);
                continue;
            }
            (1, rest) => ((rest & 7) + 4, ((rest >> 3) << 8) | number(&mut input, 1)?),
            (2, size) => (size + 1, number(&mut input, 2)?),
            (_, size) => (size + 1, number(&mut input, 4)?),
        };
        let start = output
            .len()
            .checked_sub(distance)
            .filter(|_| distance > 0)?;
        for index in start..start + count {
            output.push(output[index]);
        }
    }
    (length > 0 && output.len() == length && input.first() == Some(&1)).then_some(output)
}

#[test]
fn a_text_is_found_in_each_format_and_nowhere_else() {
    use std::io::Write;

    let text = "abcdabcdabcdabcd";
    let mut zlib = flate2::write::ZlibEncoder::new(b"head".to_vec(), flate2::Compression::best());
    zlib.write_all(text.repeat(20).as_bytes()).unwrap();
    let zlib = zlib.finish().unwrap();
    let zstd = |bytes: &[u8]| [b"head", &zstd::encode_all(bytes, 3).unwrap()[..], b"tail"].concat();
    let base64 = |start: &str| {
        BASE64_STANDARD
            .encode(format!("{start}{text}!"))
            .into_bytes()
    };
    let repeated = zstd(text.repeat(20).as_bytes());
    for bytes in [
        zstd(&zlib),
        zlib,
        repeated,
        base64(""),
        base64("1"),
        base64("12"),
    ] {
        assert!(memmem::find(&bytes, text.as_bytes()).is_none());
        assert!(
            holds(&bytes, text) && !holds(&bytes, "abcdabceabcdabcd"),
            "{bytes:?}"
        );
    }
    // A literal of 4 bytes, a copy of 12 from 4 back, and the block's type.
    let table = b"head\x10\x0cabcd\x2e\x04\x00\x01tail";
    assert!(snappy_blocks(table).any(|block| block == text.as_bytes()));
}
