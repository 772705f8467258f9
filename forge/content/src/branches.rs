//! The ref updates that create and delete branches.

use frontend_core::new_commit::branch_name;
use git_id::ObjectId;
use git_serve::RefSnapshot;
use git_store::{CommitWriteError, RefUpdate};

/// Returns the update that creates a branch at a commit.
pub fn create_branch(
    refs: &RefSnapshot,
    branch: &str,
    start: ObjectId,
) -> Result<RefUpdate, CommitWriteError> {
    let name = branch_name(branch)?;
    if refs.get(&name).is_some() {
        let name = branch.to_owned();
        return Err(CommitWriteError::BranchExists { name });
    }
    Ok(RefUpdate {
        name,
        old: None,
        new: Some(start),
    })
}

/// Returns the update that deletes a branch.
pub fn delete_branch(refs: &RefSnapshot, branch: &str) -> Result<RefUpdate, CommitWriteError> {
    let name = branch_name(branch)?;
    let Some(entry) = refs.get(&name) else {
        let name = branch.to_owned();
        return Err(CommitWriteError::BranchNotFound { name });
    };
    Ok(RefUpdate {
        old: Some(entry.id),
        new: None,
        name,
    })
}
