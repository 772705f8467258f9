//! Reading and changing streams.

use domain::AccountId;
use domain::audit::{Event, EventQueue};
use domain::automations::{Kind, NewAutomation, Pause, Place, pause_of};
use domain::secrets::Secrets;
use platform_db::{Batch, Db, DbError, Failure, Guard, sql};
use runtime::Timestamp;
use serde::Deserialize;

use super::error::StreamError;
use super::format::Format;
use super::settings::{AuditStreamSettings, Checked, origin};
use super::{Manager, SECRET, deliver, removal};

/// The number at which counting a backlog stops.
pub(super) const COUNTED_EVENTS: u64 = 100_000;

/// A stream and the state of its deliveries.
#[derive(Deserialize)]
pub(super) struct Stream {
    pub(super) id: i64,
    owner_id: Option<AccountId>,
    pub(super) url: String,
    pub(super) format: Format,
    pub(super) header: String,
    pub(super) succeeded: Option<Timestamp>,
    pub(super) next_attempt: Timestamp,
    pub(super) failures: u32,
    pub(super) first_failure: Option<Timestamp>,
    pub(super) last_error: Option<String>,
    pub(super) is_failing: bool,
    pub(super) pause: Option<Pause>,
}

/// The events that a stream has not sent.
pub(super) struct Backlog {
    /// Their number, up to [`COUNTED_EVENTS`].
    pub(super) events: u64,
    pub(super) oldest: Option<Timestamp>,
}

impl Stream {
    pub(super) async fn by_id(db: &Db, id: i64) -> Result<Option<Self>, DbError> {
        Self::find(db, "id", id).await
    }

    async fn find(db: &Db, column: &str, value: i64) -> Result<Option<Self>, DbError> {
        let select = format!(
            "SELECT t.id, NULLIF(q.owner_id, 0) AS owner_id, t.url, t.format, t.header, t.succeeded, \
             t.next_attempt, t.failures, t.first_failure, t.last_error, t.is_failing, {} AS pause \
             FROM audit_queues q JOIN audit_streams t ON t.id = q.id WHERE q.{column} = $1",
            pause_of("t.id")
        );
        db.fetch_optional(sql!(select, value)).await
    }

    pub(super) fn queue(&self) -> EventQueue {
        EventQueue {
            id: self.id,
            owner: self.owner_id,
        }
    }

    pub(super) async fn backlog(&self, db: &Db) -> Result<Backlog, DbError> {
        let oldest = self.queue().peek(db, 1).await?.pop();
        Ok(Backlog {
            events: self.queue().count(db, COUNTED_EVENTS).await?,
            oldest: oldest.map(|entry| entry.created),
        })
    }
}

impl Manager {
    pub(super) fn db(&self) -> &Db {
        &self.streams.forge().db
    }

    pub(super) async fn find(&self) -> Result<Option<Stream>, DbError> {
        let owner = self.owner().map_or(0, |owner| owner.0);
        Stream::find(self.db(), "owner_id", owner).await
    }

    pub(super) async fn stream(&self) -> Result<Stream, StreamError> {
        self.find().await?.ok_or(StreamError::Missing)
    }

    fn event(&self, action: &'static str, url: &str) -> Event {
        let event = match &self.organization {
            Some(it) => Event::new(action, &it.owner.name).owner(it.owner.id),
            None => Event::new(action, "site"),
        };
        event.detail("collector", origin(url))
    }

    /// Creates the stream, or replaces its settings. Its backlog stays.
    pub(super) async fn save(&self, settings: &AuditStreamSettings) -> Result<(), StreamError> {
        let (db, forge) = (self.db(), self.streams.forge());
        let old = self.find().await?;
        let with_secret = old.as_ref().filter(|it| !it.header.is_empty());
        let new = settings.check(&self.streams.http, with_secret.map(|it| it.url.as_str()))?;
        let id = old.as_ref().map_or_else(|| db.new_id(), |it| it.id);
        let (action, mut batch) = match &old {
            Some(old) => ("audit_stream.edit", update(old, &new)),
            None => ("audit_stream.create", self.insert(id, &new)),
        };
        if let Some(secret) = new.secret {
            batch.push(forge.secrets.store(SECRET, id, secret).await?);
        } else if new.header.is_empty() {
            batch.push(Secrets::delete(SECRET, id));
        }
        if old.is_none_or(|old| old.url != new.url) {
            batch.push(forge.automations.record(NewAutomation {
                id,
                kind: Kind::AuditStream,
                place: self.owner().map_or(Place::Site, Place::Owner),
                name: &origin(&new.url),
                by: Some(self.user),
            }));
        }
        let event = self
            .event(action, &new.url)
            .detail("format", new.format.as_str())
            .detail("header", new.header)
            .detail("new_secret", new.secret.is_some());
        batch.push(event.statement(db));
        deliver::wake(id, db, &mut batch)?;
        match db.execute(batch).await {
            Ok(_) => Ok(()),
            Err(error) if error.failure() == Failure::Conflict => Err(StreamError::Changed),
            Err(error) => Err(error.into()),
        }
    }

    fn insert(&self, id: i64, new: &Checked<'_>) -> Batch {
        let owner = self.owner();
        let insert = sql!(
            "INSERT INTO audit_streams (id, url, format, header, created) VALUES ($1, $2, $3, $4, $5)",
            id,
            new.url,
            new.format,
            new.header,
            self.db().now(),
        );
        Batch::from(vec![EventQueue { id, owner }.open(), insert])
    }

    /// Deletes the stream. Its audit event says how many events it had not sent.
    pub(super) async fn delete(&self) -> Result<(), StreamError> {
        let (db, stream) = (self.db(), self.stream().await?);
        let unsent = stream.queue().count(db, COUNTED_EVENTS).await?;
        let event = self.event("audit_stream.delete", &stream.url);
        let mut batch = Batch::from(removal(self.owner()));
        batch.push(event.detail("unsent", unsent).statement(db));
        db.execute(batch).await?;
        Ok(())
    }

    /// Records an event, so that there is one to send, and delivers a batch at once. Returns the stream after that.
    pub(super) async fn test(&self) -> Result<Stream, StreamError> {
        let stream = self.stream().await?;
        if let Some(pause) = stream.pause {
            return Err(StreamError::Paused(pause));
        }
        let event = self.event("audit_stream.test", &stream.url);
        event.record(self.db()).await?;
        self.streams.deliver(&stream).await?;
        self.stream().await
    }
}

/// The guard keeps a secret that somebody has stored for another server from going to this one.
fn update(old: &Stream, new: &Checked<'_>) -> Batch {
    let update = sql!(
        "UPDATE audit_streams SET url = $2, format = $3, header = $4 \
         WHERE id = $1 AND url = $5 AND header = $6",
        old.id,
        new.url,
        new.format,
        new.header,
        old.url,
        old.header,
    );
    Batch::from(update.guarded(Guard::Rows(1)))
}
