//! Whether `uses: OWNER/NAME` means a repository of this server or of the upstream.
//!
//! Anyone can take a free name on either side, so each name's source is remembered and never changes
//! by itself. A name that both sides have is refused until a site administrator chooses.

pub(crate) mod api;
pub(crate) mod binding;
pub(crate) mod checkout;
pub(crate) mod page;
mod resolve;

use domain::accounts::Published;
use domain::audit::Event;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use platform_db::{Db, DbError, Page, Slice, sql, text_enum};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(crate) use self::resolve::{Resolution, Usage};
use crate::upstream::is_repository_name;

text_enum! {
    /// The known source of a name.
    pub(crate) enum SourceState {
        /// Jobs got it from the upstream.
        Upstream = "upstream",
        /// Jobs got it from this server, and the upstream lacked it.
        Local = "local",
        /// Jobs got it from this server; whether the upstream has it is unknown.
        Unchecked = "unchecked",
        /// Both have it. The list also has this state for a name that no longer leads to its repository.
        Conflict = "conflict",
        /// An administrator chose this server.
        PinnedLocal = "pinned_local",
        /// An administrator chose the upstream.
        PinnedUpstream = "pinned_upstream",
    }
}

/// The source of the actions and reusable workflows with one name.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct ActionSource {
    /// `OWNER/NAME` in lower case.
    name: String,
    /// `upstream`, `local`, `unchecked`, `conflict`, `pinned_local` or `pinned_upstream`.
    #[schema(value_type = String)]
    state: SourceState,
}

/// Lists the names, first those that wait for a decision.
async fn list(db: &Db, slice: Slice) -> Result<Page<ActionSource>, DbError> {
    let query = "SELECT name, state FROM (SELECT name, state FROM ci_action_sources \
         WHERE name NOT IN (SELECT name_key FROM name_bindings WHERE kind = 'action' AND is_refused = 1) \
         UNION ALL SELECT name_key, 'conflict' FROM name_bindings WHERE kind = 'action' AND is_refused = 1) AS sources \
         ORDER BY CASE state WHEN 'conflict' THEN 0 WHEN 'unchecked' THEN 1 ELSE 2 END, name";
    db.fetch_page(sql!(query), slice).await
}

async fn load(db: &Db, name: &str) -> Result<Option<(SourceState, Timestamp)>, DbError> {
    let query = "SELECT state, updated FROM ci_action_sources WHERE name = $1";
    db.fetch_optional(sql!(query, name)).await
}

/// Stores an administrator's choice of `local` or `upstream` for a name.
async fn pin(state: &AppState, name: &str, source: &str) -> Result<ActionSource, ApiError> {
    let (forge, name) = (&state.forge, name.trim().to_ascii_lowercase());
    let parts = name.split_once('/').filter(|_| is_repository_name(&name));
    let (owner, repository) =
        parts.ok_or_else(|| ApiError::invalid("write the action as OWNER/NAME"))?;
    let pinned = match source {
        "local" => SourceState::PinnedLocal,
        "upstream" => SourceState::PinnedUpstream,
        _ => {
            return Err(ApiError::invalid(
                "invalid field `source`: use local or upstream",
            ));
        }
    };
    let mut provider = None;
    if pinned == SourceState::PinnedLocal {
        provider = forge.repositories.find(owner, repository).await?;
        if provider.is_none() {
            return Err(ApiError::invalid(format!(
                "this server has no repository {name}"
            )));
        }
        forge
            .accounts
            .record_publisher(owner, Published::Actions)
            .await?;
    }
    let upsert = "INSERT INTO ci_action_sources (name, state, updated) VALUES ($1, $2, $3) \
         ON CONFLICT (name) DO UPDATE SET state = $2, updated = $3";
    let event = Event::new("ci.action_source.pin", &name).detail("source", source);
    let db = &forge.db;
    db.execute(vec![
        sql!(upsert, name, pinned, db.now()),
        binding::replace(&name, provider.as_ref()),
        event.statement(db),
    ])
    .await?;
    Ok(ActionSource {
        name,
        state: pinned,
    })
}
