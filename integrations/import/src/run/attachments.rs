//! Copies the files of issues and comments, and points their texts at the copies.

use domain::quotas::QuotaKind;
use integrations_sources::Source;
use integrations_sources::model::{Attachment, Comment, Issue};
use platform_blobs::{BlobError, Expected, Reference, WriteOptions};
use platform_db::sql;
use runtime::Timestamp;
use tracker_core::limits::{ATTACHMENT_BYTES, ATTACHMENTS, TITLE_CHARS};
use tracker_core::{ATTACHMENT_REFERENCE_KIND, format_uuid};

use super::download::chunks;
use super::text::line;
use super::{Result, Run};
use crate::checkpoint::Kind;

/// An issue's body or a comment.
#[derive(Clone, Copy)]
struct Post {
    id: i64,
    number: u64,
    created: Timestamp,
}

impl Run<'_> {
    /// Copies the files of an issue and of the comments that it has.
    pub(super) async fn attach_to_issue(&mut self, source: &Source, issue: &mut Issue) -> Result {
        let (number, created) = (issue.number, issue.created);
        let post = Post {
            id: self.issue_id(number),
            number,
            created,
        };
        self.attach(source, post, &issue.attachments, &mut issue.body)
            .await?;
        for comment in &mut issue.comments {
            self.attach_to_comment(source, number, comment).await?;
        }
        Ok(())
    }

    pub(super) async fn attach_to_comment(
        &mut self,
        source: &Source,
        number: u64,
        comment: &mut Comment,
    ) -> Result {
        if comment.is_confidential {
            return Ok(());
        }
        let (id, created) = (self.comment_id(number, comment), comment.created);
        let post = Post {
            id,
            number,
            created,
        };
        self.attach(source, post, &comment.attachments, &mut comment.body)
            .await
    }

    async fn attach(
        &mut self,
        source: &Source,
        post: Post,
        files: &[Attachment],
        text: &mut String,
    ) -> Result {
        for (index, file) in files.iter().enumerate() {
            self.progress.tally(Kind::Attachments).listed += 1;
            let [id, more] =
                ["", "+"].map(|it| self.id(format_args!("file{it} {} {index}", post.id)));
            let hash = blake3::hash(format!("{id} {more}").as_bytes());
            let bits = hash.as_bytes().first_chunk().copied().unwrap_or_default();
            let uuid = format_uuid(u128::from_le_bytes(bits));
            let problem = match index < ATTACHMENTS {
                true => Box::pin(self.copy_attachment(source, post, (id, &uuid), file)).await?,
                false => Some(format!("a post has at most {ATTACHMENTS}")),
            };
            if let Some(problem) = problem {
                let example = format!("#{} {} ({problem})", post.number, file.name);
                (self.progress).omit("These attached files could not be copied.", example);
                continue;
            }
            for link in &file.links {
                for start in ["(", "\""] {
                    let copy = format!("{start}/attachments/{uuid}");
                    *text = text.replace(&format!("{start}{link}"), &copy);
                }
            }
        }
        Ok(())
    }

    /// Copies a file, unless an earlier run has. Returns the reason if that is impossible.
    async fn copy_attachment(
        &self,
        source: &Source,
        post: Post,
        (id, uuid): (i64, &str),
        file: &Attachment,
    ) -> Result<Option<String>> {
        let (state, owner) = (&self.module.state, &self.repository.owner);
        let forge = &state.forge;
        let stored = sql!("SELECT id FROM issue_attachments WHERE id = $1", id);
        if forge.db.fetch_optional::<i64>(stored).await?.is_some() {
            return Ok(None);
        }
        let response = match source.download_attachment(file).await {
            Err(error) if !error.is_temporary() => {
                self.check_access(source).await?;
                return Ok(Some(error.to_string()));
            }
            response => response?,
        };
        let options = WriteOptions {
            max_size: ATTACHMENT_BYTES,
            ..WriteOptions::new(state.dedup_domain(&owner.name))
        };
        let (expected, body) = (Expected::default(), chunks(response));
        let staged = match Box::pin(forge.blobs.put(&options, &expected, body)).await {
            Err(error @ BlobError::TooLarge { .. }) => return Ok(Some(error.to_string())),
            Err(error) => return Err(super::Stop::Temporary(format!("{}: {error}", file.name))),
            Ok(staged) => staged,
        };
        let blob = &staged.blob;
        (forge.quotas.charge(owner, QuotaKind::Packages, blob.size)).await?;
        let name = line(&file.name, TITLE_CHARS).replace(['/', '\\'], "_");
        // The owner is the uploader, so that the file counts towards a quota.
        let insert = sql!(
            "INSERT INTO issue_attachments (id, uuid, repository_id, issue_id, post_id, uploader_id, name, \
             domain, sha256, size, downloads, created) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, 0, $11)",
            id,
            uuid,
            self.repository.key,
            self.issue_id(post.number),
            post.id,
            owner.id,
            if name.is_empty() {
                "file"
            } else {
                name.as_str()
            },
            blob.domain.0.cast_signed(),
            blob.digest.to_string(),
            blob.size,
            post.created,
        );
        let reference = Reference::new(ATTACHMENT_REFERENCE_KIND, id);
        let batch = vec![self.import.is_unchanged(), insert];
        forge.blobs.commit(&staged, &reference, batch).await?;
        Ok(None)
    }
}
