//! The request bodies that create and change a repository.

use domain::Unit;
use domain::repositories::{Edit, NewRepository, RepositoryVisibility};
use frontend_core::api::{ApiError, Unsupported, require_one_of};
use git_id::HashKind;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::gitignores;

/// Options for creating a repository.
#[derive(Debug, Deserialize, ToSchema)]
#[expect(dead_code, reason = "unsupported fields act while they are parsed")]
pub(super) struct CreateRepoOption {
    name: String,
    #[serde(default)]
    description: String,
    #[serde(default)]
    private: bool,
    #[serde(default)]
    default_branch: String,
    /// `sha1`, the default, or `sha256`.
    #[serde(default)]
    object_format_name: String,
    /// Whether to create an initial commit with a README.
    #[serde(default)]
    auto_init: bool,
    /// Templates for the initial commit's `.gitignore`, separated by commas, such as `Rust,macOS`.
    #[serde(default)]
    gitignores: String,
    /// Only `Default` is supported.
    #[serde(default)]
    readme: String,
    /// Only `default` is supported.
    #[serde(default)]
    trust_model: String,
    #[serde(default)]
    license: Unsupported,
    #[serde(default)]
    issue_labels: Unsupported,
    #[serde(default)]
    template: Unsupported,
}

impl CreateRepoOption {
    pub(super) fn to_new(&self) -> Result<NewRepository<'_>, ApiError> {
        require_one_of("trust_model", &self.trust_model, &["", "default"])?;
        let hash = match self.object_format_name.to_ascii_lowercase().as_str() {
            "" => HashKind::default(),
            name => HashKind::from_name(name)
                .ok_or_else(|| ApiError::invalid("object_format_name is \"sha1\" or \"sha256\""))?,
        };
        Ok(NewRepository {
            name: &self.name,
            description: &self.description,
            visibility: RepositoryVisibility::private_if(self.private),
            is_template: false,
            default_branch: Some(self.default_branch.as_str()).filter(|name| !name.is_empty()),
            hash,
        })
    }

    /// Returns the path and text of each file of the initial commit; none if there is no commit.
    pub(super) fn initial_files(&self) -> Result<Vec<(&'static str, String)>, ApiError> {
        require_one_of("readme", &self.readme, &["", "Default"])?;
        let mut files = Vec::new();
        if self.auto_init {
            let readme = format!("# {}\n\n{}", self.name, self.description);
            files.push(("README.md", format!("{}\n", readme.trim_end())));
        }
        let ignored = gitignores::render(&self.gitignores)?;
        if !ignored.is_empty() {
            if !self.auto_init {
                return Err(ApiError::invalid(
                    "invalid field `gitignores`: it needs `auto_init`",
                ));
            }
            files.push((".gitignore", ignored));
        }
        Ok(files)
    }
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
    private: Option<bool>,
    default_branch: Option<String>,
    /// Whether the repository is read-only.
    archived: Option<bool>,
    template: Unsupported,
    has_issues: Unsupported,
    internal_tracker: Unsupported,
    external_tracker: Unsupported,
    has_wiki: Option<bool>,
    external_wiki: Unsupported,
    has_pull_requests: Unsupported,
    has_projects: Unsupported,
    projects_mode: Unsupported,
    has_releases: Option<bool>,
    has_packages: Option<bool>,
    has_actions: Unsupported,
    ignore_whitespace_conflicts: Unsupported,
    allow_merge_commits: Unsupported,
    allow_rebase: Unsupported,
    allow_rebase_explicit: Unsupported,
    allow_squash_merge: Unsupported,
    allow_fast_forward_only_merge: Unsupported,
    allow_manual_merge: Unsupported,
    autodetect_manual_merge: Unsupported,
    allow_rebase_update: Unsupported,
    default_delete_branch_after_merge: Unsupported,
    default_merge_style: Unsupported,
    default_allow_maintainer_edit: Unsupported,
    mirror_interval: Unsupported,
    enable_prune: Unsupported,
}

impl EditRepoOption {
    pub(super) fn to_edit(&self) -> Edit<'_> {
        let units = |is_on| {
            let flags = [
                (Unit::Wiki, self.has_wiki),
                (Unit::Releases, self.has_releases),
                (Unit::Packages, self.has_packages),
            ];
            let matching = flags.into_iter().filter(|(_, flag)| *flag == Some(is_on));
            matching.map(|(unit, _)| unit).collect()
        };
        Edit {
            enable: units(true),
            disable: units(false),
            name: self.name.as_deref(),
            description: self.description.as_deref(),
            visibility: self.private.map(RepositoryVisibility::private_if),
            default_branch: self.default_branch.as_deref(),
            website: self.website.as_deref(),
            is_archived: self.archived,
            ..Edit::default()
        }
    }
}
