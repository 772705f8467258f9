use domain::keys::Key;
use domain::{User as Account, Viewer};
use frontend_core::api::user::{User, sees_all};
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use serde::Serialize;
use utoipa::ToSchema;

/// An SSH key of a user.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct PublicKey {
    id: i64,
    /// The key's owner and administrators also get its comment.
    key: String,
    url: String,
    title: String,
    fingerprint: String,
    created_at: String,
    /// Present only for the key's owner and administrators.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_used_at: Option<String>,
    user: User,
    read_only: bool,
    key_type: &'static str,
}

impl PublicKey {
    pub(crate) fn new(key: &Key, owner: &Account, viewer: &Viewer, base: &BaseUrl) -> Self {
        let sees_private = sees_all(viewer, owner);
        Self {
            id: key.id.0,
            key: match sees_private {
                true => key.with_comment(),
                false => key.content.clone(),
            },
            url: format!("{}/api/v1/user/keys/{}", base.as_str(), key.id),
            title: key.title.clone(),
            fingerprint: key.fingerprint.clone(),
            created_at: rfc3339(key.created),
            last_used_at: sees_private.then(|| rfc3339(key.last_used.unwrap_or(key.created))),
            user: User::of(owner, viewer, base),
            read_only: key.read_only,
            key_type: "user",
        }
    }
}
