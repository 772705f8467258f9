//! Live pages: a stream of server-sent events that tells a page when its topics have changed.
//!
//! * An event holds only a topic and its version. The page then loads itself again, so content
//!   always passes the usual permission checks.
//! * The session and the permission are checked before each event. A hidden topic looks like one
//!   that never changed.
//! * A stream begins with the current versions, so a client can reconnect to any frontend.

mod hub;
mod jobs;
pub mod limits;
mod stream;
mod versions;

use std::sync::Arc;

use axum::Router;
use axum::middleware::{from_fn, from_fn_with_state};
use frontend_core::request::{Area, observe, security_headers};
use frontend_core::routing::{extension, get};
use frontend_core::{AppState, Asset, Module};
use platform_jobs::Registry;
use tracker_core::Tracker;

use crate::hub::Hub;

/// The event stream of live pages, and its script. It needs the module of boards.
#[derive(Clone, Debug)]
pub struct LiveModule(Arc<Hub>);

impl LiveModule {
    /// Creates the module.
    pub fn new(tracker: &Tracker) -> Self {
        Self(Arc::new(Hub::new(tracker)))
    }
}

impl Module for LiveModule {
    /// As a page, a stream would hold an admission permit for as long as it is open.
    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        let area = (Arc::clone(&self.0.tracker.state), Area("live"));
        Router::new()
            .route("/-/live", get(stream::open))
            .route_layer(extension(Arc::clone(&self.0)))
            .route_layer(from_fn(security_headers))
            .route_layer(from_fn_with_state(area, observe))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        jobs::register(registry, &self.0.tracker.db);
    }

    fn assets(&self) -> Vec<Asset> {
        vec![
            Asset::script("live.js", include_str!("../assets/live.js")),
            Asset::script("live-stream.js", include_str!("../assets/live-stream.js")),
        ]
    }
}
