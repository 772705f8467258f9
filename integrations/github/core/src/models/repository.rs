//! Repositories.

use std::collections::BTreeMap;
use std::slice::from_ref;

use domain::permissions::Rights;
use domain::permissions::authorize_unit;
use domain::properties::PropertyValues;
use domain::repositories::MessagePart;
use domain::repositories::{MergeMethod, MergeOption};
use domain::{Access, Action, Unit};
use frontend_core::api::repository::with_records;
use serde::Serialize;
use storage_node_api::repository::Repository as StorageRecord;

use crate::models::{Links, Permissions, SimpleUser, non_empty};
use crate::{Context, Error, NodeId, Result, Time};

/// The most ancestors of a fork that are read to find its source.
const MAX_FORK_DEPTH: usize = 16;

const LINKS: &[(&str, &str)] = &[
    ("url", ""),
    ("archive_url", "/{archive_format}{/ref}"),
    ("assignees_url", "/assignees{/user}"),
    ("blobs_url", "/git/blobs{/sha}"),
    ("branches_url", "/branches{/branch}"),
    ("collaborators_url", "/collaborators{/collaborator}"),
    ("comments_url", "/comments{/number}"),
    ("commits_url", "/commits{/sha}"),
    ("compare_url", "/compare/{base}...{head}"),
    ("contents_url", "/contents/{+path}"),
    ("contributors_url", "/contributors"),
    ("deployments_url", "/deployments"),
    ("downloads_url", "/downloads"),
    ("events_url", "/events"),
    ("forks_url", "/forks"),
    ("git_commits_url", "/git/commits{/sha}"),
    ("git_refs_url", "/git/refs{/sha}"),
    ("git_tags_url", "/git/tags{/sha}"),
    ("hooks_url", "/hooks"),
    ("issue_comment_url", "/issues/comments{/number}"),
    ("issue_events_url", "/issues/events{/number}"),
    ("issues_url", "/issues{/number}"),
    ("keys_url", "/keys{/key_id}"),
    ("labels_url", "/labels{/name}"),
    ("languages_url", "/languages"),
    ("merges_url", "/merges"),
    ("milestones_url", "/milestones{/number}"),
    (
        "notifications_url",
        "/notifications{?since,all,participating}",
    ),
    ("pulls_url", "/pulls{/number}"),
    ("releases_url", "/releases{/id}"),
    ("stargazers_url", "/stargazers"),
    ("statuses_url", "/statuses/{sha}"),
    ("subscribers_url", "/subscribers"),
    ("subscription_url", "/subscription"),
    ("tags_url", "/tags"),
    ("teams_url", "/teams"),
    ("trees_url", "/git/trees{/sha}"),
];

/// Neither `git://` nor Subversion is served, so their required fields have the HTTP addresses.
const WEB_LINKS: &[(&str, &str)] = &[
    ("html_url", ""),
    ("clone_url", ".git"),
    ("git_url", ".git"),
    ("svn_url", ""),
];

/// A licence.
#[derive(Clone, Debug, Serialize)]
pub struct License {
    key: String,
    name: String,
    spdx_id: String,
    url: Option<String>,
    node_id: NodeId,
}

impl License {
    /// Builds the model for an SPDX identifier.
    pub fn new(id: &str) -> Self {
        Self {
            key: id.to_ascii_lowercase(),
            name: spdx::license_id(id)
                .map_or(id, |license| license.full_name)
                .to_owned(),
            spdx_id: id.to_owned(),
            url: None,
            node_id: NodeId::License(id.to_owned()),
        }
    }
}

/// A repository. One model serves for GitHub's minimal, usual and full forms.
#[derive(Clone, Debug, Serialize)]
pub struct Repository {
    /// Its id.
    pub id: i64,
    node_id: NodeId,
    name: String,
    full_name: String,
    owner: SimpleUser,
    private: bool,
    visibility: &'static str,
    description: Option<String>,
    homepage: Option<String>,
    fork: bool,
    #[serde(flatten)]
    links: Links,
    #[serde(flatten)]
    web_links: Links,
    ssh_url: String,
    mirror_url: Option<String>,
    language: Option<String>,
    license: Option<License>,
    topics: Vec<String>,
    /// The size in KiB.
    size: u64,
    /// The name of its default branch.
    pub default_branch: String,
    is_template: bool,
    archived: bool,
    disabled: bool,
    created_at: Time,
    updated_at: Time,
    pushed_at: Time,
    #[serde(flatten)]
    counts: Counts,
    #[serde(flatten)]
    settings: Settings,
    #[serde(skip_serializing_if = "Option::is_none")]
    permissions: Option<Permissions>,
    #[serde(skip_serializing_if = "Option::is_none")]
    organization: Option<Box<SimpleUser>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    parent: Option<Box<Repository>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    source: Option<Box<Repository>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    role_name: Option<&'static str>,
    custom_properties: PropertyValues,
}

/// On GitHub, `watchers` counts stars, and `open_issues` includes pull requests.
#[derive(Clone, Debug, Serialize)]
struct Counts {
    forks: u64,
    forks_count: u64,
    network_count: u64,
    stargazers_count: u64,
    watchers: u64,
    watchers_count: u64,
    subscribers_count: u64,
    open_issues: u64,
    open_issues_count: u64,
}

impl Counts {
    fn new(cx: &Context, row: &domain::Repository, forks: u64) -> Self {
        let count =
            |unit, count: u64| count * u64::from(row.allows(&cx.viewer, Action::Read, unit));
        let open =
            count(Unit::Issues, row.open_issue_count) + count(Unit::Pulls, row.open_pull_count);
        Self {
            forks,
            forks_count: forks,
            network_count: forks,
            stargazers_count: row.star_count,
            watchers: row.star_count,
            watchers_count: row.star_count,
            subscribers_count: row.watcher_count,
            open_issues: open,
            open_issues_count: open,
        }
    }
}

#[derive(Clone, Debug, Serialize)]
struct Settings {
    has_issues: bool,
    has_pull_requests: bool,
    has_projects: bool,
    has_wiki: bool,
    has_downloads: bool,
    has_pages: bool,
    has_discussions: bool,
    allow_forking: bool,
    allow_auto_merge: bool,
    allow_merge_commit: bool,
    allow_squash_merge: bool,
    allow_rebase_merge: bool,
    delete_branch_on_merge: bool,
    web_commit_signoff_required: bool,
    allow_update_branch: bool,
    use_squash_pr_title_as_default: bool,
    #[serde(flatten)]
    messages: BTreeMap<&'static str, &'static str>,
}

impl Settings {
    fn new(row: &domain::Repository) -> Self {
        let merging = row.merge_settings;
        Self {
            has_issues: row.has_unit(Unit::Issues),
            has_pull_requests: row.has_unit(Unit::Pulls),
            has_projects: row.has_unit(Unit::Projects),
            has_wiki: row.has_unit(Unit::Wiki),
            has_downloads: merging.has(MergeOption::Downloads),
            has_pages: false,
            has_discussions: false,
            allow_forking: !row.forbids_forks,
            allow_auto_merge: merging.has(MergeOption::AutoMerge),
            allow_update_branch: merging.has(MergeOption::SuggestUpdate),
            use_squash_pr_title_as_default: !merging.has(MergeOption::SquashCommitTitle),
            messages: MessagePart::ALL
                .map(|it| (it.name, it.chosen(merging)))
                .into(),
            allow_merge_commit: merging.allows(MergeMethod::Merge),
            allow_squash_merge: merging.allows(MergeMethod::Squash),
            allow_rebase_merge: merging.allows(MergeMethod::Rebase),
            delete_branch_on_merge: merging.has(MergeOption::DeleteBranch),
            web_commit_signoff_required: false,
        }
    }
}

impl Repository {
    /// Builds the model of one repository.
    #[boxed::future]
    pub async fn load(cx: &Context, repository: &domain::Repository) -> Result<Self> {
        let mut models = Self::load_all(cx, from_ref(repository)).await?;
        models.pop().ok_or_else(Error::not_found)
    }

    /// Like [`load`](Self::load), with the organisation and the ancestors that the caller may see.
    #[boxed::future]
    pub async fn load_full(cx: &Context, repository: &domain::Repository) -> Result<Self> {
        let (mut ancestors, mut next) = (Vec::new(), repository.fork_of);
        while let Some(key) = next.filter(|_| ancestors.len() < MAX_FORK_DEPTH) {
            let mut found = cx
                .state
                .forge
                .repositories
                .visible(&cx.viewer, &[key])
                .await?;
            found.retain(|row| {
                authorize_unit(&cx.viewer, Action::Read, None, Some(row)) == Access::Granted
            });
            next = found.first().and_then(|row| row.fork_of);
            ancestors.extend(found);
        }
        let ancestors = Self::load_all(cx, &ancestors).await?;
        let mut model = Self::load(cx, repository).await?;
        model.organization = repository
            .owner
            .is_organization
            .then(|| Box::new(model.owner.clone()));
        model.parent = ancestors.first().cloned().map(Box::new);
        model.source = ancestors.last().cloned().map(Box::new);
        Ok(model)
    }

    /// Builds the models for a page of a list. Skips repositories deleted in the meantime.
    #[boxed::future]
    pub async fn load_all(cx: &Context, repositories: &[domain::Repository]) -> Result<Vec<Self>> {
        if repositories.is_empty() {
            return Ok(Vec::new());
        }
        let (forge, viewer) = (&cx.state.forge, &cx.viewer);
        let rows = forge
            .social()
            .with_visible_counts(viewer, repositories)
            .await?;
        let keys: Vec<_> = rows.iter().map(|row| row.key).collect();
        let of_organizations = rows.iter().filter(|row| row.owner.is_organization);
        let of_organizations: Vec<_> = of_organizations.map(|row| row.key).collect();
        let (forks, classes, properties, records) = tokio::join!(
            forge.repositories.count_forks(viewer, &keys),
            forge.repositories.classify(&keys),
            forge.properties.values_of(&of_organizations),
            with_records(&cx.state, rows)
        );
        let (forks, classes, properties) = (forks?, classes?, properties?);
        let models = records?.into_iter().map(|(row, record)| {
            let forks = forks.get(&row.key).copied().unwrap_or_default();
            let mut model = Self::new(cx, &row, &record, forks);
            model.custom_properties = properties.get(&row.key).cloned().unwrap_or_default();
            if let Some(class) = classes.get(&row.key) {
                model.topics.clone_from(&class.topics);
                if row.allows(viewer, Action::Read, Unit::Code) {
                    model.language.clone_from(&class.language);
                    model.license = class.licenses.first().map(|id| License::new(id));
                }
            }
            model
        });
        Ok(models.collect())
    }

    /// Loads those of some repositories that the caller may see, each with its model.
    #[boxed::future]
    pub async fn by_keys(
        cx: &Context,
        mut keys: Vec<domain::RepositoryKey>,
    ) -> Result<std::collections::HashMap<domain::RepositoryKey, (domain::Repository, Self)>> {
        keys.sort_unstable();
        keys.dedup();
        let rows = cx
            .state
            .forge
            .repositories
            .visible(&cx.viewer, &keys)
            .await?;
        let models = Self::load_all(cx, &rows).await?.into_iter();
        Ok(models
            .filter_map(|model| {
                rows.iter()
                    .find(|it| it.key.0 == model.id)
                    .map(|row| (row.key, (row.clone(), model)))
            })
            .collect())
    }

    /// Leaves out the caller's permissions, for a payload that others read.
    #[must_use]
    pub fn without_permissions(mut self) -> Self {
        self.permissions = None;
        self
    }

    /// Replaces the caller's permissions, for example by those of a team.
    #[must_use]
    pub fn with_permissions(mut self, rights: Rights) -> Self {
        self.permissions = Some(Permissions::of(rights));
        self.role_name = rights.role().map(|it| it.as_str());
        self
    }

    fn new(cx: &Context, row: &domain::Repository, record: &StorageRecord, forks: u64) -> Self {
        let (urls, full_name) = (&cx.urls, row.full_name());
        let ssh = cx.state.ssh_base_url(urls.base());
        let rights = cx.viewer.user().map(|user| row.rights_of(user));
        Self {
            id: row.key.0,
            node_id: NodeId::Repository(row.key),
            name: row.name.clone(),
            owner: SimpleUser::new(&row.owner, urls),
            private: row.is_private(),
            visibility: row.visibility.as_str(),
            description: non_empty(&row.description),
            homepage: non_empty(&row.website),
            fork: row.fork_of.is_some(),
            links: Links::new(urls.repo_api(row, ""), LINKS),
            web_links: Links::new(urls.repo_html(row, ""), WEB_LINKS),
            ssh_url: ssh.map_or_else(String::new, |ssh| format!("{ssh}/{full_name}.git")),
            full_name,
            mirror_url: row.mirror.and_then(|_| non_empty(&row.original_url)),
            language: None,
            license: None,
            topics: Vec::new(),
            size: record.bytes.div_ceil(1024),
            default_branch: record.head.as_branch().unwrap_or_default().to_owned(),
            is_template: row.is_template,
            archived: row.archived.is_some(),
            disabled: false,
            created_at: row.created.into(),
            updated_at: row.updated.max(record.changed).into(),
            pushed_at: row.pushed.unwrap_or(row.created).into(),
            counts: Counts::new(cx, row, forks),
            settings: Settings::new(row),
            permissions: rights.map(Permissions::of),
            role_name: None,
            custom_properties: PropertyValues::default(),
            organization: None,
            parent: None,
            source: None,
        }
    }
}
