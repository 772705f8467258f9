//! Running rules.
//!
//! Events arrive in any order and at least once, so an event only prompts a run. The run replays the
//! issue's timeline from where the card last stopped, and saves the card with its new position there.

use domain::{DbError, Unit};
use platform_db::{Batch, Db, Guard, sql};
use platform_jobs::{JobError, Progress};
use runtime::Timestamp;
use serde::Deserialize;
use tracker_core::query::concat;
use tracker_core::{Change, EntryId, IssueChanged, Tracker, TrackerError};

use crate::Result;
use crate::board::{self, Board, from_json};
use crate::cards::{self, Card, CardId, Place, Related, encode_values};
use crate::day::Day;
use crate::filter::Filter;
use crate::layout::{Layout, PartId, Rule, Trigger, by_id};
use crate::limits::{ATTEMPTS, REPLAYED_EVENTS};
use crate::live::{touch_card, touch_cards};
use crate::owner::boards_of;

fn trigger(change: &Change) -> Option<Trigger> {
    Some(match change {
        Change::Opened => Trigger::Opened,
        Change::Assigned { .. } => Trigger::Assigned,
        Change::ReviewRequested { .. } => Trigger::ReviewRequested,
        Change::Merged { .. } => Trigger::Merged,
        Change::Closed { .. } => Trigger::Closed,
        Change::Reopened => Trigger::Reopened,
        _ => return None,
    })
}

fn shows_on_card(change: &Change) -> bool {
    matches!(
        change,
        Change::TitleChanged { .. }
            | Change::LabelsChanged { .. }
            | Change::Assigned { .. }
            | Change::Unassigned { .. }
            | Change::MilestoneChanged { .. }
            | Change::DueChanged { .. }
            | Change::DraftChanged { .. }
            | Change::Closed { .. }
            | Change::Merged { .. }
            | Change::Reopened
    )
}

/// Returns whether [`on_change`] has anything to do for a change.
pub(crate) fn is_affected_by(event: &IssueChanged) -> bool {
    let change = &event.change;
    trigger(change).is_some() || shows_on_card(change) || matches!(change, Change::Deleted { .. })
}

/// Returns whether the issue has a card, or its repository or that one's owner has a board.
pub(crate) async fn has_board(tracker: Tracker, event: IssueChanged) -> Result<bool, JobError> {
    let select = "SELECT board_id FROM board_cards WHERE issue_id = $1 UNION ALL SELECT b.id FROM repositories r \
        CROSS JOIN project_boards b WHERE r.id = $2 AND b.owner_id IN (r.id, r.owner_id) LIMIT 1";
    let select = sql!(select, event.issue, event.repository);
    Ok(tracker.db.fetch_optional::<i64>(select).await?.is_some())
}

/// A timeline entry. The opening has none, and counts as the position 0.
#[derive(Deserialize)]
struct Entry {
    id: EntryId,
    sequence: i64,
    created: Timestamp,
    #[serde(deserialize_with = "from_json")]
    change: Change,
}

/// Returns the latest entries that can run rules, oldest first.
async fn history(db: &Db, event: &IssueChanged) -> Result<Vec<Entry>, DbError> {
    let triggers = Trigger::ALL.map(|it| format!("change LIKE '{{\"type\":\"{}\"%'", it.as_str()));
    let select = format!(
        "SELECT id, sequence, created, change FROM issue_timeline WHERE issue_id = $1 AND ({}) \
         ORDER BY sequence DESC LIMIT $2",
        triggers.join(" OR ")
    );
    let mut entries: Vec<Entry> = db
        .fetch_all(sql!(select, event.issue, REPLAYED_EVENTS))
        .await?;
    entries.reverse();
    Ok(entries)
}

pub(crate) async fn on_change(tracker: Tracker, event: IssueChanged) -> Result<Progress, JobError> {
    if let Change::Deleted { .. } = event.change {
        let delete = sql!("DELETE FROM board_cards WHERE issue_id = $1", event.issue);
        tracker.db.execute(delete).await?;
    } else if trigger(&event.change).is_some() {
        Box::pin(run_on_boards(&tracker, &event)).await?;
    }
    if shows_on_card(&event.change) {
        touch_cards(&tracker.db, event.issue).await?;
    }
    Ok(Progress::Done)
}

async fn run_on_boards(tracker: &Tracker, event: &IssueChanged) -> Result<()> {
    let (db, repositories) = (&tracker.db, &tracker.state.forge.repositories);
    let Some(repository) = repositories.by_key(event.repository).await? else {
        return Ok(());
    };
    let owners = [
        repository
            .has_unit(Unit::Projects)
            .then_some((repository.key.0, false)),
        repository
            .owner
            .is_organization
            .then_some((repository.owner.id.0, true)),
    ];
    let mut boards = Vec::new();
    for (owner, is_organization) in owners.into_iter().flatten() {
        let is_open = concat([
            boards_of(owner, is_organization),
            sql!("AND b.is_closed = 0"),
        ]);
        boards.extend(board::load(db, is_open).await?);
    }
    boards.retain(|board| !board.layout.rules.is_empty());
    if boards.is_empty() {
        return Ok(());
    }
    let mut history = history(db, event).await?;
    let issue = cards::for_rules(tracker, repository, event.issue).await?;
    let Some(card) = issue.items.first() else {
        return Ok(());
    };
    let opening = Entry {
        id: EntryId(0),
        sequence: 0,
        created: card.created,
        change: Change::Opened,
    };
    history.insert(0, opening);
    let delivered = history.iter().find(|entry| entry.id == event.entry);
    let run = Run {
        db,
        card,
        related: &issue.related,
        delivered: delivered.map_or(0, |entry| entry.sequence),
        history: &history,
    };
    for board in boards {
        match run.on_board(board).await {
            Err(TrackerError::NotFound) => {}
            result => result?,
        }
    }
    Ok(())
}

/// The row of an issue's card on one board.
#[derive(Deserialize)]
struct Stored {
    id: CardId,
    column_id: PartId,
    moved: Timestamp,
    last_event: i64,
    field_values: String,
}

/// The result of a replay.
struct Outcome {
    card: Card,
    /// Whether a rule asks for a card, because of the delivered change or a later one. An earlier
    /// change must not bring back a card that somebody removed.
    is_wanted: bool,
}

/// One issue, whose changes are replayed on each board.
struct Run<'a> {
    db: &'a Db,
    card: &'a Card,
    related: &'a Related,
    history: &'a [Entry],
    /// The position of the change that prompted the run.
    delivered: i64,
}

/// Sets a rule's field, unless no iteration is current or the card has no room for the value.
fn set_value(rule: &Rule, layout: &Layout, card: &mut Card, today: Day) {
    if let Some(field) = rule.field.and_then(|id| by_id(&layout.fields, id))
        && let Ok(value) = field.resolve(rule.value.clone(), today)
    {
        let mut values = card.values.clone();
        values.insert(field.id, value);
        values.retain(|_, value| !value.is_empty());
        if encode_values(layout, &values).is_ok() {
            card.values = values;
        }
    }
}

impl Run<'_> {
    fn replay(&self, layout: &Layout, stored: Option<&Stored>) -> Result<Outcome> {
        let (mut card, mut is_wanted) = (self.card.clone(), false);
        if let Some(stored) = stored {
            card.column = stored.column_id;
            card.values = serde_json::from_str(&stored.field_values).unwrap_or_default();
        }
        let is_new = |entry: &&Entry| stored.is_none_or(|it| entry.sequence > it.last_event);
        for entry in self.history.iter().filter(is_new) {
            let (event, today) = (trigger(&entry.change), Day::of(entry.created));
            let is_due = |rule: &&Rule| Some(rule.event) == event && rule.since <= entry.created;
            for rule in layout.rules.iter().filter(is_due) {
                let is_on_board = by_id(&layout.columns, card.column).is_some();
                let filter = Filter::parse(&rule.filter, layout, today);
                let is_match = filter.is_ok_and(|it| it.matches(&card, self.related, None));
                if !is_match || !(is_on_board || rule.add) {
                    continue;
                }
                is_wanted |= rule.add && entry.sequence >= self.delivered;
                if !is_on_board {
                    card.column = layout.first_column()?.id;
                }
                if stored.is_none_or(|it| it.moved <= entry.created) {
                    card.column = rule.column.unwrap_or(card.column);
                }
                set_value(rule, layout, &mut card, today);
            }
        }
        Ok(Outcome { card, is_wanted })
    }

    /// Returns the batch that saves a card. Its guards fail if anybody has changed the card meanwhile.
    fn save(&self, board: &Board, stored: Option<&Stored>, card: &Card) -> Result<Batch> {
        let values = encode_values(&board.layout, &card.values)?;
        let (id, mut batch) = match stored {
            Some(old) => {
                let select = "SELECT id FROM board_cards WHERE board_id = $1 AND id = $2 \
                     AND column_id = $3 AND moved = $4 AND last_event = $5 AND field_values = $6";
                let is_same = sql!(
                    select,
                    board.id,
                    old.id,
                    old.column_id,
                    old.moved,
                    old.last_event,
                    old.field_values
                );
                (old.id, Batch::from(is_same.guarded(Guard::Rows(1))))
            }
            None => {
                let id = CardId(self.db.new_id());
                (id, cards::insert(board.id, id, card.issue, &values))
            }
        };
        if stored.is_none_or(|old| old.column_id != card.column) {
            let place = stored.map_or(Place::Bottom, |_| Place::Top);
            batch.extend(cards::place(board, id, card.column, place));
            let (action, field) = stored.map_or(("created", serde_json::Value::Null), |_| {
                ("edited", crate::events::status())
            });
            board.announce_card(self.db, &mut batch, action, card.item(id), field)?;
        }
        let update = "UPDATE board_cards SET last_event = $3, field_values = $4 WHERE board_id = $1 AND id = $2";
        batch.push(sql!(update, board.id, id, self.last_event(), values));
        Ok(batch)
    }

    fn last_event(&self) -> i64 {
        self.history.last().map_or(0, |entry| entry.sequence)
    }

    async fn on_board(&self, mut board: Board) -> Result<()> {
        let select = "SELECT id, column_id, moved, last_event, field_values FROM board_cards \
             WHERE issue_id = $1 AND board_id = $2";
        for _ in 0..ATTEMPTS {
            let query = sql!(select, self.card.issue, board.id);
            let stored: Option<Stored> = self.db.fetch_optional(query).await?;
            let outcome = self.replay(&board.layout, stored.as_ref())?;
            let is_behind = |stored: &Stored| stored.last_event < self.last_event();
            if !stored.as_ref().map_or(outcome.is_wanted, is_behind) {
                return Ok(());
            }
            let mut batch = self.save(&board, stored.as_ref(), &outcome.card)?;
            touch_card(self.db, &mut batch, board.id, self.card.issue);
            let Err(error) = self.db.execute(batch).await else {
                return Ok(());
            };
            // A full board shows as the fault of its rules.
            if error.failed_guard().ok_or(error)? == 0 && stored.is_none() {
                return Ok(());
            }
            board = board::reload(self.db, board.id).await?;
        }
        Err(TrackerError::Changed)
    }
}
