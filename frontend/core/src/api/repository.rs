//! The JSON model of a repository.

use domain::permissions::Access;
use domain::repositories::ContentError;
use domain::{Action, Viewer, authorize};
use futures_util::stream::{self, StreamExt};
use serde::Serialize;
use storage_node_api::repository::Repository as StorageRecord;
use utoipa::ToSchema;

use crate::AppState;
use crate::api::ApiError;
use crate::api::user::User;
use crate::limits::RECORDS_READ;
use crate::request::BaseUrl;
use crate::time::rfc3339;

/// The viewer's permissions on a repository.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub struct Permission {
    admin: bool,
    push: bool,
    pull: bool,
}

impl Permission {
    /// Computes the viewer's permissions on a repository.
    pub fn of(viewer: &Viewer, repository: &domain::Repository) -> Self {
        let may = |action| authorize(viewer, action, Some(repository)) == Access::Granted;
        Self {
            admin: may(Action::Administer),
            push: may(Action::Write),
            pull: may(Action::Read),
        }
    }

    /// Returns whether the viewer may push.
    pub fn may_push(self) -> bool {
        self.push
    }
}

/// A repository.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Repository {
    id: i64,
    owner: User,
    name: String,
    full_name: String,
    description: String,
    empty: bool,
    private: bool,
    fork: bool,
    template: bool,
    mirror: bool,
    /// The size in KiB.
    size: u64,
    language: &'static str,
    languages_url: String,
    html_url: String,
    url: String,
    link: &'static str,
    /// Empty if no public SSH address is configured.
    ssh_url: String,
    clone_url: String,
    original_url: &'static str,
    website: &'static str,
    stars_count: u64,
    forks_count: u64,
    watchers_count: u64,
    open_issues_count: u64,
    open_pr_counter: u64,
    release_counter: u64,
    default_branch: String,
    archived: bool,
    created_at: String,
    updated_at: String,
    permissions: Permission,
    has_code: bool,
    has_issues: bool,
    has_wiki: bool,
    has_pull_requests: bool,
    has_projects: bool,
    has_releases: bool,
    has_packages: bool,
    has_actions: bool,
    internal: bool,
    object_format_name: &'static str,
    topics: Vec<String>,
    licenses: Vec<String>,
    avatar_url: &'static str,
    /// The repository that this one was forked from, if the viewer may read it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(no_recursion, nullable = false)]
    parent: Option<Box<Repository>>,
}

impl Repository {
    fn of(
        repository: &domain::Repository,
        record: &StorageRecord,
        viewer: &Viewer,
        base: &BaseUrl,
        ssh: Option<&str>,
    ) -> Self {
        let full_name = repository.full_name();
        let url = base.as_str();
        let html_url = format!("{url}/{full_name}");
        let api_url = format!("{url}/api/v1/repos/{full_name}");
        Self {
            id: repository.key.0,
            owner: User::owner(&repository.owner, base),
            name: repository.name.clone(),
            ssh_url: ssh.map_or_else(String::new, |ssh| format!("{ssh}/{full_name}.git")),
            full_name,
            description: repository.description.clone(),
            empty: record.packs == 0,
            private: repository.is_private,
            fork: repository.fork_of.is_some(),
            template: false,
            mirror: false,
            size: record.bytes.div_ceil(1024),
            language: "",
            languages_url: format!("{api_url}/languages"),
            clone_url: format!("{html_url}.git"),
            html_url,
            url: api_url,
            link: "",
            original_url: "",
            website: "",
            stars_count: 0,
            forks_count: 0,
            watchers_count: 0,
            open_issues_count: 0,
            open_pr_counter: 0,
            release_counter: 0,
            default_branch: record.head.as_branch().unwrap_or_default().to_owned(),
            archived: false,
            created_at: rfc3339(repository.created),
            updated_at: rfc3339(repository.updated.max(record.changed)),
            permissions: Permission::of(viewer, repository),
            has_code: true,
            has_issues: false,
            has_wiki: false,
            has_pull_requests: false,
            has_projects: false,
            has_releases: false,
            has_packages: false,
            has_actions: false,
            internal: false,
            object_format_name: repository.hash.name(),
            topics: Vec::new(),
            licenses: Vec::new(),
            avatar_url: "",
            parent: None,
        }
    }
}

/// Builds the model of one repository, including its fork parent if the viewer may read it.
pub async fn describe(
    state: &AppState,
    repository: &domain::Repository,
    viewer: &Viewer,
    base: &BaseUrl,
) -> Result<Repository, ApiError> {
    let ssh = state.config.ssh.public_url.as_deref();
    let record = state.forge.repositories.record(repository).await?;
    let mut model = Repository::of(repository, &record, viewer, base, ssh);
    if let Some(key) = repository.fork_of {
        let parent = state.forge.repositories.by_key(key).await?;
        if let Some(parent) = parent
            && authorize(viewer, Action::Read, Some(&parent)) == Access::Granted
        {
            let record = state.forge.repositories.record(&parent).await?;
            model.parent = Some(Box::new(Repository::of(
                &parent, &record, viewer, base, ssh,
            )));
        }
    }
    Ok(model)
}

/// Builds the models for a list, without fork parents. Skips repositories deleted in the meantime.
pub async fn describe_all(
    state: &AppState,
    repositories: &[domain::Repository],
    viewer: &Viewer,
    base: &BaseUrl,
) -> Result<Vec<Repository>, ApiError> {
    let records: Vec<Result<StorageRecord, ContentError>> = stream::iter(repositories.to_vec())
        .map(|repository| async move { state.forge.repositories.record(&repository).await })
        .buffered(RECORDS_READ)
        .collect()
        .await;
    let ssh = state.config.ssh.public_url.as_deref();
    let mut models = Vec::new();
    for (repository, record) in repositories.iter().zip(records) {
        match record {
            Ok(record) => models.push(Repository::of(repository, &record, viewer, base, ssh)),
            Err(ContentError::Gone) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(models)
}
