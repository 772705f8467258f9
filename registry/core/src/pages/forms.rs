//! The forms that manage packages. All of them post to `/{owner}/-/packages`.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Request};
use axum::response::Redirect;
use domain::accounts::Owner;
use frontend_core::permission::Write;
use frontend_ui::error::PageError;
use frontend_ui::form::{check_own, read_form};
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use runtime::Timestamp;
use serde::Deserialize;

use crate::pages::components::owner_path;
use crate::pages::{PageNumber, date, package_path};
use crate::{
    Authorized, Cascade, OwnerAccess, Package, PackageId, PackageKey, Registry, RegistryError,
    TagPatterns, VisibilitySetting,
};

const VISIBILITIES: [(VisibilitySetting, &str); 4] = [
    (
        VisibilitySetting::Inherit,
        "Same as the linked repository; private without one",
    ),
    (
        VisibilitySetting::Private,
        "Private: the owner and administrators",
    ),
    (
        VisibilitySetting::Internal,
        "Internal: everyone who is signed in",
    ),
    (VisibilitySetting::Public, "Public: everyone"),
];

#[derive(Deserialize)]
struct Form {
    token: String,
    action: FormAction,
    #[serde(rename = "type")]
    package_type: String,
    name: String,
    id: PackageId,
    #[serde(default)]
    version: String,
    visibility: Option<VisibilitySetting>,
    immutable_tags: Option<String>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum FormAction {
    Configure,
    DeleteVersion,
    RestoreVersion,
    DeletePackage,
    RestorePackage,
}

pub(super) async fn submit(
    Extension(registry): Extension<Arc<Registry>>,
    Extension(visitor): Extension<Visitor>,
    Path(owner): Path<String>,
    request: Request,
) -> Result<Redirect, PageError> {
    let form: Form = read_form(&registry.state, request).await?;
    check_own(visitor.form_token.as_deref(), &form.token)?;
    if let FormAction::RestorePackage = form.action {
        let access = registry.open_owner(&visitor.viewer, &owner).await?;
        registry.restore_package(&access, form.id).await?;
        return Ok(Redirect::to(&owner_path(&access.owner)));
    }
    let (package_type, name) = (form.package_type, form.name);
    let key = PackageKey {
        owner,
        package_type,
        name,
    };
    let target = registry.open::<Write>(&visitor.viewer, key).await?;
    // The page may be older than the package that has its name now.
    if target.package()?.id != form.id {
        return Err(RegistryError::PackageNotFound.into());
    }
    let mut next = package_path(target.owner(), target.package()?);
    match form.action {
        FormAction::Configure => {
            let target = registry.open(&visitor.viewer, target.key.clone()).await?;
            let patterns = form
                .immutable_tags
                .map(|text| TagPatterns::new(text.split_whitespace()));
            registry
                .configure(&target, form.visibility, patterns.transpose()?.as_ref())
                .await?;
        }
        FormAction::DeleteVersion => {
            registry
                .delete_version(target, &form.version, Cascade::Unused)
                .await?
        }
        FormAction::RestoreVersion => registry.restore_version(&target, &form.version).await?,
        FormAction::DeletePackage => {
            registry.delete_package(&target).await?;
            next = owner_path(target.owner());
        }
        FormAction::RestorePackage => unreachable!("handled above"),
    }
    Ok(Redirect::to(&next))
}

fn form(
    visitor: &Visitor,
    owner: &Owner,
    package: &Package,
    action: &str,
    fields: &Markup,
) -> Markup {
    html! {
        form method="post" action=(owner_path(owner)) {
            input type="hidden" name="token" value=[visitor.form_token.as_deref()];
            input type="hidden" name="action" value=(action);
            input type="hidden" name="type" value=(package.package_type);
            input type="hidden" name="name" value=(package.name);
            input type="hidden" name="id" value=(package.id);
            (fields)
        }
    }
}

fn version_button(label: &str, version: &str) -> Markup {
    html! { button.plain name="version" value=(version) aria-label={ (label) " " (version) } { (label) } }
}

/// A button that deletes a version.
pub fn delete_version_button(
    visitor: &Visitor,
    owner: &Owner,
    package: &Package,
    version: &str,
) -> Markup {
    form(
        visitor,
        owner,
        package,
        "delete-version",
        &version_button("Delete", version),
    )
}

/// The owner's part of a package page: deleted versions, settings and deletion.
pub async fn management(
    registry: &Registry,
    visitor: &Visitor,
    target: &Authorized<Write>,
    number: PageNumber,
) -> Result<Markup, RegistryError> {
    let (owner, package) = (target.owner(), target.package()?);
    let deleted = registry
        .deleted_versions(target, number.deleted_slice())
        .await?;
    let rows = deleted.items.iter().map(|version| {
        let restore = form(
            visitor,
            owner,
            package,
            "restore-version",
            &version_button("Restore", &version.name),
        );
        (version.name.as_str(), version.purge_after, restore)
    });
    let settings = html! {
        label for="visibility" { "Visibility" }
        select #visibility name="visibility" {
            @for (setting, label) in VISIBILITIES {
                option value=(setting.as_str()) selected[setting == package.setting] { (label) }
            }
        }
        label for="immutable-tags" { "Immutable tags" }
        input #immutable-tags name="immutable_tags" value=(package.immutable_tags.as_str());
        p.faint { "Patterns such as " code { "v*" } ", separated by spaces. A matching tag cannot be moved or deleted." }
        button { "Save" }
    };
    let delete = html! {
        p.faint { "A deleted package can be restored from the list of packages until its undelete window ends." }
        button.danger { "Delete this package" }
    };
    Ok(html! {
        (deleted_table("Deleted versions", rows.collect()))
        (number.deleted_links(deleted.total))
        h2 { "Settings" }
        div.card.settings {
            div.inside { (form(visitor, owner, package, "configure", &settings)) }
            div.inside { (form(visitor, owner, package, "delete-package", &delete)) }
        }
    })
}

pub(super) async fn deleted_packages(
    registry: &Registry,
    visitor: &Visitor,
    access: &OwnerAccess<Write>,
    number: PageNumber,
) -> Result<Markup, RegistryError> {
    let deleted = registry
        .deleted_packages(access, number.deleted_slice())
        .await?;
    let rows = deleted.items.iter().map(|package| {
        let button = html! { button.plain aria-label={ "Restore " (package.name) } { "Restore" } };
        (
            package.name.as_str(),
            package.purge_after,
            form(visitor, &access.owner, package, "restore-package", &button),
        )
    });
    Ok(
        html! { (deleted_table("Deleted packages", rows.collect())) (number.deleted_links(deleted.total)) },
    )
}

/// Renders rows of a name, the end of its undelete window and a restore form.
fn deleted_table(title: &str, rows: Vec<(&str, Option<Timestamp>, Markup)>) -> Markup {
    html! {
        @if !rows.is_empty() {
            h2 { (title) }
            div.card.scroll {
                table.data {
                    thead { tr { th { "Name" } th { "Restorable until" } th {} } }
                    @for (name, until, restore) in rows {
                        tr {
                            td { (name) }
                            td { @if let Some(until) = until { (date(until)) } }
                            td.number { (restore) }
                        }
                    }
                }
            }
        }
    }
}
