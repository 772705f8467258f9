//! Reading, creating, editing and deleting boards.

use domain::audit::Event;
use domain::{Action, DbError, Page, Slice};
use platform_db::{Batch, Db, Guard, SqlBuilder, Statement, ToValue, id_type, sql, text_enum};
use runtime::Timestamp;
use serde::Deserialize;
use tracker_core::query::{concat, fetch_in, has_room};
use tracker_core::{State, Topic, TrackerError, validate_line, validate_required};
use utoipa::ToSchema;

use crate::Result;
use crate::day::Day;
use crate::layout::{Color, Column, Editor, Input, Layout, PartId, TEMPLATES, by_id, template};
use crate::limits::{
    ATTEMPTS, BOARDS, CARDS, DESCRIPTION_CHARS, IDS_PER_QUERY, LAYOUT_BYTES, NAME_CHARS,
};
use crate::owner::{BoardOwner, Scope, boards_of, numbers};

id_type! {
    /// The id of a board.
    pub(crate) struct BoardId;
}

text_enum! {
    /// Who reads an organisation's board: those with access to its projects, or all who see it.
    #[derive(ToSchema)]
    #[schema(as = ProjectVisibility)]
    pub(crate) enum Visibility {
        Private = "private",
        Public = "public",
    }
}

/// A board without its cards.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Board {
    pub(crate) id: BoardId,
    pub(crate) owner_id: i64,
    pub(crate) is_organization: bool,
    pub(crate) number: u64,
    pub(crate) name: String,
    pub(crate) description: String,
    pub(crate) is_public: bool,
    pub(crate) is_closed: bool,
    pub(crate) created: Timestamp,
    /// Changes of cards do not count, because some readers must not learn of them.
    pub(crate) updated: Timestamp,
    /// Grows with each edit, and guards the next one.
    pub(crate) version: u64,
    /// Includes cards that the viewer may not read.
    card_count: usize,
    #[serde(deserialize_with = "from_json")]
    pub(crate) layout: Layout,
}

/// Decodes a column that holds JSON.
pub(crate) fn from_json<'de, D: serde::Deserializer<'de>, T: serde::de::DeserializeOwned>(
    deserializer: D,
) -> Result<T, D::Error> {
    serde_json::from_str(&String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
}

pub(crate) fn to_json(value: &impl serde::Serialize) -> Result<String, DbError> {
    serde_json::to_string(value).map_err(|error| DbError::Encode(error.to_string()))
}

/// The input for a board. `None` keeps a value; a new board needs a name.
#[derive(Debug, Default)]
pub(crate) struct BoardEdit {
    pub(crate) name: Option<String>,
    pub(crate) description: Option<String>,
    pub(crate) visibility: Option<Visibility>,
    pub(crate) state: Option<State>,
}

const SELECT: &str = "SELECT b.id, b.owner_id, b.is_organization, b.number, b.name, b.description, b.is_public, b.is_closed, \
     b.created, b.updated, b.version, b.layout, \
     (SELECT count(*) FROM board_cards c WHERE c.board_id = b.id) AS card_count FROM project_boards b WHERE";

/// Loads the boards `b` that meet a condition, without checking permission.
pub(crate) async fn load(db: &Db, condition: Statement) -> Result<Vec<Board>, DbError> {
    let mut boards = db.fetch_all(concat([sql!(SELECT), condition])).await?;
    add_columns(db, &mut boards).await?;
    Ok(boards)
}

async fn add_columns(db: &Db, boards: &mut Vec<Board>) -> Result<(), DbError> {
    let ids: Vec<BoardId> = boards.iter().map(|board| board.id).collect();
    let select = "SELECT board_id, id, name, color FROM board_columns WHERE board_id";
    let rows: Vec<(BoardId, PartId, String, Color)> =
        fetch_in(db, [select, "ORDER BY sort_order"], &ids, IDS_PER_QUERY).await?;
    for (board_id, id, name, color) in rows {
        if let Some(board) = boards.iter_mut().find(|board| board.id == board_id) {
            board.layout.columns.push(Column { id, name, color });
        }
    }
    // A board without columns was deleted between the two queries.
    boards.retain(|board| !board.layout.columns.is_empty());
    for board in boards {
        board.find_faults(Day::of(db.now()));
    }
    Ok(())
}

pub(crate) async fn reload(db: &Db, id: BoardId) -> Result<Board> {
    let mut found = load(db, sql!("b.id = $1 AND b.is_deleted + 0 = 0", id)).await?;
    found.pop().ok_or(TrackerError::NotFound)
}

/// Changes a board without checking permission. If another edit overtakes it, `change` runs again.
async fn update<T>(
    db: &Db,
    board: &Board,
    change: impl Fn(&mut Board) -> Result<T>,
) -> Result<(Board, T)> {
    let mut old = board.clone();
    for _ in 0..ATTEMPTS {
        let mut board = old.clone();
        let output = change(&mut board)?;
        let update = sql!(
            "UPDATE project_boards SET name = $1, description = $2, is_public = $3, is_closed = $4, \
             updated = $5, layout = $6, version = version + 1 WHERE id = $7 AND version = $8",
            board.name,
            board.description,
            board.is_public,
            board.is_closed,
            board.updated,
            board.checked_layout()?,
            board.id,
            board.version
        );
        let mut batch = Batch::from(update.guarded(Guard::Rows(1)));
        batch.extend(board.write_columns());
        let first = board.layout.first_column()?.id;
        for column in &old.layout.columns {
            if by_id(&board.layout.columns, column.id).is_none() {
                batch.push(merge_columns(board.id, column.id, first));
            }
        }
        let action = match (old.is_closed, board.is_closed) {
            (false, true) => "closed",
            (true, false) => "reopened",
            _ => "edited",
        };
        board.announce(db, &mut batch, action, &old)?;
        Topic::Board(board.id.0).touch(db, &mut batch);
        match db.execute(batch).await {
            Ok(_) => {
                board.version += 1;
                board.find_faults(Day::of(db.now()));
                return Ok((board, output));
            }
            Err(error) if error.failed_guard().is_some() => old = reload(db, board.id).await?,
            Err(error) => return Err(error.into()),
        }
    }
    Err(TrackerError::Changed)
}

/// Returns a statement that appends the cards of one column to another.
fn merge_columns(board: BoardId, from: PartId, to: PartId) -> Statement {
    sql!(
        "UPDATE board_cards SET column_id = $3, sort_order = n.place FROM (SELECT c.id, row_number() \
         OVER (ORDER BY CASE WHEN c.column_id = $3 THEN 0 ELSE 1 END, c.sort_order) AS place \
         FROM board_cards c WHERE c.board_id = $1 AND c.column_id IN ($2, $3)) AS n \
         WHERE board_cards.board_id = $1 AND board_cards.id = n.id",
        board,
        from,
        to
    )
}

impl Board {
    /// Sets the faults of the rules. They are not recorded when a rule runs, because that would tell
    /// whether its filter matched an issue, which the reader may not be allowed to see.
    fn find_faults(&mut self, today: Day) {
        let Layout { fields, rules, .. } = &mut self.layout;
        for rule in rules {
            let field = rule.field.and_then(|id| by_id(fields, id));
            rule.fault = match rule.add && self.card_count >= CARDS {
                true => Some(format!("the board is full: it holds at most {CARDS} cards")),
                false => field.and_then(|field| field.resolve(rule.value.clone(), today).err()),
            };
        }
    }

    /// Validates the layout, and returns it as it is stored.
    fn checked_layout(&self) -> Result<String> {
        self.layout.check()?;
        let json = to_json(&self.layout)?;
        if json.len() > LAYOUT_BYTES {
            let limit = LAYOUT_BYTES >> 10;
            let message = format!("a board's fields, filters and rules take at most {limit} KiB");
            return Err(TrackerError::invalid("layout", message));
        }
        Ok(json)
    }

    fn write_columns(&self) -> [Statement; 2] {
        let columns = self.layout.columns.iter().enumerate();
        let rows = columns.map(|(index, column)| {
            let (name, color) = (column.name.to_value(), column.color.to_value());
            [
                self.id.into(),
                column.id.into(),
                index.to_value(),
                name,
                color,
            ]
        });
        let insert = sql!("INSERT INTO board_columns (board_id, id, sort_order, name, color)");
        [
            sql!("DELETE FROM board_columns WHERE board_id = $1", self.id),
            SqlBuilder::new(insert).push_values(rows).build(),
        ]
    }

    fn apply(&mut self, edit: &BoardEdit, scope: &Scope) -> Result<()> {
        let name = edit.name.as_ref().unwrap_or(&self.name);
        self.name = validate_required("name", name, NAME_CHARS)?.to_owned();
        if let Some(text) = &edit.description {
            self.description = validate_line("description", text, DESCRIPTION_CHARS)?.to_owned();
        }
        if let Some(visibility) = edit.visibility {
            if !scope.is_organization() {
                let message = "the visibility of a repository's board is that of the repository";
                return Err(TrackerError::invalid("visibility", message));
            }
            self.is_public = visibility == Visibility::Public;
        }
        self.updated = scope.tracker.db.now();
        if self.is_closed && edit.state == Some(State::Open) {
            self.restart_rules();
        }
        self.is_closed = edit.state.map_or(self.is_closed, |it| it == State::Closed);
        Ok(())
    }

    /// Makes the rules ignore what has happened so far.
    fn restart_rules(&mut self) {
        for rule in &mut self.layout.rules {
            rule.since = self.updated;
        }
    }
}

impl Scope {
    /// Lists the boards, newest first.
    pub(crate) async fn boards(&self, state: Option<State>, slice: Slice) -> Result<Page<Board>> {
        let state = state.map(|state| sql!("AND b.is_closed = $1", state == State::Closed));
        let order = sql!("ORDER BY b.number DESC");
        let query = concat([sql!(SELECT), self.readable_boards(), concat(state), order]);
        let mut page = self.tracker.db.fetch_page(query, slice).await?;
        add_columns(&self.tracker.db, &mut page.items).await?;
        Ok(page)
    }

    /// Finds a board by its number.
    pub(crate) async fn board(&self, number: &str) -> Result<Board> {
        let number: u64 = number.parse().map_err(|_| TrackerError::NotFound)?;
        let condition = concat([self.readable_boards(), sql!("AND b.number = $1", number)]);
        let mut found = load(&self.tracker.db, condition).await?;
        found.pop().ok_or(TrackerError::NotFound)
    }

    /// Returns the layout of a built-in template, or of the owner's board with this number.
    async fn template_layout(&self, name: &str) -> Result<Layout> {
        let name = Some(name.trim()).filter(|name| !name.is_empty());
        let name = name.unwrap_or(TEMPLATES[0].name);
        if let Some(template) = template(name) {
            return template.layout(&self.tracker.db);
        }
        match self.board(name).await {
            Err(TrackerError::NotFound) => {
                let names = TEMPLATES.map(|template| template.name).join(", ");
                let message =
                    format!("the template must be the number of a board or one of {names}");
                Err(TrackerError::invalid("template", message))
            }
            found => Ok(found?.layout),
        }
    }

    pub(crate) async fn create_board(&self, edit: &BoardEdit, template: &str) -> Result<Board> {
        self.require(Action::Write)?;
        let db = &self.tracker.db;
        let mut board = Board {
            id: BoardId(db.new_id()),
            owner_id: self.owner_id(),
            is_organization: self.is_organization(),
            number: 0,
            name: String::new(),
            description: String::new(),
            is_public: false,
            is_closed: false,
            created: db.now(),
            updated: db.now(),
            version: 0,
            card_count: 0,
            layout: self.template_layout(template).await?,
        };
        board.apply(edit, self)?;
        board.restart_rules();
        let (owner, is_organization) = (self.owner_id(), self.is_organization());
        let (counter, mut batch) = (numbers(owner, is_organization), Batch::new());
        let existing = [
            sql!("project_boards b WHERE"),
            boards_of(owner, is_organization),
        ];
        let room = batch.push(has_room(concat(existing), BOARDS));
        let owner_exists = match is_organization {
            true => "SELECT id FROM users WHERE id = $1 AND is_deleted = 0",
            false => "SELECT id FROM repositories WHERE id = $1 AND state = 'active'",
        };
        batch.push(sql!(owner_exists, owner).guarded(Guard::Rows(1)));
        batch.push(counter.increment());
        let insert = sql!(
            "INSERT INTO project_boards (id, owner_id, is_organization, name, description, is_public, \
             is_closed, created, updated, layout, number) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $8, $9,",
            board.id,
            owner,
            is_organization,
            board.name,
            board.description,
            board.is_public,
            board.is_closed,
            board.created,
            board.checked_layout()?
        );
        batch.push(concat([insert, counter.current(), sql!(")")]));
        batch.extend(board.write_columns());
        match db.execute(batch).await {
            Ok(_) => {
                // The event needs the number that the first batch assigned.
                let (board, mut event) = (reload(db, board.id).await?, Batch::new());
                board.announce(db, &mut event, "created", &board)?;
                if !event.is_empty() {
                    db.execute(event).await?;
                }
                Ok(board)
            }
            Err(error) if error.failed_guard() == Some(room) => {
                let message = format!("at most {BOARDS} boards are allowed: delete another first");
                Err(TrackerError::invalid("boards", message))
            }
            Err(error) if error.failed_guard().is_some() => Err(TrackerError::NotFound),
            Err(error) => Err(error.into()),
        }
    }

    pub(crate) async fn edit_board(&self, board: &Board, edit: &BoardEdit) -> Result<Board> {
        self.require(Action::Write)?;
        let updated = update(&self.tracker.db, board, |board| board.apply(edit, self));
        Ok(updated.await?.0)
    }

    async fn edit_layout<T>(
        &self,
        board: &Board,
        change: impl Fn(&mut Editor<'_>) -> Result<T>,
    ) -> Result<(Board, T)> {
        self.require(Action::Write)?;
        let db = &self.tracker.db;
        update(db, board, |board| {
            board.updated = db.now();
            let layout = &mut board.layout;
            change(&mut Editor { layout, db })
        })
        .await
    }

    /// Edits the column, field, filter or rule with this id, or without one creates it.
    pub(crate) async fn put_part<I: Input>(
        &self,
        board: &Board,
        id: Option<PartId>,
        input: &I,
    ) -> Result<(Board, I::Part)> {
        self.edit_layout(board, |editor| editor.put(id, input))
            .await
    }

    /// Deletes a part. The cards of a column go to the first one.
    pub(crate) async fn delete_part<I: Input>(&self, board: &Board, id: PartId) -> Result<()> {
        let edited = self.edit_layout(board, |editor| editor.remove::<I>(id));
        edited.await.map(drop)
    }

    /// Deletes a board with its cards. Its number is not used again.
    pub(crate) async fn delete_board(&self, board: &Board) -> Result<()> {
        self.require(Action::Write)?;
        let (db, action) = (&self.tracker.db, "board.delete");
        let event = match &self.owner {
            BoardOwner::Repository(repository) => Event::for_repository(action, repository),
            BoardOwner::Organization(it, _) => {
                Event::new(action, &it.owner.name).owner(it.owner.id)
            }
        };
        let event = event.detail("number", board.number);
        let mut batch = Batch::from(Vec::from(delete_rows(board.id)));
        board.announce(db, &mut batch, "deleted", board)?;
        batch.push(event.detail("name", &board.name).statement(db));
        Ok(db.execute(batch).await.map(drop)?)
    }
}

/// Returns the statements that delete a board. The limit on cards bounds them.
pub(crate) fn delete_rows(board: BoardId) -> [Statement; 3] {
    [
        sql!("DELETE FROM board_cards WHERE board_id = $1", board),
        sql!("DELETE FROM board_columns WHERE board_id = $1", board),
        sql!("DELETE FROM project_boards WHERE id = $1", board),
    ]
}
