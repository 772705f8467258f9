//! Finding the pull requests of branches, and the branches that lack one.

use std::collections::HashMap;
use std::time::Duration;

use domain::{Action, Repository, Unit, Viewer};
use git_id::ObjectId;
use git_services::Services;
use git_store::View;
use platform_db::{SqlBuilder, sql};

use crate::attribution::RETENTION;
use crate::error::Result;
use crate::limits::CHUNK;
use crate::{Pull, Pulls};

/// How long a push counts as recent.
const RECENT: Duration = Duration::from_secs(2 * 60 * 60);

/// The most recent pushes, and the most of their branches, that are considered.
const MAX_RECENT_PUSHES: usize = 10;

impl Pulls {
    /// Finds a pull request for each branch of `head`, given with its tip: an open one, or else one
    /// that ended at that tip. It may lead into the repository or into its parent.
    #[boxed::future]
    pub async fn of_branches(
        &self,
        viewer: &Viewer,
        head: &Repository,
        branches: &[(String, ObjectId)],
    ) -> Result<HashMap<String, (Repository, Pull)>> {
        let repositories = &self.state().forge.repositories;
        let mut bases = repositories
            .visible(viewer, head.fork_of.as_slice())
            .await?;
        bases.push(head.clone());
        bases.retain(|base| base.allows(viewer, Action::Read, Unit::Pulls));
        let mut found = Vec::new();
        for base in &bases {
            for branches in branches.chunks(CHUNK) {
                let select = "SELECT p.issue_id FROM pulls p CROSS JOIN issues i \
                    WHERE p.head_repository_id = $1 AND p.repository_id = $2 AND i.id = p.issue_id";
                let select = SqlBuilder::new(sql!(select, head.key, base.key))
                    .push_in("AND p.head_branch", branches.iter().map(|it| it.0.as_str()))
                    .push_in(
                        "AND (i.is_closed = 0 OR p.head_commit",
                        branches.iter().map(|it| it.1.to_string()),
                    )
                    .push(sql!(
                        ") ORDER BY i.is_closed, p.number DESC LIMIT $1",
                        CHUNK
                    ))
                    .build();
                found.extend(
                    self.select(select)
                        .await?
                        .into_iter()
                        .map(|pull| (base.clone(), pull)),
                );
            }
        }
        found.retain(|(_, pull)| {
            pull.is_open() || branches.contains(&(pull.head_branch.clone(), pull.head()))
        });
        // The last one of a branch wins.
        found.sort_by_key(|(_, pull)| pull.is_open());
        Ok(found
            .into_iter()
            .map(|it| (it.1.head_branch.clone(), it))
            .collect())
    }

    /// Lists, newest first, the branches that the viewer pushed recently, that are ahead of the
    /// default branch, and that have no pull request.
    #[boxed::future]
    pub async fn unproposed_branches(
        &self,
        viewer: &Viewer,
        repository: &Repository,
    ) -> Result<Vec<String>> {
        let may_push = repository.allows(viewer, Action::Write, Unit::Code);
        let Some(account) = viewer.account().filter(|_| may_push) else {
            return Ok(Vec::new());
        };
        let select = "SELECT commit_id FROM commit_pushers WHERE repository_id = $1 \
            AND expires > $2 AND account_id = $3 ORDER BY expires DESC LIMIT $4";
        let expiry = self.db().now().plus(RETENTION - RECENT);
        let select = sql!(select, repository.key, expiry, account, MAX_RECENT_PUSHES);
        let pushed: Vec<String> = self.db().fetch_all(select).await?;
        if pushed.is_empty() {
            return Ok(Vec::new());
        }
        let view = View::open(&self.state().git, repository).await?;
        let (refs, mut branches) = (view.snapshot(), Vec::new());
        for tip in pushed.iter().filter_map(|id| id.parse::<ObjectId>().ok()) {
            let at_tip = refs
                .beginning_with("refs/heads/")
                .iter()
                .filter(|it| it.id == tip);
            branches.extend(at_tip.filter_map(|it| Some((it.name.as_branch()?.to_owned(), tip))));
        }
        branches.retain(|(_, tip)| refs.head_id() != Some(*tip));
        branches.truncate(MAX_RECENT_PUSHES);
        let Some(default) = refs.head_id().filter(|_| !branches.is_empty()) else {
            return Ok(Vec::new());
        };
        let proposed = self.of_branches(viewer, repository, &branches).await?;
        branches.retain(|(name, _)| !proposed.contains_key(name));
        let ahead = view.run(move |services| {
            let mut names = Vec::new();
            for (name, tip) in branches {
                let comparison = services.compare(&default, &tip)?;
                if comparison.base.is_some() && !comparison.ahead.is_empty() {
                    names.push(name);
                }
            }
            Ok(names)
        });
        Ok(ahead.await?)
    }
}
