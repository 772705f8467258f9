//! The upstream names that stay with their first source: a package with the remote that first served it through a
//! virtual registry, an image's name with the site's mirror, and a scoped npm package with the account that served it
//! at the site's address.

use std::collections::HashMap;

use domain::AccountId;
use domain::name_bindings::{self, Kind, Name, Source};
use platform_db::{DbError, SqlBuilder, Statement, sql};
use registry_core::similar_key;
use runtime::Timestamp;

use crate::versions::name_key;
use crate::{NamedRegistry, Remote, Settings, UpstreamError, Upstreams};

/// The type whose address on the site serves `@ACCOUNT/NAME` from that account while it has no default registry.
const SCOPED_TYPE: &str = "npm";

/// The names that one query reads.
const NAMES_PER_PAGE: usize = 5000;

/// The most names that a query selects. With more, it reads all.
const MAX_SELECTED_NAMES: usize = 150;

/// An upstream's index of all its packages, or of one part of them.
#[derive(Debug)]
pub struct Section {
    /// Its name, such as a platform's; empty if the upstream has one index. A public remote binds names only within it.
    pub name: String,
    /// Its name in [`Tracking::Index`](crate::Tracking::Index).
    pub listing: String,
    /// The repository of a distribution that it lists. Each binds its own names, and only a private remote keeps
    /// them, because a distribution's packages move between the upstreams of its updates and of its release.
    pub repository: Option<String>,
}

fn suffix_of(place: &str) -> String {
    match place {
        "" => String::new(),
        place => format!(" in {}", name_key(place)),
    }
}

impl Section {
    /// Returns the end of the keys of its bindings.
    fn suffix(&self) -> String {
        suffix_of(self.repository.as_deref().unwrap_or(""))
    }

    /// Returns the end of the keys of its bindings to public remotes, if those have their own.
    fn public_suffix(&self) -> Option<String> {
        (self.repository.is_none() && !self.name.is_empty()).then(|| suffix_of(&self.name))
    }

    /// Returns the query for the names of which a remote has cached files that this index listed.
    fn served_by(&self, remote: &Remote) -> Statement {
        let select =
            "SELECT DISTINCT name_key, scope FROM registry_cached_files WHERE listing_hash = $1";
        sql!(select, remote.scope.entry_id(&self.listing))
    }
}

/// Returns the remotes that may serve a name which is bound to `remotes[at]`.
///
/// A private remote keeps its names. Any other loses one only to a private remote before it, as it would to a local
/// package. In a distribution, a public remote keeps nothing, and a private one yields to earlier private ones.
fn successors<'a>(remotes: &'a [Remote], at: usize, section: Option<&Section>) -> Vec<&'a Remote> {
    let is_public = !remotes[at].has_private_settings();
    let is_distribution = section.is_some_and(|it| it.repository.is_some());
    if is_distribution && is_public {
        return remotes.iter().collect();
    }
    let may_take =
        |earlier: &&Remote| (is_public || is_distribution) && earlier.has_private_settings();
    let earlier = remotes[..at].iter().filter(may_take);
    earlier.chain([&remotes[at]]).collect()
}

/// Restricts a query to some values of `name_key`, if there are any.
fn select_keys(query: Statement, keys: &[String]) -> Statement {
    if keys.is_empty() {
        return query;
    }
    SqlBuilder::new(query)
        .push_in("AND name_key", keys.iter().cloned())
        .build()
}

/// The remotes that may serve one name, in order.
#[derive(Debug)]
pub struct Candidates<'a> {
    /// The remotes.
    pub remotes: Vec<&'a Remote>,
    /// The name to bind, with the id of the remote that it is bound to.
    binding: Option<(Name, Option<i64>)>,
    /// The one that a public remote binds instead.
    public_binding: Option<(Name, Option<i64>)>,
}

impl<'a> Candidates<'a> {
    /// Allows all remotes and binds nothing.
    pub fn all(remotes: &'a [Remote]) -> Self {
        Self {
            remotes: remotes.iter().collect(),
            binding: None,
            public_binding: None,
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

fn scoped_name(name: &str) -> Name {
    Name {
        package_type: SCOPED_TYPE.to_owned(),
        ..Name::of_site(Kind::Package, &similar_key(name))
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
    /// Returns those of a registry's remotes that may serve a name which is not merged. `section` is the index that
    /// lists it, unless it has its own.
    #[boxed::future]
    pub async fn candidates<'a>(
        &self,
        named: &NamedRegistry,
        remotes: &'a [Remote],
        name: &str,
        section: Option<&Section>,
    ) -> Result<Candidates<'a>, UpstreamError> {
        let mut candidates = Candidates::all(remotes);
        let (Settings::Virtual(settings), [_, _, ..]) = (&named.settings, remotes) else {
            return Ok(candidates);
        };
        let key = Name {
            kind: Kind::Remote,
            scope_id: named.id.0,
            package_type: named.package_type.clone(),
            key: name_key(name) + section.map(Section::suffix).as_deref().unwrap_or(""),
        };
        let stored = key.find(&self.registry.db).await?;
        let bound = stored.filter(|it| !it.is_free).map(|it| it.source_id);
        let mut source = bound.filter(|id| settings.remotes.iter().any(|it| it.0 == *id));
        let (mut is_stored, mut public_binding) = (stored.is_some(), None);
        if let Some(suffix) = section.and_then(Section::public_suffix) {
            let public = Name {
                key: name_key(name) + suffix.as_str(),
                ..key.clone()
            };
            let stored = public.find(&self.registry.db).await?;
            let bound = stored.filter(|it| !it.is_free).map(|it| it.source_id);
            source = source.or(bound);
            is_stored |= stored.is_some();
            public_binding = Some((public, bound));
        }
        if !is_stored {
            source = self.private_source(remotes, name, section).await?;
        }
        if let Some(at) = remotes.iter().position(|it| Some(it.id.0) == source) {
            candidates.remotes = successors(remotes, at, section);
        } else if settings.remotes.iter().any(|id| Some(id.0) == source) {
            // The request itself has chosen other upstreams, as by their host.
            return Ok(candidates);
        }
        candidates.binding = Some((key, bound));
        candidates.public_binding = public_binding;
        Ok(candidates)
    }

    /// Returns the [`candidates`](Self::candidates) of all bound names of a section, each list with its names in
    /// lower case. Unless `only` is empty, other names may be left out.
    #[boxed::future]
    pub async fn all_candidates<'a>(
        &self,
        named: &NamedRegistry,
        remotes: &'a [Remote],
        section: &Section,
        only: &[String],
    ) -> Result<Vec<(Vec<&'a Remote>, Vec<String>)>, UpstreamError> {
        let select = "SELECT name_key, source_id * (1 - is_free) AS source_id FROM name_bindings \
             WHERE kind = $1 AND scope_id = $2 AND type = $3";
        let stored = sql!(select, Kind::Remote, named.id, named.package_type);
        let (suffix, public_suffix) = (section.suffix(), section.public_suffix());
        let mut keys = Vec::new();
        if only.len() <= MAX_SELECTED_NAMES {
            for name in only {
                keys.push(format!("{name}{suffix}"));
                keys.extend(public_suffix.as_ref().map(|end| format!("{name}{end}")));
            }
        }
        let (mut sources, mut public) = (HashMap::new(), Vec::new());
        for (key, source) in self.read_sources(select_keys(stored, &keys)).await? {
            let end = public_suffix.as_deref();
            if let Some(name) = end.and_then(|end| key.strip_suffix(end)) {
                public.push((name.to_owned(), source));
            } else if let Some(name) = key.strip_suffix(suffix.as_str()) {
                sources.insert(name.to_owned(), source);
            }
        }
        for (name, source) in public {
            let bound = sources.entry(name).or_insert(source);
            if !remotes.iter().any(|it| it.id.0 == *bound) {
                *bound = source;
            }
        }
        let only = if keys.is_empty() { &only[..0] } else { only };
        for remote in remotes {
            if remote.has_private_settings() {
                let served = select_keys(section.served_by(remote), only);
                for (name, source) in self.read_sources(served).await? {
                    sources.entry(name).or_insert(source);
                }
            }
        }
        let group = |(at, remote): (usize, &Remote)| {
            let own = sources.iter().filter(|(_, id)| **id == remote.id.0);
            let names = Vec::from_iter(own.map(|(name, _)| name.clone()));
            (successors(remotes, at, Some(section)), names)
        };
        Ok(remotes.iter().enumerate().map(group).collect())
    }

    /// Reads all rows of a query for a unique `name_key` and the id of a remote.
    async fn read_sources(&self, query: Statement) -> Result<Vec<(String, i64)>, DbError> {
        let mut all: Vec<(String, i64)> = Vec::new();
        loop {
            let after = all.last().map(|it| it.0.clone()).unwrap_or_default();
            let rest = "AND name_key > $1 ORDER BY name_key LIMIT $2";
            let page = SqlBuilder::new(query.clone())
                .push(sql!(rest, after, NAMES_PER_PAGE))
                .build();
            let page: Vec<(String, i64)> = self.registry.db.fetch_all(page).await?;
            let is_last = page.len() < NAMES_PER_PAGE;
            all.extend(page);
            if is_last {
                return Ok(all);
            }
        }
    }

    /// Finds the first private remote that has cached files of a name. Anyone can fill a public one's cache.
    async fn private_source(
        &self,
        remotes: &[Remote],
        name: &str,
        section: Option<&Section>,
    ) -> Result<Option<i64>, UpstreamError> {
        for remote in remotes {
            let has_served = match section {
                _ if !remote.has_private_settings() => false,
                None => self.has_served(remote, name, None).await?,
                Some(section) => {
                    let only = sql!(
                        "AND scope = $1 AND name_key = $2",
                        remote.id,
                        name_key(name)
                    );
                    let query = SqlBuilder::new(section.served_by(remote))
                        .push(only)
                        .build();
                    !self.read_sources(query).await?.is_empty()
                }
            };
            if has_served {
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
        let binding = match &candidates.public_binding {
            Some(public) if !remote.has_private_settings() => Some(public),
            _ => candidates.binding.as_ref(),
        };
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

    /// Whether this is a default registry at whose address an account has served the name, so that no remote may.
    #[boxed::future]
    pub async fn is_bound_to_account(
        &self,
        named: &NamedRegistry,
        name: &str,
    ) -> Result<bool, UpstreamError> {
        if !named.is_default || named.package_type != SCOPED_TYPE || !name.starts_with('@') {
            return Ok(false);
        }
        let binding = scoped_name(name).find(&self.registry.db).await?;
        Ok(binding.is_some_and(|it| !it.is_free))
    }

    /// Binds the names that accounts serve at the site's address, before a default registry takes their place.
    pub(crate) async fn bind_scoped(
        &self,
        package_type: &str,
        until: Timestamp,
    ) -> Result<(), DbError> {
        if package_type != SCOPED_TYPE {
            return Ok(());
        }
        let select = "SELECT p.name, p.owner_id FROM registry_packages p JOIN users u ON u.id = p.owner_id \
             WHERE p.type = $1 AND p.created <= $2 \
             AND substr(p.name_key, 1, length(u.name_key) + 2) = '@' || u.name_key || '/' ORDER BY p.id";
        let convert = |(name, owner): (String, AccountId)| {
            let source = Source {
                id: owner.0,
                owner,
                description: "the account that served it at /registry/npm".to_owned(),
            };
            Some((scoped_name(&name), source))
        };
        name_bindings::import(&self.registry.db, sql!(select, SCOPED_TYPE, until), convert).await
    }

    /// Binds the scoped names that are older than their default registry.
    pub(crate) async fn import_scoped(&self) -> Result<(), DbError> {
        let query = "SELECT created FROM registry_registries WHERE default_type = $1";
        match self
            .registry
            .db
            .fetch_optional::<Timestamp>(sql!(query, SCOPED_TYPE))
            .await?
        {
            Some(created) => self.bind_scoped(SCOPED_TYPE, created).await,
            None => Ok(()),
        }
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
