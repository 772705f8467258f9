//! Finding the packages that a viewer may read, across owners and types.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::accounts::NAMED_OWNER;
use domain::{Repository, Viewer};
use frontend_core::api::ApiError;
use frontend_core::permission::Permission;
use frontend_core::request::BaseUrl;
use http::request::Parts;
use platform_db::{Page, Slice, SqlBuilder, sql};
use registry_core::query::{
    JOIN_REPOSITORY, best_match_first, select_matching, select_packages, visible_packages,
};
use registry_core::{
    Authorized, Dependency, OwnerAccess, Owners, Package, PackageKey, Registry, RegistryError,
    search_text, similar_key,
};
use registry_protocol::PackageServer;
use registry_upstream::Settings;
use serde::Deserialize;

use crate::limits::{MAX_DEPENDENCY_TARGETS, MAX_SPELLINGS};

/// The type of images, which has no `Format`.
pub(crate) const CONTAINER: &str = "container";

/// The registry as one request's viewer sees it. It is an extractor for routes and pages.
pub(crate) struct Packages {
    pub(crate) server: Arc<PackageServer>,
    pub(crate) viewer: Viewer,
    pub(crate) base: BaseUrl,
}

/// A filter on all packages. Empty fields match everything.
#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(crate) struct Filter {
    /// Words that the name or the description contains.
    pub(crate) q: String,
    /// The package type or an alias of it, such as `npm` or `docker`.
    #[serde(rename = "type")]
    pub(crate) package_type: String,
    /// The owner's account name.
    pub(crate) namespace: String,
}

/// The order of a list of packages.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Order {
    BestMatch,
    LastPublished,
}

const LAST_PUBLISHED_FIRST: &str = "ORDER BY p.updated DESC, p.id DESC";

impl<S: Sync> FromRequestParts<S> for Packages {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        let server = parts.extensions.get().cloned();
        Ok(Self {
            server: server.expect("the module adds the server"),
            viewer: parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous),
            base: BaseUrl::from_parts(parts),
        })
    }
}

impl Packages {
    pub(crate) fn registry(&self) -> &Registry {
        &self.server.registry
    }

    /// Returns the absolute URL of a path.
    pub(crate) fn url(&self, path: &str) -> String {
        format!("{}{path}", self.base.as_str())
    }

    /// Returns the names of all types.
    pub(crate) fn types(&self) -> Vec<&'static str> {
        let formats = self.server.formats.iter().map(|format| format.name());
        let mut names = Vec::from_iter(formats.chain([CONTAINER]));
        names.sort_unstable();
        names
    }

    /// Returns the type that a name or an alias stands for.
    pub(crate) fn stored_type(&self, name: &str) -> Option<&'static str> {
        match name.to_ascii_lowercase().as_str() {
            CONTAINER | "docker" | "oci" => Some(CONTAINER),
            name => self.server.format(name).map(|format| format.name()),
        }
    }

    /// Returns the type that a filter names, or `None` if it is empty.
    pub(crate) fn type_filter(&self, name: &str) -> Result<Option<&'static str>, RegistryError> {
        match self.stored_type(name) {
            None if !name.is_empty() => Err(RegistryError::Invalid {
                field: "type",
                rule: "use a package type of this registry, such as npm or container",
            }),
            stored => Ok(stored),
        }
    }

    /// Returns the form in which a type stores a name, or `None` if the name is invalid.
    fn stored_name(&self, package_type: &str, name: &str) -> Option<String> {
        match self.server.format(package_type) {
            Some(format) => format.canonical_name(name).ok(),
            None => Some(name.to_owned()),
        }
    }

    fn name_key(&self, package_type: &str, name: &str) -> Option<String> {
        Some(search_text(&self.stored_name(package_type, name)?).to_lowercase())
    }

    /// Returns the stored address of a package, given any spelling of its type and name.
    pub(crate) fn key(
        &self,
        owner: &str,
        package_type: &str,
        name: &str,
    ) -> Result<PackageKey, RegistryError> {
        let package_type = self
            .stored_type(package_type)
            .ok_or(RegistryError::PackageNotFound)?;
        Ok(PackageKey {
            owner: owner.to_owned(),
            package_type: package_type.to_owned(),
            name: self
                .stored_name(package_type, name)
                .ok_or(RegistryError::PackageNotFound)?,
        })
    }

    /// Like [`key`](Self::key), but the namespace may be the name's `@scope`. The owner is then the
    /// first one of the default registry that has the package, or else the account of that name.
    pub(crate) async fn scoped_key(
        &self,
        namespace: &str,
        package_type: &str,
        name: &str,
    ) -> Result<PackageKey, ApiError> {
        let Some(scope) = namespace.strip_prefix('@') else {
            return Ok(self.key(namespace, package_type, name)?);
        };
        let mut key = self.key(scope, package_type, &format!("{namespace}/{name}"))?;
        let default = self
            .server
            .upstreams
            .find_default(&key.package_type)
            .await?;
        if let Some(Settings::Virtual(settings)) = default.map(|it| it.settings) {
            let (registry, owners) = (self.registry(), Owners::Ids(settings.owners.clone()));
            let found = registry
                .find_by_name(&owners, &key.package_type, &key.name)
                .await?;
            let rank = |owner| settings.owners.iter().position(|id| *id == owner);
            if let Some((_, head)) = found.exact.into_iter().min_by_key(|it| rank(it.0)) {
                key.owner = registry.read(&self.viewer, head).await?.owner;
            }
        }
        Ok(key)
    }

    /// Opens a package that exists.
    pub(crate) async fn open<P: Permission>(
        &self,
        key: PackageKey,
    ) -> Result<Authorized<P>, RegistryError> {
        let access = Box::pin(self.registry().open(&self.viewer, key)).await?;
        access.package()?;
        Ok(access)
    }

    /// Opens all packages of an owner.
    pub(crate) async fn open_owner<P: Permission>(
        &self,
        name: &str,
    ) -> Result<OwnerAccess<P>, RegistryError> {
        Box::pin(self.registry().open_owner(&self.viewer, name)).await
    }

    /// Opens a package by its id, as it appears in a path.
    pub(crate) async fn open_by_id<P: Permission>(
        &self,
        id: &str,
    ) -> Result<Authorized<P>, RegistryError> {
        let id: i64 = id.parse().map_err(|_| RegistryError::PackageNotFound)?;
        let query = SqlBuilder::new(select_packages())
            .push(sql!("WHERE p.id = $1 AND p.tombstone = 0", id))
            .build();
        let found: Option<Package> = self.registry().db.fetch_optional(query).await?;
        let found = found.ok_or(RegistryError::PackageNotFound)?;
        let access = self.open(found.key()).await?;
        // Another package may have taken the name between the two queries.
        match access.package()?.id == found.id {
            true => Ok(access),
            false => Err(RegistryError::PackageNotFound),
        }
    }

    /// Starts a query of the packages `p` that the viewer sees, with a version and these words.
    fn select(&self, words: &str) -> Result<SqlBuilder, RegistryError> {
        select_matching(&self.viewer, words)
    }

    async fn page(&self, query: &SqlBuilder, slice: Slice) -> Result<Page<Package>, RegistryError> {
        Ok(self.registry().db.fetch_page(query.build(), slice).await?)
    }

    /// Lists the packages that match a filter.
    pub(crate) async fn search(
        &self,
        filter: &Filter,
        order: Order,
        slice: Slice,
    ) -> Result<Page<Package>, RegistryError> {
        let mut query = self.select(&filter.q)?;
        if let Some(stored) = self.type_filter(&filter.package_type)? {
            query.push(sql!("AND p.type = $1", stored));
        }
        if !filter.namespace.is_empty() {
            let owner = search_text(&filter.namespace).to_ascii_lowercase();
            query.push(sql!(format!("AND u.id = {NAMED_OWNER}"), owner));
        }
        query.push(match order {
            Order::BestMatch => best_match_first(&filter.q),
            Order::LastPublished => sql!(LAST_PUBLISHED_FIRST),
        });
        self.page(&query, slice).await
    }

    /// Lists the packages that are linked to a repository.
    pub(crate) async fn linked_to(
        &self,
        repository: &Repository,
        slice: Slice,
    ) -> Result<Page<Package>, RegistryError> {
        let mut query = self.select("")?;
        let linked = "AND p.owner_id = $1 AND p.repository_id = $2";
        query
            .push(sql!(linked, repository.owner.id.0, repository.key.0))
            .push(sql!(LAST_PUBLISHED_FIRST));
        self.page(&query, slice).await
    }

    /// Lists the packages whose last published version depends on a package. A dependency names no
    /// owner, so it means the dependent's owner's own package if there is one.
    pub(crate) async fn dependents(
        &self,
        package: &Package,
        slice: Slice,
    ) -> Result<Page<Package>, RegistryError> {
        let (package_type, similar) = (&package.package_type, similar_key(&package.name));
        let name_key = package.name.to_lowercase();
        let spellings =
            "SELECT DISTINCT name FROM registry_dependencies WHERE similar_key = $1 LIMIT $2";
        let spellings = sql!(spellings, similar, MAX_SPELLINGS);
        let mut spellings: Vec<String> = self.registry().db.fetch_all(spellings).await?;
        spellings.retain(|name| self.name_key(package_type, name).as_ref() == Some(&name_key));

        let mut query = self.select("")?;
        query
            .push(sql!(
                "AND p.id IN (SELECT dependent.id FROM registry_dependencies d \
                 JOIN registry_versions v ON v.id = d.version_id \
                 JOIN registry_packages dependent ON dependent.id = v.package_id \
                 WHERE d.similar_key = $1 AND dependent.type = $2 AND dependent.id <> $3 \
                 AND v.id = (SELECT newest.id FROM registry_versions newest \
                   WHERE newest.package_id = dependent.id AND newest.deletion IS NULL \
                   ORDER BY newest.created DESC, newest.id DESC LIMIT 1)",
                similar,
                package_type,
                package.id,
            ))
            .push_in("AND d.name", &spellings)
            .push(sql!(
                format!(
                    "AND NOT EXISTS (SELECT 1 FROM registry_packages p {JOIN_REPOSITORY} \
                     WHERE p.owner_id = dependent.owner_id AND p.type = $1 AND p.name_key = $2 \
                     AND p.tombstone = 0 AND p.id <> $3 AND"
                ),
                package_type,
                name_key,
                package.id,
            ))
            .push(visible_packages(&self.viewer))
            .push(sql!(")) ORDER BY p.downloads DESC, p.name_key, p.id"));
        self.page(&query, slice).await
    }

    /// Returns for each dependency the package of that name, if there is one: that of the same
    /// owner, or else the most downloaded.
    pub(crate) async fn resolve(
        &self,
        package: &Package,
        dependencies: &[Dependency],
    ) -> Result<Vec<Option<Package>>, RegistryError> {
        let key = |dependency: &Dependency| self.name_key(&package.package_type, &dependency.name);
        let keys = Vec::from_iter(dependencies.iter().map(key));
        let query = self
            .select("")?
            .push(sql!("AND p.type = $1", package.package_type))
            .push_in("AND p.name_key", keys.iter().flatten())
            .push(sql!(
                "ORDER BY CASE WHEN o.name = $1 THEN 0 ELSE 1 END, p.downloads DESC, p.id LIMIT $2",
                package.owner,
                MAX_DEPENDENCY_TARGETS,
            ))
            .build();
        let found: Vec<Package> = self.registry().db.fetch_all(query).await?;
        // Reversed, so that the first of each name is inserted last.
        let best: HashMap<_, _> = found
            .into_iter()
            .rev()
            .map(|it| (it.name.to_lowercase(), it))
            .collect();
        Ok(keys
            .into_iter()
            .map(|key| best.get(&key?).cloned())
            .collect())
    }
}
