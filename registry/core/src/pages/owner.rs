//! `GET /{owner}/-/packages`.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Query};
use axum::response::Response;
use frontend_core::permission::{Read, Write};
use frontend_ui::components::{EmptyState, Pager, icon, search_form};
use frontend_ui::error::PageError;
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::html;

use crate::pages::components::{activity, badges};
use crate::pages::forms::deleted_packages;
use crate::pages::package_path;
use crate::{PackageFilter, Registry};

pub(super) async fn show(
    Extension(registry): Extension<Arc<Registry>>,
    Extension(visitor): Extension<Visitor>,
    Path(name): Path<String>,
    Query(filter): Query<PackageFilter>,
) -> Result<Response, PageError> {
    let pager = Pager::new(&visitor);
    let access = registry.open_owner::<Read>(&visitor.viewer, &name).await?;
    let (owner, page) = (
        &access.owner,
        registry.packages(&access, &filter, pager.slice()).await?,
    );
    let mut deleted = html! {};
    if access.may_write {
        let access = registry.open_owner::<Write>(&visitor.viewer, &name).await?;
        deleted = deleted_packages(&registry, &visitor, &access).await?;
    }
    let content = html! {
        div.tools {
            (search_form(&visitor, "Find a package"))
            span.faint { (plural(page.total, "package", "packages")) }
        }
        @if page.items.is_empty() {
            (EmptyState::new(icons::LuPackage, "No packages found", "A package appears here when it is first pushed."))
        } @else {
            div.card { ul.list {
                @for package in &page.items {
                    li.entry {
                        span.entry-icon { (icon(icons::LuPackage)) }
                        div.grow {
                            div.row { a.name href=(package_path(owner, package)) { (package.name) } (badges(package)) }
                            div.meta { (activity(&visitor, package)) }
                        }
                    }
                }
            } }
        }
        (pager.links(page.total))
        (deleted)
    };
    let title = &format!("Packages of {}", owner.name);
    Page { title, content }.in_owner(&visitor, owner).await
}
