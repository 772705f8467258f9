//! The page of tag rules.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_ui::components::{EmptyState, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Form};
use frontend_ui::icons;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;

use super::form::{Filled, Input, Item, errors_of, input_of, parse};
use super::{RulePath, render, row, url};
use crate::edit::{Editor, TagProtectionOption};

const FORM: &[Item] = &[
    Item::Text(
        "name_pattern",
        "Tag name pattern",
        "A name, a pattern such as v*, or a regular expression between slashes.",
    ),
    Item::People("whitelist_usernames", "whitelist_teams"),
];

/// `GET /{owner}/{repo}/settings/tags` and `…/{id}`
pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    editor: Editor,
    Path(path): Path<RulePath>,
) -> Result<Response, PageError> {
    page(&visitor, &editor, &path, None, &Errors::new()).await
}

/// `POST /{owner}/{repo}/settings/tags` and `…/{id}`
pub(super) async fn save(
    visitor: Visitor,
    _: CurrentUser,
    editor: Editor,
    Path(path): Path<RulePath>,
    CsrfForm(input): CsrfForm<Input>,
) -> Result<Response, PageError> {
    let old = path.find(&editor.rules.tags)?;
    let back = redirect(url(&editor.repo, "tags"));
    let errors = match parse(FORM, &input) {
        Err(errors) => errors,
        Ok(options) => match editor.save_tag_rule(old, options).await {
            Ok(_) => return Ok(back.success("The rule was saved.").into_response()),
            Err(error) => errors_of(error, "name_pattern"),
        },
    };
    page(&visitor, &editor, &path, Some(input), &errors).await
}

/// `POST /{owner}/{repo}/settings/tags/{id}/delete`
pub(super) async fn delete(
    _: CurrentUser,
    editor: Editor,
    Path(path): Path<RulePath>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let rule = path.find(&editor.rules.tags)?;
    editor
        .delete(rule.ok_or_else(PageError::not_found)?)
        .await?;
    Ok(redirect(url(&editor.repo, "tags")).success("The rule was deleted."))
}

async fn page(
    visitor: &Visitor,
    editor: &Editor,
    path: &RulePath,
    input: Option<Input>,
    errors: &Errors,
) -> Result<Response, PageError> {
    let (repo, rules) = (&editor.repo, &editor.rules.tags);
    let lists = rules.iter().map(|rule| &rule.settings).collect();
    let names = editor.store.names(repo, lists).await?;
    let edited = path.find(rules)?;
    let stored = edited.map(|rule| input_of(&TagProtectionOption::of(rule, &names)));
    let filled = Filled {
        input: &input.or(stored).unwrap_or_default(),
        errors,
        has_teams: repo.owner.is_organization,
        examples: "",
    };
    let list = url(repo, "tags");
    let form = filled.add_to(Form::post(visitor, visitor.path()), FORM);
    let content = html! {
        (Heading::page("Tag protection").description("Only the listed users and teams may create, move or delete a tag that matches a rule."))
        @if edited.is_some() {
            (Heading::section("Edit tag rule")) (form.submit("Save rule").cancel(&list))
        } @else {
            @if rules.is_empty() {
                (EmptyState::new(icons::LuShield, "No protected tags", "Add a rule below to reserve tags such as those of releases."))
            } @else {
                div.card { ul.list {
                    @for rule in rules {
                        @let people = [names.users(rule), names.teams(rule)].concat().join(", ");
                        (row(visitor, &list, rule, if people.is_empty() { "Nobody" } else { &people }, &html! {}))
                    }
                } }
            }
            (Heading::section("Add a tag rule")) (form.submit("Add rule"))
        }
    };
    render(visitor, repo, ("Tag protection", content), errors).await
}
