//! The request body that creates or changes a repository.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use domain::Unit;
use domain::permissions::Units;
use domain::properties::PropertyValue;
use domain::repositories::MessagePart;
use domain::repositories::{Edit, MergeMethod, MergeOption, RepositoryVisibility};
use frontend_repositories::FieldError;
use github_core::{Error, Result, Unsupported};
use serde::Deserialize;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Settings {
    name: Option<String>,
    description: Option<String>,
    homepage: Option<String>,
    private: Option<bool>,
    visibility: Option<String>,
    default_branch: Option<String>,
    archived: Option<bool>,
    is_template: Option<bool>,
    has_issues: Option<bool>,
    has_pull_requests: Option<bool>,
    has_projects: Option<bool>,
    has_wiki: Option<bool>,
    has_downloads: Option<bool>,
    allow_merge_commit: Option<bool>,
    allow_squash_merge: Option<bool>,
    allow_rebase_merge: Option<bool>,
    delete_branch_on_merge: Option<bool>,

    // Only for a new repository.
    pub(super) auto_init: bool,
    pub(super) gitignore_template: String,
    pub(super) license_template: String,
    pub(super) team_id: i64,
    pub(super) custom_properties: BTreeMap<String, Option<PropertyValue>>,

    // Fixed here, so only the value that describes this server is accepted.
    allow_auto_merge: Option<bool>,
    allow_forking: Option<bool>,
    allow_update_branch: Option<bool>,
    use_squash_pr_title_as_default: Option<bool>,
    squash_merge_commit_title: Option<String>,
    merge_commit_title: Option<String>,
    pull_request_creation_policy: Option<String>,
    squash_merge_commit_message: Option<String>,
    merge_commit_message: Option<String>,
    has_discussions: Unsupported,
    web_commit_signoff_required: Unsupported,
    security_and_analysis: Unsupported,
}

impl Settings {
    /// Returns the changes to a repository of this visibility.
    pub(super) fn to_edit(&self, present: RepositoryVisibility) -> Result<Edit<'_>> {
        if self
            .pull_request_creation_policy
            .as_ref()
            .is_some_and(|it| it != "all")
        {
            return Err(Error::unsupported("pull_request_creation_policy"));
        }
        // `gh` sends `private: false` beside `visibility: internal`, so the latter decides.
        let visibility = match self.visibility.as_deref().filter(|name| !name.is_empty()) {
            Some(name) => Some(
                RepositoryVisibility::parse(&name.to_ascii_lowercase()).ok_or_else(|| {
                    Error::invalid(
                        "Repository",
                        "visibility",
                        "use public, internal or private",
                    )
                })?,
            ),
            None => self
                .private
                .filter(|private| *private != present.is_private())
                .map(RepositoryVisibility::private_if),
        };
        Ok(Edit {
            name: self.name.as_deref(),
            description: self.description.as_deref(),
            website: self.homepage.as_deref(),
            visibility,
            default_branch: self.default_branch.as_deref(),
            is_archived: self.archived,
            is_template: self.is_template,
            forbids_forks: self.allow_forking.map(|it| !it),
            enable: self.units(true),
            disable: self.units(false),
            merge_options: self.merge_options()?,
            ..Edit::default()
        })
    }

    fn merge_options(&self) -> Result<Vec<(MergeOption, bool)>> {
        let method = MergeOption::Method;
        let options = [
            (method(MergeMethod::Merge), self.allow_merge_commit),
            (method(MergeMethod::Squash), self.allow_squash_merge),
            (method(MergeMethod::Rebase), self.allow_rebase_merge),
            // GitHub lacks these two methods. Left on, they would get around a method that is turned off.
            (
                method(MergeMethod::RebaseMerge),
                self.allow_merge_commit.filter(|is_on| !is_on),
            ),
            (
                method(MergeMethod::FastForward),
                self.allow_rebase_merge.filter(|is_on| !is_on),
            ),
            (MergeOption::AutoMerge, self.allow_auto_merge),
            (MergeOption::SuggestUpdate, self.allow_update_branch),
            (MergeOption::Downloads, self.has_downloads),
            (
                MergeOption::SquashCommitTitle,
                self.use_squash_pr_title_as_default
                    .filter(|_| self.squash_merge_commit_title.is_none())
                    .map(|it| !it),
            ),
            (MergeOption::DeleteBranch, self.delete_branch_on_merge),
        ];
        let mut options = Vec::from_iter(
            options
                .into_iter()
                .filter_map(|(option, is_on)| Some((option, is_on?))),
        );
        let choices = [
            &self.merge_commit_title,
            &self.merge_commit_message,
            &self.squash_merge_commit_title,
            &self.squash_merge_commit_message,
        ];
        for (part, choice) in MessagePart::ALL.into_iter().zip(choices) {
            if let Some(choice) = choice {
                options.extend(
                    part.options(choice)
                        .ok_or_else(|| Error::unsupported(part.name))?,
                );
            }
        }
        Ok(options)
    }

    fn units(&self, value: bool) -> Units {
        let flags = [
            (Unit::Issues, self.has_issues),
            (Unit::Pulls, self.has_pull_requests),
            (Unit::Projects, self.has_projects),
            (Unit::Wiki, self.has_wiki),
        ];
        flags
            .into_iter()
            .filter(|(_, flag)| *flag == Some(value))
            .map(|(unit, _)| unit)
            .collect()
    }
}

/// Converts an error from creating or editing. GitHub reports a name that is taken as 422.
pub(super) fn refusal(FieldError { field, error }: FieldError) -> Error {
    match (field, error.status()) {
        (Some("name"), StatusCode::CONFLICT) => {
            Error::custom("Repository", "name already exists on this account")
        }
        (Some("default_branch"), _) => Error::custom("Repository", error.message()),
        _ => error.into(),
    }
}
