//! Merging into a branch without a pull request.

use frontend_content::{Expected, Revision};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::new_commit::branch_name;
use git_id::ObjectId;
use git_services::{
    ConflictStyle, Integrated, Integration, MergeOptions, MergeStyle, Services as _,
};
use git_store::{CommitWriteError, CommitWriter, RefUpdate, View};

use super::own_signature;

/// A merge into a branch.
#[derive(Debug)]
pub struct BranchMerge {
    /// The branch to merge into.
    pub base: String,
    /// The branch, tag or commit to merge.
    pub head: String,
    /// The commit message; empty for the default.
    pub message: String,
    /// How the commits reach the branch.
    pub style: MergeStyle,
}

/// Merges and returns the branch's new tip; `None` if there is nothing to merge.
#[boxed::future]
pub async fn merge_branch(
    state: &AppState,
    writer: &CommitWriter,
    merge: BranchMerge,
) -> Result<Option<ObjectId>, ApiError> {
    let author = own_signature(state, &writer.viewer)?;
    let message = match merge.message.trim() {
        "" => format!("Merge branch '{}' into {}\n", merge.head, merge.base),
        message => format!("{message}\n"),
    };
    if merge.head.is_empty() {
        return Err(ApiError::invalid("head must not be empty"));
    }
    let view = View::open(&state.git, &writer.repository).await?;
    let tip = Revision::resolve_branch_first(&view, &merge.head, Expected::Commit)
        .await?
        .tip;
    let write = writer.write(move |context| {
        let missing = |name: &str| CommitWriteError::BranchNotFound {
            name: name.to_owned(),
        };
        let name = branch_name(&merge.base)?;
        let onto = context
            .refs
            .get(&name)
            .ok_or_else(|| missing(&merge.base))?
            .id;
        let integration = Integration {
            style: merge.style,
            onto,
            tip,
            author: author.clone(),
            committer: author.clone(),
            message: message.clone().into_bytes(),
            options: MergeOptions {
                ours: &merge.base,
                theirs: &merge.head,
                style: ConflictStyle::Merge,
            },
        };
        match context.services.integrate(context.draft, &integration)? {
            Integrated::Done(new) => Ok(RefUpdate {
                name,
                old: Some(onto),
                new: Some(new),
            }),
            Integrated::UpToDate => Err(CommitWriteError::NoChanges),
            Integrated::NotFastForward => Err(CommitWriteError::NotFastForward),
            Integrated::Conflicts { merged, .. } => Err(CommitWriteError::Conflicts {
                conflicts: merged.conflicts,
            }),
        }
    });
    match write.await {
        Ok(update) => Ok(update.new),
        Err(CommitWriteError::NoChanges) => Ok(None),
        Err(error) => Err(error.into()),
    }
}
