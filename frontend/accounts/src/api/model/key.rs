use domain::keys::Key;
use domain::{User as Account, Viewer};
use serde::Serialize;

use frontend_core::api::user::User;
use frontend_core::api::user::sees_all;
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;

/// A key of an account.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct PublicKey {
    id: i64,
    key: String,
    url: String,
    title: String,
    fingerprint: String,
    created_at: String,
    /// For the account itself and administrators.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_used_at: Option<String>,
    user: User,
    read_only: bool,
    key_type: &'static str,
}

impl PublicKey {
    pub(crate) fn of(key: &Key, owner: &Account, viewer: &Viewer, base: &BaseUrl) -> Self {
        let is_shown = sees_all(viewer, owner);
        Self {
            id: key.id.0,
            key: key.content.clone(),
            url: format!("{}/api/v1/user/keys/{}", base.as_str(), key.id),
            title: key.title.clone(),
            fingerprint: key.fingerprint.clone(),
            created_at: rfc3339(key.created),
            last_used_at: is_shown.then(|| rfc3339(key.last_used.unwrap_or(key.created))),
            user: User::of(owner, viewer, base),
            read_only: key.read_only,
            key_type: "user",
        }
    }
}
