//! Reading uploads: a `.deb` file, or a `.dsc` file with the files that it lists.

use std::io::{BufRead, Read, Seek, SeekFrom};

use registry_common::distro::{Parsed, single, split_cleartext};
use registry_common::parse::from_metadata;
use registry_common::parse::{Links, decode, read_tar, to_metadata};
use registry_protocol::{
    Checksums, Dependency, Details, Error, OrInvalid, PublishedFile, Release, Result,
    SystemPackage, Upload,
};

use super::control::{Metadata, Paragraph};
use super::names::{self, SOURCE};

/// The largest `control` or `.dsc` file.
const MAX_CONTROL_BYTES: u64 = 200 << 10;

/// The size to which a control archive may unpack. Its list of checksums can be long.
const MAX_CONTROL_ARCHIVE_BYTES: u64 = 128 << 20;

/// The most members of a `.deb` file.
const MAX_MEMBERS: usize = 16;

/// The fields that name other packages that are needed or wanted.
const RELATIONS: &[&str] = &[
    "Pre-Depends",
    "Depends",
    "Recommends",
    "Suggests",
    "Build-Depends",
    "Build-Depends-Arch",
    "Build-Depends-Indep",
];

/// Reads the files of a request, which are named if they came in a form.
pub(super) fn read(mut files: Vec<(String, Upload)>) -> Result<Parsed> {
    match files.iter().position(|(name, _)| name.ends_with(".dsc")) {
        Some(at) => read_source(files.remove(at).1, &files),
        None => read_binary(single(files)?),
    }
}

fn read_binary(upload: Upload) -> Result<Parsed> {
    let control = read_control(upload.reader(), upload.size())?;
    if control.len() as u64 > MAX_CONTROL_BYTES {
        return Err(Error::too_large("the control file", MAX_CONTROL_BYTES));
    }
    let fields = Paragraph::parse("the control file", &decode("the control file", &control)?)?;
    let architecture = fields.require("Architecture")?.to_owned();
    if !names::is_architecture(&architecture) || matches!(architecture.as_str(), SOURCE | "any") {
        return Err(Error::invalid(format!(
            "invalid architecture {architecture:?}: use one such as amd64, or all"
        )));
    }
    parsed(fields, ("Package", &architecture), upload, Vec::new())
}

/// Checks the members of the ar archive and returns the control file. The data is not unpacked.
fn read_control(mut input: impl BufRead + Seek, length: u64) -> Result<Vec<u8>> {
    const DAMAGED: &str = "the .deb file is damaged or cut short";
    let (mut magic, mut header, mut control) = ([0; 8], [0; 60], None);
    if input.read_exact(&mut magic).is_err() || magic != *b"!<arch>\n" {
        return Err(Error::invalid(
            "the file is not a .deb file; send a source package as a form with its .dsc file",
        ));
    }
    let mut offset = magic.len() as u64;
    for member in 0..MAX_MEMBERS {
        input.seek(SeekFrom::Start(offset)).or_invalid(DAMAGED)?;
        input.read_exact(&mut header).or_invalid(DAMAGED)?;
        let (name, size) = (&header[..16], String::from_utf8_lossy(&header[48..58]));
        let size: u64 = size.trim().parse().or_invalid(DAMAGED)?;
        offset += header.len() as u64 + size;
        if offset > length || (member == 0) != name.starts_with(b"debian-binary") {
            break;
        } else if name.starts_with(b"data.tar") {
            return control.or_invalid("the .deb file has no control archive");
        } else if name.starts_with(b"control.tar") {
            if control.is_some() {
                return Err(Error::invalid("the .deb file has two control archives"));
            }
            let (archive, limit) = ((&mut input).take(size), MAX_CONTROL_ARCHIVE_BYTES);
            let mut files = read_tar(archive, limit, Links::Inside, |path| path == "control")?;
            let found = files.remove("control");
            control = Some(found.or_invalid("the control archive has no control file")?);
        }
        offset += offset % 2;
    }
    Err(Error::invalid(DAMAGED))
}

fn read_source(dsc: Upload, uploads: &[(String, Upload)]) -> Result<Parsed> {
    if dsc.size() > MAX_CONTROL_BYTES {
        return Err(Error::too_large("the .dsc file", MAX_CONTROL_BYTES));
    }
    let mut bytes = Vec::new();
    (dsc.reader().read_to_end(&mut bytes)).map_err(Error::internal)?;
    let text = decode("the .dsc file", &bytes)?;
    let signed = split_cleartext(&text).map(|(signed, _)| signed);
    let fields = Paragraph::parse("the .dsc file", signed.as_ref().unwrap_or(&text))?;
    fields.require("Files")?;
    let mut files: Vec<PublishedFile> = Vec::new();
    for field in [
        "Files",
        "Checksums-Sha1",
        "Checksums-Sha256",
        "Checksums-Sha512",
    ] {
        for line in fields.file_list(field) {
            let (hash, size, name) =
                line.or_invalid(&format!("the .dsc file has a malformed line in {field}"))?;
            if !names::is_segment(name) || names::architecture_of(name).is_some() {
                return Err(Error::invalid(format!("invalid source file name {name:?}")));
            }
            let (_, upload) = (uploads.iter().find(|(sent, _)| sent == name))
                .or_invalid(&format!("the .dsc file lists {name}, which was not sent"))?;
            let mut announced = Checksums::default();
            *match field {
                "Files" => &mut announced.md5,
                "Checksums-Sha1" => &mut announced.sha1,
                "Checksums-Sha256" => &mut announced.sha256,
                _ => &mut announced.sha512,
            } = hash.to_owned();
            upload.verify(&announced).or_invalid(name)?;
            if size != upload.size() {
                return Err(Error::invalid(format!(
                    "{name} does not have the size that the .dsc file states"
                )));
            }
            if files.iter().all(|file| file.name != name) {
                files.push(PublishedFile::new(name, upload.clone()));
            }
        }
    }
    if files.len() != uploads.len() {
        return Err(Error::invalid(
            "the form has a file that the .dsc file does not list",
        ));
    }
    parsed(fields, ("Source", SOURCE), dsc, files)
}

fn parsed(
    fields: Paragraph,
    (name_field, architecture): (&str, &str),
    upload: Upload,
    others: Vec<PublishedFile>,
) -> Result<Parsed> {
    let name = fields.require(name_field)?.to_owned();
    let version = fields.require("Version")?.to_owned();
    names::check_name(&name)?;
    names::check_version(&version)?;
    let (details, dependencies) = (details(&fields), dependencies(&fields));
    let metadata = to_metadata(&Metadata {
        fields: fields.without_reserved(),
        files: others.iter().map(|file| file.name.clone()).collect(),
    })?;
    let file = names::file_name(&name, &version, architecture);
    Ok(Parsed {
        main: PublishedFile::new(file, upload).metadata(metadata),
        name,
        version,
        details,
        dependencies,
        others,
    })
}

fn details(fields: &Paragraph) -> Details {
    let mut lines = fields.get("Description").lines();
    let description = lines.next().unwrap_or_default().to_owned();
    let long = lines.map(|line| line.get(1..).filter(|it| *it != ".").unwrap_or_default());
    let words = |name| fields.get(name).split_whitespace().map(str::to_owned);
    let maintainer = Some(fields.get("Maintainer").to_owned()).filter(|it| !it.is_empty());
    Details {
        description,
        license: fields.get("License").to_owned(),
        homepage: fields.get("Homepage").to_owned(),
        repository_url: (words("Vcs-Browser").chain(words("Vcs-Git")).next()).unwrap_or_default(),
        keywords: words("Section").collect(),
        authors: Vec::from_iter(maintainer),
        readme: Vec::from_iter(long).join("\n"),
        readme_is_markdown: false,
        properties: Vec::new(),
    }
}

/// Lists each alternative of a relation such as `a:any (>= 1) [amd64] | b` on its own.
fn dependencies(fields: &Paragraph) -> Vec<Dependency> {
    let of_field = |field: &'static str| {
        fields.get(field).split([',', '|']).filter_map(move |it| {
            let mut words = it.trim().split([' ', '\t', '\n', ':', '(', '[', '<']);
            let bounds = it.split_once('(').and_then(|(_, it)| it.split_once(')'));
            Some(Dependency {
                kind: field.to_ascii_lowercase(),
                name: words.next().filter(|it| !it.is_empty())?.to_owned(),
                requirement: bounds.map_or("", |(it, _)| it.trim()).to_owned(),
            })
        })
    };
    RELATIONS.iter().copied().flat_map(of_field).collect()
}

/// Reads the header of an upstream's package for the firewall.
pub(super) fn identify(file: &Upload) -> Result<SystemPackage> {
    let control = read_control(file.reader(), file.size())?;
    let fields = Paragraph::parse("the control file", &String::from_utf8_lossy(&control))?;
    Ok(identify_fields(
        fields.require("Package")?,
        fields.require("Version")?,
        &fields,
    ))
}

/// Like [`identify`] for an entry of an index.
pub(super) fn identify_listed(name: &str, release: &Release) -> Option<SystemPackage> {
    let binary = release
        .files
        .iter()
        .find(|it| it.name.contains(".deb") && !it.metadata.is_empty())?;
    let fields = from_metadata::<Metadata>(&binary.metadata).fields;
    Some(identify_fields(name, &release.version, &fields))
}

fn identify_fields(name: &str, version: &str, fields: &Paragraph) -> SystemPackage {
    let mut source = fields.require("Source").unwrap_or(name);
    // A signed kernel or boot loader only repackages the source that advisories name.
    if source.contains("-signed")
        && let Ok(list) = fields.require("Built-Using")
    {
        source = list.split(',').next().unwrap_or(list);
    }
    let (source, source_version) = source.split_once('(').unwrap_or((source, version));
    let source_version = source_version.trim_matches(['=', ' ', ')']);
    SystemPackage {
        name: name.to_owned(),
        version: version.to_owned(),
        source: Some((source.trim().to_owned(), source_version.to_owned())),
        license: None,
    }
}
