//! The payloads about versions of packages.

use std::sync::Arc;

use domain::AccountId;
use frontend_core::AppState;
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use platform_db::{Db, DbError, SqlBuilder, sql};
use registry_core::pages::version_path;
use registry_core::query::{select_packages, select_versions};
use registry_core::{Change, Package, PackageChanged, Version, VersionId};
use serde_json::{Value, json};

use super::{Context, Dialect, Envelope, EventType, HookError, Payload, load_account};
use crate::limits::PACKAGE_VERSIONS;

/// A change to a package that has a `package` event.
#[derive(Debug)]
pub struct PackageEvent<'a> {
    /// The package, which may be deleted.
    pub package: Package,
    /// Its owner.
    pub owner: AccountId,
    change: &'a PackageChanged,
    action: &'static str,
}

impl<'a> PackageEvent<'a> {
    /// Loads the package, unless the change has no event or the package has been purged.
    #[boxed::future]
    pub async fn load(db: &Db, change: &'a PackageChanged) -> Result<Option<Self>, DbError> {
        let action = match change.change {
            Change::Published | Change::Restored => "created",
            Change::Deleted => "deleted",
            Change::Updated => return Ok(None),
        };
        let filter = || sql!("WHERE p.id = $1", change.package);
        let query = |select| SqlBuilder::new(select).push(filter()).build();
        let (package, owner) = (
            select_packages(),
            sql!("SELECT p.owner_id FROM registry_packages p"),
        );
        let package: Option<Package> = db.fetch_optional(query(package)).await?;
        let owner: Option<AccountId> = db.fetch_optional(query(owner)).await?;
        Ok(package.zip(owner).map(|(package, owner)| Self {
            package,
            owner,
            change,
            action,
        }))
    }

    /// Returns the versions to report. As in Gitea, an image that has tags is reported by them.
    #[boxed::future]
    pub async fn versions(&self, db: &Db) -> Result<Vec<Version>, DbError> {
        let (change, mut query) = (self.change, SqlBuilder::new(select_versions()));
        query.push(sql!("WHERE v.package_id = $1", change.package));
        match &change.version {
            Some(_) if !change.tags.is_empty() => query.push_in("AND v.version", &change.tags),
            Some(version) => query.push(sql!("AND v.version = $1", version)),
            None => query.push(sql!(
                "AND v.deletion IS NULL AND NOT EXISTS \
                 (SELECT 1 FROM registry_edges e WHERE e.child_id = v.id)"
            )),
        };
        query.push(sql!(
            "ORDER BY v.created DESC, v.id LIMIT $1",
            PACKAGE_VERSIONS
        ));
        db.fetch_all(query.build()).await
    }

    /// Builds one payload for each version. `repository` is `null` unless the package is linked.
    #[boxed::future]
    pub async fn payloads(
        &self,
        state: &Arc<AppState>,
        versions: &[Version],
        base: &BaseUrl,
        dialect: Dialect,
    ) -> Result<Vec<(VersionId, Payload)>, HookError> {
        let (package, actor) = (&self.package, self.change.actor);
        let owner = load_account(state, Some(self.owner)).await?;
        let repository = match package.granting_repository {
            Some(key) => state.forge.repositories.by_key(key).await?,
            None => None,
        };
        let mut envelope = match repository {
            Some(repository) => {
                Context::new(state, repository, actor, base, dialect)
                    .await?
                    .envelope
            }
            None => Envelope::new(state, Some(&owner), actor, base, dialect).await?,
        };
        if dialect == Dialect::Gitea {
            envelope.0.entry("repository").or_insert(Value::Null);
        }
        let repository = envelope.0.get("repository");
        let mut payloads = Vec::new();
        for version in versions {
            let creator = load_account(state, Some(AccountId(version.creator_id))).await?;
            let path = version_path(&owner, package, &version.name);
            let model = json!({
                "id": version.id,
                "owner": dialect.account(&owner, base),
                "repository": repository,
                "creator": dialect.account(&creator, base),
                "type": package.package_type,
                "name": package.name,
                "version": version.name,
                "html_url": format!("{}{path}", base.as_str()),
                "created_at": rfc3339(version.created),
            });
            let body = match dialect {
                Dialect::Gitea => json!({ "action": self.action, "package": model }),
                // GitHub has no event for a deletion.
                Dialect::Github if self.change.change == Change::Deleted => continue,
                Dialect::Github => {
                    json!({ "action": "published", "package": self.to_github(&model) })
                }
            };
            payloads.push((version.id, envelope.wrap(EventType::Package, body)));
        }
        Ok(payloads)
    }

    /// Converts the `package` of a payload from Gitea's shape to GitHub's.
    pub fn to_github(&self, package: &Value) -> Value {
        let name = package["version"].as_str().unwrap_or_default();
        let tag = self.change.tags.iter().find(|tag| *tag == name);
        json!({
            "id": self.change.package,
            "name": package["name"],
            "namespace": package["owner"]["login"],
            "owner": package["owner"],
            "package_type": package["type"],
            "ecosystem": package["type"],
            "package_version": {
                "id": package["id"],
                "name": name,
                "version": name,
                "author": package["creator"],
                "html_url": package["html_url"],
                "created_at": package["created_at"],
                "container_metadata": { "tag": { "name": tag.map_or("", String::as_str) } },
            },
        })
    }
}
