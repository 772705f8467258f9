//! A version's metadata, which has the shape of a V3 catalog entry, and reading it from a `.nuspec`.

use std::collections::BTreeMap;

use registry_common::parse::tree::{elements, text_at};
use registry_common::parse::{self, from_metadata};
use registry_protocol::{
    Dependency, Details, Error, OrInvalid, Package, Property, Release, Result, Site, encode_segment,
};
use roxmltree::Node;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

use super::chocolatey::LINKS;
use super::names::{self, Version};

/// The length at which a text of the manifest is cut.
const MAX_TEXT_BYTES: usize = 16 << 10;

/// The stored metadata of a version.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Manifest {
    /// The version as its author wrote it, with any build metadata.
    pub(super) version: String,
    #[serde(deserialize_with = "text")]
    pub(super) title: String,
    #[serde(deserialize_with = "text")]
    pub(super) description: String,
    #[serde(deserialize_with = "text")]
    pub(super) summary: String,
    #[serde(deserialize_with = "text")]
    pub(super) authors: String,
    #[serde(deserialize_with = "text")]
    pub(super) tags: String,
    #[serde(deserialize_with = "text")]
    pub(super) project_url: String,
    #[serde(deserialize_with = "text")]
    pub(super) icon_url: String,
    #[serde(deserialize_with = "text")]
    pub(super) license_url: String,
    #[serde(deserialize_with = "text")]
    pub(super) license_expression: String,
    #[serde(deserialize_with = "text")]
    pub(super) copyright: String,
    #[serde(deserialize_with = "text")]
    pub(super) release_notes: String,
    #[serde(deserialize_with = "text")]
    pub(super) min_client_version: String,
    pub(super) require_license_acceptance: bool,
    pub(super) package_types: Vec<PackageType>,
    pub(super) dependency_groups: Vec<Group>,
    /// The advisories that an upstream lists for the version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) vulnerabilities: Option<Vec<Value>>,
    /// The properties that Chocolatey adds to a V2 feed, by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) chocolatey: BTreeMap<String, String>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct PackageType {
    pub(super) name: String,
}

/// The dependencies for one target framework, or for all if that is empty.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Group {
    #[serde(deserialize_with = "text", skip_serializing_if = "String::is_empty")]
    pub(super) target_framework: String,
    pub(super) dependencies: Vec<Requirement>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Requirement {
    pub(super) id: String,
    /// Empty for any version.
    #[serde(deserialize_with = "text", skip_serializing_if = "String::is_empty")]
    pub(super) range: String,
}

/// Accepts a string, null or a list of strings, since feeds differ.
fn text<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Ok(match Value::deserialize(deserializer)? {
        Value::String(text) => text,
        Value::Array(items) => Vec::from_iter(items.iter().filter_map(Value::as_str)).join(", "),
        _ => String::new(),
    })
}

impl Manifest {
    /// Returns a version's metadata without anything that would break an index.
    pub(super) fn of(release: &Release) -> Self {
        let mut manifest: Self = from_metadata(&release.metadata);
        let build = Version::parse(&manifest.version).and_then(|it| it.build);
        manifest.version = build.map_or_else(
            || release.version.clone(),
            |it| format!("{}+{it}", release.version),
        );
        if Version::parse(&manifest.min_client_version).is_none() {
            manifest.min_client_version.clear();
        }
        for group in &mut manifest.dependency_groups {
            group.target_framework.retain(|c| !matches!(c, ':' | '|'));
            group
                .dependencies
                .retain(|it| names::check_id(&it.id).is_ok());
            for dependency in group
                .dependencies
                .iter_mut()
                .filter(|it| names::range_bounds(&it.range).is_none())
            {
                dependency.range.clear();
            }
        }
        manifest
    }

    /// Whether its version, or a bound of a dependency, needs Semantic Versioning 2.0.0.
    pub(super) fn is_semver2(&self) -> bool {
        let ranges = self
            .dependency_groups
            .iter()
            .flat_map(|group| &group.dependencies);
        let bounds = ranges.flat_map(|it| names::range_bounds(&it.range).unwrap_or_default());
        bounds
            .chain([self.version.as_str()])
            .filter_map(Version::parse)
            .any(|it| it.is_semver2())
    }

    pub(super) fn tag_list(&self) -> Vec<&str> {
        self.tags
            .split([' ', ',', ';', '\n', '\t'])
            .filter(|tag| !tag.is_empty())
            .collect()
    }

    pub(super) fn has_type(&self, name: &str) -> bool {
        self.type_names()
            .iter()
            .any(|it| it.eq_ignore_ascii_case(name))
    }

    pub(super) fn type_names(&self) -> Vec<&str> {
        match self.package_types.is_empty() {
            true => vec!["Dependency"],
            false => self
                .package_types
                .iter()
                .map(|it| it.name.as_str())
                .collect(),
        }
    }

    /// Returns the details without the README. An empty argument is taken from the manifest's links.
    fn details(&self, license: String, repository_url: String) -> Details {
        let or = |text: String, other: &str| {
            if text.is_empty() {
                other.to_owned()
            } else {
                text
            }
        };
        let authors = self.authors.split(',').map(str::trim);
        let links = LINKS.iter().filter_map(|(_, property, label)| {
            Some(Property {
                group: "Links".to_owned(),
                name: (*label).to_owned(),
                value: self.chocolatey.get(*property)?.clone(),
            })
        });
        Details {
            description: self.description.clone(),
            license: or(license, &self.license_url),
            homepage: self.project_url.clone(),
            repository_url: or(repository_url, self.property("PackageSourceUrl")),
            keywords: self.tag_list().into_iter().map(str::to_owned).collect(),
            authors: authors
                .filter(|it| !it.is_empty())
                .map(str::to_owned)
                .collect(),
            properties: links.collect(),
            ..Details::default()
        }
    }

    /// Returns one of Chocolatey's properties, or `""`.
    pub(super) fn property(&self, name: &str) -> &str {
        self.chocolatey.get(name).map_or("", String::as_str)
    }

    /// Returns the distinct dependencies of all frameworks.
    pub(super) fn dependencies(&self) -> Vec<Dependency> {
        let all = self
            .dependency_groups
            .iter()
            .flat_map(|group| &group.dependencies);
        let distinct = std::collections::BTreeSet::from_iter(all.map(|it| (&it.id, &it.range)));
        let dependency = |(id, range): (&String, &String)| Dependency {
            kind: "runtime".to_owned(),
            name: id.clone(),
            requirement: range.clone(),
        };
        distinct.into_iter().map(dependency).collect()
    }
}

/// Returns the address of a version's `.nupkg`.
pub(super) fn download_url(site: &Site, package: &Package, release: &Release) -> String {
    let [id, version] =
        [&package.name, &release.version].map(|it| encode_segment(&it.to_lowercase()));
    format!("{}/package/{id}/{version}/{id}.{version}.nupkg", site.url)
}

/// A parsed `.nuspec`.
pub(super) struct Nuspec {
    pub(super) id: String,
    /// The normalised version.
    pub(super) version: String,
    pub(super) manifest: Manifest,
    /// The details, without the README.
    pub(super) details: Details,
    /// The README's path in the archive, or `""`.
    pub(super) readme: String,
}

fn attribute(node: Node<'_, '_>, name: &str) -> String {
    node.attribute(name).unwrap_or_default().trim().to_owned()
}

fn parse_group(node: Node<'_, '_>) -> Result<Group> {
    let requirement = |node| {
        let (id, range) = (attribute(node, "id"), attribute(node, "version"));
        names::check_id(&id)?;
        names::range_bounds(&range).or_invalid(&format!(
            "the version range {range:?} of the dependency {id} is not valid"
        ))?;
        Ok(Requirement { id, range })
    };
    let dependencies = elements(node, "dependency")
        .into_iter()
        .map(requirement)
        .collect::<Result<_>>()?;
    Ok(Group {
        target_framework: attribute(node, "targetFramework"),
        dependencies,
    })
}

/// Parses the groups of dependencies. An old manifest has one list for all frameworks instead.
fn parse_groups(metadata: Node<'_, '_>) -> Result<Vec<Group>> {
    let mut groups = elements(metadata, "dependencies/group");
    if groups.is_empty() && !elements(metadata, "dependencies/dependency").is_empty() {
        groups = elements(metadata, "dependencies");
    }
    groups.into_iter().map(parse_group).collect()
}

pub(super) fn parse_nuspec(bytes: &[u8]) -> Result<Nuspec> {
    let source = parse::decode("the .nuspec", bytes)?;
    let tree = parse::xml("the .nuspec", &source)?;
    let metadata = elements(tree.root_element(), "metadata").first().copied();
    let metadata = metadata.or_invalid("the .nuspec has no metadata element")?;
    let text = |name: &str| {
        let mut text = text_at(metadata, name);
        text.truncate(text.floor_char_boundary(MAX_TEXT_BYTES));
        text
    };
    let attribute_at = |path, name| {
        elements(metadata, path)
            .first()
            .map(|it| attribute(*it, name))
            .unwrap_or_default()
    };
    let (id, written) = (text("id"), text("version"));
    names::check_id(&id)?;
    let invalid = || Error::invalid(format!("{written:?} is not a valid NuGet version"));
    let version = Version::parse(&written).ok_or_else(invalid)?.to_string();
    let types = elements(metadata, "packageTypes/packageType").into_iter();
    let links = LINKS.map(|(element, property, _)| (property.to_owned(), text(element)));
    let manifest = Manifest {
        version: written,
        title: text("title"),
        description: text("description"),
        summary: text("summary"),
        authors: text("authors"),
        tags: text("tags"),
        project_url: text("projectUrl"),
        icon_url: text("iconUrl"),
        license_url: text("licenseUrl"),
        license_expression: if attribute_at("license", "type") == "expression" {
            text("license")
        } else {
            String::new()
        },
        copyright: text("copyright"),
        release_notes: text("releaseNotes"),
        min_client_version: attribute(metadata, "minClientVersion"),
        require_license_acceptance: text("requireLicenseAcceptance").eq_ignore_ascii_case("true"),
        package_types: types
            .map(|it| PackageType {
                name: attribute(it, "name"),
            })
            .collect(),
        dependency_groups: parse_groups(metadata)?,
        vulnerabilities: None,
        chocolatey: links.into_iter().filter(|it| !it.1.is_empty()).collect(),
    };
    let details = manifest.details(text("license"), attribute_at("repository", "url"));
    Ok(Nuspec {
        id,
        version,
        manifest,
        details,
        readme: text("readme"),
    })
}
