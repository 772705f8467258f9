//! The record of a stacked pull request's move. `review-merge` plans and pushes it.
//!
//! The new head is stored before it is pushed. A sync that finds the branch at that head first changes the base, and only then
//! compares them. So no version pairs the new head with the old base, and a crash between the two steps loses nothing.

use domain::{AccountId, DbError, Repository};
use git_id::ObjectId;
use platform_db::{Batch, Guard, Statement, sql};
use serde::{Deserialize, Serialize};
use tracker_core::Change;

use crate::error::Result;
use crate::pull::to_json;
use crate::sync::Depth;
use crate::{Pull, Pulls};

/// A head of the pull request below, and the commit that took its place.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replacement {
    /// The head that was merged or rebased.
    pub old: ObjectId,
    /// The result.
    pub new: ObjectId,
}

/// A pending move onto a new base.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restack {
    /// The number of the pull request below.
    pub parent: u64,
    /// Its heads that this one has not followed yet, oldest first.
    pub replaced: Vec<Replacement>,
    /// The base branch after the move.
    pub base: String,
    /// The account that pushes.
    pub actor: AccountId,
    /// Whether the credentials with which that account asked allow changes to workflows.
    #[serde(default)]
    pub may_change_workflows: bool,
    /// Whether a user asked for it, which allows rewriting in any repository.
    pub is_requested: bool,
    /// The head that completes the move.
    pub planned: Option<ObjectId>,
    /// Why it has stopped, as a sentence.
    pub problem: Option<String>,
}

impl Pull {
    /// Returns a statement that replaces its pending move.
    pub fn set_restack(&self, restack: Option<&Restack>) -> Result<Statement, DbError> {
        Ok(sql!(
            "UPDATE pulls SET restack = $1, revision = revision + 1 WHERE issue_id = $2",
            restack.map(to_json).transpose()?,
            self.issue.id
        ))
    }

    /// Returns a guard that it is open, and that its base branch, its head and its pending move are as they were read.
    pub fn is_in_place(&self) -> Result<Statement, DbError> {
        let select = "SELECT i.id FROM pulls p JOIN issues i ON i.id = p.issue_id WHERE p.issue_id = $1 AND i.is_closed = 0 \
            AND p.base_branch = $2 AND p.head_commit = $3 AND coalesce(p.restack, '') = $4";
        let restack = self
            .restack
            .as_ref()
            .map(to_json)
            .transpose()?
            .unwrap_or_default();
        Ok(sql!(
            select,
            self.issue.id,
            self.base_branch,
            self.recorded_head().to_string(),
            restack
        )
        .guarded(Guard::Rows(1)))
    }
}

impl Pulls {
    /// Ends a move whose head has arrived, unless the pull request has changed.
    pub(crate) async fn complete_restack(&self, pull: &Pull, restack: &Restack) -> Result<()> {
        let next = Pull {
            base_branch: restack.base.clone(),
            ..pull.clone()
        };
        let mut batch = Batch::from(vec![pull.is_in_place()?, pull.set_restack(None)?]);
        if next.base_branch != pull.base_branch {
            match self.check_unique(&next).await {
                Ok(()) => self.change_base(&mut batch, &next, &pull.base_branch, restack.actor)?,
                Err(error @ crate::PullError::Db(_)) => return Err(error),
                Err(_) => {
                    let problem = Some(
                        "Another pull request proposes this branch for the new base.".to_owned(),
                    );
                    batch.push(pull.set_restack(Some(&Restack {
                        planned: None,
                        problem,
                        ..restack.clone()
                    }))?);
                }
            }
        }
        if restack.planned != Some(pull.head()) {
            let change = Change::Restacked {
                parent: restack.parent,
                branch: pull.head_branch.clone(),
                old: pull.head().to_string(),
            };
            self.tracker
                .record(&mut batch, &pull.issue, restack.actor, change)?;
        }
        match self.db().execute(batch).await {
            Err(error) if error.failed_guard().is_none() => Err(error.into()),
            _ => Ok(()),
        }
    }

    /// Reads a pull request again, and stores all that follows from its branches.
    #[boxed::future]
    pub async fn catch_up(&self, repository: &Repository, pull: &Pull) -> Result<Pull> {
        self.synchronize(repository, self.reload(pull).await?, Depth::All, None)
            .await
    }
}
