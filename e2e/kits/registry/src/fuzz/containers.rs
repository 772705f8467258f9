//! Changes a file inside archives and forms, and repairs the lengths and checksums around it.

use std::io::{Cursor, Read};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use runtime::SeededRandom;
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::mutate::{below, edit};
use crate::harness::archive::{gzip, zip};

/// The most bytes that are unpacked, so that the tests' own bombs stay packed.
const MAX_BYTES: u64 = 1 << 20;

type Container = fn(&[u8], &SeededRandom) -> Option<Vec<u8>>;

/// Changes one file inside `bytes`, or sometimes their outermost layer.
pub(super) fn mutate(bytes: &[u8], random: &SeededRandom) -> Vec<u8> {
    let containers: [Container; 7] = [in_gzip, in_tar, in_zip, in_ar, in_form, in_frames, in_npm];
    let inside = || containers.iter().find_map(|open| open(bytes, random));
    let inside = (below(random, 10) > 0).then(inside).flatten();
    inside.unwrap_or_else(|| edit(bytes, random))
}

/// Replaces one of the parts by a mutation, and returns its position.
fn mutate_one<T>(parts: &mut [(T, Vec<u8>)], random: &SeededRandom) -> Option<usize> {
    let at = below(random, parts.len());
    let (_, content) = parts.get_mut(at)?;
    *content = mutate(content, random);
    Some(at)
}

fn read(reader: impl Read) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    let length = reader.take(MAX_BYTES).read_to_end(&mut bytes).ok()?;
    (length < MAX_BYTES as usize).then_some(bytes)
}

/// Other members keep their bytes, since Alpine's packages hash them.
fn in_gzip(mut rest: &[u8], random: &SeededRandom) -> Option<Vec<u8>> {
    let mut members = Vec::new();
    while !rest.is_empty() {
        let start = rest;
        let content = read(flate2::bufread::GzDecoder::new(&mut rest))?;
        members.push((start[..start.len() - rest.len()].to_vec(), content));
    }
    let at = mutate_one(&mut members, random)?;
    members[at].0 = gzip(&members[at].1);
    Some(members.into_iter().flat_map(|(bytes, _)| bytes).collect())
}

fn in_tar(bytes: &[u8], random: &SeededRandom) -> Option<Vec<u8>> {
    let (mut archive, mut entries) = (tar::Archive::new(bytes), Vec::new());
    for entry in archive.entries().ok()?.raw(true) {
        let entry = entry.ok()?;
        entries.push((entry.header().clone(), read(entry)?));
    }
    let is_named = |header: &tar::Header, name: &str| *header.path_bytes() == *name.as_bytes();
    // A gem may do without its checksums.
    entries.retain(|(header, _)| !is_named(header, "checksums.yaml.gz"));
    mutate_one(&mut entries, random)?;
    let mut hex_checksum = Sha256::new();
    for name in ["VERSION", "metadata.config", "contents.tar.gz"] {
        let found = entries.iter().find(|(header, _)| is_named(header, name));
        hex_checksum.update(found.map_or(&[][..], |(_, content)| content));
    }
    let mut builder = tar::Builder::new(Vec::new());
    for (mut header, mut content) in entries {
        if is_named(&header, "CHECKSUM") {
            content = hex::encode_upper(hex_checksum.clone().finalize()).into_bytes();
        }
        header.set_size(content.len() as u64);
        header.set_cksum();
        builder.append(&header, &content[..]).ok()?;
    }
    match bytes.ends_with(&[0; 1024]) {
        true => builder.into_inner().ok(),
        false => Some(builder.get_ref().clone()),
    }
}

fn in_zip(bytes: &[u8], random: &SeededRandom) -> Option<Vec<u8>> {
    bytes.starts_with(b"PK").then_some(())?;
    let (mut archive, mut files) = (zip::ZipArchive::new(Cursor::new(bytes)).ok()?, Vec::new());
    for index in 0..archive.len() {
        let file = archive.by_index(index).ok()?;
        files.push((file.name().ok()?.into_owned(), read(file)?));
    }
    mutate_one(&mut files, random)?;
    let files = files.iter().map(|(name, content)| (&**name, &**content));
    Some(zip(&Vec::from_iter(files)))
}

fn in_ar(bytes: &[u8], random: &SeededRandom) -> Option<Vec<u8>> {
    const MAGIC: &[u8] = b"!<arch>\n";
    let (mut rest, mut members) = (bytes.strip_prefix(MAGIC)?, Vec::new());
    while let Some(header) = rest.split_off(..60) {
        let size: usize = str::from_utf8(&header[48..58]).ok()?.trim().parse().ok()?;
        let padded = rest.split_off(..size + size % 2)?;
        members.push((&header[..48], padded[..size].to_vec()));
    }
    mutate_one(&mut members, random)?;
    let members = members.iter().flat_map(|(header, content)| {
        let (size, padding) = (content.len(), &b"\n"[..content.len() % 2]);
        [
            header,
            format!("{size:<10}`\n").as_bytes(),
            content,
            padding,
        ]
        .concat()
    });
    Some(MAGIC.iter().copied().chain(members).collect())
}

fn find(bytes: &[u8], needle: &[u8]) -> Option<usize> {
    bytes.windows(needle.len()).position(|it| it == needle)
}

fn in_form(bytes: &[u8], random: &SeededRandom) -> Option<Vec<u8>> {
    bytes.starts_with(b"--").then_some(())?;
    let boundary = [b"\r\n", &bytes[..find(bytes, b"\r\n")?]].concat();
    let (mut rest, mut parts) = (bytes, Vec::new());
    while let Some(end) = find(rest, b"\r\n\r\n") {
        let head = rest.split_off(..end + 4)?;
        parts.push((head, rest.split_off(..find(rest, &boundary)?)?.to_vec()));
    }
    // The file is the last part, and has more to parse than all fields.
    let first = below(random, 2) * parts.len().saturating_sub(1);
    mutate_one(&mut parts[first..], random)?;
    let parts = parts.iter().flat_map(|(head, body)| [*head, body].concat());
    Some(parts.chain(rest.iter().copied()).collect())
}

/// Cargo sends parts that each follow their length.
fn in_frames(mut rest: &[u8], random: &SeededRandom) -> Option<Vec<u8>> {
    let mut frames = Vec::new();
    while !rest.is_empty() {
        let length = u32::from_le_bytes(rest.split_off(..4)?.try_into().ok()?);
        frames.push(((), rest.split_off(..length as usize)?.to_vec()));
    }
    (frames.len() == 2).then(|| mutate_one(&mut frames, random))?;
    let framed =
        |((), frame): &((), Vec<u8>)| [&(frame.len() as u32).to_le_bytes(), &frame[..]].concat();
    Some(frames.iter().flat_map(framed).collect())
}

fn in_npm(bytes: &[u8], random: &SeededRandom) -> Option<Vec<u8>> {
    let mut body: Value = serde_json::from_slice(bytes).ok()?;
    let attachments = body.get_mut("_attachments")?.as_object_mut()?;
    let attachment = attachments.values_mut().next()?;
    let tarball = mutate(&STANDARD.decode(attachment["data"].as_str()?).ok()?, random);
    *attachment = serde_json::json!({ "data": STANDARD.encode(tarball) });
    for version in body.get_mut("versions")?.as_object_mut()?.values_mut() {
        version.as_object_mut()?.remove("dist");
    }
    Some(body.to_string().into_bytes())
}
