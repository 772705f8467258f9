//! The list of notifications.

use axum::Json;
use axum::response::{IntoResponse, Response};
use domain::{Repository, User};
use frontend_ui::components::{
    Button, EmptyState, Heading, Link, Pager, Tone, badge, icon, relative_time, tabs,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{redirect, redirect_back};
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::header;
use maud::{Markup, html};
use runtime::Timestamp;
use serde::Deserialize;

use crate::inbox::{Filter, Inbox, Notification, Status};
use crate::notice::Reason;
use crate::pages::{INBOX, MARK, OPEN, READ_ALL, SETTINGS};

type PageResult = Result<Response, PageError>;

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
    }
}

pub(super) async fn show(visitor: Visitor, CurrentUser(user): CurrentUser) -> PageResult {
    let name = visitor.query("status");
    let current = TABS
        .iter()
        .find(|(status, ..)| name.as_deref() == Some(status.as_str()));
    let &(status, _, empty_title, empty_text) = current.unwrap_or(&TABS[0]);
    let pager = Pager::new(&visitor);
    let page = inbox(&visitor, &user)
        .list(&Filter::status(status), pager.slice())
        .await?;
    if page.items.is_empty() && pager.number() > 1 {
        return Ok(redirect(format!("{INBOX}?status={}", status.as_str())).into_response());
    }
    let links = TABS.map(|(tab, label, ..)| {
        let link = Link::new(label, format!("{INBOX}?status={}", tab.as_str()));
        if tab == status {
            link.current(true).count(page.total)
        } else {
            link
        }
    });
    let mut heading = Heading::page("Notifications");
    if status == Status::Unread && page.total > 0 {
        let form = Form::post(&visitor, READ_ALL).hidden("before", visitor.now().millis());
        heading = heading
            .action(form.inline(Button::submit("Mark all as read").icon(icons::LuCheckCheck)));
    }
    let content = html! {
        (heading.action(Button::link("Settings", SETTINGS).icon(icons::LuSettings)))
        (tabs("Notifications", links))
        @if page.items.is_empty() {
            (EmptyState::new(icons::LuInbox, empty_title, empty_text))
        } @else {
            div.card { ul.list { @for (item, repository) in &page.items { (row(&visitor, item, repository)) } } }
        }
        (pager.links(page.total))
    };
    Ok(Page {
        title: "Notifications",
        content,
    }
    .render(&visitor))
}

fn row(visitor: &Visitor, item: &Notification, repository: &Repository) -> Markup {
    let (symbol, class, state) = match (item.is_pull, item.is_closed) {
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
    let actions = match item.status {
        Status::Unread => [
            (Status::Pinned, "Pin", icons::LuPin),
            (Status::Read, "Mark as read", icons::LuCheck),
        ],
        Status::Read => [
            (Status::Pinned, "Pin", icons::LuPin),
            (Status::Unread, "Mark as unread", icons::LuMail),
        ],
        Status::Pinned => [
            (Status::Read, "Unpin", icons::LuPinOff),
            (Status::Unread, "Mark as unread", icons::LuMail),
        ],
    };
    let buttons = html! {
        @for (status, label, symbol) in actions {
            (Button::submit(label).icon_only(symbol).quiet().small()
                .aria_label(format!("{label}: {}", item.title)).value("status", status.as_str()))
        }
    };
    let is_personal = matches!(
        item.reason,
        Reason::Assigned | Reason::ReviewRequested | Reason::Mentioned
    );
    html! {
        li.entry.notification {
            span class={ "entry-icon " (class) } role="img" aria-label=(state) title=(state) { (icon(symbol)) }
            div.grow {
                a.name href={ (OPEN) "?id=" (item.id) } { (item.title) }
                div.meta {
                    span { (repository.full_name()) " #" (item.number) }
                    span { (relative_time(visitor, item.updated)) }
                    (badge(if is_personal { Tone::Info } else { Tone::Neutral }, item.reason.texts().1))
                }
            }
            (Form::post(visitor, MARK).hidden("id", item.id).inline(buttons))
        }
    }
}

/// Marks an unread notification as read, and leads to its issue.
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
    id: i64,
    status: Status,
}

pub(super) async fn mark(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<MarkForm>,
) -> PageResult {
    inbox(&visitor, &user)
        .mark(&Filter::id(form.id), form.status)
        .await?;
    Ok(redirect_back(&visitor, INBOX).into_response())
}

#[derive(Deserialize)]
pub(super) struct ReadAllForm {
    /// When the list was shown. What arrived later stays unread.
    before: u64,
}

pub(super) async fn read_all(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<ReadAllForm>,
) -> PageResult {
    let mut filter = Filter::status(Status::Unread);
    filter.updated.before = Some(Timestamp(form.before));
    inbox(&visitor, &user).mark(&filter, Status::Read).await?;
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
