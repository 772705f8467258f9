//! Copies the files of issues and comments, and points their texts at the copies.

use std::collections::HashSet;

use domain::quotas::QuotaKind;
use integrations_sources::Source;
use integrations_sources::model::{Attachment, Comment, Issue};
use platform_blobs::{BlobError, Expected, Reference, WriteOptions};
use platform_db::{SqlBuilder, sql};
use runtime::Timestamp;
use tracker_core::limits::{ATTACHMENT_BYTES, ATTACHMENTS, TITLE_CHARS};
use tracker_core::{ATTACHMENT_REFERENCE_KIND, format_uuid};

use super::download::chunks;
use super::merge::DELETED;
use super::text::line;
use super::{Result, Run, Stop};
use crate::checkpoint::Kind;

/// An issue's body or a comment.
#[derive(Clone, Copy)]
struct Post {
    id: i64,
    number: u64,
    created: Timestamp,
}

/// Why a file was not copied.
enum Problem {
    TooLarge(String),
    Unserved(String),
}

/// Returns the name that a file gets here.
fn file_name(name: &str) -> String {
    let name = line(name, TITLE_CHARS).replace(['/', '\\'], "_");
    if name.is_empty() {
        "file".to_owned()
    } else {
        name
    }
}

/// Replaces the links to a file in a text.
fn relink(text: &str, link: &str, name: &str, copy: &str) -> String {
    let (mut result, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once(link) {
        result.push_str(before);
        let is_whole = !after.starts_with(|it: char| it.is_alphanumeric() || "-_%/".contains(it));
        let is_target =
            result.ends_with(['(', '"', '\'']) || result.ends_with("]: ") || result.ends_with("(<");
        if is_whole && is_target {
            result.push_str(copy);
        } else if is_whole && link.starts_with("http") && !result.ends_with(['[', '`']) {
            // Only an absolute address becomes a link by itself.
            let is_enclosed = result.ends_with('<') && after.starts_with('>');
            result.truncate(result.len() - usize::from(is_enclosed));
            let name = name.replace(|it: char| !it.is_alphanumeric() && !".-".contains(it), " ");
            result.push_str(&format!("[{name}]({copy})"));
            rest = &after[usize::from(is_enclosed)..];
            continue;
        } else {
            result.push_str(link);
        }
        rest = after;
    }
    result + rest
}

impl Run<'_> {
    /// Copies the files of an issue and of the comments that it has, and returns their number. Those of
    /// reviews are attached to their pull request.
    pub(super) async fn attach_to_issue(
        &mut self,
        source: &Source,
        issue: &mut Issue,
    ) -> Result<u64> {
        let (number, created) = (issue.number, issue.created);
        let post = Post {
            id: self.issue_id(number),
            number,
            created,
        };
        let (mut files, mut texts) = (issue.attachments.clone(), vec![&mut issue.body]);
        if let Some(pull) = &mut issue.pull {
            for review in &mut pull.reviews {
                texts.push(&mut review.body);
                for inline in &mut review.comments {
                    files.append(&mut inline.comment.attachments);
                    texts.push(&mut inline.comment.body);
                }
            }
        }
        let mut count = self.attach(source, post, files, texts).await?;
        for comment in &mut issue.comments {
            count += self.attach_to_comment(source, number, comment).await?;
        }
        Ok(count)
    }

    pub(super) async fn attach_to_comment(
        &mut self,
        source: &Source,
        number: u64,
        comment: &mut Comment,
    ) -> Result<u64> {
        if comment.is_confidential {
            return Ok(0);
        }
        let (id, created) = (self.comment_id(number, comment), comment.created);
        let post = Post {
            id,
            number,
            created,
        };
        self.attach(
            source,
            post,
            comment.attachments.clone(),
            vec![&mut comment.body],
        )
        .await
    }

    /// Copies the listed files of a post and those that its texts link to, and returns their number.
    async fn attach(
        &mut self,
        source: &Source,
        post: Post,
        mut files: Vec<Attachment>,
        mut texts: Vec<&mut String>,
    ) -> Result<u64> {
        for text in &texts {
            files.extend(source.linked_attachments(text));
        }
        let mut seen = HashSet::new();
        files.retain(|it| seen.insert(it.path.clone()));
        for (index, file) in files.iter().enumerate() {
            self.progress.tally(Kind::Attachments).listed += 1;
            let Some(uuid) = Box::pin(self.add_attachment(source, post, index, file)).await? else {
                continue;
            };
            for text in &mut texts {
                for link in &file.links {
                    **text = relink(text, link, &file.name, &format!("/attachments/{uuid}"));
                }
            }
        }
        Ok(files.len() as u64)
    }

    /// Returns the id and the UUID of a post's file.
    fn attachment_ids(&self, post: Post, name: &str) -> (i64, String) {
        let [id, more] = ["", "+"].map(|it| self.id(format_args!("file{it} {} {name}", post.id)));
        let hash = blake3::hash(format!("{id} {more}").as_bytes());
        let bits = hash.as_bytes().first_chunk().copied().unwrap_or_default();
        (id, format_uuid(u128::from_le_bytes(bits)))
    }

    /// Copies a file unless an earlier run has, and returns its UUID unless it is left out.
    async fn add_attachment(
        &mut self,
        source: &Source,
        post: Post,
        index: usize,
        file: &Attachment,
    ) -> Result<Option<String>> {
        // Earlier releases named a file by its position, which an edit can change.
        let (own, earlier) = (
            self.attachment_ids(post, &file.path),
            self.attachment_ids(post, &index.to_string()),
        );
        let select = SqlBuilder::new(sql!("SELECT id, name FROM issue_attachments"))
            .push_in("WHERE id", [own.0, earlier.0])
            .build();
        let stored: Vec<(i64, String)> = self.module.db.fetch_all(select).await?;
        let is_earlier = stored.contains(&(earlier.0, file_name(&file.name)));
        let (id, uuid) = if is_earlier { earlier } else { own };
        let (name, reason) = (
            format!("#{} {}", post.number, file.name),
            "These attached files could not be copied.",
        );
        if stored.iter().all(|it| it.0 != id) {
            if self.noted(id).await?.is_some() {
                self.progress.omit(DELETED, name);
                return Ok(Some(uuid));
            }
            let problem = match index < ATTACHMENTS {
                true => Box::pin(self.copy_attachment(source, post, (id, &uuid), file)).await?,
                false => Some(Problem::TooLarge(format!(
                    "a post has at most {ATTACHMENTS}"
                ))),
            };
            match &problem {
                Some(Problem::TooLarge(cause)) => {
                    self.progress.omit(reason, format_args!("{name} ({cause})"))
                }
                Some(Problem::Unserved(cause)) => self
                    .progress
                    .omit_gap(reason, format_args!("{name} ({cause})")),
                None => self.count_change(Kind::Attachments, true),
            }
            if problem.is_some() {
                self.incomplete.insert(post.number);
                self.note_lost_item(post.number);
                return Ok(None);
            }
        }
        self.rows
            .notes
            .push((id, Some(Kind::Attachments), String::new()));
        Ok(Some(uuid))
    }

    /// Copies a file. Returns the reason if that is impossible.
    async fn copy_attachment(
        &self,
        source: &Source,
        post: Post,
        (id, uuid): (i64, &str),
        file: &Attachment,
    ) -> Result<Option<Problem>> {
        let (state, owner) = (&self.module.state, &self.repository.owner);
        let (forge, is_private) = (&state.forge, self.import.plan.project.is_private);
        let (name, response) = match source.download_attachment(file, is_private).await {
            Ok(download) => download,
            Err(error) => return Ok(Some(Problem::Unserved(self.tolerate(source, error).await?))),
        };
        let options = WriteOptions {
            max_size: ATTACHMENT_BYTES,
            ..WriteOptions::new(state.dedup_domain(&owner.name))
        };
        let (expected, body) = (Expected::default(), chunks(response));
        let staged = match Box::pin(forge.blobs.put(&options, &expected, body)).await {
            Err(error @ BlobError::TooLarge { .. }) => {
                return Ok(Some(Problem::TooLarge(error.to_string())));
            }
            Err(error) => {
                let stop = Stop::Temporary(format!("{name}: {error}"));
                return Ok(Some(Problem::Unserved(self.tolerate(source, stop).await?)));
            }
            Ok(staged) => staged,
        };
        let blob = &staged.blob;
        (forge.quotas.charge(owner, QuotaKind::Packages, blob.size)).await?;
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
            file_name(&name),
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
