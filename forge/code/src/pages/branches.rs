//! Lists, creates and deletes branches.

use std::cmp::Reverse;
use std::sync::LazyLock;

use axum::response::{IntoResponse, Response};
use domain::protection::BranchProtection;
use domain::statuses::StatusState;
use frontend_code_ui::{CodePage, CommitSummary, Subjects, WritePage, status_link};
use frontend_content::{Accounts, Expected, Revision, create_branch, delete_branch};
use frontend_core::error::public_message;
use frontend_core::request::encode_path;
use frontend_ui::components::{
    Button, EmptyState, Heading, Pager, Tone, badge, copy_button, relative_seconds, search_form,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::redirect::{Redirect, redirect};
use git_id::ObjectId;
use git_pack::ReadError;
use git_serve::Reference;
use git_services::Services;
use maud::{Markup, html};
use quick_cache::sync::Cache;
use serde::Deserialize;

use crate::limits::{CACHED_DIVERGENCES, MAX_SUGGESTED_REFS};
use crate::pages::compare::compare_url;
use crate::pages::toolbar::{BRANCHES, ref_names};

/// The numbers of commits by which the second commit is behind and ahead of the first.
static DIVERGENCES: LazyLock<Cache<[ObjectId; 2], [usize; 2]>> =
    LazyLock::new(|| Cache::new(CACHED_DIVERGENCES));

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct BranchForm {
    name: String,
    /// The revision at which a new branch starts.
    source: String,
}

struct Branch {
    name: String,
    tip: CommitSummary,
    /// The commits behind and ahead of the default branch.
    divergence: Option<[usize; 2]>,
    protection: Option<BranchProtection>,
    status: Option<StatusState>,
    /// The link to its pull request.
    pull: Option<Markup>,
}

/// `GET /{owner}/{repo}/branches`: lists the default branch, then the others by their last commit.
pub(super) async fn list(page: CodePage) -> Result<Response, PageError> {
    let form = BranchForm {
        source: page.default_branch().to_owned(),
        ..BranchForm::default()
    };
    respond(&page, &form, &Errors::new()).await
}

/// `POST /{owner}/{repo}/branches`: creates a branch.
pub(super) async fn create(
    WritePage { page, writer }: WritePage,
    CsrfForm(form): CsrfForm<BranchForm>,
) -> Result<Response, PageError> {
    let start = match Revision::resolve_branch_first(
        &page.view,
        form.source.trim(),
        Expected::Commit,
    )
    .await
    {
        Ok(revision) => revision.tip,
        Err(error) => return respond(&page, &form, &Errors::from_failure("source", &error)).await,
    };
    let name = form.name.trim().to_owned();
    let url = format!("{}/src/branch/{}", page.url, encode_path(&name));
    let message = format!("The branch {name} was created.");
    match writer
        .write(move |context| create_branch(context.refs, &name, start))
        .await
    {
        Ok(_) => Ok(redirect(url).success(message).into_response()),
        Err(error) => respond(&page, &form, &Errors::from_failure("name", &error)).await,
    }
}

/// `POST /{owner}/{repo}/branches/delete`: deletes a branch.
pub(super) async fn delete(
    WritePage { page, writer }: WritePage,
    CsrfForm(form): CsrfForm<BranchForm>,
) -> Redirect {
    let (back, name) = (
        redirect(format!("{}/branches", page.url)),
        form.name.clone(),
    );
    match writer
        .write(move |context| delete_branch(context.refs, &name))
        .await
    {
        Ok(update) => {
            let id = update.old.map(|id| id.to_string()).unwrap_or_default();
            back.success(format!(
                "The branch {} was deleted. It was at {id}.",
                form.name
            ))
        }
        Err(error) => back.error(public_message(&error)),
    }
}

async fn respond(
    page: &CodePage,
    form: &BranchForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let (pager, text) = (Pager::new(&page.visitor), page.query("q").to_lowercase());
    let (refs, slice) = (page.view.snapshot(), pager.slice());
    let read = page.view.run(move |services| {
        let mut dated = Vec::new();
        for branch in refs.beginning_with(BRANCHES) {
            if branch.name.as_str()[BRANCHES.len()..]
                .to_lowercase()
                .contains(&text)
            {
                let time = services
                    .objects
                    .commit(&branch.id)?
                    .map(|commit| commit.committer.time);
                dated.push((
                    refs.head_target() != Some(&branch.name),
                    Reverse(time),
                    branch,
                ));
            }
        }
        dated.sort_by_key(|(is_other, time, _)| (*is_other, *time));
        let shown = dated
            .iter()
            .skip(usize::try_from(slice.offset).unwrap_or(usize::MAX));
        let shown = shown.take(slice.limit as usize);
        let shown = shown.map(|(is_other, _, branch)| {
            Branch::read(services, branch, refs.head_id().filter(|_| *is_other))
        });
        Ok((shown.collect::<Result<Vec<_>, _>>()?, dated.len()))
    });
    let (mut branches, total) = read.await?;
    add_details(page, &mut branches).await?;
    let subjects = Subjects::load(page, branches.iter().map(|it| &it.tip).collect()).await;
    let accounts = page
        .accounts(
            branches
                .iter()
                .map(|branch| branch.tip.author.email.as_str())
                .collect(),
        )
        .await?;
    let compare =
        Button::link("Compare", format!("{}/compare", page.url)).icon(icons::LuGitCompareArrows);
    let content = html! {
        (Heading::page("Branches").action(compare))
        @if page.can_write() && !page.view.refs().refs().is_empty() { (creation_form(page, form, errors)) }
        div.tools { (search_form(&page.visitor, "Find a branch")) }
        @if branches.is_empty() {
            (EmptyState::new(icons::LuGitBranch, "No branches found", "Change the search, or push a branch."))
        } @else {
            div.card { ul.list { @for branch in &branches { (branch.render(page, &accounts, &subjects)) } } }
        }
        (pager.links(total as u64))
    };
    Ok((errors.status(), page.render("Branches", content).await?).into_response())
}

/// Adds the protection, the status and the pull request of each branch.
async fn add_details(page: &CodePage, branches: &mut [Branch]) -> Result<(), PageError> {
    let (forge, viewer) = (&page.visitor.state().forge, &page.visitor.viewer);
    let names: Vec<_> = branches.iter().map(|it| it.name.as_str()).collect();
    let tips: Vec<_> = branches.iter().map(|branch| branch.tip.id).collect();
    let protections = forge
        .protected_branches
        .describe(viewer, &page.repo, &names);
    let protections = protections.await?;
    let states = forge.statuses.combined(page.repo.key, &tips).await?;
    let heads = Vec::from_iter(branches.iter().map(|it| (it.name.clone(), it.tip.id)));
    let links = page.visitor.cross_links();
    let mut pulls = links
        .pulls_of_branches(&page.visitor, &page.repo, &heads)
        .await;
    for (branch, protection) in branches.iter_mut().zip(protections) {
        branch.pull = pulls.remove(&branch.name);
        branch.protection = protection;
        branch.status = states.get(&branch.tip.id).copied();
    }
    Ok(())
}

fn creation_form(page: &CodePage, form: &BranchForm, errors: &Errors) -> Markup {
    let source = Field::text("source", "Start from")
        .value(&form.source)
        .hint("A branch, tag or commit.");
    let form = Form::post(&page.visitor, format!("{}/branches", page.url))
        .errors(errors)
        .field(
            Field::text("name", "Branch name")
                .value(&form.name)
                .required(),
        )
        .field(source.suggestions(ref_names(page, BRANCHES, "").take(MAX_SUGGESTED_REFS)))
        .submit("Create branch");
    html! { div.card { details open[!errors.is_empty()] { summary { "New branch" } div.inside { (form) } } } }
}

impl Branch {
    fn read(
        services: &dyn Services,
        branch: &Reference,
        default: Option<ObjectId>,
    ) -> Result<Self, ReadError> {
        let count = |default: ObjectId| {
            DIVERGENCES.get_or_insert_with(&[default, branch.id], || {
                let comparison = services.compare(&default, &branch.id)?;
                Ok::<_, ReadError>([comparison.behind, comparison.ahead.len()])
            })
        };
        Ok(Self {
            name: branch.name.as_branch().unwrap_or_default().to_owned(),
            tip: CommitSummary::read(services.objects(), &branch.id)?,
            divergence: default.map(count).transpose()?,
            protection: None,
            status: None,
            pull: None,
        })
    }

    fn render(&self, page: &CodePage, accounts: &Accounts<'_>, subjects: &Subjects) -> Markup {
        let (name, default) = (&self.name, page.default_branch());
        html! {
            li.row.ref-row {
                div.grow {
                    div.row {
                        a.name.mono href={ (page.url) "/src/branch/" (encode_path(name)) } { (name) }
                        (copy_button("Copy the branch name", name))
                        @if name == default { (badge(Tone::Neutral, "Default")) }
                        @if let Some(protection) = &self.protection {
                            span title={ "By the rule " (protection.rule) } { (badge(Tone::Info, "Protected")) }
                        }
                        (status_link(&page.url, &self.tip.id, self.status.as_ref()))
                    }
                    div.meta {
                        span { (self.tip.author.render(accounts)) " " (relative_seconds(&page.visitor, self.tip.time)) }
                        span.truncate { (subjects.link(page, &self.tip)) }
                    }
                }
                @if let Some([behind, ahead]) = self.divergence {
                    span.faint.small.nowrap { (behind) " behind, " (ahead) " ahead" }
                    (Button::link("Compare", compare_url(page, default, name)).small())
                    @if let Some(button) = page.pull_request_button(default, name).filter(|_| ahead > 0 && self.pull.is_none()) { (button.small()) }
                }
                @if let Some(pull) = &self.pull { (pull) }
                @if page.can_write() { (page.visitor.cross_links().rename_link(&page.repo, name)) }
                @if name != default && page.can_write() && self.protection.as_ref().is_none_or(|it| it.may_delete) {
                    (Confirm::new(&page.visitor, format!("{}/branches/delete", page.url), "Delete branch")
                        .message(html! { "Commits that only " code { (name) } " contains may be lost." })
                        .hidden("name", name)
                        .trigger(Button::plain(format!("Delete {name}")).icon_only(icons::LuTrash2).small().danger()))
                }
            }
        }
    }
}
