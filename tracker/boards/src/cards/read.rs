//! Reading cards. Those that the viewer may not read are dropped before anything else is loaded.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use domain::{AccountId, Action, Repository, RepositoryKey};
use platform_db::{Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;
use tracker_core::query::{concat, fetch_in};
use tracker_core::{
    CloseReason, IssueId, Kind, Label, LabelId, MilestoneId, Tracker, TrackerError, authorize,
    readable_condition,
};
use tracker_ui::IssueState;

use super::{Card, CardId, Cards, Readable, Related};
use crate::Result;
use crate::board::{Board, from_json};
use crate::day::Day;
use crate::filter::{Filter, Sort};
use crate::layout::{PartId, Values};
use crate::limits::{CARDS_PER_QUERY, IDS_PER_QUERY, SUGGESTIONS};
use crate::owner::{BoardOwner, Scope};

/// The columns of a [`Row`] that come from the issue `i`. Labels and assignees are lists in one
/// column each, because a query returns fewer rows than a board can have of them.
const ISSUE_COLUMNS: &str = "i.id AS issue, i.repository_id, i.number, i.title, i.is_pull, i.is_closed, \
     i.is_draft, i.merged, i.close_reason, i.created, i.due, i.milestone_id, \
     CASE WHEN i.label_count > 0 THEN (SELECT string_agg(CAST(x.label_id AS TEXT), ' ') \
     FROM issue_labels x WHERE x.issue_id = i.id) END AS labels, \
     CASE WHEN i.assignee_count > 0 THEN (SELECT string_agg(CAST(a.account_id AS TEXT), ' ') \
     FROM issue_assignees a WHERE a.issue_id = i.id) END AS assignees";

#[derive(Deserialize)]
struct Row {
    id: CardId,
    column_id: PartId,
    sort_order: i64,
    #[serde(deserialize_with = "from_json")]
    field_values: Values,
    issue: IssueId,
    repository_id: RepositoryKey,
    number: u64,
    title: String,
    is_pull: bool,
    is_closed: bool,
    is_draft: bool,
    merged: Option<Timestamp>,
    close_reason: Option<CloseReason>,
    created: Timestamp,
    due: Option<Timestamp>,
    milestone_id: Option<MilestoneId>,
    labels: Option<String>,
    assignees: Option<String>,
}

fn ids<T>(list: Option<String>, id: fn(i64) -> T) -> Vec<T> {
    let Some(list) = list else {
        return Vec::new();
    };
    let numbers = list.split(' ').filter_map(|word| word.parse().ok());
    numbers.map(id).collect()
}

impl Row {
    fn into_card(self, readable: &Readable) -> Option<Card> {
        Some(Card {
            repository: Arc::clone(readable.get(&(self.repository_id, self.is_pull))?),
            id: self.id,
            column: self.column_id,
            sort_order: self.sort_order,
            values: self.field_values,
            issue: self.issue,
            number: self.number,
            title: self.title,
            state: IssueState {
                is_pull: self.is_pull,
                is_closed: self.is_closed,
                is_draft: self.is_draft,
                is_merged: self.merged.is_some(),
                close_reason: self.close_reason,
            },
            created: self.created,
            due: self.due,
            milestone: self.milestone_id,
            labels: ids(self.labels, LabelId),
            assignees: ids(self.assignees, AccountId),
        })
    }
}

/// Starts a query for a board's cards `c`.
fn select_cards(board: &Board) -> Statement {
    let select = format!(
        "SELECT c.id, c.column_id, c.sort_order, c.field_values, {ISSUE_COLUMNS} \
         FROM board_cards c JOIN issues i ON i.id = c.issue_id WHERE c.board_id = $1"
    );
    sql!(select, board.id)
}

/// Starts a query for issues `i` as cards that are on no board.
fn select_issues() -> Statement {
    sql!(format!(
        "SELECT 0 AS id, 0 AS column_id, 0 AS sort_order, '{{}}' AS field_values, {ISSUE_COLUMNS} \
         FROM issues i WHERE"
    ))
}

fn distinct<T: Eq + std::hash::Hash>(values: impl Iterator<Item = T>) -> Vec<T> {
    HashSet::<T>::from_iter(values).into_iter().collect()
}

/// Turns the readable rows into cards. Their repositories have one owner.
async fn complete(tracker: &Tracker, rows: Vec<Row>, readable: &Readable) -> Result<Cards> {
    let items = Vec::from_iter(rows.into_iter().filter_map(|row| row.into_card(readable)));
    let Some(owner) = items.first().map(|card| card.repository.owner.id) else {
        return Ok(Cards::default());
    };
    let labels = distinct(items.iter().flat_map(|card| &card.labels).copied());
    let assignees = distinct(items.iter().flat_map(|card| &card.assignees).copied());
    let milestones = distinct(items.iter().filter_map(|card| card.milestone));
    // Labels of a former organisation are not shown until they have been replaced.
    let select_labels = format!(
        "SELECT id, is_organization, name, color, description, is_exclusive, is_archived \
         FROM labels WHERE (is_organization = 0 OR owner_id + 0 = {owner}) AND id"
    );
    let (db, select_milestones) = (
        &tracker.db,
        "SELECT id, title, due FROM milestones WHERE id",
    );
    let (labels, milestones, accounts): (Vec<Label>, Vec<(MilestoneId, _, _)>, _) =
        Box::pin(async {
            tokio::try_join!(
                fetch_in(db, [&select_labels, ""], &labels, IDS_PER_QUERY),
                fetch_in(db, [select_milestones, ""], &milestones, IDS_PER_QUERY),
                tracker.accounts(assignees.clone()),
            )
        })
        .await?;
    let milestones = milestones.into_iter();
    let related = Related {
        labels: labels.into_iter().map(|it| (it.id, it)).collect(),
        accounts: assignees
            .iter()
            .map(|id| (*id, accounts.get(*id)))
            .collect(),
        milestones: milestones
            .map(|(id, title, due)| (id, (title, due)))
            .collect(),
    };
    Ok(Cards { items, related })
}

/// Loads an issue as a card that is on no board, without checking permission.
pub(crate) async fn for_rules(
    tracker: &Tracker,
    repository: Repository,
    issue: IssueId,
) -> Result<Cards> {
    let query = concat([select_issues(), sql!("i.id = $1", issue)]);
    let repository = Arc::new(repository);
    let readable = [false, true].map(|it| ((repository.key, it), Arc::clone(&repository)));
    complete(
        tracker,
        tracker.db.fetch_all(query).await?,
        &readable.into(),
    )
    .await
}

impl Scope {
    /// Keeps the rows that the viewer may read, and whose repository still belongs to the owner.
    async fn readable(&self, rows: Vec<Row>) -> Result<Cards> {
        let repositories = match &self.owner {
            BoardOwner::Repository(it) => HashMap::from([(it.key, Arc::clone(it))]),
            BoardOwner::Organization(..) => {
                let keys = distinct(rows.iter().map(|row| row.repository_id));
                self.tracker
                    .visible_repositories(&self.viewer, &keys)
                    .await?
            }
        };
        let mut readable = Readable::new();
        for repository in repositories.values().filter(|it| self.covers(it)) {
            for kind in Kind::ALL {
                if authorize(&self.viewer, repository, kind, Action::Read).is_ok() {
                    readable.insert((repository.key, kind == Kind::Pull), Arc::clone(repository));
                }
            }
        }
        complete(&self.tracker, rows, &readable).await
    }

    /// Lists the cards that match a filter. Without an order, they are by column and place.
    pub(crate) async fn cards(&self, board: &Board, filter: &str, sort: &str) -> Result<Cards> {
        let (db, layout) = (&self.tracker.db, &board.layout);
        let filter = Filter::parse(filter, layout, Day::of(db.now()));
        let filter = filter.map_err(|cause| TrackerError::invalid("q", cause))?;
        let sort = Sort::parse(sort, layout).map_err(|it| TrackerError::invalid("sort", it))?;
        let mut rows: Vec<Row> = Vec::new();
        loop {
            let after = rows.last().map_or(CardId(0), |row| row.id);
            let rest = sql!(
                "AND c.id > $1 ORDER BY c.id LIMIT $2",
                after,
                CARDS_PER_QUERY
            );
            let page: Vec<Row> = db.fetch_all(concat([select_cards(board), rest])).await?;
            let is_last = page.len() < CARDS_PER_QUERY;
            rows.extend(page);
            if is_last {
                break;
            }
        }
        let Cards { mut items, related } = self.readable(rows).await?;
        let viewer = self.viewer.user().map(|user| user.name.as_str());
        items.retain(|card| filter.matches(card, &related, viewer));
        let column = |card: &Card| layout.columns.iter().position(|it| it.id == card.column);
        items.sort_by_cached_key(|card| (column(card), card.sort_order));
        if let Some(sort) = sort {
            sort.apply(&mut items, &related);
        }
        Ok(Cards { items, related })
    }

    /// Finds a card by its id.
    pub(crate) async fn card(&self, board: &Board, id: CardId) -> Result<(Card, Related)> {
        let query = concat([select_cards(board), sql!("AND c.id = $1", id)]);
        let mut cards = self
            .readable(self.tracker.db.fetch_all(query).await?)
            .await?;
        let card = cards.items.pop().ok_or(TrackerError::NotFound)?;
        Ok((card, cards.related))
    }

    /// Lists the newest open issues and pull requests that are not on a board.
    pub(crate) async fn suggestions(&self, board: &Board) -> Result<Cards> {
        let repositories = match self.is_organization() {
            true => "i.repository_id IN (SELECT o.id FROM repositories o WHERE o.owner_id = $1)",
            false => "i.repository_id = $1",
        };
        let query = concat([
            select_issues(),
            sql!(repositories, self.owner_id()),
            sql!(
                "AND i.is_pull IN (0, 1) AND i.is_closed = 0 AND NOT EXISTS (SELECT 1 \
                 FROM board_cards c WHERE c.issue_id = i.id AND c.board_id = $1) AND",
                board.id
            ),
            readable_condition(&self.viewer),
            sql!(
                "ORDER BY i.created DESC, i.number DESC LIMIT $1",
                SUGGESTIONS
            ),
        ]);
        self.readable(self.tracker.db.fetch_all(query).await?).await
    }
}
