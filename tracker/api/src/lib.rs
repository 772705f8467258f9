//! REST routes of issues, comments, labels and milestones, as in Gitea's API.
//!
//! The handlers translate between JSON and the use cases of `tracker-core`. A route with an issue's
//! number also serves the pull request of that number.

mod attachments;
mod comments;
mod context;
mod input;
mod issues;
mod labels;
mod limits;
mod milestones;
mod reactions;
mod relations;
mod routing;
mod search;
mod subscriptions;
mod templates;
mod triage;

use frontend_core::Module;
use frontend_core::routing::{ApiRouter, extension};
use tracker_core::Tracker;

pub use context::{Caller, Context, Edit, Need, Participate, Target, Triage};
pub use input::{PeriodQuery, find_user};
pub use routing::router;

/// REST routes of issues, labels and milestones.
#[derive(Clone, Debug)]
pub struct IssueApiModule {
    tracker: Tracker,
}

impl IssueApiModule {
    /// Creates the module.
    pub fn new(tracker: &Tracker) -> Self {
        let tracker = tracker.clone();
        Self { tracker }
    }
}

impl Module for IssueApiModule {
    /// The module has no tables of its own, but its routes must wait for the tracker's.
    fn schema(&self) -> Option<platform_db::Schema> {
        self.tracker.schema()
    }

    fn api_routes(&self) -> ApiRouter {
        let groups = [
            attachments::routes(),
            comments::routes(),
            issues::routes(),
            labels::routes(),
            milestones::routes(),
            reactions::routes(),
            relations::routes(),
            search::routes(),
            subscriptions::routes(),
            templates::routes(),
            triage::routes(),
        ];
        router(groups.into_iter().flatten()).layer(extension(self.tracker.clone()))
    }
}
