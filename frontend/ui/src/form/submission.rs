//! Makes the second submission of a form have no effect, on whichever frontend it arrives.
//!
//! A form carries a random value. Before its handler runs, a hash of the session, the address and
//! all fields is inserted into a table. A request that finds its hash there waits for the first, and
//! is sent to the same page. A failure deletes the row, so the form can be sent again. If the table
//! is unavailable, forms work without this protection.

use std::pin::Pin;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};

use axum::response::{IntoResponse, Response};
use frontend_core::content_purge::{ContentReaders, ReaderKind};
use http::{StatusCode, header};
use platform_db::read_only::exempt;
use platform_db::{Batch, Db, DbError, Schema, sql};
use runtime::BoxFuture;
use serde::Deserialize;

use crate::components::Tone;
use crate::error::PageError;
use crate::form::SUBMISSION_FIELD;
use crate::in_place::Rendered;
use crate::limits::{PENDING_SUBMISSION_LIFE, SUBMISSION_LIFE, SUBMISSION_POLL, SUBMISSION_POLLS};
use crate::policy::may_show_secrets;
use crate::redirect::{Flash, local_path, redirect};
use crate::visitor::Visitor;

/// The table of recently submitted forms.
pub const SCHEMA: Schema = Schema {
    module: "forms",
    migrations: &[("submissions", TABLE)],
};

/// `location` is the page that shows the result, and null while the handler runs.
const TABLE: &str = "
CREATE TABLE form_submissions (
    hash TEXT NOT NULL PRIMARY KEY,
    location TEXT,
    expires BIGINT NOT NULL
);
CREATE INDEX form_submissions_expiry ON form_submissions (expires, hash)
";

const REPEATED: &str = "This form was already sent, so it was not processed again.";

/// The state of the form that a request submits.
#[derive(Debug, Default)]
pub(crate) struct Submission {
    has_started: AtomicBool,
    claim: OnceLock<Claim>,
    fields: OnceLock<Vec<u8>>,
}

impl Submission {
    /// Returns the URL-encoded fields, which are empty until the handler has read the form.
    pub(super) fn fields(&self) -> &[u8] {
        self.fields.get().map_or(&[], Vec::as_slice)
    }
}

#[derive(Debug)]
enum Claim {
    First { hash: String },
    Repeated { location: String },
}

#[derive(Deserialize)]
struct Row {
    location: Option<String>,
}

/// Records the submission of these URL-encoded fields, or fails if it is not the first.
pub(super) async fn claim(visitor: &Visitor, fields: &[u8]) -> Result<(), PageError> {
    let received = &visitor.context.submission.fields;
    received.get_or_init(|| fields.to_vec());
    let has_id = form_urlencoded::parse(fields).any(|(name, _)| name == SUBMISSION_FIELD);
    let Some(token) = visitor.form_token.as_ref().filter(|_| has_id) else {
        return Ok(());
    };
    let (uri, submission) = (&visitor.context.uri, &visitor.context.submission);
    let query = uri.query().unwrap_or_default();
    let hash = blake3::Hasher::new()
        .update(format!("{token} {}?{query} ", uri.path()).as_bytes())
        .update(fields)
        .finalize()
        .to_string();
    submission.has_started.store(true, Ordering::Relaxed);
    match Box::pin(insert_or_wait(&visitor.state().forge.db, hash)).await {
        Ok(Some(claim)) => match submission.claim.get_or_init(|| claim) {
            Claim::First { .. } => Ok(()),
            Claim::Repeated { .. } => Err(PageError::new(StatusCode::CONFLICT, REPEATED)),
        },
        Ok(None) => {
            let message = "This form is still being processed. Try again in a moment.";
            Err(PageError::new(StatusCode::CONFLICT, message))
        }
        Err(error) => {
            tracing::debug!(%error, "cannot record the submission of a form");
            Ok(())
        }
    }
}

/// Takes a lock, which is a row without a result. It expires if its frontend crashes.
#[boxed::future]
pub(super) async fn lock(visitor: &Visitor, key: &str) -> Result<(), PageError> {
    let (db, submission) = (&visitor.state().forge.db, &visitor.context.submission);
    submission.has_started.store(true, Ordering::Relaxed);
    match insert_or_wait(db, key.to_owned()).await? {
        Some(_) => Ok(()),
        None => {
            let message = "Somebody else is saving this form. Try again in a moment.";
            Err(PageError::new(StatusCode::CONFLICT, message))
        }
    }
}

pub(super) async fn unlock(visitor: &Visitor, key: &str) {
    let delete = sql!("DELETE FROM form_submissions WHERE hash = $1", key);
    if let Err(error) = exempt(visitor.state().forge.db.execute(delete)).await {
        tracing::warn!(%error, "cannot release the lock of a form");
    }
}

/// Returns `None` if another request has the row and does not finish in time.
async fn insert_or_wait(db: &Db, hash: String) -> Result<Option<Claim>, DbError> {
    let mut is_free = true;
    for _ in 0..SUBMISSION_POLLS {
        if is_free && insert(db, &hash).await? {
            return Ok(Some(Claim::First { hash }));
        }
        let select = sql!(
            "SELECT location FROM form_submissions WHERE hash = $1",
            hash
        );
        let row: Option<Row> = db.fetch_optional(select).await?;
        is_free = row.is_none();
        if let Some(location) = row.and_then(|row| row.location) {
            return Ok(Some(Claim::Repeated { location }));
        }
        db.runtime().clock.sleep(SUBMISSION_POLL).await;
    }
    Ok(None)
}

/// Returns whether the row is new. Each call also deletes a few expired rows.
async fn insert(db: &Db, hash: &str) -> Result<bool, DbError> {
    let sweep = "DELETE FROM form_submissions WHERE hash IN \
                 (SELECT hash FROM form_submissions WHERE expires < $1 ORDER BY expires, hash LIMIT 16)";
    let expire = "DELETE FROM form_submissions WHERE hash = $1 AND expires < $2";
    let insert =
        "INSERT INTO form_submissions (hash, expires) VALUES ($1, $2) ON CONFLICT DO NOTHING";
    let (now, mut batch) = (db.now(), Batch::new());
    batch.push(sql!(sweep, now));
    batch.push(sql!(expire, hash, now));
    let inserted = batch.push(sql!(insert, hash, now.plus(PENDING_SUBMISSION_LIFE)));
    Ok(exempt(db.execute(batch)).await?.changed(inserted) == 1)
}

/// Stores the result of a first submission, or replaces the response to a repeated one.
pub(crate) async fn finish(visitor: &Visitor, response: Response) -> Response {
    let hash = match visitor.context.submission.claim.get() {
        None => return response,
        Some(Claim::Repeated { location }) => {
            return redirect(location).info(REPEATED).into_response();
        }
        Some(Claim::First { hash }) => hash,
    };
    let db = &visitor.state().forge.db;
    let update = "UPDATE form_submissions SET location = $2, expires = $3 WHERE hash = $1";
    let statement = match result_page(visitor, &response) {
        Some(location) => sql!(update, hash, location, db.now().plus(SUBMISSION_LIFE)),
        None => sql!("DELETE FROM form_submissions WHERE hash = $1", hash),
    };
    if let Err(error) = exempt(db.execute(statement)).await {
        tracing::warn!(%error, "cannot record the result of a form");
    }
    response
}

/// Returns where a repeated submission leads, or `None` if its handler should run again: after a
/// failure, a preview, or a response whose cookie the browser may have missed.
fn result_page<'a>(visitor: &'a Visitor, response: &'a Response) -> Option<&'a str> {
    let (flash, headers) = (response.extensions().get::<Flash>(), response.headers());
    if response.status().as_u16() >= 400
        || flash.is_some_and(|flash| flash.tone == Tone::Danger)
        || headers.contains_key(header::SET_COOKIE)
        || headers.contains_key(header::REFRESH)
    {
        return None;
    }
    if let Some(location) = headers.get(header::LOCATION) {
        return local_path(location.to_str().ok()?);
    }
    // A handler that has changed something responds with a page only to show a new secret.
    let is_preview = Rendered::of(response)? == Rendered::Page && !may_show_secrets(visitor.path());
    (!is_preview).then(|| visitor.referrer().unwrap_or("/"))
}

/// A handler that runs to its end once it has a submission, even if the client disconnects. A
/// browser does that on the second click, whose request then needs the result of the first.
pub(crate) struct RunToEnd<'a> {
    pub(crate) visitor: &'a Visitor,
    pub(crate) handler: Option<BoxFuture<'static, Response>>,
}

impl Future for RunToEnd<'_> {
    type Output = Response;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Response> {
        let handler = self.handler.as_mut().expect("it has not completed");
        let response = ready!(handler.as_mut().poll(context));
        self.handler = None;
        Poll::Ready(response)
    }
}

impl Drop for RunToEnd<'_> {
    fn drop(&mut self) {
        let submission = &self.visitor.context.submission;
        if let Some(handler) = self.handler.take()
            && submission.has_started.load(Ordering::Relaxed)
            && !std::thread::panicking()
        {
            let rest = Box::pin(ContentReaders::track(ReaderKind::Request, async move {
                drop(handler.await)
            }));
            self.visitor.state().runtime.tasks.spawn("form", rest);
        }
    }
}
