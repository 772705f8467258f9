//! Archives and forms for tests, valid or not.

use std::io::{Cursor, Read, Write};

use flate2::Compression;
use flate2::write::GzEncoder;
use platform_testkit::Request;
use tar::{EntryType, Header};

fn header(path: &str, kind: EntryType, size: u64) -> Header {
    let mut header = Header::new_gnu();
    // Unlike `set_path`, this accepts `..` and absolute paths.
    header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
    header.set_entry_type(kind);
    header.set_mode(0o644);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(1_700_000_000);
    header.set_size(size);
    header.set_cksum();
    header
}

/// Builds a tar archive. An entry named `path -> target` is a symbolic link.
pub fn tar(entries: &[(&str, &[u8])]) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    for (path, content) in entries {
        let header = match path.split_once(" -> ") {
            Some((path, target)) => {
                let mut header = header(path, EntryType::Symlink, 0);
                header.set_link_name_literal(target).unwrap();
                header.set_cksum();
                header
            }
            None => header(path, EntryType::Regular, content.len() as u64),
        };
        builder.append(&header, *content).unwrap();
    }
    builder.into_inner().unwrap()
}

pub fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

pub fn gunzip(bytes: &[u8]) -> Vec<u8> {
    let mut output = Vec::new();
    flate2::read::MultiGzDecoder::new(bytes)
        .read_to_end(&mut output)
        .unwrap();
    output
}

/// Builds a gzipped tar archive, as [`tar`] does.
pub fn tar_gz(entries: &[(&str, &[u8])]) -> Vec<u8> {
    gzip(&tar(entries))
}

/// Builds a gzipped tar archive of about 1 MB whose one file has 1 GiB.
pub fn tar_gz_bomb(path: &str) -> Vec<u8> {
    let start = gzip(header(path, EntryType::Regular, 1 << 30).as_bytes());
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(&vec![0; 1 << 20]).unwrap();
    [start, encoder.finish().unwrap().repeat(1025)].concat()
}

/// Builds a zip archive. An entry named `path -> target` is a symbolic link.
pub fn zip(entries: &[(&str, &[u8])]) -> Vec<u8> {
    let (mut writer, options) = (
        zip::ZipWriter::new(Cursor::new(Vec::new())),
        zip::write::SimpleFileOptions::DEFAULT,
    );
    for (path, content) in entries {
        match path.split_once(" -> ") {
            Some((path, target)) => writer.add_symlink(path, target, options).unwrap(),
            None => {
                writer.start_file(*path, options).unwrap();
                writer.write_all(content).unwrap();
            }
        }
    }
    writer.finish().unwrap().into_inner()
}

/// Builds a small zip archive whose one file claims to have 2 GiB.
pub fn zip_bomb(path: &str) -> Vec<u8> {
    let mut bytes = zip(&[(path, &[0; 4096])]);
    let directory = bytes
        .windows(4)
        .rposition(|it| it == b"PK\x01\x02")
        .unwrap();
    for at in [22, directory + 24] {
        bytes[at..at + 4].copy_from_slice(&(1_u32 << 31).to_le_bytes());
    }
    bytes
}

/// Gives a request a multipart body of fields, and of files as field name, file name and content.
pub fn multipart(
    request: Request,
    fields: &[(&str, &str)],
    files: &[(&str, &str, &[u8])],
) -> Request {
    const START: &str = "--test-boundary\r\nContent-Disposition: form-data; name=";
    let mut body = Vec::new();
    for (name, value) in fields {
        body.extend(format!("{START}\"{name}\"\r\n\r\n{value}\r\n").bytes());
    }
    for (name, file_name, content) in files {
        body.extend(format!("{START}\"{name}\"; filename=\"{file_name}\"\r\n\r\n").bytes());
        body.extend([content, &b"\r\n"[..]].concat());
    }
    body.extend(b"--test-boundary--\r\n");
    request.body("multipart/form-data; boundary=test-boundary", body)
}
