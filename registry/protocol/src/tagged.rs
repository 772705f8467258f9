//! Serving packages straight from the tags of a repository on this forge.

use std::hash::Hash;

use axum::response::Response;
use domain::accounts::Published;
use domain::permissions::authorize_unit;
use domain::quotas::QuotaKind;
use domain::{Access, Action, Repository, Unit, Viewer};
use frontend_core::admission::Cost;
use futures_util::{StreamExt, TryStreamExt};
use git_id::ObjectId;
use git_store::View;
use platform_blobs::BlobError;
use platform_resources::{Purpose, TemporaryFile};
use registry_core::Owners;
use registry_upstream::{CacheScope, Cached};

use crate::limits::{BUILT_FILES_KEPT_FOR, MAX_TAGS};
use crate::server::{Fingerprint, Weighed};
use crate::{Context, Document, Error, Result, Snapshot, Upload};

/// Some tags of a repository whose code the viewer may read.
#[derive(Debug)]
pub struct Tags {
    repository: Repository,
    view: View,
    /// The tags' names without their common prefix, with their targets.
    tags: Vec<(String, ObjectId)>,
}

impl Weighed for Cached {
    fn bytes(&self) -> usize {
        size_of::<Self>()
    }
}

impl Tags {
    /// Returns the names of the repository's owner and of the repository, as they are stored.
    pub fn repository_name(&self) -> (&str, &str) {
        (&self.repository.owner.name, &self.repository.name)
    }

    /// Runs `work` on another thread with the tags that lead to commits.
    async fn read<T: Send + 'static>(
        &self,
        context: &Context,
        work: impl FnOnce(&[Snapshot<'_>]) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let config = &context.registry().state.git.config;
        let (tags, disk) = (self.tags.clone(), config.disk.clone());
        let done = self.view.run(move |services| {
            let mut snapshots = Vec::new();
            for (name, id) in &tags {
                snapshots.extend(Snapshot::open(*services, &disk, name, id)?);
            }
            Ok(work(&snapshots))
        });
        done.await?
    }

    fn fingerprint(&self, variant: impl Hash) -> Fingerprint {
        Fingerprint::of(("tags", self.repository.storage, &self.tags, variant))
    }
}

impl Context {
    /// Whether an account is one of those whose packages the address serves.
    #[boxed::future]
    pub async fn serves_owner(&self, name: &str) -> Result<bool> {
        if matches!(&self.source.owners, Owners::Named(owner) if owner.eq_ignore_ascii_case(name)) {
            return Ok(true);
        }
        Ok(self
            .registry()
            .includes_owner(&self.source.owners, name)
            .await?)
    }

    /// Whether an owner has a package of this or a similar name, even a hidden or deleted one.
    #[boxed::future]
    pub async fn is_name_taken(&self, name: &str) -> Result<bool> {
        Ok(self.find_local(name).await?.is_taken)
    }

    /// Fails if a repository exists and the viewer may not push to it. An upload that takes the place
    /// of its tags needs the same right as a tag.
    #[boxed::future]
    pub async fn check_may_tag(&self, (owner, name): (&str, &str)) -> Result<()> {
        let repositories = &self.registry().state.forge.repositories;
        let found = repositories.find_as(&self.viewer, owner, name).await?;
        let may_push = |it| authorize_unit(&self.viewer, Action::Write, Some(Unit::Code), Some(it));
        match found.as_ref().map(may_push) {
            None | Some(Access::Granted) => Ok(()),
            Some(_) => Err(Error::forbidden(format!(
                "the upload would replace the tags of {owner}/{name}, so it needs the right to push \
                 there and the scope write:repository"
            ))),
        }
    }

    /// Returns the tags that start with `prefix` and whose remainder `is_wanted` accepts. Returns
    /// `None` if there are none, or if the repository is missing or hidden from the viewer.
    pub async fn tags(
        &self,
        (owner, name): (&str, &str),
        prefix: &str,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Result<Option<Tags>> {
        let (state, _permit) = (&self.registry().state, self.admit().await?);
        let found = state.forge.repositories.find_as(&self.viewer, owner, name);
        let Some(repository) = found.await? else {
            return Ok(None);
        };
        let access = authorize_unit(
            &self.viewer,
            Action::Read,
            Some(Unit::Code),
            Some(&repository),
        );
        match access {
            Access::Granted => {}
            // A token without the scope for repositories still reads public ones.
            _ if repository.allows(&Viewer::Anonymous, Action::Read, Unit::Code) => {}
            Access::Forbidden(reason) => return Err(Error::forbidden(reason)),
            Access::Hidden | Access::SignIn => return Ok(None),
        }
        let view = View::open(&state.git, &repository).await?;
        let prefix = format!("refs/tags/{prefix}");
        let tags = view
            .refs()
            .beginning_with(&prefix)
            .iter()
            .filter_map(|tag| {
                let rest = tag.name.as_str().strip_prefix(&prefix)?;
                is_wanted(rest).then(|| (rest.to_owned(), tag.id))
            });
        let tags = Vec::from_iter(tags.take(MAX_TAGS + 1));
        if tags.len() > MAX_TAGS {
            let message = format!("the repository has more than {MAX_TAGS} such tags");
            return Err(Error::invalid(message));
        }
        if !tags.is_empty() {
            let accounts = &state.forge.accounts;
            accounts
                .record_publisher(owner, Published::Packages)
                .await?;
        }
        Ok((!tags.is_empty()).then_some(Tags {
            repository,
            view,
            tags,
        }))
    }

    /// Responds with a document about tags. `render` runs on another thread, once per state of the
    /// tags and `variant`, so `variant` must cover everything else that it uses.
    pub async fn tags_document(
        &self,
        tags: &Tags,
        variant: &str,
        render: impl FnOnce(&[Snapshot<'_>]) -> Result<Document> + Send + 'static,
    ) -> Result<Response> {
        let compute = async {
            let _permit = self.admit().await?;
            self.count_render();
            tags.read(self, |snapshots| {
                let mut document = render(snapshots)?;
                document.prepare();
                Ok(document)
            })
            .await
        };
        let key = tags.fingerprint(("document", variant));
        self.send(&*self.server.cached(key, compute).await?).await
    }

    /// Like [`tags_document`](Self::tags_document) for a large file. It is kept in the blob store
    /// while it is in use, and counts towards the package quota of the repository's owner.
    pub async fn tags_file(
        &self,
        tags: &Tags,
        variant: &str,
        build: impl FnOnce(&[Snapshot<'_>], &mut TemporaryFile) -> Result<()> + Send + 'static,
    ) -> Result<Response> {
        let (state, upstreams) = (&self.registry().state, &self.server.upstreams);
        let Repository { owner, storage, .. } = &tags.repository;
        let scope = CacheScope {
            id: owner.id.0,
            charged_to: Some(owner.id),
            domain: state.dedup_domain(&owner.name),
            keep: BUILT_FILES_KEPT_FOR,
            origin: None,
        };
        let entry = format!("tags {storage:?} {:?} {variant}", tags.tags);
        let find_or_build = async {
            if let Some(found) = upstreams.cached(&scope, &entry).await? {
                return Ok(found);
            }
            let cost = Cost::of_fetch(state.git.cache.stored_bytes(*storage));
            let _permit = state.fetches.enter(self.tenant(), cost).await?;
            let disk = state.config.disk.clone();
            let write = move |snapshots: &[Snapshot<'_>]| {
                let mut file = disk.temporary(Purpose::Read).map_err(Error::of_file)?;
                build(snapshots, &mut file)?;
                Upload::from_file(file).map_err(Error::internal)
            };
            let file = tags.read(self, write).await?;
            if state.space.take_for_cache(file.size()).is_ok() {
                let quotas = &state.forge.quotas;
                quotas
                    .charge(owner, QuotaKind::Packages, file.size())
                    .await?;
                match upstreams
                    .cache_stream(&scope, &entry, "", self.blocks(&file))
                    .await
                {
                    Err(error) if error.is_full() => {}
                    stored => return Ok(stored?),
                }
            }
            let blocks = self.blocks(&file).map_err(|it| BlobError::Body(it.message));
            Ok(upstreams
                .relay_stream(&scope, &entry, blocks.boxed())
                .await?)
        };
        // The memory cache only lets concurrent requests share the work.
        let key = tags.fingerprint(("file", variant));
        let built = self.server.cached(key, find_or_build).await?;
        self.server.forget(key, &built);
        self.send_blob(&built.blob, false).await
    }
}
