//! Reads the content of compressed files and archives as a stream.
//!
//! Damaged data is no error: what comes before the damage is visited, and the rest of the file as it is.

use std::cell::Cell;
use std::io::{self, BufRead, BufReader, Cursor, Read, Seek, SeekFrom};

use registry_common::parse::decompress;

/// The bytes that are visited at once, and how many of them the next piece repeats so that no credential is cut.
const PIECE_BYTES: u64 = 8 << 20;
const OVERLAP_BYTES: usize = 8 << 10;

/// The most levels of compression and archives. A library in an image's layer has three.
const LEVELS: u32 = 5;

/// The largest directory of a zip archive, and the largest zip archive within another file. Both are held in memory.
const ZIP_BYTES: u64 = 32 << 20;

/// The first bytes of a file, by which its format is known.
const START_BYTES: u64 = 512;

/// The bytes that each member of an archive counts at least.
const MEMBER_COST: u64 = 512;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Compressed,
    Zip,
    Tar,
    /// A Debian package.
    Ar,
    Rpm,
    Plain,
}

impl Format {
    fn of(start: &[u8]) -> Self {
        match start {
            [0x1f, 0x8b, ..]
            | [0xfd, b'7', b'z', b'X', b'Z', ..]
            | [0x28, 0xb5, 0x2f, 0xfd, ..]
            | [b'B', b'Z', b'h', b'1'..=b'9', 0x31, 0x41, ..] => Self::Compressed,
            [b'P', b'K', 3, 4, ..] => Self::Zip,
            [0xed, 0xab, 0xee, 0xdb, ..] => Self::Rpm,
            _ if start.starts_with(b"!<arch>\n") => Self::Ar,
            _ if start.get(257..262) == Some(b"ustar") => Self::Tar,
            _ => Self::Plain,
        }
    }
}

/// Returns whether a file is compressed or an archive.
pub(super) fn is_packed(content: &[u8]) -> bool {
    Format::of(content) != Format::Plain
}

/// Calls `visitor` with pieces of a file's unpacked content, up to `limit` bytes, and returns their number. It blocks.
pub(super) fn visit(mut file: impl Read + Seek, limit: u64, visitor: &mut dyn FnMut(&[u8])) -> u64 {
    let left = Cell::new(limit);
    let mut unpacker = Unpacker {
        visitor,
        left: &left,
    };
    let is_zip = Format::of(&read_start(&mut file, START_BYTES)) == Format::Zip;
    if !(is_zip && unpacker.zip(&mut file, 0)) && file.rewind().is_ok() {
        unpacker.stream(&mut file, 0);
    }
    limit - left.get()
}

/// Reads up to `length` bytes, or as far as the data is intact.
fn read_start(input: &mut dyn Read, length: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    input.take(length).read_to_end(&mut bytes).ok();
    bytes
}

/// A reader that ends when a shared allowance is used up.
struct Limited<'a, R> {
    input: R,
    left: &'a Cell<u64>,
}

impl<R: Read> Read for Limited<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.input.by_ref().take(self.left.get()).read(buffer)?;
        self.left.update(|left| left.saturating_sub(count as u64));
        Ok(count)
    }
}

impl<R: Seek> Seek for Limited<'_, R> {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.input.seek(position)
    }
}

struct Unpacker<'a> {
    visitor: &'a mut dyn FnMut(&[u8]),
    /// The bytes that may still come out of decoders.
    left: &'a Cell<u64>,
}

impl Unpacker<'_> {
    fn stream(&mut self, input: &mut dyn Read, level: u32) {
        let start = read_start(input, START_BYTES);
        let format = if level < LEVELS {
            Format::of(&start)
        } else {
            Format::Plain
        };
        let mut input = BufReader::new(Cursor::new(start).chain(input));
        match format {
            Format::Compressed => self.decompress(&mut input, level),
            Format::Zip => {
                let archive = read_start(&mut input, ZIP_BYTES);
                if !self.zip(&mut Cursor::new(&archive), level) {
                    (self.visitor)(&archive);
                }
            }
            Format::Tar => self.tar(&mut input, level),
            Format::Ar => self.ar(&mut input, level),
            Format::Rpm => self.rpm(&mut input, level),
            Format::Plain => {}
        }
        self.plain(&mut input);
    }

    /// Reads what a decoder produces.
    fn decoded(&mut self, input: &mut dyn Read, level: u32) {
        let left = self.left;
        left.update(|left| left.saturating_sub(MEMBER_COST));
        self.stream(&mut Limited { input, left }, level + 1);
    }

    fn plain(&mut self, input: &mut dyn Read) {
        let (mut piece, mut repeated) = (Vec::new(), 0);
        loop {
            let is_intact = input.take(PIECE_BYTES).read_to_end(&mut piece).is_ok();
            let is_last = !is_intact || ((piece.len() - repeated) as u64) < PIECE_BYTES;
            if piece.len() > repeated {
                (self.visitor)(&piece);
            }
            if is_last {
                return;
            }
            piece.drain(..piece.len() - OVERLAP_BYTES);
            repeated = OVERLAP_BYTES;
        }
    }

    /// A layer in `zstd:chunked` has a frame for each file.
    fn decompress(&mut self, input: &mut dyn BufRead, level: u32) {
        while self.left.get() > 0 {
            let start = read_start(input, 8);
            if Format::of(&start) != Format::Compressed {
                return self.plain(&mut Cursor::new(start).chain(input));
            }
            if let Ok(mut decoder) = decompress(Cursor::new(start).chain(&mut *input)) {
                self.decoded(&mut decoder, level);
            }
        }
    }

    /// Returns whether the archive has a directory.
    fn zip(&mut self, input: &mut (impl Read + Seek), level: u32) -> bool {
        let (length, left) = (
            input.seek(SeekFrom::End(0)).unwrap_or(0),
            &Cell::new(ZIP_BYTES),
        );
        let Ok(mut archive) = zip::ZipArchive::new(Limited { input, left }) else {
            return false;
        };
        // Members can overlap, and one that unpacks to nothing uses up no allowance.
        left.set(length.saturating_mul(2));
        for index in 0..archive.len() {
            if self.left.get().min(left.get()) > 0
                && let Ok(mut member) = archive.by_index(index)
            {
                self.decoded(&mut member, level);
            }
        }
        true
    }

    fn tar(&mut self, input: &mut dyn Read, level: u32) {
        let mut archive = tar::Archive::new(input);
        // Raw entries keep long names out of memory.
        for member in archive.entries().into_iter().flat_map(|it| it.raw(true)) {
            let Ok(mut member) = member else { return };
            self.stream(&mut member, level + 1);
        }
    }

    /// After the signature, each member has a header of 60 bytes with its size, and begins at an even offset.
    fn ar(&mut self, input: &mut dyn Read, level: u32) {
        read_start(input, 8);
        let size_in = |header: Vec<u8>| {
            str::from_utf8(header.get(48..58)?)
                .ok()?
                .trim()
                .parse::<u64>()
                .ok()
        };
        while let Some(size) = size_in(read_start(input, 60)) {
            self.stream(&mut input.take(size), level + 1);
            read_start(input, size % 2);
        }
    }

    /// A lead of 96 bytes and two headers come before the payload. The first header is padded to 8 bytes.
    fn rpm(&mut self, input: &mut dyn Read, level: u32) {
        read_start(input, 96);
        for alignment in [8, 1] {
            let introduction = read_start(input, 16);
            let &[_, _, entries, data] = introduction.as_chunks::<4>().0 else {
                return;
            };
            let [entries, data] = [entries, data].map(|it| u64::from(u32::from_be_bytes(it)));
            self.plain(&mut input.take((16 * entries + data).next_multiple_of(alignment)));
        }
        self.stream(input, level + 1);
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, Write};

    use super::{OVERLAP_BYTES, PIECE_BYTES, visit};

    const SECRET: &[u8] = b"the secret that is looked for";

    fn gzip(content: &[u8]) -> Vec<u8> {
        registry_common::parse::gzip(content).unwrap()
    }

    /// A Zstandard frame with one block that is stored as it is.
    fn zstd(content: &[u8]) -> Vec<u8> {
        let block = ((content.len() as u32) << 3 | 1).to_le_bytes();
        [&[0x28, 0xb5, 0x2f, 0xfd, 0, 0x38], &block[..3], content].concat()
    }

    fn tar(content: &[u8]) -> Vec<u8> {
        let mut builder = tar::Builder::new(Vec::new());
        for member in [b"other", content] {
            let mut header = tar::Header::new_gnu();
            header.set_size(member.len() as u64);
            builder
                .append_data(&mut header, "long/".repeat(40) + "name", member)
                .unwrap();
        }
        builder.into_inner().unwrap()
    }

    fn zip(content: &[u8]) -> Vec<u8> {
        let mut writer = zip::ZipWriter::new_stream(Vec::new());
        writer
            .start_file("file", zip::write::SimpleFileOptions::default())
            .unwrap();
        writer.write_all(content).unwrap();
        writer.finish().unwrap().into_inner()
    }

    fn ar(content: &[u8]) -> Vec<u8> {
        let header = |size: usize| format!("{:48}{size:<10}`\n", "name").into_bytes();
        [
            b"!<arch>\n",
            &header(3)[..],
            b"2.0\n",
            &header(content.len()),
            content,
        ]
        .concat()
    }

    fn rpm(content: &[u8]) -> Vec<u8> {
        let header = |data: u8| [&[0; 11][..], &[1, 0, 0, 0, data], &[0; 16]].concat();
        let lead = [&[0xed, 0xab, 0xee, 0xdb][..], &[0; 92]].concat();
        [&lead[..], &header(3), &[0; 8], &header(5), &[0; 5], content].concat()
    }

    fn shows_secret(file: &[u8], limit: u64) -> bool {
        let mut is_found = false;
        visit(Cursor::new(file), limit, &mut |piece| {
            is_found |= regex::bytes::Regex::new("secret that is looked")
                .unwrap()
                .is_match(piece);
        });
        is_found
    }

    #[test]
    fn the_content_of_every_format_is_reached() {
        let packed = gzip(&SECRET.repeat(20));
        for (format, file) in [
            ("npm", gzip(&tar(&SECRET.repeat(20)))),
            ("gem", tar(&gzip(&tar(&SECRET.repeat(20))))),
            ("wheel", zip(&SECRET.repeat(20))),
            ("library in a layer", gzip(&tar(&zip(&packed)))),
            ("conda", zip(&zstd(&tar(&packed)))),
            ("zstd:chunked", [zstd(b"first"), zstd(&packed)].concat()),
            ("Debian", ar(&gzip(&tar(&packed)))),
            ("RPM", rpm(&packed)),
            ("cut off", packed[..packed.len() - 8].to_vec()),
        ] {
            assert!(shows_secret(&file, 1 << 20), "{format}");
        }
    }

    #[test]
    fn nothing_is_cut_between_two_pieces() {
        for before in [0, 10, OVERLAP_BYTES + 10] {
            let file = [&vec![b' '; PIECE_BYTES as usize - before], SECRET].concat();
            assert!(shows_secret(&file, 0), "{before}");
        }
    }

    #[test]
    fn unpacking_ends_at_its_limit() {
        let file = gzip(&[&[0; 100_000], SECRET, SECRET].concat());
        assert_eq!(visit(Cursor::new(&file), 50_000, &mut |_| {}), 50_000);
        assert!(shows_secret(&file, 200_000));
    }
}
