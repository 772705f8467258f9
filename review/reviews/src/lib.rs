//! Reviews of pull requests: verdicts, threads on lines, suggestions and viewed files.
//!
//! Every inline comment belongs to a [`Review`] and to a [`Thread`]. A single comment or a reply is a
//! review of its own. A pending review and its comments exist only for their author.
//!
//! Whether a review is stale and where a thread's lines are is computed from git when it is read, for
//! the head of the [`Pull`] that the caller passes. No job has to run before a push takes effect.
//!
//! Use cases take a pull request that [`Pulls::get`] returned for the same viewer.

mod advisory;
mod anchor;
mod api;
mod carry;
pub mod conditions;
mod content_purge;
mod diff_position;
mod edits;
mod error;
mod last_push;
pub mod limits;
mod lines;
mod located;
pub mod models;
mod reactions;
mod reassign;
mod reviews;
mod schema;
mod span;
mod store;
mod submit;
mod suggestion;
mod summary;
mod thread_lists;
mod threads;
mod types;
mod viewed;

use std::sync::Arc;

use domain::Repository;
use domain::repositories::PurgeStep;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::rows_step;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module};
use git_pack::ReadError;
use git_services::CachedServices;
use git_store::View;
use platform_db::{Db, Schema};
use platform_jobs::Registry;
#[cfg(doc)]
use review_pulls::Pull;
use review_pulls::Pulls;

pub use advisory::REVIEW_BOT;
pub use edits::CommentSnapshot;
pub use error::ReviewError;
pub use located::{CommentFilter, LocatedComment};
pub use reassign::reassign;
pub use reviews::Permissions;
pub use schema::SCHEMA;
pub use span::{Replayed, replay, tree_of};
pub use suggestion::Suggestion;
pub use types::{
    CommentId, NewComment, Position, Review, ReviewComment, ReviewId, ReviewInput, ReviewSummary,
    ReviewsChanged, Side, Span, StandingVerdict, Target, Thread,
};
pub use viewed::{ViewedFiles, file_version};

/// Reviews and inline comments.
#[derive(Clone, Debug)]
pub struct Reviews {
    /// The pull requests.
    pub pulls: Pulls,
}

impl Reviews {
    /// Creates the module.
    pub fn new(pulls: &Pulls) -> Self {
        pulls.tracker.add_extension(threads::SEARCHED);
        let pulls = pulls.clone();
        Self { pulls }
    }

    fn state(&self) -> &AppState {
        &self.pulls.tracker.state
    }

    fn db(&self) -> &Db {
        &self.pulls.tracker.db
    }

    async fn read_git<T: Send + 'static>(
        &self,
        repository: &Repository,
        work: impl FnOnce(&CachedServices<'_>) -> Result<T, ReadError> + Send + 'static,
    ) -> error::Result<T> {
        let read = async {
            View::open(&self.state().git, repository)
                .await?
                .run(work)
                .await
        };
        Ok(Box::pin(read).await?)
    }
}

impl Module for Reviews {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry
            .subscribe("reviews", self.clone(), carry::after_force_push)
            .when(carry::is_force_push);
        registry
            .subscribe(
                "reviews_cleanup",
                self.db().clone(),
                content_purge::delete_of_pull,
            )
            .when(|it| it.deleted_pull().is_some());
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![
            Arc::new(self.clone()),
            rows_step(&self.state().forge, content_purge::BOT_REVIEWS),
        ]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(self.clone())]
    }
}
