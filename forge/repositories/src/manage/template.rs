//! Generating a repository from a template.

use std::collections::HashSet;
use std::sync::Arc;

use domain::avatars::AvatarHolder;
use domain::lfs::{LfsObject, POINTER_BYTES, parse_pointer};
use domain::limits::LFS_BATCH;
use domain::permissions::{Destination, Flow};
use domain::quotas::QuotaKind;
use domain::repositories::{NewRepository, TopicSet};
use domain::{Action, Namespace, Repository, RepositoryKey, Unit};
use frontend_core::api::ApiError;
use frontend_core::new_commit::NewCommit;
use frontend_core::setup::{RepositorySetup, SettingsKind};
use frontend_core::{AppState, Committer};
use git_id::ObjectId;
use git_pack::{DraftPack, ReadError};
use git_services::{CachedServices, Services as _};
use git_store::limits::MAX_COPIED_PACK_BYTES;
use git_store::{Change, CommitWriteError, CommitWriter, View, pack_objects};

use crate::manage::create::{
    authorize_owner, authorize_visibility, initial_commit, publish, remove_on_error,
};
use crate::manage::error::FieldError;

/// The most files and directories of a template.
const MAX_ENTRIES: usize = 100_000;

/// The most LFS objects of a template. Each costs one database write.
const MAX_LFS_OBJECTS: usize = 2000;

/// The parts of a template to copy.
#[derive(Clone, Debug)]
pub struct TemplateItems {
    /// The files of the default branch, as one new commit, with their LFS objects.
    pub content: bool,
    /// The topics.
    pub topics: bool,
    /// The avatar.
    pub avatar: bool,
    /// The modules whose settings are copied.
    pub settings: Vec<Arc<dyn RepositorySetup>>,
}

/// Returns whether the committer may see this kind of a template's settings.
pub fn may_copy(committer: &Committer, template: &Repository, kind: SettingsKind) -> bool {
    let may = |action, unit| template.allows(&committer.viewer, action, unit);
    match kind {
        SettingsKind::Labels => may(Action::Read, Unit::Issues) || may(Action::Read, Unit::Pulls),
        SettingsKind::Protection | SettingsKind::Webhooks => may(Action::Administer, Unit::Code),
    }
}

/// The files of a template's default branch.
struct Content {
    tree: ObjectId,
    pack: DraftPack,
    lfs_objects: Vec<LfsObject>,
}

/// Creates a repository from a template whose code the committer may read. It gets the template's
/// hash function, and its default branch unless `new` names one.
#[boxed::future]
pub async fn generate(
    state: &AppState,
    committer: &Committer,
    template: &Repository,
    namespace: Namespace,
    new: NewRepository<'_>,
    items: TemplateItems,
) -> Result<Repository, FieldError> {
    if !template.is_template {
        let message = format!("{} is not a template", template.full_name());
        return Err(FieldError::invalid("template", message));
    }
    authorize_owner(committer, &namespace)?;
    authorize_visibility(&committer.viewer, new.visibility)?;
    if items.content {
        let destination = Destination::Repository(namespace.owner.id, new.visibility);
        let allowed = state.forge.repositories.check_copy(template, destination);
        allowed
            .await
            .map_err(|it| FieldError::of(Some("owner"), it))?;
        check_residency(state, template, &namespace).await?;
        let planned = Repository {
            key: RepositoryKey(0),
            owner: namespace.owner.clone(),
            visibility: new.visibility,
            ..template.clone()
        };
        check_audience(state, committer, template, &planned).await?;
    }
    let view = View::open(&state.git, template)
        .await
        .map_err(FieldError::other)?;
    let branch = view.refs().head_target().and_then(|name| name.as_branch());
    let new = NewRepository {
        hash: template.hash,
        default_branch: new.default_branch.or(branch),
        ..new
    };
    let content = match view.refs().head_id().filter(|_| items.content) {
        Some(tip) => Some(read_content(&view, tip).await?),
        None => None,
    };
    let commit = initial_commit(state, committer)?;
    let repositories = &state.forge.repositories;
    let mut repository = repositories.begin_initializing(namespace, new).await?;
    let writer = committer.writer(state, repository.clone(), Unit::Code);
    let written = match content {
        Some(content) => Box::pin(write_content(state, template, &writer, commit, content)).await,
        None => Ok(()),
    };
    publish(state, &repository, written).await?;
    let fill = async {
        let topics = repositories.topics(template.key).await?;
        if items.topics && !topics.is_empty() {
            let topics = TopicSet::new(topics.iter().map(String::as_str))?;
            repositories
                .set_topics(&committer.viewer, &repository, &topics)
                .await?;
        }
        if items.avatar
            && let Some(avatar) = state
                .forge
                .avatar(AvatarHolder::Repository(template))
                .await?
        {
            let holder = AvatarHolder::Repository(&repository);
            state.forge.set_avatar(holder, avatar.bytes).await?;
            repository.avatar.clone_from(&template.avatar);
        }
        // After the content, so that its commit meets no protection and fires no webhook.
        for setup in &items.settings {
            setup.copy(template, &repository).await?;
        }
        Ok::<_, ApiError>(())
    };
    let result = Box::pin(fill).await;
    remove_on_error(state, repository, result).await
}

/// Fails if the template's files may not be copied to the repository that is about to be created.
async fn check_audience(
    state: &AppState,
    committer: &Committer,
    template: &Repository,
    planned: &Repository,
) -> Result<(), FieldError> {
    let flow = committer
        .viewer
        .account()
        .map_or(Flow::Requested, Flow::Template);
    let obstacle = state.forge.repositories.check_flow(template, planned, flow);
    let Some(widening) = obstacle.await.map_err(FieldError::other)? else {
        return Ok(());
    };
    let cause = widening.describe("the template", "the new repository");
    let message = format!("{cause}; make it private, or ask for write access to the template");
    Err(FieldError::invalid("visibility", message))
}

async fn read_content(view: &View, tip: ObjectId) -> Result<Content, FieldError> {
    let read = view.run(move |services| {
        let missing = ReadError::Missing {
            id: tip,
            referrer: None,
        };
        let tree = services.objects.commit(&tip)?.ok_or(missing)?.tree;
        let Some(lfs_objects) = find_pointers(services, &tree)? else {
            return Ok(Err(CommitWriteError::TooManyObjects));
        };
        let pack = pack_objects(services.objects, tree, Vec::new(), services.cancel);
        Ok(pack.map(|pack| Content {
            tree,
            pack,
            lfs_objects,
        }))
    });
    read.await.map_err(FieldError::other)?.map_err(|error| match error {
        CommitWriteError::TooManyObjects => FieldError::invalid(
            "template",
            format!(
                "a template has at most {MAX_ENTRIES} files, {MAX_LFS_OBJECTS} LFS files and {} MiB \
                 of compressed content; fork it instead",
                MAX_COPIED_PACK_BYTES >> 20
            ),
        ),
        error => FieldError::other(error),
    })
}

/// Lists the LFS objects that a tree points to. Returns `None` if it is over a limit.
fn find_pointers(
    services: &CachedServices<'_>,
    tree: &ObjectId,
) -> Result<Option<Vec<LfsObject>>, ReadError> {
    let (objects, listing) = (
        services.objects,
        services.list_tree(tree, true, MAX_ENTRIES)?,
    );
    let mut found = HashSet::new();
    for entry in listing.entries {
        if entry.mode.is_file()
            && objects
                .header(&entry.id)?
                .is_some_and(|it| it.size < POINTER_BYTES as u64)
        {
            found.extend(
                objects
                    .read(&entry.id)?
                    .and_then(|it| parse_pointer(&it.data)),
            );
        }
    }
    Ok((!listing.more && found.len() <= MAX_LFS_OBJECTS).then(|| found.into_iter().collect()))
}

async fn write_content(
    state: &AppState,
    template: &Repository,
    writer: &CommitWriter,
    commit: NewCommit,
    content: Content,
) -> Result<(), ApiError> {
    let repositories = &state.forge.repositories;
    repositories
        .record_copy(template, writer.repository.key)
        .await?;
    // The LFS objects must exist before the commit that points to them.
    let lfs = &state.forge.lfs;
    let mut ids = Vec::from_iter(content.lfs_objects.iter().map(|object| object.id));
    ids.sort_unstable();
    ids.dedup();
    for ids in ids.chunks(LFS_BATCH) {
        let objects = lfs.find(template.key, ids).await?;
        let bytes = objects.iter().map(|object| object.size).sum();
        let (quotas, owner) = (&state.forge.quotas, &writer.repository.owner);
        quotas.charge(owner, QuotaKind::Lfs, bytes).await?;
        lfs.copy(template, &writer.repository, &objects).await?;
    }
    let write = writer.write(move |context| {
        let update = commit.create(context, |_| Ok(content.tree))?;
        // The pack already has the tree, even if it is the empty one that the draft has too.
        let (tips, cancel) = (Vec::from_iter(update.new), context.services.cancel);
        let pack = context
            .draft
            .pack_after(content.pack.clone(), &tips, cancel)?;
        Ok(Change {
            update,
            pack: Some(pack),
        })
    });
    Ok(write.await.map(drop)?)
}

async fn check_residency(
    state: &AppState,
    template: &Repository,
    to: &Namespace,
) -> Result<(), FieldError> {
    match state
        .forge
        .repositories
        .leaves_confinement(template, &to.owner)
        .await
    {
        Ok(false) => Ok(()),
        Ok(true) => Err(FieldError::of(
            Some("owner"),
            domain::policy::PolicyError::Residency,
        )),
        Err(error) => Err(FieldError::of(None, error)),
    }
}
