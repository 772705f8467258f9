//! Supplies the tracker's lists with the branches, checks and reviews of pull requests.
//!
//! A page costs a few queries, and some more for each repository in which a rule decides about a pull request.

use std::collections::HashMap;

use async_trait::async_trait;
use domain::permissions::readable_repositories;
use domain::statuses::StatusState;
use domain::{Repository, Unit, Viewer};
use frontend_ui::error::PageError;
use http::StatusCode;
use platform_db::{Statement, sql};
use review_merge::conditions::{review, review_required};
use review_merge::limits::BASE_BRANCHES;
use review_merge::{Merger, Overview};
use review_pulls::conditions::{base, head_prefix, status};
use review_reviews::conditions::verdict_count;
use serde::Deserialize;
use tracker_core::query::{concat, is_in};
use tracker_core::{Condition, IssueDetails, IssueId, Verdict};
use tracker_ui::{PullSource, PullSummary, Result};

type Summaries = HashMap<IssueId, PullSummary>;

pub(crate) struct ListSource(pub(crate) Merger);

#[derive(Deserialize)]
struct Row {
    id: IssueId,
    base_branch: String,
    head_branch: String,
    head_owner: Option<String>,
    approvals: u32,
    has_new_changes: bool,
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
        sql!(
            "coalesce((SELECT min(CASE WHEN w.carried_head = p.head_commit THEN 0 ELSE 1 END) FROM reviews w \
             WHERE w.issue_id = i.id AND w.author_id = $1 AND w.author_id <> i.author_id AND w.sequence > 0), 0)",
            viewer.account().map_or(0, |it| it.0)
        ),
        sql!("AS has_new_changes FROM issues i JOIN pulls p ON p.issue_id = i.id"),
        is_in(sql!("WHERE i.id"), ids),
    ])
}

fn select_check_counts(ids: &[IssueId]) -> Statement {
    let start = "SELECT p.issue_id, s.state, count(*) FROM pulls p CROSS JOIN commit_statuses s \
         WHERE s.repository_id = p.repository_id AND s.commit_id = p.head_commit \
         AND s.is_latest = 1 AND NOT EXISTS (SELECT 1 FROM commit_statuses j WHERE s.job_name IS NULL AND j.repository_id = s.repository_id \
        AND j.commit_id = s.commit_id AND j.is_latest = 1 AND j.state = s.state AND j.job_name IS NOT NULL \
        AND substr(j.target_url, 1, length(s.target_url) + 6) = s.target_url || '/jobs/') AND p.issue_id";
    concat([
        is_in(sql!(start), ids),
        sql!("GROUP BY p.issue_id, s.state"),
    ])
}

impl ListSource {
    async fn add_states(
        &self,
        viewer: &Viewer,
        items: &[IssueDetails],
        summaries: &mut Summaries,
    ) -> Result<()> {
        let open = Vec::from_iter(
            items
                .iter()
                .filter(|it| it.issue.is_pull && !it.issue.is_closed),
        );
        let pulls = self
            .0
            .reviews
            .pulls
            .of_issues(open.iter().map(|it| it.issue.clone()).collect())
            .await?;
        let repositories: HashMap<_, _> = open
            .iter()
            .map(|it| (it.repository.key, &it.repository))
            .collect();
        let mut groups = Vec::new();
        for (key, repository) in repositories {
            let own = pulls.iter().filter(|it| it.issue.repository_id == key);
            groups.push((&**repository, Vec::from_iter(own)));
        }
        let overviews = Overview::load_each(&self.0, viewer, groups.clone()).await?;
        for (overview, (_, pulls)) in overviews.iter().zip(groups) {
            for pull in pulls {
                let (step, summary) = (
                    overview.next_step(pull).await?,
                    summaries.entry(pull.issue.id).or_default(),
                );
                summary.required_approvals = overview
                    .rules(pull)
                    .iter()
                    .map(|it| it.required_approvals)
                    .max()
                    .unwrap_or(0);
                summary.state = maud::html! {
                    (crate::state::badge(&step)) span { (crate::state::turn(&step, viewer, pull)) }
                    @if let Some(parent) = step.parent { span { "Stacked on #" (parent) } }
                };
            }
        }
        Ok(())
    }
}

#[async_trait]
impl PullSource for ListSource {
    async fn summaries(&self, viewer: &Viewer, items: &[IssueDetails]) -> Result<Summaries> {
        let db = &self.0.protection.state.forge.db;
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
                has_new_changes: row.has_new_changes,
                ..PullSummary::default()
            };
            summaries.insert(row.id, summary);
        }
        for (id, state, count) in checks {
            summaries
                .entry(id)
                .and_modify(|it| it.checks.push((state, count)));
        }
        self.add_states(viewer, items, &mut summaries).await?;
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
            ("awaiting", id) => id.parse().ok().map(domain::AccountId).map(|it| {
                Condition::any(vec![
                    Condition::review_requested(it),
                    review_reviews::conditions::returned_to(it),
                ])
            }),
            ("base", _) => Some(base(value)),
            ("head", _) => Some(head_prefix(value)),
            ("status", "pending" | "success" | "failure") => StatusState::parse(value).map(status),
            ("review", "required") => Some(
                review_required(&self.0.protection, repository)
                    .await?
                    .ok_or_else(too_wide)?,
            ),
            ("review", keyword) => review(keyword),
            _ => None,
        })
    }
}
