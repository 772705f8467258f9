//! The list of notifications.

use axum::Json;
use axum::response::{IntoResponse, Response};
use domain::{Repository, User};
use frontend_ui::components::{
    Button, EmptyState, Heading, Link, Pager, Tone, badge, icon, relative_time, tabs,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::{redirect, redirect_back};
use frontend_ui::visitor::{CurrentUser, Visitor};
use frontend_ui::{Icon, icons};
use http::{StatusCode, header};
use maud::{Markup, html};
use runtime::Timestamp;
use serde::Deserialize;
use tracker_core::Topic;
use tracker_ui::follow;

use crate::inbox::{Filter, Inbox, Notification, Status};
use crate::limits::SELECTED;
use crate::notice::Reason;
use crate::pages::filters::Filters;
use crate::pages::{INBOX, MARK, OPEN, READ_ALL, SETTINGS};

type PageResult = Result<Response, PageError>;

/// The id of the form that the checkboxes belong to.
const SELECTION: &str = "inbox-selection";

/// The tabs: status, label, and the title and text of the empty list.
const TABS: [(Status, &str, &str, &str); 3] = [
    (
        Status::Unread,
        "Unread",
        "All caught up",
        "Watch a repository or subscribe to an issue to hear of its activity here.",
    ),
    (
        Status::Pinned,
        "Pinned",
        "Nothing pinned",
        "Pin a notification to keep it here until you are done with it.",
    ),
    (
        Status::Read,
        "Read",
        "Nothing read yet",
        "Notifications move here when you open them or mark them as read.",
    ),
];

fn inbox<'a>(visitor: &'a Visitor, user: &User) -> Inbox<'a> {
    Inbox {
        state: visitor.state(),
        viewer: &visitor.viewer,
        account: user.id,
        includes_runs: true,
    }
}

pub(super) async fn show(visitor: Visitor, CurrentUser(user): CurrentUser) -> PageResult {
    let name = visitor.query("status");
    let current = TABS
        .iter()
        .find(|(status, ..)| name.as_deref() == Some(status.as_str()));
    let &(status, _, empty_title, empty_text) = current.unwrap_or(&TABS[0]);
    let pager = Pager::new(&visitor);
    let (inbox, filters) = (inbox(&visitor, &user), Filters::from_query(&visitor));
    let filter = filters.resolve(&inbox, status).await?;
    let (page, menus) = tokio::try_join!(
        Box::pin(inbox.list(&filter, pager.slice())),
        Box::pin(filters.menus(&visitor, &inbox, &filter))
    )?;
    if page.items.is_empty() && pager.number() > 1 {
        return Ok(redirect(filters.path(status)).into_response());
    }
    let links = TABS.map(|(tab, label, ..)| {
        let link = Link::new(label, filters.path(tab));
        if tab == status {
            link.current(true).count(page.total)
        } else {
            link
        }
    });
    let mut heading = Heading::page("Notifications");
    if status == Status::Unread && page.total > 0 {
        let form = Form::post(&visitor, READ_ALL)
            .hidden("before", visitor.now().millis())
            .hidden("repo", &filters.repo)
            .hidden("reason", &filters.reason);
        let label = if filters.is_empty() {
            "Mark all as read"
        } else {
            "Mark all matching as read"
        };
        heading = heading.action(form.inline(Button::submit(label).icon(icons::LuCheckCheck)));
    }
    let content = html! {
        (heading.action(Button::link("Settings", SETTINGS).icon(icons::LuSettings)))
        (tabs("Notifications", links))
        @if page.items.is_empty() && filters.is_empty() {
            (EmptyState::new(icons::LuInbox, empty_title, empty_text))
        } @else {
            (card(&visitor, status, &page.items, &menus))
        }
        (pager.links(page.total))
        (follow(&visitor, &[Topic::Inbox(user.id)], &[]))
    };
    Ok(Page {
        title: "Notifications",
        content,
    }
    .render(&visitor))
}

fn card(
    visitor: &Visitor,
    status: Status,
    items: &[(Notification, Repository)],
    menus: &Markup,
) -> Markup {
    let buttons = html! {
        // A disabled first button keeps Enter on a checkbox from applying the first action.
        button disabled hidden {}
        @for (status, label, symbol) in actions(status) {
            (Button::submit(label).icon(symbol).small().value("status", status.as_str()))
        }
    };
    let clear = Button::link(
        "Clear the filters",
        format!("{INBOX}?status={}", status.as_str()),
    );
    html! {
        div.card id="inbox" {
            header {
                @if !items.is_empty() {
                    label.row.needs-script { input id="inbox-select-all" type="checkbox"; "Select all" }
                    (Form::post(visitor, MARK).id(SELECTION).inline(buttons))
                }
                (menus)
            }
            @if items.is_empty() {
                (EmptyState::new(icons::LuSearch, "No notifications match", "Try another repository or reason.").action(clear))
            } @else {
                ul.list data-list-keys { @for (item, repository) in items { (row(visitor, item, repository)) } }
            }
        }
    }
}

/// Returns the changes that are offered for notifications with a status.
fn actions(status: Status) -> [(Status, &'static str, Icon); 2] {
    let pin = (Status::Pinned, "Pin", icons::LuPin);
    let unread = (Status::Unread, "Mark as unread", icons::LuMail);
    match status {
        Status::Unread => [pin, (Status::Read, "Mark as read", icons::LuCheck)],
        Status::Read => [pin, unread],
        Status::Pinned => [(Status::Read, "Unpin", icons::LuPinOff), unread],
    }
}

fn row(visitor: &Visitor, item: &Notification, repository: &Repository) -> Markup {
    let (symbol, class, state) = match (item.is_pull, item.is_closed) {
        _ if item.run_id.is_some() => (icons::LuCircleX, "danger", "Failed run"),
        _ if item.reason == Reason::Release => (icons::LuTag, "success", "Release"),
        _ if item.is_alert() => (icons::LuShieldAlert, "danger", "Security alert"),
        _ if item.merged.is_some() => (icons::LuGitMerge, "done", "Merged pull request"),
        (true, true) => (
            icons::LuGitPullRequestClosed,
            "danger",
            "Closed pull request",
        ),
        (true, false) if item.is_draft => (
            icons::LuGitPullRequestDraft,
            "neutral",
            "Draft pull request",
        ),
        (true, false) => (icons::LuGitPullRequest, "success", "Open pull request"),
        (false, true) => (icons::LuCircleCheck, "done", "Closed issue"),
        (false, false) => (icons::LuCircleDot, "success", "Open issue"),
    };
    let buttons = html! {
        @for (status, label, symbol) in actions(item.status) {
            (Button::submit(label).icon_only(symbol).quiet().small()
                .aria_label(format!("{label}: {}", item.title)).value("status", status.as_str()))
        }
    };
    let is_personal = matches!(
        item.reason,
        Reason::Assigned | Reason::ReviewRequested | Reason::Mentioned | Reason::RunFailed
    );
    html! {
        li.entry.notification id={ "notification-" (item.id) } {
            input type="checkbox" form=(SELECTION) name="id" value=(item.id) aria-label={ "Select: " (item.title) };
            span class={ "entry-icon " (class) } role="img" aria-label=(state) title=(state) { (icon(symbol)) }
            div.grow {
                a.name href={ (OPEN) "?id=" (item.id) } { (item.title) }
                div.meta {
                    span { (repository.full_name()) @if item.number > 0 { " #" (item.number) } }
                    span { @if let Some(event) = item.event() { (event) " " } (relative_time(visitor, item.updated)) }
                    (badge(if is_personal { Tone::Info } else { Tone::Neutral }, item.reason.texts().1))
                }
            }
            (Form::post(visitor, MARK).hidden("id", item.id).inline(buttons))
        }
    }
}

/// Marks an unread notification as read, and leads to its subject.
pub(super) async fn open(visitor: Visitor, CurrentUser(user): CurrentUser) -> PageResult {
    let id = visitor.query("id").and_then(|id| id.parse().ok());
    let (id, inbox) = (id.ok_or_else(PageError::not_found)?, inbox(&visitor, &user));
    let (item, repository) = inbox.get(id).await?.ok_or_else(PageError::not_found)?;
    if item.status == Status::Unread {
        inbox.mark(&Filter::id(id), Status::Read).await?;
    }
    let path = item.comment_path(&repository);
    Ok(redirect(path.unwrap_or_else(|| item.path(&repository))).into_response())
}

#[derive(Deserialize)]
pub(super) struct MarkForm {
    #[serde(default, rename = "id")]
    ids: Vec<i64>,
    status: Status,
}

pub(super) async fn mark(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<MarkForm>,
) -> PageResult {
    if form.ids.len() > SELECTED {
        let message = format!("Select at most {SELECTED} notifications.");
        return Err(PageError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
    }
    let filter = Filter {
        ids: Some(form.ids),
        ..Filter::default()
    };
    inbox(&visitor, &user).mark(&filter, form.status).await?;
    Ok(redirect_back(&visitor, INBOX).into_response())
}

#[derive(Deserialize)]
pub(super) struct ReadAllForm {
    /// When the list was shown. What arrived later stays unread.
    before: u64,
    #[serde(default)]
    repo: String,
    #[serde(default)]
    reason: String,
}

pub(super) async fn read_all(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<ReadAllForm>,
) -> PageResult {
    let ReadAllForm {
        before,
        repo,
        reason,
    } = form;
    let (inbox, filters) = (inbox(&visitor, &user), Filters { repo, reason });
    let mut filter = filters.resolve(&inbox, Status::Unread).await?;
    filter.updated.before = Some(Timestamp(before));
    inbox.mark(&filter, Status::Read).await?;
    Ok(redirect(INBOX)
        .success("The notifications were marked as read.")
        .into_response())
}

/// Returns the number of unread notifications to the script of the top bar.
pub(super) async fn count(visitor: Visitor, CurrentUser(user): CurrentUser) -> PageResult {
    let count = inbox(&visitor, &user)
        .count(&Filter::status(Status::Unread))
        .await?;
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(count)).into_response())
}

#[derive(Deserialize)]
pub(super) struct VisitForm {
    owner: String,
    repo: String,
    number: u64,
}

/// Like [`count`], after marking the notification about the visited issue as read.
pub(super) async fn visit(
    visitor: Visitor,
    user: CurrentUser,
    CsrfForm(form): CsrfForm<VisitForm>,
) -> PageResult {
    let repositories = &visitor.state().forge.repositories;
    if let Some(repository) = repositories.find(&form.owner, &form.repo).await? {
        let filter = Filter {
            repository: Some(repository.key),
            number: Some(form.number),
            ..Filter::status(Status::Unread)
        };
        inbox(&visitor, &user.0).mark(&filter, Status::Read).await?;
    }
    count(visitor, user).await
}
