//! One POM as it is written, and the store of those that registries have supplied.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use scan_core::TextFile;

use crate::lockfiles::tree::{self, Node};
use crate::lockfiles::{MAX_DECLARATIONS, MAX_EXCLUSIONS, NAME_BYTES, Parsed};

/// The most profiles of one POM.
const MAX_SECTIONS: usize = 500;
/// The most published POMs that are requested for one scan.
const MAX_PUBLISHED: usize = 10_000;
/// The most bytes of all published POMs together.
const PUBLISHED_BYTES: usize = 128 << 20;

/// The name and version of a Maven artifact.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Coordinates {
    /// `group:artifact`.
    pub(crate) name: String,
    pub(crate) version: String,
}

impl Coordinates {
    fn of(node: &Node) -> Self {
        Self::with_defaults(node, node)
    }

    fn with_defaults(node: &Node, defaults: &Node) -> Self {
        let text = |key| {
            if node.has(key) {
                node.text(key)
            } else {
                defaults.text(key)
            }
        };
        Self {
            name: format!("{}:{}", text("groupId"), text("artifactId")),
            version: text("version").to_owned(),
        }
    }

    pub(super) fn parts(&self) -> (&str, &str) {
        self.name.split_once(':').unwrap_or_default()
    }

    /// Returns the first two parts of its group, such as `com.example`.
    pub(super) fn organization(&self) -> &str {
        let group = self.parts().0;
        group
            .match_indices('.')
            .nth(1)
            .map_or(group, |(end, _)| &group[..end])
    }

    fn is_valid(&self) -> bool {
        let (group, artifact) = self.parts();
        self.name.len().max(self.version.len()) <= NAME_BYTES
            && group
                .split('.')
                .chain([artifact, &self.version])
                .all(|part| {
                    part.starts_with(|it: char| it != '.')
                        && part
                            .chars()
                            .all(|it| it.is_ascii_alphanumeric() || "._-+".contains(it))
                })
    }

    /// Returns the path of its POM in a registry, which needs no escaping.
    pub fn pom_path(&self) -> String {
        let ((group, artifact), version) = (self.parts(), &self.version);
        format!(
            "{}/{artifact}/{version}/{artifact}-{version}.pom",
            group.replace('.', "/")
        )
    }
}

/// A declared or managed dependency.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Declaration {
    pub(crate) id: Coordinates,
    /// The classifier and the type. It is empty for the main jar.
    pub(crate) variant: String,
    pub(crate) scope: String,
    pub(crate) optional: String,
    /// Each is `group:artifact`, where either may be `*`.
    pub(crate) exclusions: Vec<String>,
    /// Whether Gradle may not choose a higher version.
    pub(crate) is_strict: bool,
    /// 0 if it is in another file.
    pub(crate) line: u32,
}

impl Declaration {
    fn list(parent: &Node) -> Vec<Self> {
        let nodes = parent
            .below(&["dependencies"])
            .filter(|it| it.key == "dependency");
        let read = |node: &Node| Self {
            id: Coordinates::of(node),
            variant: format!(
                "{}{}",
                node.text("classifier"),
                node.text("type").trim_start_matches("jar")
            ),
            scope: node.text("scope").to_owned(),
            optional: node.text("optional").to_owned(),
            exclusions: node
                .below(&["exclusions"])
                .take(MAX_EXCLUSIONS)
                .map(|it| Coordinates::of(it).name)
                .collect(),
            is_strict: false,
            line: node.line.max(node.get("version").line),
        };
        nodes.map(read).collect()
    }

    /// Estimates its size in memory.
    pub(super) fn bytes(&self) -> usize {
        let texts = [
            &self.id.name,
            &self.id.version,
            &self.variant,
            &self.scope,
            &self.optional,
        ];
        texts
            .into_iter()
            .chain(&self.exclusions)
            .map(|it| size_of::<String>() + it.len())
            .sum()
    }

    /// Returns the text by which management and conflict resolution identify it.
    pub(crate) fn key(&self) -> String {
        format!("{}:{}", self.id.name, self.variant)
    }
}

/// The body of a POM, or one of its profiles.
#[derive(Debug)]
pub(super) struct Section {
    pub(super) id: String,
    /// Whether it applies to a build without options on a current JDK.
    pub(super) is_active: bool,
    pub(super) properties: HashMap<String, String>,
    pub(super) managed: Vec<Declaration>,
    pub(super) dependencies: Vec<Declaration>,
}

impl Section {
    fn of(node: &Node) -> Self {
        let activation = node.get("activation");
        let conditions = Vec::from_iter(
            activation
                .children
                .iter()
                .filter(|it| it.key != "activeByDefault"),
        );
        let holds = |it: &&Node| match it.key.as_str() {
            "jdk" => {
                it.text.trim_end_matches([' ', ')', ']']).ends_with(',') || it.text.starts_with('!')
            }
            "property" => it.text("name").starts_with('!') || it.text("value").starts_with('!'),
            _ => false,
        };
        Self {
            id: node.text("id").to_owned(),
            is_active: node.key == "project"
                || activation.text("activeByDefault") == "true"
                || !conditions.is_empty() && conditions.iter().all(holds),
            properties: node
                .below(&["properties"])
                .map(|it| (it.key.clone(), it.text.trim().to_owned()))
                .collect(),
            managed: Declaration::list(node.get("dependencyManagement")),
            dependencies: Declaration::list(node),
        }
    }
}

#[derive(Debug)]
pub(super) struct Parent {
    pub(super) id: Coordinates,
    pub(super) relative_path: String,
    pub(super) line: u32,
}

#[derive(Debug)]
pub(super) struct Pom {
    /// `None` for a published POM.
    pub(super) path: Option<String>,
    pub(super) id: Coordinates,
    pub(super) parent: Option<Parent>,
    pub(super) sections: Vec<Section>,
}

impl Pom {
    pub(super) fn parse(file: &TextFile) -> Parsed<Self> {
        let project = tree::xml(file)?;
        if project.key != "project" {
            return Err("the root element is not <project>".into());
        }
        let parent = project.get("parent");
        let id = Coordinates::with_defaults(&project, parent);
        let mut sections = Vec::from_iter(
            [&project]
                .into_iter()
                .chain(project.below(&["profiles"]))
                .map(Section::of),
        );
        let declarations: usize = sections
            .iter()
            .map(|it| it.dependencies.len() + it.managed.len())
            .sum();
        if sections.len() > MAX_SECTIONS || declarations > MAX_DECLARATIONS {
            return Err(format!(
                "more than {MAX_SECTIONS} profiles or {MAX_DECLARATIONS} dependencies"
            )
            .into());
        }
        // A relocated artifact is treated as depending on its successor.
        let relocation = project.get("distributionManagement").get("relocation");
        if relocation.line > 0 {
            let mut successor = Coordinates::with_defaults(relocation, &project);
            if successor.version.is_empty() {
                successor.version.clone_from(&id.version);
            }
            sections[0].dependencies.push(Declaration {
                id: successor,
                ..Declaration::default()
            });
        }
        let parent = (parent.line > 0).then(|| Parent {
            id: Coordinates::of(parent),
            relative_path: if parent.has("relativePath") {
                parent.text("relativePath")
            } else {
                ".."
            }
            .to_owned(),
            line: parent.line,
        });
        Ok(Self {
            path: Some(file.path.clone()),
            id,
            parent,
            sections,
        })
    }
}

/// A POM from a registry. Cheap to clone.
#[derive(Clone, Debug)]
pub struct PublishedPom {
    pom: Option<Arc<Pom>>,
    /// The size of its text.
    pub bytes: usize,
}

impl PublishedPom {
    /// Parses a POM. One that is invalid counts as missing.
    pub fn parse(content: &[u8]) -> Self {
        let pom = TextFile::decode("pom.xml", content)
            .ok()
            .and_then(|it| Pom::parse(&it).ok());
        Self {
            pom: pom.map(|it| Arc::new(Pom { path: None, ..it })),
            bytes: content.len(),
        }
    }
}

/// The POMs that registries have supplied, and those that are still needed. The default asks for none.
#[derive(Debug, Default)]
pub struct PublishedPoms {
    known: HashMap<Coordinates, Option<Arc<Pom>>>,
    wanted: BTreeSet<Coordinates>,
    bytes: usize,
    is_fetching: bool,
}

impl PublishedPoms {
    /// Sets whether missing POMs are recorded. Results are provisional while any is.
    pub fn set_fetching(&mut self, is_fetching: bool) {
        self.is_fetching = is_fetching;
    }

    /// Returns the POMs to fetch before the manifests are read again. Each is returned once.
    pub fn take_wanted(&mut self) -> BTreeSet<Coordinates> {
        std::mem::take(&mut self.wanted)
    }

    /// Adds a fetched POM.
    pub fn insert(&mut self, id: Coordinates, published: PublishedPom) {
        self.bytes += published.bytes;
        self.known
            .insert(id, published.pom.filter(|_| self.bytes <= PUBLISHED_BYTES));
    }

    pub(super) fn is_wanted(&self, id: &Coordinates) -> bool {
        self.wanted.contains(id)
    }

    pub(super) fn get(&mut self, id: &Coordinates) -> Option<Arc<Pom>> {
        if self.is_fetching
            && !self.known.contains_key(id)
            && id.is_valid()
            && self.known.len() < MAX_PUBLISHED
            && self.bytes < PUBLISHED_BYTES
        {
            self.known.insert(id.clone(), None);
            self.wanted.insert(id.clone());
        }
        self.known.get(id)?.clone()
    }
}
