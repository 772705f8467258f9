//! Aliases by which the addresses of a Nexus or Artifactory repository lead to a registry here.

use domain::AccountId;
use domain::audit::Event;
use platform_db::{DbError, Page, Slice, sql};
use registry_core::search_text;
use serde::Deserialize;

use crate::Upstreams;

const SELECT: &str = "SELECT a.name, a.owner_id, u.name AS owner, a.type AS package_type, a.registry_name, a.path \
                      FROM registry_address_aliases a JOIN users u ON u.id = a.owner_id";

/// The registry that has replaced a repository of another server. An alias grants no access.
#[derive(Clone, Debug, Deserialize)]
pub struct AddressAlias {
    /// The repository's name, in lower case.
    pub name: String,
    /// The id of the registry's owner.
    pub owner_id: AccountId,
    /// That owner's name.
    pub owner: String,
    /// The package type.
    pub package_type: String,
    /// A remote or virtual registry; empty for the owner's own packages.
    pub registry_name: String,
    /// A directory of the registry, such as a Yum group; may be empty.
    pub path: String,
}

impl AddressAlias {
    /// Returns the path that it stands for.
    pub fn target(&self) -> String {
        let root = match self.registry_name.as_str() {
            "" => format!("/api/packages/{}/{}", self.owner, self.package_type),
            name => format!("/api/registries/{}/{name}", self.owner),
        };
        format!("{root}/{}", self.path)
            .trim_end_matches('/')
            .to_owned()
    }
}

impl Upstreams {
    /// Finds an alias by its name, in any case.
    #[boxed::future]
    pub async fn address_alias(&self, name: &str) -> Result<Option<AddressAlias>, DbError> {
        let query = sql!(
            format!("{SELECT} WHERE a.name = $1"),
            search_text(name).to_ascii_lowercase()
        );
        self.registry.db.fetch_optional(query).await
    }

    /// Lists the aliases by name.
    #[boxed::future]
    pub async fn address_aliases(&self, slice: Slice) -> Result<Page<AddressAlias>, DbError> {
        self.registry
            .db
            .fetch_page(sql!(format!("{SELECT} ORDER BY a.name")), slice)
            .await
    }

    /// Creates or replaces an alias. The caller must be a site administrator.
    #[boxed::future]
    pub async fn save_address_alias(&self, alias: &AddressAlias) -> Result<(), DbError> {
        let upsert = "INSERT INTO registry_address_aliases (name, owner_id, type, registry_name, path) \
                      VALUES ($1, $2, $3, $4, $5) ON CONFLICT (name) DO UPDATE SET owner_id = excluded.owner_id, \
                      type = excluded.type, registry_name = excluded.registry_name, path = excluded.path";
        let upsert = sql!(
            upsert,
            alias.name,
            alias.owner_id,
            alias.package_type,
            alias.registry_name,
            alias.path
        );
        let event = Event::new("registry.set_alias", &alias.name)
            .owner(alias.owner_id)
            .detail("target", alias.target());
        self.registry
            .db
            .execute(vec![upsert, event.statement(&self.registry.db)])
            .await
            .map(drop)
    }

    /// Deletes an alias. The caller must be a site administrator.
    #[boxed::future]
    pub async fn delete_address_alias(&self, alias: &AddressAlias) -> Result<(), DbError> {
        let delete = sql!(
            "DELETE FROM registry_address_aliases WHERE name = $1",
            alias.name
        );
        let event = Event::new("registry.delete_alias", &alias.name).owner(alias.owner_id);
        self.registry
            .db
            .execute(vec![delete, event.statement(&self.registry.db)])
            .await
            .map(drop)
    }
}
