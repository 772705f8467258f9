//! Creating, editing and deleting a hook.

use axum::response::{IntoResponse, Response};
use frontend_core::error::ToFailure;
use frontend_ui::components::{Button, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{Choice, Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use super::{deliveries, title};
use crate::change::HookEdit;
use crate::context::Context;
use crate::error::HookError;
use crate::filter::{described_choices, github_events};
use crate::hook::{Format, Hook, Scope};
use crate::limits::{BRANCHES_PER_PUSH, TAGS_PER_PUSH};
use crate::payload::Dialect;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct HookForm {
    #[serde(rename = "type")]
    format: String,
    name: String,
    url: String,
    content_type: String,
    secret: String,
    remove_secret: bool,
    authorization_header: String,
    remove_authorization_header: bool,
    events: Vec<String>,
    branch_filter: String,
    channel: String,
    username: String,
    icon_url: String,
    color: String,
    swap_fork: bool,
    limit_large_pushes: bool,
    active: bool,
}

impl HookForm {
    fn of(hook: &Hook) -> Self {
        Self {
            name: hook.name.clone(),
            url: hook.url.clone(),
            content_type: hook.content_type.as_str().to_owned(),
            events: hook.choices().map(str::to_owned).collect(),
            branch_filter: hook.branch_filter.clone(),
            channel: hook.channel.clone(),
            username: hook.username.clone(),
            icon_url: hook.icon_url.clone(),
            color: hook.color.clone(),
            swap_fork: hook.is_fork_swapped,
            limit_large_pushes: hook.has_push_quota,
            active: hook.is_active,
            ..Self::default()
        }
    }

    /// An empty field keeps a secret, since the form never shows it.
    fn to_edit(&self, visitor: &Visitor) -> HookEdit {
        let secret =
            |text: &str, remove: bool| (remove || !text.is_empty()).then(|| text.to_owned());
        HookEdit {
            name: visitor.if_edited("name", self.name.clone()),
            url: visitor.if_edited("url", self.url.clone()),
            content_type: visitor.if_edited("content_type", self.content_type.clone()),
            secret: secret(&self.secret, self.remove_secret),
            authorization: secret(&self.authorization_header, self.remove_authorization_header),
            events: visitor.if_edited("events", self.events.clone()),
            branch_filter: visitor.if_edited("branch_filter", self.branch_filter.clone()),
            channel: visitor.if_edited("channel", self.channel.clone()),
            username: visitor.if_edited("username", self.username.clone()),
            icon_url: visitor.if_edited("icon_url", self.icon_url.clone()),
            color: visitor.if_edited("color", self.color.clone()),
            is_fork_swapped: visitor.if_edited("swap_fork", self.swap_fork),
            has_push_quota: visitor.if_edited("limit_large_pushes", self.limit_large_pushes),
            is_active: visitor.if_edited("active", self.active),
        }
    }

    fn errors(&self, error: &HookError) -> Errors {
        let mut errors = match error {
            // The chat fields are folded away, so their errors go above the form.
            HookError::Invalid { field, problem } if !CHAT_FIELDS.contains(field) => {
                Errors::of(field, format!("This {problem}.")).with_status(error.status())
            }
            error => Errors::from_failure("", error),
        };
        let secrets = [&self.secret, &self.authorization_header];
        for (field, text) in ["secret", "authorization_header"].into_iter().zip(secrets) {
            if !text.is_empty() {
                errors.add(field, "Enter it again: secrets are never sent back.");
            }
        }
        errors
    }
}

const CHAT_FIELDS: [&str; 4] = ["channel", "username", "icon_url", "color"];

pub(super) async fn show_new(
    visitor: Visitor,
    _: CurrentUser,
    context: Context,
) -> Result<Response, PageError> {
    let input = HookForm {
        format: if matches!(context.scope, Scope::App(_)) {
            "github"
        } else {
            ""
        }
        .to_owned(),
        events: vec!["push".to_owned()],
        limit_large_pushes: true,
        active: true,
        ..HookForm::default()
    };
    page(&visitor, &context, None, &input, &Errors::new()).await
}

pub(super) async fn create(
    visitor: Visitor,
    _: CurrentUser,
    context: Context,
    CsrfForm(input): CsrfForm<HookForm>,
) -> Result<Response, PageError> {
    let mut edit = input.to_edit(&visitor);
    if input.format == Format::Github.as_str() {
        // The form of a new hook has Gitea's choices, whatever the format.
        let events = input.events.iter().flat_map(|it| github_events(it));
        edit.events = Some(events.map(str::to_owned).collect());
    }
    match context.create(&input.format, edit).await {
        Ok(hook) => Ok(redirect(context.path(&hook, "/deliveries"))
            .success("The webhook was added. Send a ping to try it.")
            .into_response()),
        Err(error) => page(&visitor, &context, None, &input, &input.errors(&error)).await,
    }
}

pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    context: Context,
) -> Result<Response, PageError> {
    let hook = context.hook().await?;
    let input = HookForm::of(&hook);
    page(&visitor, &context, Some(&hook), &input, &Errors::new()).await
}

pub(super) async fn edit(
    visitor: Visitor,
    _: CurrentUser,
    context: Context,
    CsrfForm(input): CsrfForm<HookForm>,
) -> Result<Response, PageError> {
    let (Context { scope, base, .. }, hook) = (&context, context.hook().await?);
    match context
        .webhooks
        .edit(scope, base, hook.clone(), input.to_edit(&visitor))
        .await
    {
        Ok(_) => Ok(redirect(context.path(&hook, ""))
            .success("The webhook was saved.")
            .into_response()),
        Err(error) => {
            page(
                &visitor,
                &context,
                Some(&hook),
                &input,
                &input.errors(&error),
            )
            .await
        }
    }
}

pub(super) async fn delete(
    _: CurrentUser,
    context: Context,
    _: CsrfForm,
) -> Result<Response, PageError> {
    let hook = context.hook().await?;
    context.webhooks.delete(&context.scope, &hook).await?;
    let next = redirect(context.root()).success("The webhook was deleted.");
    Ok(next.into_response())
}

pub(super) fn delete_button(visitor: &Visitor, context: &Context, hook: &Hook) -> Confirm {
    let button = Button::plain("Delete").danger().small();
    Confirm::new(visitor, context.path(hook, "/delete"), "Delete webhook")
        .message(format!(
            "“{}” gets no more events, and its deliveries are deleted.",
            title(hook)
        ))
        .trigger(button.aria_label(format!("Delete {}", title(hook))))
}

async fn page(
    visitor: &Visitor,
    context: &Context,
    hook: Option<&Hook>,
    input: &HookForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let action = hook.map_or_else(
        || format!("{}/new", context.root()),
        |it| context.path(it, ""),
    );
    let formats = Format::ALL.map(|(format, label)| (format.as_str(), label));
    let types = [
        ("json", "application/json"),
        ("form", "application/x-www-form-urlencoded"),
    ];
    let url = Field::input("url", "url", "Payload URL").placeholder("https://ci.example.org/hook");
    let format = hook.map(|hook| hook.format);
    let url = match url_hint(format) {
        Some(hint) => url.hint(hint),
        None => url,
    };
    let swap_fork = Field::checkbox("swap_fork", "Gitea's order in fork events", input.swap_fork)
        .hint("The original is “forkee” and the fork is “repository”. Only for Gitea and Gogs.");
    let filter = Field::text("branch_filter", "Branch filter").value(&input.branch_filter).hint(
        "Limits pushes and created or deleted refs, as in {main,release/*,refs/tags/v*}. Empty for all.",
    );
    let form = Form::post(visitor, action)
        .edit_if(hook.is_some())
        .linked(&["url", "secret", "authorization_header"])
        .errors(errors)
        .field(url.value(&input.url).required())
        .field(
            Field::text("name", "Name")
                .value(&input.name)
                .hint("Optional."),
        )
        .field_if(
            hook.is_none(),
            Field::select("type", "Format", formats).value(&input.format).hint("GitHub's events are broader. Edit the webhook afterwards to choose among them."),
        )
        .markup(chat_fields(format, input))
        .field(Field::select("content_type", "Content type", types).value(&input.content_type));
    let form = secret_fields(form, hook, input)
        .field(events_field(context, hook).values(&input.events))
        .field(filter.monospace())
        .field(limit_field(input))
        .field_if(format.is_none_or(Format::is_gitea), swap_fork)
        .field(
            Field::checkbox("active", "Active", input.active)
                .hint("An inactive webhook gets no events."),
        )
        .submit(hook.map_or("Add webhook", |_| "Save webhook"))
        .cancel(context.root());
    let content = html! {
        @match hook {
            Some(hook) => (deliveries::heading(visitor, context, hook, false)),
            None => (Heading::page("Add webhook")),
        }
        (form)
    };
    let page = context.render(visitor, hook.map_or("Add webhook", title), content);
    Ok((errors.status(), page.await?).into_response())
}

fn limit_field(input: &HookForm) -> Field {
    let is_checked = input.limit_large_pushes;
    Field::checkbox("limit_large_pushes", "Limit large pushes", is_checked).hint(format!(
        "One push sends the events of at most {TAGS_PER_PUSH} tags and {BRANCHES_PER_PUSH} branches."
    ))
}

fn events_field(context: &Context, hook: Option<&Hook>) -> Field {
    let applies = |name| name != "repository" || !matches!(context.scope, Scope::Repository(_));
    let choices = described_choices(hook.map_or(Dialect::Gitea, Hook::dialect));
    let events = choices.iter().copied().filter(|(name, ..)| applies(*name));
    let events = events.map(|(name, label, text)| match text {
        "" => Choice::new(name, label),
        text => Choice::new(name, label).description(text),
    });
    Field::checkboxes("events", "Events", events)
}

/// Says where a chat service's URL comes from. The form of a new hook serves all formats.
fn url_hint(format: Option<Format>) -> Option<&'static str> {
    Some(match format {
        None => {
            "For Slack, Discord or a Teams workflow, the URL that it gives you. For Telegram, \
             https://api.telegram.org/botTOKEN/sendMessage?chat_id=ID."
        }
        Some(Format::Teams) => "The URL of a workflow that posts the cards of webhook requests.",
        Some(Format::Telegram) => "Add &message_thread_id=ID to post in a topic.",
        Some(_) => return None,
    })
}

fn secret_fields(mut form: Form, hook: Option<&Hook>, input: &HookForm) -> Form {
    let (has_secret, has_header) =
        hook.map_or((false, false), |it| (it.has_secret, it.has_authorization));
    let secret = ("secret", "Secret", "Optional. Requests are signed with it.");
    let header = (
        "authorization_header",
        "Authorization header",
        "Optional, as in “Bearer TOKEN”.",
    );
    for ((name, label, hint), is_set, remove) in [
        (secret, has_secret, input.remove_secret),
        (header, has_header, input.remove_authorization_header),
    ] {
        let hint = if is_set {
            "It is set. Leave this empty to keep it."
        } else {
            hint
        };
        let removal = format!("Remove the {}", label.to_lowercase());
        form = form
            .field(
                Field::password(name, label)
                    .autocomplete("new-password")
                    .hint(hint),
            )
            .field_if(
                is_set,
                Field::checkbox(&format!("remove_{name}"), &removal, remove),
            );
    }
    form
}

fn chat_fields(format: Option<Format>, input: &HookForm) -> Markup {
    let values = [
        &input.channel,
        &input.username,
        &input.icon_url,
        &input.color,
    ];
    let labels = ["Channel", "User name", "Icon URL", "Colour"];
    let is_open = format.is_some() || values.iter().any(|value| !value.is_empty());
    let shown = format.unwrap_or(Format::Slack).chat_fields();
    html! {
        @if !shown.is_empty() {
            details.webhook-slack open[is_open] {
                summary { "Optional settings for Slack and Discord" }
                @for ((name, label), value) in CHAT_FIELDS.into_iter().zip(labels).zip(values) {
                    @if shown.contains(&name) { (Field::text(name, label).value(value)) }
                }
            }
        }
    }
}
