//! Telling open pages that a board changed.

use domain::{AccountId, Action, RepositoryKey, Viewer};
use platform_db::{Batch, Db, sql};
use tracker_core::query::{concat, exists};
use tracker_core::{IssueId, Source, Topic, Tracker, TrackerError};

use crate::Result;
use crate::board::BoardId;
use crate::owner::Scope;

const BOARDS_PER_BATCH: usize = 100;

/// Records that an issue's card changed. Only those who may read the issue learn of it.
pub(crate) fn touch_card(db: &Db, batch: &mut Batch, board: BoardId, issue: IssueId) {
    let comment = None;
    Topic::Board(board.0).touch_from(db, batch, Some(&Source::Issue { issue, comment }));
}

/// Records that an issue's cards on all boards changed.
pub(crate) async fn touch_cards(db: &Db, issue: IssueId) -> Result<()> {
    let select = sql!(
        "SELECT board_id FROM board_cards WHERE issue_id = $1",
        issue
    );
    let boards: Vec<BoardId> = db.fetch_all(select).await?;
    for boards in boards.chunks(BOARDS_PER_BATCH) {
        let mut batch = Batch::new();
        for board in boards {
            touch_card(db, &mut batch, *board, issue);
        }
        db.execute(batch).await?;
    }
    Ok(())
}

/// Returns whether the board with this id exists and the viewer may read it.
#[boxed::future]
pub async fn may_read_board(
    tracker: &Tracker,
    viewer: &Viewer,
    id: i64,
) -> Result<bool, TrackerError> {
    let (db, forge) = (&tracker.db, &tracker.state.forge);
    let select = "SELECT owner_id, is_organization FROM project_boards WHERE id = $1";
    let owner: Option<(i64, bool)> = db.fetch_optional(sql!(select, id)).await?;
    let scope = match owner {
        Some((owner, true)) => {
            let found = forge
                .organizations
                .namespace_by_id(viewer, AccountId(owner));
            match found.await? {
                Some(namespace) => Some(Scope::of_organization(tracker, viewer, namespace).await?),
                None => None,
            }
        }
        Some((owner, false)) => {
            let found = forge
                .repositories
                .by_key_as(viewer, RepositoryKey(owner))
                .await?;
            found.map(|repository| Scope::of_repository(tracker, viewer, repository))
        }
        None => None,
    };
    let Some(scope) = scope.filter(|scope| scope.require(Action::Read).is_ok()) else {
        return Ok(false);
    };
    let select = sql!("SELECT b.id FROM project_boards b WHERE b.id = $1 AND", id);
    Ok(exists(db, concat([select, scope.readable_boards()])).await?)
}
