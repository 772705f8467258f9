//! Repositories.

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;
use domain::permissions::{AccessLevel, authorize_unit};
use domain::repositories::MessagePart;
use domain::repositories::{MergeMethod, MergeOption};
use domain::social::Mark;
use domain::tokens::Category;
use domain::{Action, Repository, RepositoryKey, Unit};
use frontend_core::api::repository::with_records;
use github_core::NodeId;
use github_core::models::{avatar_url, non_empty};

use super::account::actor;
use super::issue_list::{self, Scope};
use super::pull::merge_method;
use super::{
    address, each, label, milestone, numbered, repository_files, repository_list, repository_users,
};
use crate::context::Context;
use crate::engine::{Field, Object, Record, Result, Value};
use crate::git;
use crate::limits::PAGE;
use crate::links::{Link, Loaded};

/// A repository whose metadata or issues the viewer may read.
pub(crate) struct RepositoryNode {
    pub(crate) repository: Arc<Repository>,
    /// The permission for the metadata, which a token with only the scope `issue` lacks.
    metadata: Result<()>,
}

impl RepositoryNode {
    /// Checks the viewer's access to a repository that was loaded for the viewer.
    pub(super) fn new(cx: &Context, repository: Repository) -> Result<Arc<Self>> {
        let access = authorize_unit(&cx.viewer, Action::Read, None, Some(&repository));
        let metadata: Result<()> = github_core::Error::require(access).map_err(Into::into);
        if !matches!(cx.reads(&repository, None), Ok(true)) {
            metadata.clone()?;
        }
        let node = Arc::new(Self {
            repository: Arc::new(repository),
            metadata,
        });
        cx.cache.insert(
            Link::Repository,
            node.repository.key.0,
            Arc::clone(&node).into(),
        );
        Ok(node)
    }

    #[boxed::future]
    pub(super) async fn find(
        cx: &Context,
        owner: &str,
        name: &str,
        follows_renames: bool,
    ) -> Result<Option<Arc<Self>>> {
        let found = cx
            .state
            .forge
            .repositories
            .find_as(&cx.viewer, owner, name)
            .await?;
        let found = found.filter(|it| follows_renames || it.is_at(owner, name));
        match found.map(|it| Self::new(cx, it)).transpose() {
            Err(error) if error.kind == Some("NOT_FOUND") => Ok(None),
            found => found,
        }
    }

    #[boxed::future]
    pub(crate) async fn load_visible(cx: &Context, ids: &[i64]) -> Result<Loaded> {
        let keys = Vec::from_iter(ids.iter().copied().map(RepositoryKey));
        let found = cx
            .state
            .forge
            .repositories
            .visible(&cx.viewer, &keys)
            .await?;
        Ok(found
            .into_iter()
            .filter_map(|it| Some((it.key.0, Self::new(cx, it).ok()?.into())))
            .collect())
    }

    fn setting(&self, name: &str) -> Option<bool> {
        let (repository, merging) = (&self.repository, self.repository.merge_settings);
        Some(match name {
            "isPrivate" => repository.is_private(),
            "isArchived" => repository.archived.is_some(),
            "isFork" => repository.fork_of.is_some(),
            "isInOrganization" => repository.owner.is_organization,
            "isMirror" => repository.mirror.is_some(),
            "isTemplate" => repository.is_template,
            "isUserConfigurationRepository" => {
                !repository.owner.is_organization
                    && repository.name.eq_ignore_ascii_case(&repository.owner.name)
            }
            "usesCustomOpenGraphImage" => repository.avatar.is_some(),
            "hasIssuesEnabled" => repository.has_unit(Unit::Issues),
            "hasProjectsEnabled" => repository.has_unit(Unit::Projects),
            "hasPullRequestsEnabled" => repository.has_unit(Unit::Pulls),
            "hasWikiEnabled" => repository.has_unit(Unit::Wiki),
            "autoMergeAllowed" => merging.has(MergeOption::AutoMerge),
            "allowUpdateBranch" => merging.has(MergeOption::SuggestUpdate),
            "mergeCommitAllowed" => merging.allows(MergeMethod::Merge),
            "rebaseMergeAllowed" => merging.allows(MergeMethod::Rebase),
            "squashMergeAllowed" => merging.allows(MergeMethod::Squash),
            "deleteBranchOnMerge" => merging.has(MergeOption::DeleteBranch),
            _ => return None,
        })
    }

    fn level(&self, cx: &Context) -> Option<AccessLevel> {
        Some(
            self.repository
                .rights_of(cx.viewer.user()?)
                .level_on(Unit::Code),
        )
    }

    /// Resolves a field that is read for each repository on its own.
    #[boxed::future]
    async fn load_one(&self, field: &Field<'_>) -> Result<Value> {
        let (cx, repository) = (field.cx, &self.repository);
        cx.budget.load(1)?;
        match field.name {
            "forks" => repository_list::forks(repository, field).await,
            "milestone" => milestone::by_number(repository, field).await,
            "mergeQueue" => super::merge_queue::of_repository(repository, field).await,
            "hasVulnerabilityAlertsEnabled" => Ok(cx.merger.is_scanned(repository).await?.into()),
            "assignableUsers" | "mentionableUsers" | "suggestedActors" => {
                repository_users::assignable(repository, field).await
            }
            "collaborators" => repository_users::collaborators(repository, field).await,
            _ => repository_files::load(repository, field).await,
        }
    }
}

#[async_trait]
impl Object for RepositoryNode {
    fn type_name(&self) -> &'static str {
        "Repository"
    }

    fn authorize(&self, field: &Field<'_>) -> Result<()> {
        match field.name {
            "id" | "databaseId" | "name" | "nameWithOwner" | "owner" | "url" | "resourcePath"
            | "hasIssuesEnabled" | "viewerPermission" => Ok(()),
            "issues" | "pullRequests" | "issue" | "pullRequest" | "issueOrPullRequest"
            | "label" | "labels" | "milestone" | "milestones" | "assignableUsers"
            | "suggestedActors" => field
                .cx
                .reads(&self.repository, issue_list::kind(field))
                .map(drop),
            _ => self.metadata.clone(),
        }
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let (cx, repository) = (field.cx, &self.repository);
        Some(match field.name {
            "id" => NodeId::Repository(repository.key).into(),
            "databaseId" => repository.key.0.into(),
            "name" => repository.name.as_str().into(),
            "nameWithOwner" => repository.full_name().into(),
            "owner" => actor(repository.owner.id),
            "description" => non_empty(&repository.description).into(),
            "homepageUrl" => non_empty(&repository.website).into(),
            "url" | "resourcePath" => address(field, &cx.urls.repo_html(repository, "")),
            "sshUrl" => {
                let ssh = cx.state.ssh_base_url(cx.base());
                ssh.map(|it| format!("{it}/{}.git", repository.full_name()))
                    .unwrap_or_default()
                    .into()
            }
            "mirrorUrl" => repository
                .mirror
                .and_then(|_| non_empty(&repository.original_url))
                .into(),
            "openGraphImageUrl" => match &repository.avatar {
                Some(hash) => cx
                    .urls
                    .html(format_args!(
                        "/repo-avatars/{}?v={hash}",
                        repository.full_name()
                    ))
                    .into(),
                None => avatar_url(&repository.owner, &cx.urls).into(),
            },
            "createdAt" => repository.created.into(),
            "pushedAt" => repository.pushed.unwrap_or(repository.created).into(),
            "archivedAt" => repository.archived.into(),
            "visibility" => repository.visibility.as_str().to_ascii_uppercase().into(),
            "parent" => repository
                .fork_of
                .map(|it| Value::Link(Link::Repository, it.0))
                .into(),
            "viewerCanAdminister" => (self.level(cx) >= Some(AccessLevel::Admin)).into(),
            "viewerPermission" => cx
                .viewer
                .user()
                .map(|it| repository_users::permission(self.repository.rights_of(it)))
                .into(),
            "viewerDefaultMergeMethod" => {
                merge_method(repository.merge_settings.default_method()).into()
            }
            name => match MessagePart::ALL
                .iter()
                .find(|it| it.name.replace('_', "").eq_ignore_ascii_case(name))
            {
                Some(part) => part.chosen(repository.merge_settings).into(),
                None => self.setting(name)?.into(),
            },
        })
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        let repositories = Vec::from_iter(items.iter().map(|it| &it.repository));
        let mut values = Vec::new();
        match field.name {
            "issue" | "pullRequest" | "issueOrPullRequest" => {
                return numbered::load(&repositories, field).await;
            }
            "issues" | "pullRequests" => {
                let only = (items.len() == 1).then(|| &*items[0].repository);
                return issue_list::load(
                    field,
                    Scope::Repository,
                    readable_keys(&repositories, field),
                    only,
                )
                .await;
            }
            "label" | "labels" => return label::of_repositories(&repositories, field).await,
            "milestones" => return milestone::of_repositories(&repositories, field).await,
            "stargazers" | "watchers" => {
                return repository_users::marking(&repositories, field).await;
            }
            "viewerDefaultCommitEmail" | "viewerPossibleCommitEmails" => {
                values.resize(items.len(), commit_emails(field).await?)
            }
            "isEmpty" | "diskUsage" | "updatedAt" | "forkCount" | "stargazerCount"
            | "viewerHasStarred" | "viewerSubscription" | "repositoryTopics" | "licenseInfo" => {
                for chunk in repositories.chunks(PAGE as usize) {
                    field.cx.budget.load(1)?;
                    let rows = chunk.iter().map(|it| Repository::clone(it)).collect();
                    values.extend(details(rows, field).await?);
                }
            }
            name if matches!(
                name,
                "forks"
                    | "mergeQueue"
                    | "hasVulnerabilityAlertsEnabled"
                    | "suggestedActors"
                    | "collaborators"
                    | "milestone"
                    | "assignableUsers"
                    | "mentionableUsers"
            ) || repository_files::FIELDS.contains(&name) =>
            {
                for item in items {
                    values.push(item.load_one(field).await.into());
                }
            }
            _ => return git::repository_field(items, field).await,
        }
        Ok(values)
    }
}

/// Returns the ids of the repositories, or `None` where the viewer may not read what the field lists.
pub(super) fn readable_keys(
    repositories: &[&Arc<Repository>],
    field: &Field<'_>,
) -> Vec<Option<i64>> {
    repositories
        .iter()
        .map(|it| issue_list::if_readable(field, it, it.key.0))
        .collect()
}

async fn commit_emails(field: &Field<'_>) -> Result<Value> {
    let cx = field.cx;
    let user = cx.account_viewer().user();
    let Some(user) = user.filter(|_| cx.require_scope(Category::User).is_ok()) else {
        return Ok(Value::Null);
    };
    if field.name == "viewerDefaultCommitEmail" {
        return Ok(user.email.as_str().into());
    }
    let emails = cx.state.forge.accounts.emails(user.id).await?;
    Ok(Value::list(
        emails
            .iter()
            .filter(|it| it.is_verified || it.is_primary)
            .map(|it| &it.email),
    ))
}

/// Resolves the fields that are stored apart from a repository's row.
#[boxed::future]
pub(super) async fn details(rows: Vec<Repository>, field: &Field<'_>) -> Result<Vec<Value>> {
    let (cx, forge, social) = (
        field.cx,
        &field.cx.state.forge,
        field.cx.state.forge.social(),
    );
    let keys = Vec::from_iter(rows.iter().map(|it| it.key));
    Ok(match field.name {
        "forkCount" => {
            let counts = forge.repositories.count_forks(&cx.viewer, &keys).await?;
            each(&keys, |key| counts.get(key).copied().unwrap_or(0))
        }
        "stargazerCount" => each(
            &social.with_visible_counts(&cx.viewer, &rows).await?,
            |it| it.star_count,
        ),
        "viewerHasStarred" | "viewerSubscription" => {
            let mark = if field.name == "viewerHasStarred" {
                Mark::Star
            } else {
                Mark::Watch
            };
            let account = cx.user()?.id;
            let marks = social.mark_times(mark, &[account], &keys).await?;
            each(&keys, |key| {
                match (mark, marks.contains_key(&(account, *key))) {
                    (Mark::Star, is_set) => Value::from(is_set),
                    (Mark::Watch, true) => "SUBSCRIBED".into(),
                    (Mark::Watch, false) => "UNSUBSCRIBED".into(),
                }
            })
        }
        "repositoryTopics" => {
            let (classes, paging) = (forge.repositories.classify(&keys).await?, field.paging()?);
            let topic =
                |name: &String| Record::new().with("topic", Record::new().with("name", name));
            each(&keys, |key| {
                paging.all(
                    classes
                        .get(key)
                        .map(|it| each(&it.topics, topic))
                        .unwrap_or_default(),
                )
            })
        }
        "licenseInfo" => {
            let classes = forge.repositories.classify(&keys).await?;
            each(&rows, |row| {
                cx.require(row, Action::Read, Unit::Code).ok()?;
                Some(license(classes.get(&row.key)?.licenses.first()?))
            })
        }
        name => {
            let records = with_records(&cx.state, rows).await?;
            let values = records.iter().map(|(row, record)| match name {
                "isEmpty" => (row.key, (record.packs == 0).into()),
                "diskUsage" => (row.key, record.bytes.div_ceil(1024).into()),
                _ => (row.key, row.updated.max(record.changed).into()),
            });
            let values: HashMap<_, Value> = values.collect();
            each(&keys, |key| values.get(key).cloned())
        }
    })
}

fn license(id: &str) -> Record {
    let name = spdx::license_id(id).map_or(id, |it| it.full_name);
    Record::new()
        .with("key", id.to_ascii_lowercase())
        .with("name", name)
        .with("spdxId", id)
}
