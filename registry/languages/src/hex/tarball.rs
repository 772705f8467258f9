//! Checking and describing a package's tarball.

use std::io::{self, BufRead, Read};

use digest_io::IoWrapper;
use registry_common::file_names::is_plain;
use registry_common::parse::{Links, decode, read_tar, to_metadata, unpack_limit};
use registry_protocol::{
    Dependency, Details, DigestSet, Error, Format, OrInvalid, Property, Publication, PublishedFile,
    Result, Upload,
};
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::index::{Metadata, Requirement};
use super::{Hex, is_name, is_version, tarball_name, terms, version_key};

/// The files of a tarball. The last has the hash of the others, in this order.
const MEMBERS: [&str; 4] = ["VERSION", "metadata.config", "contents.tar.gz", "CHECKSUM"];

/// The largest `metadata.config`, as in clients.
const MAX_METADATA_BYTES: u64 = 1 << 20;

const DAMAGED: &str = "the file is not a valid Hex tarball";

pub(super) fn read(upload: Upload) -> Result<Publication> {
    let [format, config, contents, checksum] = members(&upload)?;
    if small(&format)? != b"3" {
        return Err(Error::invalid("the tarball's VERSION must be 3"));
    }
    let mut hasher = IoWrapper(Sha256::new());
    let mut hashed = (format.reader().chain(config.reader())).chain(contents.reader());
    io::copy(&mut hashed, &mut hasher).map_err(Error::internal)?;
    let inner_checksum = hex::encode(hasher.0.finalize());
    if !small(&checksum)?.eq_ignore_ascii_case(inner_checksum.as_bytes()) {
        return Err(Error::invalid(
            "the tarball's files do not match its checksum",
        ));
    }
    let config = Value::Object(terms::parse(&small(&config)?)?);
    let (name, version) = (
        Hex.canonical_name(text(&config["name"]))?,
        text(&config["version"]),
    );
    if !is_version(version) {
        let rule = "use Semantic Versioning, as in 1.0.0";
        return Err(Error::invalid(format!(
            "invalid version {version:?}: {rule}"
        )));
    }
    let dependencies = requirements(&config["requirements"])?;
    let listed = dependencies.iter().map(|it| Dependency {
        kind: ["runtime", "optional"][usize::from(it.optional == Some(true))].to_owned(),
        name: it.package.clone(),
        requirement: it.requirement.clone(),
    });
    Ok(Publication {
        version: version.to_owned(),
        version_key: version_key(version).to_owned(),
        details: Some(details(&config, &contents)?),
        dependencies: listed.collect(),
        metadata: to_metadata(&Metadata {
            inner_checksum,
            dependencies,
            advisories: Vec::new(),
        })?,
        files: vec![PublishedFile::new(tarball_name(&name, version), upload)],
        name,
        ..Publication::default()
    })
}

/// Returns the [`MEMBERS`]. Clients refuse a tarball that has other files.
fn members(upload: &Upload) -> Result<[Upload; 4]> {
    let rule = format!("a Hex tarball has exactly the files {}", MEMBERS.join(", "));
    let mut archive = tar::Archive::new(upload.reader());
    let mut found = MEMBERS.map(|_| None);
    for entry in archive.entries_with_seek().or_invalid(DAMAGED)?.raw(true) {
        let entry = entry.ok().or_invalid(DAMAGED)?;
        let position = (MEMBERS.iter()).position(|it| *entry.path_bytes() == *it.as_bytes());
        let is_new = |at: &usize| found[*at].is_none() && entry.header().entry_type().is_file();
        let position = position.filter(is_new).or_invalid(&rule)?;
        found[position] =
            Some(upload.slice(entry.raw_file_position(), entry.size(), DigestSet::NONE)?);
    }
    let found = Vec::from_iter(found.into_iter().flatten());
    found.try_into().ok().or_invalid(&rule)
}

/// Reads a member other than the contents.
fn small(member: &Upload) -> Result<Vec<u8>> {
    if member.size() > MAX_METADATA_BYTES {
        return Err(Error::too_large(
            "the tarball's metadata",
            MAX_METADATA_BYTES,
        ));
    }
    let mut bytes = Vec::new();
    (member.reader().read_to_end(&mut bytes)).map_err(Error::internal)?;
    Ok(bytes)
}

/// Returns a reader of a file that must be compressed with gzip.
pub(super) fn gzipped(what: &str, upload: &Upload) -> Result<impl BufRead + use<>> {
    let mut reader = upload.reader();
    let is_gzip = reader
        .fill_buf()
        .is_ok_and(|it| it.starts_with(&[0x1f, 0x8b]));
    (is_gzip.then_some(reader)).or_invalid(&format!("{what} must be compressed with gzip"))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// Reads the dependencies. Mix writes each as a list of fields with its name, and other tools as a
/// pair of the name and such a list.
fn requirements(list: &Value) -> Result<Vec<Requirement>> {
    let read = |item: &Value| {
        let fields = match items(item) {
            [name @ Value::String(_), fields] => {
                let mut fields = terms::pairs(items(fields))?;
                fields.insert("name".to_owned(), name.clone());
                fields
            }
            fields => terms::pairs(fields)?,
        };
        serde_json::from_value::<Requirement>(fields.into()).ok()
    };
    let all = (list.is_null() || list.is_array()).then(|| items(list).iter().map(read).collect());
    let all: Vec<Requirement> = (all.flatten())
        .or_invalid("each of the requirements in metadata.config needs a name and a requirement")?;
    let is_valid = |it: &&Requirement| {
        is_name(&it.package)
            && is_requirement(&it.requirement)
            && it.app.iter().chain(&it.repository).all(|it| is_plain(it))
    };
    if let Some(it) = all.iter().find(|it| !is_valid(it)) {
        let (name, requirement) = (&it.package, &it.requirement);
        return Err(Error::invalid(format!(
            "invalid dependency {name:?} {requirement:?}"
        )));
    }
    Ok(all)
}

/// Whether text is a requirement such as `~> 1.2 or >= 2.0.0`. Mix fails on all versions of a
/// package if one has any other.
fn is_requirement(text: &str) -> bool {
    let mut clauses = text.split(" or ").flat_map(|it| it.split(" and "));
    clauses.all(|clause| {
        let clause = clause.trim_matches(' ');
        let operators = ["~>", ">=", "<=", "==", "!=", ">", "<"];
        let version = operators.iter().find_map(|it| clause.strip_prefix(it));
        let version = version.unwrap_or(clause).trim_start_matches(' ');
        let (numbers, rest) = version.split_at(version.find(['-', '+']).unwrap_or(version.len()));
        is_version(version) || clause.starts_with("~>") && is_version(&format!("{numbers}.0{rest}"))
    })
}

fn details(config: &Value, contents: &Upload) -> Result<Details> {
    const READMES: [&str; 4] = ["readme.md", "readme.markdown", "readme.txt", "readme"];
    let rank = |path: &str| READMES.iter().position(|it| it.eq_ignore_ascii_case(path));
    let (input, limit) = (
        gzipped(MEMBERS[2], contents)?,
        unpack_limit(contents.size()),
    );
    let files = read_tar(input, limit, Links::Inside, |path| rank(path).is_some())?;
    let readme = files.iter().min_by_key(|(path, _)| rank(path));
    let texts =
        |key: &str| Vec::from_iter(items(&config[key]).iter().map(|it| text(it).to_owned()));
    let links = terms::pairs(items(&config["links"])).unwrap_or_default();
    let link = |words: &[&str]| {
        let is_named = |label: &str| words.iter().any(|it| label.to_lowercase().contains(it));
        let found = links.iter().find(|(label, _)| is_named(label));
        found.map_or("", |(_, url)| text(url)).to_owned()
    };
    let tools = texts("build_tools").join(", ");
    let build = [
        ("Application", text(&config["app"])),
        ("Elixir", text(&config["elixir"])),
        ("Tools", tools.as_str()),
    ];
    let properties = (build
        .into_iter()
        .map(|(name, value)| ("Build", name, value)))
    .chain(
        links
            .iter()
            .map(|(name, url)| ("Links", name.as_str(), text(url))),
    )
    .filter(|(.., value)| !value.is_empty());
    let properties = properties.map(|(group, name, value)| Property {
        group: group.to_owned(),
        name: name.to_owned(),
        value: value.to_owned(),
    });
    Ok(Details {
        description: text(&config["description"]).to_owned(),
        license: texts("licenses").join(", "),
        homepage: link(&["home", "website"]),
        repository_url: link(&["git", "source", "repo"]),
        authors: texts("maintainers"),
        readme: (readme.and_then(|(path, bytes)| decode(path, bytes).ok())).unwrap_or_default(),
        readme_is_markdown: readme.is_some_and(|(path, _)| rank(path) < Some(2)),
        properties: properties.collect(),
        ..Details::default()
    })
}
