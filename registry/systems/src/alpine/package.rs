//! Checking and describing an uploaded package. Its data stream is hashed but never unpacked.

use std::io::{self, Read, Seek, SeekFrom};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use digest_io::IoWrapper;
use registry_common::distro::Parsed;
use registry_common::parse::from_metadata;
use registry_common::parse::{MAX_MANIFEST_BYTES, to_metadata};
use registry_protocol::{
    Dependency, Details, Error, OrInvalid, Property, PublishedFile, Release, Result, SystemPackage,
    Upload,
};
use sha1::Sha1;
use sha2::{Digest, Sha256};

use super::index::{self, Fields, field};
use super::streams::Signed;
use super::{stored_name, version};

/// The keys of `.PKGINFO` with their letters in the index.
const KEYS: [(&str, char); 15] = [
    ("pkgname", 'P'),
    ("pkgver", 'V'),
    ("arch", 'A'),
    ("size", 'I'),
    ("pkgdesc", 'T'),
    ("url", 'U'),
    ("license", 'L'),
    ("origin", 'o'),
    ("maintainer", 'm'),
    ("builddate", 't'),
    ("commit", 'c'),
    ("provider_priority", 'k'),
    ("depend", 'D'),
    ("provides", 'p'),
    ("install_if", 'i'),
];

/// The letters of the keys that can be repeated.
const LISTS: &str = "Dpi";

const OPERATORS: [char; 4] = ['<', '>', '=', '~'];

pub(super) fn read(upload: Upload, branch: &str) -> Result<Parsed> {
    let control = Signed::read("the package", upload.reader(), MAX_MANIFEST_BYTES)?;
    let info = control
        .file(".PKGINFO")
        .or_invalid("the package needs one file .PKGINFO")?;
    if control.is_last || !control.files.iter().all(|(name, _)| name.starts_with('.')) {
        return Err(Error::invalid(
            "the control files need a gzip stream of their own, without the end of a tar archive",
        ));
    }
    let (text, mut fields, mut data_hash) = (String::from_utf8_lossy(info), Fields::new(), None);
    for (key, value) in text.split('\n').filter_map(|line| line.split_once(" = ")) {
        match KEYS.iter().find(|(known, _)| *known == key) {
            Some((_, letter)) if !value.is_empty() => match fields.get_mut(letter) {
                Some(list) if LISTS.contains(*letter) => list.extend([" ", value]),
                _ => drop(fields.insert(*letter, value.to_owned())),
            },
            None if key == "datahash" => data_hash = Some(value),
            _ => {}
        }
    }
    let (mut input, mut identity, mut data) = (
        upload.reader(),
        IoWrapper(Sha1::new()),
        IoWrapper(Sha256::new()),
    );
    let (start, end) = (control.range.start, control.range.end);
    (input.seek(SeekFrom::Start(start)))
        .and_then(|_| io::copy(&mut input.by_ref().take(end - start), &mut identity))
        .and_then(|_| io::copy(&mut input, &mut data))
        .map_err(Error::internal)?;
    fields.insert('C', format!("Q1{}", STANDARD.encode(identity.0.finalize())));
    fields.insert('S', upload.size().to_string());
    index::check(&fields)?;
    let dependencies = field(&fields, 'D').split_whitespace().map(dependency);
    let dependencies = dependencies.collect::<Result<_>>()?;
    let data_hash = data_hash.or_invalid(".PKGINFO has no datahash")?;
    if !data_hash.eq_ignore_ascii_case(&hex::encode(data.0.finalize())) {
        return Err(Error::invalid(
            "the package's data does not match the checksum in .PKGINFO",
        ));
    }
    let [name, version, architecture] = ['P', 'V', 'A'].map(|it| field(&fields, it));
    let file = stored_name((name, version), branch, architecture);
    Ok(Parsed {
        name: name.to_owned(),
        version: version.to_owned(),
        details: details(&fields),
        dependencies,
        main: PublishedFile::new(file, upload).metadata(to_metadata(&fields)?),
        others: Vec::new(),
    })
}

/// Reads a dependency such as `b>=1.2` or `!c`. With a malformed one, apk 3 cannot install the package
/// and apk 2 ignores those that follow.
fn dependency(whole: &str) -> Result<Dependency> {
    let (kind, text) = (whole.strip_prefix('!')).map_or(("depends", whole), |it| ("conflicts", it));
    let (name, requirement) = text.split_at(text.find(OPERATORS).unwrap_or(text.len()));
    // `><` is followed by a checksum.
    let is_valid = requirement.is_empty()
        || requirement.starts_with("><")
        || version::is_valid(requirement.trim_start_matches(OPERATORS));
    if !is_valid || name.is_empty() || name.contains('@') {
        return Err(Error::invalid(format!("invalid dependency {whole:?}")));
    }
    Ok(Dependency {
        kind: kind.to_owned(),
        name: name.to_owned(),
        requirement: requirement.to_owned(),
    })
}

fn details(fields: &Fields) -> Details {
    let text = |letter| field(fields, letter).to_owned();
    let shown = [("Origin", 'o'), ("Commit", 'c'), ("Provides", 'p')];
    let properties = shown.into_iter().filter_map(|(name, letter)| {
        Some(Property {
            group: "Build".to_owned(),
            name: name.to_owned(),
            value: fields.get(&letter)?.clone(),
        })
    });
    Details {
        description: text('T'),
        license: text('L'),
        homepage: text('U'),
        authors: Vec::from_iter(fields.get(&'m').cloned()),
        properties: properties.collect(),
        ..Details::default()
    }
}

/// Reads the header of an upstream's package for the firewall.
pub(super) fn identify(file: &Upload) -> Result<SystemPackage> {
    let control = Signed::read("the package", file.reader(), MAX_MANIFEST_BYTES)?;
    let info = control
        .file(".PKGINFO")
        .or_invalid("the package needs one file .PKGINFO")?;
    let text = String::from_utf8_lossy(info);
    let get = |key: &str| {
        let mut fields = text.lines().filter_map(|line| line.split_once(" = "));
        fields
            .rfind(|it| it.0 == key && !it.1.is_empty())
            .map(|it| it.1.to_owned())
    };
    let name = get("pkgname").or_invalid(".PKGINFO has no pkgname")?;
    let version = get("pkgver").or_invalid(".PKGINFO has no pkgver")?;
    Ok(SystemPackage {
        source: Some((
            get("origin").unwrap_or_else(|| name.clone()),
            version.clone(),
        )),
        license: get("license"),
        name,
        version,
    })
}

/// Like [`identify`] for an entry of an index.
pub(super) fn identify_listed(name: &str, release: &Release) -> Option<SystemPackage> {
    let mut fields: Fields = from_metadata(&release.files.first()?.metadata);
    Some(SystemPackage {
        name: name.to_owned(),
        version: release.version.clone(),
        source: Some((
            fields.remove(&'o').unwrap_or_else(|| name.to_owned()),
            release.version.clone(),
        )),
        license: fields.remove(&'L'),
    })
}
