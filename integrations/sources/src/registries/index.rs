//! The indexes by which clients resolve versions at the source.

use http::header;
use serde::{Deserialize, Serialize};

use super::{File, Item, Product, RegistrySource, Repository, Task};
use crate::client::on_origin;
use crate::error::{Result, SourceError};

/// The index of one package, or of one section of a repository.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Index {
    /// Its repository.
    pub repository: Repository,
    /// The package or the section.
    pub name: String,
    /// A text that changes with its content; empty if the source does not list it as a file.
    pub revision: String,
}

impl Index {
    /// Describes an index that the source does not list.
    pub fn new(repository: &Repository, name: &str) -> Self {
        Self {
            repository: repository.clone(),
            name: name.to_owned(),
            revision: String::new(),
        }
    }

    /// Returns whether it covers a section rather than one package.
    pub fn is_catalog(&self) -> bool {
        matches!(
            self.repository.kind.as_str(),
            "alpine" | "conan" | "conda" | "cran" | "debian" | "helm" | "rpm"
        )
    }

    /// Returns the item that compares it.
    pub fn into_item(self) -> Item {
        self.repository
            .item(&format!("{} (index)", self.name), Task::Index(self.clone()))
    }

    /// Recognises an index among the files that a registry computes.
    pub(super) fn of_file(file: &File) -> Option<Self> {
        let parts = Vec::from_iter(file.path.split('/'));
        let name = match (file.repository.kind.as_str(), &parts[..]) {
            ("npm", [".npm", name @ .., "package.json"]) if !name.contains(&"-") => name.join("/"),
            ("pypi", ["simple", name, ""] | [".pypi", name, _])
            | ("rubygems", ["info", name])
            | ("hex", ["packages", name]) => (*name).to_owned(),
            ("npm", _) if !file.path.starts_with('.') && !parts.contains(&"-") => file.path.clone(),
            ("cargo", [_, .., name]) if !name.contains('.') && parts[0] != ".git" => {
                (*name).to_owned()
            }
            ("maven", [group @ .., artifact, "maven-metadata.xml"])
                if !group.is_empty() && !artifact.ends_with("SNAPSHOT") =>
            {
                format!("{}:{artifact}", group.join("."))
            }
            ("debian", ["dists", suite, _, directory, "Packages.gz"]) => {
                format!("{suite} {}", directory.strip_prefix("binary-")?)
            }
            ("helm", ["index.yaml"]) => String::new(),
            ("rpm", [section @ .., "repodata", "repomd.xml"])
            | ("conda", [section @ .., "repodata.json"])
            | ("alpine", [section @ .., "APKINDEX.tar.gz"])
            | ("cran", [section @ .., "PACKAGES.gz"]) => section.join("/"),
            _ => return None,
        };
        // A Debian section spans the files of several components.
        let hash = file
            .hashes
            .strongest()
            .filter(|_| file.repository.kind != "debian");
        let revision = hash
            .map(|it| format!("{it} {}", file.modified))
            .unwrap_or_default();
        Some(Self {
            revision,
            ..Self::new(&file.repository, &name)
        })
    }
}

impl RegistrySource {
    /// Returns the address that a repository's clients are given.
    pub fn client_url(&self, repository: &Repository) -> String {
        let at = |protocol| self.protocol_path(protocol, repository);
        self.url(&match repository.kind.as_str() {
            "alpine" | "conda" | "cran" | "debian" | "maven" | "rpm" => self.files_path(repository),
            "cargo" if self.selection.product == Product::Artifactory => at("cargo") + "/index",
            "pypi" => at("pypi") + "/simple",
            "nuget" => at("nuget/v3") + "/index.json",
            "rubygems" => at("gems"),
            kind => at(kind),
        })
    }

    /// Returns the address of a Terraform package's versions. Artifactory joins the repository to the namespace.
    pub fn terraform_versions_url(&self, index: &Index) -> String {
        let (repository, name) = (&index.repository, &index.name);
        let (service, separator) = if name.matches('/').count() == 1 {
            ("providers", "-rt-ns-")
        } else {
            ("modules", "__")
        };
        match self.selection.product {
            Product::Artifactory => self.url(&format!(
                "/api/terraform/v1/{service}{}{separator}{name}/versions",
                self.files_path(repository)
            )),
            _ => format!(
                "{}/v1/{service}/{name}/versions",
                self.client_url(repository)
            ),
        }
    }

    /// Reads a document that an index links to, always from the source's own host.
    #[boxed::future]
    pub async fn document(&self, url: &str, accept: &'static str) -> Result<Option<Vec<u8>>> {
        let mut request = self.client.json_request(&on_origin(&self.url("/"), url)?)?;
        let accept = if accept.is_empty() { "*/*" } else { accept };
        request
            .headers
            .insert(header::ACCEPT, header::HeaderValue::from_static(accept));
        match self.client.send(request).await {
            Err(SourceError::NotFound(_)) => Ok(None),
            response => Ok(Some(response?.bytes().await?)),
        }
    }
}
