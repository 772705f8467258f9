//! The names that the pickers of forms offer.

use axum::Json;
use domain::Slice;
use domain::accounts::UserFilter;
use domain::organizations::{OrganizationFilter, TeamFilter};
use domain::permissions::Audience;
use domain::repositories::Filter;
use frontend_ui::error::PageError;
use frontend_ui::visitor::{CurrentUser, Visitor};
use serde::Serialize;

const OFFERED: Slice = Slice {
    limit: 8,
    offset: 0,
};
const WORD_BYTES: usize = 100;

#[derive(Serialize)]
pub(crate) struct Completion {
    text: String,
    detail: String,
}

/// `GET /-/completions?kind=&owner=&word=`. It offers only what the visitor may list.
pub(crate) async fn show(
    _: CurrentUser,
    visitor: Visitor,
) -> Result<Json<Vec<Completion>>, PageError> {
    let [kind, owner, word] =
        ["kind", "owner", "word"].map(|it| visitor.query(it).unwrap_or_default());
    let (forge, viewer, text) = (&visitor.state().forge, &visitor.viewer, word.as_str());
    let (organizations, mut found) = (&forge.organizations, Vec::new());
    if text.len() > WORD_BYTES || text.contains('\0') {
        return Ok(Json(Vec::new()));
    }
    match (
        kind.as_str(),
        organizations.namespace(viewer, &owner).await?,
    ) {
        ("users" | "owners", _) => {
            found = accounts(&visitor, text, kind == "owners").await?;
        }
        ("teams", Some(namespace)) if namespace.includes(viewer, Audience::Members) => {
            let filter = TeamFilter {
                organization: Some(namespace.owner.id),
                text,
                viewer: Some(viewer),
                ..TeamFilter::default()
            };
            found.extend(
                organizations
                    .teams(&filter, OFFERED)
                    .await?
                    .items
                    .into_iter()
                    .map(|it| (it.settings.name, it.settings.description)),
            );
        }
        ("repositories", Some(namespace)) => {
            let filter = Filter {
                owner: Some(namespace.owner.id),
                text: Some(text),
                ..Filter::default()
            };
            let repositories = forge
                .repositories
                .list_uncounted(viewer, &filter, OFFERED)
                .await?;
            found.extend(repositories.into_iter().map(|it| (it.name, String::new())));
        }
        _ => {}
    }
    found.sort();
    found.dedup();
    Ok(Json(
        found
            .into_iter()
            .map(|(text, detail)| Completion { text, detail })
            .collect(),
    ))
}

/// Returns the names and full names of matching accounts.
async fn accounts(
    visitor: &Visitor,
    text: &str,
    has_organizations: bool,
) -> Result<Vec<(String, String)>, PageError> {
    let (forge, viewer) = (&visitor.state().forge, &visitor.viewer);
    let (organizations, mut found) = (&forge.organizations, Vec::new());
    let exact = organizations
        .namespace(viewer, text)
        .await?
        .map(|it| it.owner);
    found.extend(
        exact
            .filter(|it| has_organizations || !it.is_organization)
            .map(|it| (it.name, it.full_name)),
    );
    let users = forge
        .accounts
        .list(
            viewer,
            UserFilter {
                text,
                ..UserFilter::default()
            },
            OFFERED,
        )
        .await?;
    found.extend(users.items.into_iter().map(|it| (it.name, it.full_name)));
    if has_organizations {
        let page = organizations
            .list(viewer, &OrganizationFilter { text, member: None }, OFFERED)
            .await?;
        found.extend(
            page.items
                .into_iter()
                .map(|it| (it.owner.name, it.owner.full_name)),
        );
    }
    Ok(found)
}
