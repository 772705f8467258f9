//! The switch of read-only windows. `platform_db::read_only` enforces them.

pub(crate) mod api;
pub(crate) mod pages;

use domain::audit::Event;
use domain::{AccountId, Forge, Viewer};
use frontend_core::api::ApiError;
use http::StatusCode;
use platform_db::read_only::{SITE, Window};

/// The longest message. Every client must be able to show it as one line of an error.
const MAX_MESSAGE_CHARS: usize = 300;

/// The most owners that are read-only at a time.
const MAX_OWNERS: usize = 500;

fn event(action: &'static str, window: &Window) -> Event {
    match window.owner {
        SITE => Event::new(action, "site"),
        owner => Event::new(action, &window.name).owner(AccountId(owner)),
    }
}

/// Makes the account with this name read-only, or the site for the empty name, or changes the message.
async fn open(
    forge: &Forge,
    viewer: &Viewer,
    name: &str,
    message: &str,
) -> Result<Window, ApiError> {
    let (db, message) = (&forge.db, message.trim());
    if !(1..=MAX_MESSAGE_CHARS).contains(&message.chars().count())
        || message.contains(char::is_control)
    {
        return Err(ApiError::invalid(format!(
            "the message must be one line of 1 to {MAX_MESSAGE_CHARS} characters"
        )));
    }
    let (owner, name) = match name {
        "" => (SITE, String::new()),
        name => {
            let found = forge.organizations.namespace_even_hidden(viewer, name);
            let missing = || {
                ApiError::new(
                    StatusCode::NOT_FOUND,
                    "no user or organisation has this name",
                )
            };
            let owner = found.await?.ok_or_else(missing)?.owner;
            (owner.id.0, owner.name)
        }
    };
    let windows = db.load_windows().await?;
    let since = windows
        .all()
        .find(|it| it.owner == owner)
        .map(|it| it.since);
    if since.is_none() && owner != SITE && windows.all().count() >= MAX_OWNERS {
        return Err(ApiError::invalid(format!(
            "at most {MAX_OWNERS} owners can be read-only at a time"
        )));
    }
    let window = Window {
        owner,
        name,
        message: message.to_owned(),
        since: since.unwrap_or_else(|| db.now()),
    };
    let audit = event("read_only.enable", &window).detail("message", message);
    db.store_window(&window, true, audit.statement(db).into())
        .await?;
    Ok(window)
}

/// Makes the account with this name writable, or the site for the empty name. Does nothing if it is.
async fn close(forge: &Forge, name: &str) -> Result<(), ApiError> {
    let db = &forge.db;
    let windows = db.load_windows().await?;
    if let Some(window) = windows.named(name) {
        let audit = event("read_only.disable", window).statement(db);
        db.store_window(window, false, audit.into()).await?;
    }
    Ok(())
}
