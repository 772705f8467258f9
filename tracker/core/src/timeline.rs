//! Reading an issue's timeline.

use std::collections::HashMap;
use std::sync::Arc;

use domain::{AccountId, Action, DbError, Page, Repository, Slice, TeamId, Unit, Viewer};
use platform_db::{Statement, sql};
use runtime::Timestamp;

use crate::access::{readable_condition, readable_unit, sees_teams, select_repositories};
use crate::error::Result;
use crate::limits::{IDS_PER_QUERY, ROWS_PER_QUERY};
use crate::query::{concat, distinct, fetch_in, is_in};
use crate::{
    Change, EntryId, Issue, IssueId, Kind, Period, Source, TimelineEntry, Tracker, authorize,
    authorize_any,
};

/// Returns `FROM` and `WHERE` for the entries `t` of an issue whose sources the viewer may read.
fn visible_entries(viewer: &Viewer, issue: &Issue) -> Statement {
    let from = sql!("FROM issue_timeline t WHERE t.issue_id = $1", issue.id);
    concat([from, has_readable_source(viewer)])
}

/// Returns `AND` and the condition that the viewer may read the source of the entry `t`.
pub fn has_readable_source(viewer: &Viewer) -> Statement {
    let start = "AND (t.source_issue_id IS NULL \
         OR EXISTS (SELECT 1 FROM issues i WHERE i.id = t.source_issue_id AND";
    concat([
        sql!(start),
        readable_condition(viewer),
        sql!(")) AND (t.source_repository_id IS NULL OR EXISTS ("),
        select_repositories(viewer),
        sql!("r.id = t.source_repository_id AND"),
        readable_unit(viewer, Unit::Code),
        sql!("))"),
    ])
}

/// Returns `AND` and the condition that the entry `t` has one of some types.
fn has_type(types: &[&str]) -> Statement {
    let alternatives = types.iter().map(|name| match *name {
        EntryScope::COMMIT_REFERENCE => sql!("OR t.reference_key LIKE 'commit %'"),
        EntryScope::FORCE_PUSH => sql!("OR t.change LIKE $1", r#"%"is_forced":true%"#),
        name => sql!("OR t.change LIKE $1", format!(r#"{{"type":"{name}"%"#)),
    });
    concat([sql!("AND (1 = 0"), concat(alternatives), sql!(")")])
}

/// Selects timeline entries in a repository.
#[derive(Clone, Copy, Debug)]
pub enum EntryScope {
    /// Those of one issue, the oldest first.
    Issue(IssueId),
    /// All, the newest first.
    Repository,
    /// Those with an id in this range, which includes both ends.
    Ids(EntryId, EntryId),
}

impl EntryScope {
    /// Selects only the references from commits, in place of the type `referenced`.
    pub const COMMIT_REFERENCE: &'static str = "commit_reference";
    /// Selects only force-pushes, in place of the type `head_pushed`.
    pub const FORCE_PUSH: &'static str = "force_push";
}

impl Tracker {
    /// Lists the entries of some types, each with its issue. A type is the name of a [`Change`] in snake case.
    #[boxed::future]
    pub async fn entries_of_types(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        scope: EntryScope,
        types: &[&str],
        slice: Slice,
    ) -> Result<Page<(IssueId, TimelineEntry)>> {
        const SELECT: &str = "SELECT t.issue_id, t.id, t.actor_id, t.created, t.change FROM issue_timeline t \
             JOIN issues o ON o.id = t.issue_id WHERE o.is_pull";
        authorize_any(viewer, repository, Action::Read)?;
        let mut kinds = vec![false, true];
        kinds.retain(|it| authorize(viewer, repository, Kind::of(*it), Action::Read).is_ok());
        let key = repository.key;
        let scope = match scope {
            EntryScope::Issue(id) => sql!(
                "AND o.repository_id = $1 AND o.id = $2 ORDER BY t.sequence",
                key,
                id
            ),
            EntryScope::Repository => sql!(
                "AND o.repository_id = $1 ORDER BY t.created DESC, o.number DESC, t.sequence DESC",
                key
            ),
            EntryScope::Ids(first, last) => sql!(
                "AND o.repository_id + 0 = $1 AND t.id BETWEEN $2 AND $3 ORDER BY t.id DESC",
                key,
                first,
                last
            ),
        };
        let query = concat([
            is_in(sql!(SELECT), kinds),
            has_type(types),
            has_readable_source(viewer),
            scope,
        ]);
        let page: Page<(IssueId, EntryId, AccountId, Timestamp, String)> =
            self.db.fetch_page(query, slice).await?;
        let (mut issues, mut rows) = (HashMap::new(), Vec::new());
        for (issue, id, actor, created, change) in page.items {
            let change = serde_json::from_str(&change).unwrap_or(Change::Unknown);
            issues.insert(id, issue);
            rows.push((id, actor, created, change));
        }
        let mut entries = Box::pin(self.load_entries(viewer, repository, rows)).await?;
        Box::pin(self.load_sources(viewer, &mut entries)).await?;
        Ok(Page {
            items: entries.into_iter().map(|it| (issues[&it.id], it)).collect(),
            total: page.total,
        })
    }

    /// Returns who last closed, merged or reopened each of some issues, if anybody did.
    #[boxed::future]
    pub async fn last_state_actors(
        &self,
        issues: &[IssueId],
    ) -> Result<HashMap<IssueId, AccountId>, DbError> {
        let select = concat([
            sql!("SELECT i.id, (SELECT t.actor_id FROM issue_timeline t WHERE t.issue_id = i.id"),
            has_type(&["closed", "merged", "reopened"]),
            sql!("ORDER BY t.sequence DESC LIMIT 1) AS actor FROM issues i WHERE i.id"),
        ]);
        let mut actors = HashMap::new();
        for issues in issues.chunks(ROWS_PER_QUERY) {
            let rows: Vec<(IssueId, Option<AccountId>)> =
                self.db.fetch_all(is_in(select.clone(), issues)).await?;
            actors.extend(
                rows.into_iter()
                    .filter_map(|(id, actor)| Some((id, actor?))),
            );
        }
        Ok(actors)
    }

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
