//! Issues, and what pull requests share with them.
//!
//! [`Tracker`] has every use case. One that takes a `Viewer` checks permission itself; the
//! repository must have been loaded for that viewer. One that takes none is for jobs, or for rows
//! that the caller already holds.
//!
//! * A pull request is an [`Issue`] with `is_pull`. Its crate adds the row to a batch of its own with
//!   [`Tracker::prepare_pull`], and changes its state with [`Tracker::record`].
//! * Every [`Change`] publishes one [`IssueChanged`] in its batch, and most are timeline entries too.
//! * An issue's body and its comments are [`Post`]s, each with versions, reactions and attachments.
//! * [`models`] has Gitea's JSON for REST and webhooks.
//!
//! The tables have no foreign keys, because the rows of a deleted issue or repository are removed in
//! bounded rounds. Readers reach them through the issue's row.
//!
//! Not here: routes, except for downloading attachments.

mod access;
mod accounts;
mod activity;
mod adoption;
mod association;
mod attachments;
mod change;
mod cleanup;
mod comments;
mod completion;
mod condition;
mod content_purge;
mod download;
mod error;
mod filter;
pub mod imported;
mod input;
mod issues;
mod kept_uploads;
mod label_names;
mod labels;
pub mod limits;
mod links;
mod milestone_numbers;
mod milestones;
mod minimize;
pub mod models;
mod posts;
pub mod query;
mod reactions;
mod record;
mod relations;
mod review_requests;
mod search;
mod sub_issues;
mod subscriptions;
mod tasks;
mod timeline;
mod topic;
mod types;

use std::sync::{Arc, PoisonError, RwLock};

use async_trait::async_trait;
use axum::extract::FromRequestParts;
use axum::extract::rejection::ExtensionRejection;
use axum::{Extension, Router};
use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::rows_step;
use frontend_core::request::BaseUrl;
use frontend_core::routing::{extension, get};
use frontend_core::setup::RepositorySetup;
use frontend_core::{AppState, Module};
use http::request::Parts;
use platform_db::{Db, Schema};
use platform_jobs::{RefsPushed, Registry, Schedule};

pub use access::{
    IssuePermissions, authorize, authorize_any, authorize_participant, is_insider,
    readable_condition,
};
pub use accounts::{Accounts, ghost};
pub use association::{Association, Associations};
pub use attachments::{REFERENCE_KIND as ATTACHMENT_REFERENCE_KIND, format_uuid};
pub use change::{Change, IssueChanged, MilestoneRef, Reviewer, Source, Verdict};
pub use cleanup::{delete_some, run_round};
pub use comments::CommentEdit;
pub use completion::Completion;
pub use condition::{Condition, Measure, TextField};
pub use content_purge::{MessageLines, redact_comments};
pub use error::TrackerError;
pub use filter::{
    CommentOrder, IssueFilter, Match, MilestoneFilter, MilestoneSort, Period, Sort, StateCounts,
};
pub use input::{
    line as validate_line, name_key, required as validate_required, text as validate_text,
};
pub use issues::manage::PullCleanup;
pub use issues::names::{ForbiddenTriage, LabelKey, MissingLabels};
pub use issues::transfer::TransferStep;
pub use issues::{IssueParts, PreparedPull, has_draft_prefix, set_pull_key, update_pull_key};
pub use kept_uploads::authorize_upload;
pub use labels::{LABEL_SETS, LabelSet, label_set};
pub use minimize::MinimizedReason;
pub use reactions::{Reactable, ReactionTotal};
pub use record::{Recorded, clear_review_request};
pub use search::{SearchedTexts, reindex, reindex_selected};
pub use sub_issues::{SubIssueProgress, readable_sub_issues};
pub use subscriptions::Subscription;
pub use tasks::TaskEdit;
pub use timeline::{EntryScope, has_readable_source};
pub use topic::{Topic, TopicChanges};
pub use types::{
    Attachment, AttachmentId, CloseReason, Comment, CommentDetails, EntryId, Issue, IssueDetails,
    IssueEdit, IssueId, Kind, Label, LabelEdit, LabelId, LabelOwner, Milestone, MilestoneEdit,
    MilestoneId, NewIssue, Post, REACTIONS, Reaction, ReactionCount, Relation, SetEdit, State,
    TextVersion, TimelineEntry,
};

/// `issues.id` is an `INTEGER`, so that SQLite keeps the rows in its order and joins are quick.
/// `labels.owner_id` is a repository or an organisation. A post's id is that of its comment, or of the
/// issue for a body. A relation has a row in each direction.
pub const SCHEMA: Schema = Schema {
    module: "tracker",
    migrations: &[
        ("issues", include_str!("schema.sql")),
        ("milestone numbers", milestone_numbers::MIGRATION),
        ("minimized comments", minimize::MIGRATION),
        ("sub-issues", sub_issues::MIGRATION),
        ("issue redirects", issues::transfer::MIGRATION),
        ("topic changes", topic::MIGRATION),
        ("kept uploads", kept_uploads::MIGRATION),
        ("uploads of drafts", kept_uploads::DRAFTS_MIGRATION),
        (
            "attachments by time",
            "CREATE INDEX issue_attachments_created ON issue_attachments (created, id)",
        ),
        ("copied revisions", search::MIGRATION),
        ("timeline entries by source", content_purge::MIGRATION),
    ],
};

/// The use cases of issues. Cheap to clone.
///
/// It is also an extractor, below a layer `Extension(tracker)`, which calls [`Self::with_base`].
#[derive(Clone, Debug, boxed::ThreadSafe)]
pub struct Tracker {
    /// The frontend's services.
    pub state: Arc<AppState>,
    /// The metadata database.
    pub db: Db,
    base: Option<BaseUrl>,
    has_plain_titles: bool,
    known_accounts: Option<Arc<accounts::KnownAccounts>>,
    texts: Arc<links::TextCache>,
    search: Arc<search::SearchIndex>,
    downloads: Arc<download::DownloadCounts>,
    extensions: Arc<RwLock<http::Extensions>>,
}

impl Tracker {
    /// Creates the module.
    pub fn new(state: &Arc<AppState>) -> Self {
        state.forge.quotas.add_source(attachments::USAGE);
        let repositories = &state.forge.repositories;
        repositories.add_activity_source(activity::select_latest);
        repositories.add_adoption_step(Arc::new(adoption::KeepLabels {
            db: state.forge.db.clone(),
        }));
        let search = Arc::new(search::SearchIndex::new(&state.config.cache_directory));
        state.config.disk.add(search.clone());
        Self {
            state: Arc::clone(state),
            db: state.forge.db.clone(),
            base: None,
            has_plain_titles: false,
            known_accounts: None,
            texts: Arc::new(links::TextCache::new()),
            search,
            downloads: Arc::default(),
            extensions: Arc::default(),
        }
    }

    /// Stores a value by its type, for all clones. It must not hold a tracker, which would leak both.
    pub fn add_extension<T: Clone + Send + Sync + 'static>(&self, value: T) {
        let extensions = self.extensions.write();
        extensions
            .unwrap_or_else(PoisonError::into_inner)
            .insert(value);
    }

    /// Returns the value of a type that another module has stored.
    pub fn extension<T: Clone + Send + Sync + 'static>(&self) -> Option<T> {
        let extensions = self.extensions.read();
        let extensions = extensions.unwrap_or_else(PoisonError::into_inner);
        extensions.get::<T>().cloned()
    }

    /// Returns a tracker for which a title such as `WIP: …` has no effect on being a draft.
    #[must_use]
    pub fn with_plain_titles(&self) -> Self {
        Self {
            has_plain_titles: true,
            ..self.clone()
        }
    }

    /// Returns whether a title makes a pull request a draft.
    pub fn is_draft_title(&self, title: &str) -> bool {
        !self.has_plain_titles && has_draft_prefix(title)
    }

    /// Returns a tracker that takes URLs below `base` as references, besides those below `public_url`.
    #[must_use]
    pub fn with_base(&self, base: &BaseUrl) -> Self {
        let base = Some(base.clone());
        Self {
            base,
            ..self.clone()
        }
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Tracker {
    type Rejection = ExtensionRejection;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Self::Rejection> {
        let Extension(tracker) = Extension::<Self>::from_request_parts(parts, state).await?;
        Ok(tracker.with_base(&BaseUrl::from_parts(parts)))
    }
}

#[async_trait]
impl Module for Tracker {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        let routes = Router::new().route("/attachments/{uuid}", get(download::download));
        routes.layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry
            .subscribe("tracker", self.clone(), links::read_pushed_commits)
            .when(RefsPushed::has_branch);
        registry
            .consume("activity", self.clone(), activity::record)
            .when(activity::is_affected_by);
        registry.register(self.clone(), cleanup::clean_up);
        registry.register(self.clone(), adoption::relabel);
        registry.register(self.clone(), links::qualify_comments);
        registry.schedule(
            Schedule::every(limits::SWEEP_INTERVAL),
            self.clone(),
            cleanup::sweep,
        );
    }

    fn repository_setup(&self) -> Option<Arc<dyn RepositorySetup>> {
        Some(Arc::new(self.clone()))
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![
            Arc::new(self.clone()),
            rows_step(&self.state.forge, content_purge::WAITING_CHANGES),
        ]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(cleanup::Purge {
            db: self.db.clone(),
            blobs: self.state.forge.blobs.clone(),
        })]
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![cleanup::OWNED_DATA]
    }

    async fn flush(&self) {
        self.downloads.flush(&self.db).await;
        self.index_in_background().await;
    }
}
