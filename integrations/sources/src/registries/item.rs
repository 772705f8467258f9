//! The items that a registry lists. They are stored as JSON.

use std::collections::BTreeMap;

use runtime::Timestamp;
use serde::{Deserialize, Serialize};

/// Something that a registry holds.
#[derive(Clone, Debug)]
pub struct Item {
    /// The package type, or `repository`.
    pub kind: String,
    /// Its name in reports. Only the pages of a list share one.
    pub name: String,
    /// The action that an import takes.
    pub task: Task,
}

impl Item {
    /// Creates an item.
    pub fn new(kind: &str, name: String, task: Task) -> Self {
        Self {
            kind: kind.to_owned(),
            name,
            task,
        }
    }
}

/// The work for one item.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Task {
    /// Read a page of a list.
    List(List),
    /// Copy a file.
    File(File),
    /// Copy an image.
    Image(Image),
    /// Set a dist-tag of an npm package.
    DistTag {
        /// The package.
        name: String,
        /// The tag.
        tag: String,
        /// The version that it names.
        version: String,
    },
    /// Deprecate a version of an npm package.
    Deprecation {
        /// The package.
        name: String,
        /// The version.
        version: String,
        /// The text that clients show.
        message: String,
    },
    /// Compare an index with the packages here.
    Index(super::Index),
    /// Give a version the state that its index shows.
    State {
        /// The package's name here.
        name: String,
        /// The version.
        version: String,
        /// `active`, `deprecated` or `yanked`.
        state: String,
        /// The text that clients show.
        reason: String,
    },
    /// Report why it is not meant to be copied.
    Skip(String),
    /// Report why it cannot be copied.
    LeaveOut(String),
}

/// A page of a list. Tokens and queries are empty for the first page.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum List {
    /// The top level of the server.
    Root,
    /// The files of a Nexus repository, from a continuation token on.
    Assets(Repository, String),
    /// A folder of an Artifactory repository.
    Folder(Repository, String),
    /// The document of an npm package.
    Packument(Repository, String),
    /// The images of a registry, by the page's query.
    Catalog(Repository, String),
    /// The tags of an image, by the page's query.
    Tags(Image, String),
    /// The signatures and other attachments of a manifest, by the page's query.
    Referrers(Image, String),
    /// Harbor's projects, by the page's number.
    Projects(u64),
    /// The images of a Harbor project.
    Project(String, u64),
    /// The manifests of an image in Harbor.
    Artifacts(Image, u64),
}

/// A repository of Nexus or Artifactory. Other servers have one without a name.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Repository {
    /// Its name.
    pub name: String,
    /// The package type that its content gets.
    pub kind: String,
    /// Whether its format allows Ivy's layout beside Maven's.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) allows_ivy: bool,
}

impl Repository {
    pub(super) fn unnamed(kind: &str) -> Self {
        Self {
            kind: kind.to_owned(),
            ..Self::default()
        }
    }

    /// Returns the item that reads the tags of its images as clients see them, if it has images.
    pub(super) fn catalog(&self) -> Option<Item> {
        (self.kind == "container").then(|| {
            self.item(
                "(images)",
                Task::List(List::Catalog(self.clone(), String::new())),
            )
        })
    }

    /// Returns the item that reports that only tags lead to its images.
    pub(super) fn without_file_list(&self) -> Item {
        self.item(
            "(untagged images)",
            Task::Skip("the source did not serve its list of files".to_owned()),
        )
    }

    /// Creates an item below it.
    pub fn item(&self, name: &str, task: Task) -> Item {
        let name = format!("{}/{name}", self.name);
        Item::new(&self.kind, name.trim_matches('/').to_owned(), task)
    }
}

/// The hashes that a source states, in hexadecimal. Each may be empty.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Hashes {
    /// SHA-1.
    pub sha1: String,
    /// SHA-256.
    pub sha256: String,
    /// SHA-512.
    pub sha512: String,
}

impl Hashes {
    /// Returns the strongest of them.
    pub fn strongest(&self) -> Option<&str> {
        [&self.sha512, &self.sha256, &self.sha1]
            .into_iter()
            .map(String::as_str)
            .find(|it| !it.is_empty())
    }
}

/// A file of a repository.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct File {
    /// Its repository.
    pub repository: Repository,
    /// Its path, not encoded and without a leading slash.
    pub path: String,
    /// Its hashes.
    pub hashes: Hashes,
    /// When it was published.
    pub created: Option<Timestamp>,
    /// Properties by Artifactory's names, such as `deb.distribution`.
    pub properties: BTreeMap<String, Vec<String>>,
    /// The times of change that its list states, of its content and its properties.
    #[serde(default)]
    pub modified: String,
}

impl File {
    pub(super) fn new(repository: &Repository, path: &str) -> Self {
        Self {
            repository: repository.clone(),
            path: path.trim_start_matches('/').to_owned(),
            ..Self::default()
        }
    }

    /// Returns the last part of its path.
    pub fn name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or_default()
    }

    /// Returns whether it is the metadata of a Maven snapshot, which names the build that clients get.
    pub fn is_snapshot_metadata(&self) -> bool {
        self.repository.kind == "maven"
            && !self.path.starts_with('.')
            && self.path.ends_with("-SNAPSHOT/maven-metadata.xml")
    }

    /// Returns whether it is an index or a checksum, which a registry computes from other files.
    fn is_derived(&self) -> bool {
        let (path, name) = (self.path.as_str(), self.name());
        let ends = |endings: &[&str]| endings.iter().any(|it| name.ends_with(it));
        match self.repository.kind.as_str() {
            "generic" => false,
            // Both products keep indexes in folders such as `.npm` and `.index`.
            _ if path.starts_with('.') || ends(&[".md5", ".sha1", ".sha256", ".sha512"]) => true,
            "maven" => matches!(name, "maven-metadata.xml" | "archetype-catalog.xml"),
            // Nexus lists a packument under its package's name.
            "npm" => {
                !ends(&[".tgz"]) && path.matches('/').count() == usize::from(path.starts_with('@'))
            }
            "pypi" => (path.starts_with("simple/") && path.ends_with('/')) || ends(&[".metadata"]),
            "rubygems" => {
                ends(&[".gemspec.rz", "specs.4.8.gz", "specs.4.8", ".ruby"])
                    || path.starts_with("info/")
                    || matches!(path, "versions" | "names")
            }
            "helm" => name == "index.yaml",
            "cargo" => {
                name == "config.json" || !(path.starts_with("crates/") || name.contains('.'))
            }
            "go" => ends(&[".mod", ".info"]) || name == "list",
            "debian" => path.starts_with("dists/") && !ends(&["deb"]),
            "rpm" => path.split('/').any(|it| it == "repodata"),
            "alpine" => name == "APKINDEX.tar.gz",
            "cran" => name.starts_with("PACKAGES") || name == "archive.rds",
            "conda" => name.contains("repodata.json") || name == "channeldata.json",
            "conan" => matches!(name, "index.json" | ".timestamp"),
            "hex" => matches!(path, "versions" | "names") || path.starts_with("packages/"),
            _ => false,
        }
    }

    /// Returns whether it is named after its directories, as `ARTIFACT/VERSION/ARTIFACT-VERSION…`.
    fn has_maven_layout(&self) -> bool {
        match Vec::from_iter(self.path.split('/'))[..] {
            [.., artifact, version, name] => {
                // An sbt plugin's directory has suffixes that its files lack.
                let stem = artifact.split('_').next().unwrap_or(artifact);
                name.starts_with(stem)
                    && name.contains(&format!("-{}", version.trim_end_matches("SNAPSHOT")))
            }
            _ => false,
        }
    }

    /// Returns the image of which it is the manifest, in the layout of Nexus or of Artifactory.
    fn into_image(self) -> Option<Item> {
        let (name, reference) = match self.name() {
            "manifest.json" | "list.manifest.json" => {
                self.path.rsplit_once('/')?.0.rsplit_once('/')?
            }
            _ => self.path.strip_prefix("v2/")?.rsplit_once("/manifests/")?,
        };
        let digest = Some(&self.hashes.sha256)
            .filter(|it| !it.is_empty())
            .map(|it| format!("sha256:{it}"));
        let image = Image {
            digest: digest.unwrap_or_default(),
            ..Image::new(&self.repository, name)
        };
        Some(image.version(&reference.replace("sha256__", "sha256:"), self.created))
    }

    /// Returns the work for a listed file: copying it, comparing it if it is an index, or none.
    pub(super) fn into_item(mut self) -> Option<Item> {
        if self.repository.kind == "container" {
            return self.into_image();
        } else if self.is_snapshot_metadata() {
            // It is sent after the builds, and not stored.
        } else if self.is_derived() {
            return super::Index::of_file(&self).map(super::Index::into_item);
        } else if self.repository.allows_ivy && !self.has_maven_layout() {
            "generic".clone_into(&mut self.repository.kind);
        }
        Some(self.repository.item(&self.path, Task::File(self.clone())))
    }
}

/// A container image or another OCI artifact.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Image {
    pub(super) repository: Repository,
    /// Its name at the source.
    pub(super) name: String,
    /// A tag or a digest; empty for the image as a whole.
    pub reference: String,
    /// When it was pushed.
    pub created: Option<Timestamp>,
    /// The digest that its list states; may be empty.
    #[serde(default)]
    pub digest: String,
}

impl Image {
    pub(super) fn new(repository: &Repository, name: &str) -> Self {
        Self {
            repository: repository.clone(),
            name: name.to_owned(),
            ..Self::default()
        }
    }

    /// Returns the item of one of its tags or digests.
    pub(super) fn version(&self, reference: &str, created: Option<Timestamp>) -> Item {
        let separator = if reference.contains(':') { '@' } else { ':' };
        let image = Self {
            reference: reference.to_owned(),
            created,
            ..self.clone()
        };
        self.repository.item(
            &format!("{}{separator}{reference}", self.name),
            Task::Image(image),
        )
    }

    /// Returns the item that lists the attachments of one of its manifests, from a page's query on.
    pub fn referrers(&self, digest: &str, query: String) -> Item {
        let image = Self {
            reference: digest.to_owned(),
            created: None,
            digest: String::new(),
            ..self.clone()
        };
        let name = format!("{}@{digest} (referrers)", self.name);
        self.repository
            .item(&name, Task::List(List::Referrers(image, query)))
    }
}
