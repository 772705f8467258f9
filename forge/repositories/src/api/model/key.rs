use domain::automations::Pause;
use domain::keys::Key;
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::model::Repository;

/// An SSH key that grants access to one repository.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct DeployKey {
    id: i64,
    key_id: i64,
    /// It includes the comment.
    key: String,
    url: String,
    title: String,
    fingerprint: String,
    created_at: String,
    read_only: bool,
    /// Why it is paused until an administrator takes it over, as in `Automation`.
    paused_reason: Option<&'static str>,
    repository: Repository,
}

impl DeployKey {
    pub(crate) fn new(
        key: &Key,
        pause: Option<Pause>,
        full_name: &str,
        repository: Repository,
        base: &BaseUrl,
    ) -> Self {
        Self {
            id: key.id.0,
            key_id: key.id.0,
            key: key.with_comment(),
            url: format!("{}/api/v1/repos/{full_name}/keys/{}", base.as_str(), key.id),
            title: key.title.clone(),
            fingerprint: key.fingerprint.clone(),
            created_at: rfc3339(key.created),
            read_only: key.read_only,
            paused_reason: pause.map(Pause::as_str),
            repository,
        }
    }
}
