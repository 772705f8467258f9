//! Calls of REST routes as the viewer, and the objects that only they can load.

use github_core::{NodeId, Reply, encode_segment};
use serde_json::Value as Json;

use crate::context::Context;
use crate::engine::{Field, Result, Value, from_json};
use crate::nodes::not_found;

/// The loads that a call is charged.
const CALL_LOADS: usize = 5;
/// A page size that both APIs allow.
const PAGE: u64 = 50;

pub(crate) fn items(list: &Json) -> &[Json] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Returns a string as it is, and any other value as JSON.
pub(crate) fn text(value: &Json) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

impl Context {
    /// Sends a request such as `GET /user` to `/api/v3`, or `GET v1/user` to `/api/v1`.
    #[boxed::future]
    pub(crate) async fn call(&self, line: &str, body: &Json) -> Result<Reply> {
        self.budget.load(CALL_LOADS)?;
        let (method, target) = line.split_once(' ').unwrap_or_default();
        let method = method.parse().unwrap_or_default();
        Ok(match target.strip_prefix("v1") {
            Some(target) => self.rest.v1(method, target, body).await?,
            None => self.rest.v3(method, target, body).await?,
        })
    }

    #[boxed::future]
    pub(crate) async fn get(&self, target: &str) -> Result<Json> {
        Ok(self.call(&format!("GET {target}"), &Json::Null).await?.body)
    }

    /// Reads a page of the list in the field `at`, with the number of the last page if that is another.
    async fn list(
        &self,
        line: &str,
        at: &str,
        size: u64,
        page: u64,
    ) -> Result<(Vec<Json>, Option<u64>)> {
        let (separator, name) = (
            if line.contains('?') { '&' } else { '?' },
            if line.contains(" v1") {
                "limit"
            } else {
                "per_page"
            },
        );
        let reply = self
            .call(
                &format!("{line}{separator}{name}={size}&page={page}"),
                &Json::Null,
            )
            .await?;
        let list = items(if at.is_empty() {
            &reply.body
        } else {
            &reply.body[at]
        })
        .to_vec();
        self.budget.hold(list.len(), 0)?;
        Ok((
            list,
            reply
                .link("last", "page")
                .and_then(|it| it.parse().ok())
                .filter(|it| *it > page),
        ))
    }

    /// Reads a whole list, as far as the budget allows.
    #[boxed::future]
    pub(crate) async fn call_all(&self, line: &str, at: &str) -> Result<Vec<Json>> {
        let (mut all, last) = self.list(line, at, PAGE, 1).await?;
        for page in 2..=last.unwrap_or(1) {
            all.extend(self.list(line, at, PAGE, page).await?.0);
        }
        Ok(all)
    }

    /// Reads the page of a list that a connection asks for.
    #[boxed::future]
    pub(crate) async fn call_page(
        &self,
        field: &Field<'_>,
        line: &str,
        at: &str,
        convert: &(dyn Fn(&Json) -> Value + Sync),
    ) -> Result<Value> {
        // With one item on each page, the number of the last page is the length.
        let (paging, (first, last)) = (field.paging()?, self.list(line, at, 1, 1).await?);
        let Some(total) = last else {
            return Ok(paging.all(first.iter().map(convert).collect()).into());
        };
        let (range, mut values) = (paging.range(total), Vec::new());
        for page in range.start / PAGE..range.end.div_ceil(PAGE) {
            let numbered = (page * PAGE..).zip(self.list(line, at, PAGE, page + 1).await?.0);
            values.extend(
                numbered
                    .filter(|it| range.contains(&it.0))
                    .map(|it| convert(&it.1)),
            );
        }
        Ok(paging.page(values, total).into())
    }

    /// Returns the REST path of an object. Calling it checks the permission.
    #[boxed::future]
    pub(crate) async fn path_of(&self, text: &str) -> Result<String> {
        let (forge, id) = (
            &self.state.forge,
            NodeId::parse(text)
                .filter(|_| text.len() < 2000)
                .ok_or_else(|| not_found(text))?,
        );
        let (holder, rest) = match id {
            NodeId::Repository(key) => {
                let found = forge
                    .repositories
                    .visible(&self.viewer, &[key])
                    .await?
                    .pop()
                    .ok_or_else(|| not_found(text))?;
                return Ok(format!("/repos/{}", found.full_name()));
            }
            NodeId::Organization(id) | NodeId::User(id) => {
                let owner = forge
                    .organizations
                    .namespace_by_id(&self.viewer, id)
                    .await?
                    .ok_or_else(|| not_found(text))?
                    .owner;
                return Ok(format!(
                    "/{}/{}",
                    if owner.is_organization {
                        "orgs"
                    } else {
                        "users"
                    },
                    owner.name
                ));
            }
            NodeId::Ruleset(holder, id) => (holder, format!("rulesets/{id}")),
            NodeId::Package(holder, kind, name) if !name.contains(['/', '?', '#']) => {
                (holder, format!("packages/{}/{name}", encode_segment(&kind)))
            }
            NodeId::PackageVersion(package, id) => (package, format!("versions/{id}")),
            NodeId::Project(holder, number) => (holder, format!("projects/{number}")),
            NodeId::ProjectItem(project, id) => (project, format!("cards/{id}")),
            NodeId::ProjectField(project, key) => {
                (project, format!("fields/{}", encode_segment(&key)))
            }
            NodeId::ProjectView(project, id) => (project, format!("filters/{id}")),
            NodeId::ProjectWorkflow(project, id) => (project, format!("rules/{id}")),
            NodeId::Deployment(key, id) => (
                NodeId::Repository(key).to_string(),
                format!("deployments/{id}"),
            ),
            NodeId::DeployKey(key, id) => {
                (NodeId::Repository(key).to_string(), format!("keys/{id}"))
            }
            NodeId::Environment(key, _) => (
                NodeId::Repository(key).to_string(),
                "environments".to_owned(),
            ),
            NodeId::VulnerabilityAlert(key, number) => (
                NodeId::Repository(key).to_string(),
                format!("dependabot/alerts/{number}"),
            ),
            _ => return Err(not_found(text)),
        };
        Ok(format!("{}/{rest}", self.path_of(&holder).await?))
    }

    /// Loads an object through REST; `None` if its kind has a resolver of its own.
    #[boxed::future]
    pub(crate) async fn rest_node(&self, id: &NodeId) -> Result<Option<Value>> {
        let (ty, owner) = match id {
            NodeId::Project(..)
            | NodeId::ProjectItem(..)
            | NodeId::ProjectField(..)
            | NodeId::ProjectView(..)
            | NodeId::ProjectWorkflow(..) => {
                return crate::projects::node(self, id).await.map(Some);
            }
            NodeId::Ruleset(..) => ("RepositoryRuleset", None),
            NodeId::Package(..) => ("Package", None),
            NodeId::PackageVersion(package, _) => {
                ("PackageVersion", Some(self.node(package).await?))
            }
            NodeId::Deployment(..) => ("Deployment", None),
            NodeId::DeployKey(..) => ("DeployKey", None),
            NodeId::Environment(..) => ("Environment", None),
            NodeId::VulnerabilityAlert(..) => ("RepositoryVulnerabilityAlert", None),
            _ => return Ok(None),
        };
        let path = self.path_of(&id.to_string()).await?;
        let json = match id {
            NodeId::Environment(_, id) => self
                .call_all(&format!("GET {path}"), "environments")
                .await?
                .into_iter()
                .find(|it| it["id"] == *id)
                .into(),
            _ => self.get(&path).await?,
        };
        Ok(Some(from_json(&json, ty, owner.into(), id.repository())))
    }
}
