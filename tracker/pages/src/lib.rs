//! Pages of issues, labels and milestones, built from the components of `tracker-ui`.

mod bulk;
mod conversation;
mod editor;
mod labels;
mod limits;
mod list;
mod milestones;
mod new;

use std::sync::Arc;

use axum::Router;
use domain::Unit;
use frontend_core::routing::{extension, get, post};
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons;
use platform_db::Schema;
use tracker_core::Tracker;
pub use tracker_ui::open_work;

use crate::conversation::{actions, posts, transfer};

/// Pages of issues, labels and milestones.
#[derive(Clone, Debug)]
pub struct IssuePagesModule(Tracker);

impl IssuePagesModule {
    /// Creates the module.
    pub fn new(tracker: &Tracker) -> Self {
        Self(tracker.clone())
    }
}

impl Module for IssuePagesModule {
    /// The pages need the tracker's tables, so they too wait for a cluster upgrade.
    fn schema(&self) -> Option<Schema> {
        self.0.schema()
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        let issues = |rest: &str| format!("/{{owner}}/{{repo}}/issues{rest}");
        let of_post = |rest: &str| issues(&format!("/{{index}}/posts/{{post}}/{rest}"));
        Router::new()
            .route("/issues", get(list::own_issues))
            .route("/pulls", get(list::own_pulls))
            .route(&issues(""), get(list::issues))
            .route(&issues("/bulk"), post(bulk::apply))
            .route(&issues("/preview"), post(editor::preview))
            .route(&issues("/attachments"), post(editor::upload))
            .route(&issues("/completions"), get(editor::complete))
            .route(&issues("/new"), get(new::show).merge(post(new::submit)))
            .route(&issues("/new/choose"), get(new::choose))
            .route(&issues("/{index}"), get(conversation::show))
            .route(&issues("/{index}/comments"), post(posts::comment))
            .route(
                &issues("/{index}/transfer"),
                get(transfer::show).merge(post(transfer::submit)),
            )
            .route(&issues("/{index}/{action}"), post(actions::apply))
            .route(
                &of_post("edit"),
                get(posts::show_edit).merge(post(posts::edit)),
            )
            .route(
                &of_post("history"),
                get(posts::history).merge(post(posts::delete_version)),
            )
            .route(&of_post("delete"), post(posts::delete))
            .route(&of_post("minimize"), post(posts::minimize))
            .route(&of_post("react"), post(posts::react))
            .route(&of_post("task"), post(posts::set_task))
            .merge(labels::routes("/{owner}/{repo}/labels"))
            .merge(labels::routes("/org/{org}/settings/labels"))
            .merge(milestones::routes())
            .layer(extension(self.0.clone()))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let tab = NavigationEntry::new(NavigationArea::Repository, "Issues", "/issues");
        let tab = tab.icon(icons::LuCircleDot).order(20).unit(Unit::Issues);
        let own =
            |label, path| NavigationEntry::new(NavigationArea::Account, label, path).order(60);
        let top = |label, path| {
            let entry = NavigationEntry::new(NavigationArea::Site, label, path).order(60);
            entry.visible_if(|context| context.viewer.user().is_some())
        };
        let labels = NavigationEntry::new(
            NavigationArea::OrganizationSettings,
            "Labels",
            "/settings/labels",
        );
        vec![
            tab.count(|context| context.repository.map(|it| it.open_issue_count)),
            own("Your issues", "/issues").icon(icons::LuCircleDot),
            own("Your pull requests", "/pulls").icon(icons::LuGitPullRequest),
            top("Issues", "/issues").icon(icons::LuCircleDot),
            top("Pull requests", "/pulls").icon(icons::LuGitPullRequest),
            labels.icon(icons::LuTag),
        ]
    }

    fn assets(&self) -> Vec<Asset> {
        vec![
            Asset::style(include_str!("../assets/issues.css")),
            Asset::style(include_str!("../assets/lists.css")),
            Asset::script("list-keys.js", include_str!("../assets/list-keys.js")),
            Asset::script("issues.js", include_str!("../assets/issues.js")),
            Asset::script("editor.js", include_str!("../assets/editor.js")),
            Asset::script("name-picker.js", include_str!("../assets/name-picker.js")),
            Asset::script(
                "editor-completion.js",
                include_str!("../assets/editor-completion.js"),
            ),
            Asset::script("editor-text.js", include_str!("../assets/editor-text.js")),
            Asset::script(
                "issue-comments.js",
                include_str!("../assets/issue-comments.js"),
            ),
            Asset::script(
                "issue-pickers.js",
                include_str!("../assets/issue-pickers.js"),
            ),
            Asset::script("issue-quote.js", include_str!("../assets/issue-quote.js")),
        ]
    }
}
