//! Pages of pull requests: the list, a new one, its tabs, and the merge queue.
//!
//! The list, the header, the timeline and most of the side bar come from `tracker-pages`, which also
//! serves their forms. `frame.rs` has the extractor and the frame that all tabs share.

mod actions;
mod analysis;
mod branch_picker;
mod check_runs;
mod conflicts;
mod conversation;
mod cross_links;
mod files;
mod frame;
mod limits;
mod list;
mod merge_box;
mod merge_form;
mod new;
mod queue;
mod rename;
mod reviewers;
mod stack;
mod state;
mod tabs;

use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::response::Response;
use ci_checks::Checks;
use domain::Unit;
use frontend_core::request::encode_path;
use frontend_core::routing::{extension, get, post};
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use frontend_ui::redirect::{Redirect, redirect};
use platform_db::Schema;
use review_analysis::Analyzer;
use review_merge::Merger;
use tracker_core::Kind;
use tracker_ui::{Context, PullLists};

pub use cross_links::cross_links;

/// Pages of pull requests.
#[derive(Clone, Debug)]
pub struct PullPagesModule(Merger, Option<Analyzer>, Option<check_runs::Ci>);

impl PullPagesModule {
    /// Creates the module.
    pub fn new(merger: &Merger) -> Self {
        let source = Arc::new(list::ListSource(merger.clone()));
        merger
            .reviews
            .pulls
            .tracker
            .add_extension(PullLists(source));
        Self(merger.clone(), None, None)
    }

    /// Adds the tab of the automated review, and suggested reviewers.
    #[must_use]
    pub fn with_analysis(self, analyzer: &Analyzer) -> Self {
        Self(self.0, Some(analyzer.clone()), self.2)
    }

    /// Adds the reports of check runs, and their annotations in the diff.
    #[must_use]
    pub fn with_checks(self, logs: &ci_logs::Logs, engine: &ci_engine::Engine) -> Self {
        Self(
            self.0,
            self.1,
            Some(check_runs::Ci {
                checks: Checks::new(engine),
                engine: engine.clone(),
                logs: logs.clone(),
            }),
        )
    }
}

impl Module for PullPagesModule {
    /// The pages have no tables, but must wait for those of pull requests.
    fn schema(&self) -> Option<Schema> {
        self.0.schema()
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        let pulls = |rest: &str| format!("/{{owner}}/{{repo}}/pulls{rest}");
        Router::new()
            .route(&pulls(""), get(list))
            .route(&pulls("/new"), get(new::show).merge(post(new::submit)))
            .route(&pulls("/{index}"), get(conversation::show))
            .route(&pulls("/{index}/commits"), get(tabs::commits))
            .route(&pulls("/{index}/checks"), get(tabs::checks))
            .route(
                &pulls("/{index}/review"),
                get(analysis::show).merge(post(analysis::run_again)),
            )
            .route(
                &pulls("/{index}/conflicts"),
                get(conflicts::show).merge(post(conflicts::submit)),
            )
            .route(&pulls("/{index}/merge"), post(merge_form::submit))
            .route(&pulls("/{index}/actions"), post(actions::apply))
            .route("/{owner}/{repo}/pull/{*rest}", get(from_github))
            .route("/{owner}/{repo}/queue/{*branch}", get(queue::show))
            .route(
                "/{owner}/{repo}/branches/rename",
                get(rename::show).merge(post(rename::submit)),
            )
            .merge(files::routes())
            .layer(extension(cross_links(&self.0.reviews.pulls)))
            .layer(extension(self.0.clone()))
            .layer(extension(self.1.clone()))
            .layer(extension(self.2.clone()))
            .layer(extension(self.0.reviews.pulls.tracker.clone()))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let tab = NavigationEntry::new(NavigationArea::Repository, "Pull requests", "/pulls");
        let tab = tab
            .icon(icons::LuGitPullRequest)
            .order(30)
            .unit(Unit::Pulls);
        vec![tab.count(|context| context.repository.map(|it| it.open_pull_count))]
    }

    fn assets(&self) -> Vec<Asset> {
        let mut assets = files::assets();
        assets.push(Asset::style(include_str!("../assets/pulls.css")));
        assets.push(Asset::script(
            "merge.js",
            include_str!("../assets/merge.js"),
        ));
        assets
    }
}

/// `GET /{owner}/{repo}/pulls`
async fn list(context: Context) -> Result<Response, PageError> {
    Box::pin(context.list(Kind::Pull)).await
}

/// `GET /{owner}/{repo}/pull/…`: GitHub's address of a pull request, or of a new one.
async fn from_github(Path((owner, repo, rest)): Path<(String, String, String)>) -> Redirect {
    let pulls = encode_path(&format!("/{owner}/{repo}/pulls"));
    let Some(range) = rest.strip_prefix("new/") else {
        return redirect(format!("{pulls}/{}", encode_path(&rest)));
    };
    let (base, head) = range.split_once("...").unwrap_or(("", range));
    let (base, head) = (encode_path(base), encode_path(head));
    redirect(format!("{pulls}/new?base={base}&head={head}"))
}
