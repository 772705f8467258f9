//! Describing an uploaded RPM file by its headers.

use std::collections::{BTreeMap, HashSet};

use registry_common::distro::Parsed;
use registry_common::parse::from_metadata;
use registry_common::parse::to_metadata;
use registry_protocol::{
    Dependency, Details, Error, OrInvalid, PublishedFile, Release, Result, SystemPackage, Upload,
};
use rpm::{DependencyFlags, IndexSignatureTag, IndexTag, PackageMetadata};

use super::layout::read_headers;
use super::metadata::{FileEntry, Header, Metadata, RELATIONS, Relation, is_primary, pack};
use super::names::{self, Evr};

const DAMAGED: &str = "the RPM header is damaged";

/// The most that the registry stores about one file.
const MAX_METADATA_BYTES: usize = 256 << 10;

/// The most bytes in all paths of a package.
const MAX_PATH_BYTES: usize = 64 << 20;

/// The entries of the changelog that are listed, as createrepo does.
const CHANGELOG_ENTRIES: usize = 10;

/// The file flag for a path that a package owns but does not contain.
const GHOST: u32 = 1 << 6;

/// Reads a package. The flag tells that its file list was cut down to the primary files.
pub(super) fn read(upload: Upload) -> Result<(Parsed, bool)> {
    let package = read_headers(&upload)?;
    let name = package.get_name().or_invalid("the package has no name")?;
    names::check_name(name)?;
    let epoch = package.get_epoch().unwrap_or(0).to_string();
    let evr = Evr {
        epoch: &epoch,
        version: package.get_version().unwrap_or_default(),
        release: package.get_release().unwrap_or_default(),
    };
    let version = evr.text();
    if !names::is_version(&version) || Evr::parse(&version).version != evr.version {
        return Err(Error::invalid(format!(
            "invalid version {version:?}: use letters, digits and '+._~^' in version and release"
        )));
    }
    let architecture = match package.is_source_package() {
        true => "src",
        false => package.get_arch().unwrap_or_default(),
    };
    if !names::is_architecture(architecture) {
        return Err(Error::invalid(format!(
            "invalid architecture {architecture:?}"
        )));
    }
    let mut files = files(&package)?;
    let header = header(&package, &files)?;
    let encode = |files: &[FileEntry]| {
        let (header, files) = (pack(&header)?, pack(&files)?);
        to_metadata(&Metadata {
            header,
            files,
            fixes: Vec::new(),
        })
    };
    let mut metadata = encode(&files)?;
    let is_cut = metadata.len() > MAX_METADATA_BYTES;
    if is_cut {
        files.retain(|(path, _)| is_primary(path));
        metadata = encode(&files)?;
    }
    if metadata.len() > MAX_METADATA_BYTES {
        let what = "the compressed list of the package's relations and primary files";
        return Err(Error::too_large(what, MAX_METADATA_BYTES as u64));
    }
    let file = names::file_name(name, &version, architecture);
    let parsed = Parsed {
        name: name.to_owned(),
        version,
        details: details(&package),
        dependencies: dependencies(&header, package.is_source_package()),
        main: PublishedFile::new(file, upload).metadata(metadata),
        others: Vec::new(),
    };
    Ok((parsed, is_cut))
}

fn files(package: &PackageMetadata) -> Result<Vec<FileEntry>> {
    let paths = package.get_file_paths_split().or_invalid(DAMAGED)?;
    if paths
        .iter()
        .map(|it| it.0.len() + it.1.len())
        .sum::<usize>()
        > MAX_PATH_BYTES
    {
        return Err(Error::too_large("the file list", MAX_PATH_BYTES as u64));
    }
    let modes = (package.header).get_entry_data_as_u16_array(IndexTag::RPMTAG_FILEMODES);
    let flags = (package.header).get_entry_data_as_u32_array(IndexTag::RPMTAG_FILEFLAGS);
    let (modes, flags) = (modes.unwrap_or_default(), flags.unwrap_or_default());
    let entry = |(at, (directory, name)): (usize, (&str, &str))| {
        let path = format!("{directory}{name}");
        if path.split('/').any(|segment| segment == "..") {
            return Err(Error::invalid(format!(
                "the path {path:?} leaves its directory"
            )));
        }
        let kind = match (modes.get(at), flags.get(at)) {
            (Some(mode), _) if mode & 0o170_000 == 0o040_000 => "dir",
            (_, Some(flags)) if flags & GHOST != 0 => "ghost",
            _ => "",
        };
        Ok((path, kind.to_owned()))
    };
    paths.into_iter().enumerate().map(entry).collect()
}

fn header(package: &PackageMetadata, files: &[FileEntry]) -> Result<Header> {
    let texts = [
        ("summary", package.get_summary()),
        ("description", package.get_description()),
        ("packager", package.get_packager()),
        ("url", package.get_url()),
        ("license", package.get_license()),
        ("vendor", package.get_vendor()),
        ("group", package.get_group()),
        ("buildhost", package.get_build_host()),
        ("sourcerpm", package.get_source_rpm()),
    ];
    let texts = texts.map(|(name, text)| (name.to_owned(), text.unwrap_or_default().to_owned()));
    let changes = package.iter_changelog_entries().or_invalid(DAMAGED)?;
    let changes = changes.map(|it| (it.timestamp, it.name, it.description));
    let mut changelog = Vec::from_iter(changes.take(CHANGELOG_ENTRIES));
    changelog.reverse();
    let (signature, offsets) = (&package.signature, package.get_package_segment_offsets());
    let short = signature.get_entry_data_as_u32(IndexSignatureTag::RPMSIGTAG_PAYLOADSIZE);
    let long = signature.get_entry_data_as_u64(IndexSignatureTag::RPMSIGTAG_LONGARCHIVESIZE);
    Ok(Header {
        texts: texts.into(),
        build_time: package.get_build_time().unwrap_or(0),
        installed_size: package.get_installed_size().unwrap_or(0),
        archive_size: long.or(short.map(u64::from)).unwrap_or(0),
        range: (offsets.header, offsets.payload),
        relations: relations(package, files)?,
        changelog,
    })
}

/// Returns the relations, without requirements that RPM or the package itself meets.
fn relations(
    package: &PackageMetadata,
    files: &[FileEntry],
) -> Result<BTreeMap<String, Vec<Relation>>> {
    let lists = [
        package.get_provides(),
        package.get_requires(),
        package.get_conflicts(),
        package.get_obsoletes(),
        package.get_suggests(),
        package.get_enhances(),
        package.get_recommends(),
        package.get_supplements(),
    ];
    let paths = files.iter().map(|(path, _)| path.as_str());
    let own_files: HashSet<_> = paths.filter(|path| is_primary(path)).collect();
    let (mut all, mut provided) = (BTreeMap::new(), HashSet::new());
    for (kind, list) in RELATIONS.into_iter().zip(lists) {
        let mut list = Vec::from_iter(list.or_invalid(DAMAGED)?.into_iter().map(relation));
        let key = |it: &Relation| (it.name.clone(), it.flags.clone(), it.version.clone());
        if kind == "provides" {
            provided.extend(list.iter().map(key));
        } else if kind == "requires" {
            let mut seen = HashSet::new();
            list.retain(|it| {
                !it.name.starts_with("rpmlib(")
                    && !own_files.contains(it.name.as_str())
                    && !provided.contains(&key(it))
                    && seen.insert(it.clone())
            });
        }
        all.insert(kind.to_owned(), list);
    }
    Ok(all)
}

fn relation(dependency: rpm::Dependency) -> Relation {
    let before_install = DependencyFlags::PREREQ
        | DependencyFlags::SCRIPT_PRE
        | DependencyFlags::SCRIPT_POST
        | DependencyFlags::PRETRANS
        | DependencyFlags::POSTTRANS;
    let bits = [
        DependencyFlags::LESS,
        DependencyFlags::EQUAL,
        DependencyFlags::GREATER,
    ];
    let flags = match bits.map(|bit| dependency.flags.contains(bit)) {
        [true, false, false] => "LT",
        [true, true, false] => "LE",
        [false, true, false] => "EQ",
        [false, true, true] => "GE",
        [false, false, true] => "GT",
        _ => "",
    };
    Relation {
        pre: dependency.flags.intersects(before_install),
        name: dependency.name,
        flags: flags.to_owned(),
        version: dependency.version,
    }
}

fn details(package: &PackageMetadata) -> Details {
    let text = |found: Result<&str, rpm::Error>| found.unwrap_or_default().to_owned();
    let authors = [package.get_packager(), package.get_vendor()].map(text);
    let vcs = text(package.get_vcs());
    Details {
        description: text(package.get_summary()),
        license: text(package.get_license()),
        homepage: text(package.get_url()),
        repository_url: vcs
            .strip_prefix("git:")
            .filter(|it| it.contains("://"))
            .unwrap_or(&vcs)
            .to_owned(),
        authors: authors.into_iter().filter(|it| !it.is_empty()).collect(),
        readme: text(package.get_description()),
        ..Details::default()
    }
}

fn dependencies(header: &Header, is_source: bool) -> Vec<Dependency> {
    let mut all = Vec::new();
    for kind in ["requires", "recommends", "suggests"] {
        for relation in header.relations.get(kind).into_iter().flatten() {
            let operator = match relation.flags.as_str() {
                "LT" => "< ",
                "LE" => "<= ",
                "EQ" => "= ",
                "GE" => ">= ",
                "GT" => "> ",
                _ => "",
            };
            all.push(Dependency {
                kind: format!("{}{kind}", if is_source { "build-" } else { "" }),
                name: relation.name.clone(),
                requirement: format!("{operator}{}", relation.version),
            });
        }
    }
    all
}

/// Reads the header of an upstream's package for the firewall.
pub(super) fn identify(file: &Upload) -> Result<SystemPackage> {
    let package = read_headers(file)?;
    let epoch = package.get_epoch().unwrap_or(0).to_string();
    let evr = Evr {
        epoch: &epoch,
        version: package.get_version().or_invalid(DAMAGED)?,
        release: package.get_release().or_invalid(DAMAGED)?,
    };
    Ok(SystemPackage {
        name: package.get_name().or_invalid(DAMAGED)?.to_owned(),
        version: evr.text(),
        // The source package's epoch is not recorded, and can differ.
        source: None,
        license: package.get_license().ok().map(str::to_owned),
    })
}

/// Like [`identify`] for an entry of an index.
pub(super) fn identify_listed(name: &str, release: &Release) -> Option<SystemPackage> {
    let metadata: Metadata = from_metadata(&release.files.first()?.metadata);
    Some(SystemPackage {
        name: name.to_owned(),
        version: release.version.clone(),
        source: None,
        license: super::metadata::unpack::<Header>(&metadata.header)?
            .texts
            .remove("license"),
    })
}
