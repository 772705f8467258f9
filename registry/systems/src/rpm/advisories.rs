//! The advisories of upstreams, which `updateinfo.xml` lists.
//!
//! An advisory travels with the lowest version of each package that has its fix. An index therefore has
//! no advisory for a name that the registry denies or takes from another source.

use std::collections::{BTreeMap, HashMap};
use std::mem::take;

use registry_common::distro::{Index, IndexWriter, placed, placed_name};
use registry_common::parse::{escape_xml, from_metadata, to_metadata};
use registry_protocol::{Catalog, Error, PackageIndex, Result};

use super::index::DECLARATION;
use super::metadata::{Fix, Metadata, pack, unpack};
use super::names::{self, Evr};
use super::upstream::version;
use super::xml::{Element, scan};

/// The most text in `updateinfo.xml`, and the most bytes of all packages' copies of its advisories.
const MAX_BYTES: u64 = 512 << 20;

/// A package that an advisory names.
struct Fixed {
    architecture: String,
    version: String,
    /// The position of the advisory.
    advisory: usize,
}

/// Returns an element's start tag without its end, with those of the attributes that it has.
fn start_tag(element: &Element, attributes: &[&str]) -> String {
    let mut tag = format!("<{}", element.name);
    for name in attributes.iter().filter(|it| !element.get(it).is_empty()) {
        tag += &format!(" {name}=\"{}\"", escape_xml(element.get(name)));
    }
    tag
}

/// The fixed versions of each package name.
type FixedByName = HashMap<String, Vec<Fixed>>;

/// Returns the packed advisories, and the packages that they name.
fn read(bytes: &[u8]) -> Result<(Vec<String>, FixedByName)> {
    let (mut advisories, mut fixed) = (Vec::new(), FixedByName::new());
    let (mut body, mut references) = (String::new(), String::new());
    let (mut collection, mut is_modular) = (Vec::new(), false);
    scan("updateinfo.xml", bytes, MAX_BYTES, |parent, element| {
        match (parent, element.name.as_str()) {
            ("update", "id" | "title" | "severity" | "summary" | "description") => {
                let (name, text) = (&element.name, escape_xml(&element.text));
                body += &format!("<{name}>{text}</{name}>\n");
            }
            ("update", "issued" | "updated") => body += &(start_tag(&element, &["date"]) + "/>\n"),
            ("references", "reference") => {
                references += &(start_tag(&element, &["href", "id", "type", "title"]) + "/>\n");
            }
            ("collection", "module") => is_modular = true,
            ("collection", "package") => collection.push(element),
            (_, "collection") => {
                // The index has no modules, without which these would apply to every stream.
                if take(&mut is_modular) {
                    collection.clear();
                }
                for package in take(&mut collection) {
                    let list = fixed.entry(package.get("name").to_owned()).or_default();
                    list.push(Fixed {
                        architecture: package.get("arch").to_owned(),
                        version: version(&package, ["version", "release"]),
                        advisory: advisories.len(),
                    });
                }
            }
            (_, "update") => {
                let start = start_tag(&element, &["from", "status", "type", "version"]);
                let (body, references) = (take(&mut body), take(&mut references));
                let xml = format!("{start}>\n{body}<references>\n{references}</references>\n");
                advisories.push(pack(&xml)?);
            }
            _ => {}
        }
        Ok(())
    })?;
    Ok((advisories, fixed))
}

/// Adds the advisories of an `updateinfo.xml` to the metadata of a group's files.
pub(super) fn attach(bytes: &[u8], group: &str, packages: &mut [PackageIndex]) -> Result<()> {
    let ((advisories, mut fixed), mut size) = (read(bytes)?, 0);
    for package in packages {
        let mut fixed = fixed.remove(&package.name).unwrap_or_default();
        (package.releases).sort_by(|a, b| names::compare(&a.version, &b.version));
        for release in &mut package.releases {
            for file in &mut release.files {
                let has_fix = |it: &mut Fixed| {
                    let name = names::file_name(&package.name, &release.version, &it.architecture);
                    file.name == placed_name(&name, group)
                        && names::compare(&it.version, &release.version).is_le()
                };
                let fixes = Vec::from_iter(fixed.extract_if(.., has_fix));
                if fixes.is_empty() {
                    continue;
                }
                let mut metadata: Metadata = from_metadata(&file.metadata);
                for fix in fixes {
                    let advisory = advisories.get(fix.advisory).cloned().unwrap_or_default();
                    size += advisory.len() as u64;
                    if size > MAX_BYTES {
                        return Err(Error::too_large("updateinfo.xml", MAX_BYTES));
                    }
                    let version = fix.version;
                    metadata.fixes.push(Fix { advisory, version });
                }
                file.metadata = to_metadata(&metadata)?;
            }
        }
    }
    Ok(())
}

/// Writes a group's `updateinfo.xml`, if it has advisories. Yanked files count, as later versions have their fixes.
pub(super) fn write(catalog: &Catalog, group: &str) -> Result<Option<Index>> {
    let mut updates = BTreeMap::<String, String>::new();
    for package in &catalog.packages {
        let files = package.releases.iter().flat_map(placed);
        for found in files.filter(|it| it.place == group) {
            let architecture = names::architecture_of(found.name).unwrap_or_default();
            for fix in from_metadata::<Metadata>(&found.file.metadata).fixes {
                let evr = Evr::parse(&fix.version);
                let file = names::file_name(&package.name, &fix.version, architecture);
                let element = format!(
                    "<package name=\"{}\" epoch=\"{}\" version=\"{}\" release=\"{}\" arch=\"{}\">\
                     <filename>{}</filename></package>\n",
                    escape_xml(&package.name),
                    escape_xml(evr.epoch),
                    escape_xml(evr.version),
                    escape_xml(evr.release),
                    escape_xml(architecture),
                    escape_xml(&file),
                );
                updates.entry(fix.advisory).or_default().push_str(&element);
            }
        }
    }
    if updates.is_empty() {
        return Ok(None);
    }
    let mut writer = IndexWriter::default();
    writer.push(&format!("{DECLARATION}<updates>\n"))?;
    for (advisory, packages) in updates {
        if let Some(start) = unpack::<String>(&advisory) {
            writer.push(&format!(
                "{start}<pkglist><collection>\n{packages}</collection></pkglist>\n</update>\n"
            ))?;
        }
    }
    writer.push("</updates>\n")?;
    writer.finish().map(Some)
}
