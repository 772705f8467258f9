//! The list of a snapshot's builds.

use axum::Extension;
use axum::extract::{Path, Query};
use axum::response::Response;
use frontend_core::permission::Write;
use frontend_ui::components::{Button, EmptyState, Heading, Pager, Tone, badge, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm};
use frontend_ui::format::byte_size;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use registry_core::pages::action_path;

use super::rule::Values;
use super::{Service, VersionQuery};

pub(super) async fn show(
    Extension(service): Service,
    visitor: Visitor,
    _: CurrentUser,
    Path(owner): Path<String>,
    Query(query): Query<VersionQuery>,
) -> Result<Response, PageError> {
    let (viewer, version) = (&visitor.viewer, &query.version);
    let target = service
        .registry
        .open::<Write>(viewer, query.key(owner))
        .await?;
    let (package, builds) = (
        target.package()?,
        service.builds_of(&target, version).await?,
    );
    let pager = Pager::new(&visitor);
    let shown = builds.iter().skip(pager.slice().offset as usize);
    let delete = |build: &str| {
        let button = Button::plain("Delete").small().danger();
        Confirm::new(
            &visitor,
            action_path(package, "builds", version),
            "Delete build",
        )
        .hidden("build", build)
        .title(format!("Delete {build}?"))
        .message("Its files cannot be restored.")
        .trigger(button.aria_label(format!("Delete {build}")))
    };
    let title = &format!("Builds of {} {version}", package.name);
    let content = html! {
        (Heading::page(title).action(Button::link("Back to the package", package.path())))
        div.card.scroll {
            @if builds.is_empty() {
                (EmptyState::new(icons::LuPackage, "No builds", "Each timestamped deployment of a snapshot adds one."))
            } @else {
                table.data {
                    thead { tr {
                        th { "Build" } th.optional { "Published" } th.number { "Size" }
                        th { span.visually-hidden { "Actions" } }
                    } }
                    tbody { @for build in shown.take(pager.slice().limit as usize) { tr {
                        td.wrap { span.mono { (build.name) } @if build.is_current { " " (badge(Tone::Info, "Current")) } }
                        td.optional { (relative_time(&visitor, build.published)) }
                        td.number { (byte_size(build.size)) }
                        td.number { @if !package.is_immutable(version) { (delete(&build.name)) } }
                    } } }
                }
            }
        }
        (pager.links(builds.len() as u64))
    };
    Ok(Page { title, content }.render(&visitor))
}

pub(super) async fn delete(
    Extension(service): Service,
    visitor: Visitor,
    _: CurrentUser,
    Path(owner): Path<String>,
    Query(query): Query<VersionQuery>,
    CsrfForm(values): CsrfForm<Values>,
) -> Result<Redirect, PageError> {
    let (viewer, version) = (&visitor.viewer, &query.version);
    let target = service
        .registry
        .open::<Write>(viewer, query.key(owner))
        .await?;
    let next = match service.builds_of(&target, version).await?.len() {
        1 => target.package()?.path(),
        _ => action_path(target.package()?, "builds", version),
    };
    service
        .delete_build(target, version, values.get("build"))
        .await?;
    Ok(redirect(next).success("The build was deleted."))
}
