//! The models that environments and pending deployments share.

use std::collections::{BTreeSet, HashMap};

use ci_engine::Environment;
use ci_management::{environment_path, environment_segment};
use domain::{AccountId, Repository, TeamId};
use github_ci_models::Users;
use github_core::models::{SimpleUser, Team};
use github_core::{Context, NodeId, Result, Time, Urls};
use serde::Serialize;

/// An environment without its rules.
#[derive(Serialize)]
pub(crate) struct EnvironmentSummary {
    id: i64,
    node_id: NodeId,
    name: String,
    url: String,
    html_url: String,
    created_at: Time,
    updated_at: Time,
}

impl EnvironmentSummary {
    pub(crate) fn new(urls: &Urls, repo: &Repository, environment: &Environment) -> Self {
        let (id, name) = (environment.id.0, &environment.name);
        Self {
            id,
            node_id: NodeId::Environment(repo.key, id),
            name: name.clone(),
            url: urls.repo_api(repo, format!("/environments/{}", environment_segment(name))),
            html_url: urls.html(environment_path(repo, name)),
            created_at: environment.created.into(),
            updated_at: environment.updated.into(),
        }
    }
}

#[derive(Serialize)]
#[serde(tag = "type", content = "reviewer")]
pub(crate) enum Reviewer {
    User(Box<SimpleUser>),
    Team(Box<Team>),
}

/// The reviewers of some environments.
pub(crate) struct Reviewers {
    users: Users,
    teams: HashMap<TeamId, Team>,
}

impl Reviewers {
    /// Loads those that exist, except the teams of a former owner.
    #[boxed::future]
    pub(crate) async fn load(
        cx: &Context,
        repo: &Repository,
        environments: &[Environment],
    ) -> Result<Self> {
        let (mut users, mut ids) = (Vec::new(), BTreeSet::<TeamId>::new());
        for environment in environments {
            users.extend_from_slice(&environment.rules.users);
            ids.extend(&environment.rules.teams);
        }
        let organizations = &cx.state.forge.organizations;
        let mut teams = organizations.teams_by_ids(&Vec::from_iter(ids)).await?;
        teams.retain(|team| team.organization == repo.owner.id);
        let models = Team::load_all(cx, &repo.owner, &teams).await?;
        Ok(Self {
            users: Users::load(cx, users).await?,
            teams: teams.iter().map(|team| team.id).zip(models).collect(),
        })
    }

    pub(crate) fn select(&self, users: &[AccountId], teams: &[TeamId]) -> Vec<Reviewer> {
        let user = |id: &AccountId| Some(Reviewer::User(Box::new(self.users.find(*id)?)));
        let team = |id: &TeamId| Some(Reviewer::Team(Box::new(self.teams.get(id)?.clone())));
        users
            .iter()
            .filter_map(user)
            .chain(teams.iter().filter_map(team))
            .collect()
    }
}
