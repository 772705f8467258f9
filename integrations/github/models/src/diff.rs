//! The changes between two commits: as a list of files, as a diff, or as a series of patches.

use axum::http::StatusCode;
use axum::response::Response;
use domain::{Page, Repository, Slice};
use frontend_content::{CommitPatch, decode_path, format_diff};
use frontend_markup::text::decode_lossy;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{DiffOptions, FileChange, FileDiff, LineOptions, Services, write_hunk};
use git_store::View;
use github_core::{Context, Error, Media, Urls, encode_path};
use serde::Serialize;

/// The memory budget for the patch of one file, in bytes. A larger patch is left out.
const FILE_PATCH_BYTES: usize = 1 << 20;

/// The same for all files of one response.
const PAGE_PATCH_BYTES: usize = 16 << 20;

/// A changed file.
#[derive(Clone, Debug, Serialize)]
pub struct DiffEntry {
    sha: Option<String>,
    filename: String,
    status: &'static str,
    additions: u32,
    deletions: u32,
    changes: u32,
    blob_url: String,
    raw_url: String,
    contents_url: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    patch: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    previous_filename: Option<String>,
}

impl DiffEntry {
    /// Loads a page of the files that differ between two commits.
    #[boxed::future]
    pub async fn load(
        cx: &Context,
        repo: &Repository,
        view: &View,
        base: Option<ObjectId>,
        head: ObjectId,
        slice: Slice,
    ) -> Result<Page<Self>, Error> {
        let (urls, repo) = (cx.urls.clone(), repo.clone());
        let read =
            view.run(move |services| Diff::read(services, base, head)?.page(&urls, &repo, slice));
        Ok(read.await?)
    }

    fn new(
        urls: &Urls,
        repo: &Repository,
        commit: ObjectId,
        change: &FileChange,
        diff: &FileDiff,
    ) -> Self {
        let (path, commit) = (decode_path(change.path()), commit.to_string());
        let (before, after) = (change.before.as_ref(), change.after.as_ref());
        let mut patch = Vec::new();
        for hunk in &diff.hunks {
            write_hunk(hunk, &mut patch).expect("writing to a vector does not fail");
        }
        Self {
            sha: after.or(before).map(|side| side.id.to_string()),
            status: match (before, after) {
                (None, _) => "added",
                (_, None) => "removed",
                _ if change.similarity.is_some() => "renamed",
                _ => "modified",
            },
            additions: diff.added,
            deletions: diff.removed,
            changes: diff.added + diff.removed,
            blob_url: urls.blob_html(repo, &commit, &path),
            raw_url: urls.raw(repo, &commit, &path),
            contents_url: urls.repo_api(
                repo,
                format!("/contents/{}?ref={commit}", encode_path(&path)),
            ),
            patch: patch
                .strip_suffix(b"\n")
                .map(|text| decode_lossy(text).into_owned()),
            previous_filename: change
                .similarity
                .and(before)
                .map(|side| decode_path(&side.path)),
            filename: path,
        }
    }
}

/// The numbers of changed lines.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct DiffStats {
    additions: u64,
    deletions: u64,
    total: u64,
}

/// The files that differ between two commits. Its methods block.
pub struct Diff<'a> {
    services: &'a dyn Services,
    base: Option<ObjectId>,
    head: ObjectId,
    changes: Vec<FileChange>,
}

impl<'a> Diff<'a> {
    /// Compares two commits. Without a base, every file is new.
    pub fn read(
        services: &'a dyn Services,
        base: Option<ObjectId>,
        head: ObjectId,
    ) -> Result<Self, ReadError> {
        let before = base.map(|base| tree_of(services, base)).transpose()?;
        let after = tree_of(services, head)?;
        let changes =
            services.diff_trees(before.as_ref(), Some(&after), &DiffOptions::default())?;
        Ok(Self {
            services,
            base,
            head,
            changes,
        })
    }

    /// Returns a page of the files, with their patches.
    pub fn page(
        &self,
        urls: &Urls,
        repo: &Repository,
        slice: Slice,
    ) -> Result<Page<DiffEntry>, ReadError> {
        let (mut items, mut budget) = (Vec::new(), PAGE_PATCH_BYTES);
        let skipped = usize::try_from(slice.offset).unwrap_or(usize::MAX);
        for change in self.changes.iter().skip(skipped).take(slice.limit as usize) {
            let diff = self.lines(change, budget.min(FILE_PATCH_BYTES))?;
            budget = budget.saturating_sub(diff.shown_bytes());
            let commit = self
                .base
                .filter(|_| change.after.is_none())
                .unwrap_or(self.head);
            items.push(DiffEntry::new(urls, repo, commit, change, &diff));
        }
        Ok(Page {
            items,
            total: self.changes.len() as u64,
        })
    }

    /// Counts the changed lines of the first `limit` files.
    pub fn stats(&self, limit: u32) -> Result<DiffStats, ReadError> {
        let mut stats = DiffStats::default();
        for change in self.changes.iter().take(limit as usize) {
            let diff = self.lines(change, 0)?;
            stats.additions += u64::from(diff.added);
            stats.deletions += u64::from(diff.removed);
        }
        stats.total = stats.additions + stats.deletions;
        Ok(stats)
    }

    fn lines(&self, change: &FileChange, most_bytes: usize) -> Result<FileDiff, ReadError> {
        self.services.diff_file(
            change,
            &LineOptions {
                most_bytes,
                ..LineOptions::default()
            },
        )
    }
}

fn tree_of(services: &dyn Services, id: ObjectId) -> Result<ObjectId, ReadError> {
    let commit = services.objects().commit(&id)?;
    Ok(commit
        .ok_or(ReadError::Missing { id, referrer: None })?
        .tree)
}

/// Responds with the diff from a merge base to a head, or for [`Media::Patch`] with their commits as mails.
#[boxed::future]
pub async fn text(
    view: &View,
    media: Media,
    base: ObjectId,
    head: ObjectId,
) -> Result<Response, Error> {
    let text = view
        .run(move |services| read_text(services, media, base, head))
        .await?;
    Ok(media.respond(text.ok_or_else(too_large)?))
}

/// Reads the body of [`text`]; `None` if it is too large. This blocks.
fn read_text(
    services: &dyn Services,
    media: Media,
    base: ObjectId,
    head: ObjectId,
) -> Result<Option<Vec<u8>>, ReadError> {
    if media != Media::Patch {
        return format_diff(
            services,
            Some(&tree_of(services, base)?),
            &tree_of(services, head)?,
        );
    }
    CommitPatch::series(services, &services.compare(&base, &head)?.ahead)
}

/// Returns the error for a diff that exceeds the size limit.
pub fn too_large() -> Error {
    let message = "the diff is too large to be sent; list its files or fetch the commits instead";
    Error::new(StatusCode::NOT_ACCEPTABLE, message)
}
