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

use super::form::{Filled, Input, Item, errors_of, input_of, items_for, parse};
use super::{RulePath, inherited_list, render, row, url};
use crate::Allowlist;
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
    let back = redirect(url(&editor.scope, "tags"));
    let errors = match parse(&items_for(&editor.scope, FORM), &input) {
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
    Ok(redirect(url(&editor.scope, "tags")).success("The rule was deleted."))
}

async fn page(
    visitor: &Visitor,
    editor: &Editor,
    path: &RulePath,
    input: Option<Input>,
    errors: &Errors,
) -> Result<Response, PageError> {
    let (scope, rules) = (&editor.scope, &editor.rules.tags);
    let inherited = editor.inherited().await?.tags;
    let lists = rules
        .iter()
        .chain(&inherited)
        .map(|rule| &rule.settings)
        .collect();
    let names = editor.store.names(scope, lists).await?;
    let summary = |list: &Allowlist| {
        let people = [names.users(list), names.teams(list)].concat().join(", ");
        if people.is_empty() {
            "Nobody".to_owned()
        } else {
            people
        }
    };
    let (edited, blank) = (path.find(rules)?, editor.blank::<Allowlist>());
    let stored = input_of(&TagProtectionOption::of(edited.unwrap_or(&blank), &names));
    let filled = Filled {
        input: &input.unwrap_or(stored),
        errors,
        owner: scope.owner(),
        checks: &[],
    };
    let list = url(scope, "tags");
    let form = filled.add_to(Form::post(visitor, visitor.path()), &items_for(scope, FORM));
    let sets = super::rulesets::overview(editor, crate::Target::Tag).await?;
    let content = html! {
        (Heading::page("Tag protection").description("Only the listed users and teams may create, move or delete a tag that matches a rule."))
        @if edited.is_some() {
            (Heading::section("Edit tag rule")) (form.edit().submit("Save rule").cancel(&list))
        } @else {
            @if rules.is_empty() && inherited.is_empty() && sets.0.is_empty() {
                (EmptyState::new(icons::LuShield, "No protected tags", "Add a rule below to reserve tags such as those of releases."))
            } @else if !rules.is_empty() {
                div.card { ul.list {
                    @for rule in rules {
                        (row(visitor, &list, rule, &summary(&rule.settings)))
                    }
                } }
            }
            (inherited_list(scope, &inherited, summary))
            (sets)
            (Heading::section("Add a tag rule")) (form.submit("Add rule"))
        }
    };
    render(visitor, scope, ("Tag protection", content), errors).await
}
