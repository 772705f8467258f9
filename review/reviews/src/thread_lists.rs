//! Reading the threads of many pull requests at once.

use std::collections::HashMap;

use domain::{Action, Repository, Viewer};
use platform_db::sql;
use review_pulls::Pull;
use tracker_core::query::concat;
use tracker_core::{IssueId, Kind, authorize};

use crate::anchor::Locator;
use crate::error::Result;
use crate::limits::{COMMENT_BYTES, COMMENTS, PULLS_PER_QUERY};
use crate::threads::{USAGE, visible};
use crate::{Reviews, Span, Thread};

impl Reviews {
    /// Divides those pull requests that have threads into groups that [`Self::threads_of_group`] can read.
    #[boxed::future]
    pub async fn thread_groups(
        &self,
        viewer: &Viewer,
        pulls: &[IssueId],
    ) -> Result<Vec<Vec<IssueId>>> {
        let mut groups: Vec<Vec<IssueId>> = Vec::new();
        for pulls in pulls.chunks(PULLS_PER_QUERY) {
            let query = concat([
                sql!(format!("SELECT r.issue_id, {USAGE}")),
                visible(pulls, viewer.account()),
                sql!("GROUP BY r.issue_id ORDER BY r.issue_id"),
            ]);
            // Each chunk begins a group.
            let mut used = (COMMENTS, 0);
            for (id, count, bytes) in self.db().fetch_all::<(_, u64, u64)>(query).await? {
                used = (used.0 + count, used.1 + bytes);
                match groups.last_mut() {
                    Some(group) if used.0 <= COMMENTS && used.1 <= COMMENT_BYTES => group.push(id),
                    _ => {
                        groups.push(vec![id]);
                        used = (count, bytes);
                    }
                }
            }
        }
        Ok(groups)
    }

    /// Returns the threads of a repository's pull requests, with their positions in each whole change.
    #[boxed::future]
    pub async fn threads_of_group(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pulls: &[&Pull],
    ) -> Result<HashMap<IssueId, Vec<Thread>>> {
        authorize(viewer, repository, Kind::Pull, Action::Read)?;
        let spans: HashMap<_, _> = pulls.iter().map(|it| (it.issue.id, Span::of(it))).collect();
        let ids = Vec::from_iter(spans.keys().copied());
        let mut lists = HashMap::<_, Vec<_>>::new();
        for thread in self.load_threads_of(&ids, viewer.account(), None).await? {
            if let Some(first) = thread.comments.first() {
                lists.entry(first.issue_id).or_default().push(thread);
            }
        }
        self.read_git(repository, move |services| {
            for (id, threads) in &mut lists {
                Locator::new(services).locate_all(threads, spans[id])?;
            }
            Ok(lists)
        })
        .await
    }
}
