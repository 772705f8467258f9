//! The form that merges, enables auto-merge or joins the queue.

use axum::response::{IntoResponse, Response};
use domain::repositories::{MergeMethod, MergeOption};
use domain::{Action, Failure, Unit};
use frontend_core::error::ToFailure;
use frontend_ui::components::{Button, Link, Menu, icon};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::CurrentUser;
use http::StatusCode;
use maud::{Markup, html};
use review_merge::{MergeOptions, MergeRequest, OverridePolicy, Requirements};
use serde::Deserialize;

use crate::conversation;
use crate::frame::{Frame, PullPage};
use crate::limits::MERGE_FORM_BYTES;

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct MergeForm {
    method: MergeMethod,
    /// The head that the page showed.
    head: String,
    #[serde(default)]
    title: String,
    #[serde(default)]
    message: String,
    #[serde(default)]
    delete_branch: bool,
    /// Whether to override unmet requirements and the queue.
    #[serde(default)]
    force: bool,
    #[serde(default)]
    when_ready: bool,
}

/// `POST /{owner}/{repo}/pulls/{index}/merge`
pub(crate) async fn submit(
    _: CurrentUser,
    page: PullPage,
    CsrfForm(form): CsrfForm<MergeForm, MERGE_FORM_BYTES>,
) -> Result<Response, PageError> {
    let (merger, repo, pull) = (&page.merger, page.repo(), &page.pull);
    let head = form.head.parse();
    let head =
        head.map_err(|_| PageError::new(StatusCode::BAD_REQUEST, "The form names no commit."))?;
    // An unchanged message is left out, so that a later merge describes the commits that it takes.
    let default = merger.default_message(repo, pull, form.method).await?;
    let edited = |text: &str, default: &str| {
        Some(text.replace("\r\n", "\n")).filter(|text| text.trim() != default.trim())
    };
    let request = MergeRequest {
        options: MergeOptions {
            method: Some(form.method),
            title: edited(&form.title, &default.title),
            message: edited(&form.message, &default.body),
            keeps_blank_message: true,
            delete_branch: Some(form.delete_branch),
        },
        head: Some(head),
        force: OverridePolicy::requested_if(form.force),
        refuses_queue: false,
        replaces_auto_merge: false,
        when_ready: form.when_ready,
    };
    let Err(error) = merger
        .merge(page.viewer(), repo, pull.number(), request)
        .await
    else {
        return Ok(redirect(page.url("#merge")).into_response());
    };
    let mut errors = Errors::from_failure("", &error);
    if matches!(error.failure(), Failure::Conflict | Failure::NotFound) {
        errors = errors.with_status(StatusCode::CONFLICT);
    }
    Box::pin(conversation::render(&page, Some(&form), &errors)).await
}

/// Renders the form for a visitor who may merge. The parameter `method` selects the method.
pub(crate) async fn render(
    page: &PullPage,
    frame: &Frame,
    requirements: &Requirements,
    refused: Option<&MergeForm>,
    errors: &Errors,
) -> Result<Markup, PageError> {
    let (visitor, repo, methods) = (page.visitor(), page.repo(), &requirements.methods);
    let chosen = visitor
        .query("method")
        .and_then(|name| MergeMethod::parse(&name));
    let chosen = refused
        .map(|form| form.method)
        .or(chosen)
        .filter(|it| methods.contains(it));
    let Some(method) = chosen.or(methods.first().copied()) else {
        return Ok(
            html! { p.inside { "The repository's settings and the branch's rule have no merge method in common." } },
        );
    };
    if requirements.unmet().any(|item| !item.kind.is_overridable()) {
        return Ok(html! { div.inside { (Button::plain(method.label()).disabled(true)) } });
    }
    let default = page
        .merger
        .default_message(repo, &page.pull, method)
        .await?;
    let may_delete = (frame.branch.repository.as_ref())
        .is_some_and(|it| it.allows(page.viewer(), Action::Write, Unit::Code));
    let (title, message, deletes) = match refused {
        Some(form) => (&form.title, &form.message, form.delete_branch),
        None => (
            &default.title,
            &default.body,
            repo.merge_settings.has(MergeOption::DeleteBranch),
        ),
    };
    let is_ready = requirements.is_ready();
    let may_wait = repo.merge_settings.has(MergeOption::AutoMerge);
    let waits = (!is_ready && may_wait).to_string();
    let (label, confirm) = labels(method, requirements, may_wait);
    let has_message = !matches!(method, MergeMethod::Rebase | MergeMethod::FastForward);
    let form = Form::post(visitor, page.url("/merge#merge"))
        .draft(format!("merge {} {}", page.pull.issue.id, method.as_str()))
        .hidden("method", method.as_str())
        .hidden("head", requirements.head)
        .markup(html! { p.faint { "Method: " (method.label()) } })
        .field_if(
            has_message,
            Field::text("title", "Commit title").value(title),
        )
        .field_if(
            has_message,
            Field::textarea("message", "Commit message")
                .value(message)
                .rows(6),
        )
        .field_if(
            may_delete,
            Field::checkbox("delete_branch", "Delete the branch afterwards", deletes),
        )
        .button(Button::submit(confirm).primary().value("when_ready", waits));
    let form = add_alternatives(form, frame, requirements, may_wait);
    Ok(html! {
        div.inside.merge-action {
            details open[!errors.is_empty() || chosen.is_some()] {
                summary.button.primary[is_ready && frame.step.state == review_merge::Stage::Ready] {
                    (icon(icons::LuGitMerge)) @if let Some(parent) = frame.step.parent { "Merge into #" (parent) } @else { (label) }
                }
                (form)
            }
            @if methods.len() > 1 { (method_menu(page, methods, method)) }
            @if !is_ready && requirements.may_override { span.faint { "You can also bypass the rules in the next step." } }
        }
    })
}

/// Returns the labels of the button that opens the form, and of the one that submits it.
fn labels(
    method: MergeMethod,
    requirements: &Requirements,
    may_wait: bool,
) -> (&'static str, &'static str) {
    match (requirements.is_ready(), requirements.uses_queue()) {
        (true, false) if method == MergeMethod::Merge => ("Merge pull request", "Confirm merge"),
        (true, false) => (method.label(), "Confirm merge"),
        (true, true) => ("Add to the merge queue", "Confirm and queue"),
        (false, _) if !may_wait => ("Merging is blocked", "Try to merge"),
        (false, _) => ("Merge when ready", "Enable auto-merge"),
    }
}

fn method_menu(page: &PullPage, methods: &[MergeMethod], method: MergeMethod) -> Menu {
    let link = |other: &MergeMethod| {
        let href = page.url(&format!("?method={}#merge", other.as_str()));
        Link::new(other.label(), href).current(*other == method)
    };
    let menu = Menu::icon_only(
        icons::LuChevronDown,
        format!("Merge method: {}", method.label()),
    );
    menu.right().links(methods.iter().map(link))
}

/// Adds the buttons that wait for optional checks, and that override the rule.
fn add_alternatives(
    mut form: Form,
    frame: &Frame,
    requirements: &Requirements,
    may_wait: bool,
) -> Form {
    if may_wait && requirements.is_ready() && frame.statuses.iter().any(|it| !it.state.has_passed())
    {
        form = form.button(Button::submit("Merge when checks pass").value("when_ready", "true"));
    }
    if requirements.may_override {
        form = form.button(
            Button::submit("Bypass the rules and merge now")
                .danger()
                .value("force", "true"),
        );
    }
    form
}
