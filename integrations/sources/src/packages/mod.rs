//! The package versions of a repository or its owner, and the downloads of their files.

mod gitea;
mod github;
mod gitlab;
mod image;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use platform_outbound::HttpResponse;
use runtime::Timestamp;
use serde_json::Value;

pub use self::image::ImageReader;
use crate::client::{Client, on_origin};
use crate::error::{Result, SourceError};
use crate::json::Fields;
use crate::paging::{Endpoint, Paging};
use crate::{Service, Source};

const SEGMENT: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~')
    .remove(b'@');

/// A version of a package, or a tag of a container image.
#[derive(Clone, Debug, Default)]
pub struct Package {
    /// Its type, such as `npm` or `container`.
    pub kind: String,
    /// Its name. A Maven name is `group:artifact`.
    pub name: String,
    /// Its version. That of an image is a tag or a digest.
    pub version: String,
    /// The further tags of an image.
    pub tags: Vec<String>,
    /// When it was published.
    pub created: Option<Timestamp>,
    /// Whether it belongs to the repository. Otherwise it belongs only to the owner.
    pub is_linked: bool,
    /// Whether it is private even if the repository is public.
    pub is_private: bool,
    /// The address below which its files are; empty if its type cannot be read.
    registry: String,
    /// The address of the list of its files, if there is one.
    listing: String,
}

impl Package {
    /// Returns whether its files can be read from this service.
    pub fn is_supported(&self) -> bool {
        !self.registry.is_empty()
    }
}

/// The packages of a source.
#[derive(Debug, Default)]
pub struct Packages {
    /// The versions, oldest first.
    pub versions: Vec<Package>,
    /// Why some lists could not be read.
    pub refusals: Vec<SourceError>,
}

impl Packages {
    /// Reads a whole list. One that the source hides is empty, and its refusal is noted.
    async fn list(&mut self, client: &Client, endpoint: Endpoint) -> Result<Vec<Value>> {
        match endpoint.all(client).await {
            Err(error) if !error.is_temporary() => {
                self.refusals.push(error);
                Ok(Vec::new())
            }
            result => result,
        }
    }
}

/// A file of a [`Package`].
#[derive(Clone, Debug, Default)]
pub struct PackageFile {
    /// Its name.
    pub name: String,
    /// Whether the name is a guess, because the service does not list files.
    pub is_guess: bool,
    /// The dist-tags of an npm version.
    pub tags: Vec<String>,
    /// Its SHA-256 hash, if the source states one.
    pub sha256: String,
    url: String,
}

impl PackageFile {
    /// Describes a file in a directory.
    fn new(directory: &str, name: String) -> Self {
        Self {
            url: format!("{directory}/{}", path(&name)),
            name,
            ..Self::default()
        }
    }
}

pub(crate) fn segment(text: &str) -> String {
    utf8_percent_encode(text, SEGMENT).to_string()
}

/// Encodes a name and keeps its slashes.
pub(crate) fn path(text: &str) -> String {
    Vec::from_iter(text.split('/').map(segment)).join("/")
}

fn linked_list(url: String, query: &str) -> Endpoint {
    Endpoint(format!("{url}?per_page=100{query}"), Paging::Links)
}

/// Returns whether a package names this repository, or `None` if it names another.
fn link_of(json: &Value, names: &[String]) -> Option<bool> {
    match json.word("/repository/full_name") {
        "" => Some(false),
        name => name.eq_ignore_ascii_case(&names.join("/")).then_some(true),
    }
}

/// Returns the directory of a Maven version.
fn maven_directory(package: &Package) -> String {
    let (group, artifact) = package.name.split_once(':').unwrap_or_default();
    let (group, version) = (group.replace('.', "/"), &package.version);
    path(&format!("{group}/{artifact}/{version}"))
}

/// Returns whether a registry computes a file from the others.
fn is_derived(kind: &str, file: &str) -> bool {
    let endings: &[&str] = match kind {
        "maven" => &["maven-metadata.xml", ".md5", ".sha1", ".sha256", ".sha512"],
        "nuget" => &[".nuspec"],
        _ => &[],
    };
    endings.iter().any(|ending| file.ends_with(ending))
}

impl Source {
    /// Lists the package versions of the repository, and those of its owner that have no repository.
    #[boxed::future]
    pub async fn packages(&self) -> Result<Packages> {
        let mut packages = Packages::default();
        match self.service() {
            Service::Gitea => gitea::list(self, &mut packages).await?,
            Service::GitHub => github::list(self, &mut packages).await?,
            Service::GitLab => gitlab::list(self, &mut packages).await?,
            Service::Bitbucket => {}
        }
        let key = |it: &Package| (it.created, it.name.clone(), it.version.clone());
        packages.versions.sort_by_cached_key(key);
        Ok(packages)
    }

    /// Lists the files of a version that is no image, in an order in which a registry accepts them.
    #[boxed::future]
    pub async fn package_files(&self, package: &Package) -> Result<Vec<PackageFile>> {
        if package.kind == "npm" {
            return self.npm_tarball(package).await.map(|file| vec![file]);
        } else if package.listing.is_empty() {
            return Ok(github::files(package));
        }
        let mut listed = match self.service() {
            Service::GitLab => (linked_list(package.listing.clone(), "").all(&self.client)).await?,
            _ => self.client.get(&package.listing).await?.0.list("").to_vec(),
        };
        // GitLab keeps every upload of a name, and serves the last.
        listed.sort_by_key(|json| std::cmp::Reverse(json.count("/id")));
        let mut files = Vec::from_iter(listed.iter().map(|json| {
            let directory = match json.word("/file_sha256") {
                hash if package.kind == "pypi" && !hash.is_empty() => {
                    format!("{}/{}", package.registry, segment(hash))
                }
                _ => package.registry.clone(),
            };
            let mut file = PackageFile::new(&directory, json.first_text(&["/file_name", "/name"]));
            if package.kind == "generic" {
                if self.service() == Service::GitLab {
                    // GitLab lists a file in a directory under its encoded path.
                    let name = percent_decode_str(&file.name).decode_utf8_lossy();
                    file = PackageFile::new(&directory, name.into_owned());
                }
                file.sha256 = json.first_text(&["/file_sha256", "/sha256"]);
            }
            file
        }));
        files.retain(|file| !is_derived(&package.kind, &file.name));
        // Symbols and signatures come after their package.
        files.sort_by(|a, b| a.name.cmp(&b.name));
        files.dedup_by(|later, first| later.name == first.name);
        Ok(files)
    }

    async fn npm_tarball(&self, package: &Package) -> Result<PackageFile> {
        let url = format!("{}/{}", package.registry, segment(&package.name));
        let (packument, _) = self.client.get(&url).await?;
        let tarball = packument["versions"][&package.version].word("/dist/tarball");
        if tarball.is_empty() {
            return Err(SourceError::NotFound(url));
        }
        let tags = packument["dist-tags"].as_object().into_iter().flatten();
        let tags = tags.filter(|(_, version)| **version == package.version);
        Ok(PackageFile {
            name: "package.tgz".to_owned(),
            is_guess: false,
            sha256: String::new(),
            tags: tags.map(|(tag, _)| tag.clone()).collect(),
            url: on_origin(&url, tarball)?,
        })
    }

    /// Starts the download of a package's file.
    #[boxed::future]
    pub async fn download_package(
        &self,
        package: &Package,
        file: &PackageFile,
    ) -> Result<HttpResponse> {
        // Each registry is sure to take the kind of credentials that its own clients send.
        let takes_token = package.kind == "npm"
            || (matches!(package.kind.as_str(), "maven" | "generic")
                && self.service() == Service::GitLab);
        let mut request = self.client.file_request(&file.url, "*/*")?;
        if !takes_token {
            self.client.use_basic(&mut request);
        }
        self.client.send(request).await
    }
}
