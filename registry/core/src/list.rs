//! Lookups and listings of packages, versions and files.

use domain::accounts::USER_IS_LISTED;
use domain::permissions::{authorize_browsing, authorize_unit};
use domain::tokens::Category;
use domain::{Access, Action, Repository, RepositoryKey, Viewer};
use frontend_core::permission::{Read, Write};
use platform_db::{Page, Slice, SqlBuilder, Statement, sql};

use crate::package::{JOIN_REPOSITORY, select_packages};
use crate::permission::visible_packages;
use crate::registry::search_text;
use crate::version::{PackageFile, select_versions};
use crate::{
    Authorized, Dependency, OwnerAccess, Package, PackageId, Registry, RegistryError, Version,
};

/// The condition that `v` is listed on its own: it is live, and no live tag or index contains it.
const LISTED: &str = "v.deletion IS NULL AND NOT EXISTS (SELECT 1 FROM registry_edges e \
     JOIN registry_versions parent ON parent.id = e.parent_id \
     WHERE e.child_id = v.id AND parent.deletion IS NULL)";

/// The most versions after a page's start that the total of an owner's list includes.
const COUNTED_VERSIONS: u64 = 100_000;

const NEWEST_FIRST: &str = "ORDER BY v.created DESC, v.id DESC";

/// A filter on an owner's packages. Empty fields match everything.
#[derive(Clone, Debug, Default, serde::Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct PackageFilter {
    /// The package type, such as `container`.
    #[serde(rename = "type")]
    pub package_type: String,
    /// Text that the package's name contains.
    pub q: String,
}

/// The versions of a package to list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Listing {
    /// Tags, and versions that no tag or other version contains.
    All,
    /// The same without signatures and other attachments of a live version.
    Primary,
}

impl PackageFilter {
    fn condition(&self, access: &OwnerAccess<Read>) -> Statement {
        let base = "p.owner_id = $1 AND p.tombstone = 0 AND";
        let mut condition = SqlBuilder::new(sql!(base, access.owner.id.0));
        condition.push(visible_packages(&access.viewer));
        if !self.package_type.is_empty() {
            condition.push(sql!("AND p.type = $1", search_text(&self.package_type)));
        }
        let text = search_text(self.q.trim()).to_lowercase();
        if !text.is_empty() {
            // Unlike LIKE, this gives no character a special meaning.
            condition.push(sql!("AND replace(p.name_key, $1, '') <> p.name_key", text));
        }
        condition.build()
    }
}

impl Registry {
    /// Lists an owner's packages, most recently published first.
    #[boxed::future]
    pub async fn packages(
        &self,
        access: &OwnerAccess<Read>,
        filter: &PackageFilter,
        slice: Slice,
    ) -> Result<Page<Package>, RegistryError> {
        let query = SqlBuilder::new(select_packages())
            .push(sql!("WHERE"))
            .push(filter.condition(access))
            .push(sql!("ORDER BY p.updated DESC, p.id DESC"))
            .build();
        Ok(self.db.fetch_page(query, slice).await?)
    }

    /// Lists the versions of all packages of an owner, newest first, and returns their packages.
    pub(crate) async fn versions_of_owner(
        &self,
        access: &OwnerAccess<Read>,
        filter: &PackageFilter,
        slice: Slice,
    ) -> Result<(Page<Version>, Vec<Package>), RegistryError> {
        // Without a join, the sort skips the rest of a package once a version is too old for the page.
        let listed = SqlBuilder::new(sql!(format!(
            "FROM registry_versions v WHERE {LISTED} AND v.package_id IN \
             (SELECT p.id FROM registry_packages p {JOIN_REPOSITORY} WHERE"
        )))
        .push(filter.condition(access))
        .push(sql!(")"))
        .build();
        let query = SqlBuilder::new(sql!("SELECT v.id"))
            .push(listed.clone())
            .push(sql!(NEWEST_FIRST))
            .push(sql!("LIMIT $1 OFFSET $2", slice.limit, slice.offset))
            .build();
        let ids: Vec<i64> = self.db.fetch_all(query).await?;
        let total = if let Some(total) = slice.total_if_last(ids.len()) {
            total
        } else {
            let count = SqlBuilder::new(sql!("SELECT count(*) FROM (SELECT v.id"))
                .push(listed)
                .push(sql!(
                    "LIMIT $1) AS counted",
                    slice.offset.saturating_add(COUNTED_VERSIONS)
                ))
                .build();
            self.db.fetch_one::<u64>(count).await?
        };
        let query = SqlBuilder::new(select_versions())
            .push_in("WHERE v.id", ids)
            .push(sql!(NEWEST_FIRST))
            .build();
        let items: Vec<Version> = self.db.fetch_all(query).await?;
        let page = Page { items, total };
        let ids = page.items.iter().map(|version| version.package_id);
        let query = SqlBuilder::new(select_packages())
            .push_in("WHERE p.id", ids)
            .build();
        Ok((page, self.db.fetch_all(query).await?))
    }

    /// Lists an owner's packages that can still be restored.
    #[boxed::future]
    pub async fn deleted_packages(
        &self,
        access: &OwnerAccess<Write>,
        slice: Slice,
    ) -> Result<Page<Package>, RegistryError> {
        let filter = "WHERE p.owner_id = $1 AND p.tombstone > 0 AND p.purge_after > $2 \
             ORDER BY p.deleted DESC, p.id";
        let query = SqlBuilder::new(select_packages())
            .push(sql!(filter, access.owner.id.0, self.db.now()))
            .build();
        Ok(self.db.fetch_page(query, slice).await?)
    }

    /// Lists as `owner/name` the non-empty packages of a type that the viewer may read, ordered by
    /// owner and then name, starting after `last`.
    #[boxed::future]
    pub async fn catalog(
        &self,
        viewer: &Viewer,
        package_type: &str,
        last: &str,
        limit: u32,
    ) -> Result<Vec<String>, RegistryError> {
        RegistryError::require(authorize_browsing(viewer, Category::Package))?;
        let last = search_text(last);
        let (last_owner, last_name) = last.split_once('/').unwrap_or((&last, ""));
        // CROSS JOIN fixes the join order, so that both indexes yield rows in the requested order.
        let query = format!(
            "SELECT u.name_key || '/' || p.name_key FROM users u \
             CROSS JOIN registry_packages p {JOIN_REPOSITORY} \
             WHERE p.owner_id = u.id AND {USER_IS_LISTED} AND p.type = $1 AND p.tombstone + 0 = 0 \
             AND u.name_key >= $2 AND (u.name_key > $2 OR p.name_key > $3) \
             AND EXISTS (SELECT 1 FROM registry_versions v WHERE v.package_id = p.id AND v.deletion IS NULL) \
             AND"
        );
        let query = SqlBuilder::new(sql!(query, package_type, last_owner, last_name))
            .push(visible_packages(viewer))
            .push(sql!("ORDER BY u.name_key, p.name_key LIMIT $1", limit))
            .build();
        Ok(self.db.fetch_all(query).await?)
    }

    /// Returns the linked repository if the viewer may read it.
    #[boxed::future]
    pub async fn repository(
        &self,
        viewer: &Viewer,
        package: &Package,
    ) -> Result<Option<Repository>, RegistryError> {
        let Some(id) = package.repository_id else {
            return Ok(None);
        };
        let found = self
            .state
            .forge
            .repositories
            .by_key_as(viewer, RepositoryKey(id))
            .await?;
        Ok(found.filter(|repository| {
            match authorize_unit(viewer, Action::Read, None, Some(repository)) {
                Access::Granted => true,
                // A token for packages needs no further scope to name a public repository.
                Access::Forbidden(_) => repository.is_public(),
                Access::Hidden | Access::SignIn => false,
            }
        }))
    }

    /// Finds a live version or tag.
    pub async fn version<P>(
        &self,
        access: &Authorized<P>,
        name: &str,
    ) -> Result<Version, RegistryError> {
        let found = self.find_versions(access, &[name.to_owned()]).await?.pop();
        found.ok_or(RegistryError::VersionNotFound)
    }

    /// Finds the live versions and tags among `names`.
    pub async fn find_versions<P>(
        &self,
        access: &Authorized<P>,
        names: &[String],
    ) -> Result<Vec<Version>, RegistryError> {
        let Some(package) = access.package.as_ref().filter(|_| !names.is_empty()) else {
            return Ok(Vec::new());
        };
        let mut versions = self.versions_by_name(package.id, names).await?;
        versions.retain(Version::is_live);
        Ok(versions)
    }

    pub(crate) async fn versions_by_name(
        &self,
        package: PackageId,
        names: &[String],
    ) -> Result<Vec<Version>, RegistryError> {
        let query = versions_of(package)
            .push_in("AND v.version", names.iter().map(|name| search_text(name)))
            .build();
        Ok(self.db.fetch_all(query).await?)
    }

    /// Lists a package's versions and tags, newest first.
    pub async fn versions<P>(
        &self,
        access: &Authorized<P>,
        listing: Listing,
        slice: Slice,
    ) -> Result<Page<Version>, RegistryError> {
        let mut query = versions_of(access.package()?.id);
        if listing == Listing::Primary {
            query.push(sql!(
                "AND NOT EXISTS (SELECT 1 FROM registry_versions s WHERE s.package_id = v.package_id \
                 AND s.version = v.subject AND s.deletion IS NULL)"
            ));
        }
        query.push(sql!(format!("AND {LISTED} {NEWEST_FIRST}")));
        Ok(self.db.fetch_page(query.build(), slice).await?)
    }

    /// Returns the newest listed version that is neither yanked nor an attachment.
    pub async fn latest_version<P>(
        &self,
        access: &Authorized<P>,
    ) -> Result<Option<Version>, RegistryError> {
        let filter = format!(
            "AND {LISTED} AND v.subject IS NULL AND v.state <> 'yanked' AND t.state <> 'yanked' {NEWEST_FIRST} LIMIT 1"
        );
        let query = versions_of(access.package()?.id).push(sql!(filter)).build();
        Ok(self.db.fetch_optional(query).await?)
    }

    /// Lists the versions and tags that can still be restored, without their parts.
    #[boxed::future]
    pub async fn deleted_versions(
        &self,
        access: &Authorized<Write>,
        slice: Slice,
    ) -> Result<Page<Version>, RegistryError> {
        let filter = "AND v.purge_after + 0 > $1 AND NOT EXISTS (SELECT 1 FROM registry_edges e \
             JOIN registry_versions parent ON parent.id = e.parent_id \
             WHERE e.child_id = v.id AND parent.deletion + 0 = v.deletion) \
             ORDER BY v.purge_after DESC, v.id";
        let query = versions_of(access.package()?.id)
            .push(sql!(filter, self.db.now()))
            .build();
        Ok(self.db.fetch_page(query, slice).await?)
    }

    /// Lists the tags after `last` in byte order, without those that are yanked.
    pub async fn tags<P>(
        &self,
        access: &Authorized<P>,
        last: &str,
        limit: u32,
    ) -> Result<Vec<String>, RegistryError> {
        let query = sql!(
            "SELECT v.version FROM registry_versions v JOIN registry_versions t ON t.id = v.target_id \
             WHERE v.package_id = $1 AND v.version > $2 AND v.target_id <> v.id AND v.deletion IS NULL \
             AND v.state <> 'yanked' AND t.state <> 'yanked' ORDER BY v.version LIMIT $3",
            access.package()?.id,
            search_text(last),
            limit,
        );
        Ok(self.db.fetch_all(query).await?)
    }

    /// Lists by name, starting after `last`, the live versions and tags that describe one of
    /// `subjects` and, if `kind` is given, have that kind.
    pub async fn attachments<P>(
        &self,
        access: &Authorized<P>,
        subjects: &[String],
        kind: Option<&str>,
        (last, limit): (&str, u32),
    ) -> Result<Vec<Version>, RegistryError> {
        let Some(package) = &access.package else {
            return Ok(Vec::new());
        };
        let mut query = versions_of(package.id);
        query.push_in("AND v.deletion IS NULL AND v.subject", subjects);
        if let Some(kind) = kind {
            query.push(sql!("AND v.kind = $1", search_text(kind)));
        }
        // `|| ''` keeps the query on the subject index.
        query.push(sql!(
            "AND v.version || '' > $1 ORDER BY v.version || '' LIMIT $2",
            search_text(last),
            limit
        ));
        Ok(self.db.fetch_all(query.build()).await?)
    }

    pub(crate) async fn files(&self, version: &Version) -> Result<Vec<PackageFile>, RegistryError> {
        self.complete_checksums(version).await?;
        let query = "SELECT f.id, f.name, b.size, coalesce(b.md5, '') AS md5, coalesce(b.sha1, '') AS sha1, \
             b.sha256, coalesce(b.sha512, '') AS sha512 FROM registry_files f \
             JOIN registry_blobs b ON b.id = f.blob_id WHERE f.version_id = $1 ORDER BY f.name";
        Ok(self.db.fetch_all(sql!(query, version.target_id)).await?)
    }

    /// Lists a version's dependencies in their declared order.
    #[boxed::future]
    pub async fn dependencies(
        &self,
        version: &Version,
        slice: Slice,
    ) -> Result<Page<Dependency>, RegistryError> {
        let query = "SELECT kind, name, requirement FROM registry_dependencies WHERE version_id = $1 ORDER BY position";
        Ok(self
            .db
            .fetch_page(sql!(query, version.target_id), slice)
            .await?)
    }
}

fn versions_of(package: PackageId) -> SqlBuilder {
    let mut query = SqlBuilder::new(select_versions());
    query.push(sql!("WHERE v.package_id = $1", package));
    query
}
