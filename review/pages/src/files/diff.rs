//! The part of the tab that is the same for all viewers, rendered once and cached.

use std::sync::atomic::Ordering;
use std::sync::{Arc, LazyLock};

use frontend_code_ui::{load_file_diff, mark_generated, rendered_switch};
use frontend_content::{
    SizedCache, TreeNode, Weight, decode_path, read_decoded_commit, sized_cache,
};
use frontend_markup::diff::{Body, FileDiff, Hunk, Layout, LineKind, RenderedFile};
use frontend_markup::highlight::Highlighter;
use frontend_ui::error::PageError;
use frontend_ui::format::number;
use git_id::ObjectId;
use git_pack::{Draft, Objects, ReadError};
use git_services::{
    DiffOptions, FileChange, LineOptions, Services, Whitespace, diff_trees_with_cut,
};
use git_store::View;
use maud::{Markup, html};
use review_pulls::Analysis;
use review_reviews::{Span, file_version, replay, tree_of};

use super::limits::{
    CACHE_BYTES, FILE_BYTES, FILES_PER_PAGE, LINE_CHARS, LISTED_COMMITS, PAGE_BYTES,
    ROWS_PER_PIECE, SUBJECT_CHARS,
};
use crate::frame::PullPage;

pub(super) const PRUNED: &str =
    "The earlier commits are no longer available, so all changes are shown.";
const CONFLICTS: &str = "The earlier changes conflict with the new base. \
    The old side shows these conflicts between markers.";

static DIFFS: LazyLock<SizedCache<Request, Diff>> = LazyLock::new(|| sized_cache(CACHE_BYTES));

/// Everything that one page of a diff depends on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Request {
    /// The repository's address.
    pub(super) url: String,
    /// The whole pull request, whose commits are listed.
    pub(super) whole: Span,
    /// The pull request up to the last commit that is shown.
    pub(super) span: Span,
    /// Changes that are left out.
    pub(super) since: Option<Span>,
    pub(super) layout: Layout,
    pub(super) ignores_whitespace: bool,
    pub(super) has_comment_buttons: bool,
    /// The index of the one file that is shown in pieces.
    pub(super) file: Option<usize>,
    /// The number of files, or of that file's rows, on earlier pages.
    pub(super) offset: usize,
}

/// One page of a diff.
#[derive(Default)]
pub(super) struct Diff {
    /// The changed files on all pages.
    pub(super) paths: Vec<String>,
    /// The number of rows of the file that is shown in pieces.
    pub(super) rows: usize,
    pub(super) files: Vec<File>,
    /// The pull request's commits with their subjects, oldest first.
    pub(super) commits: Vec<(ObjectId, String)>,
    /// A notice for the viewer about the changes that were to be left out.
    pub(super) warning: Option<&'static str>,
    /// Whether the trees have too many paths to compare them all.
    pub(super) is_cut: bool,
}

pub(super) struct File {
    /// Its position on all pages.
    pub(super) index: usize,
    /// Its paths, counts and links, without its lines.
    pub(super) header: FileDiff,
    pub(super) version: String,
    /// Whether it has lines that are shown only in pieces.
    pub(super) is_long: bool,
    pub(super) is_generated: bool,
    pub(super) row_count: usize,
    pub(super) rendered: RenderedFile,
    /// The switch to its rendered form; empty if it has none.
    pub(super) switch: Markup,
}

impl Weight for Diff {
    fn weight(&self) -> usize {
        // The summary has the paths, which the header and its links repeat.
        let files = self
            .files
            .iter()
            .map(|file| file.rendered.size() + 8 * file.header.links.file.len());
        let paths = self
            .paths
            .iter()
            .map(|path| path.len() + size_of::<String>());
        files.chain(paths).sum::<usize>() + self.commits.len() * 4 * SUBJECT_CHARS
    }
}

impl Request {
    pub(super) async fn load(&self, page: &PullPage) -> Result<Arc<Diff>, PageError> {
        let load = async {
            let (request, analysis) = (self.clone(), page.pull.analysis.clone());
            let view = View::open(&page.visitor().state().git, page.repo()).await?;
            view.run(move |services| request.read(services, &analysis).map(Arc::new))
                .await
        };
        Ok(DIFFS.get_or_insert_async(self, Box::pin(load)).await?)
    }

    fn read(&self, services: &dyn Services, analysis: &Analysis) -> Result<Diff, ReadError> {
        let (draft, mut diff) = (services.draft(), Diff::default());
        let (old_commit, old_tree) = self.old_side(services, &draft, &mut diff.warning)?;
        let (objects, new_tree) = (draft.objects(), tree_of(services, self.span.head)?);
        let (changes, is_cut) = diff_trees_with_cut(
            objects,
            Some(&old_tree),
            Some(&new_tree),
            &DiffOptions::default(),
            services.cancel(),
        )?;
        diff.is_cut = is_cut;
        let (first, count) = self
            .file
            .map_or((self.offset, FILES_PER_PAGE as usize), |index| (index, 1));
        let (mut highlighter, mut budget) = (Highlighter::new(), PAGE_BYTES);
        for (index, change) in changes.iter().enumerate().skip(first).take(count) {
            if services.cancel().load(Ordering::Relaxed) {
                return Err(ReadError::Cancelled);
            }
            let most_bytes = if self.file.is_some() {
                usize::MAX
            } else {
                budget.min(FILE_BYTES)
            };
            let whitespace = match self.ignores_whitespace {
                true => Whitespace::IgnoreAll,
                false => Whitespace::Exact,
            };
            let mut options = LineOptions {
                most_bytes,
                whitespace,
                ..LineOptions::default()
            };
            let commits = (Some(old_commit), self.span.head);
            let mut header = load_file_diff(
                objects,
                &self.url,
                commits,
                (index, change),
                self.layout,
                &mut options,
            )?;
            budget = budget.saturating_sub(most_bytes - options.most_bytes);
            if self.file.is_some() {
                diff.rows = keep_piece(&mut header, self.offset);
            }
            let is_generated = mark_generated(objects, &new_tree, change, &mut header)?;
            let rendered = RenderedFile::new(
                &header,
                self.layout,
                self.has_comment_buttons,
                &mut highlighter,
            );
            let body = std::mem::replace(&mut header.body, Body::Notice(String::new()));
            let is_long = matches!(body, Body::Notice(_)) && header.added + header.removed > 0;
            diff.files.push(File {
                index,
                header,
                version: file_version(change),
                is_long,
                is_generated,
                row_count: rendered.row_count(),
                rendered,
                switch: self.switch(objects, old_commit, change)?,
            });
        }
        diff.paths = changes.iter().map(|it| decode_path(it.path())).collect();
        diff.commits = list_commits(services, analysis)?;
        Ok(diff)
    }

    /// Renders the switch to a file's rendered diff, unless its old version is in no commit, as
    /// when earlier changes were replayed on a new base.
    fn switch(
        &self,
        objects: &Objects,
        old: ObjectId,
        change: &FileChange,
    ) -> Result<Markup, ReadError> {
        if let Some(before) = change.before.as_ref().filter(|_| self.since.is_some()) {
            let node = TreeNode::find(objects, &old, &decode_path(&before.path))?;
            if node.is_none_or(|node| node.id != before.id) {
                return Ok(html! {});
            }
        }
        let commits = (Some(old), self.span.head);
        Ok(rendered_switch(&self.url, commits, change))
    }

    /// Returns the commit to which the old side links, and the tree that it shows.
    fn old_side(
        &self,
        services: &dyn Services,
        draft: &Draft,
        warning: &mut Option<&'static str>,
    ) -> Result<(ObjectId, ObjectId), ReadError> {
        let base = self.span.base;
        if let Some(since) = self.since {
            if let Some(replayed) = replay(services, draft, since, base)? {
                *warning = (!replayed.is_clean).then_some(CONFLICTS);
                return Ok((since.head, replayed.tree));
            }
            *warning = Some(PRUNED);
        }
        Ok((base, tree_of(services, base)?))
    }
}

fn list_commits(
    services: &dyn Services,
    analysis: &Analysis,
) -> Result<Vec<(ObjectId, String)>, ReadError> {
    let describe = |id: ObjectId| {
        let commit = read_decoded_commit(services.objects(), &id)?;
        let message = commit.map(|commit| commit.message).unwrap_or_default();
        let message = String::from_utf8_lossy(&message);
        let subject = message.lines().next().unwrap_or_default();
        Ok((id, subject.chars().take(SUBJECT_CHARS).collect()))
    };
    let ids = analysis.commit_ids(services)?.into_iter();
    ids.take(LISTED_COMMITS).rev().map(describe).collect()
}

/// Keeps the rows of one piece, from `offset`, and cuts long lines. Returns the number of all rows.
fn keep_piece(file: &mut FileDiff, offset: usize) -> usize {
    let Body::Text(text) = &mut file.body else {
        return 0;
    };
    let (end, mut rows) = (offset.saturating_add(ROWS_PER_PIECE as usize), 0);
    text.hunks.retain_mut(|hunk: &mut Hunk| {
        let within = |row: usize| row.saturating_sub(rows).min(hunk.lines.len());
        let (above, kept) = (
            &hunk.lines[..within(offset)],
            &hunk.lines[within(offset)..within(end)],
        );
        let range = |start: usize, other: LineKind| {
            let count = |lines: &[LineKind]| lines.iter().filter(|kind| **kind != other).count();
            start + count(above)..start + count(above) + count(kept)
        };
        rows += hunk.lines.len();
        (hunk.old, hunk.new) = (
            range(hunk.old.start, LineKind::Added),
            range(hunk.new.start, LineKind::Removed),
        );
        hunk.lines = kept.to_vec();
        !hunk.lines.is_empty()
    });
    for version in [&mut text.old, &mut text.new] {
        let cut = |line: &str| match line
            .char_indices()
            .nth(LINE_CHARS)
            .filter(|(end, _)| line.len() - end > 2)
        {
            Some((end, _)) => format!(
                "{} … [{} more bytes]\n",
                &line[..end],
                number((line.len() - end) as u64)
            ),
            None => line.to_owned(),
        };
        *version = version.split_inclusive('\n').map(cut).collect();
    }
    // The rows on other pieces are not unchanged lines that could be expanded.
    file.links.context = None;
    rows
}
