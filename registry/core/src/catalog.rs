//! Finding the packages of a type by name, or all of them, with their revisions.

use domain::accounts::{NAMED_OWNER, USER_IS_LISTED};
use domain::name_bindings::Kind;
use domain::permissions::authorize_browsing;
use domain::tokens::Category;
use domain::{AccountId, RepositoryKey, Viewer};
use platform_db::{Page, Slice, SqlBuilder, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::package::{
    EXACT_KEY_PREFIX, GRANTING_REPOSITORY, JOIN_REPOSITORY, VISIBILITY, similar_key,
};
use crate::permission::visible_packages;
use crate::registry::search_text;
use crate::{Guarded, PackageId, PackageKey, Registry, RegistryError, Rollouts, Visibility};

/// The packages that one query of a catalog reads.
const CATALOG_ROWS: u32 = 5000;

/// The values of [`head_columns`] for a purged package, which is not live.
const PURGED_HEAD: &str = "0, b.scope_id, '', b.name_key, 0, 'private', '', 0, '', 0, NULL";

/// The accounts whose packages a registry address serves.
#[derive(Clone, Debug)]
pub enum Owners {
    /// One account, by name.
    Named(String),
    /// Any number of accounts.
    Ids(Vec<AccountId>),
}

/// A package's identity and revision.
#[derive(Clone, Debug, Deserialize)]
pub struct PackageHead {
    /// Its id.
    pub id: PackageId,
    /// Its owner's id.
    pub owner_id: AccountId,
    /// Its owner's name.
    pub owner: String,
    /// Its name as first published.
    pub name: String,
    /// A number that changes whenever its index does.
    pub revision: u64,
    /// The visibility in effect.
    pub visibility: Visibility,
    /// The summary of the version that was published last.
    pub description: String,
    /// Downloads of all its versions.
    pub downloads: u64,
    /// Its rollouts.
    pub rollouts: Rollouts,
    is_live: bool,
    granting_repository: Option<RepositoryKey>,
}

/// The packages that have a name or one like it.
#[derive(Debug)]
pub struct NameMatches {
    /// The live packages of that name, in any case, with their owners.
    pub exact: Vec<(AccountId, Guarded<PackageHead>)>,
    /// Whether any package has this or a similar name, even a hidden, deleted or purged one.
    pub is_taken: bool,
}

/// A summary of the packages that a viewer sees. It changes whenever one of them does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Deserialize)]
pub struct CatalogState {
    /// Their number.
    pub packages: u64,
    /// The number of those that are not public.
    pub restricted: u64,
    /// The sum of their revisions.
    pub revisions: u64,
    /// The number of purged packages whose names are bound.
    pub purged: u64,
    /// The time of the last change to any package of the owners and the type. It never decreases.
    pub changed: Timestamp,
}

impl CatalogState {
    /// Whether these are the packages that were summarised.
    pub fn describes(&self, heads: &[PackageHead]) -> bool {
        let restricted = heads
            .iter()
            .filter(|it| it.visibility != Visibility::Public);
        self.packages == heads.len() as u64
            && self.restricted == restricted.count() as u64
            && self.revisions == heads.iter().map(|head| head.revision).sum::<u64>()
    }
}

impl Owners {
    /// Returns the condition that `column` is the id of one of the accounts.
    fn condition(&self, column: &str) -> Statement {
        let mut condition = SqlBuilder::new(sql!(format!("{column} IN (SELECT u.id FROM users u")));
        match self {
            Self::Named(name) => condition.push(sql!(
                format!("WHERE u.id = {NAMED_OWNER}"),
                search_text(name).to_ascii_lowercase()
            )),
            Self::Ids(ids) => condition.push_in("WHERE u.id", ids),
        };
        condition.push(sql!(")")).build()
    }
}

/// Selects `columns` from the packages `p` of a type, with those that are deleted or whose owner is
/// disabled. These still hold their names against upstreams.
fn select(columns: &str, owners: &Owners, package_type: &str) -> SqlBuilder {
    let from = format!(
        "SELECT {columns} FROM registry_packages p {JOIN_REPOSITORY} WHERE p.type = $1 AND"
    );
    let mut query = SqlBuilder::new(sql!(from, package_type));
    query.push(owners.condition("p.owner_id"));
    query
}

/// Selects `columns` from the bound names `b` of the purged packages of a type.
fn select_purged(columns: &str, owners: &Owners, package_type: &str) -> Statement {
    let from = format!(
        "SELECT {columns} FROM name_bindings b WHERE b.kind = $1 AND b.type = $2 AND b.is_free = 0 AND"
    );
    SqlBuilder::new(sql!(from, Kind::Package, package_type))
        .push(owners.condition("b.scope_id"))
        .build()
}

/// Selects `columns` from the live packages `p` of a type that the viewer sees.
pub(crate) fn select_visible(
    columns: &str,
    viewer: &Viewer,
    (owners, package_type): (&Owners, &str),
) -> Result<SqlBuilder, RegistryError> {
    RegistryError::require(authorize_browsing(viewer, Category::Package))?;
    let mut query = select(columns, owners, package_type);
    query
        .push(sql!(format!("AND {} AND", is_live())))
        .push(visible_packages(viewer));
    Ok(query)
}

/// Returns the condition that `p` is not deleted and its owner is not disabled.
fn is_live() -> String {
    format!(
        "p.tombstone + 0 = 0 AND EXISTS (SELECT 1 FROM users u WHERE u.id = p.owner_id AND {USER_IS_LISTED})"
    )
}

fn head_columns() -> String {
    format!(
        "p.id, p.owner_id, o.name AS owner, p.name, p.revision, {VISIBILITY} AS visibility, \
         p.description, p.downloads, p.rollouts, CASE WHEN {} THEN 1 ELSE 0 END AS is_live, \
         {GRANTING_REPOSITORY} AS granting_repository",
        is_live()
    )
}

/// Returns the similar keys under which a package of a lower-case name can be stored.
pub fn stored_keys(name: &str) -> [String; 3] {
    let exact = format!("{EXACT_KEY_PREFIX}{name}");
    [similar_key(name), name.to_owned(), exact]
}

impl Registry {
    /// Finds the packages of a name with one query.
    #[boxed::future]
    pub async fn find_by_name(
        &self,
        owners: &Owners,
        package_type: &str,
        name: &str,
    ) -> Result<NameMatches, RegistryError> {
        let name = search_text(name).to_lowercase();
        let query = select(&head_columns(), owners, package_type)
            .push_in("AND p.similar_key", stored_keys(&name))
            .push(sql!("UNION ALL"))
            .push(select_purged(PURGED_HEAD, owners, package_type))
            .push(sql!("AND b.name_key = $1", similar_key(&name)))
            .build();
        let mut found: Vec<PackageHead> = self.db.fetch_all(query).await?;
        let is_taken = !found.is_empty();
        found.retain(|head| head.is_live && head.name.to_lowercase() == name);
        let guard = |head: PackageHead| {
            let key = PackageKey {
                owner: head.owner.clone(),
                package_type: package_type.to_owned(),
                name: name.clone(),
            };
            let (owner, visibility, link) =
                (head.owner_id, head.visibility, head.granting_repository);
            (owner, Guarded::new(head, key, owner.0, visibility, link))
        };
        let exact = found.into_iter().map(guard).collect();
        Ok(NameMatches { exact, is_taken })
    }

    /// Returns the name of an account, whatever its visibility.
    #[boxed::future]
    pub async fn owner_name(&self, id: AccountId) -> Result<Option<String>, RegistryError> {
        let query = format!("SELECT u.name FROM users u WHERE u.id = $1 AND {USER_IS_LISTED}");
        Ok(self.db.fetch_optional(sql!(query, id)).await?)
    }

    /// Returns whether `name` is a present or former name of one of the owners.
    #[boxed::future]
    pub async fn includes_owner(&self, owners: &Owners, name: &str) -> Result<bool, RegistryError> {
        let named =
            format!("SELECT u.id FROM users u WHERE u.id = {NAMED_OWNER} AND {USER_IS_LISTED} AND");
        let query = SqlBuilder::new(sql!(named, search_text(name).to_ascii_lowercase()))
            .push(owners.condition("u.id"))
            .build();
        Ok(self.db.fetch_optional::<AccountId>(query).await?.is_some())
    }

    /// Summarises the packages that the viewer sees.
    #[boxed::future]
    pub async fn catalog_state(
        &self,
        viewer: &Viewer,
        owners: &Owners,
        package_type: &str,
    ) -> Result<CatalogState, RegistryError> {
        let columns = format!(
            "count(*) AS packages, CAST(coalesce(sum(p.revision), 0) AS BIGINT) AS revisions, \
             count(CASE WHEN {VISIBILITY} <> 'public' THEN 1 END) AS restricted"
        );
        let changed = "SELECT packages, revisions, restricted, (SELECT coalesce(max(c.changed), 0) \
             FROM registry_catalogs c WHERE c.type = $1 AND";
        let query = SqlBuilder::new(sql!(changed, package_type))
            .push(owners.condition("c.owner_id"))
            .push(sql!(") AS changed,"))
            .push_subquery(select_purged("count(*)", owners, package_type))
            .push(sql!("AS purged FROM ("))
            .push(select_visible(&columns, viewer, (owners, package_type))?.build())
            .push(sql!(") AS visible"))
            .build();
        Ok(self.db.fetch_one(query).await?)
    }

    /// Returns all packages that the viewer sees, in no particular order.
    #[boxed::future]
    pub async fn catalog_heads(
        &self,
        viewer: &Viewer,
        owners: &Owners,
        package_type: &str,
    ) -> Result<Vec<PackageHead>, RegistryError> {
        let mut heads: Vec<PackageHead> = Vec::new();
        loop {
            let after = heads.last().map_or(0, |head| head.id.0);
            let query = select_visible(&head_columns(), viewer, (owners, package_type))?
                .push(sql!(
                    "AND p.id + 0 > $1 ORDER BY p.id + 0 LIMIT $2",
                    after,
                    CATALOG_ROWS
                ))
                .build();
            let page: Vec<PackageHead> = self.db.fetch_all(query).await?;
            let is_last = page.len() < CATALOG_ROWS as usize;
            heads.extend(page);
            if is_last {
                return Ok(heads);
            }
        }
    }

    /// Returns the [similar keys](similar_key) of all packages, even hidden, deleted and purged ones.
    #[boxed::future]
    pub async fn taken_names(
        &self,
        owners: &Owners,
        package_type: &str,
    ) -> Result<Vec<String>, RegistryError> {
        let query = select(
            "coalesce(p.similar_key, p.name_key) AS name",
            owners,
            package_type,
        )
        .push(sql!("UNION"))
        .push(select_purged("b.name_key", owners, package_type))
        .build();
        let stored: Vec<String> = self.db.fetch_all(query).await?;
        let shared = |key: String| {
            key.strip_prefix(EXACT_KEY_PREFIX)
                .map(similar_key)
                .unwrap_or(key)
        };
        Ok(stored.into_iter().map(shared).collect())
    }

    /// Returns the versions and tags, with their owners, of all packages that have a name or one like
    /// it. It includes hidden and deleted ones.
    #[boxed::future]
    pub async fn taken_versions(
        &self,
        owners: &Owners,
        package_type: &str,
        name: &str,
    ) -> Result<Vec<(String, AccountId)>, RegistryError> {
        let name = search_text(name).to_lowercase();
        let from = "SELECT v.version, p.owner_id FROM registry_packages p \
             JOIN registry_versions v ON v.package_id = p.id WHERE p.type = $1 AND";
        let query = SqlBuilder::new(sql!(from, package_type))
            .push(owners.condition("p.owner_id"))
            .push_in("AND p.similar_key", stored_keys(&name))
            .build();
        Ok(self.db.fetch_all(query).await?)
    }

    /// Whether any live package is hidden from anonymous clients.
    #[boxed::future]
    pub async fn has_restricted_packages(
        &self,
        owners: &Owners,
        package_type: &str,
    ) -> Result<bool, RegistryError> {
        let filter = format!("AND {} AND {VISIBILITY} <> 'public' LIMIT 1", is_live());
        let query = select("p.id", owners, package_type)
            .push(sql!(filter))
            .build();
        Ok(self.db.fetch_optional::<i64>(query).await?.is_some())
    }

    /// Finds a package that the viewer sees and that has a file of this name in a live version.
    #[boxed::future]
    pub async fn find_by_file(
        &self,
        viewer: &Viewer,
        scope: (&Owners, &str),
        file_name: &str,
    ) -> Result<Option<PackageHead>, RegistryError> {
        let query = select_visible(&head_columns(), viewer, scope)?
            .push(sql!(
                "AND EXISTS (SELECT 1 FROM registry_versions v JOIN registry_files f ON f.version_id = v.id \
                 WHERE v.package_id = p.id AND v.deletion IS NULL AND f.name = $1) \
                 ORDER BY p.created, p.id LIMIT 1",
                search_text(file_name)
            ))
            .build();
        Ok(self.db.fetch_optional(query).await?)
    }

    /// Finds the packages with a live version whose name or description has every word of `text`.
    /// An exact name comes first, then the most downloaded.
    #[boxed::future]
    pub async fn search_heads(
        &self,
        viewer: &Viewer,
        scope: (&Owners, &str),
        text: &str,
        slice: Slice,
    ) -> Result<Page<PackageHead>, RegistryError> {
        let query = select_visible(&head_columns(), viewer, scope)?
            .push(sql!("AND"))
            .push(crate::query::matching(text))
            .push(crate::query::best_match_first(text))
            .build();
        Ok(self.db.fetch_page(query, slice).await?)
    }
}
