//! Notifications in the application and by mail.
//!
//! A subscriber turns each `IssueChanged` into a `Notice`, and delivers it in batches. An account has
//! one notification per issue, which each notice makes unread again. Each mail is a job of its own.
//! A failed CI run notifies the account that started it (`runs.rs`), and new security findings notify
//! those who can fix them (`findings.rs`).
//! Access is checked at delivery, and again for every list and every mail.

mod api;
mod cleanup;
mod clearing;
mod content_purge;
mod credentials;
mod delivery;
mod findings;
mod inbox;
mod limits;
mod mail;
mod notice;
mod pages;
mod releases;
mod review_text;
mod runs;
mod schema;
mod transfer;

use std::sync::Arc;

use axum::Router;
use ci_engine::Engine;
use domain::repositories::PurgeStep;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::rows_step;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons;
use platform_db::Schema;
use platform_jobs::{Registry, Schedule};
use tracker_core::Tracker;

use crate::limits::SWEEP_INTERVAL;

/// Notifications in the application and by mail.
#[derive(Clone, Debug)]
pub struct NotificationsModule {
    tracker: Tracker,
    engine: Option<Engine>,
}

impl NotificationsModule {
    /// Creates the module.
    pub fn new(tracker: &Tracker) -> Self {
        tracker.add_transfer_step(transfer::move_rows);
        let tracker = tracker.clone();
        Self {
            tracker,
            engine: None,
        }
    }

    /// Adds notifications of failed runs.
    #[must_use]
    pub fn with_runs(mut self, engine: &Engine) -> Self {
        self.engine = Some(engine.clone());
        self
    }
}

impl Module for NotificationsModule {
    fn schema(&self) -> Option<Schema> {
        Some(schema::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes()
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.tracker.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        let tracker = &self.tracker;
        registry.consume("notifications", tracker.clone(), delivery::on_change);
        registry.register(tracker.db.clone(), cleanup::delete_of_issue);
        registry.register(tracker.clone(), delivery::deliver);
        registry.schedule(
            Schedule::every(SWEEP_INTERVAL),
            tracker.db.clone(),
            cleanup::sweep,
        );
        credentials::register_jobs(tracker, registry);
        findings::register_jobs(tracker, registry);
        releases::register_jobs(tracker, registry);
        if let Some(engine) = &self.engine {
            runs::register_jobs(engine, registry);
        }
        // A frontend without a mail server leaves these jobs to the others.
        if mail::is_enabled(&tracker.state) {
            registry.register(tracker.clone(), mail::send);
        }
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        let step = rows_step(&self.tracker.state.forge, content_purge::COPIES);
        Vec::from_iter(self.engine.is_some().then_some(step))
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(cleanup::Purge(self.tracker.state.forge.clone()))]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let entry =
            |area, path| NavigationEntry::new(area, "Notifications", path).icon(icons::LuBell);
        vec![
            entry(NavigationArea::Site, pages::INBOX)
                .order(90)
                .visible_if(|context| context.viewer.user().is_some()),
            entry(NavigationArea::UserSettings, pages::SETTINGS).order(22),
        ]
    }

    fn assets(&self) -> Vec<Asset> {
        vec![
            Asset::style(include_str!("pages/notifications.css")),
            Asset::script("inbox.js", include_str!("pages/inbox.js")),
            Asset::script("notifications.js", include_str!("pages/notifications.js")),
        ]
    }
}
