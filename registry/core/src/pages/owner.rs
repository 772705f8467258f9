//! `GET /{owner}/-/packages`, and the owner's settings on it.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Query};
use axum::response::Response;
use frontend_core::permission::{Administer, Read, Write};
use frontend_ui::components::{Button, EmptyState, Heading, Pager, search_form};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Field, Form};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use platform_db::{SqlBuilder, sql};
use serde::Deserialize;

use crate::pages::forms::{deleted_packages, visibility_field};
use crate::pages::{owner_path, package_list, type_menu};
use crate::publish_policy::PolicyChange;
use crate::query::{JOIN_REPOSITORY, visible_packages};
use crate::{OwnerAccess, PackageFilter, Registry, RegistryError, VisibilitySetting};

#[derive(Deserialize)]
pub(super) struct SettingsForm {
    visibility: VisibilitySetting,
    allow_public_publish: Option<String>,
    allow_partial_indexes: Option<String>,
}

pub(super) async fn show(
    Extension(registry): Extension<Arc<Registry>>,
    Extension(visitor): Extension<Visitor>,
    Path(name): Path<String>,
    Query(filter): Query<PackageFilter>,
) -> Result<Response, PageError> {
    let pager = Pager::new(&visitor);
    let access = registry.open_owner::<Read>(&visitor.viewer, &name).await?;
    let page = registry.packages(&access, &filter, pager.slice()).await?;
    let (owner, types) = (&access.owner, visible_types(&registry, &access).await?);
    let mut management = html! {};
    if access.may_write {
        management = Box::pin(owner_sections(&registry, &visitor, &name)).await?;
    }
    let set_up = Button::link("Set up a client", format!("{}/setup", owner_path(owner)))
        .icon(icons::LuTerminal);
    let content = html! {
        @if types.is_empty() {
            (EmptyState::new(icons::LuPackage, "No packages yet", "A package or image appears here when it is first published.")
                .action(set_up.primary()))
        } @else {
            div.tools {
                (search_form(&visitor, "Find a package"))
                (type_menu(&visitor, &filter.package_type, types.iter().map(String::as_str)))
                @if access.may_write {
                    (Button::link("Storage", format!("/{}/-/package-storage", owner.name)).icon(icons::LuHardDrive))
                }
                (set_up)
            }
            p.faint { (plural(page.total, "package", "packages")) }
            @if page.items.is_empty() {
                (EmptyState::new(icons::LuSearch, "No packages found", "Try another name or type."))
            } @else {
                (package_list(&visitor, &page.items, false))
            }
            (pager.links(page.total))
        }
        (management)
    };
    let title = &format!("Packages of {}", owner.name);
    Page { title, content }.in_owner(&visitor, owner).await
}

async fn visible_types(
    registry: &Registry,
    access: &OwnerAccess<Read>,
) -> Result<Vec<String>, RegistryError> {
    let select = format!(
        "SELECT DISTINCT p.type FROM registry_packages p {JOIN_REPOSITORY} \
         WHERE p.owner_id = $1 AND p.tombstone = 0 AND"
    );
    let query = SqlBuilder::new(sql!(select, access.owner.id.0))
        .push(visible_packages(&access.viewer))
        .push(sql!("ORDER BY p.type"))
        .build();
    Ok(registry.db.fetch_all(query).await?)
}

/// Renders the deleted packages and, for an administrator of the owner, the settings.
async fn owner_sections(
    registry: &Registry,
    visitor: &Visitor,
    name: &str,
) -> Result<Markup, RegistryError> {
    let access = registry.open_owner::<Write>(&visitor.viewer, name).await?;
    let administration = match registry
        .open_owner::<Administer>(&visitor.viewer, name)
        .await
    {
        Err(RegistryError::Forbidden(_)) => None,
        opened => Some(opened?),
    };
    let deleted = deleted_packages(registry, visitor, &access, administration.is_some()).await?;
    let Some(access) = administration else {
        return Ok(deleted);
    };
    let (owner, policy) = (&access.owner, registry.publish_policy(&access.owner).await?);
    let form = Form::post(visitor, format!("{}/settings", owner_path(owner)))
        .edit_on(owner_path(owner))
        .field(
            visibility_field("Visibility of new packages", policy.default_visibility)
                .hint("Existing packages keep theirs."),
        )
        .field(
            Field::checkbox(
                "allow_public_publish",
                "Let a publish make its new package public",
                policy.allow_public_publish,
            )
            .hint("Otherwise a request such as npm's --access public gets the visibility above."),
        )
        .field(
            Field::checkbox(
                "allow_partial_indexes",
                "Let an image index list platforms that were not pushed",
                policy.allow_partial_indexes,
            )
            .hint(
                "A copy of some platforms then keeps the digest and signature of the whole image.",
            ),
        )
        .submit("Save");
    let heading = Heading::section("Settings")
        .action(
            Button::link(
                "Remote and virtual registries",
                format!("/{}/-/registries", owner.name),
            )
            .icon(icons::LuGlobe),
        )
        .action(
            Button::link("Package rules", format!("/{}/-/package-rules", owner.name))
                .icon(icons::LuListChecks),
        )
        .action(
            Button::link(
                "Trusted publishers",
                format!("/{}/-/trusted-publishers", owner.name),
            )
            .icon(icons::LuShield),
        )
        .action(
            Button::link("Import", format!("/{}/-/package-imports", owner.name))
                .icon(icons::LuImport),
        );
    Ok(html! { (deleted) (heading) div.card { div.inside { (form) } } })
}

/// `POST /{owner}/-/packages/settings`.
pub(super) async fn save_settings(
    Extension(registry): Extension<Arc<Registry>>,
    Extension(visitor): Extension<Visitor>,
    Path(name): Path<String>,
    CsrfForm(form): CsrfForm<SettingsForm>,
) -> Result<Redirect, PageError> {
    let access = registry.open_owner(&visitor.viewer, &name).await?;
    let change = PolicyChange {
        default_visibility: Some(form.visibility),
        allow_public_publish: Some(form.allow_public_publish.is_some()),
        allow_partial_indexes: Some(form.allow_partial_indexes.is_some()),
    };
    registry.set_publish_policy(&access, change).await?;
    Ok(redirect(owner_path(&access.owner)).success("The settings were saved."))
}
