use domain::User;
use git_id::{ObjectId, RefName};
use git_pack::{Commit, ReadError, Signature};

use frontend_core::AppState;
use git_store::{CommitWriteError, EditContext, RefUpdate};

/// A commit that the server is to make for somebody, apart from its content.
#[derive(Clone, Debug)]
pub(crate) struct NewCommit {
    /// Nothing for the default branch.
    pub(crate) branch: Option<String>,
    /// A branch that begins with the commit.
    pub(crate) new_branch: Option<String>,
    /// The new branch may be another's name.
    pub(crate) force: bool,
    pub(crate) author: Signature,
    pub(crate) committer: Signature,
    pub(crate) message: Vec<u8>,
}

/// Who an account is in commits. Mail addresses are nobody else's business, as in the rest of the interface.
pub(crate) fn signature(user: &User, seconds: i64) -> Signature {
    let name = match user.full_name.trim() {
        "" => &user.name,
        name => name,
    };
    Signature {
        name: name.as_bytes().to_vec(),
        email: format!("{}@noreply.localhost", user.name.to_lowercase()).into_bytes(),
        time: seconds,
        offset_minutes: 0,
    }
}

/// The present, as commits have it.
pub(crate) fn now(state: &AppState) -> i64 {
    i64::try_from(state.runtime.clock.now().seconds()).unwrap_or(i64::MAX)
}

/// A branch by the name that people call it.
pub(crate) fn branch_name(name: &str) -> Result<RefName, CommitWriteError> {
    RefName::branch(name).map_err(|reason| CommitWriteError::BadName {
        name: name.to_owned(),
        reason,
    })
}

impl NewCommit {
    /// Makes the commit on the branch that was asked for, or on a new one. `change` gives the new tree for the old
    /// one, which is empty in an empty repository.
    pub(crate) fn make(
        &self,
        context: &EditContext<'_>,
        change: impl FnOnce(&ObjectId) -> Result<ObjectId, CommitWriteError>,
    ) -> Result<RefUpdate, CommitWriteError> {
        let default = context.refs.head_target().and_then(RefName::as_branch);
        let branch = self.branch.as_deref().or(default).unwrap_or("main");
        let name = branch_name(branch)?;
        let base = context.refs.get(&name).map(|found| found.id);
        if base.is_none() && !context.refs.refs().is_empty() {
            return Err(CommitWriteError::NoBranch {
                name: branch.to_owned(),
            });
        }
        let (name, old) = match &self.new_branch {
            Some(new) if new != branch => {
                let name = branch_name(new)?;
                let old = context.refs.get(&name).map(|found| found.id);
                if old.is_some() && !self.force {
                    return Err(CommitWriteError::BranchExists { name: new.clone() });
                }
                (name, old)
            }
            _ => (name, base),
        };
        let tree = match &base {
            Some(base) => tree_of(context, base)?,
            None => context.draft.make_tree(Vec::new())?,
        };
        let commit = Commit {
            tree: change(&tree)?,
            parents: base.into_iter().collect(),
            author: self.author.clone(),
            committer: self.committer.clone(),
            encoding: None,
            message: self.message.clone(),
        };
        Ok(RefUpdate {
            name,
            old,
            new: Some(context.draft.make_commit(&commit)?),
        })
    }
}

fn tree_of(context: &EditContext<'_>, commit: &ObjectId) -> Result<ObjectId, CommitWriteError> {
    let missing = ReadError::Missing {
        id: *commit,
        referrer: None,
    };
    let commit = context.draft.objects().commit(commit)?;
    Ok(commit.ok_or(missing)?.tree)
}
