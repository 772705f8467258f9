//! Generated files. The golden archives hold [`text`], so its output never changes.

use std::io::{Cursor, Write};

use flate2::{Compression, GzBuilder};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

fn numbers(seed: u64) -> impl FnMut() -> usize {
    let mut state = seed;
    move || {
        state =
            (state.wrapping_mul(6_364_136_223_846_793_005)).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) as usize
    }
}

pub(crate) fn noise(seed: u64, length: usize) -> Vec<u8> {
    let mut next = numbers(seed);
    (0..length).map(|_| next() as u8).collect()
}

/// Returns words, with runs and with repetitions of all lengths and distances.
pub(crate) fn text(seed: u64, length: usize) -> Vec<u8> {
    let (mut next, mut bytes) = (numbers(seed), b"start ".to_vec());
    while bytes.len() < length {
        match next() % 64 {
            0 => bytes.resize(bytes.len() + next() % 600, b' '),
            1..8 => {
                let from = bytes.len() - 1 - next() % bytes.len().min(40_000);
                let count = next() % (2 << (next() % 9));
                bytes.extend_from_within(from..bytes.len().min(from + count));
            }
            _ => {
                let word = next() % (2 << (next() % 10));
                bytes.extend(
                    noise(word as u64, 2 + word % 7)
                        .iter()
                        .map(|it| b'a' + it % 16),
                );
                bytes.push(b' ');
            }
        }
    }
    bytes.truncate(length);
    bytes
}

/// Compresses pieces, with a flush between them.
pub(crate) fn gzip(level: u32, pieces: &[impl AsRef<[u8]>]) -> Vec<u8> {
    let builder = GzBuilder::new()
        .filename("name")
        .comment("note")
        .extra([1, 2, 0, 0]);
    let mut encoder = builder.write(Vec::new(), Compression::new(level));
    for (index, piece) in pieces.iter().enumerate() {
        if index > 0 {
            encoder.flush().unwrap();
        }
        encoder.write_all(piece.as_ref()).unwrap();
    }
    encoder.finish().unwrap()
}

pub(crate) fn tar(time: u64, files: &[(String, Vec<u8>)]) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    for (name, data) in files {
        let mut header = tar::Header::new_gnu();
        header.set_mtime(time);
        header.set_size(data.len() as u64);
        archive.append_data(&mut header, name, &data[..]).unwrap();
    }
    archive.into_inner().unwrap()
}

/// Every third member is stored. In a stream, all are deflated and their sizes follow them.
pub(crate) fn zip(is_stream: bool, is_large: bool, members: &[Vec<u8>]) -> Vec<u8> {
    fn fill<W: Write + std::io::Seek>(
        mut zip: ZipWriter<W>,
        stores: bool,
        is_large: bool,
        members: &[Vec<u8>],
    ) -> W {
        for (index, data) in members.iter().enumerate() {
            let method = match stores && index % 3 == 2 {
                true => CompressionMethod::Stored,
                false => CompressionMethod::Deflated,
            };
            let options = SimpleFileOptions::default().compression_method(method);
            zip.start_file(format!("file{index}"), options.large_file(is_large))
                .unwrap();
            zip.write_all(data).unwrap();
        }
        zip.finish().unwrap()
    }
    match is_stream {
        true => fill(ZipWriter::new_stream(Vec::new()), false, is_large, members).into_inner(),
        false => fill(
            ZipWriter::new(Cursor::new(Vec::new())),
            true,
            is_large,
            members,
        )
        .into_inner(),
    }
}
