//! The payloads of [`ObjectChanged`].

use domain::accounts::Owner;
use domain::organizations::{Team, TeamSettings};
use domain::permissions::Rights;
use domain::{ObjectChanged, User};
use github_core::models::{self, SimpleOrganization, SimpleUser};
use github_core::{Error, NodeId, Result, Time};
use github_models::issues::{Label, Milestone, PullRequest, ReviewComment};
use github_models::rules;
use platform_db::{DbError, sql};
use review_protection::RuleSummary;
use runtime::Timestamp;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{Place, Recipients};
use crate::WebhooksModule;
use crate::hook::ScopeKind;
use crate::payload::{EventType as Event, load_account};
use crate::subscribers::by_key;

pub(super) fn decode<T: DeserializeOwned>(value: &Value) -> Result<T, DbError> {
    T::deserialize(value).map_err(|error| DbError::Decode(error.to_string()))
}

/// Returns the events of a change, each with its action. A kind that a later release adds has none.
fn events(change: &ObjectChanged) -> Vec<(Event, &str)> {
    let own = decode(&json!(change.kind))
        .ok()
        .map(|it| (it, change.action.as_str()));
    let second = match own {
        Some((Event::Star, "created")) => Some((Event::Watch, "started")),
        Some((Event::Repository, "publicized")) => Some((Event::Public, "")),
        Some((Event::Team, "added_to_repository")) => Some((Event::TeamAdd, "")),
        Some((Event::Organization, "renamed")) => Some((Event::InstallationTarget, "renamed")),
        _ => None,
    };
    own.into_iter().chain(second).collect()
}

/// Selects the repository or the owner whose hooks a change concerns.
pub(super) fn holder(change: &ObjectChanged) -> platform_db::Statement {
    let of_owner = sql!(
        "SELECT CAST(-1 AS BIGINT) AS id, CAST($1 AS BIGINT) AS owner_id",
        change.owner.map_or(0, |it| it.0)
    );
    change.repository.map_or(of_owner, by_key)
}

impl WebhooksModule {
    pub(super) async fn report_object(&self, change: ObjectChanged) -> Result<()> {
        if change.kind == "job_deployment" {
            return Box::pin(self.report_deployment(decode(&change.details)?)).await;
        }
        let mut hooks = self.active_hooks(holder(&change)).await?;
        let place = change
            .repository
            .map_or(Place::Owner(change.owner), Place::Repository);
        if change.details["team"]["is_secret"] == true {
            hooks.retain(|it| matches!(it.scope, ScopeKind::Organization | ScopeKind::Instance));
        }
        if change.kind == "finding" {
            return self.report_alerts(&hooks, place, &change).await;
        }
        for (event, action) in events(&change) {
            for mut it in self.recipients(&hooks, event, place, change.actor).await? {
                if let Some(repository) = it
                    .envelope
                    .0
                    .get_mut("repository")
                    .filter(|_| change.kind == "repository")
                {
                    restore(repository, &change.action);
                }
                let mut body = Box::pin(it.describe(&change)).await?;
                if !action.is_empty() {
                    body["action"] = action.into();
                }
                if let Some(changes) = change
                    .details
                    .get("changes")
                    .cloned()
                    .or((action == "edited" && body.get("changes").is_none()).then(|| json!({})))
                {
                    body["changes"] = changes;
                }
                it.send(change.id, body).await?;
            }
        }
        Ok(())
    }
}

impl Recipients<'_> {
    async fn describe(&self, change: &ObjectChanged) -> Result<Value> {
        let (details, urls) = (&change.details, &self.cx.urls);
        Ok(match self.event {
            Event::Label => {
                json!({ "label": Label::new(&decode(&details["label"])?, self.repository()?, urls) })
            }
            Event::Milestone => {
                json!({ "milestone": Milestone::new(&decode(&details["milestone"])?, self.repository()?, urls) })
            }
            Event::Star => {
                json!({ "starred_at": (change.action == "created").then_some(Time::from(change.time)) })
            }
            Event::DeployKey => {
                let mut key = details.clone();
                key["created_at"] = json!(Time::from(decode::<Timestamp>(&details["created_at"])?));
                (key["url"], key["verified"]) = (
                    urls.repo_api(self.repository()?, format!("/keys/{}", key["id"]))
                        .into(),
                    true.into(),
                );
                json!({ "key": key })
            }
            Event::BranchProtectionRule => {
                let (rule, mut pushers) = (decode::<RuleSummary>(details)?, Vec::new());
                for id in rule.branch.clone().unwrap_or_default().pushers.users {
                    pushers.push(load_account(&self.cx.state, Some(id)).await?.name);
                }
                json!({ "rule": rules::protection_rule(&rule, self.repository()?.key, &pushers) })
            }
            Event::RepositoryRuleset => {
                let rule = decode::<RuleSummary>(details)?;
                let model = match rule.is_of_site {
                    true => rules::site_ruleset(&rule, None),
                    false => {
                        let owner = load_account(&self.cx.state, change.owner).await?;
                        rules::ruleset(&rule, &owner, self.repository.as_ref())
                    }
                };
                json!({ "repository_ruleset": model })
            }
            Event::RepositoryDispatch => {
                json!({ "branch": self.default_branch(), "client_payload": details["client_payload"] })
            }
            Event::Project | Event::ProjectItem => self.board(change).await?,
            Event::WorkflowDispatch => details.clone(),
            Event::PullRequestReviewThread => self.thread(details).await?,
            Event::CheckRun => {
                self.check_run(
                    decode(&details["id"])?,
                    decode(&details["status"])?,
                    decode(&details["conclusion"])?,
                )
                .await?
            }
            Event::DeploymentReview => self.deployment_review(change).await?,
            _ => self.people(change).await?,
        })
    }

    /// Describes a change that concerns an account or a team.
    async fn people(&self, change: &ObjectChanged) -> Result<Value> {
        let (details, urls) = (&change.details, &self.cx.urls);
        let owner = load_account(&self.cx.state, change.owner).await?;
        let account = match details["login"].as_str() {
            Some(login) => Owner {
                is_organization: self.event == Event::Organization,
                ..Owner::from(&User::new(
                    decode(&details["account"])?,
                    login.to_owned(),
                    change.time,
                ))
            },
            None => load_account(&self.cx.state, decode(&details["account"])?).await?,
        };
        let (user, organization) = (
            SimpleUser::new(&account, urls),
            SimpleOrganization::new(&account, urls),
        );
        let team = || team(&details["team"], &owner).map(|it| models::Team::new(&it, &owner, urls));
        Ok(match (self.event, change.action.as_str()) {
            (Event::User, _) => json!({ "user": user }),
            (Event::Member, _) => json!({ "member": user }),
            (Event::Team | Event::TeamAdd, _) => json!({ "team": team()? }),
            (Event::Membership, _) => json!({ "scope": "team", "member": user, "team": team()? }),
            (Event::InstallationTarget, _) => {
                json!({ "account": user, "target_type": models::AccountType::of(&account) })
            }
            (Event::Organization, "deleted") => json!({ "organization": organization }),
            (Event::Organization, "member_added" | "member_removed") => {
                let url = urls.api(format!("/orgs/{}", owner.name));
                let role = match details["role"].as_str() {
                    Some("owner") => "admin",
                    Some("billing") => "billing_manager",
                    _ => "member",
                };
                json!({ "membership": {
                    "url": format!("{url}/memberships/{}", account.name), "organization_url": url, "role": role, "user": user,
                    "state": if change.action == "member_added" { "active" } else { "inactive" },
                } })
            }
            (Event::Repository, "transferred") if account.is_organization => {
                json!({ "changes": { "owner": { "from": { "organization": organization } } } })
            }
            (Event::Repository, "transferred") => {
                json!({ "changes": { "owner": { "from": { "user": user } } } })
            }
            _ => json!({}),
        })
    }

    async fn thread(&self, details: &Value) -> Result<Value> {
        let (reviews, repository) = (&self.webhooks.reviews, self.repository()?);
        let pull = reviews
            .pulls
            .find(repository, decode(&details["number"])?)
            .await?
            .ok_or_else(Error::not_found)?;
        let (thread, _) = reviews
            .comment(
                &self.cx.viewer,
                repository,
                &pull,
                decode(&details["comment"])?,
            )
            .await?;
        let mut located = Vec::new();
        for comment in thread.comments.clone() {
            located.push(
                reviews
                    .locate_comment(repository, &pull, thread.clone(), comment)
                    .await?,
            );
        }
        let comments =
            ReviewComment::load_all(&self.cx, &reviews.pulls.tracker, repository, &located).await?;
        let pull = PullRequest::load(&self.cx, &reviews.pulls, repository, &pull).await?;
        Ok(
            json!({ "pull_request": pull, "thread": { "node_id": NodeId::ReviewThread(repository.key, thread.id.0), "comments": comments } }),
        )
    }
}

fn team(it: &Value, organization: &Owner) -> Result<Team, DbError> {
    let settings = TeamSettings {
        name: decode(&it["name"])?,
        display_name: decode(&it["display_name"])?,
        description: decode(&it["description"])?,
        is_secret: it["is_secret"] == true,
        rights: decode::<Rights>(&it["rights"])?,
        ..TeamSettings::default()
    };
    Ok(Team {
        id: decode(&it["id"])?,
        organization: organization.id,
        is_owners: false,
        settings,
        member_count: 0,
        repository_count: 0,
    })
}

/// Sets the fields that a change of a repository has changed, because it may have changed again.
fn restore(repository: &mut Value, action: &str) {
    match action {
        "archived" | "unarchived" => repository["archived"] = json!(action == "archived"),
        "publicized" => {
            (repository["private"], repository["visibility"]) = (json!(false), json!("public"))
        }
        "privatized" if repository["private"] == false => {
            (repository["private"], repository["visibility"]) = (json!(true), json!("private"))
        }
        _ => {}
    }
}
