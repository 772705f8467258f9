//! Bills of materials in CycloneDX and SPDX. A package is identified by its package URL.

use std::collections::{BTreeMap, HashMap, HashSet};

use percent_encoding::percent_decode_str;
use scan_core::{SkipReason, Skipped, TextFile};

use super::resolver::{Gap, Listing, Manifest};
use super::tree::{self, Node};
use super::{Entry, MAX_ENTRIES, Origin, Parsed};

#[derive(Default)]
struct Component<'a> {
    id: &'a str,
    name: &'a str,
    version: &'a str,
    purl: &'a str,
    license: String,
    is_dev: bool,
}

#[derive(Default)]
struct Document<'a> {
    components: Vec<Component<'a>>,
    /// The ids of what the document describes.
    roots: HashSet<&'a str>,
    edges: HashMap<&'a str, Vec<String>>,
}

fn cyclonedx(root: &Node) -> Document<'_> {
    let (mut document, subject) = (Document::default(), root.get("metadata").get("component"));
    document.roots.insert(subject.text("bom-ref"));
    let mut stack = Vec::from_iter(
        root.below(&["components"])
            .chain(subject.below(&["components"])),
    );
    while let Some(node) = stack.pop() {
        stack.extend(node.below(&["components"]));
        // JSON wraps each licence in one more object than XML does.
        let licenses = node.below(&["licenses"]).flat_map(|it| {
            [
                it.get("license").text("id"),
                it.text("expression"),
                it.text("id"),
                it.text.trim(),
            ]
        });
        if node.has("purl") || matches!(node.text("type"), "library" | "framework") {
            document.components.push(Component {
                id: node.text("bom-ref"),
                name: node.text("name"),
                version: node.text("version"),
                purl: node.text("purl"),
                license: Vec::from_iter(licenses.filter(|it| !it.is_empty())).join(" AND "),
                is_dev: node.text("scope") == "excluded",
            });
        }
    }
    for node in root.below(&["dependencies"]) {
        let nested = node
            .children
            .iter()
            .filter(|it| it.key == "dependency")
            .map(|it| it.get("ref"));
        let required = node
            .below(&["dependsOn"])
            .chain(nested)
            .map(|it| it.text.clone());
        document
            .edges
            .entry(node.text("ref"))
            .or_default()
            .extend(required);
    }
    document
}

fn spdx(root: &Node) -> Document<'_> {
    let mut document = Document::default();
    document.roots.extend(
        root.below(&["documentDescribes"])
            .map(|it| it.text.as_str()),
    );
    for node in root.below(&["relationships"]) {
        let (from, to) = (node.text("spdxElementId"), node.text("relatedSpdxElement"));
        match node.text("relationshipType") {
            "DESCRIBES" => _ = document.roots.insert(to),
            "DEPENDS_ON" => document.edges.entry(from).or_default().push(to.to_owned()),
            kind if kind.ends_with("DEPENDENCY_OF") => {
                document.edges.entry(to).or_default().push(from.to_owned())
            }
            _ => {}
        }
    }
    for node in root.below(&["packages"]) {
        let purl = node
            .below(&["externalRefs"])
            .find(|it| it.text("referenceType") == "purl");
        let mut licenses = ["licenseConcluded", "licenseDeclared"]
            .into_iter()
            .map(|it| node.text(it));
        document.components.push(Component {
            id: node.text("SPDXID"),
            name: node.text("name"),
            version: node.text("versionInfo"),
            purl: purl.map_or("", |it| it.text("referenceLocator")),
            license: licenses
                .find(|it| !matches!(*it, "" | "NOASSERTION" | "NONE"))
                .unwrap_or_default()
                .to_owned(),
            is_dev: false,
        });
    }
    document
}

/// Returns the ecosystem and the entry of a component, if advisories can match it.
fn identify(component: &Component<'_>) -> Option<(&'static str, Entry)> {
    let (kind, rest) = component
        .purl
        .strip_prefix("pkg:")?
        .split(['?', '#'])
        .next()?
        .split_once('/')?;
    let (name, version) = rest
        .rsplit_once('@')
        .filter(|it| !it.0.is_empty())
        .unwrap_or((rest, component.version));
    let [name, version] =
        [name, version].map(|it| percent_decode_str(it).decode_utf8_lossy().into_owned());
    let (ecosystem, name) = match kind.to_ascii_lowercase().as_str() {
        "npm" => ("npm", name),
        "pypi" => ("PyPI", name),
        "cargo" => ("crates.io", name),
        // Syft moves the end of a long module path into the subpath.
        "golang" if component.name.starts_with(&name) => ("Go", component.name.to_owned()),
        "golang" => ("Go", name),
        "maven" => ("Maven", name.replace('/', ":")),
        "gem" => ("RubyGems", name),
        "nuget" => ("NuGet", name),
        "composer" => ("Packagist", name),
        _ => return None,
    };
    let version = if ecosystem == "Go" {
        version.trim_start_matches("go").trim_start_matches('v')
    } else {
        &version
    };
    let is_exact = version.contains(|it: char| it.is_ascii_digit())
        && !version.contains(['^', '~', '*', '>', '<', ',', '$']);
    Some((
        ecosystem,
        Entry {
            is_dev: component.is_dev,
            license: component.license.clone(),
            keys: vec![component.id.to_owned()],
            ..Entry::new(&name, if is_exact { version } else { "" }, 0)
        },
    ))
}

fn read(file: &TextFile) -> Parsed<Manifest> {
    const EXPECTED: &str = "expected CycloneDX in JSON or XML, or SPDX 2 in JSON";
    let root = match file.text().trim_start().chars().next() {
        Some('<') => tree::xml(file)?,
        Some('{') => tree::json(file)?,
        _ => return Err(EXPECTED.into()),
    };
    let mut document = if root.key == "bom" || root.text("bomFormat") == "CycloneDX" {
        cyclonedx(&root)
    } else if root.text("spdxVersion").starts_with("SPDX-2") {
        spdx(&root)
    } else {
        return Err(EXPECTED.into());
    };
    if document.components.len() > MAX_ENTRIES {
        return Err(format!("more than {MAX_ENTRIES} packages").into());
    }
    document.roots.remove("");
    let direct = Vec::from_iter(
        document
            .roots
            .iter()
            .filter_map(|it| document.edges.get(it))
            .flatten()
            .cloned(),
    );
    let (mut groups, mut gaps) = (BTreeMap::<_, Vec<_>>::new(), Listing::default());
    for component in &document.components {
        match identify(component) {
            Some((ecosystem, mut entry)) => {
                if entry.version.is_empty() || !entry.is_listed() {
                    gaps.gap(Gap::Version, &entry.name);
                }
                entry.requires = document.edges.remove(component.id).unwrap_or_default();
                // Without the project's own edges, nothing tells which packages are direct.
                entry.keys.retain(|_| !direct.is_empty());
                groups.entry(ecosystem).or_default().push(entry);
            }
            // The actions of workflows have a scan of their own.
            None if document.roots.contains(component.id)
                || component.purl.starts_with("pkg:github") => {}
            None => gaps.gap(Gap::Source, component.name),
        }
    }
    let mut manifest = Manifest {
        unchecked: gaps.describe_gaps(&file.path),
        ..Manifest::default()
    };
    for (ecosystem, mut entries) in groups {
        if !direct.is_empty() {
            entries.push(Entry {
                origin: Origin::Project,
                requires: direct.clone(),
                ..Entry::default()
            });
        }
        let offset = manifest.dependencies.len();
        for mut it in super::link(ecosystem, &entries) {
            it.requires
                .iter_mut()
                .chain(&mut it.through)
                .for_each(|index| *index += offset);
            manifest.dependencies.push(it);
        }
    }
    Ok(manifest)
}

/// Reads a bill of materials: CycloneDX in JSON or XML, or SPDX 2 in JSON.
pub fn parse_sbom(file: &TextFile) -> Result<Manifest, Skipped> {
    read(file).map_err(|error| Skipped::new(&file.path, SkipReason::Unparsable).because(error))
}
