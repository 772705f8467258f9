//! The forms that manage packages. All of them post to `/{owner}/-/packages`.

use std::sync::Arc;

use axum::Extension;
use axum::extract::Path;
use domain::accounts::Owner;
use frontend_core::permission::Write;
use frontend_ui::components::{Button, DangerZone, Heading, Pager, date};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Field, Form};
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use runtime::Timestamp;
use serde::Deserialize;

use crate::limits::MAX_REASON_BYTES;
use crate::pages::components::{action_path, owner_path};
use crate::pages::package_path;
use crate::{
    Authorized, Cascade, OwnerAccess, Package, PackageId, PackageKey, Registry, RegistryError,
    TagPatterns, Version, VersionState, VisibilitySetting,
};

/// The longest reason that a form takes. It is within the limit on bytes in any script.
const MAX_REASON_CHARS: usize = MAX_REASON_BYTES / 4;

const NO_REPOSITORY: &str = "You administer no repository of this owner with that name.";

const VISIBILITIES: [(VisibilitySetting, &str); 4] = [
    (
        VisibilitySetting::Inherit,
        "Same as the linked repository; private without one",
    ),
    (
        VisibilitySetting::Private,
        "Private: those with access to the owner’s packages",
    ),
    (
        VisibilitySetting::Internal,
        "Internal: everyone who is signed in",
    ),
    (VisibilitySetting::Public, "Public: everyone"),
];

#[derive(Deserialize)]
pub(super) struct PackageForm {
    action: FormAction,
    #[serde(rename = "type")]
    package_type: String,
    name: String,
    id: PackageId,
    #[serde(default)]
    version: String,
    visibility: Option<VisibilitySetting>,
    immutable_tags: Option<String>,
    state: Option<VersionState>,
    #[serde(default)]
    reason: String,
    #[serde(default)]
    repository: String,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum FormAction {
    Configure,
    SetState,
    DeleteVersion,
    RestoreVersion,
    DeletePackage,
    RestorePackage,
    PurgeVersion,
    PurgePackage,
    Link,
    Unlink,
}

impl FormAction {
    fn confirmation(self) -> &'static str {
        match self {
            Self::Configure => "The settings were saved.",
            Self::SetState => "The version’s state was changed.",
            Self::DeleteVersion => "The version was deleted.",
            Self::RestoreVersion => "The version was restored.",
            Self::DeletePackage => "The package was deleted.",
            Self::RestorePackage => "The package was restored.",
            Self::PurgeVersion => "The version is being purged.",
            Self::PurgePackage => "The package is being purged.",
            Self::Link => "The repository was linked.",
            Self::Unlink => "The repository was unlinked.",
        }
    }

    /// Returns the query that selects the form's tab. An image's page has no tabs.
    fn tab(self, package: &Package) -> &'static str {
        match self {
            _ if is_image(package) => "",
            Self::Configure | Self::PurgeVersion | Self::Link | Self::Unlink => "?tab=settings",
            _ => "?tab=versions",
        }
    }
}

fn is_image(package: &Package) -> bool {
    package.package_type == "container"
}

pub(super) async fn submit(
    Extension(registry): Extension<Arc<Registry>>,
    Extension(visitor): Extension<Visitor>,
    Path(owner): Path<String>,
    CsrfForm(form): CsrfForm<PackageForm>,
) -> Result<Redirect, PageError> {
    let back = match form.action {
        FormAction::RestorePackage => {
            let access = registry.open_owner(&visitor.viewer, &owner).await?;
            registry.restore_package(&access, form.id).await?;
            owner_path(&access.owner)
        }
        FormAction::PurgePackage => {
            let access = registry.open_owner(&visitor.viewer, &owner).await?;
            registry.purge_package(&access, form.id).await?;
            owner_path(&access.owner)
        }
        _ => return Box::pin(change_package(&registry, &visitor, owner, form)).await,
    };
    Ok(redirect(back).success(form.action.confirmation()))
}

/// Applies a form to a package that is not deleted.
async fn change_package(
    registry: &Registry,
    visitor: &Visitor,
    owner: String,
    form: PackageForm,
) -> Result<Redirect, PageError> {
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
    let mut next =
        package_path(target.owner(), target.package()?) + form.action.tab(target.package()?);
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
        FormAction::SetState => {
            let state = form.state.ok_or(RegistryError::Invalid {
                field: "state",
                rule: "use active, deprecated or yanked",
            })?;
            registry
                .set_state(&target, &form.version, state, form.reason.trim())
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
        FormAction::PurgeVersion => {
            let target = registry.open(&visitor.viewer, target.key.clone()).await?;
            registry.purge_version(&target, &form.version).await?;
        }
        FormAction::Link => match registry.link(&target, Some(form.repository.trim())).await {
            Err(RegistryError::RepositoryNotFound) => {
                return Ok(redirect(next).error(NO_REPOSITORY));
            }
            linked => linked?,
        },
        FormAction::Unlink => registry.link(&target, None).await?,
        FormAction::RestorePackage | FormAction::PurgePackage => unreachable!("handled by submit"),
    }
    Ok(redirect(next).success(form.action.confirmation()))
}

/// Returns the hidden fields that name an action and its package.
fn hidden_fields(package: &Package, action: &str) -> [(&'static str, String); 4] {
    [
        ("action", action.to_owned()),
        ("type", package.package_type.clone()),
        ("name", package.name.clone()),
        ("id", package.id.to_string()),
    ]
}

fn form(visitor: &Visitor, owner: &Owner, package: &Package, action: &str) -> Form {
    let form = Form::post(visitor, owner_path(owner));
    let fields = hidden_fields(package, action).into_iter();
    fields.fold(form, |form, (name, value)| form.hidden(name, value))
}

fn confirm(
    visitor: &Visitor,
    owner: &Owner,
    package: &Package,
    action: &str,
    label: &str,
) -> Confirm {
    let dialog = Confirm::new(visitor, owner_path(owner), label);
    let fields = hidden_fields(package, action).into_iter();
    fields.fold(dialog, |dialog, (name, value)| dialog.hidden(name, value))
}

fn restore_button(name: &str) -> Button {
    Button::submit("Restore")
        .small()
        .aria_label(format!("Restore {name}"))
}

/// Completes the dialog that ends the undelete window of a version or package.
fn purge_button(dialog: Confirm, name: &str) -> Confirm {
    let button = Button::plain("Purge").small().danger();
    dialog
        .title(format!("Purge {name}?"))
        .message("It is removed for good, and cannot be restored.")
        .trigger(button.aria_label(format!("Purge {name}")))
}

/// A button that deletes a version, after a confirmation.
pub fn delete_version_button(
    visitor: &Visitor,
    owner: &Owner,
    package: &Package,
    version: &str,
) -> Confirm {
    let button = Button::plain("Delete").small().danger();
    confirm(visitor, owner, package, "delete-version", "Delete version")
        .hidden("version", version)
        .title(format!("Delete {version}?"))
        .message(
            "Clients can no longer download it. You can restore it until its undelete window ends.",
        )
        .trigger(button.aria_label(format!("Delete {version}")))
}

/// A link to the form that promotes a version to another owner.
pub fn promote_button(package: &Package, version: &str) -> Button {
    Button::link("Promote", action_path(package, "promote", version))
        .small()
        .aria_label(format!("Promote {version}"))
}

/// The buttons that deprecate or yank a version, or make it active again.
pub fn state_buttons(
    visitor: &Visitor,
    owner: &Owner,
    package: &Package,
    version: &Version,
) -> Markup {
    let name = &version.name;
    let dialog = |state: VersionState, verb: &str, consequence: &str| {
        confirm(
            visitor,
            owner,
            package,
            "set-state",
            &format!("{verb} version"),
        )
        .hidden("version", name)
        .hidden("state", state.as_str())
        .title(format!("{verb} {name}?"))
        .message(consequence)
        .field(Field::text("reason", "Reason").max_length(MAX_REASON_CHARS))
        .trigger(
            Button::plain(verb)
                .small()
                .aria_label(format!("{verb} {name}")),
        )
    };
    html! {
        @if version.state == VersionState::Active {
            (dialog(VersionState::Deprecated, "Deprecate", "It stays listed. Clients that support it show a warning."))
        } @else {
            (form(visitor, owner, package, "set-state").hidden("version", name).hidden("state", "active")
                .inline(Button::submit("Reactivate").small().aria_label(format!("Reactivate {name}"))))
        }
        @if version.state != VersionState::Yanked {
            (dialog(VersionState::Yanked, "Yank", "Clients no longer choose it. Its files can still be downloaded."))
        }
    }
}

pub(super) fn visibility_field(label: &str, value: VisibilitySetting) -> Field {
    let choices = VISIBILITIES.map(|(setting, label)| (setting.as_str(), label));
    Field::select("visibility", label, choices).value(value.as_str())
}

/// The owner's part of a package page: deleted versions, settings and deletion.
#[boxed::future]
pub async fn management(
    registry: &Registry,
    visitor: &Visitor,
    target: &Authorized<Write>,
) -> Result<Markup, RegistryError> {
    let (owner, package) = (target.owner(), target.package()?);
    let deleted = deleted_versions(registry, visitor, target).await?;
    let (label, example, effect) = match is_image(package) {
        true => (
            "Immutable tags",
            "v*",
            "A matching tag cannot be moved or deleted.",
        ),
        false => (
            "Immutable versions",
            "1.*",
            "A matching version cannot be deleted, and its files cannot be replaced or removed.",
        ),
    };
    let patterns =
        html! { "Patterns such as " code { (example) } ", separated by spaces. " (effect) };
    let settings = form(visitor, owner, package, "configure")
        .edit_on(visitor.address())
        .field(visibility_field("Visibility", package.setting))
        .field(
            Field::text("immutable_tags", label)
                .value(package.immutable_tags.as_str())
                .hint(patterns),
        )
        .submit("Save");
    let consequence =
        "You can restore it from the list of packages until its undelete window ends.";
    let delete = confirm(
        visitor,
        owner,
        package,
        "delete-package",
        "Delete this package",
    )
    .message(consequence);
    Ok(html! {
        (deleted)
        @if target.may_administer() {
            (Heading::section("Settings"))
            div.card { div.inside { (settings) } }
            (link_section(registry, visitor, owner, package).await?)
        }
        (DangerZone::new().row("Delete this package", consequence, delete))
    })
}

/// Renders the linked repository with a button that unlinks it, or the form that links one.
async fn link_section(
    registry: &Registry,
    visitor: &Visitor,
    owner: &Owner,
    package: &Package,
) -> Result<Markup, RegistryError> {
    let effect =
        "Its writers can publish the package, and its administrators can change the settings.";
    let linked = registry.repository(&visitor.viewer, package).await?;
    let unlink = confirm(visitor, owner, package, "unlink", "Unlink repository").message(
        "Access through the repository ends. A package that has its visibility becomes private.",
    );
    let field = Field::text("repository", "Repository")
        .pick_repositories(&owner.name)
        .required()
        .hint(effect);
    Ok(html! {
        (Heading::section("Linked repository"))
        div.card { div.inside {
            @if package.repository_id.is_some() {
                div.row {
                    div.grow {
                        @if let Some(name) = linked.map(|it| it.full_name()) { a.wrap href={ "/" (name) } { (name) } }
                        div.faint { (effect) }
                    }
                    (unlink)
                }
            } @else {
                (form(visitor, owner, package, "link").field(field).submit("Link repository"))
            }
        } }
    })
}

async fn deleted_versions(
    registry: &Registry,
    visitor: &Visitor,
    target: &Authorized<Write>,
) -> Result<Markup, RegistryError> {
    let (owner, package) = (target.owner(), target.package()?);
    let pager = Pager::new(visitor).parameter("deleted_page");
    let deleted = registry.deleted_versions(target, pager.slice()).await?;
    let rows = deleted.items.iter().map(|version| {
        let name = version.name.as_str();
        let restore = form(visitor, owner, package, "restore-version").hidden("version", name);
        let purge = confirm(visitor, owner, package, "purge-version", "Purge version")
            .hidden("version", name);
        let buttons = html! {
            (restore.inline(restore_button(name)))
            @if target.may_administer() { (purge_button(purge, name)) }
        };
        (name, version.purge_after, buttons)
    });
    Ok(html! { (deleted_table("Deleted versions", rows.collect())) (pager.links(deleted.total)) })
}

pub(super) async fn deleted_packages(
    registry: &Registry,
    visitor: &Visitor,
    access: &OwnerAccess<Write>,
    may_purge: bool,
) -> Result<Markup, RegistryError> {
    let pager = Pager::new(visitor).parameter("deleted_page");
    let deleted = registry.deleted_packages(access, pager.slice()).await?;
    let rows = deleted.items.iter().map(|package| {
        let (owner, name) = (&access.owner, package.name.as_str());
        let purge = confirm(visitor, owner, package, "purge-package", "Purge package");
        let buttons = html! {
            (form(visitor, owner, package, "restore-package").inline(restore_button(name)))
            @if may_purge { (purge_button(purge, name)) }
        };
        (name, package.purge_after, buttons)
    });
    Ok(html! { (deleted_table("Deleted packages", rows.collect())) (pager.links(deleted.total)) })
}

/// Renders rows of a name, the end of its undelete window and its buttons.
fn deleted_table(title: &str, rows: Vec<(&str, Option<Timestamp>, Markup)>) -> Markup {
    html! {
        @if !rows.is_empty() {
            (Heading::section(title))
            div.card.scroll {
                table.data {
                    thead { tr { th { "Name" } th { "Restorable until" } th { span.visually-hidden { "Actions" } } } }
                    @for (name, until, buttons) in rows {
                        tr {
                            td.wrap { (name) }
                            td { @if let Some(until) = until { (date(until)) } }
                            td { div.row { (buttons) } }
                        }
                    }
                }
            }
        }
    }
}
