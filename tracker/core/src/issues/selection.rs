//! The queries that count a list of issues and read a slice of it.

use domain::Slice;
use platform_db::{Statement, sql};

use crate::limits::SORTED_ROWS;
use crate::query::concat;
use crate::{IssueFilter, Match, Sort, State};

/// The issues of a list, in any state.
pub(super) struct Selection<'a> {
    pub(super) filter: &'a IssueFilter,
    /// `FROM` and `WHERE`.
    pub(super) clauses: Statement,
    /// The same for a list with labels, read in its own order and not by the labels' index.
    pub(super) ordered_clauses: Option<Statement>,
    /// Whether the rows are found by their ids, and so in both states at once.
    pub(super) is_by_id: bool,
    /// The sorted matches of a search that has too many for SQL.
    pub(super) matches: Option<Vec<i64>>,
    pub(super) is_one_repository: bool,
}

impl Selection<'_> {
    pub(super) fn select(&self, columns: &str, state: Option<State>) -> Statement {
        select(columns, &self.clauses, state)
    }

    /// Returns whether the best way to read the list depends on its length.
    pub(super) fn needs_total(&self) -> bool {
        let filter = self.filter;
        self.ordered_clauses.is_some() || filter.author.is_some() || filter.milestone != Match::All
    }

    /// Returns a query for a slice of the ids. If `total` is small, the rows are found by the index
    /// of a filter and then sorted. If it is large, they are read in order until the slice is full.
    pub(super) fn select_ids(
        &self,
        state: Option<State>,
        slice: Slice,
        total: Option<u64>,
    ) -> Statement {
        let total = total.filter(|_| self.needs_total());
        let is_sparse = total.is_some_and(|total| total <= SORTED_ROWS);
        let clauses = match &self.ordered_clauses {
            Some(ordered) if total > Some(SORTED_ROWS) => ordered,
            _ => &self.clauses,
        };
        let expression;
        let (column, direction) = match self.filter.sort {
            Sort::Newest if self.is_one_repository => ("i.number", "DESC"),
            Sort::Oldest if self.is_one_repository => ("i.number", "ASC"),
            Sort::Newest => ("i.created", "DESC"),
            Sort::Oldest => ("i.created", "ASC"),
            Sort::RecentlyUpdated => ("i.updated", "DESC"),
            Sort::LeastRecentlyUpdated => ("i.updated", "ASC"),
            Sort::RecentlyClosed => ("i.closed", "DESC"),
            Sort::MostComments => ("i.comment_count", "DESC"),
            Sort::LeastComments => ("i.comment_count", "ASC"),
            Sort::MostVotes => ("i.votes", "DESC"),
            Sort::NearestDue => ("coalesce(i.due, 9007199254740991)", "ASC"),
            Sort::FarthestDue => ("i.due", "DESC"),
            Sort::Priority => ("i.pin_order", "DESC"),
            Sort::By {
                measure,
                is_descending,
            } => {
                expression = measure.expression();
                (
                    expression.as_str(),
                    if is_descending { "DESC" } else { "ASC" },
                )
            }
        };
        let hint = if is_sparse { " + 0" } else { "" };
        let ties = match (column, self.is_one_repository) {
            ("i.number", _) => String::new(),
            (_, true) => format!(", i.number {direction}"),
            (_, false) => format!(", i.number {direction}, i.id {direction}"),
        };
        let order = format!("ORDER BY {column}{hint} {direction}{ties} LIMIT $1 OFFSET $2");
        concat([
            select("i.id", clauses, state),
            sql!(order, slice.limit, slice.offset),
        ])
    }
}

fn select(columns: &str, clauses: &Statement, state: Option<State>) -> Statement {
    let states = match state {
        Some(State::Open) => "AND i.is_closed = 0",
        Some(State::Closed) => "AND i.is_closed = 1",
        None => "AND i.is_closed IN (0, 1)",
    };
    concat([
        sql!(format!("SELECT {columns}")),
        clauses.clone(),
        sql!(states),
    ])
}
