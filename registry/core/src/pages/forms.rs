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
        }
    }

    /// Returns the query that selects the form's tab. An image's page has no tabs.
    fn tab(self, package: &Package) -> &'static str {
        match self {
            _ if is_image(package) => "",
            Self::Configure => "?tab=settings",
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
    if let FormAction::RestorePackage = form.action {
        let access = registry.open_owner(&visitor.viewer, &owner).await?;
        registry.restore_package(&access, form.id).await?;
        return Ok(redirect(owner_path(&access.owner)).success(form.action.confirmation()));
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
        FormAction::RestorePackage => unreachable!("handled above"),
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
    let pager = Pager::new(visitor).parameter("deleted_page");
    let deleted = registry.deleted_versions(target, pager.slice()).await?;
    let rows = deleted.items.iter().map(|version| {
        let restore =
            form(visitor, owner, package, "restore-version").hidden("version", &version.name);
        (
            version.name.as_str(),
            version.purge_after,
            restore.inline(restore_button(&version.name)),
        )
    });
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
        (deleted_table("Deleted versions", rows.collect()))
        (pager.links(deleted.total))
        @if target.may_administer() {
            (Heading::section("Settings"))
            div.card { div.inside { (settings) } }
        }
        (DangerZone::new().row("Delete this package", consequence, delete))
    })
}

pub(super) async fn deleted_packages(
    registry: &Registry,
    visitor: &Visitor,
    access: &OwnerAccess<Write>,
) -> Result<Markup, RegistryError> {
    let pager = Pager::new(visitor).parameter("deleted_page");
    let deleted = registry.deleted_packages(access, pager.slice()).await?;
    let rows = deleted.items.iter().map(|package| {
        let restore = form(visitor, &access.owner, package, "restore-package");
        (
            package.name.as_str(),
            package.purge_after,
            restore.inline(restore_button(&package.name)),
        )
    });
    Ok(html! { (deleted_table("Deleted packages", rows.collect())) (pager.links(deleted.total)) })
}

/// Renders rows of a name, the end of its undelete window and a restore form.
fn deleted_table(title: &str, rows: Vec<(&str, Option<Timestamp>, Markup)>) -> Markup {
    html! {
        @if !rows.is_empty() {
            (Heading::section(title))
            div.card.scroll {
                table.data {
                    thead { tr { th { "Name" } th { "Restorable until" } th { span.visually-hidden { "Actions" } } } }
                    @for (name, until, restore) in rows {
                        tr {
                            td.wrap { (name) }
                            td { @if let Some(until) = until { (date(until)) } }
                            td.number { (restore) }
                        }
                    }
                }
            }
        }
    }
}
