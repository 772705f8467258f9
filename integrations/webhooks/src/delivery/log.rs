//! The table of deliveries, which is both the queue and the log.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use domain::{DbError, Page, RepositoryKey, Slice};
use platform_db::{Batch, SqlBuilder, Statement, id_type, sql, text_enum};
use platform_jobs::Job;
use ring::digest::{SHA256, digest};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use super::{Deliver, chat};
use crate::WebhooksModule;
use crate::error::HookError;
use crate::hook::{Hook, HookId};
use crate::limits::{CONCURRENT_DELIVERIES, PAYLOAD_BYTES};
use crate::payload::{EventType, Payload};

const COLUMNS: &str = "id, hook_id, guid, event, event_action, repository_id, cause, state, attempts, \
    next_attempt, created, attempted, millis, status_code, error";

const INSERT: &str = "INSERT INTO webhook_deliveries (state, attempts, millis, status_code, error, \
    exchange, id, cause, created, next_attempt, hook_id, guid, event, event_action, repository_id, \
    payload, topic, ordinal) SELECT 'pending', 0, 0, 0, '', '{}', $1, $2, $3,";

/// The action of an entry that lists the refs for which no events were sent.
const SKIPPED: &str = "skipped";

id_type! {
    /// The id of a delivery.
    pub(crate) struct DeliveryId;
}

text_enum! {
    /// Why a delivery was made. Only those of events are retried.
    pub(crate) enum Cause {
        Event = "event",
        Test = "test",
        Replay = "replay",
    }
}

text_enum! {
    /// The state of a delivery. A pending one waits for its first attempt or for a retry.
    pub(crate) enum State {
        Pending = "pending",
        Succeeded = "succeeded",
        Failed = "failed",
    }
}

/// A payload for one hook, and the result of the last attempt to send it.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Delivery {
    pub(crate) id: DeliveryId,
    pub(crate) hook_id: HookId,
    /// The id that the target sees. Retries and replays keep it.
    pub(crate) guid: String,
    pub(crate) event: EventType,
    pub(crate) event_action: Option<String>,
    pub(crate) repository_id: Option<i64>,
    pub(crate) cause: Cause,
    pub(crate) state: State,
    pub(crate) attempts: u32,
    pub(crate) next_attempt: Option<Timestamp>,
    pub(crate) created: Timestamp,
    pub(crate) attempted: Option<Timestamp>,
    pub(crate) millis: u32,
    /// The response's status, or 0 if there was none.
    pub(crate) status_code: u16,
    /// Why there was no response; may be empty.
    pub(crate) error: String,
    /// The JSON of an [`Exchange`]. Lists leave it and the payload empty.
    #[serde(default)]
    exchange: String,
    #[serde(default)]
    pub(crate) payload: String,
    /// Whether a later event of its issue waits for it. Only [`WebhooksModule::due`] sets it.
    #[serde(default)]
    pub(super) is_awaited: bool,
}

/// The request and response of the last attempt, without secrets.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Exchange {
    pub(crate) url: String,
    pub(crate) request_headers: BTreeMap<String, String>,
    pub(crate) response_headers: BTreeMap<String, String>,
    pub(crate) response_body: String,
}

impl Delivery {
    pub(crate) fn exchange(&self) -> Exchange {
        serde_json::from_str(&self.exchange).unwrap_or_default()
    }

    /// Returns whether it only records events that were left out, and has nothing to send.
    pub(crate) fn is_skipped(&self) -> bool {
        self.event == EventType::Push && self.event_action.as_deref() == Some(SKIPPED)
    }

    /// Describes the result of the last attempt.
    pub(crate) fn result(&self) -> String {
        match self.status_code {
            0 if self.error.is_empty() => "Not sent yet".to_owned(),
            0 => self.error.clone(),
            200..300 => "OK".to_owned(),
            status @ 300..400 => format!("HTTP {status}; redirects are not followed"),
            status => format!("HTTP {status}"),
        }
    }
}

/// Derives a delivery's id and its UUID from text that identifies it.
pub(crate) fn derive_ids(identity: &str) -> (DeliveryId, String) {
    let hash = digest(&SHA256, identity.as_bytes());
    let (hash, part) = (hash.as_ref(), hex::encode(hash));
    let id = (hash[16..23].iter()).fold(0, |id: i64, byte| (id << 8) | i64::from(*byte));
    let [a, b, c, d, e] = [0..8, 8..12, 13..16, 17..20, 20..32].map(|range| &part[range]);
    // 53 bits, like all ids.
    (DeliveryId(id >> 3), format!("{a}-{b}-4{c}-8{d}-{e}"))
}

impl WebhooksModule {
    /// Stores a delivery, unless the hook already has one of this event type and `occurrence`.
    pub(crate) async fn enqueue(
        &self,
        hook: &Hook,
        payload: &Payload,
        occurrence: &str,
        cause: Cause,
    ) -> Result<(), DbError> {
        let (insert, _) = self.insert_delivery(hook, payload, occurrence, cause);
        self.store(hook, insert).await.map(drop)
    }

    /// Returns the statement that stores a delivery, and the size of its payload.
    pub(super) fn insert_delivery(
        &self,
        hook: &Hook,
        payload: &Payload,
        occurrence: &str,
        cause: Cause,
    ) -> (Statement, usize) {
        let event = payload.event;
        let (id, guid) = derive_ids(&format!("{} {} {occurrence}", hook.id, event.as_str()));
        let text = match chat::message(hook, event, &payload.body) {
            Some(message) => message.to_string(),
            None if event == EventType::Fork && hook.is_fork_swapped => {
                payload.with_fork_swapped().to_json(PAYLOAD_BYTES)
            }
            None => hook.with_installation(payload).to_json(PAYLOAD_BYTES),
        };
        let delay = if cause == Cause::Event {
            self.state.config.webhook_delay_seconds
        } else {
            0
        };
        // Even if this frontend's clock is behind, the delivery is not due before those that it must follow.
        let last = "FROM webhook_deliveries o WHERE o.hook_id = $4 AND o.topic = $11 AND o.attempts = 0 \
                    ORDER BY o.ordinal DESC LIMIT 1";
        let rest = format!(
            "coalesce((SELECT CASE WHEN o.next_attempt > $10 THEN o.next_attempt END {last}), $10), \
             id, $5, $6, $7, $8, $9, $11, coalesce((SELECT o.ordinal + 1 {last}), 0) \
             FROM webhooks WHERE id = $4 ON CONFLICT DO NOTHING"
        );
        let body = &payload.body;
        let number = body["issue"]["number"]
            .as_u64()
            .or(body["pull_request"]["number"].as_u64());
        let topic = number.map(|number| format!("{}/{number}", body["repository"]["id"]));
        let insert = sql!(
            format!("{INSERT} {rest}"),
            id,
            cause,
            self.db.now(),
            hook.id,
            guid,
            event,
            payload.body["action"].as_str(),
            payload.body["repository"]["id"].as_i64(),
            text,
            self.db.now().plus(Duration::from_secs(delay.into())),
            topic,
        );
        (insert, text.len())
    }

    /// Records in a hook's log that it gets no events for some refs, once for each `occurrence`.
    pub(crate) async fn log_skipped(
        &self,
        hook: &Hook,
        repository: RepositoryKey,
        occurrence: &str,
        reason: &str,
        refs: &[&str],
    ) -> Result<(), DbError> {
        let (id, guid) = derive_ids(&format!("{} {SKIPPED} {occurrence}", hook.id));
        let insert = sql!(
            "INSERT INTO webhook_deliveries (state, cause, event, attempts, millis, status_code, \
             exchange, hook_id, id, guid, created, event_action, repository_id, error, payload) \
             SELECT 'failed', 'event', 'push', 0, 0, 0, '{}', id, $2, $3, $4, $5, $6, $7, $8 \
             FROM webhooks WHERE id = $1 ON CONFLICT DO NOTHING",
            hook.id,
            id,
            guid,
            self.db.now(),
            SKIPPED,
            repository,
            reason,
            serde_json::json!({ "skipped_refs": refs }).to_string(),
        );
        self.db.execute(Batch::from(insert)).await.map(drop)
    }

    /// Queues a copy of a delivery.
    pub(crate) async fn replay(&self, hook: &Hook, id: DeliveryId) -> Result<(), HookError> {
        if self.delivery(hook, id).await?.is_skipped() {
            let problem =
                "lists skipped refs and has no payload; send a test push for a ref instead";
            return Err(HookError::invalid("delivery", problem));
        }
        let rest = "$3, hook_id, guid, event, event_action, repository_id, payload, NULL, NULL \
                    FROM webhook_deliveries WHERE id = $4 AND hook_id = $5";
        let (text, db) = (format!("{INSERT} {rest}"), &self.db);
        let insert = sql!(text, db.new_id(), Cause::Replay, db.now(), id, hook.id);
        let is_stored = self.store(hook, insert).await?;
        is_stored.then_some(()).ok_or(HookError::NotFound)
    }

    async fn store(&self, hook: &Hook, insert: Statement) -> Result<bool, DbError> {
        let mut batch = Batch::from(insert);
        Deliver { hook: hook.id }.enqueue(&self.db, &mut batch)?;
        let stored = self.db.execute(batch).await?.changed(0);
        self.metrics.queued.inc_by(stored);
        Ok(stored > 0)
    }

    /// Lists a hook's deliveries, the newest first.
    pub(crate) async fn deliveries(
        &self,
        hook: &Hook,
        slice: Slice,
    ) -> Result<Page<Delivery>, DbError> {
        let query = format!(
            "SELECT {COLUMNS} FROM webhook_deliveries WHERE hook_id = $1 \
             ORDER BY created DESC, id DESC"
        );
        self.db.fetch_page(sql!(query, hook.id), slice).await
    }

    /// Lists the deliveries with some response statuses, the newest first from a time and an id.
    pub(crate) async fn deliveries_from(
        &self,
        hook: &Hook,
        statuses: Range<u32>,
        start: Option<(i64, i64)>,
        limit: u32,
    ) -> Result<Vec<Delivery>, DbError> {
        let select = format!(
            "SELECT {COLUMNS} FROM webhook_deliveries WHERE hook_id = $1 \
             AND status_code >= $2 AND status_code < $3"
        );
        let mut query = SqlBuilder::new(sql!(select, hook.id, statuses.start, statuses.end));
        if let Some((created, id)) = start {
            query.push(sql!(
                "AND created <= $1 AND (created < $1 OR id <= $2)",
                created,
                id
            ));
        }
        query.push(sql!("ORDER BY created DESC, id DESC LIMIT $1", limit));
        self.db.fetch_all(query.build()).await
    }

    /// Loads the newest attempted delivery of each of some hooks.
    pub(crate) async fn last_attempts(&self, hooks: &[Hook]) -> Result<Vec<Delivery>, DbError> {
        let select = format!(
            "SELECT {COLUMNS} FROM webhook_deliveries WHERE id IN (SELECT (SELECT d.id \
             FROM webhook_deliveries d WHERE d.hook_id = h.id AND d.attempts > 0 \
             ORDER BY d.created DESC, d.id DESC LIMIT 1) FROM webhooks h"
        );
        let ids = Vec::from_iter(hooks.iter().map(|hook| hook.id));
        let query = SqlBuilder::new(sql!(select))
            .push_in("WHERE h.id", ids)
            .push(sql!(")"))
            .build();
        self.db.fetch_all(query).await
    }

    /// Loads a whole delivery.
    pub(crate) async fn delivery(
        &self,
        hook: &Hook,
        id: DeliveryId,
    ) -> Result<Delivery, HookError> {
        let query = sql!(select_whole("id = $2"), hook.id, id);
        let delivery = self.db.fetch_optional(query).await?;
        delivery.ok_or(HookError::NotFound)
    }

    /// Loads the deliveries to send next. Of each issue, only the oldest that was not tried yet is among them.
    pub(super) async fn due(&self, hook: &Hook) -> Result<Vec<Delivery>, DbError> {
        const UNTRIED: &str = "SELECT 1 FROM webhook_deliveries o WHERE o.hook_id = d.hook_id \
            AND o.topic = d.topic AND o.attempts = 0 AND d.attempts = 0 AND o.ordinal";
        let query = format!(
            "SELECT {COLUMNS}, exchange, payload, \
             CASE WHEN EXISTS ({UNTRIED} > d.ordinal) THEN 1 ELSE 0 END AS is_awaited \
             FROM webhook_deliveries d WHERE hook_id = $1 AND next_attempt <= $2 \
             AND NOT EXISTS ({UNTRIED} < d.ordinal) ORDER BY next_attempt LIMIT $3"
        );
        let query = sql!(query, hook.id, self.db.now(), CONCURRENT_DELIVERIES);
        self.db.fetch_all(query).await
    }
}

fn select_whole(rest: &str) -> String {
    format!(
        "SELECT {COLUMNS}, exchange, payload FROM webhook_deliveries WHERE hook_id = $1 AND {rest}"
    )
}
