//! Creating, editing and deleting releases.

use domain::accounts::AccountMapping;
use domain::audit::Event;
use domain::permissions::privileged_user;
use domain::repositories::RepositoryCount;
use domain::social::ReleasePublished;
use domain::{DbError, Repository, RepositoryKey};
use git_store::{CommitWriter, View};
use platform_db::{Batch, Guard, Statement, sql};
use platform_jobs::Event as _;

use crate::error::ReleaseError;
use crate::event::{ReleaseAction, ReleaseChanged};
use crate::latest::Latest;
use crate::limits::{NAME_BYTES, NOTES_BYTES, TITLE_CHARS};
use crate::release::{Release, ReleaseId};
use crate::store::ReleaseStore;
use crate::tag::{check_draft_target, commit_time, ensure_tag};

/// The fields to set. `None` keeps the current or default value.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReleaseEdit<'a> {
    /// The name of the tag.
    pub tag: Option<&'a str>,
    /// The branch or commit at which a missing tag is created.
    pub target: Option<&'a str>,
    /// The message of that tag.
    pub tag_message: Option<&'a str>,
    /// The title.
    pub title: Option<&'a str>,
    /// The notes in Markdown.
    pub notes: Option<&'a str>,
    /// Whether only writers see it.
    pub is_draft: Option<bool>,
    /// Whether it is marked as not ready for production.
    pub is_prerelease: Option<bool>,
    /// Whether it becomes the latest release.
    pub latest: Option<Latest>,
    /// Whether drafts may have no tag, or the tag of another release.
    pub allows_pending_tags: bool,
}

impl ReleaseEdit<'_> {
    fn apply(self, release: &mut Release) -> Result<(), ReleaseError> {
        for (field, new, value) in [
            ("tag_name", self.tag, &mut release.tag),
            ("target_commitish", self.target, &mut release.target),
            ("name", self.title, &mut release.title),
        ] {
            let Some(new) = new.map(str::trim) else {
                continue;
            };
            let (length, limit) = match field {
                "name" => (new.chars().count(), TITLE_CHARS),
                _ => (new.len(), NAME_BYTES),
            };
            if length > limit || new.contains(char::is_control) {
                let message = format!("`{field}` is one line of at most {limit} characters");
                return Err(ReleaseError::invalid(field, message));
            }
            new.clone_into(value);
        }
        for (field, new, value) in [
            ("body", self.notes, &mut release.notes),
            ("tag_message", self.tag_message, &mut release.tag_message),
        ] {
            let Some(new) = new else { continue };
            if new.len() > NOTES_BYTES || new.contains('\0') {
                let limit = NOTES_BYTES >> 10;
                let message = format!("`{field}` has at most {limit} KiB and no NUL characters");
                return Err(ReleaseError::invalid(field, message));
            }
            new.clone_into(value);
        }
        release.is_draft = self.is_draft.unwrap_or(release.is_draft);
        release.is_prerelease = self.is_prerelease.unwrap_or(release.is_prerelease);
        Ok(())
    }
}

impl ReleaseStore {
    /// Creates a release, or edits `old`. A release that is not a draft gets its tag first, so a
    /// failure can leave a tag without a release but never the reverse.
    #[boxed::future]
    pub async fn save(
        &self,
        writer: &CommitWriter,
        old: Option<&Release>,
        edit: ReleaseEdit<'_>,
    ) -> Result<Release, ReleaseError> {
        let (repository, now) = (&writer.repository, self.db.now());
        let mut release = match old {
            Some(old) => old.clone(),
            None => self.new_release(writer).await?,
        };
        let edit = ReleaseEdit {
            target: edit.target.filter(|target| !target.trim().is_empty()),
            tag: edit
                .tag
                .filter(|tag| *tag != release.placeholder())
                .or(old.map(Release::tag_name)),
            ..edit
        };
        edit.apply(&mut release)?;
        if release.is_draft && privileged_user(&writer.viewer).is_none() {
            let message = "the access token is public-only, and a draft is not public";
            return Err(ReleaseError::invalid("draft", message));
        }
        let displacement = self
            .claim_tag(repository.key, &mut release, edit.allows_pending_tags)
            .await?;
        if !release.is_draft {
            ensure_tag(writer, &release, now.seconds().cast_signed()).await?;
            release.committed_at = commit_time(writer, &release.tag).await?;
        } else if old.is_none_or(|old| !old.is_draft || old.target != release.target) {
            check_draft_target(writer, &release.target).await?;
        }
        let is_publication = !release.is_draft && old.is_none_or(|old| old.is_draft);
        if is_publication {
            release.published = now;
        }
        release.promoted_at = self
            .promotion(repository.key, &release, edit.latest, is_publication)
            .await?;
        release.revision += 1;
        let action = audit_action(old, is_publication);
        let mut batch = Batch::from(Vec::from_iter(displacement));
        if old.is_none() {
            batch.push(insert(repository.key, &release));
        }
        batch.push(update(&release).guarded(Guard::Rows(1)));
        batch.push(recount(repository.key).guarded(Guard::Rows(1)));
        batch.push(event(action, repository, &release).statement(&self.db));
        if let Some(actor) = writer.viewer.account().filter(|_| is_publication) {
            let published = ReleasePublished {
                repository: repository.key,
                actor,
                tag: release.tag.clone(),
                title: release.title.clone(),
            };
            published.publish(&self.db, &mut batch)?;
        }
        let action = match is_publication {
            true => ReleaseAction::Published,
            false => ReleaseAction::Updated,
        };
        self.announce(repository, action, &release, &mut batch)?;
        let author = writer.viewer.account();
        batch.extend(
            self.share_pasted_files(repository.key, author, old, Some(&release))
                .await?,
        );
        self.commit(batch, &release).await.map(|()| release)
    }

    async fn commit(&self, batch: Batch, release: &Release) -> Result<(), ReleaseError> {
        match self.db.execute(batch).await {
            Ok(_) => Ok(()),
            Err(error) if error.failed_guard().is_some() => Err(ReleaseError::Changed),
            Err(error) if error.failed_constraint().is_some() => {
                Err(ReleaseError::TagTaken(release.tag.clone()))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Returns an unsaved release that targets the default branch.
    async fn new_release(&self, writer: &CommitWriter) -> Result<Release, ReleaseError> {
        let view = View::open(&writer.store, &writer.repository).await?;
        let branch = view.refs().head_target().and_then(|name| name.as_branch());
        Ok(Release {
            id: ReleaseId(self.db.new_id()),
            tag: String::new(),
            target: branch.unwrap_or_default().to_owned(),
            tag_message: String::new(),
            title: String::new(),
            notes: String::new(),
            is_draft: false,
            is_prerelease: false,
            author_id: writer.viewer.account().ok_or(ReleaseError::NotFound)?,
            created: self.db.now(),
            published: self.db.now(),
            revision: 0,
            pending_tag: None,
            promoted_at: None,
            committed_at: None,
        })
    }

    /// Deletes a release and its assets. The tag stays.
    #[boxed::future]
    pub async fn delete(
        &self,
        repository: &Repository,
        release: &Release,
    ) -> Result<(), ReleaseError> {
        let assets = sql!(
            "SELECT id FROM release_assets WHERE release_id = $1",
            release.id
        );
        let mut batch = Batch::from(self.delete_assets(&assets));
        let delete = sql!(
            "DELETE FROM releases WHERE id = $1 AND revision = $2",
            release.id,
            release.revision
        );
        batch.push(delete.guarded(Guard::Rows(1)));
        batch.extend(
            self.share_pasted_files(repository.key, None, Some(release), None)
                .await?,
        );
        batch.push(recount(repository.key));
        batch.push(ReleasePublished::retract(repository.key, &release.tag));
        batch.push(event("release.delete", repository, release).statement(&self.db));
        self.announce(repository, ReleaseAction::Deleted, release, &mut batch)?;
        self.commit(batch, release).await
    }

    /// Publishes the event of a change, unless the release is a draft.
    fn announce(
        &self,
        repository: &Repository,
        action: ReleaseAction,
        release: &Release,
        batch: &mut Batch,
    ) -> Result<(), DbError> {
        if release.is_draft {
            return Ok(());
        }
        ReleaseChanged::new(repository.key, action, release).publish(&self.db, batch)
    }
}

fn audit_action(old: Option<&Release>, is_publication: bool) -> &'static str {
    match old {
        _ if is_publication => "release.publish",
        Some(_) => "release.edit",
        None => "release.create",
    }
}

/// Returns an audit event about a release.
pub(crate) fn event(action: &'static str, repository: &Repository, release: &Release) -> Event {
    Event::for_repository(action, repository).detail("tag", &release.tag)
}

/// Returns the statement that updates a repository's number of published releases.
pub fn recount(repository: RepositoryKey) -> Statement {
    let count = "SELECT count(*) FROM releases WHERE repository_id = $1 AND is_draft = 0";
    RepositoryCount::Releases.set(repository, sql!(count, repository))
}

/// Returns the statement that replaces the authors of a repository's releases.
pub fn reassign(mapping: &AccountMapping, repository: RepositoryKey) -> Statement {
    let mut update = mapping.replace_in_column("releases", "author_id");
    update
        .push(sql!("AND repository_id = $1", repository))
        .build()
}

/// Returns the statement that inserts the row which [`update`] then fills.
fn insert(repository: RepositoryKey, release: &Release) -> Statement {
    sql!(
        "INSERT INTO releases (id, repository_id, tag, target, tag_message, title, notes, is_draft, \
         is_prerelease, author_id, created, published, revision) \
         VALUES ($1, $2, $3, '', '', '', '', 1, 0, $4, $5, $5, 0)",
        release.id,
        repository,
        release.tag,
        release.author_id,
        release.created,
    )
}

fn update(release: &Release) -> Statement {
    sql!(
        "UPDATE releases SET tag = $2, target = $3, tag_message = $4, title = $5, notes = $6, \
         is_draft = $7, is_prerelease = $8, published = $9, revision = $10, pending_tag = $11, \
         promoted_at = $12, committed_at = $13 \
         WHERE id = $1 AND revision + 1 = $10",
        release.id,
        release.tag,
        release.target,
        release.tag_message,
        release.title,
        release.notes,
        release.is_draft,
        release.is_prerelease,
        release.published,
        release.revision,
        release.pending_tag,
        release.promoted_at,
        release.committed_at,
    )
}
