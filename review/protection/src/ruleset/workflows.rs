//! The rule `workflows`, which requires the run of a workflow from a central repository.
//!
//! `ci-triggers` starts the runs and decides who may see the file. `review-merge` waits for them.

use domain::{Repositories, RepositoryKey};
use git_id::{ObjectId, RefName};
use serde::Deserialize;
use serde_json::Value;

use super::{Ruleset, RulesetRule, RulesetSource, read};
use crate::limits::LIST_ITEMS;
use crate::pattern::check_text;
use crate::{EffectiveRules, ProtectionError};

/// A workflow that must pass before a merge.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequiredWorkflow {
    /// The repository that has its file.
    pub repository: RepositoryKey,
    /// The file's path.
    pub path: String,
    /// A commit, the full name of a branch or tag, or [`Self::DEFAULT_BRANCH`].
    pub revision: String,
    /// Whether the site requires it, so that the repository may have another owner.
    pub is_of_site: bool,
}

impl RequiredWorkflow {
    /// The revision that stands for the default branch.
    pub const DEFAULT_BRANCH: &'static str = "HEAD";
}

/// The parsed parameters.
#[derive(Clone, Debug)]
pub(crate) struct Workflows {
    workflows: Vec<RequiredWorkflow>,
    pub(crate) do_not_enforce_on_create: bool,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Parameters {
    workflows: Vec<FileReference>,
    do_not_enforce_on_create: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileReference {
    repository_id: RepositoryKey,
    path: String,
    #[serde(default, rename = "ref")]
    git_ref: String,
    #[serde(default)]
    sha: String,
}

fn invalid(message: impl Into<String>) -> ProtectionError {
    ProtectionError::invalid("rules", message)
}

fn is_workflow_path(path: &str) -> bool {
    let Some((directory, name)) = path.split_once("/workflows/") else {
        return false;
    };
    check_text(path).is_ok()
        && [".devflow", ".gitea", ".github"].contains(&directory)
        && !name.contains('/')
        && (name.ends_with(".yml") || name.ends_with(".yaml"))
}

impl FileReference {
    fn revision(&self) -> Result<String, ProtectionError> {
        let name = self.git_ref.as_str();
        if !self.sha.is_empty() {
            let id = self.sha.parse::<ObjectId>();
            let id = id.map_err(|_| invalid("a workflow's sha must be the full id of a commit"))?;
            return Ok(id.to_string());
        } else if name.is_empty() {
            return Ok(RequiredWorkflow::DEFAULT_BRANCH.to_owned());
        }
        // A short name is always a branch, so that nobody can replace the file by pushing a tag.
        let is_full = name.starts_with("refs/heads/") || name.starts_with("refs/tags/");
        let full = [if is_full { "" } else { "refs/heads/" }, name].concat();
        match check_text(&full).is_ok() && RefName::new(&full).is_ok() {
            true => Ok(full),
            false => Err(invalid(
                "a workflow's ref must be the name of a branch or tag",
            )),
        }
    }
}

impl Workflows {
    pub(super) fn parse(parameters: &Value) -> Result<Self, ProtectionError> {
        let given: Parameters = read("rules", parameters)?;
        if !(1..=LIST_ITEMS).contains(&given.workflows.len()) {
            return Err(invalid(format!(
                "name 1 to {LIST_ITEMS} required workflows"
            )));
        }
        let mut workflows = Vec::new();
        for file in given.workflows {
            if !is_workflow_path(&file.path) {
                return Err(invalid(
                    "a workflow's path must be like .github/workflows/NAME.yml",
                ));
            }
            workflows.push(RequiredWorkflow {
                repository: file.repository_id,
                revision: file.revision()?,
                path: file.path,
                is_of_site: false,
            });
        }
        Ok(Self {
            workflows,
            do_not_enforce_on_create: given.do_not_enforce_on_create,
        })
    }
}

impl Ruleset {
    /// Returns the workflows that it requires.
    pub fn required_workflows(&self) -> Vec<RequiredWorkflow> {
        let listed = self.rules.iter().filter_map(|rule| match rule {
            RulesetRule::Workflows(it) => Some(&it.workflows),
            _ => None,
        });
        let is_of_site = self.source == RulesetSource::Site;
        Vec::from_iter(listed.flatten().map(|it| RequiredWorkflow {
            is_of_site,
            ..it.clone()
        }))
    }

    /// Refuses workflows from repositories that its holder cannot use. Those in `stored` are not checked again, so that it
    /// can still be turned off after one was deleted.
    pub(super) async fn check_workflows(
        &self,
        repositories: &Repositories,
        stored: &[RequiredWorkflow],
    ) -> Result<(), ProtectionError> {
        let mut added = self.required_workflows();
        added.retain(|it| !stored.contains(it));
        for workflow in added {
            let owner = match self.source {
                RulesetSource::Site => None,
                RulesetSource::Organization(id) => Some(id),
                RulesetSource::Repository(_) => {
                    return Err(invalid(
                        "only an organisation or the site can require a workflow",
                    ));
                }
            };
            let id = workflow.repository;
            let central = repositories.by_key(id).await?;
            let is_usable =
                central.is_some_and(|it| owner.is_none_or(|owner| owner == it.owner.id));
            if !is_usable {
                let holder = owner.map_or("site", |_| "organisation");
                return Err(invalid(format!(
                    "the {holder} has no repository with the id {id}"
                )));
            }
        }
        Ok(())
    }
}

impl EffectiveRules {
    /// Returns the workflows that any rule requires.
    pub fn required_workflows(&self) -> Vec<RequiredWorkflow> {
        let mut all = Vec::new();
        for workflow in self
            .iter()
            .flat_map(|rule| rule.ruleset.required_workflows())
        {
            if !all.contains(&workflow) {
                all.push(workflow);
            }
        }
        all
    }
}
