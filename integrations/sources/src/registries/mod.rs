//! Readers for the hosted content of Nexus, Artifactory, Harbor, Verdaccio and OCI registries.
//!
//! A registry is read as a tree of [`Item`]s, starting at [`List::Root`]. Every item can be stored, so
//! that reading continues in another process.

mod artifactory;
mod containers;
mod index;
mod item;
mod nexus;
mod npm;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use platform_outbound::{HttpClient, HttpResponse, Url};
use runtime::Runtime;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::index::Index;
pub use self::item::{File, Hashes, Image, Item, List, Repository, Task};
use crate::Credentials;
use crate::client::Client;
use crate::error::{Result, SourceError};
use crate::json::Fields;
use crate::packages::segment;

/// A kind of registry server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Product {
    /// Sonatype Nexus Repository 3.
    Nexus,
    /// JFrog Artifactory.
    Artifactory,
    /// Harbor 2.
    Harbor,
    /// Verdaccio.
    Verdaccio,
    /// Any server with the OCI Distribution API.
    Oci,
}

impl Product {
    /// All products.
    pub const ALL: [Self; 5] = [
        Self::Nexus,
        Self::Artifactory,
        Self::Harbor,
        Self::Verdaccio,
        Self::Oci,
    ];

    /// Returns its name. In lower case, that is its name in requests.
    pub fn name(self) -> &'static str {
        match self {
            Self::Nexus => "Nexus",
            Self::Artifactory => "Artifactory",
            Self::Harbor => "Harbor",
            Self::Verdaccio => "Verdaccio",
            Self::Oci => "OCI",
        }
    }

    /// Finds a product by its name, in any case.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|it| it.name().eq_ignore_ascii_case(name.trim()))
    }
}

/// The part of a registry that is to be read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selection {
    /// The kind of server.
    pub product: Product,
    /// The server's address, without a final slash.
    root: String,
    /// The Harbor project or the start of image names that the address names. It is removed from names.
    namespace: String,
    /// The names of repositories, Harbor projects, images or npm packages; empty for all.
    pub only: Vec<String>,
}

impl Selection {
    /// Parses the address of a server, or of one of its repositories or namespaces.
    pub fn parse(product: Product, address: &str, mut only: Vec<String>) -> Result<Self> {
        let invalid = |text: &str| SourceError::Address(text.to_owned());
        let url = Url::parse(address)
            .ok()
            .filter(|it| matches!(it.scheme(), "http" | "https"));
        let url = url.ok_or_else(|| invalid("the address must start with https:// or http://"))?;
        let parts = Vec::from_iter(url.path().split('/').filter(|it| !it.is_empty()));
        let join = |parts: &[&str]| String::from_iter(parts.iter().map(|it| format!("/{it}")));
        let (prefix, named) = match (product, &parts[..]) {
            (Product::Nexus, [prefix @ .., "repository", name]) => {
                (join(prefix), (*name).to_owned())
            }
            (Product::Artifactory, [] | ["ui"]) => ("/artifactory".to_owned(), String::new()),
            (Product::Artifactory, ["artifactory", name] | ["artifactory", "api", _, name]) => {
                ("/artifactory".to_owned(), (*name).to_owned())
            }
            (Product::Harbor | Product::Oci, ["v2", rest @ ..] | rest) => {
                (String::new(), rest.join("/"))
            }
            _ => (join(&parts), String::new()),
        };
        if product != Product::Oci && !named.is_empty() {
            if only.iter().any(|it| *it != named) {
                return Err(invalid(
                    "to select by name, use the address of the whole server",
                ));
            }
            only = vec![named.clone()];
        }
        only.sort();
        only.dedup();
        let has_namespace = matches!(product, Product::Harbor | Product::Oci);
        Ok(Self {
            product,
            root: url.origin().ascii_serialization() + &prefix,
            namespace: if has_namespace { named } else { String::new() },
            only,
        })
    }

    /// Returns the address in a canonical form, without credentials.
    pub fn address(&self) -> String {
        format!("{}/{}", self.root, self.namespace)
            .trim_end_matches('/')
            .to_owned()
    }
}

/// An authenticated reader of one registry.
#[derive(Debug)]
pub struct RegistrySource {
    client: Client,
    selection: Selection,
    has_credentials: bool,
    lacks_deep_lists: std::sync::atomic::AtomicBool,
}

impl RegistrySource {
    /// Creates a reader. A secret without a user name is a bearer token.
    pub fn new(
        (http, runtime): (HttpClient, Runtime),
        selection: Selection,
        credentials: &Credentials,
    ) -> Result<Self> {
        let Credentials { user, secret, .. } = credentials;
        let has_credentials = !secret.is_empty();
        // Both would ignore the token, and show only what is public.
        if has_credentials
            && user.is_empty()
            && matches!(selection.product, Product::Nexus | Product::Harbor)
        {
            let name = selection.product.name();
            return Err(SourceError::Refused(format!(
                "{name} needs a user name with the password or token"
            )));
        }
        let header = has_credentials.then(|| match user.as_str() {
            "" => format!("Bearer {secret}"),
            _ => format!("Basic {}", STANDARD.encode(format!("{user}:{secret}"))),
        });
        Ok(Self {
            client: Client::new(http, runtime, header.clone(), header)?,
            selection,
            has_credentials,
            lacks_deep_lists: false.into(),
        })
    }

    /// Checks that the server responds and accepts the credentials.
    #[boxed::future]
    pub async fn check(&self) -> Result<()> {
        match self.selection.product {
            Product::Nexus => self.array(nexus::REPOSITORIES).await.map(drop),
            Product::Artifactory => self.array(artifactory::REPOSITORIES).await.map(drop),
            Product::Verdaccio => npm::check(self).await,
            Product::Harbor | Product::Oci => containers::check(self).await,
        }
    }

    /// Reads one page of a list. The next page is one of the items.
    #[boxed::future]
    pub async fn list(&self, list: &List) -> Result<Vec<Item>> {
        match list {
            List::Root => match self.selection.product {
                Product::Nexus => nexus::repositories(self).await,
                Product::Artifactory => artifactory::repositories(self).await,
                Product::Verdaccio => npm::packages(self).await,
                Product::Harbor => containers::harbor(self).await,
                Product::Oci => containers::images(self).await,
            },
            List::Assets(repository, token) => nexus::assets(self, repository, token).await,
            List::Folder(repository, path) => artifactory::folder(self, repository, path).await,
            List::Packument(repository, name) => npm::packument(self, repository, name).await,
            List::Catalog(repository, query) => containers::catalog(self, repository, query).await,
            List::Tags(image, query) => containers::tags(self, image, query).await,
            List::Referrers(image, query) => containers::referrers(self, image, query).await,
            List::Projects(page) => containers::projects(self, *page).await,
            List::Project(name, page) => containers::project(self, name, *page).await,
            List::Artifacts(image, page) => containers::artifacts(self, image, *page).await,
        }
    }

    /// Adds the hashes, the date and the properties that a file's list does not have.
    #[boxed::future]
    pub async fn describe(&self, file: &mut File) -> Result<()> {
        match self.selection.product {
            Product::Artifactory => artifactory::describe(self, file).await,
            Product::Nexus => nexus::describe(self, file).await,
            _ => Ok(()),
        }
    }

    /// Starts the download of a file. The caller limits its size and verifies it.
    #[boxed::future]
    pub async fn download(&self, file: &File) -> Result<HttpResponse> {
        // The lists' own links are wrong behind many proxies, and could name another host.
        let path = crate::packages::path(&file.path);
        let url = self.url(&format!("{}/{path}", self.files_path(&file.repository)));
        self.client
            .send(self.client.file_request(&url, "*/*")?)
            .await
    }

    /// Returns a crate's entry in its repository's sparse index.
    #[boxed::future]
    pub async fn crate_entry(
        &self,
        repository: &Repository,
        name: &str,
        version: &str,
    ) -> Result<Value> {
        let name = segment(&name.to_lowercase());
        let prefix = match name.len() {
            length @ 0..=2 => length.to_string(),
            3 => format!("3/{}", &name[..1]),
            _ => format!("{}/{}", &name[..2], &name[2..4]),
        };
        let index = if self.selection.product == Product::Artifactory {
            "/index"
        } else {
            ""
        };
        let path = format!(
            "{}{index}/{prefix}/{name}",
            self.protocol_path("cargo", repository)
        );
        let mut request = self.client.json_request(&self.url(&path))?;
        request.headers.remove(http::header::ACCEPT);
        let lines = self.client.send(request).await?.bytes().await?;
        let entries = serde_json::Deserializer::from_slice(&lines).into_iter::<Value>();
        let found = entries
            .map_while(Result::ok)
            .find(|it| it.word("/vers") == version);
        found.ok_or_else(|| {
            SourceError::Refused("the source's index does not list this version".to_owned())
        })
    }

    fn url(&self, path: &str) -> String {
        format!("{}{path}", self.selection.root)
    }

    /// Returns the path below which a repository's files are.
    fn files_path(&self, repository: &Repository) -> String {
        match self.selection.product {
            Product::Nexus => format!("/repository/{}", segment(&repository.name)),
            Product::Artifactory => format!("/{}", segment(&repository.name)),
            _ => String::new(),
        }
    }

    /// Returns the path at which a repository serves the clients of a protocol.
    fn protocol_path(&self, protocol: &str, repository: &Repository) -> String {
        match self.selection.product {
            Product::Artifactory => format!("/api/{protocol}{}", self.files_path(repository)),
            _ => self.files_path(repository),
        }
    }

    async fn json(&self, path: &str) -> Result<Value> {
        Ok(Box::pin(self.client.get(&self.url(path))).await?.0)
    }

    async fn array(&self, path: &str) -> Result<Vec<Value>> {
        Ok(required_list(&self.json(path).await?, "")?.to_vec())
    }

    /// Turns the repositories of a server, each with its name, format and class, into items.
    fn repositories(
        &self,
        all: &[[String; 3]],
        first_page: fn(Repository, String) -> List,
    ) -> Result<Vec<Item>> {
        let only = &self.selection.only;
        if let Some(name) = only
            .iter()
            .find(|name| all.iter().all(|it| it[0] != **name))
        {
            return Err(SourceError::Refused(format!(
                "the source has no repository {name:?} that these credentials may read"
            )));
        }
        let item = |[name, format, class]: &[String; 3]| {
            let (kind, class) = (package_type(format), class.to_lowercase());
            let repository = Repository {
                name: name.clone(),
                kind: kind.to_owned(),
                allows_ivy: matches!(format.to_lowercase().as_str(), "gradle" | "ivy" | "sbt"),
            };
            let task = match kind {
                _ if !only.is_empty() && !only.contains(name) => {
                    Task::Skip("it was not selected".to_owned())
                }
                _ if !matches!(class.as_str(), "hosted" | "local" | "federated") => {
                    let reason =
                        format!("it is a {class} repository, and only hosted ones are copied");
                    if only.is_empty() {
                        Task::Skip(reason)
                    } else {
                        Task::LeaveOut(reason)
                    }
                }
                "" => Task::LeaveOut(format!(
                    "repositories of the format {format} cannot be imported"
                )),

                _ => Task::List(first_page(repository, String::new())),
            };
            Item::new("repository", name.clone(), task)
        };
        Ok(all.iter().map(item).collect())
    }
}

/// Returns a list that must be present, so that a wrong response is not taken for an empty registry.
fn required_list<'a>(json: &'a Value, pointer: &str) -> Result<&'a [Value]> {
    match json.pointer(pointer) {
        Some(Value::Array(items)) => Ok(items),
        Some(Value::Null) => Ok(&[]),
        _ => Err(SourceError::Malformed("a list was expected".to_owned())),
    }
}

/// Returns the package type for a format of Nexus or Artifactory, or an empty text.
fn package_type(format: &str) -> &'static str {
    match format.to_lowercase().as_str() {
        "maven2" | "maven" | "gradle" | "sbt" | "ivy" => "maven",
        "docker" | "oci" | "helmoci" => "container",
        "raw" | "generic" => "generic",
        "rubygems" | "gems" => "rubygems",
        "apt" | "debian" => "debian",
        "yum" | "rpm" => "rpm",
        "r" | "cran" => "cran",
        other => {
            let same = "alpine cargo composer conan conda go helm hex npm nuget pub pypi terraform vagrant";
            same.split(' ').find(|it| *it == other).unwrap_or_default()
        }
    }
}
