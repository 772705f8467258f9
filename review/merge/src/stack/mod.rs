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
use tracker_core::IssueId;
use tracker_core::query::{distinct, fetch_in};

use crate::Merger;
use crate::error::Result;
use crate::limits::{CHAINED_PULLS, PULLS_PER_QUERY, STACK_PULLS};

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
        Ok(self
            .short_lived(repository, vec![pull.clone()])
            .await?
            .is_empty())
    }

    /// Keeps the pull requests whose branches are not [long-lived](Self::is_long_lived).
    #[boxed::future]
    async fn short_lived(
        &self,
        repository: &Repository,
        mut pulls: Vec<Pull>,
    ) -> Result<Vec<Pull>> {
        pulls.retain(|pull| {
            let branch = &pull.head_branch;
            !LONG_LIVED.contains(&branch.to_ascii_lowercase().as_str())
                && !branch.starts_with("release/")
        });
        if pulls.is_empty() {
            return Ok(pulls);
        }
        let select = "SELECT o.issue_id, (SELECT p.head_commit FROM pulls p WHERE p.head_repository_id = o.repository_id \
            AND p.head_branch = o.head_branch AND p.number <> o.number AND p.merge_commit IS NOT NULL \
            AND p.has_head_branch = 1 ORDER BY p.number DESC LIMIT 1) AS merged FROM pulls o WHERE o.issue_id";
        let ids = Vec::from_iter(pulls.iter().map(|it| it.issue.id));
        let merged: Vec<(IssueId, Option<String>)> =
            fetch_in(self.db(), [select, ""], &ids, PULLS_PER_QUERY as usize).await?;
        let branches = Vec::from_iter(pulls.iter().map(|it| it.head_branch.as_str()));
        let rules = self
            .protection
            .rules_of_branches(repository, &branches)
            .await?;
        let (view, mut kept) = (self.view(repository).await?, Vec::new());
        for (pull, rules) in pulls.into_iter().zip(rules) {
            let default = view.refs().head_target().and_then(RefName::as_branch);
            if !rules.is_empty() || default == Some(pull.head_branch.as_str()) {
                continue;
            }
            let (head, row) = (pull.head(), merged.iter().find(|it| it.0 == pull.issue.id));
            if let Some(merged) = row.and_then(|it| it.1.as_ref()?.parse().ok())
                && view
                    .run(move |services| crate::commit::contains(services, head, merged))
                    .await?
            {
                continue;
            }
            kept.push(pull);
        }
        Ok(kept)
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
        Ok(self.parents(repository, &[pull]).await?.pop().flatten())
    }

    /// Returns the [parent](Self::parent) of each pull request.
    #[boxed::future]
    pub(crate) async fn parents(
        &self,
        repository: &Repository,
        pulls: &[&Pull],
    ) -> Result<Vec<Option<Pull>>> {
        let bases = distinct(pulls.iter().map(|it| it.base_branch.as_str()));
        let found = self
            .pulls()
            .oldest_from_branches(repository.key, &bases)
            .await?;
        let found = self.short_lived(repository, found).await?;
        let parent = |pull: &&Pull| {
            found
                .iter()
                .find(|it| it.head_branch == pull.base_branch)
                .cloned()
        };
        Ok(pulls.iter().map(parent).collect())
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
        let chained = self.pulls().chained_to(pull, CHAINED_PULLS).await?;
        if chained.is_empty() {
            return Ok(stack);
        }
        let mut parents = Vec::from_iter(chained.iter().chain([pull]).cloned());
        // Only a branch on which another pull request builds needs a closer look.
        parents.retain(|it| {
            let mut all = chained.iter().chain([pull]);
            !it.is_from_fork() && all.any(|child| child.base_branch == it.head_branch)
        });
        let parents = self.short_lived(repository, parents).await?;
        let is_parent = |pull: &Pull| parents.iter().any(|it| it.number() == pull.number());
        let fits = |stack: &Stack, next: &Pull| {
            let all = stack.around(pull);
            all.len() < STACK_PULLS && all.iter().all(|it| it.number() != next.number())
        };
        loop {
            let base = &stack.below.first().unwrap_or(pull).base_branch;
            let oldest = chained
                .iter()
                .find(|it| !it.is_from_fork() && it.head_branch == *base);
            match oldest.filter(|it| is_parent(it) && fits(&stack, it)) {
                Some(parent) => stack.below.insert(0, parent.clone()),
                None => break,
            }
        }
        let children = |parent: &Pull| {
            // A pull request that brings the base back into the branch is no child.
            let found = chained.iter().filter(|it| {
                it.base_branch == parent.head_branch
                    && (it.is_from_fork() || it.head_branch != parent.base_branch)
            });
            Vec::from_iter(found.filter(|_| is_parent(parent)).cloned())
        };
        let mut pending = children(pull);
        while let Some(child) = pending.pop() {
            if fits(&stack, &child) {
                pending.extend(children(&child));
                stack.above.push(child);
            }
        }
        Ok(stack)
    }
}
