//! A payload is built after its event, when the issue may have changed again.

use serde_json::{Value, json};
use tracker_core::Change;

/// Sets the fields that an event has changed to the values that it gave them.
pub(super) fn restore(body: &mut Value, change: &Change) {
    let open = || {
        vec![
            ("/state", json!("open")),
            ("/closed_at", Value::Null),
            ("/merged", json!(false)),
            ("/merged_at", Value::Null),
        ]
    };
    let fields = match change {
        Change::Opened | Change::Reopened => open(),
        Change::Closed { .. } => vec![
            ("/state", json!("closed")),
            ("/merged", json!(false)),
            ("/merged_at", Value::Null),
        ],
        Change::Locked { .. } => vec![("/locked", json!(true))],
        Change::Unlocked => vec![
            ("/locked", json!(false)),
            ("/active_lock_reason", Value::Null),
        ],
        Change::DraftChanged { is_draft } => vec![("/draft", json!(is_draft))],
        Change::TitleChanged { new, .. } => vec![("/title", json!(new))],
        _ => Vec::new(),
    };
    for subject in ["issue", "pull_request"] {
        for (path, value) in &fields {
            if let Some(field) = body.pointer_mut(&format!("/{subject}{path}")) {
                field.clone_from(value);
            }
        }
    }
}
