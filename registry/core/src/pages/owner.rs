//! `GET /{owner}/-/packages`.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Query};
use axum::response::Response;
use frontend_core::permission::{Read, Write};
use frontend_ui::error::PageError;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::html;

use crate::pages::components::{activity, badges, escape};
use crate::pages::forms::deleted_packages;
use crate::{PackageFilter, Registry};
use crate::pages::{PageNumber, package_path};

pub(super) async fn show(
    Extension(registry): Extension<Arc<Registry>>,
    Extension(visitor): Extension<Visitor>,
    Path(name): Path<String>,
    Query(filter): Query<PackageFilter>,
    Query(number): Query<PageNumber>,
) -> Result<Response, PageError> {
    let access = registry.open_owner::<Read>(&visitor.viewer, &name).await?;
    let (owner, page) = (
        &access.owner,
        registry.packages(&access, &filter, number.slice()).await?,
    );
    let mut deleted = html! {};
    if access.may_write {
        let access = registry.open_owner::<Write>(&visitor.viewer, &name).await?;
        deleted = deleted_packages(&registry, &visitor, &access, number).await?;
    }
    let query = format!(
        "q={}&type={}&",
        escape(&filter.q),
        escape(&filter.package_type)
    );
    let content = html! {
        div.tools {
            form.search method="get" role="search" {
                input type="search" name="q" value=(filter.q) placeholder="Find a package" aria-label="Find a package";
            }
            span.end.faint { (page.total) @if page.total == 1 { " package" } @else { " packages" } }
        }
        div.card {
            @if page.items.is_empty() {
                div.inside { p.faint { "No packages found. A package appears here when it is first pushed." } }
            }
            ul.list {
                @for package in &page.items {
                    li {
                        a.name href=(package_path(owner, package)) { (package.name) } " " (badges(package))
                        p { (activity(package)) }
                    }
                }
            }
        }
        (number.links(page.total, &query))
        (deleted)
    };
    let title = &format!("Packages of {}", owner.name);
    Page { title, content }.in_owner(&visitor, owner).await
}
