//! The form that twine and uv upload. Everything that is stored comes from the file itself.

use std::io::{BufRead, Read};

use blake2::digest::consts::U32;
use blake2::{Blake2b, Digest};
use registry_common::parse::{self, Links};
use registry_protocol::{
    Checksums, Error, Multipart, OrInvalid, Publication, PublishedFile, Result, Upload,
};

use super::metadata::{CoreMetadata, FileInfo};
use super::names::{
    FileName, METADATA_SUFFIX, SDIST_SUFFIXES, SIGNATURE_SUFFIX, normalize, parse_version,
    version_key,
};

/// The largest OpenPGP signature.
const MAX_SIGNATURE_BYTES: u64 = 64 << 10;

/// Checks an upload. The distribution is the first of the publication's files.
pub(super) fn parse_form(form: &Multipart) -> Result<Publication> {
    if form.text(":action").is_some_and(|it| it != "file_upload") {
        return Err(Error::invalid("the only supported :action is file_upload"));
    }
    let part = form.file("content");
    let part = part.or_invalid("the form needs one file named content")?;
    let signature = signature(form, &part.file_name)?;
    let (file, upload) = (&part.file_name, &part.upload);
    let field = |name| (form.text(name)).or_invalid(&format!("the form has no {name}"));
    let (name, version) = (
        normalize(field("name")?)?,
        parse_version(field("version")?)?,
    );
    let is_wheel = file.ends_with(".whl");
    if !is_wheel && !SDIST_SUFFIXES[..2].iter().any(|it| file.ends_with(it)) {
        return Err(Error::invalid(
            "only .whl, .tar.gz and .zip files can be uploaded",
        ));
    }
    if FileName::parse(&name, file).is_none_or(|it| it.version != version) {
        return Err(Error::invalid(format!(
            "{file:?} is not a valid file name for {name} {version}"
        )));
    }
    verify_digests(form, upload)?;
    let (path, bytes) = read_metadata(file, upload)?;
    let text = parse::decode(&path, &bytes)?;
    let metadata = CoreMetadata::parse(&text);
    let [stated_name, stated_version] =
        ["Name", "Version"].map(|it| metadata.get(it).unwrap_or_default());
    if normalize(&stated_name).ok().as_ref() != Some(&name)
        || parse_version(&stated_version).ok().as_ref() != Some(&version)
    {
        return Err(Error::invalid(format!(
            "the upload is for {name} {version}, but {path} describes {stated_name:?} {stated_version:?}"
        )));
    }
    let info = FileInfo {
        requires_python: metadata.get("Requires-Python"),
        yanked: None,
    };
    let mut files =
        vec![PublishedFile::new(file, upload.clone()).metadata(parse::to_metadata(&info)?)];
    if is_wheel {
        files.push(PublishedFile::new(
            format!("{file}{METADATA_SUFFIX}"),
            Upload::from_bytes(bytes),
        ));
    }
    files.extend(
        signature
            .into_iter()
            .chain(super::provenance::read(form, part)?),
    );
    Ok(Publication {
        name,
        version: version.to_string(),
        version_key: version_key(&version),
        extends: true,
        metadata: parse::to_metadata(&metadata.info())?,
        details: Some(metadata.details()),
        dependencies: metadata.dependencies(),
        files,
        ..Publication::default()
    })
}

/// Returns the signature of the distribution `file`, which is the only other file that a form may have.
fn signature(form: &Multipart, file: &str) -> Result<Option<PublishedFile>> {
    match (form.files.len(), form.file("gpg_signature")) {
        (1, _) => Ok(None),
        (2, Some(part)) if part.upload.size() > MAX_SIGNATURE_BYTES => {
            Err(Error::too_large("the signature", MAX_SIGNATURE_BYTES))
        }
        (2, Some(part)) => Ok(Some(PublishedFile::new(
            format!("{file}{SIGNATURE_SUFFIX}"),
            part.upload.clone(),
        ))),
        _ => Err(Error::invalid(
            "the form may have only the files content and gpg_signature",
        )),
    }
}

fn verify_digests(form: &Multipart, upload: &Upload) -> Result<()> {
    let announced = |name| form.text(name).unwrap_or_default().to_owned();
    upload.verify(&Checksums {
        sha256: announced("sha256_digest"),
        md5: announced("md5_digest"),
        ..Checksums::default()
    })?;
    let Some(announced) = form.text("blake2_256_digest") else {
        return Ok(());
    };
    let (mut hasher, mut reader, mut block) = (Blake2b::<U32>::new(), upload.reader(), [0; 8192]);
    while let length @ 1.. = reader.read(&mut block).map_err(Error::internal)? {
        hasher.update(&block[..length]);
    }
    let actual = hex::encode(hasher.finalize());
    (actual.eq_ignore_ascii_case(announced).then_some(())).or_invalid(&format!(
        "the file's BLAKE2b-256 checksum is {actual}, but {announced:.128} was announced"
    ))
}

/// Checks a distribution, and returns the path and content of its core metadata.
fn read_metadata(file: &str, upload: &Upload) -> Result<(String, Vec<u8>)> {
    let (directory, wanted) = match file.ends_with(".whl") {
        true => (".dist-info", "METADATA"),
        false => ("", "PKG-INFO"),
    };
    let is_wanted = |path: &str| {
        (path.split_once('/')).is_some_and(|(top, rest)| top.ends_with(directory) && rest == wanted)
    };
    let (mut reader, limit) = (upload.reader(), parse::unpack_limit(upload.size()));
    let mut files = if !file.ends_with(".tar.gz") {
        parse::read_zip(reader, limit, is_wanted)?
    } else if (reader.fill_buf()).is_ok_and(|start| start.starts_with(&[0x1f, 0x8b])) {
        parse::read_tar(reader, limit, Links::Inside, is_wanted)?
    } else {
        return Err(Error::invalid("the file is not a gzipped tar archive"));
    };
    let only = files.pop_first().filter(|_| files.is_empty());
    only.or_invalid(&format!(
        "the archive needs exactly one *{directory}/{wanted}"
    ))
}
