//! Sending events, and reporting a stream that fails.
//!
//! An audited write wakes nobody, because that would cost each a statement. One job looks for queues with events instead,
//! and exists only while there is a stream. A collector's failure is stored with its stream and fails no job, so the
//! attempts never end, and a change of the settings restarts them at once.

use std::time::Duration;

use domain::audit::{Entry, EventQueue};
use domain::automations::{Pause, pause_of};
use frontend_core::admin_mail::mail_administrators;
use http::header::CONTENT_TYPE;
use http::{HeaderName, HeaderValue, Method};
use platform_db::{Batch, Db, DbError, Guard, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use platform_outbound::{HttpRequest, Url};
use serde::{Deserialize, Serialize};

use super::error::SendError;
use super::page::SITE_PATH;
use super::settings::origin;
use super::store::Stream;
use super::{AuditStreams, SECRET};

/// The time between two searches for queues with events, and the delay after a first failure.
const INTERVAL: Duration = Duration::from_secs(10);

/// The longest delay between two attempts.
const MAX_BACKOFF: Duration = Duration::from_secs(5 * 60);

/// How long a stream must have failed before administrators are warned.
const WARNING_DELAY: Duration = Duration::from_secs(10 * 60);

/// The most deliveries that one search starts.
const STARTED_STREAMS: usize = 200;

/// The most events of one request.
const BATCH_EVENTS: usize = 500;

/// The longest stored error, in characters.
const ERROR_CHARS: usize = 500;

/// The job that starts the deliveries that are due.
#[derive(Serialize, Deserialize)]
pub(super) struct Watch;

impl Job for Watch {
    const NAME: &'static str = "audit.watch_streams";
    const MAX_ATTEMPTS: u32 = u32::MAX;

    /// It serves all streams, regardless of their creators.
    fn owner(&self) -> Option<Statement> {
        Some(sql!("SELECT CAST(0 AS BIGINT)"))
    }

    fn dedup_key(&self) -> Option<String> {
        Some("all".to_owned())
    }
}

/// The job that sends one stream's events.
#[derive(Serialize, Deserialize)]
pub(super) struct Deliver {
    stream: i64,
}

impl Job for Deliver {
    const NAME: &'static str = "audit.stream";
    const IS_OUTBOUND: bool = true;

    fn owner(&self) -> Option<Statement> {
        let select = "SELECT owner_id FROM audit_queues WHERE id = $1";
        Some(sql!(select, self.stream))
    }

    fn dedup_key(&self) -> Option<String> {
        Some(self.stream.to_string())
    }
}

/// Adds the statements that make a stream try at once.
pub(super) fn wake(id: i64, db: &Db, batch: &mut Batch) -> Result<(), DbError> {
    let update = "UPDATE audit_streams SET next_attempt = 0, failures = 0 WHERE id = $1";
    batch.push(sql!(update, id));
    Watch.enqueue(db, batch)
}

pub(super) async fn watch(db: Db, _: Watch) -> Result<Progress, JobError> {
    let select = format!(
        "SELECT t.id FROM audit_streams t JOIN audit_queues q ON q.id = t.id \
         WHERE t.next_attempt <= $1 AND {} AND COALESCE({}, '') <> $2 \
         ORDER BY t.next_attempt LIMIT $3",
        EventQueue::HAS_EVENTS,
        pause_of("t.id"),
    );
    let select = sql!(select, db.now(), Pause::Restored, STARTED_STREAMS);
    let due: Vec<i64> = db.fetch_all(select).await?;
    let any = sql!("SELECT id FROM audit_streams LIMIT 1");
    if due.is_empty() && db.fetch_optional::<i64>(any).await?.is_none() {
        return Ok(Progress::Done);
    }
    let mut batch = Batch::new();
    for stream in due {
        Deliver { stream }.enqueue(&db, &mut batch)?;
    }
    Watch.enqueue_after(&db, &mut batch, INTERVAL)?;
    db.execute(batch).await?;
    Ok(Progress::Done)
}

pub(super) async fn run(streams: AuditStreams, job: Deliver) -> Result<Progress, JobError> {
    let db = &streams.forge().db;
    // The pause after a restore has its own warning, and must send no mail either.
    match Stream::by_id(db, job.stream).await? {
        Some(it) if it.next_attempt <= db.now() && it.pause != Some(Pause::Restored) => {
            Ok(streams.deliver(&it).await?)
        }
        _ => Ok(Progress::Done),
    }
}

impl AuditStreams {
    /// Sends a stream's oldest events, and stores the outcome.
    pub(super) async fn deliver(&self, stream: &Stream) -> Result<Progress, DbError> {
        let db = &self.forge().db;
        let entries = stream.queue().peek(db, BATCH_EVENTS).await?;
        let found = entries.len();
        if found == 0 {
            return Ok(Progress::Done);
        }
        let secret = self.forge().secrets.load(SECRET, stream.id).await;
        // After a change, that secret may be meant for another server.
        let present = Stream::by_id(db, stream.id).await?;
        if present.is_none_or(|it| it.url != stream.url) {
            return Ok(Progress::More);
        }
        let outcome = match secret {
            Ok(secret) => self.send(stream, secret, entries).await,
            Err(error) => Err(error.into()),
        };
        let (batch, has_more) = match outcome {
            Ok(ids) => {
                let has_more = found == BATCH_EVENTS || ids.len() < found;
                (success(db, stream, &ids).await?, has_more)
            }
            Err(error) => (failure(db, stream, &error).await?, false),
        };
        match db.execute(batch).await {
            Ok(_) => Ok(Progress::more_if(has_more)),
            // The stream is gone, or a test has stored its outcome meanwhile. The events stay queued.
            Err(error) if error.failed_guard().is_some() => Ok(Progress::Done),
            Err(error) => Err(error),
        }
    }

    /// Returns the ids of the entries that the collector has accepted.
    async fn send(
        &self,
        stream: &Stream,
        secret: Option<String>,
        entries: Vec<Entry>,
    ) -> Result<Vec<i64>, SendError> {
        if let Some(pause) = stream.pause {
            return Err(SendError::Paused(pause));
        }
        let url = Url::parse(&stream.url).map_err(|_| SendError::Settings)?;
        let (body, ids) = stream.format.encode(entries)?;
        let mut request = HttpRequest::new(Method::POST, url);
        request.body = body.into();
        // A redirect could drop the body, or take the secret to another server.
        request.max_redirects = 0;
        let media_type = HeaderValue::from_static(stream.format.media_type());
        request.headers.insert(CONTENT_TYPE, media_type);
        if !stream.header.is_empty() {
            let name = HeaderName::from_bytes(stream.header.as_bytes()).ok();
            let value = secret.and_then(|it| HeaderValue::from_str(&it).ok());
            let (name, mut value) = name.zip(value).ok_or(SendError::Settings)?;
            value.set_sensitive(true);
            request.headers.insert(name, value);
        }
        match self.http.send(request).await?.status() {
            status if status.is_success() => Ok(ids),
            status => Err(SendError::Status(status)),
        }
    }
}

async fn success(db: &Db, stream: &Stream, ids: &[i64]) -> Result<Batch, DbError> {
    let update = sql!(
        "UPDATE audit_streams SET succeeded = $3, next_attempt = $3, failures = 0, \
         first_failure = NULL, last_error = NULL, is_failing = 0 WHERE id = $1 AND is_failing = $2",
        stream.id,
        stream.is_failing,
        db.now(),
    );
    let mut batch = Batch::from(update.guarded(Guard::Rows(1)));
    batch.push(stream.queue().acknowledge(ids));
    if stream.is_failing {
        let text = "The collector accepts events again, and gets those that it has missed.";
        mail(db, &mut batch, stream, "The audit stream works again", text).await?;
    }
    Ok(batch)
}

async fn failure(db: &Db, stream: &Stream, error: &SendError) -> Result<Batch, DbError> {
    let (now, error) = (db.now(), error.to_string().replace('\0', ""));
    let error = String::from_iter(error.chars().take(ERROR_CHARS));
    tracing::warn!(stream = stream.id, %error, "cannot stream audit events");
    let first_failure = stream.first_failure.unwrap_or(now);
    let is_failing = stream.is_failing || now.since(first_failure) >= WARNING_DELAY;
    let backoff = INTERVAL.saturating_mul(2_u32.saturating_pow(stream.failures));
    let update = sql!(
        "UPDATE audit_streams SET next_attempt = $3, failures = failures + 1, first_failure = $4, \
         last_error = $5, is_failing = $6 WHERE id = $1 AND is_failing = $2",
        stream.id,
        stream.is_failing,
        now.plus(backoff.min(MAX_BACKOFF)),
        first_failure,
        error,
        is_failing,
    );
    let mut batch = Batch::from(update.guarded(Guard::Rows(1)));
    if is_failing && !stream.is_failing {
        let text = format!("Events cannot be sent, and are kept until they can: {error}.");
        mail(db, &mut batch, stream, "The audit stream is failing", &text).await?;
    }
    Ok(batch)
}

/// Mails the administrators about the site's stream. An organisation's owners must not be able to send them mail.
async fn mail(
    db: &Db,
    batch: &mut Batch,
    stream: &Stream,
    subject: &str,
    text: &str,
) -> Result<(), DbError> {
    if stream.queue().owner.is_some() {
        return Ok(());
    }
    let text = format!("{text}\n\nCollector: {}", origin(&stream.url));
    mail_administrators(db, batch, subject, &text, SITE_PATH).await
}
