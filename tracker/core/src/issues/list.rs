//! Listing and counting issues.
//!
//! Each order has an index that begins with the repository, the kind and the state, so queries always
//! name all three. `+ 0` keeps SQLite off those indexes where a filter's own is the better start.

use domain::permissions::authorize_browsing;
use domain::tokens::{Category, Level};
use domain::{Action, Page, Repository, Slice, Viewer};
use platform_db::{Statement, sql};

use super::filter_sql::{column_conditions, id_conditions, is_one_of};
use super::selection::Selection;
use crate::access::{
    authorize, authorize_any, has_scope, readable_unit, require, select_repositories,
};
use crate::error::Result;
use crate::input::name_key;
use crate::limits::{FILTER_VALUES, LISTED_MATCHES, SCANNED_ROWS};
use crate::query::{concat, is_in};
use crate::{
    Issue, IssueDetails, IssueFilter, IssueId, Kind, LabelId, Match, MilestoneId, State,
    StateCounts, Tracker, TrackerError,
};

impl Tracker {
    /// Lists the issues of a repository, or of all that the viewer may read. For a search with very many
    /// results, the total is a lower bound that reaches past the page.
    #[boxed::future]
    pub async fn list(
        &self,
        viewer: &Viewer,
        repository: Option<&Repository>,
        filter: &IssueFilter,
        slice: Slice,
    ) -> Result<Page<IssueDetails>> {
        let selection = self.selection(viewer, repository, filter).await?;
        let (ids, total) = Box::pin(self.page_of_ids(&selection, slice)).await?;
        let items = self.listed_issues(viewer, repository, &ids).await?;
        Ok(Page { items, total })
    }

    /// Returns the results of [`Self::list`] and [`Self::counts`], counting each issue once.
    #[boxed::future]
    pub async fn list_with_counts(
        &self,
        viewer: &Viewer,
        repository: Option<&Repository>,
        filter: &IssueFilter,
        slice: Slice,
    ) -> Result<(Page<IssueDetails>, StateCounts)> {
        let selection = self.selection(viewer, repository, filter).await?;
        let counts = Box::pin(self.count_states(&selection)).await?;
        let (ids, total) = if selection.matches.is_some() {
            Box::pin(self.page_of_ids(&selection, slice)).await?
        } else {
            let total = match filter.state {
                Some(State::Open) => counts.open,
                Some(State::Closed) => counts.closed,
                None => counts.open + counts.closed,
            };
            let ids = selection.select_ids(filter.state, slice, Some(total));
            (self.db.fetch_all::<IssueId>(ids).await?, total)
        };
        let items = self.listed_issues(viewer, repository, &ids).await?;
        Ok((Page { items, total }, counts))
    }

    async fn listed_issues(
        &self,
        viewer: &Viewer,
        repository: Option<&Repository>,
        ids: &[IssueId],
    ) -> Result<Vec<IssueDetails>> {
        Ok(match repository {
            Some(repository) => {
                self.details(repository, self.issues_by_ids(ids).await?)
                    .await?
            }
            None => self.readable_issues(viewer, ids).await?,
        })
    }

    /// Like [`Self::list`], for the bare rows of one repository.
    #[boxed::future]
    pub async fn list_issues(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        filter: &IssueFilter,
        slice: Slice,
    ) -> Result<Page<Issue>> {
        let selection = self.selection(viewer, Some(repository), filter).await?;
        let (ids, total) = Box::pin(self.page_of_ids(&selection, slice)).await?;
        let items = self.issues_by_ids(&ids).await?;
        Ok(Page { items, total })
    }

    /// Returns a slice of the ids, and their total.
    async fn page_of_ids(
        &self,
        selection: &Selection<'_>,
        slice: Slice,
    ) -> Result<(Vec<IssueId>, u64)> {
        let filter = selection.filter;
        if let Some(matches) = &selection.matches {
            let end = slice.offset.saturating_add(slice.limit.into());
            let (ids, _) = self.scan(selection, matches, filter.state, end).await?;
            let start = usize::try_from(slice.offset).unwrap_or(usize::MAX);
            let page = ids.iter().skip(start).take(slice.limit as usize);
            return Ok((page.copied().collect(), ids.len() as u64));
        }
        let total = self
            .db
            .fetch_one::<u64>(selection.select("count(*)", filter.state));
        let ids = |total: Option<u64>| {
            self.db
                .fetch_all::<IssueId>(selection.select_ids(filter.state, slice, total))
        };
        if !selection.needs_total() {
            let ids = ids(None).await?;
            let total = match slice.total_if_last(ids.len()) {
                Some(total) => total,
                None => total.await?,
            };
            return Ok((ids, total));
        }
        let total = total.await?;
        Ok((ids(Some(total)).await?, total))
    }

    /// Counts the open and the closed issues that match the rest of a filter.
    #[boxed::future]
    pub async fn counts(
        &self,
        viewer: &Viewer,
        repository: Option<&Repository>,
        filter: &IssueFilter,
    ) -> Result<StateCounts> {
        let selection = self.selection(viewer, repository, filter).await?;
        Box::pin(self.count_states(&selection)).await
    }

    async fn count_states(&self, selection: &Selection<'_>) -> Result<StateCounts> {
        if selection.is_by_id && selection.matches.is_none() {
            let columns = "count(*) AS total, count(nullif(i.is_closed, 0)) AS closed";
            let (total, closed): (u64, u64) =
                self.db.fetch_one(selection.select(columns, None)).await?;
            return Ok(StateCounts {
                open: total - closed,
                closed,
                is_lower_bound: false,
            });
        }
        let (open, closed) = tokio::try_join!(
            self.count(selection, State::Open),
            self.count(selection, State::Closed)
        )?;
        Ok(StateCounts {
            open: open.0,
            closed: closed.0,
            is_lower_bound: !(open.1 && closed.1),
        })
    }

    /// Returns the number of issues in a state, and whether it is exact.
    async fn count(&self, selection: &Selection<'_>, state: State) -> Result<(u64, bool)> {
        let Some(matches) = &selection.matches else {
            return Ok((
                self.db
                    .fetch_one(selection.select("count(*)", Some(state)))
                    .await?,
                true,
            ));
        };
        let (ids, is_complete) = self.scan(selection, matches, Some(state), 0).await?;
        Ok((ids.len() as u64, is_complete))
    }

    /// Reads a list in its order until more than `wanted` of its issues are among `matches`. Returns
    /// those, and whether the list has ended.
    async fn scan(
        &self,
        selection: &Selection<'_>,
        matches: &[i64],
        state: Option<State>,
        wanted: u64,
    ) -> Result<(Vec<IssueId>, bool)> {
        let (mut found, mut slice) = (
            Vec::new(),
            Slice {
                limit: SCANNED_ROWS,
                offset: 0,
            },
        );
        loop {
            let ids: Vec<IssueId> = self
                .db
                .fetch_all(selection.select_ids(state, slice, None))
                .await?;
            let is_complete = ids.len() < SCANNED_ROWS as usize;
            found.extend(
                ids.into_iter()
                    .filter(|id| matches.binary_search(&id.0).is_ok()),
            );
            if is_complete || found.len() as u64 > wanted {
                return Ok((found, is_complete));
            }
            slice.offset += u64::from(SCANNED_ROWS);
        }
    }

    async fn selection<'a>(
        &self,
        viewer: &Viewer,
        repository: Option<&Repository>,
        filter: &'a IssueFilter,
    ) -> Result<Selection<'a>> {
        let kinds = readable_kinds(viewer, repository, filter.kind)?;
        let (mut by_id, mut matches) = (id_conditions(filter), None);
        let mut conditions = column_conditions(filter);
        for condition in &filter.conditions {
            let clause = concat([sql!("AND"), condition.sql.clone()]);
            match condition.yields_ids {
                true => by_id.push(clause),
                false => conditions.push(clause),
            }
        }
        if by_id
            .iter()
            .chain(&conditions)
            .map(|it| it.params.len().max(1))
            .sum::<usize>()
            > FILTER_VALUES
        {
            let message = format!(
                "the filters name more than {FILTER_VALUES} labels, milestones and assignees"
            );
            return Err(TrackerError::invalid("labels", message));
        }
        if !filter.text.trim().is_empty() {
            match Box::pin(self.search(&filter.text, repository)).await? {
                ids if ids.len() <= LISTED_MATCHES => by_id.push(is_in(sql!("AND i.id"), ids)),
                ids => matches = Some(ids),
            }
        }
        let is_by_id = !by_id.is_empty();
        let is_by_labels = is_by_id && by_id.len() == filter.labels.len();
        let start = |is_by_id| from_readable(viewer, repository, &kinds, filter, is_by_id);
        let ordered_clauses = (is_by_labels && repository.is_some()).then(|| {
            let labels = filter.labels.iter().map(|group| has_label(group));
            let clauses = start(false).into_iter().chain(labels);
            concat(clauses.chain(conditions.iter().cloned()))
        });
        let clauses = concat(start(is_by_id).into_iter().chain(by_id).chain(conditions));
        Ok(Selection {
            filter,
            clauses,
            ordered_clauses,
            is_by_id,
            matches,
            is_one_repository: repository.is_some(),
        })
    }

    /// Returns for each name, in any case, the labels of a repository or of all that the viewer may read.
    #[boxed::future]
    pub async fn label_ids(
        &self,
        viewer: &Viewer,
        repository: Option<&Repository>,
        names: &[String],
    ) -> Result<Vec<Vec<LabelId>>> {
        let keys = filter_keys("labels", names)?;
        let readable = readable_owners(viewer, repository)?;
        let select = "SELECT l.name_key, l.id, CASE WHEN EXISTS (SELECT 1 FROM issue_labels x \
             WHERE x.label_id = l.id) THEN 1 ELSE 0 END AS is_used FROM labels l WHERE l.name_key";
        let of_organization = ") OR (l.is_organization = 1 \
             AND l.owner_id IN (SELECT o.owner_id FROM repositories o WHERE o.id IN";
        let query = concat([
            is_in(sql!(select), &keys),
            sql!("AND ((l.is_organization = 0 AND l.owner_id IN"),
            readable.clone(),
            sql!(of_organization),
            readable,
            sql!("))) ORDER BY is_used DESC, l.id LIMIT $1", SCANNED_ROWS),
        ]);
        let rows: Vec<(String, LabelId, bool)> = self.db.fetch_all(query).await?;
        // Many repositories have the same unused labels, which would only fill the filter.
        let named = |key: &String| {
            let rows = rows.iter().filter(|row| row.0 == *key).enumerate();
            let needed = rows.filter(|(index, row)| row.2 || *index == 0 || repository.is_some());
            needed.map(|(_, row)| row.1).collect()
        };
        Ok(keys.iter().map(named).collect())
    }

    /// Returns the milestones with these titles, in any case, or else with these ids.
    #[boxed::future]
    pub async fn milestone_ids(
        &self,
        viewer: &Viewer,
        repository: Option<&Repository>,
        titles: &[String],
    ) -> Result<Vec<MilestoneId>> {
        let keys = filter_keys("milestones", titles)?;
        let query = concat([
            is_in(
                sql!("SELECT title_key, id FROM milestones WHERE title_key"),
                &keys,
            ),
            sql!("AND repository_id IN"),
            readable_owners(viewer, repository)?,
            sql!("ORDER BY id LIMIT $1", FILTER_VALUES + 1),
        ]);
        let rows: Vec<(String, MilestoneId)> = self.db.fetch_all(query).await?;
        let unknown = keys
            .iter()
            .filter(|key| rows.iter().all(|row| row.0 != **key));
        let ids = unknown.filter_map(|key| key.parse().ok().map(MilestoneId));
        Ok(rows.iter().map(|row| row.1).chain(ids).collect())
    }
}

/// Returns `FROM`, and the conditions on the kinds and the repositories.
fn from_readable(
    viewer: &Viewer,
    repository: Option<&Repository>,
    kinds: &[Kind],
    filter: &IssueFilter,
    is_by_id: bool,
) -> Vec<Statement> {
    let column = match is_by_id {
        true => "i.repository_id + 0",
        false => "i.repository_id",
    };
    let mut clauses = vec![is_in(
        sql!("FROM issues i WHERE i.is_pull"),
        kinds.iter().map(|it| *it == Kind::Pull),
    )];
    if let Some(repository) = repository {
        clauses.push(sql!(format!("AND {column} = $1"), repository.key));
        return clauses;
    }
    // One person has few issues, so looking up their repositories costs less than listing all that are readable.
    let is_personal = filter.author.is_some() || matches!(filter.assignee, Match::AnyOf(_));
    clauses.extend(match is_personal {
        true => [
            sql!("AND 0 <>"),
            repositories(viewer, kinds, filter, "AND r.id = i.repository_id"),
        ],
        false => [
            sql!(format!("AND {column} IN")),
            repositories(viewer, kinds, filter, ""),
        ],
    });
    // A repository may be readable for one kind only.
    for kind in kinds.iter().filter(|_| kinds.len() > 1) {
        let start = sql!(
            "AND (i.is_pull <> $1 OR i.repository_id + 0 IN",
            *kind == Kind::Pull
        );
        clauses.extend([start, repositories(viewer, &[*kind], filter, ""), sql!(")")]);
    }
    clauses
}

/// Returns the condition that an issue has one of these labels, for testing one issue at a time.
fn has_label(labels: &[LabelId]) -> Statement {
    let start = "AND EXISTS (SELECT 1 FROM issue_labels x WHERE x.issue_id = i.id AND x.label_id";
    concat([is_one_of(sql!(start), labels), sql!(")")])
}

fn filter_keys(field: &'static str, names: &[String]) -> Result<Vec<String>> {
    if names.len() > FILTER_VALUES {
        return Err(TrackerError::invalid(
            field,
            format!("a filter names at most {FILTER_VALUES} {field}"),
        ));
    }
    Ok(names.iter().map(|name| name_key(name)).collect())
}

/// Returns a parenthesised list with the id of the repository, or the ids of all readable ones.
fn readable_owners(viewer: &Viewer, repository: Option<&Repository>) -> Result<Statement> {
    let kinds = readable_kinds(viewer, repository, None)?;
    Ok(match repository {
        Some(repository) => sql!("($1)", repository.key),
        None => repositories(viewer, &kinds, &IssueFilter::default(), ""),
    })
}

/// Returns the kinds to list, or an error if the viewer may read none of the wanted ones.
fn readable_kinds(
    viewer: &Viewer,
    repository: Option<&Repository>,
    wanted: Option<Kind>,
) -> Result<Vec<Kind>> {
    let is_readable = |kind: &Kind| match repository {
        Some(repository) => authorize(viewer, repository, *kind, Action::Read).is_ok(),
        None => has_scope(viewer, kind.unit(), Level::Read),
    };
    let kinds = Kind::ALL
        .into_iter()
        .filter(|kind| wanted.is_none_or(|it| it == *kind));
    let kinds: Vec<Kind> = kinds.filter(is_readable).collect();
    match (repository, wanted) {
        _ if !kinds.is_empty() => return Ok(kinds),
        (Some(repository), Some(kind)) => authorize(viewer, repository, kind, Action::Read)?,
        (Some(repository), None) => authorize_any(viewer, repository, Action::Read)?,
        (None, _) => require(authorize_browsing(viewer, Category::Issue))?,
    }
    Err(TrackerError::NotFound)
}

/// Returns a parenthesised query for the repositories in which the viewer may read any of the kinds.
fn repositories(viewer: &Viewer, kinds: &[Kind], filter: &IssueFilter, rest: &str) -> Statement {
    const OF_TEAM: &str = "AND (r.owner_id IN (SELECT organization_id FROM teams WHERE id = $1 \
         AND all_repositories = 1) OR r.id IN (SELECT repository_id FROM team_repositories WHERE team_id = $1))";
    let mut parts = vec![sql!("("), select_repositories(viewer), sql!("(1 = 0")];
    parts.extend(
        kinds
            .iter()
            .flat_map(|kind| [sql!("OR"), readable_unit(viewer, kind.unit())]),
    );
    parts.push(sql!(")"));
    parts.extend(filter.owner.map(|owner| sql!("AND r.owner_id = $1", owner)));
    parts.extend(filter.team.map(|team| sql!(OF_TEAM, team)));
    parts.push(sql!(format!("{rest})")));
    concat(parts)
}
