use domain::keys::Key;
use serde::Serialize;

use crate::api::model::Repository;
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;

/// A key of a repository.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct DeployKey {
    id: i64,
    key_id: i64,
    key: String,
    url: String,
    title: String,
    fingerprint: String,
    created_at: String,
    read_only: bool,
    repository: Repository,
}

impl DeployKey {
    pub(crate) fn of(key: &Key, full_name: &str, repository: Repository, base: &BaseUrl) -> Self {
        Self {
            id: key.id.0,
            key_id: key.id.0,
            key: key.content.clone(),
            url: format!("{}/api/v1/repos/{full_name}/keys/{}", base.as_str(), key.id),
            title: key.title.clone(),
            fingerprint: key.fingerprint.clone(),
            created_at: rfc3339(key.created),
            read_only: key.read_only,
            repository,
        }
    }
}
