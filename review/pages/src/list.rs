//! Supplies the tracker's lists with the branches, checks and reviews of pull requests.
//!
//! A page costs two queries, and one read of the rules of each repository on it.

use std::collections::HashMap;

use async_trait::async_trait;
use domain::permissions::readable_repositories;
use domain::statuses::StatusState;
use domain::{Repository, Unit, Viewer};
use frontend_ui::error::PageError;
use futures_util::future::try_join_all;
use http::StatusCode;
use platform_db::{Statement, sql};
use review_merge::conditions::{review, review_required};
use review_merge::limits::BASE_BRANCHES;
use review_protection::Protection;
use review_pulls::conditions::{base, head_prefix, status};
use review_reviews::conditions::verdict_count;
use serde::Deserialize;
use tracker_core::query::{concat, is_in};
use tracker_core::{Condition, IssueDetails, IssueId, Verdict};
use tracker_ui::{PullSource, PullSummary, Result};

type Summaries = HashMap<IssueId, PullSummary>;

pub(crate) struct ListSource(pub(crate) Protection);

#[derive(Deserialize)]
struct Row {
    id: IssueId,
    base_branch: String,
    head_branch: String,
    head_owner: Option<String>,
    approvals: u32,
    rejections: u32,
}

fn select_rows(viewer: &Viewer, ids: &[IssueId]) -> Statement {
    let start = "SELECT i.id, p.base_branch, p.head_branch, (SELECT u.name FROM repositories r \
         JOIN users u ON u.id = r.owner_id WHERE r.id = p.head_repository_id \
         AND r.id <> p.repository_id AND r.state || '' = 'active' AND (";
    concat([
        sql!(start),
        readable_repositories(viewer, Unit::Code),
        sql!(")) AS head_owner,"),
        verdict_count(Verdict::Approved),
        sql!("AS approvals,"),
        verdict_count(Verdict::ChangesRequested),
        sql!("AS rejections FROM issues i JOIN pulls p ON p.issue_id = i.id"),
        is_in(sql!("WHERE i.id"), ids),
    ])
}

fn select_check_counts(ids: &[IssueId]) -> Statement {
    let start = "SELECT p.issue_id, s.state, count(*) FROM pulls p CROSS JOIN commit_statuses s \
         WHERE s.repository_id = p.repository_id AND s.commit_id = p.head_commit \
         AND s.is_latest = 1 AND p.issue_id";
    concat([
        is_in(sql!(start), ids),
        sql!("GROUP BY p.issue_id, s.state"),
    ])
}

impl ListSource {
    async fn add_required_approvals(
        &self,
        items: &[IssueDetails],
        summaries: &mut Summaries,
    ) -> Result<()> {
        let mut groups = HashMap::new();
        for IssueDetails {
            issue, repository, ..
        } in items
        {
            if let Some(summary) = summaries.get(&issue.id).filter(|_| !issue.is_closed) {
                let (_, ids, branches) =
                    groups
                        .entry(repository.key)
                        .or_insert((repository, Vec::new(), Vec::new()));
                ids.push(issue.id);
                branches.push(summary.base_branch.clone());
            }
        }
        let reads = Vec::from_iter(
            groups
                .values()
                .map(|(repository, _, branches)| self.0.required_approvals(repository, branches)),
        );
        let counts = try_join_all(reads).await?.concat();
        for (id, count) in groups.values().flat_map(|(_, ids, _)| ids).zip(counts) {
            summaries
                .entry(*id)
                .and_modify(|it| it.required_approvals = count);
        }
        Ok(())
    }
}

#[async_trait]
impl PullSource for ListSource {
    async fn summaries(&self, viewer: &Viewer, items: &[IssueDetails]) -> Result<Summaries> {
        let db = &self.0.state.forge.db;
        let ids = Vec::from_iter(items.iter().map(|it| it.issue.id));
        let (rows, checks) = tokio::try_join!(
            db.fetch_all::<Row>(select_rows(viewer, &ids)),
            db.fetch_all::<(IssueId, StatusState, u64)>(select_check_counts(&ids))
        )?;
        let mut summaries = Summaries::new();
        for row in rows {
            let summary = PullSummary {
                base_branch: row.base_branch,
                head_branch: row.head_branch,
                head_owner: row.head_owner,
                approvals: row.approvals,
                has_requested_changes: row.rejections > 0,
                ..PullSummary::default()
            };
            summaries.insert(row.id, summary);
        }
        for (id, state, count) in checks {
            summaries
                .entry(id)
                .and_modify(|it| it.checks.push((state, count)));
        }
        self.add_required_approvals(items, &mut summaries).await?;
        Ok(summaries)
    }

    async fn condition(
        &self,
        repository: Option<&Repository>,
        name: &str,
        value: &str,
    ) -> Result<Option<Condition>> {
        let too_wide = || {
            let message = format!(
                "“review:required” needs one repository with at most {BASE_BRANCHES} base branches."
            );
            PageError::new(StatusCode::UNPROCESSABLE_ENTITY, message)
        };
        let keyword = value.to_ascii_lowercase().replace('-', "_");
        Ok(match (name, keyword.as_str()) {
            ("base", _) => Some(base(value)),
            ("head", _) => Some(head_prefix(value)),
            ("status", "pending" | "success" | "failure") => StatusState::parse(value).map(status),
            ("review", "required") => Some(
                review_required(&self.0, repository)
                    .await?
                    .ok_or_else(too_wide)?,
            ),
            ("review", keyword) => review(keyword),
            _ => None,
        })
    }
}
