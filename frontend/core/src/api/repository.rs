//! The JSON model of a repository.

use std::collections::{HashMap, HashSet};

use domain::permissions::{Access, authorize_unit};
use domain::repositories::{ContentError, MergeMethod, MergeOption, MergeSettings};
use domain::{Action, Unit, Viewer};
use futures_util::stream::{self, StreamExt};
use serde::Serialize;
use storage_node_api::Timestamp;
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
        let may = |action| repository.allows(viewer, action, Unit::Code);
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

/// A repository's settings for pull requests.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
struct PullSettings {
    /// Stored for Gitea's clients. It has no effect: merges follow git's rules.
    ignore_whitespace_conflicts: bool,
    allow_merge_commits: bool,
    allow_rebase: bool,
    allow_rebase_explicit: bool,
    allow_squash_merge: bool,
    allow_fast_forward_only_merge: bool,
    allow_rebase_update: bool,
    rewrite_stacks: bool,
    allow_manual_merge: bool,
    autodetect_manual_merge: bool,
    default_delete_branch_after_merge: bool,
    default_allow_maintainer_edit: bool,
    default_merge_style: &'static str,
}

impl From<MergeSettings> for PullSettings {
    fn from(settings: MergeSettings) -> Self {
        Self {
            ignore_whitespace_conflicts: settings.has(MergeOption::IgnoreWhitespace),
            allow_merge_commits: settings.allows(MergeMethod::Merge),
            allow_rebase: settings.allows(MergeMethod::Rebase),
            allow_rebase_explicit: settings.allows(MergeMethod::RebaseMerge),
            allow_squash_merge: settings.allows(MergeMethod::Squash),
            allow_fast_forward_only_merge: settings.allows(MergeMethod::FastForward),
            allow_rebase_update: settings.has(MergeOption::RebaseUpdate),
            rewrite_stacks: settings.has(MergeOption::Restack),
            allow_manual_merge: settings.has(MergeOption::ManualMerge),
            autodetect_manual_merge: settings.has(MergeOption::DetectManualMerge),
            default_delete_branch_after_merge: settings.has(MergeOption::DeleteBranch),
            default_allow_maintainer_edit: settings.has(MergeOption::MaintainerEdit),
            default_merge_style: settings.default_method().as_str(),
        }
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
    /// Whether it is private or internal.
    private: bool,
    fork: bool,
    template: bool,
    /// Whether it is a pull mirror.
    mirror: bool,
    /// The time between a pull mirror's syncs, such as `8h0m0s`; empty for other repositories.
    mirror_interval: String,
    /// The time of a pull mirror's last successful sync.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    mirror_updated: Option<String>,
    /// The size in KiB.
    size: u64,
    language: &'static str,
    languages_url: String,
    html_url: String,
    url: String,
    link: &'static str,
    /// Empty if SSH is disabled.
    ssh_url: String,
    clone_url: String,
    /// The address that it was imported from or mirrors.
    original_url: String,
    website: String,
    stars_count: u64,
    /// The number of forks that the viewer may see.
    forks_count: u64,
    watchers_count: u64,
    open_issues_count: u64,
    open_pr_counter: u64,
    release_counter: u64,
    default_branch: String,
    archived: bool,
    /// The start of 1970 unless the repository is archived, as in Gitea.
    archived_at: String,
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
    #[serde(flatten)]
    #[schema(inline)]
    pull_settings: PullSettings,
    /// Whether its audience is all signed-in accounts, by its own or by its owner's visibility.
    internal: bool,
    /// `public`, `internal` or `private`. Gitea has no such field.
    visibility: &'static str,
    /// The time of the last push. Gitea has no such field.
    pushed_at: Option<String>,
    object_format_name: &'static str,
    topics: Vec<String>,
    licenses: Vec<String>,
    avatar_url: String,
    /// The repository that this one was forked from, if the viewer may read it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(no_recursion, nullable = false)]
    parent: Option<Box<Repository>>,
}

impl Repository {
    /// Returns the id.
    pub fn id(&self) -> i64 {
        self.id
    }

    fn of(
        repository: &domain::Repository,
        record: &StorageRecord,
        viewer: &Viewer,
        base: &BaseUrl,
        ssh: Option<&str>,
    ) -> Self {
        let full_name = repository.full_name();
        let (url, mirror) = (base.as_str(), repository.mirror);
        let html_url = format!("{url}/{full_name}");
        let api_url = format!("{url}/api/v1/repos/{full_name}");
        let count = |unit, count| count * u64::from(repository.allows(viewer, Action::Read, unit));
        Self {
            id: repository.key.0,
            owner: User::owner(&repository.owner, base),
            name: repository.name.clone(),
            ssh_url: ssh.map_or_else(String::new, |ssh| format!("{ssh}/{full_name}.git")),
            full_name,
            description: repository.description.clone(),
            empty: record.packs == 0,
            private: repository.is_private(),
            fork: repository.fork_of.is_some(),
            template: repository.is_template,
            mirror: mirror.is_some(),
            mirror_interval: mirror.map_or_else(String::new, |it| it.interval.to_string()),
            mirror_updated: mirror.and_then(|it| it.updated).map(rfc3339),
            size: record.bytes.div_ceil(1024),
            language: "",
            languages_url: format!("{api_url}/languages"),
            clone_url: format!("{html_url}.git"),
            html_url,
            url: api_url,
            link: "",
            original_url: repository.original_url.clone(),
            website: repository.website.clone(),
            stars_count: repository.star_count,
            forks_count: 0,
            watchers_count: repository.watcher_count,
            open_issues_count: count(Unit::Issues, repository.open_issue_count),
            open_pr_counter: count(Unit::Pulls, repository.open_pull_count),
            release_counter: repository.release_count,
            default_branch: record.head.as_branch().unwrap_or_default().to_owned(),
            archived: repository.archived.is_some(),
            archived_at: rfc3339(repository.archived.unwrap_or(Timestamp(0))),
            created_at: rfc3339(repository.created),
            updated_at: rfc3339(repository.updated.max(record.changed)),
            permissions: Permission::of(viewer, repository),
            has_code: true,
            has_issues: repository.has_unit(Unit::Issues),
            has_wiki: repository.has_unit(Unit::Wiki),
            has_pull_requests: repository.has_unit(Unit::Pulls),
            has_projects: repository.has_unit(Unit::Projects),
            has_releases: repository.has_unit(Unit::Releases),
            has_packages: repository.has_unit(Unit::Packages),
            has_actions: repository.has_unit(Unit::Actions),
            pull_settings: repository.merge_settings.into(),
            internal: repository.audience().is_internal(),
            visibility: repository.visibility.as_str(),
            pushed_at: repository.pushed.map(rfc3339),
            object_format_name: repository.hash.name(),
            topics: Vec::new(),
            licenses: Vec::new(),
            avatar_url: (repository.avatar.as_ref())
                .map(|hash| format!("{url}/repo-avatars/{}?v={hash}", repository.full_name()))
                .unwrap_or_default(),
            parent: None,
        }
    }
}

/// Builds the model of one repository.
#[boxed::future]
pub async fn describe(
    state: &AppState,
    repository: &domain::Repository,
    viewer: &Viewer,
    base: &BaseUrl,
) -> Result<Repository, ApiError> {
    let mut models = describe_all(state, std::slice::from_ref(repository), viewer, base).await?;
    models.pop().ok_or_else(|| ContentError::Gone.into())
}

/// Builds the models for a page of a list. Skips repositories deleted in the meantime.
#[boxed::future]
pub async fn describe_all(
    state: &AppState,
    repositories: &[domain::Repository],
    viewer: &Viewer,
    base: &BaseUrl,
) -> Result<Vec<Repository>, ApiError> {
    let service = &state.forge.repositories;
    let parents: Vec<_> = repositories.iter().filter_map(|row| row.fork_of).collect();
    let mut all = service.visible(viewer, &parents).await?;
    all.retain(|parent| {
        authorize_unit(viewer, Action::Read, None, Some(parent)) == Access::Granted
    });
    let parents: HashSet<_> = all.iter().map(|parent| parent.key).collect();
    all.extend_from_slice(repositories);
    let social = state.forge.social();
    let mut all = social.with_visible_counts(viewer, &all).await?;
    let owners = Vec::from_iter(all.iter_mut().map(|it| (it.owner.id, &mut it.owner.social)));
    social.restrict_counts(viewer, owners).await?;
    let keys: Vec<_> = all.iter().map(|row| row.key).collect();
    let (forks, classes, records) = tokio::join!(
        service.count_forks(viewer, &keys),
        service.classify(&keys),
        with_records(state, all)
    );
    let (forks, classes) = (forks?, classes?);
    let ssh = state.ssh_base_url(base);
    let ssh = ssh.as_deref();
    let mut models = HashMap::new();
    for (row, record) in records? {
        let mut model = Repository::of(&row, &record, viewer, base, ssh);
        model.owner.clear_organization_email();
        model.forks_count = forks.get(&row.key).copied().unwrap_or_default();
        if let Some(class) = classes.get(&row.key) {
            model.topics.clone_from(&class.topics);
            if row.allows(viewer, Action::Read, Unit::Code) {
                model.licenses.clone_from(&class.licenses);
            }
        }
        models.insert(row.key, model);
    }
    let with_parent = |row: &domain::Repository| {
        let parent = row.fork_of.filter(|key| parents.contains(key));
        Some(Repository {
            parent: parent
                .and_then(|key| models.get(&key))
                .cloned()
                .map(Box::new),
            ..models.get(&row.key)?.clone()
        })
    };
    Ok(repositories.iter().filter_map(with_parent).collect())
}

/// Reads the storage record of each repository. Skips repositories deleted in the meantime.
#[boxed::future]
pub async fn with_records(
    state: &AppState,
    repositories: Vec<domain::Repository>,
) -> Result<Vec<(domain::Repository, StorageRecord)>, ApiError> {
    let mut reads = stream::iter(repositories)
        .map(|row| async move { (state.git.record(&row).await, row) })
        .buffered(RECORDS_READ);
    let mut found = Vec::new();
    while let Some((record, row)) = reads.next().await {
        match record {
            Ok(record) => found.push((row, record)),
            Err(ContentError::Gone) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(found)
}
