//! Resolving conflicts between lines of text, with a merge commit on the head branch.

mod file;

use std::sync::atomic::AtomicBool;

use domain::{Action, Repository, Unit, Viewer};
use frontend_content::{delete_branch, read_blob};
use frontend_core::new_commit::{now, signature};
use git_id::ObjectId;
use git_pack::{Commit, Draft, Objects, ReadError};
use git_services::limits::DRAFT_BYTES;
use git_services::{
    ChangeError, ConflictKind, ConflictStyle, FileAction, FileEdit, MergeOptions, MergedTree,
    Unmerged, edit_files, merge_commits,
};
use git_store::{Borrowed, Change, CommitWriteError, CommitWriter, SiteSigner, View};
use tracker_core::{Kind, authorize_participant};

pub use file::{ConflictHunk, ConflictedFile, Resolution};

use crate::branch::{MAY_NOT_PUSH, check_update};
use crate::error::Result;
use crate::limits::{RESOLVED_FILE_BYTES, RESOLVED_FILES, RESOLVED_HUNKS};
use crate::{Analysis, Pull, PullError, Pulls, UpdateStyle};

const TEXT_CONFLICTS: [ConflictKind; 2] = [ConflictKind::Content, ConflictKind::BothAdded];

const MOVED: PullError = PullError::Conflict(
    "a branch has new commits since these conflicts were shown; reload the page and check them again",
);

impl Analysis {
    /// Returns whether there are conflicts, and their kinds and number allow [`Pulls::resolve_conflicts`].
    pub fn has_text_conflicts_only(&self) -> bool {
        let reasons = TEXT_CONFLICTS.map(|kind| kind.to_string());
        (1..=RESOLVED_FILES).contains(&self.conflict_count)
            && self.conflicts.iter().all(|it| reasons.contains(&it.reason))
    }
}

impl Pulls {
    /// Returns the files with conflicts to a viewer who may resolve them, or `None` if that needs git.
    #[boxed::future]
    pub async fn conflicts(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<Option<Vec<ConflictedFile>>> {
        self.resolver(viewer, repository, pull).await?;
        let view = View::open(&self.state().git, repository).await?;
        read_conflicts(&view, [pull.head(), pull.analysis.base]).await
    }

    /// Merges the base into the head branch, with one resolution for each conflict in their order.
    /// `shown` are the commits `[head, base]` whose conflicts the viewer saw.
    #[boxed::future]
    pub async fn resolve_conflicts(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: Pull,
        shown: [ObjectId; 2],
        resolutions: Vec<Resolution>,
    ) -> Result<Pull> {
        authorize_participant(viewer, repository, Kind::Pull)?;
        let pull = self.refresh(repository, pull).await?;
        let writer = self.resolver(viewer, repository, &pull).await?;
        if shown != [pull.head(), pull.analysis.base] {
            return Err(MOVED);
        }
        let view = View::open(&self.state().git, repository).await?;
        let files = read_conflicts(&view, shown).await?;
        let files = files.ok_or(PullError::Conflict(
            "these conflicts must be resolved with git",
        ))?;
        let edits = file_edits(&files, resolutions)?;
        let forge = &self.state().forge;
        if writer.repository.fork_of == Some(repository.key) {
            // The LFS objects must exist before the commits that point to them.
            forge.lfs.catch_up(writer.repository.key).await?;
        }
        let objects = view.objects().await?;
        let author = signature(viewer.user().ok_or(MAY_NOT_PUSH)?, now(self.state()));
        let signer = SiteSigner::for_committer(forge, &author, false).await?;
        let branch = pull.head_branch.clone();
        let message = format!("Merge branch '{}' into {branch}\n", pull.base_branch);
        let write = writer.write(move |context| {
            let mut update = delete_branch(context.refs, &branch)?;
            if update.old != Some(shown[0]) {
                return Err(CommitWriteError::NotFastForward);
            }
            let both = Borrowed::new(context.services, &objects)?.with_signer(signer.clone());
            let merged = merge(&both.draft, shown, context.services.cancel)?;
            let new = both.draft.make_commit(&Commit {
                tree: edit_files(&both.draft, &merged.tree, edits.clone())?,
                parents: shown.to_vec(),
                author: author.clone(),
                committer: author.clone(),
                encoding: None,
                message: message.clone().into_bytes(),
            })?;
            update.new = Some(new);
            let pack = Some(both.pack(context, shown[1], &[new])?);
            Ok(Change { update, pack })
        });
        write.await.map_err(|error| match error {
            CommitWriteError::NotFastForward => MOVED,
            error => error.into(),
        })?;
        self.refresh(repository, pull).await
    }

    /// Returns the head branch's writer, if the viewer may merge the base into it.
    async fn resolver(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<CommitWriter> {
        let writer = self.head_branch(viewer, repository, pull).await?.writer;
        let writer = writer.filter(|_| repository.allows(viewer, Action::Read, Unit::Code));
        let writer = writer.ok_or(MAY_NOT_PUSH)?;
        check_update(repository, pull, UpdateStyle::Merge)?;
        self.check_update_flow(repository, pull, &writer).await?;
        Ok(writer)
    }
}

/// Returns the label of conflict markers. No file of either commit can contain both ids.
fn label([head, base]: [ObjectId; 2]) -> String {
    format!("{head}{base}")
}

fn merge(
    draft: &Draft,
    tips: [ObjectId; 2],
    cancel: &AtomicBool,
) -> Result<MergedTree, ChangeError> {
    let label = label(tips);
    let options = MergeOptions {
        ours: &label,
        theirs: &label,
        style: ConflictStyle::Merge,
    };
    merge_commits(draft, &tips[0], &tips[1], &options, cancel)
}

async fn read_conflicts(view: &View, tips: [ObjectId; 2]) -> Result<Option<Vec<ConflictedFile>>> {
    let read = view.run(move |services| {
        let draft = Draft::new(services.objects, DRAFT_BYTES);
        let merged = match merge(&draft, tips, services.cancel) {
            Ok(merged) if is_simple(&merged) => merged,
            Err(ChangeError::Read(error)) => return Err(error),
            _ => return Ok(None),
        };
        let mut files = Vec::new();
        for Unmerged { path, .. } in &merged.unmerged {
            let text = read_text(draft.objects(), merged.tree, path)?;
            match text.and_then(|text| ConflictedFile::parse(path, &text, &label(tips))) {
                Some(file) => files.push(file),
                None => return Ok(None),
            }
        }
        Ok((count_hunks(&files) <= RESOLVED_HUNKS).then_some(files))
    });
    Ok(read.await?)
}

/// Returns whether the branches disagree only on the lines of a few regular files.
fn is_simple(merged: &MergedTree) -> bool {
    let is_file = |it: &Unmerged| match it.versions {
        [ancestor, Some(head), Some(base)] => {
            head.mode.is_file()
                && base.mode.is_file()
                && (ancestor.is_some() || head.mode == base.mode)
        }
        _ => false,
    };
    (1..=RESOLVED_FILES).contains(&merged.unmerged.len())
        && merged.conflicts.len() == merged.unmerged.len()
        && merged.unmerged.iter().all(is_file)
        && merged
            .conflicts
            .iter()
            .all(|it| TEXT_CONFLICTS.contains(&it.kind))
}

/// Reads a file of a tree, unless it is too large or not UTF-8.
fn read_text(objects: &Objects, tree: ObjectId, path: &[u8]) -> Result<Option<String>, ReadError> {
    let mut id = tree;
    for name in path.split(|byte| *byte == b'/') {
        let mut entries = objects.tree(&id)?.into_iter().flatten();
        match entries.find(|entry| entry.name == name) {
            Some(entry) => id = entry.id,
            None => return Ok(None),
        }
    }
    let content = read_blob(objects, &id, RESOLVED_FILE_BYTES)?;
    Ok(content.and_then(|bytes| String::from_utf8(bytes).ok()))
}

fn count_hunks(files: &[ConflictedFile]) -> usize {
    files.iter().map(|file| file.hunks.len()).sum()
}

fn file_edits(files: &[ConflictedFile], resolutions: Vec<Resolution>) -> Result<Vec<FileEdit>> {
    if resolutions.len() != count_hunks(files) {
        return Err(PullError::invalid(
            "conflicts",
            "choose what to keep for every conflict",
        ));
    }
    let mut resolutions = resolutions.into_iter();
    let edit = |file: &ConflictedFile| FileEdit {
        path: file.path.clone(),
        action: FileAction::Update {
            content: Some(file.resolve(&mut resolutions).into_bytes()),
            from: None,
        },
        expected: None,
    };
    Ok(files.iter().map(edit).collect())
}
