//! The page of a repository's settings for pull requests.

use axum::response::{IntoResponse, Response};
use domain::Repository;
use domain::repositories::MessagePart;
use domain::repositories::{Edit, MergeMethod, MergeOption};
use frontend_core::permission::{Maintain, Repo};
use frontend_ui::components::Heading;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;

use super::form::Input;
use super::{render, url};
use crate::scope::Scope;

/// The name, option and label of each checkbox other than those of the methods.
#[rustfmt::skip]
const SWITCHES: [(&str, MergeOption, &str); 8] = [
    ("auto_merge", MergeOption::AutoMerge, "Allow auto-merge"),
    ("rewrite_stacks", MergeOption::Restack, "Rebase stacked branches when the pull request below them is merged"),
    ("suggest_update", MergeOption::SuggestUpdate, "Offer to update a branch that is behind, even if no rule needs it"),
    ("delete_branch", MergeOption::DeleteBranch, "Delete the branch after merging, by default"),
    ("rebase_update", MergeOption::RebaseUpdate, "Allow updating a branch by rebasing it"),
    ("maintainer_edit", MergeOption::MaintainerEdit, "Let maintainers push to branches in forks, by default"),
    ("detect_merge", MergeOption::DetectManualMerge, "Count a pull request as merged when its head is pushed to its base"),
    ("manual_merge", MergeOption::ManualMerge, "Allow marking a pull request as merged by a pushed commit"),
];

fn methods() -> [(&'static str, MergeOption, &'static str); 5] {
    MergeMethod::ALL.map(|method| (method.as_str(), MergeOption::Method(method), method.label()))
}

/// `GET /{owner}/{repo}/settings/pulls`
pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Maintain>,
) -> Result<Response, PageError> {
    let settings = repo.merge_settings;
    let switches = methods().into_iter().chain(SWITCHES);
    let checked = switches.filter(|(_, option, _)| settings.has(*option));
    let input = checked.map(|(name, ..)| (name, "true"));
    let input = input.chain([("default", settings.default_method().as_str())]);
    let input = input.chain(MessagePart::ALL.map(|it| (it.name, it.chosen(settings))));
    let input = input.map(|(name, value)| (name.to_owned(), value.to_owned()));
    page(&visitor, &repo, &input.collect(), &Errors::new()).await
}

/// `POST /{owner}/{repo}/settings/pulls`
pub(super) async fn save(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Maintain>,
    CsrfForm(input): CsrfForm<Input>,
) -> Result<Response, PageError> {
    let switches = methods().into_iter().chain(SWITCHES);
    let options = switches.map(|(name, option, _)| (option, input.contains_key(name)));
    let messages = MessagePart::ALL
        .into_iter()
        .filter_map(|it| it.options(input.get(it.name)?));
    let edit = Edit {
        merge_options: options.chain(messages.flatten()).collect(),
        merge_method: input.get("default").and_then(|it| MergeMethod::parse(it)),
        ..Edit::default()
    };
    let back = redirect(url(&Scope::of(&repo), "pulls"));
    match visitor.state().forge.repositories.edit(&repo, edit).await {
        Ok(_) => Ok(back.success("The settings were saved.").into_response()),
        Err(error) => page(&visitor, &repo, &input, &Errors::from_failure("", &error)).await,
    }
}

async fn page(
    visitor: &Visitor,
    repo: &Repository,
    input: &Input,
    errors: &Errors,
) -> Result<Response, PageError> {
    let checkbox = |form: Form, (name, _, label): (&str, MergeOption, &str)| {
        form.field(Field::checkbox(name, label, input.contains_key(name)))
    };
    let choices = methods().map(|(name, _, label)| (name, label));
    let default = Field::select("default", "Default method", choices).values(input.get("default"));
    let scope = &Scope::of(repo);
    let form = Form::post(visitor, url(scope, "pulls"))
        .edit()
        .errors(errors);
    let form = form.markup(html! { h2.rule-section { "Allowed merge methods" } });
    let form = methods().into_iter().fold(form, checkbox).field(default);
    let form = form.markup(html! { h2.rule-section { "Default messages" } });
    let form = MessagePart::ALL.into_iter().fold(form, |form, part| {
        let choices = part.choices.iter().map(|it| (it.0, it.1));
        form.field(Field::select(part.name, part.label, choices).values(input.get(part.name)))
    });
    let form = form.markup(html! { h2.rule-section { "Branches" } });
    let form = SWITCHES.into_iter().fold(form, checkbox).submit("Save");
    let description = html! {
        "Required reviews and checks are part of " a href=(url(scope, "branches")) { "branch protection" } "."
    };
    let content = html! { (Heading::page("Pull requests").description(description)) (form) };
    render(visitor, scope, ("Pull request settings", content), errors).await
}
