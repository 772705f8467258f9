//! Creating, changing and finding remote and virtual registries.

use std::time::Duration;

use domain::accounts::{NAMED_OWNER, Published, USER_IS_LISTED};
use domain::audit::Event;
use domain::name_bindings::{Kind, delete_scopes};
use domain::secrets::Secrets;
use frontend_core::permission::Administer;
use platform_db::{Batch, Failure, Guard, SqlBuilder, Statement, sql};
use registry_core::{OwnerAccess, Visibility, search_text};
use url::Url;

use crate::limits::{
    MAX_MEMBERS, MAX_NAME_BYTES, MAX_PATTERNS, MAX_REGISTRIES, MAX_TEXT_BYTES, MAX_TIMEOUT_SECONDS,
};
use crate::{
    CacheScope, NamedRegistry, RegistryId, Remote, RemoteSettings, Settings, UpstreamError,
    Upstreams, VirtualSettings,
};

/// The kind of a remote's password in `module_secrets`.
pub(crate) const SECRET_KIND: &str = "registry_remote";

/// A registry as its owner describes it.
#[derive(Clone)]
pub struct Definition {
    /// Its name.
    pub name: String,
    /// Its package type, which the caller has checked.
    pub package_type: String,
    /// Its audience.
    pub visibility: Visibility,
    /// Its kind and settings. `has_password` is ignored.
    pub settings: Settings,
    /// A remote's new password. Empty removes it; `None` keeps it unless the upstream's host changes.
    pub password: Option<String>,
}

fn select(filter: Statement) -> SqlBuilder {
    let mut query = SqlBuilder::new(sql!(format!(
        "SELECT g.id, g.owner_id, u.name AS owner, g.name, g.type, g.visibility AS setting, \
         CASE WHEN u.visibility = 'private' THEN 'private' \
         WHEN u.visibility <> 'public' AND g.visibility = 'public' THEN 'internal' \
         ELSE g.visibility END AS visibility, \
         CASE WHEN g.default_type IS NULL THEN 0 ELSE 1 END AS is_default, g.settings, g.updated, g.origin \
         FROM registry_registries g JOIN users u ON u.id = g.owner_id WHERE {USER_IS_LISTED} AND"
    )));
    query.push(filter);
    query
}

fn event(action: &'static str, registry: &NamedRegistry) -> Event {
    Event::new(action, format!("{}/{}", registry.owner, registry.name)).owner(registry.owner_id)
}

impl Upstreams {
    /// Finds a registry, without a permission check.
    #[boxed::future]
    pub async fn find(
        &self,
        owner: &str,
        name: &str,
    ) -> Result<Option<NamedRegistry>, UpstreamError> {
        let [owner, name] = [owner, name].map(|text| search_text(text).to_ascii_lowercase());
        let query = select(sql!(
            format!("u.id = {NAMED_OWNER} AND g.name = $2"),
            owner,
            name
        ));
        Ok(self.registry.db.fetch_optional(query.build()).await?)
    }

    /// Finds the instance's default registry of a type, without a permission check.
    #[boxed::future]
    pub async fn find_default(
        &self,
        package_type: &str,
    ) -> Result<Option<NamedRegistry>, UpstreamError> {
        let query = select(sql!("g.default_type = $1", search_text(package_type)));
        Ok(self.registry.db.fetch_optional(query.build()).await?)
    }

    /// Lists an owner's registries by name, without a permission check.
    pub async fn list<P>(
        &self,
        access: &OwnerAccess<P>,
    ) -> Result<Vec<NamedRegistry>, UpstreamError> {
        let query = select(sql!("g.owner_id = $1 ORDER BY g.name", access.owner().id));
        Ok(self.registry.db.fetch_all(query.build()).await?)
    }

    /// Returns the remote with an id.
    pub(crate) async fn remote(&self, id: i64) -> Result<Option<Remote>, UpstreamError> {
        match self
            .registry
            .db
            .fetch_optional(select(sql!("g.id = $1", id)).build())
            .await?
        {
            Some(named) => Ok(self.remotes(&named).await?.pop().filter(|it| it.id.0 == id)),
            None => Ok(None),
        }
    }

    /// Returns a virtual registry's remotes in order, or a remote itself.
    #[boxed::future]
    pub async fn remotes(&self, named: &NamedRegistry) -> Result<Vec<Remote>, UpstreamError> {
        self.registry.state.require_resident(&named.owner).await?;
        Ok(self.members(named).await?)
    }

    pub(crate) async fn members(
        &self,
        named: &NamedRegistry,
    ) -> Result<Vec<Remote>, platform_db::DbError> {
        let members = match &named.settings {
            Settings::Remote(_) => vec![named.clone()],
            Settings::Virtual(settings) if settings.remotes.is_empty() => Vec::new(),
            Settings::Virtual(settings) => {
                let mut query = select(sql!("g.owner_id = $1", named.owner_id));
                let query = query.push_in("AND g.id", &settings.remotes).build();
                let mut found: Vec<NamedRegistry> = self.registry.db.fetch_all(query).await?;
                found.sort_by_key(|it| settings.remotes.iter().position(|id| *id == it.id));
                found
            }
        };
        let replay = crate::absence::Replay::default();
        let remote = |(position, member): (usize, NamedRegistry)| match member.settings {
            Settings::Remote(settings) => Some(Remote {
                id: member.id,
                position,
                replay: replay.clone(),
                name: member.name,
                updated: member.updated,
                index_marks: match member.package_type.as_str() {
                    "container" => crate::plausible::CONTAINER_MARKS,
                    _ => &[],
                },
                is_container: member.package_type == "container",
                needs_all_checksums: member.package_type == "maven",
                has_gzip_indexes: member.package_type == "hex",
                scope: CacheScope {
                    id: member.id.0,
                    charged_to: Some(member.owner_id),
                    domain: self.registry.state.dedup_domain(&member.owner),
                    keep: Duration::from_secs(u64::from(settings.keep_unused_days) * 86_400),
                    origin: member.origin,
                },
                owner: member.owner,
                settings,
            }),
            Settings::Virtual(_) => None,
        };
        Ok(members.into_iter().enumerate().filter_map(remote).collect())
    }

    /// Creates a registry, or replaces the definition of `existing`, whose name, type and kind stay.
    #[boxed::future]
    pub async fn save(
        &self,
        access: &OwnerAccess<Administer>,
        existing: Option<&NamedRegistry>,
        mut new: Definition,
    ) -> Result<NamedRegistry, UpstreamError> {
        let (db, owner) = (&self.registry.db, access.owner());
        new.name.make_ascii_lowercase();
        self.validate(&new, existing, &self.list(access).await?)?;
        let id = existing.map_or(RegistryId(db.new_id()), |old| old.id);
        let mut batch = Batch::new();
        if let Settings::Remote(settings) = &mut new.settings {
            let origin = |url: &str| Url::parse(url).map(|url| url.origin());
            settings.has_password =
                match (new.password.as_deref(), existing.map(|old| &old.settings)) {
                    (None, Some(Settings::Remote(old))) => {
                        old.has_password && origin(&old.url) == origin(&settings.url)
                    }
                    (password, _) => password.is_some_and(|it| !it.is_empty()),
                };
            if !settings.has_password {
                batch.push(delete_password(id));
            } else if let Some(password) = &new.password {
                let secrets = &self.registry.state.forge.secrets;
                batch.push(secrets.store(SECRET_KIND, id.0, password).await?);
            }
        }
        let settings = serde_json::json!(new.settings).to_string();
        batch.push(match existing {
            Some(old) => sql!(
                "UPDATE registry_registries SET visibility = $1, settings = $2, updated = $3 \
                 WHERE id = $4 AND owner_id = $5 AND updated = $6",
                new.visibility,
                settings,
                db.now().max(old.updated.plus(Duration::from_millis(1))),
                id,
                owner.id,
                old.updated,
            )
            .guarded(Guard::Rows(1)),
            None => sql!(
                "INSERT INTO registry_registries (id, owner_id, name, type, visibility, settings, \
                 created, updated) VALUES ($1, $2, $3, $4, $5, $6, $7, $7)",
                id,
                owner.id,
                new.name,
                new.package_type,
                new.visibility,
                settings,
                db.now(),
            ),
        });
        let action = existing.map_or("registry.create", |_| "registry.update");
        let event = Event::new(action, format!("{}/{}", owner.name, new.name)).owner(owner.id);
        batch.push(
            event
                .detail("visibility", new.visibility.as_str())
                .statement(db),
        );
        match db.execute(batch).await {
            Err(error) if error.failure() == Failure::Conflict => Err(UpstreamError::Conflict(
                "another request has changed the registry; try again".to_owned(),
            )),
            Err(error) => Err(error.into()),
            Ok(_) => self
                .find(&owner.name, &new.name)
                .await?
                .ok_or(UpstreamError::NotFound),
        }
    }

    fn validate(
        &self,
        new: &Definition,
        existing: Option<&NamedRegistry>,
        all: &[NamedRegistry],
    ) -> Result<(), UpstreamError> {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
        let is_name = new.name.starts_with(|c: char| c.is_ascii_alphanumeric());
        if !is_name || !new.name.chars().all(is_plain) || new.name.len() > MAX_NAME_BYTES {
            let rule =
                "use 1 to 64 letters, digits, '-', '_' and '.', starting with a letter or digit";
            return Err(UpstreamError::invalid("name", rule));
        }
        match existing {
            Some(old) => {
                let is_remote = |settings: &Settings| matches!(settings, Settings::Remote(_));
                let before = (&old.name, &old.package_type, is_remote(&old.settings));
                if before != (&new.name, &new.package_type, is_remote(&new.settings)) {
                    return Err(UpstreamError::invalid(
                        "name",
                        "a registry's name, type and kind cannot change",
                    ));
                }
            }
            None if all.iter().any(|other| other.name == new.name) => {
                return Err(UpstreamError::Conflict(format!(
                    "the registry {} already exists",
                    new.name
                )));
            }
            None if all.len() as u64 >= MAX_REGISTRIES => {
                return Err(UpstreamError::Conflict(format!(
                    "an owner can have at most {MAX_REGISTRIES} registries"
                )));
            }
            None => {}
        }
        check_text("password", new.password.as_deref().unwrap_or_default())?;
        match &new.settings {
            Settings::Remote(settings) => self.validate_remote(settings),
            Settings::Virtual(_) if new.password.is_some() => {
                Err(UpstreamError::invalid("password", "only a remote has one"))
            }
            Settings::Virtual(settings) => validate_virtual(settings, &new.package_type, all),
        }
    }

    fn validate_remote(&self, settings: &RemoteSettings) -> Result<(), UpstreamError> {
        check_text("url", &settings.url)?;
        check_text("username", &settings.username)?;
        let url =
            Url::parse(&settings.url).map_err(|error| UpstreamError::invalid("url", error))?;
        (self.http.check_url(&url)).map_err(|error| UpstreamError::invalid("url", error))?;
        if !url.username().is_empty() || url.password().or(url.query()).or(url.fragment()).is_some()
        {
            let rule = "it cannot have credentials, a query or a fragment";
            return Err(UpstreamError::invalid("url", rule));
        }
        for (field, seconds) in [
            (
                "response_timeout_seconds",
                settings.response_timeout_seconds,
            ),
            ("idle_timeout_seconds", settings.idle_timeout_seconds),
        ] {
            if seconds > MAX_TIMEOUT_SECONDS {
                let rule = format!("it must be at most {MAX_TIMEOUT_SECONDS}");
                return Err(UpstreamError::invalid(field, rule));
            }
        }
        check_text("access_check_path", &settings.access_check_path)?;
        if !url
            .join(&settings.access_check_path)
            .is_ok_and(|it| it.origin() == url.origin())
        {
            return Err(UpstreamError::invalid(
                "access_check_path",
                "it must be a path at the upstream",
            ));
        }
        if settings.keep_unused_days == 0 {
            return Err(UpstreamError::invalid(
                "keep_unused_days",
                "it must be at least 1",
            ));
        }
        Ok(())
    }

    /// Deletes a registry. A job removes its cached content.
    #[boxed::future]
    pub async fn delete(
        &self,
        access: &OwnerAccess<Administer>,
        name: &str,
    ) -> Result<(), UpstreamError> {
        let all = self.list(access).await?;
        let found = all.iter().find(|it| it.name.eq_ignore_ascii_case(name));
        let found = found.ok_or(UpstreamError::NotFound)?;
        let uses = |other: &&NamedRegistry| matches!(&other.settings, Settings::Virtual(it) if it.remotes.contains(&found.id));
        if let Some(user) = all.iter().find(uses) {
            return Err(UpstreamError::Conflict(format!(
                "the virtual registry {} uses this remote; remove it there first",
                user.name
            )));
        }
        let mut batch = Batch::from(vec![
            Published::Packages.record(sql!(
                "SELECT owner_id FROM registry_registries WHERE id = $1",
                found.id
            )),
            delete_scopes(
                Kind::Remote,
                sql!("SELECT id FROM registry_registries WHERE id = $1", found.id),
            ),
            sql!("DELETE FROM registry_registries WHERE id = $1", found.id),
            delete_password(found.id),
            sql!(
                "DELETE FROM registry_address_aliases WHERE owner_id = $1 AND registry_name = $2",
                found.owner_id,
                found.name
            ),
            sql!(
                "DELETE FROM registry_denied_versions WHERE scope = $1",
                found.id
            ),
            event("registry.delete", found).statement(&self.registry.db),
        ]);
        self.clear_scope(&mut batch, found.id.0)?;
        self.registry.db.execute(batch).await?;
        Ok(())
    }

    /// Makes a registry the instance's default of its type, or ends that. The caller must be a site
    /// administrator.
    #[boxed::future]
    pub async fn set_default(
        &self,
        named: &NamedRegistry,
        is_default: bool,
    ) -> Result<(), UpstreamError> {
        let (db, package_type) = (&self.registry.db, &named.package_type);
        let clear = "UPDATE registry_registries SET default_type = NULL WHERE default_type = $1 AND (id = $2 OR $3 = 1)";
        let mut batch = Batch::from(sql!(clear, package_type, named.id, is_default));
        if is_default {
            self.bind_scoped(package_type, db.now()).await?;
            batch.push(sql!(
                "UPDATE registry_registries SET default_type = type WHERE id = $1",
                named.id
            ));
        }
        batch.push(
            event("registry.set_default", named)
                .detail("default", is_default)
                .statement(db),
        );
        db.execute(batch).await?;
        Ok(())
    }
}

fn delete_password(id: RegistryId) -> Statement {
    Secrets::delete(SECRET_KIND, id.0)
}

fn check_text(field: &'static str, text: &str) -> Result<(), UpstreamError> {
    if text.len() > MAX_TEXT_BYTES || text.contains(char::is_control) {
        return Err(UpstreamError::invalid(
            field,
            format!("use one line of at most {MAX_TEXT_BYTES} bytes"),
        ));
    }
    Ok(())
}

fn validate_virtual(
    settings: &VirtualSettings,
    package_type: &str,
    all: &[NamedRegistry],
) -> Result<(), UpstreamError> {
    for (field, count) in [
        ("owners", settings.owners.len()),
        ("remotes", settings.remotes.len()),
    ] {
        if count > MAX_MEMBERS {
            return Err(UpstreamError::invalid(
                field,
                format!("use at most {MAX_MEMBERS}"),
            ));
        }
    }
    let is_remote = |id: &RegistryId| {
        let found = all
            .iter()
            .find(|other| other.id == *id && other.package_type == package_type);
        found.is_some_and(|other| matches!(other.settings, Settings::Remote(_)))
    };
    if !settings.remotes.iter().all(is_remote) {
        return Err(UpstreamError::invalid(
            "remotes",
            "each must be a remote of the same owner and type",
        ));
    }
    for (field, patterns) in [
        ("allow", &settings.allow),
        ("deny", &settings.deny),
        ("merge", &settings.merge),
        ("minimum_age_exempt", &settings.minimum_age_exempt),
    ] {
        let is_pattern = |it: &String| {
            (1..=255).contains(&it.len())
                && !it.contains(|c: char| c.is_whitespace() || c.is_control())
        };
        if patterns.len() > MAX_PATTERNS || !patterns.iter().all(is_pattern) {
            let rule =
                format!("use at most {MAX_PATTERNS} patterns of 1 to 255 bytes without spaces");
            return Err(UpstreamError::invalid(field, rule));
        }
    }
    Ok(())
}
