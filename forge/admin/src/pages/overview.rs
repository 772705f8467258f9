use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use axum::Extension;
use axum::response::Response;
use domain::DbError;
use domain::quotas::QuotaKind;
use frontend_core::site::{Checklist, SetupStep};
use frontend_ui::components::badge;
use frontend_ui::components::{Alert, Heading, Stat, Tone};
use frontend_ui::error::PageError;
use frontend_ui::format::{byte_size, number, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};
use platform_db::sql;
use platform_jobs::Queue;

use super::cluster::describe;
use crate::cluster::Cluster;
use crate::storage::history::History;

/// Warnings about the server's configuration.
#[derive(Clone, Debug, Default)]
pub(crate) struct Warnings {
    pub(crate) fixed: Arc<[String]>,
    pub(crate) checks: Vec<Arc<dyn SiteCheck>>,
    pub(crate) checklist: Option<Arc<dyn Checklist>>,
}

/// A check by another module, whose warning the overview shows.
#[async_trait]
pub trait SiteCheck: Debug + Send + Sync {
    /// Returns the label and the path of the page on which the problem is fixed.
    fn link(&self) -> (&'static str, &'static str);

    /// Returns a sentence about the problem, if there is one.
    async fn warning(&self) -> Result<Option<String>, DbError>;
}

impl Warnings {
    async fn render(&self) -> Markup {
        let mut found = Vec::new();
        for check in &self.checks {
            // The overview must open even if a check fails.
            let warning = check
                .warning()
                .await
                .unwrap_or_else(|_| Some("A check could not be run.".to_owned()));
            found.extend(warning.map(|text| (text, check.link())));
        }
        html! {
            @for warning in self.fixed.iter() { (Alert::warning(warning.as_str())) }
            @for (text, (label, path)) in found { (Alert::warning(html! { (text) " " a href=(path) { (label) } })) }
        }
    }
}

pub(super) async fn show(
    _: AdminUser,
    visitor: Visitor,
    Extension(cluster): Extension<Cluster>,
    Extension(warnings): Extension<Warnings>,
) -> Result<Response, PageError> {
    let db = &visitor.state().forge.db;
    let counts = sql!(
        "SELECT (SELECT count(*) FROM users WHERE is_organization = 0 AND is_deleted = 0), \
         (SELECT count(*) FROM users WHERE is_organization = 1 AND is_deleted = 0), \
         (SELECT count(*) FROM repositories WHERE state = 'active')"
    );
    let (users, organizations, repositories): (u64, u64, u64) = db.fetch_one(counts).await?;
    let depths = Queue(db).depths().await?;
    let dead: u64 = depths.iter().map(|depth| depth.dead).sum();
    let waiting: u64 = depths.iter().map(|depth| depth.queued).sum();
    let steps = match &warnings.checklist {
        Some(checklist) => checklist.steps().await?,
        None => Vec::new(),
    };
    let report = cluster.report().await.ok();
    let latest = History::read(&visitor, report.as_ref()).await?.latest();
    let (health, tone) = report.as_ref().map_or(("Unknown", Tone::Warning), describe);
    let nodes = report.map_or("The nodes cannot be read".to_owned(), |report| {
        format!(
            "{} of {} up",
            report.nodes_up(),
            plural(report.nodes.len() as u64, "node", "nodes")
        )
    });
    let jobs_tone = if dead > 0 {
        Tone::Danger
    } else {
        Tone::Neutral
    };
    let content = html! {
        (Heading::page("Overview"))
        (warnings.render().await)
        div.grid {
            (Stat::new("Users", number(users)).icon(icons::LuUsers).href("/-/admin/users"))
            (Stat::new("Organisations", number(organizations)).icon(icons::LuBuilding2).href("/-/admin/orgs"))
            (Stat::new("Repositories", number(repositories)).icon(icons::LuBookMarked).href("/-/admin/repos"))
        }
        div.grid {
            (Stat::new("Cluster", health).icon(icons::LuServer).href("/-/admin/cluster").tone(tone).note(nodes))
            (Stat::new("Storage", byte_size(latest.logical_bytes())).icon(icons::LuHardDrive).href("/-/admin/storage")
                .note("Logical size, measured hourly"))
            (Stat::new("Dead jobs", number(dead)).icon(icons::LuListChecks).href("/-/admin/jobs").tone(jobs_tone)
                .note(html! { (plural(waiting, "job", "jobs")) " waiting" }))
        }
        @if !steps.is_empty() { (checklist(steps)) }
        (Heading::section("This frontend"))
        (configuration(&visitor))
    };
    Ok(Page {
        title: "Administration",
        content,
    }
    .in_administration(&visitor))
}

fn configuration(visitor: &Visitor) -> Markup {
    let config = &visitor.state().config;
    let quota = |kind| {
        visitor
            .state()
            .forge
            .quotas
            .defaults
            .get()
            .of(kind)
            .map_or("unlimited".to_owned(), byte_size)
    };
    html! {
        div.card { div.inside { dl.properties {
            dt { "Version" } dd { (env!("CARGO_PKG_VERSION")) }
            dt { "Address" } dd { (visitor.base().as_str()) }
            dt { "Default quotas" }
            dd { "git " (quota(QuotaKind::Git)) ", LFS " (quota(QuotaKind::Lfs)) ", packages " (quota(QuotaKind::Packages)) }
            dt { "Largest push" } dd { (byte_size(config.max_push_bytes)) }
            dt { "Largest LFS file" } dd { (byte_size(config.lfs_max_object_bytes)) }
            dt { "Deleted repositories" } dd { "Kept for " (plural(config.undelete_hours.into(), "hour", "hours")) }
        } } }
    }
}

fn checklist(mut steps: Vec<SetupStep>) -> Markup {
    steps.sort_by_key(|step| step.is_done);
    let done = steps.iter().filter(|step| step.is_done).count();
    html! {
        (Heading::section("Set-up").description(format!("{done} of {} steps are done.", steps.len())))
        div #checklist .card { ul.list {
            @for step in steps {
                li.row {
                    div.grow { a href=(step.path) { strong { (step.title) } } div.meta { (step.purpose) } }
                    @if step.is_done { (badge(Tone::Success, "Done")) } @else { (badge(Tone::Warning, "To do")) }
                }
            }
        } }
    }
}
