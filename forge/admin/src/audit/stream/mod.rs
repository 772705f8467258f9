//! Streaming the audit log of the site or of an organisation to a collector.
//!
//! A stream has the id of its [`EventQueue`], of its automation and of its secret. Events leave the queue only after the
//! collector has accepted them, so delivery is at least once.

mod api;
mod deliver;
mod error;
mod format;
mod page;
mod settings;
mod store;

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use axum::extract::{FromRequestParts, MatchedPath};
use domain::accounts::OwnedData;
use domain::audit::EventQueue;
use domain::automations::{Automations, Kind, Origin, Source};
use domain::permissions::{Reason, authorize_unlimited};
use domain::secrets::Secrets;
use domain::{AccountId, Forge, Namespace, Viewer};
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::permission::{Org, Owners};
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module, NavigationArea, NavigationEntry};
use frontend_ui::format::plural;
use http::request::Parts;
use platform_db::{DbError, Schema, Statement, sql};
use platform_jobs::Registry;
use platform_outbound::HttpClient;

use crate::SiteCheck;

/// `header` is empty if no secret is sent. `failures` counts the attempts since `first_failure`, and `is_failing` is set
/// once they have lasted long enough for a warning.
const SCHEMA: Schema = Schema {
    module: "audit_streams",
    migrations: &[(
        "streams",
        "
CREATE TABLE audit_streams (
    id BIGINT NOT NULL PRIMARY KEY,
    url TEXT NOT NULL,
    format TEXT NOT NULL,
    header TEXT NOT NULL,
    created BIGINT NOT NULL,
    succeeded BIGINT,
    next_attempt BIGINT NOT NULL DEFAULT 0,
    failures BIGINT NOT NULL DEFAULT 0,
    first_failure BIGINT,
    last_error TEXT,
    is_failing BIGINT NOT NULL DEFAULT 0
)
",
    )],
};

/// The kind under which the header's value is stored.
const SECRET: &str = "audit_stream";

const SOURCE: Source = Source {
    kind: Kind::AuditStream,
    rows: "SELECT t.id, 0 AS repository_id, q.owner_id, t.created, t.url AS name, '' AS detail \
           FROM audit_streams t JOIN audit_queues q ON q.id = t.id",
    exists: "SELECT 1 FROM audit_streams t WHERE t.id = au.id",
    describe: |row| (settings::origin(&row.name), Origin::Stored(None)),
    on_take_over: Some(|id, _, db, batch| deliver::wake(id, db, batch)),
};

/// A stream never prevents its organisation's deletion.
const OWNED_DATA: OwnedData = OwnedData {
    name: "audit streams",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: Some(|owner| removal(Some(owner))),
    delete: &[],
};

/// Returns the statements that delete the stream of an organisation, or of the site.
fn removal(owner: Option<AccountId>) -> Vec<Statement> {
    let owner = owner.map_or(0, |owner| owner.0);
    let ids = || sql!("SELECT id FROM audit_queues WHERE owner_id = $1", owner);
    let delete =
        "DELETE FROM audit_streams WHERE id IN (SELECT id FROM audit_queues WHERE owner_id = $1)";
    vec![
        sql!(delete, owner),
        Secrets::delete_selected(SECRET, ids()),
        Automations::forget_selected(ids()),
        EventQueue::close_selected(ids()),
    ]
}

/// The module of audit streams. Cheap to clone.
#[derive(Clone, Debug)]
pub struct AuditStreams {
    state: Arc<AppState>,
    http: HttpClient,
}

impl AuditStreams {
    /// Creates the module.
    pub fn new(state: &Arc<AppState>, http: HttpClient) -> Self {
        let state = Arc::clone(state);
        Self { state, http }
    }

    fn forge(&self) -> &Forge {
        &self.state.forge
    }
}

impl Module for AuditStreams {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        page::routes().layer(extension(self.clone()))
    }

    fn register_jobs(&self, jobs: &mut Registry) {
        jobs.register(self.forge().db.clone(), deliver::watch);
        jobs.register(self.clone(), deliver::run);
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![OWNED_DATA]
    }

    fn automations(&self) -> Vec<Source> {
        vec![SOURCE]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        use NavigationArea::{Administration, OrganizationSettings};
        let entry = |area, path, order| {
            NavigationEntry::new(area, "Audit stream", path)
                .icon(frontend_ui::icons::LuSend)
                .order(order)
        };
        vec![
            entry(Administration, page::SITE_PATH, 71),
            entry(OrganizationSettings, "/settings/audit-stream", 86),
        ]
    }
}

#[async_trait]
impl SiteCheck for AuditStreams {
    fn link(&self) -> (&'static str, &'static str) {
        ("Show audit streams", page::SITE_PATH)
    }

    async fn warning(&self) -> Result<Option<String>, DbError> {
        let count = sql!("SELECT count(*) FROM audit_streams WHERE is_failing = 1");
        let count: u64 = self.forge().db.fetch_one(count).await?;
        let streams = plural(count, "audit stream is", "audit streams are");
        Ok((count > 0).then(|| format!("{streams} failing. Unsent events are kept.")))
    }
}

/// A request by a site administrator, or by an owner of the organisation in the path.
struct Manager {
    streams: AuditStreams,
    organization: Option<Namespace>,
    user: AccountId,
}

impl Manager {
    fn owner(&self) -> Option<AccountId> {
        self.organization.as_ref().map(|it| it.owner.id)
    }
}

impl FromRequestParts<Arc<AppState>> for Manager {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let path = parts.extensions.get::<MatchedPath>();
        let organization = if path.is_some_and(|it| it.as_str().contains("{org}")) {
            let org = Org::<Owners>::from_request_parts(parts, state).await?;
            Some(org.into_inner())
        } else {
            SiteAdmin::from_request_parts(parts, state).await?;
            None
        };
        // A log covers all repositories, also private ones.
        let viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
        ApiError::require(authorize_unlimited(viewer))?;
        if viewer.signed_in().is_some_and(|it| it.scopes.public_only()) {
            return Err(ApiError::forbidden(Reason::PublicOnly));
        }
        let streams = parts.extensions.get::<AuditStreams>().cloned();
        Ok(Self {
            streams: streams.ok_or_else(ApiError::not_found)?,
            organization,
            user: viewer.user().ok_or_else(ApiError::not_found)?.id,
        })
    }
}
