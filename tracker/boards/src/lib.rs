//! Project boards of repositories and organisations, and the burndown of milestones.
//!
//! * A board's `Layout` holds its columns, fields, saved filters and rules. Every edit validates the
//!   whole layout, and is guarded by the board's version.
//! * A card is an issue or a pull request on a board. Pages, REST and CSV all get their cards from
//!   `cards::read`, which drops those that the viewer may not read.
//! * A move names a neighbour, not an index, and the database resolves it within the move's batch.
//! * Rules react to changes of issues and change only cards, so they cannot loop.

mod api;
mod automation;
mod board;
mod burndown;
mod cards;
mod cleanup;
mod day;
mod events;
mod export;
mod extract;
mod filter;
mod layout;
mod limits;
mod live;
mod owner;
mod pages;
mod placement;
mod transfer;

use std::sync::Arc;

use axum::Router;
use domain::Unit;
use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons;
use platform_db::Schema;
use platform_jobs::{Registry, Schedule};
use tracker_core::{Tracker, TrackerError};
use tracker_ui::Planning;

pub use live::may_read_board;

type Result<T, E = TrackerError> = std::result::Result<T, E>;

/// `project_boards.owner_id` is a repository or an organisation. `board_cards.field_values` is a JSON
/// object by field id, and `last_event` the position in the timeline up to which rules ran.
const SCHEMA: Schema = Schema {
    module: "boards",
    migrations: &[("boards", include_str!("schema.sql"))],
};

/// Project boards and burndown charts: their tables, pages, REST routes and jobs.
#[derive(Clone, Debug)]
pub struct BoardsModule(Tracker);

impl BoardsModule {
    /// Creates the module, and adds its section to the side bar of issues and pull requests.
    pub fn new(tracker: &Tracker) -> Self {
        tracker.add_transfer_step(transfer::move_rows);
        tracker.add_extension(Planning(Arc::new(pages::SideBar)));
        Self(tracker.clone())
    }
}

impl Module for BoardsModule {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.0.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.0.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry
            .subscribe("boards", self.0.clone(), automation::on_change)
            .when(automation::is_affected_by)
            .only_if(automation::has_board);
        let schedule = Schedule::every(limits::SWEEP_INTERVAL);
        registry.schedule(schedule, self.0.db.clone(), cleanup::sweep);
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(cleanup::Purge(self.0.state.forge.clone()))]
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![cleanup::OWNED_DATA]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let tab =
            |area, path| NavigationEntry::new(area, "Projects", path).icon(icons::LuSquareKanban);
        vec![
            tab(NavigationArea::Repository, "/projects")
                .order(45)
                .unit(Unit::Projects),
            tab(NavigationArea::Owner, "/-/projects").visible_if(|it| it.is_organization()),
        ]
    }

    fn assets(&self) -> Vec<Asset> {
        vec![
            Asset::style(include_str!("../assets/boards.css")),
            Asset::script("board-forms.js", include_str!("../assets/board-forms.js")),
            Asset::script("boards.js", include_str!("../assets/boards.js")),
        ]
    }
}
