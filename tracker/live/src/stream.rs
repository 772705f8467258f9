//! `GET /-/live`: the event stream.

use std::convert::Infallible;
use std::sync::Arc;

use axum::Extension;
use axum::body::Body;
use axum::extract::Query;
use axum::response::{IntoResponse, Response};
use domain::{AccountId, DbError, User, Viewer};
use frontend_core::AppState;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::ApiError;
use frontend_core::auth::Session;
use frontend_core::request::Peer;
use futures_util::{StreamExt, stream};
use http::request::Parts;
use http::{HeaderMap, StatusCode, header};
use serde::Deserialize;
use tokio_util::sync::CancellationToken;
use tracker_core::Topic;

use crate::hub::{Hub, Subscription};
use crate::limits::{CHECK_PAUSE, HEARTBEAT, TOPICS};
use crate::versions::Versions;

const HEADERS: [(&str, &str); 3] = [
    ("content-type", "text/event-stream"),
    ("cache-control", "no-store, no-transform"),
    // Otherwise nginx holds events back until its buffer is full.
    ("x-accel-buffering", "no"),
];

#[derive(Deserialize)]
pub(crate) struct Options {
    /// Separated by commas.
    topics: String,
    /// Whether to end after the current versions.
    #[serde(default)]
    once: bool,
}

/// Sends the current versions and the event `ready`. Its data is `stream` if changes follow, and
/// `poll` if the client has to ask again.
pub(crate) async fn open(
    Extension(hub): Extension<Arc<Hub>>,
    Query(options): Query<Options>,
    parts: Parts,
) -> Result<Response, ApiError> {
    let topics: Option<Vec<Topic>> = options.topics.split(',').map(Topic::parse).collect();
    let Some(topics) = topics.filter(|topics| topics.len() <= TOPICS) else {
        let message = format!("name 1 to {TOPICS} topics, such as issue.1, separated by commas");
        return Err(ApiError::new(StatusCode::BAD_REQUEST, message));
    };
    let (state, peer) = (&hub.tracker.state, Peer::of(&parts.extensions));
    let cookies = parts.headers.get_all(header::COOKIE).iter();
    let cookies: HeaderMap = cookies.map(|it| (header::COOKIE, it.clone())).collect();
    let viewer = viewer_of(state, &cookies, peer).await?;
    if state.must_sign_in(&viewer) {
        ApiError::require(domain::Access::SignIn)?;
    }
    let cost = Cost::of_request(parts.uri.path(), Some(0));
    let _permit = state
        .requests
        .enter(Tenant::of(&viewer, peer), cost)
        .await?;
    // Subscribing comes before reading, so that no change falls between the two.
    let subscription = match options.once {
        true => None,
        false => hub.subscribe(&viewer, peer, &topics),
    };
    let mut versions = Versions::new(topics);
    let current = Box::pin(versions.advance(&hub.tracker, &viewer)).await?;
    let Some(subscription) = subscription else {
        return Ok((HEADERS, current + "event: ready\ndata: poll\n\n").into_response());
    };
    let client = Client {
        subscription,
        versions,
        cookies,
        peer,
        account: viewer.account(),
    };
    let changes = stream::unfold(client, |mut client| async move {
        let events = client.next_events().await?;
        Some((events, client))
    });
    let closing: CancellationToken = parts.extensions.get().cloned().unwrap_or_default();
    let events = stream::iter([current + "event: ready\ndata: stream\n\n"])
        .chain(changes.take_until(closing.cancelled_owned()))
        .map(Ok::<_, Infallible>);
    Ok((HEADERS, Body::from_stream(events)).into_response())
}

/// Returns the session's viewer. A user who may not open pages yet counts as signed out.
async fn viewer_of(state: &AppState, cookies: &HeaderMap, peer: Peer) -> Result<Viewer, DbError> {
    let viewer = Session::of(state, cookies, peer).await?.viewer;
    let is_blocked = |user: &User| user.must_change_password || user.must_enroll_two_factor;
    Ok(match viewer.user().is_some_and(is_blocked) {
        true => Viewer::Anonymous,
        false => viewer,
    })
}

struct Client {
    subscription: Subscription,
    versions: Versions,
    cookies: HeaderMap,
    peer: Peer,
    account: Option<AccountId>,
}

impl Client {
    /// Waits for events or the next heartbeat, whose time must not depend on hidden changes.
    async fn next_events(&mut self) -> Option<String> {
        let clock = Arc::clone(&self.subscription.hub.tracker.state.runtime.clock);
        let mut heartbeat = clock.sleep(HEARTBEAT);
        loop {
            let changed = async {
                clock.sleep(CHECK_PAUSE).await;
                self.subscription.changed.notified().await;
            };
            tokio::select! {
                () = changed => {}
                () = &mut heartbeat => return Some("event: ping\ndata:\n\n".to_owned()),
            }
            let events = Box::pin(self.check()).await?;
            if !events.is_empty() {
                return Some(events);
            }
        }
    }

    /// Returns `None` if the session is over or the database fails. The browser then connects again,
    /// and that request reports the failure.
    async fn check(&mut self) -> Option<String> {
        let hub = &self.subscription.hub;
        let _permit = hub.checks.acquire().await.ok()?;
        let viewer = viewer_of(&hub.tracker.state, &self.cookies, self.peer)
            .await
            .ok()?;
        if viewer.account() != self.account {
            return None;
        }
        self.versions.advance(&hub.tracker, &viewer).await.ok()
    }
}
