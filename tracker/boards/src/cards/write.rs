//! Adding, moving, editing and removing cards.

use std::collections::HashSet;

use domain::{Action, Repository};
use platform_db::{Batch, Db, Guard, Statement, sql};
use runtime::Timestamp;
use serde_json::{Value, json};
use tracker_core::query::{concat, has_room, is_in};
use tracker_core::{Issue, IssueId, TrackerError};

use super::{Card, CardId};
use crate::Result;
use crate::board::{Board, BoardId, reload, to_json};
use crate::day::Day;
use crate::layout::{Layout, PartId, Values, find};
use crate::limits::{ATTEMPTS, CARDS, VALUES_BYTES};
use crate::live::touch_card;
use crate::owner::{BoardOwner, Scope};

/// A place in a column. If the neighbour has left the column, the card goes to the bottom.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Place {
    Top,
    Bottom,
    Before(CardId),
    After(CardId),
}

/// A change of a card. Fields that it omits keep concurrent changes.
#[derive(Debug, Default)]
pub(crate) struct CardEdit {
    /// The id or name of the column.
    pub(crate) column: Option<String>,
    pub(crate) place: Option<Place>,
    /// The id or name of a field, with its new value. An empty value clears it.
    pub(crate) values: Vec<(String, String)>,
}

impl CardEdit {
    fn column(&self, layout: &Layout) -> Result<Option<PartId>> {
        let found = self.column.as_ref().map(|text| find(&layout.columns, text));
        let found = found.transpose();
        let found = found.map_err(|cause| TrackerError::invalid("column", cause))?;
        Ok(found.map(|column| column.id))
    }

    /// Returns the card's values after the edit, as they are stored.
    fn values(&self, layout: &Layout, mut values: Values, today: Day) -> Result<String> {
        let invalid = |cause| TrackerError::invalid("values", cause);
        for (name, text) in &self.values {
            let field = find(&layout.fields, name).map_err(invalid)?;
            values.insert(field.id, field.parse(text, today).map_err(invalid)?);
        }
        encode_values(layout, &values)
    }
}

/// Encodes the values that are not empty, and whose field and option exist.
pub(crate) fn encode_values(layout: &Layout, values: &Values) -> Result<String> {
    let fields = layout.fields.iter();
    let kept = fields.filter_map(|field| Some((field.id, field.stored(values)?.to_owned())));
    let json = to_json(&Values::from_iter(kept.filter(|it| !it.1.is_empty())))?;
    if json.len() > VALUES_BYTES {
        let message = format!("the values of a card take at most {VALUES_BYTES} bytes together");
        return Err(TrackerError::invalid("values", message));
    }
    Ok(json)
}

/// Returns a guard that the board's layout is the one that was read.
fn is_unchanged(board: &Board) -> Statement {
    let select = "SELECT id FROM project_boards WHERE id = $1 AND version = $2";
    sql!(select, board.id, board.version).guarded(Guard::Rows(1))
}

/// Returns the statements that move a card. They find the place within their batch, so moves at the
/// same time all take effect. A guard fails if the card is gone or the layout has changed.
pub(crate) fn place(board: &Board, card: CardId, column: PartId, place: Place) -> Vec<Statement> {
    const OTHERS: &str =
        "FROM board_cards o WHERE o.board_id = $1 AND o.id <> $2 AND o.column_id = $3";
    let bottom = format!("(SELECT coalesce(max(o.sort_order), 0) + 1 {OTHERS})");
    let beside = |offset: u8, CardId(other)| {
        format!("coalesce((SELECT o.sort_order + {offset} {OTHERS} AND o.id = {other}), {bottom})")
    };
    let order = match place {
        Place::Top => "1".to_owned(),
        Place::Bottom => bottom.clone(),
        Place::Before(other) => beside(0, other),
        Place::After(other) => beside(1, other),
    };
    let update = format!(
        "UPDATE board_cards SET column_id = $3, sort_order = {order} WHERE board_id = $1 AND id = $2"
    );
    let make_room = "UPDATE board_cards SET sort_order = sort_order + 1 \
         WHERE board_id = $1 AND id <> $2 AND column_id = $3 AND sort_order >= \
         (SELECT c.sort_order FROM board_cards c WHERE c.board_id = $1 AND c.id = $2)";
    let mut statements = vec![
        is_unchanged(board),
        sql!(update, board.id, card, column).guarded(Guard::Rows(1)),
    ];
    statements.extend((place != Place::Bottom).then(|| sql!(make_room, board.id, card, column)));
    statements
}

/// Starts a batch with the insertion of a card, which [`place`] must follow. The first guard fails
/// if the board is full, and the second if the issue is gone or already on the board.
pub(crate) fn insert(board: BoardId, card: CardId, issue: IssueId, values: &str) -> Batch {
    let insert = "INSERT INTO board_cards (board_id, id, issue_id, repository_id, column_id, sort_order, \
         moved, last_event, field_values) SELECT $1, $2, i.id, i.repository_id, 0, 0, 0, \
         (SELECT coalesce(max(t.sequence), 0) FROM issue_timeline t WHERE t.issue_id = $3), $4 \
         FROM issues i WHERE i.id = $3 ON CONFLICT (issue_id, board_id) DO NOTHING";
    Batch::from(vec![
        has_room(sql!("board_cards WHERE board_id = $1", board), CARDS),
        sql!(insert, board, card, issue, values).guarded(Guard::Rows(1)),
    ])
}

/// Records a move by hand, which rules for earlier changes do not undo.
fn mark_moved(board: BoardId, card: CardId, now: Timestamp) -> Statement {
    let update = "UPDATE board_cards SET moved = $3 WHERE board_id = $1 AND id = $2";
    sql!(update, board, card, now)
}

fn board_is_full() -> TrackerError {
    let message = format!("a board holds at most {CARDS} cards: remove some first");
    TrackerError::invalid("issue", message)
}

async fn card_of(db: &Db, board: BoardId, issue: IssueId) -> Result<Option<CardId>> {
    let select = "SELECT id FROM board_cards WHERE issue_id = $1 AND board_id = $2";
    Ok(db.fetch_optional(sql!(select, issue, board)).await?)
}

impl Scope {
    /// Finds the issue that a user named as `12`, `#12`, `name#12`, `owner/name#12` or by its URL.
    pub(crate) async fn find_issue(&self, text: &str, base: &str) -> Result<(Repository, Issue)> {
        let text = text.trim();
        let (name, number) = match text.strip_prefix(base).and_then(|it| it.strip_prefix('/')) {
            Some(path) => {
                let parts = path.split_once("/issues/").or(path.split_once("/pulls/"));
                let (name, rest) = parts.unwrap_or_default();
                (name, rest.split(['/', '?', '#']).next().unwrap_or_default())
            }
            None => text.split_once('#').unwrap_or(("", text)),
        };
        let (owner, name, form) = match &self.owner {
            BoardOwner::Repository(own) if name.is_empty() => (&own.owner.name, &*own.name, "#12"),
            BoardOwner::Repository(own) => (&own.owner.name, name, "#12"),
            BoardOwner::Organization(namespace, _) => {
                (&namespace.owner.name, name, "repository#12")
            }
        };
        let (owner, name) = name.split_once('/').unwrap_or((owner, name));
        let repositories = &self.tracker.state.forge.repositories;
        let found = repositories.find_as(&self.viewer, owner, name).await?;
        if let (Some(repository), Ok(number)) = (found.filter(|it| self.covers(it)), number.parse())
        {
            match self.tracker.issue(&self.viewer, &repository, number).await {
                Err(TrackerError::NotFound) => {}
                issue => return Ok((repository, issue?)),
            }
        }
        let message = format!(
            "\"{text:.100}\" is no issue or pull request of {}: write it like {form}",
            self.name()
        );
        Err(TrackerError::invalid("issue", message))
    }

    /// Adds an issue, by default to the bottom of the first column. Returns its card, and whether
    /// that is new. An existing card is left as it is.
    pub(crate) async fn add_card(
        &self,
        board: &Board,
        (repository, issue): (&Repository, &Issue),
        edit: &CardEdit,
    ) -> Result<(CardId, bool)> {
        self.require(Action::Write)?;
        issue.authorize(&self.viewer, repository, Action::Read)?;
        if !self.covers(repository) {
            return Err(TrackerError::NotFound);
        }
        let (db, mut board) = (&self.tracker.db, board.clone());
        for _ in 0..ATTEMPTS {
            let (layout, id) = (&board.layout, CardId(db.new_id()));
            let column = edit.column(layout)?.unwrap_or(layout.first_column()?.id);
            let values = edit.values(layout, Values::new(), Day::of(db.now()))?;
            let mut batch = insert(board.id, id, issue.id, &values);
            batch.extend(place(
                &board,
                id,
                column,
                edit.place.unwrap_or(Place::Bottom),
            ));
            touch_card(db, &mut batch, board.id, issue.id);
            board.announce_card(
                db,
                &mut batch,
                "created",
                (id, repository.key, issue.number, issue.is_pull),
                Value::Null,
            )?;
            let Err(error) = db.execute(batch).await else {
                return Ok((id, true));
            };
            let guard = error.failed_guard().ok_or(error)?;
            if let Some(id) = card_of(db, board.id, issue.id).await? {
                return Ok((id, false));
            }
            match guard {
                0 if !self.remove_transferred(&board).await? => return Err(board_is_full()),
                1 => return Err(TrackerError::NotFound),
                _ => board = reload(db, board.id).await?,
            }
        }
        Err(TrackerError::Changed)
    }

    /// Checks that the viewer can add all these issues, so that a request for several is refused before it adds any.
    pub(crate) async fn require_room(
        &self,
        board: &Board,
        issues: &HashSet<IssueId>,
    ) -> Result<()> {
        self.require(Action::Write)?;
        let others = "SELECT count(*) FROM board_cards WHERE board_id = $1 AND NOT (issue_id";
        let others = concat([is_in(sql!(others, board.id), issues), sql!(")")]);
        while self.tracker.db.fetch_one::<usize>(others.clone()).await? + issues.len() > CARDS {
            if !self.remove_transferred(board).await? {
                return Err(board_is_full());
            }
        }
        Ok(())
    }

    /// Deletes the cards of repositories that have left the organisation, which nobody sees. Returns
    /// whether there were any.
    async fn remove_transferred(&self, board: &Board) -> Result<bool> {
        if !self.is_organization() {
            return Ok(false);
        }
        let delete = "DELETE FROM board_cards WHERE board_id = $1 AND EXISTS (SELECT 1 \
             FROM repositories r WHERE r.id = board_cards.repository_id AND r.owner_id <> $2)";
        let delete = sql!(delete, board.id, self.owner_id());
        Ok(self.tracker.db.execute(delete).await?.changed(0) > 0)
    }

    /// Moves a card and sets its values, all or nothing.
    pub(crate) async fn edit_card(
        &self,
        board: &Board,
        card: &Card,
        edit: &CardEdit,
    ) -> Result<()> {
        self.require(Action::Write)?;
        let (db, mut board) = (&self.tracker.db, board.clone());
        for _ in 0..ATTEMPTS {
            let mut batch = self.prepare_edit(&board, card.id, edit).await?;
            touch_card(db, &mut batch, board.id, card.issue);
            let fields = edit
                .values
                .iter()
                .filter_map(|it| find(&board.layout.fields, &it.0).ok())
                .map(|it| json!([it.id.to_string(), it.name]));
            let status = edit
                .column(&board.layout)?
                .filter(|it| *it != card.column)
                .map(|_| crate::events::status());
            for field in fields.chain(status) {
                board.announce_card(db, &mut batch, "edited", card.item(card.id), field)?;
            }
            match db.execute(batch).await {
                Err(error) if error.failed_guard().is_some() => {
                    board = reload(db, board.id).await?
                }
                result => return Ok(result.map(drop)?),
            }
        }
        Err(TrackerError::Changed)
    }

    async fn prepare_edit(&self, board: &Board, card: CardId, edit: &CardEdit) -> Result<Batch> {
        let (db, layout) = (&self.tracker.db, &board.layout);
        let this = sql!("WHERE board_id = $1 AND id = $2", board.id, card);
        let select = sql!("SELECT column_id, field_values FROM board_cards");
        let row = db.fetch_optional(concat([select, this.clone()])).await?;
        let (current, old): (PartId, String) = row.ok_or(TrackerError::NotFound)?;
        let (column, mut batch) = (edit.column(layout)?, Batch::from(is_unchanged(board)));
        if column.is_none() && edit.place.is_some() {
            // A change of order must not take back somebody's move to another column.
            let select = sql!("SELECT id FROM board_cards");
            let stays = concat([select, this.clone(), sql!("AND column_id = $1", current)]);
            batch.push(stays.guarded(Guard::Rows(1)));
        }
        let column = column.unwrap_or(current);
        if column != current || edit.place.is_some() {
            batch.extend(place(
                board,
                card,
                column,
                edit.place.unwrap_or(Place::Bottom),
            ));
            batch.push(mark_moved(board.id, card, db.now()));
        }
        if !edit.values.is_empty() {
            let values = serde_json::from_str(&old).unwrap_or_default();
            let new = edit.values(layout, values, Day::of(db.now()))?;
            let update = sql!("UPDATE board_cards SET field_values = $1", new);
            let update = concat([update, this, sql!("AND field_values = $1", old)]);
            batch.push(update.guarded(Guard::Rows(1)));
        }
        Ok(batch)
    }

    /// Takes an issue that the viewer may read off a board, with its values.
    pub(crate) async fn remove_card(&self, board: &Board, issue: IssueId) -> Result<()> {
        self.require(Action::Write)?;
        let delete = "DELETE FROM board_cards WHERE issue_id = $1 AND board_id = $2";
        let mut batch = Batch::from(sql!(delete, issue, board.id));
        touch_card(&self.tracker.db, &mut batch, board.id, issue);
        let select = "SELECT c.id, i.repository_id, i.number, i.is_pull FROM board_cards c JOIN issues i ON i.id = c.issue_id WHERE c.issue_id = $1 AND c.board_id = $2";
        if let Some(item) = self
            .tracker
            .db
            .fetch_optional(sql!(select, issue, board.id))
            .await?
        {
            board.announce_card(&self.tracker.db, &mut batch, "deleted", item, Value::Null)?;
        }
        self.tracker.db.execute(batch).await?;
        Ok(())
    }
}
