//! Applying a request's fields to a registry.

use domain::AccountId;
use domain::audit::Event;
use frontend_core::permission::Administer;
use platform_db::Batch;
use registry_core::{OwnerAccess, PackageKey, Visibility, search_text};
use registry_upstream::{
    Definition, NamedRegistry, RegistryId, RemoteSettings, Settings, UpstreamError, VirtualSettings,
};

use super::model::{Kind, Registries, RegistryOptions, is_granted};
use super::types::PackageType;

/// The most names of one list that are looked up. A registry's own limit is lower.
const MAX_LOOKUPS: usize = 64;

pub(super) fn invalid(field: &'static str, rule: impl Into<String>) -> UpstreamError {
    let rule = rule.into();
    UpstreamError::Invalid { field, rule }
}

impl RegistryOptions {
    /// Refuses the fields of the other kind.
    #[expect(clippy::too_many_lines, reason = "one row for each field")]
    fn check_kind(&self, kind: Kind) -> Result<(), UpstreamError> {
        let fields = [
            (Kind::Remote, "url", self.url.is_some()),
            (Kind::Remote, "username", self.username.is_some()),
            (Kind::Remote, "password", self.password.is_some()),
            (
                Kind::Remote,
                "max_age_seconds",
                self.max_age_seconds.is_some(),
            ),
            (
                Kind::Remote,
                "keep_unused_days",
                self.keep_unused_days.is_some(),
            ),
            (Kind::Remote, "signing_key", self.signing_key.is_some()),
            (
                Kind::Remote,
                "removed_versions",
                self.removed_versions.is_some(),
            ),
            (Kind::Virtual, "merge", self.merge.is_some()),
            (
                Kind::Remote,
                "response_timeout_seconds",
                self.response_timeout_seconds.is_some(),
            ),
            (
                Kind::Remote,
                "idle_timeout_seconds",
                self.idle_timeout_seconds.is_some(),
            ),
            (
                Kind::Remote,
                "denied_means_missing",
                self.denied_means_missing.is_some(),
            ),
            (
                Kind::Remote,
                "access_check_path",
                self.access_check_path.is_some(),
            ),
            (
                Kind::Remote,
                "skip_when_down",
                self.skip_when_down.is_some(),
            ),
            (Kind::Remote, "offline", self.offline.is_some()),
            (Kind::Virtual, "owners", self.owners.is_some()),
            (Kind::Virtual, "remotes", self.remotes.is_some()),
            (Kind::Virtual, "allow", self.allow.is_some()),
            (Kind::Virtual, "deny", self.deny.is_some()),
            (
                Kind::Virtual,
                "minimum_age_hours",
                self.minimum_age_hours.is_some(),
            ),
            (
                Kind::Virtual,
                "minimum_age_exempt",
                self.minimum_age_exempt.is_some(),
            ),
        ];
        match fields
            .iter()
            .find(|(of, _, is_given)| *is_given && *of != kind)
        {
            Some((of, field, _)) => Err(invalid(
                field,
                format!("only a {} registry has it", of.as_str()),
            )),
            None => Ok(()),
        }
    }

    fn remote_settings(
        self,
        old: RemoteSettings,
        package_type: PackageType,
    ) -> Result<RemoteSettings, UpstreamError> {
        let new = RemoteSettings {
            url: self.url.unwrap_or(old.url),
            username: self.username.unwrap_or(old.username),
            max_age_seconds: self.max_age_seconds.unwrap_or(old.max_age_seconds),
            keep_unused_days: self.keep_unused_days.unwrap_or(old.keep_unused_days),
            response_timeout_seconds: self
                .response_timeout_seconds
                .unwrap_or(old.response_timeout_seconds),
            idle_timeout_seconds: self
                .idle_timeout_seconds
                .unwrap_or(old.idle_timeout_seconds),
            denied_means_missing: self
                .denied_means_missing
                .unwrap_or(old.denied_means_missing),
            access_check_path: self.access_check_path.unwrap_or(old.access_check_path),
            skip_when_down: self.skip_when_down.unwrap_or(old.skip_when_down),
            offline: self.offline.unwrap_or(old.offline),
            signing_key: self.signing_key.unwrap_or(old.signing_key),
            removed_versions: self.removed_versions.unwrap_or(old.removed_versions),
            ..old
        };
        if new.url.is_empty() {
            return Err(invalid("url", "a remote needs its upstream's address"));
        }
        if !new.signing_key.is_empty() {
            let checked = package_type.check_key(&new.signing_key);
            checked.map_err(|rule| invalid("signing_key", rule))?;
        }
        Ok(new)
    }
}

fn check_names(field: &'static str, names: &[String]) -> Result<(), UpstreamError> {
    if names.len() > MAX_LOOKUPS {
        return Err(invalid(field, "the list is too long"));
    }
    let is_repeated = |at: usize| {
        names[..at]
            .iter()
            .any(|it| it.eq_ignore_ascii_case(&names[at]))
    };
    match (0..names.len()).any(is_repeated) {
        true => Err(invalid(field, "a name is listed twice")),
        false => Ok(()),
    }
}

impl Registries {
    /// Creates a registry, or changes the given fields of `existing`.
    pub(super) async fn save(
        &self,
        access: &OwnerAccess<Administer>,
        existing: Option<&NamedRegistry>,
        mut options: RegistryOptions,
    ) -> Result<NamedRegistry, UpstreamError> {
        let name = options.name.take().or(existing.map(|old| old.name.clone()));
        let name = name.ok_or_else(|| invalid("name", "it is required"))?;
        let package_type =
            (options.package_type.take()).or(existing.map(|old| old.package_type.clone()));
        let package_type = PackageType::find(&self.server, &package_type.unwrap_or_default());
        let package_type = package_type.ok_or_else(|| {
            let names = PackageType::all(&self.server)
                .into_iter()
                .map(PackageType::name);
            invalid(
                "type",
                format!("use one of {}", Vec::from_iter(names).join(", ")),
            )
        })?;
        let kind = options.kind.or(existing.map(|old| Kind::of(&old.settings)));
        let kind = kind.ok_or_else(|| invalid("kind", "use remote or virtual"))?;
        options.check_kind(kind)?;
        if !package_type.accepts_name(&name) {
            let rule =
                "use letters and digits, separated by '.', '_', '__' or '-', as in an image name";
            return Err(invalid("name", rule));
        }
        if options.is_default == Some(!existing.is_some_and(|old| old.is_default)) {
            return Err(invalid(
                "is_default",
                "a site administrator changes it at …/default",
            ));
        }
        let visibility = options.visibility.or(existing.map(|old| old.setting));
        let password = options.password.take();
        let settings = match (kind, existing.map(|old| old.settings.clone())) {
            (Kind::Remote, Some(Settings::Remote(old))) => {
                Settings::Remote(options.remote_settings(old, package_type)?)
            }
            (Kind::Remote, None) => {
                Settings::Remote(options.remote_settings(RemoteSettings::default(), package_type)?)
            }
            (Kind::Virtual, Some(Settings::Virtual(old))) => {
                self.virtual_settings(access, options, old, package_type)
                    .await?
            }
            (Kind::Virtual, None) => {
                let initial = VirtualSettings {
                    owners: vec![access.owner().id],
                    ..VirtualSettings::default()
                };
                self.virtual_settings(access, options, initial, package_type)
                    .await?
            }
            _ => return Err(invalid("kind", "it cannot change")),
        };
        let definition = Definition {
            name,
            package_type: package_type.name().to_owned(),
            visibility: visibility.unwrap_or(Visibility::Private),
            settings,
            password,
        };
        self.server
            .upstreams
            .save(access, existing, definition)
            .await
    }

    async fn virtual_settings(
        &self,
        access: &OwnerAccess<Administer>,
        new: RegistryOptions,
        old: VirtualSettings,
        package_type: PackageType,
    ) -> Result<Settings, UpstreamError> {
        if !package_type.can_merge() && new.merge.as_ref().is_some_and(|it| !it.is_empty()) {
            return Err(invalid(
                "merge",
                "the histories of repositories cannot be merged",
            ));
        }
        Ok(Settings::Virtual(VirtualSettings {
            owners: match new.owners {
                Some(names) => self.owner_ids(&names, &old.owners, package_type).await?,
                None => old.owners,
            },
            remotes: match new.remotes {
                Some(names) => self.remote_ids(access, &names).await?,
                None => old.remotes,
            },
            allow: new.allow.unwrap_or(old.allow),
            deny: new.deny.unwrap_or(old.deny),
            merge: new.merge.unwrap_or(old.merge),
            minimum_age_hours: new.minimum_age_hours.unwrap_or(old.minimum_age_hours),
            minimum_age_exempt: new.minimum_age_exempt.unwrap_or(old.minimum_age_exempt),
        }))
    }

    /// Resolves a virtual registry's owners. The viewer must be able to read all packages of a new
    /// one, because the names that the registry withholds from its remotes include the private ones.
    async fn owner_ids(
        &self,
        names: &[String],
        old: &[AccountId],
        package_type: PackageType,
    ) -> Result<Vec<AccountId>, UpstreamError> {
        check_names("owners", names)?;
        let (registry, viewer) = (&self.server.registry, &self.viewer);
        let organizations = &registry.state.forge.organizations;
        let mut ids = Vec::new();
        for name in names {
            let refused = || {
                let rule =
                    format!("{name:.64} is not an account whose private packages you may read");
                invalid("owners", rule)
            };
            let found = organizations
                .follow_namespace(viewer, &search_text(name))
                .await?;
            let owner = found.ok_or_else(refused)?.owner;
            let key = PackageKey {
                owner: owner.name,
                package_type: package_type.name().to_owned(),
                name: String::new(),
            };
            let checked = registry.check_read(viewer, key, (owner.id, Visibility::Private));
            if !old.contains(&owner.id) && !is_granted(checked.await)? {
                return Err(refused());
            }
            ids.push(owner.id);
        }
        // Dropping an owner that the viewer cannot see would open its names to the remotes.
        for (position, id) in old.iter().enumerate() {
            if organizations.namespace_by_id(viewer, *id).await?.is_none()
                && registry.owner_name(*id).await?.is_some()
            {
                ids.insert(position.min(ids.len()), *id);
            }
        }
        Ok(ids)
    }

    async fn remote_ids(
        &self,
        access: &OwnerAccess<Administer>,
        names: &[String],
    ) -> Result<Vec<RegistryId>, UpstreamError> {
        check_names("remotes", names)?;
        let all = self.server.upstreams.list(access).await?;
        let id = |name: &String| {
            let found = all.iter().find(|it| it.name.eq_ignore_ascii_case(name));
            let missing = || invalid("remotes", format!("the remote {name:.64} does not exist"));
            found.map(|it| it.id).ok_or_else(missing)
        };
        names.iter().map(id).collect()
    }

    /// Starts a job that empties a remote's cache.
    pub(super) async fn clear_cache(
        &self,
        access: &OwnerAccess<Administer>,
        name: &str,
    ) -> Result<(), UpstreamError> {
        let (db, named) = (&self.server.registry.db, self.find(access, name).await?);
        if Kind::of(&named.settings) == Kind::Virtual {
            return Err(invalid(
                "kind",
                "a virtual registry has no cache; clear those of its remotes",
            ));
        }
        let event = Event::new(
            "registry.clear_cache",
            format!("{}/{}", named.owner, named.name),
        );
        let mut batch = Batch::from(event.owner(named.owner_id).statement(db));
        self.server.upstreams.clear_scope(&mut batch, named.id.0)?;
        db.execute(batch).await?;
        Ok(())
    }

    /// Makes a registry the instance's default, or ends that. The viewer must be a site administrator.
    pub(super) async fn set_default(
        &self,
        owner: &str,
        name: &str,
        is_default: bool,
    ) -> Result<(), UpstreamError> {
        let upstreams = &self.server.upstreams;
        let named = upstreams.find(owner, name).await?;
        let named = named.ok_or(UpstreamError::NotFound)?;
        upstreams.set_default(&named, is_default).await
    }
}
