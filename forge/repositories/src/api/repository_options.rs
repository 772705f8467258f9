//! The request bodies that create and change a repository.

use domain::permissions::Units;
use domain::repositories::{
    Edit, MergeMethod, MergeOption, MirrorInterval, NewRepository, RepositoryVisibility,
};
use domain::{Repository, Unit};
use frontend_core::Committer;
use frontend_core::api::{ApiError, Ignored, require_one_of};
use frontend_core::setup::{RepositorySetups, SettingsKind};
use git_id::HashKind;
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::manage::{InitialFiles, TemplateItems, may_copy};

/// Options for creating a repository.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct CreateRepoOption {
    name: String,
    #[serde(default)]
    description: String,
    private: Option<bool>,
    /// `public`, `internal` or `private`, in place of `private`. Gitea has no such field.
    visibility: Option<String>,
    #[serde(default)]
    default_branch: String,
    /// `sha1`, the default, or `sha256`.
    #[serde(default)]
    object_format_name: String,
    /// Whether to create an initial commit with a README.
    #[serde(default)]
    auto_init: bool,
    /// With `auto_init`: templates for the `.gitignore`, separated by commas, such as `Rust,macOS`.
    #[serde(default)]
    gitignores: String,
    /// With `auto_init`: the template of the README. There is only `Default`.
    #[serde(default)]
    readme: String,
    #[serde(default, rename = "trust_model")]
    _trust_model: Ignored,
    /// With `auto_init`: the SPDX identifier of the `LICENSE`, such as `MIT`.
    #[serde(default)]
    license: String,
    /// A set of labels to add, from `GET /label/templates`.
    #[serde(default)]
    pub(super) issue_labels: String,
    /// Whether new repositories can be generated from it.
    #[serde(default)]
    template: bool,
    has_issues: Option<bool>,
    has_pull_requests: Option<bool>,
    has_wiki: Option<bool>,
    has_releases: Option<bool>,
    has_packages: Option<bool>,
    has_actions: Option<bool>,
    has_projects: Option<bool>,
}

impl CreateRepoOption {
    pub(super) fn to_new(&self) -> Result<NewRepository<'_>, ApiError> {
        let hash = match self.object_format_name.to_ascii_lowercase().as_str() {
            "" => HashKind::default(),
            name => HashKind::from_name(name)
                .ok_or_else(|| ApiError::invalid("object_format_name is \"sha1\" or \"sha256\""))?,
        };
        let flags = [
            self.has_issues,
            self.has_pull_requests,
            self.has_wiki,
            self.has_releases,
            self.has_packages,
            self.has_actions,
            self.has_projects,
        ];
        Ok(NewRepository {
            name: &self.name,
            description: &self.description,
            visibility: visibility(self.private, self.visibility.as_deref())?
                .unwrap_or(RepositoryVisibility::Public),
            is_template: self.template,
            disabled_units: units(flags, false),
            default_branch: Some(self.default_branch.as_str()).filter(|name| !name.is_empty()),
            hash,
        })
    }

    pub(super) fn initial_files(&self) -> Result<InitialFiles<'_>, ApiError> {
        if !self.auto_init {
            return Ok(InitialFiles::default());
        }
        require_one_of("readme", &self.readme, &["", "Default"])?;
        Ok(InitialFiles {
            readme: true,
            gitignores: &self.gitignores,
            license: &self.license,
        })
    }
}

/// Options for generating a repository from a template. At least one item must be chosen.
#[derive(Debug, Deserialize, ToSchema)]
#[expect(dead_code, reason = "`git_hooks` acts only by being parsed")]
pub(super) struct GenerateRepoOption {
    /// The user or organization that gets the repository; by default the signed-in user.
    #[serde(default)]
    pub(super) owner: String,
    name: String,
    #[serde(default)]
    description: String,
    private: Option<bool>,
    /// `public`, `internal` or `private`, in place of `private`. Gitea has no such field.
    visibility: Option<String>,
    /// By default that of the template.
    #[serde(default)]
    default_branch: String,
    /// Whether to copy the files of the default branch, as one commit.
    #[serde(default)]
    git_content: bool,
    /// Whether to copy the topics.
    #[serde(default)]
    topics: bool,
    /// Whether to copy the avatar.
    #[serde(default)]
    avatar: bool,
    /// Accepted: no repository has any git hooks to copy.
    git_hooks: Option<bool>,
    /// Whether to copy the webhooks, which only the template's administrators may.
    #[serde(default)]
    webhooks: bool,
    /// Whether to copy the labels.
    #[serde(default)]
    labels: bool,
    /// Whether to copy the rules for branches and tags, which only the template's administrators may.
    #[serde(default)]
    protected_branch: bool,
}

impl GenerateRepoOption {
    pub(super) fn to_new(&self) -> Result<NewRepository<'_>, ApiError> {
        let visibility = visibility(self.private, self.visibility.as_deref())?;
        Ok(NewRepository {
            name: &self.name,
            description: &self.description,
            visibility: visibility.unwrap_or(RepositoryVisibility::Public),
            default_branch: Some(self.default_branch.as_str()).filter(|name| !name.is_empty()),
            ..NewRepository::default()
        })
    }

    pub(super) fn items(
        &self,
        committer: &Committer,
        template: &Repository,
        setups: &RepositorySetups,
    ) -> Result<TemplateItems, ApiError> {
        let mut kinds = vec![
            ("labels", self.labels, SettingsKind::Labels),
            (
                "protected_branch",
                self.protected_branch,
                SettingsKind::Protection,
            ),
            ("webhooks", self.webhooks, SettingsKind::Webhooks),
        ];
        kinds.retain(|(_, is_chosen, _)| *is_chosen);
        if !(self.git_content || self.topics || self.avatar) && kinds.is_empty() {
            return Err(ApiError::invalid(
                "choose at least one of `git_content`, `topics`, `avatar`, `labels`, \
                 `protected_branch` and `webhooks`",
            ));
        }
        if let Some((field, ..)) = kinds.iter().find(|it| !may_copy(committer, template, it.2)) {
            let message = format!("`{field}`: you may not read these settings of the template");
            return Err(ApiError::new(StatusCode::FORBIDDEN, message));
        }
        Ok(TemplateItems {
            content: self.git_content,
            topics: self.topics,
            avatar: self.avatar,
            settings: kinds.iter().filter_map(|it| setups.get(it.2)).collect(),
        })
    }
}

/// Combines the fields `private` and `visibility`, which must agree.
fn visibility(
    private: Option<bool>,
    name: Option<&str>,
) -> Result<Option<RepositoryVisibility>, ApiError> {
    let Some(name) = name.filter(|name| !name.is_empty()) else {
        return Ok(private.map(RepositoryVisibility::private_if));
    };
    let problem = match RepositoryVisibility::parse(name) {
        None => "use public, internal or private",
        Some(parsed) if private.is_some_and(|private| private != parsed.is_private()) => {
            "it contradicts `private`, which is true for internal and private repositories"
        }
        parsed => return Ok(parsed),
    };
    Err(ApiError::invalid(format!(
        "invalid field `visibility`: {problem}"
    )))
}

/// Returns the units whose flag, for issues, pull requests, the wiki, releases, packages, actions
/// and projects in that order, equals `value`.
fn units(flags: [Option<bool>; 7], value: bool) -> Units {
    let units = [
        Unit::Issues,
        Unit::Pulls,
        Unit::Wiki,
        Unit::Releases,
        Unit::Packages,
        Unit::Actions,
        Unit::Projects,
    ]
    .into_iter()
    .zip(flags);
    units
        .filter_map(|(unit, flag)| (flag == Some(value)).then_some(unit))
        .collect()
}

/// The repository settings to change. Absent fields keep their value.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(super) struct EditRepoOption {
    /// A new name. The old one redirects until a repository is created with it.
    name: Option<String>,
    description: Option<String>,
    /// An `http` or `https` address, or empty for none.
    website: Option<String>,
    /// True leaves an internal repository internal.
    private: Option<bool>,
    /// `public`, `internal` or `private`. Gitea has no such field.
    visibility: Option<String>,
    default_branch: Option<String>,
    /// Whether the repository is read-only.
    archived: Option<bool>,
    template: Option<bool>,
    has_issues: Option<bool>,
    internal_tracker: Ignored,
    external_tracker: Ignored,
    has_wiki: Option<bool>,
    external_wiki: Ignored,
    has_pull_requests: Option<bool>,
    has_projects: Option<bool>,
    projects_mode: Ignored,
    has_releases: Option<bool>,
    has_packages: Option<bool>,
    has_actions: Option<bool>,
    /// Stored and returned. It has no effect: merges follow git's rules.
    ignore_whitespace_conflicts: Option<bool>,
    allow_merge_commits: Option<bool>,
    allow_rebase: Option<bool>,
    allow_rebase_explicit: Option<bool>,
    allow_squash_merge: Option<bool>,
    allow_fast_forward_only_merge: Option<bool>,
    allow_manual_merge: Option<bool>,
    autodetect_manual_merge: Option<bool>,
    allow_rebase_update: Option<bool>,
    /// Whether stacked branches are rebased when the pull request below them is merged.
    rewrite_stacks: Option<bool>,
    default_delete_branch_after_merge: Option<bool>,
    /// `merge`, `rebase`, `rebase-merge`, `squash` or `fast-forward-only`.
    default_merge_style: Option<String>,
    default_allow_maintainer_edit: Option<bool>,
    /// The time between a pull mirror's syncs, such as `8h`, or `0` for no schedule.
    mirror_interval: Option<String>,
    /// Whether a pull mirror deletes the branches and tags that its remote no longer has.
    enable_prune: Option<bool>,
}

impl EditRepoOption {
    pub(super) fn to_edit(&self, repository: &Repository) -> Result<Edit<'_>, ApiError> {
        let flags = [
            self.has_issues,
            self.has_pull_requests,
            self.has_wiki,
            self.has_releases,
            self.has_packages,
            self.has_actions,
            self.has_projects,
        ];
        let mut visibility = visibility(self.private, self.visibility.as_deref())?;
        let is_named = self
            .visibility
            .as_ref()
            .is_some_and(|name| !name.is_empty());
        if !is_named && self.private == Some(true) && repository.visibility.is_internal() {
            visibility = None;
        }
        let (mirror_interval, mirror_prunes) = self.mirror_settings(repository)?;
        Ok(Edit {
            forbids_forks: None,
            viewer: None,
            mirror_interval,
            mirror_prunes,
            enable: units(flags, true),
            disable: units(flags, false),
            name: self.name.as_deref(),
            description: self.description.as_deref(),
            visibility,
            default_branch: self.default_branch.as_deref(),
            website: self.website.as_deref(),
            is_archived: self.archived,
            is_template: self.template,
            merge_options: self.merge_options(),
            merge_method: self.merge_method()?,
        })
    }

    /// Returns `mirror_interval` and `enable_prune`, which only a pull mirror has.
    fn mirror_settings(
        &self,
        repository: &Repository,
    ) -> Result<(Option<MirrorInterval>, Option<bool>), ApiError> {
        if repository.mirror.is_none() {
            return Ok((None, None));
        }
        let text = self.mirror_interval.as_deref().filter(|it| !it.is_empty());
        let interval = text.map(str::parse::<MirrorInterval>).transpose();
        let interval = interval.map_err(|error| {
            ApiError::invalid(format!("invalid field `mirror_interval`: {error}"))
        })?;
        Ok((interval, self.enable_prune))
    }

    fn merge_options(&self) -> Vec<(MergeOption, bool)> {
        use MergeOption::Method;
        let options = [
            (Method(MergeMethod::Merge), self.allow_merge_commits),
            (Method(MergeMethod::Rebase), self.allow_rebase),
            (Method(MergeMethod::RebaseMerge), self.allow_rebase_explicit),
            (Method(MergeMethod::Squash), self.allow_squash_merge),
            (
                Method(MergeMethod::FastForward),
                self.allow_fast_forward_only_merge,
            ),
            (MergeOption::RebaseUpdate, self.allow_rebase_update),
            (MergeOption::Restack, self.rewrite_stacks),
            (MergeOption::ManualMerge, self.allow_manual_merge),
            (MergeOption::DetectManualMerge, self.autodetect_manual_merge),
            (
                MergeOption::DeleteBranch,
                self.default_delete_branch_after_merge,
            ),
            (
                MergeOption::MaintainerEdit,
                self.default_allow_maintainer_edit,
            ),
            (
                MergeOption::IgnoreWhitespace,
                self.ignore_whitespace_conflicts,
            ),
        ];
        let given = |(option, is_on): (_, Option<bool>)| Some((option, is_on?));
        options.into_iter().filter_map(given).collect()
    }

    fn merge_method(&self) -> Result<Option<MergeMethod>, ApiError> {
        let name = self.default_merge_style.as_deref().unwrap_or_default();
        let names = MergeMethod::ALL.map(MergeMethod::as_str);
        if !name.is_empty() {
            require_one_of("default_merge_style", name, &names)?;
        }
        Ok(MergeMethod::parse(name))
    }
}
