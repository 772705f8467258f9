//! Files attached to bodies and comments.
//!
//! An upload may precede its post. Until a post claims it, only its uploader can read it.

use std::collections::HashMap;
use std::fmt::Display;

use bytes::Bytes;
use domain::limits::DELETE_BATCH;
use domain::quotas::{QuotaKind, UsageSource};
use domain::{AccountId, DbError, Repository, Viewer};
use futures_util::Stream;
use platform_blobs::{BlobError, Blobs, Expected, Reference, StagedBlob, WriteOptions};
use platform_db::{Batch, Guard, Statement, sql};

use crate::error::Result;
use crate::kept_uploads::authorize_upload;
use crate::limits::{ATTACHMENT_BYTES, ATTACHMENTS, ROWS_PER_QUERY, TITLE_CHARS};
use crate::posts::post_exists;
use crate::query::{concat, distinct, fetch_in, has_room, is_in};
use crate::{Attachment, AttachmentId, Issue, Kind, Post, Tracker, TrackerError, input};

/// The kind of the blob references that attachments hold.
pub const REFERENCE_KIND: &str = "issue_attachment";

/// Attachments count towards the package quota of their uploader, so readers cannot use up an owner's.
pub(crate) const USAGE: UsageSource = UsageSource {
    kind: QuotaKind::Packages,
    digests: None,
    rows: "SELECT uploader_id AS owner_id, sha256, size FROM issue_attachments",
};

pub(crate) const SELECT: &str = "SELECT id, uuid, name, size, downloads, created, repository_id, issue_id, \
     post_id, uploader_id, domain, sha256 FROM issue_attachments WHERE";

/// Adds the deletion of a bounded number of the attachments that match a condition, and returns its index.
pub(crate) fn delete_attachments(batch: &mut Batch, blobs: &Blobs, condition: Statement) -> usize {
    let start = sql!("FROM issue_attachments WHERE id IN (SELECT id FROM issue_attachments WHERE");
    let rows = concat([
        start,
        condition,
        sql!("ORDER BY id + 0 LIMIT $1)", DELETE_BATCH),
    ]);
    let holders = format!("SELECT CAST(id AS TEXT) {}", rows.sql);
    batch.extend(blobs.release(REFERENCE_KIND, &holders, rows.params.clone()));
    batch.push(concat([sql!("DELETE"), rows]))
}

/// Returns a statement that attaches those of some uploads that are the account's own and unattached.
pub(crate) fn attach_uploads(
    issue: &Issue,
    post: i64,
    account: AccountId,
    uuids: &[String],
) -> Statement {
    let update = "UPDATE issue_attachments SET issue_id = $1, post_id = $2 WHERE issue_id + 0 IS NULL \
         AND repository_id + 0 = $3 AND uploader_id = $4 AND uuid";
    is_in(
        sql!(update, issue.id, post, issue.repository_id, account),
        uuids,
    )
}

/// Formats random bits as a version 4 UUID.
pub fn format_uuid(bits: u128) -> String {
    let hex = format!("{bits:032x}");
    let [a, b, c, d, e] = [0..8, 8..12, 13..16, 17..20, 20..32].map(|range| &hex[range]);
    format!("{a}-{b}-4{c}-8{d}-{e}")
}

pub(crate) fn is_uuid(text: &str) -> bool {
    text.len() == 36
        && text
            .bytes()
            .all(|byte| byte.is_ascii_hexdigit() || byte == b'-')
}

/// Validates a file's name. Some clients send its whole path.
fn file_name(path: &str) -> Result<&str> {
    input::required(
        "name",
        path.rsplit(['/', '\\']).next().unwrap_or_default(),
        TITLE_CHARS,
    )
}

fn too_many() -> TrackerError {
    let message =
        format!("there can be at most {ATTACHMENTS} attachments in one post, or waiting for one");
    TrackerError::invalid("attachment", message)
}

impl Tracker {
    /// Stores a file and attaches it to a post, or keeps it for a post that is not yet saved. `size` is
    /// its announced length.
    pub async fn upload<E: Display>(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        post: Option<Post<'_>>,
        name: &str,
        size: Option<u64>,
        content: impl Stream<Item = Result<Bytes, E>>,
    ) -> Result<Attachment> {
        let uploader = match post {
            Some(post) => post.authorize_edit(viewer, repository)?,
            None => authorize_upload(viewer, repository)?,
        };
        let (kind, author) = post.map_or((Kind::Issue, uploader), |it| {
            (it.issue.kind(), it.issue.author_id)
        });
        self.require_unblocked(viewer, repository, kind, author)
            .await?;
        let name = file_name(name)?;
        let account = self.accounts([uploader]).await?.get(uploader);
        let quotas = &self.state.forge.quotas;
        quotas
            .check(&account, USAGE.kind, size.unwrap_or(1))
            .await?;
        let domain = self.state.dedup_domain(&repository.owner.name);
        let options = WriteOptions {
            max_size: ATTACHMENT_BYTES,
            ..WriteOptions::new(domain)
        };
        let expected = Expected {
            size,
            ..Expected::default()
        };
        let staged = Box::pin(self.state.forge.blobs.put(&options, &expected, content)).await?;
        quotas
            .charge(&account, USAGE.kind, staged.blob.size)
            .await?;
        let attachment = Attachment {
            id: AttachmentId(self.db.new_id()),
            uuid: format_uuid(self.state.runtime.random.id128()),
            name: name.to_owned(),
            size: staged.blob.size,
            downloads: 0,
            created: self.db.now(),
            repository_id: repository.key,
            issue_id: post.map(|post| post.issue.id),
            post_id: post.map(Post::id),
            uploader_id: uploader,
            domain: staged.blob.domain.0.cast_signed(),
            sha256: staged.blob.digest.to_string(),
        };
        self.insert_attachment(&attachment, post, &staged).await?;
        Ok(attachment)
    }

    async fn insert_attachment(
        &self,
        it: &Attachment,
        post: Option<Post<'_>>,
        staged: &StagedBlob,
    ) -> Result<()> {
        let siblings = match post {
            Some(post) => sql!("issue_attachments WHERE post_id = $1", post.id()),
            None => sql!(
                "issue_attachments WHERE post_id IS NULL AND uploader_id = $1",
                it.uploader_id
            ),
        };
        let insert = sql!(
            "INSERT INTO issue_attachments (id, uuid, repository_id, issue_id, post_id, uploader_id, name, domain, \
             sha256, size, downloads, created) SELECT $1, $2, r.id, $4, $5, $6, $7, $8, $9, $10, 0, $11 \
             FROM repositories r WHERE r.id = $3 AND r.state = 'active'",
            it.id,
            it.uuid,
            it.repository_id,
            it.issue_id,
            it.post_id,
            it.uploader_id,
            it.name,
            it.domain,
            it.sha256,
            it.size,
            it.created,
        );
        let mut batch = vec![
            has_room(siblings, ATTACHMENTS),
            insert.guarded(Guard::Rows(1)),
        ];
        batch.extend(post.map(post_exists));
        match self
            .state
            .forge
            .blobs
            .commit(staged, &Reference::new(REFERENCE_KIND, it.id), batch)
            .await
        {
            Err(BlobError::Db(error)) if error.failed_guard() == Some(0) => Err(too_many()),
            Err(BlobError::Db(error)) if error.failed_guard().is_some() => {
                Err(TrackerError::NotFound)
            }
            result => Ok(result.map(drop)?),
        }
    }

    /// Adds to a batch the attaching of an account's uploads to a post.
    pub(crate) async fn claim_uploads(
        &self,
        batch: &mut Batch,
        account: AccountId,
        post: Post<'_>,
        uuids: &[String],
    ) -> Result<()> {
        self.change_attachments(batch, account, post, uuids, &[])
            .await
    }

    /// Like [`Self::claim_uploads`], after deleting those of `detach` that the post still has.
    pub(crate) async fn change_attachments(
        &self,
        batch: &mut Batch,
        account: AccountId,
        post: Post<'_>,
        uuids: &[String],
        detach: &[AttachmentId],
    ) -> Result<()> {
        if detach.len() > ATTACHMENTS {
            return Err(too_many());
        }
        if !detach.is_empty() {
            let condition = is_in(sql!("post_id = $1 AND id", post.id()), detach);
            delete_attachments(batch, &self.state.forge.blobs, condition);
        }
        let uuids = distinct(uuids.to_vec());
        if uuids.is_empty() {
            return Ok(());
        }
        let attached = self
            .attachments_of(&[post.id()])
            .await?
            .remove(&post.id())
            .unwrap_or_default();
        if attached
            .iter()
            .filter(|it| !uuids.contains(&it.uuid) && !detach.contains(&it.id))
            .count()
            + uuids.len()
            > ATTACHMENTS
        {
            return Err(too_many());
        }
        let select = "SELECT count(*) FROM issue_attachments WHERE repository_id + 0 = $1 AND uploader_id = $2 AND uuid";
        let query = is_in(
            sql!(select, post.issue.repository_id, account),
            uuids.iter().filter(|it| is_uuid(it)),
        );
        if self.db.fetch_one::<usize>(query).await? != uuids.len() {
            return Err(TrackerError::invalid(
                "attachment",
                "an uploaded file has expired: upload it again",
            ));
        }
        batch.push(attach_uploads(post.issue, post.id(), account, &uuids));
        Ok(())
    }

    /// Loads the attachments of posts, the oldest first.
    pub(crate) async fn attachments_of(
        &self,
        posts: &[i64],
    ) -> Result<HashMap<i64, Vec<Attachment>>, DbError> {
        let select = format!("{SELECT} post_id");
        let rows: Vec<Attachment> = fetch_in(
            &self.db,
            [&select, "ORDER BY created, name, id"],
            posts,
            ROWS_PER_QUERY,
        )
        .await?;
        let mut by_post: HashMap<_, Vec<Attachment>> = HashMap::new();
        for attachment in rows {
            by_post
                .entry(attachment.post_id.unwrap_or(0))
                .or_default()
                .push(attachment);
        }
        Ok(by_post)
    }

    /// Lists the attachments of a post.
    #[boxed::future]
    pub async fn attachments(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        post: Post<'_>,
    ) -> Result<Vec<Attachment>> {
        post.authorize_read(viewer, repository)?;
        Ok(self
            .attachments_of(&[post.id()])
            .await?
            .remove(&post.id())
            .unwrap_or_default())
    }

    /// Finds an attachment of a post.
    #[boxed::future]
    pub async fn attachment(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        post: Post<'_>,
        id: AttachmentId,
    ) -> Result<Attachment> {
        let attachments = self.attachments(viewer, repository, post).await?;
        attachments
            .into_iter()
            .find(|it| it.id == id)
            .ok_or(TrackerError::NotFound)
    }

    /// Renames an attachment.
    #[boxed::future]
    pub async fn rename_attachment(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        post: Post<'_>,
        id: AttachmentId,
        name: &str,
    ) -> Result<Attachment> {
        post.authorize_edit(viewer, repository)?;
        let update = "UPDATE issue_attachments SET name = $3 WHERE id = $1 AND post_id = $2";
        self.db
            .execute(sql!(update, id, post.id(), file_name(name)?))
            .await?;
        self.attachment(viewer, repository, post, id).await
    }

    /// Deletes an attachment.
    #[boxed::future]
    pub async fn delete_attachment(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        post: Post<'_>,
        id: AttachmentId,
    ) -> Result<()> {
        post.authorize_edit(viewer, repository)?;
        let (mut batch, condition) = (
            Batch::new(),
            sql!("id = $1 AND post_id = $2", id, post.id()),
        );
        let deletion = delete_attachments(&mut batch, &self.state.forge.blobs, condition);
        match self.db.execute(batch).await?.changed(deletion) {
            0 => Err(TrackerError::NotFound),
            _ => Ok(()),
        }
    }
}
