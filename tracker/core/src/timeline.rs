//! Reading an issue's timeline.

use std::collections::HashMap;
use std::sync::Arc;

use domain::{AccountId, Action, DbError, Page, Repository, Slice, TeamId, Unit, Viewer};
use platform_db::{Statement, sql};
use runtime::Timestamp;

use crate::access::{readable_condition, readable_unit, sees_teams, select_repositories};
use crate::error::Result;
use crate::limits::IDS_PER_QUERY;
use crate::query::{concat, distinct, fetch_in};
use crate::{Change, EntryId, Issue, Period, Source, TimelineEntry, Tracker};

/// Returns `FROM` and `WHERE` for the entries `t` of an issue whose sources the viewer may read.
fn visible_entries(viewer: &Viewer, issue: &Issue) -> Statement {
    let start = "FROM issue_timeline t WHERE t.issue_id = $1 AND (t.source_issue_id IS NULL \
         OR EXISTS (SELECT 1 FROM issues i WHERE i.id = t.source_issue_id AND";
    concat([
        sql!(start, issue.id),
        readable_condition(viewer),
        sql!(")) AND (t.source_repository_id IS NULL OR EXISTS ("),
        select_repositories(viewer),
        sql!("r.id = t.source_repository_id AND"),
        readable_unit(viewer, Unit::Code),
        sql!("))"),
    ])
}

impl Tracker {
    /// Lists the timeline of an issue, the oldest entry first.
    #[boxed::future]
    pub async fn timeline(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        period: Period,
        slice: Slice,
    ) -> Result<Page<TimelineEntry>> {
        issue.authorize(viewer, repository, Action::Read)?;
        let query = concat([
            sql!("SELECT t.id, t.actor_id, t.created, t.change"),
            visible_entries(viewer, issue),
            period.conditions("t.updated"),
            sql!("ORDER BY t.sequence"),
        ]);
        let Page { items, total } = self
            .db
            .fetch_page::<(EntryId, AccountId, Timestamp, String)>(query, slice)
            .await?;
        let rows = items.into_iter().map(|(id, actor, created, change)| {
            (
                id,
                actor,
                created,
                serde_json::from_str(&change).unwrap_or(Change::Unknown),
            )
        });
        let rows = rows.collect();
        let mut items = Box::pin(self.load_entries(viewer, repository, rows)).await?;
        Box::pin(self.load_sources(viewer, &mut items)).await?;
        Ok(Page { items, total })
    }

    /// Returns the number of entries that the viewer sees before this one.
    #[boxed::future]
    pub async fn timeline_offset(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        entry: EntryId,
    ) -> Result<u64> {
        issue.authorize(viewer, repository, Action::Read)?;
        let before = "AND t.sequence < (SELECT e.sequence FROM issue_timeline e WHERE e.id = $1 AND e.issue_id = $2)";
        let query = concat([
            sql!("SELECT count(*)"),
            visible_entries(viewer, issue),
            sql!(before, entry, issue.id),
        ]);
        Ok(self.db.fetch_one(query).await?)
    }

    async fn load_entries(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        rows: Vec<(EntryId, AccountId, Timestamp, Change)>,
    ) -> Result<Vec<TimelineEntry>, DbError> {
        let accounts = distinct(
            rows.iter()
                .flat_map(|row| row.3.account().into_iter().chain([row.1])),
        );
        let accounts = self.accounts(accounts).await?;
        let comments: Vec<EntryId> = rows
            .iter()
            .filter(|row| row.3 == Change::Commented)
            .map(|row| row.0)
            .collect();
        let comments = self
            .comment_details(self.comments_by_ids(&comments).await?)
            .await?;
        let mut comments: HashMap<_, _> =
            comments.into_iter().map(|it| (it.comment.id, it)).collect();
        let mut teams = distinct(rows.iter().filter_map(|row| row.3.team()));
        teams.retain(|_| sees_teams(viewer, repository));
        let select = ["SELECT id, organization_id, name FROM teams WHERE id", ""];
        let teams: Vec<(TeamId, AccountId, String)> =
            fetch_in(&self.db, select, &teams, IDS_PER_QUERY).await?;
        let entries = rows.into_iter().map(|(id, actor, created, change)| {
            let team = teams
                .iter()
                .find(|it| Some(it.0) == change.team() && it.1 == repository.owner.id);
            TimelineEntry {
                id,
                actor: accounts.get(actor),
                created,
                comment: comments.remove(&id),
                account: change.account().map(|account| accounts.get(account)),
                team: team.map(|team| team.2.clone()),
                source_issue: None,
                source_repository: None,
                change,
            }
        });
        Ok(entries.collect())
    }

    /// Loads the issues and repositories that entries name, and removes what the viewer may not read.
    async fn load_sources(
        &self,
        viewer: &Viewer,
        entries: &mut Vec<TimelineEntry>,
    ) -> Result<(), DbError> {
        let (mut issues, mut repositories) = (Vec::new(), Vec::new());
        for entry in entries.iter() {
            match entry.change.source() {
                Some(Source::Issue { issue, .. }) => issues.push(issue),
                Some(Source::Commit { repository, .. }) => repositories.push(repository),
                None => {}
            }
        }
        let issues = self.readable_issues(viewer, &distinct(issues)).await?;
        let repositories = self
            .visible_repositories(viewer, &distinct(repositories))
            .await?;
        entries.retain_mut(|entry| {
            match entry.change.source() {
                Some(Source::Issue { issue, .. }) => {
                    entry.source_issue = issues.iter().find(|it| it.issue.id == issue).cloned();
                    entry.source_repository = entry
                        .source_issue
                        .as_ref()
                        .map(|it| Arc::clone(&it.repository));
                }
                Some(Source::Commit { repository, .. }) => {
                    let found = repositories.get(&repository);
                    entry.source_repository = found
                        .filter(|it| it.allows(viewer, Action::Read, Unit::Code))
                        .cloned();
                }
                None => return entry.change != Change::Commented || entry.comment.is_some(),
            }
            if let (Change::Closed { source, .. }, None) =
                (&mut entry.change, &entry.source_repository)
            {
                *source = None;
                return true;
            }
            entry.source_repository.is_some()
        });
        Ok(())
    }
}
