//! Stacks: pull requests whose base is the branch of another.
//!
//! A stack is not stored. It follows from the branches, so plain git builds one. A long-lived branch ends it.

pub(crate) mod api;
mod merge;
pub(crate) mod moves;
mod rebase;

use domain::Repository;
use git_id::RefName;
use platform_db::sql;
use review_pulls::{By, Pull};

use crate::Merger;
use crate::error::Result;
use crate::limits::{PULLS_PER_QUERY, STACK_PULLS};

/// The usual names of branches that outlive their pull requests.
const LONG_LIVED: [&str; 11] = [
    "dev",
    "develop",
    "development",
    "main",
    "master",
    "next",
    "production",
    "release",
    "stable",
    "staging",
    "trunk",
];

/// The open pull requests below and above one.
#[derive(Clone, Debug, Default)]
pub struct Stack {
    /// Those that it builds on, the lowest first.
    pub below: Vec<Pull>,
    /// Those that build on it, each after its parent.
    pub above: Vec<Pull>,
}

impl Stack {
    /// Lists them with the pull request itself, the lowest first.
    pub fn around<'a>(&'a self, pull: &'a Pull) -> Vec<&'a Pull> {
        self.below.iter().chain([pull]).chain(&self.above).collect()
    }
}

impl Merger {
    /// Returns whether a pull request's branch is a default, protected or customary one, or has lived on after a merge.
    async fn is_long_lived(&self, repository: &Repository, pull: &Pull) -> Result<bool> {
        let branch = &pull.head_branch;
        if LONG_LIVED.contains(&branch.to_ascii_lowercase().as_str())
            || branch.starts_with("release/")
        {
            return Ok(true);
        }
        let select = "SELECT head_commit FROM pulls WHERE head_repository_id = $1 AND head_branch = $2 AND number <> $3 \
            AND merge_commit IS NOT NULL AND has_head_branch = 1 ORDER BY number DESC LIMIT 1";
        let merged: Option<String> = self
            .db()
            .fetch_optional(sql!(select, repository.key, branch, pull.number()))
            .await?;
        let (view, head) = (self.view(repository).await?, pull.head());
        if let Some(merged) = merged.and_then(|it| it.parse().ok())
            && view
                .run(move |services| crate::commit::contains(services, head, merged))
                .await?
        {
            return Ok(true);
        }
        Ok(
            view.refs().head_target().and_then(RefName::as_branch) == Some(branch)
                || !self
                    .protection
                    .branch_rules(repository, branch)
                    .await?
                    .is_empty(),
        )
    }

    /// Returns why a pull request's branch must not be rewritten.
    async fn obstacle(&self, repository: &Repository, pull: &Pull) -> Result<Option<&'static str>> {
        let (pulls, key) = (self.pulls(), repository.key);
        Ok(Some(match () {
            () if pull.is_from_fork() => "A branch in a fork is never rewritten.",
            () if pull.refusal.is_some() => "Its newest commits could not be read.",
            () if self.is_long_lived(repository, pull).await? => {
                "A protected or long-lived branch is never rewritten."
            }
            () if pulls
                .open_pulls(key, By::Head(key, &pull.head_branch), 0, 2)
                .await?
                .len()
                > 1 =>
            {
                "Its branch belongs to another pull request too."
            }
            // CI distrusts those commits by their ids.
            () if pulls
                .contains_unaccepted_update(repository, &self.view(repository).await?, pull.head())
                .await? =>
            {
                "The commits of a dependency update are never rewritten."
            }
            () => return Ok(None),
        }))
    }

    /// Lists the heads of a pull request that a force-push replaced.
    async fn replaced_heads(
        &self,
        repository: &Repository,
        number: u64,
    ) -> Result<Vec<git_id::ObjectId>> {
        let select = "SELECT r.head FROM pulls p CROSS JOIN pull_revisions r CROSS JOIN pull_revisions n WHERE p.repository_id = $1 \
            AND p.number = $2 AND r.issue_id = p.issue_id AND n.issue_id = p.issue_id AND n.number = r.number + 1 AND n.is_forced = 1";
        let heads: Vec<String> = self
            .db()
            .fetch_all(sql!(select, repository.key, number))
            .await?;
        Ok(heads.iter().filter_map(|it| it.parse().ok()).collect())
    }

    /// Returns the open pull request whose branch is this one's base.
    #[boxed::future]
    pub(crate) async fn parent(
        &self,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<Option<Pull>> {
        let found = self
            .pulls()
            .open_pulls(
                repository.key,
                By::Head(repository.key, &pull.base_branch),
                0,
                1,
            )
            .await?
            .pop();
        Ok(match found {
            Some(it) if !self.is_long_lived(repository, &it).await? => Some(it),
            _ => None,
        })
    }

    #[boxed::future]
    async fn children(&self, repository: &Repository, pull: &Pull) -> Result<Vec<Pull>> {
        if pull.is_from_fork() {
            return Ok(Vec::new());
        }
        let mut found = self
            .pulls()
            .open_pulls(
                repository.key,
                By::Base(&pull.head_branch),
                0,
                PULLS_PER_QUERY,
            )
            .await?;
        // A pull request that brings the base back into the branch is no child.
        found.retain(|it| it.is_from_fork() || it.head_branch != pull.base_branch);
        Ok(
            if found.is_empty() || self.is_long_lived(repository, pull).await? {
                Vec::new()
            } else {
                found
            },
        )
    }

    /// Returns the stack of a pull request that the caller loaded for a viewer.
    #[boxed::future]
    pub async fn stack(&self, repository: &Repository, pull: &Pull) -> Result<Stack> {
        let mut stack = Stack::default();
        if !pull.is_open() {
            return Ok(stack);
        }
        let fits = |stack: &Stack, next: &Pull| {
            let all = stack.around(pull);
            all.len() < STACK_PULLS && all.iter().all(|it| it.number() != next.number())
        };
        while let Some(parent) = self
            .parent(repository, stack.below.first().unwrap_or(pull))
            .await?
            && fits(&stack, &parent)
        {
            stack.below.insert(0, parent);
        }
        let mut pending = self.children(repository, pull).await?;
        while let Some(child) = pending.pop() {
            if fits(&stack, &child) {
                pending.extend(self.children(repository, &child).await?);
                stack.above.push(child);
            }
        }
        Ok(stack)
    }
}
