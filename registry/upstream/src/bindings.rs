//! The upstream names that stay with their first source: a package with the remote that first served it through a
//! virtual registry, and an image's name with the site's mirror.

use domain::AccountId;
use domain::name_bindings::{self, Kind, Name, Source};
use platform_db::{DbError, SqlBuilder, sql};

use crate::versions::name_key;
use crate::{NamedRegistry, Remote, Settings, UpstreamError, Upstreams};

/// The remotes that may serve one name, in order.
#[derive(Debug)]
pub struct Candidates<'a> {
    /// The remotes.
    pub remotes: Vec<&'a Remote>,
    /// The name to bind, with the id of the remote that it is bound to.
    binding: Option<(Name, Option<i64>)>,
}

impl<'a> Candidates<'a> {
    /// Allows all remotes and binds nothing.
    pub fn all(remotes: &'a [Remote]) -> Self {
        Self {
            remotes: remotes.iter().collect(),
            binding: None,
        }
    }
}

/// Returns the name that the site's mirror binds by serving an image. Only a site administrator can create the
/// account `library`, so that is not bound as a whole.
pub fn mirrored_name(image: &str) -> Name {
    match image.split_once('/') {
        Some(("library", _)) => Name::of_site(Kind::Image, image),
        Some((owner, _)) => Name::of_site(Kind::Image, owner),
        None => Name::of_site(Kind::Image, &format!("library/{image}")),
    }
}

fn mirror() -> Source {
    Source {
        id: 0,
        owner: AccountId(0),
        description: "the site’s mirror".to_owned(),
    }
}

impl Upstreams {
    /// Returns those of a registry's remotes that may serve a name which is not merged. A private remote keeps its
    /// names. Any other loses one only to a private remote before it, as it would to a local package.
    #[boxed::future]
    pub async fn candidates<'a>(
        &self,
        named: &NamedRegistry,
        remotes: &'a [Remote],
        name: &str,
    ) -> Result<Candidates<'a>, UpstreamError> {
        let mut candidates = Candidates::all(remotes);
        let (Settings::Virtual(settings), [_, _, ..]) = (&named.settings, remotes) else {
            return Ok(candidates);
        };
        let key = Name {
            kind: Kind::Remote,
            scope_id: named.id.0,
            package_type: named.package_type.clone(),
            key: name_key(name),
        };
        let stored = key.find(&self.registry.db).await?;
        let bound = stored.filter(|it| !it.is_free).map(|it| it.source_id);
        let source = match stored {
            Some(_) => bound,
            None => self.private_source(remotes, name).await?,
        };
        if let Some(at) = remotes.iter().position(|it| Some(it.id.0) == source) {
            let is_final = remotes[at].has_private_settings();
            let earlier = remotes[..at].iter();
            let earlier = earlier.filter(|it| !is_final && it.has_private_settings());
            candidates.remotes = earlier.chain([&remotes[at]]).collect();
        } else if settings.remotes.iter().any(|id| Some(id.0) == source) {
            // The request itself has chosen other upstreams, as by their host.
            return Ok(candidates);
        }
        candidates.binding = Some((key, bound));
        Ok(candidates)
    }

    /// Finds the first private remote that has cached files of a name. Anyone can fill a public one's cache.
    async fn private_source(
        &self,
        remotes: &[Remote],
        name: &str,
    ) -> Result<Option<i64>, UpstreamError> {
        for remote in remotes {
            if remote.has_private_settings() && self.has_served(remote, name, None).await? {
                return Ok(Some(remote.id.0));
            }
        }
        Ok(None)
    }

    /// Binds a name to the candidate that has served it. Only a new source causes a write.
    #[boxed::future]
    pub async fn bind_remote(
        &self,
        candidates: &Candidates<'_>,
        remote: &Remote,
    ) -> Result<(), UpstreamError> {
        let binding = candidates.binding.as_ref();
        let Some((name, _)) = binding.filter(|(_, bound)| *bound != Some(remote.id.0)) else {
            return Ok(());
        };
        let source = Source {
            id: remote.id.0,
            owner: remote.scope.charged_to.unwrap_or(AccountId(0)),
            description: format!("the remote {}", remote.name),
        };
        let db = &self.registry.db;
        Ok(db.record_use(name.rebind(&source).into()).await?)
    }

    /// Binds the name of an image that the site's mirror has served. Only the first time causes a write.
    #[boxed::future]
    pub async fn bind_mirrored(&self, image: &str) -> Result<(), DbError> {
        let (db, name) = (&self.registry.db, mirrored_name(image));
        if name.find(db).await?.is_none_or(|it| it.is_free) {
            db.record_use(name.bind(&mirror()).into()).await?;
        }
        Ok(())
    }

    /// Binds the names of the images in the cache of the site's mirror. An account that has such a name keeps it.
    pub(crate) async fn import_mirrored(&self) -> Result<(), DbError> {
        let db = &self.registry.db;
        let query = "SELECT id, settings FROM registry_registries WHERE default_type = 'container'";
        let Some((id, settings)) = db.fetch_optional::<(i64, String)>(sql!(query)).await? else {
            return Ok(());
        };
        let remotes = match serde_json::from_str(&settings) {
            Ok(Settings::Virtual(settings)) => settings.remotes.iter().map(|it| it.0).collect(),
            _ => vec![id],
        };
        let query = SqlBuilder::new(sql!("SELECT DISTINCT name_key FROM registry_cached_files"))
            .push_in("WHERE scope", remotes)
            .push(sql!("ORDER BY name_key"))
            .build();
        let convert = |image: String| Some((mirrored_name(&image), mirror()));
        name_bindings::import(db, query, convert).await
    }
}
