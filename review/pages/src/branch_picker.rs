//! The menus that choose the branches of a new pull request.

use domain::Repository;
use domain::repositories::Filter;
use frontend_ui::components::{Button, Link, Menu, icon};
use frontend_ui::error::PageError;
use frontend_ui::form::{Errors, Field};
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use tracker_ui::Context;

use crate::limits::{SUGGESTED_BRANCHES, SUGGESTED_FORKS};
use crate::new::branch_names;

/// Lists some forks of a repository to which the visitor was given access.
pub(crate) async fn own_forks(
    visitor: &Visitor,
    repo: &Repository,
) -> Result<Vec<Repository>, PageError> {
    let Some(user) = visitor.user() else {
        return Ok(Vec::new());
    };
    let own = Filter {
        granted_to: Some(user.id),
        fork_of: Some(repo.key),
        ..Filter::default()
    };
    let repositories = &visitor.state().forge.repositories;
    Ok(repositories
        .list_uncounted(&visitor.viewer, &own, SUGGESTED_FORKS)
        .await?)
}

/// Renders a menu for each branch, and text fields for branches that the menus lack.
pub(crate) async fn render(
    context: &Context,
    base: &str,
    head: &str,
    errors: &Errors,
) -> Result<Markup, PageError> {
    let Context { visitor, repo, .. } = context;
    let bases = branch_names(visitor, repo, "").await?;
    let mut heads = Vec::new();
    for fork in own_forks(visitor, repo).await? {
        heads.extend(branch_names(visitor, &fork, &format!("{}:", fork.owner.name)).await?);
    }
    heads.extend(bases.iter().cloned());
    let menu = |parameter: &str, label: &str, value: &str, names: &[String]| {
        let link = |name: &String| {
            Link::new(name, visitor.query_with(parameter, name)).current(name == value)
        };
        let shown = if value.is_empty() {
            "choose a branch"
        } else {
            value
        };
        Menu::new(html! { span.faint { (label) ": " } span.truncate { (shown) } })
            .filter("Find a branch")
            .links(names.iter().map(link))
    };
    let field = |name: &str, label: &str, value: &str, names: &[String]| {
        Field::text(name, label)
            .value(value)
            .suggestions(names)
            .autocomplete("off")
            .required()
            .errors(errors)
    };
    let needs_fields =
        errors.get("base").or(errors.get("head")).is_some() || heads.len() >= SUGGESTED_BRANCHES;
    Ok(html! {
        div.branch-pickers {
            (menu("base", "base", base, &bases)) (icon(icons::LuArrowLeft)) (menu("head", "compare", head, &heads))
            details.branch-fields open[needs_fields] {
                summary { "Enter another branch or fork" }
                form.compare-picker method="get" action={ "/" (repo.full_name()) "/pulls/new" } {
                    (field("base", "Merge into", base, &bases))
                    (field("head", "From", head, &heads).placeholder("branch, or owner:branch in a fork"))
                    (Button::submit("Compare"))
                }
            }
        }
    })
}
