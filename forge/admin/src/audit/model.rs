use std::collections::BTreeMap;

use domain::audit::Entry;
use frontend_core::time::rfc3339;
use serde::Serialize;
use utoipa::ToSchema;

/// An event of the audit log.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct AuditEvent {
    pub(super) id: i64,
    #[schema(format = DateTime)]
    pub(super) created_at: String,
    /// The action as `noun.verb`, such as `token.create`.
    pub(super) action: String,
    /// The actor's name at the time; empty for anonymous clients and the server.
    pub(super) actor: String,
    pub(super) actor_id: Option<i64>,
    /// The administrator who acted as that user; may be empty.
    pub(super) sudo_by: String,
    /// The client's IP address; may be empty.
    pub(super) address: String,
    /// The user or organisation in whose log the event appears.
    pub(super) owner_id: Option<i64>,
    pub(super) repository_id: Option<i64>,
    /// The name of the affected object.
    pub(super) target: String,
    pub(super) details: BTreeMap<String, String>,
}

impl From<Entry> for AuditEvent {
    fn from(entry: Entry) -> Self {
        Self {
            id: entry.id,
            created_at: rfc3339(entry.created),
            action: entry.action,
            actor: entry.actor_name,
            actor_id: entry.actor_id.map(|id| id.0),
            sudo_by: entry.sudo_by,
            address: entry.address,
            owner_id: entry.owner_id.map(|id| id.0),
            repository_id: entry.repository_id.map(|key| key.0),
            target: entry.target,
            details: entry.details,
        }
    }
}
