//! Form fields that several pages share.

use domain::Namespace;
use domain::limits::{DESCRIPTION, REPOSITORY_NAME};
use domain::repositories::RepositoryVisibility;
use frontend_repositories::FieldError;
use frontend_ui::error::PageError;
use frontend_ui::form::{Choice, Field};
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;

/// Returns a select box with the accounts in which the visitor may create repositories.
pub(super) async fn owner_field(visitor: &Visitor, selected: &str) -> Result<Field, PageError> {
    let organizations = &visitor.state().forge.organizations;
    let namespaces = organizations.creatable_namespaces(&visitor.viewer).await?;
    let mut names = Vec::from_iter(namespaces.into_iter().map(|it| it.owner.name));
    // A site administrator may also create repositories where they are no member.
    let requested = organizations.namespace(&visitor.viewer, selected).await?;
    let may_create = |it: &Namespace| {
        domain::permissions::authorize_namespace(&visitor.viewer, it) == domain::Access::Granted
    };
    let selected = requested.filter(may_create).map(|it| it.owner.name);
    names.extend(selected.clone().filter(|name| !names.contains(name)));
    let choices = names.into_iter().map(|name| (name.clone(), name));
    Ok(Field::select("owner", "Owner", choices).values(selected))
}

/// Finds the account that the owner field names.
pub(super) async fn find_owner(visitor: &Visitor, name: &str) -> Result<Namespace, FieldError> {
    let organizations = &visitor.state().forge.organizations;
    let found = organizations.namespace(&visitor.viewer, name.trim()).await;
    let missing = || FieldError::invalid("owner", "there is no such user or organisation");
    found.map_err(FieldError::other)?.ok_or_else(missing)
}

pub(super) fn name_field(value: &str) -> Field {
    let field = Field::text("name", "Repository name")
        .value(value)
        .autocomplete("off");
    field.max_length(REPOSITORY_NAME).required()
}

pub(super) fn description_field(value: &str) -> Field {
    Field::text("description", "Description")
        .value(value)
        .max_length(DESCRIPTION)
}

pub(super) fn visibility_field(selected: &str) -> Field {
    let choices = [
        (
            "private",
            "Private",
            icons::LuLock,
            "Only people who are given access can see it.",
        ),
        (
            "internal",
            "Internal",
            icons::LuBuilding,
            "Everyone who is signed in can see it.",
        ),
        (
            "public",
            "Public",
            icons::LuGlobe,
            "Anyone can see it, without signing in.",
        ),
    ];
    let choices = choices
        .map(|(value, label, icon, text)| Choice::new(value, label).icon(icon).description(text));
    Field::radios("visibility", "Visibility", choices).value(selected)
}

pub(super) fn parse_visibility(text: &str) -> Result<RepositoryVisibility, FieldError> {
    let invalid = || FieldError::invalid("visibility", "choose private, internal or public");
    RepositoryVisibility::parse(text).ok_or_else(invalid)
}
