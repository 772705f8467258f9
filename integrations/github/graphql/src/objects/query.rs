//! The root of queries.

use async_trait::async_trait;
use domain::tokens::Category;
use frontend_core::admission::Tenant;
use github_models::issues::IssueSearch;
use runtime::Timestamp;

use super::{AccountNode, Numbered, RepositoryNode, each, repository_list};
use crate::context::Context;
use crate::engine::{Error, Field, Object, Record, Result, Value, introspection};
use crate::limits::{PAGE, SEARCH_LOADS};
use crate::links::Link;

pub(crate) struct Query {
    /// The number of items that the query's pages could hold.
    pub(crate) nodes: u64,
}

#[async_trait]
impl Object for Query {
    fn type_name(&self) -> &'static str {
        "Query"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        Some(match field.name {
            "__schema" => introspection::schema(),
            "__type" => introspection::named_type(field.args.text("name")),
            "relay" => Value::object(Self { nodes: self.nodes }),
            "topic" => Record::new().with("name", field.args.text("name")).into(),
            "viewer" => AccountNode::viewer(field.cx).into(),
            "rateLimit" => {
                let status = field
                    .cx
                    .state
                    .rate_limits
                    .status(Tenant::of(&field.cx.viewer, field.cx.committer.peer));
                Record::new()
                    .with("cost", 1)
                    .with("used", status.used)
                    .with("limit", status.limit)
                    .with("remaining", status.remaining())
                    .with("nodeCount", self.nodes)
                    .with("resetAt", Timestamp(status.reset * 1000))
                    .into()
            }
            _ => return None,
        })
    }

    async fn load(_: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        let (cx, args) = (field.cx, field.args);
        let value = match field.name {
            "user" | "organization" | "repositoryOwner" => account(field).await?,
            "repository" => {
                let (owner, name) = (args.text("owner"), args.text("name"));
                let found = RepositoryNode::find(
                    cx,
                    owner,
                    name,
                    args.bool("followRenames") != Some(false),
                )
                .await?;
                if found.is_none() {
                    cx.require_allowed_address(owner, name).await?;
                }
                found
                    .ok_or_else(|| {
                        Error::not_found(format!("a Repository with the name '{owner}/{name}'"))
                    })?
                    .into()
            }
            "node" => cx.node(args.text("id")).await?,
            "nodes" => {
                let ids = args.strings("ids").unwrap_or_default();
                if ids.len() > PAGE as usize {
                    return Err(Error::new(
                        "ARGUMENT_LIMIT",
                        format!("`nodes` takes at most {PAGE} ids."),
                    ));
                }
                Value::List(cx.nodes(&ids).await?)
            }
            "resource" => resource(cx, args.text("url")).await?,
            "search" if args.text("type") == "USER" => search(field).await?.into(),
            "search" => search(field).await?.with("userCount", 0).into(),
            _ => return Err(field.unknown()),
        };
        Ok(vec![value])
    }
}

#[boxed::future]
async fn account(field: &Field<'_>) -> Result<Value> {
    let (cx, login) = (field.cx, field.args.text("login"));
    let missing = |noun| Error::not_found(format!("{noun} with the login of '{login}'"));
    let found = AccountNode::find(cx, login).await?;
    let is_organization = found.as_ref().map(|it| it.account.is_organization);
    match (field.name, is_organization) {
        ("user", None | Some(true)) => return Err(missing("a User")),
        ("organization", None | Some(false)) => return Err(missing("an Organization")),
        (_, Some(true)) => cx.require_scope(Category::Organization)?,
        (_, Some(false)) => cx.require_scope(Category::User)?,
        (_, None) => {}
    }
    Ok(found.map(Value::object).into())
}

/// Finds the repository, issue or pull request that a page shows.
#[boxed::future]
async fn resource(cx: &Context, url: &str) -> Result<Value> {
    let path = url.strip_prefix(cx.base().as_str()).unwrap_or(url);
    let path = path
        .split(['#', '?'])
        .next()
        .unwrap_or_default()
        .trim_end_matches('/');
    let segments = Vec::from_iter(path.splitn(6, '/'));
    let ["", owner, name, rest @ ..] = segments.as_slice() else {
        return Ok(Value::Null);
    };
    Ok(
        match (RepositoryNode::find(cx, owner, name, true).await?, rest) {
            (found, []) => found.into(),
            (Some(found), ["issues" | "pull" | "pulls", number, ..]) => {
                let wanted = Numbered {
                    repository: found.repository.clone(),
                    number: number.parse().unwrap_or(0),
                    kind: None,
                };
                Numbered::find_current(cx, &[wanted]).await?.pop().into()
            }
            _ => Value::Null,
        },
    )
}

#[boxed::future]
async fn search(field: &Field<'_>) -> Result<Record> {
    let (cx, query, mut paging) = (field.cx, field.args.text("query"), field.paging()?);
    cx.budget.load(SEARCH_LOADS)?;
    // As on GitHub, `last` without `before` also starts at the best match. `gh issue list` relies on that.
    paging.is_backward &= !field.args.text("before").is_empty();
    if field.args.text("type") == "DISCUSSION" {
        let none = paging.all(Vec::new());
        return Ok(none.with("issueCount", 0).with("repositoryCount", 0));
    }
    if field.args.text("type") == "USER" {
        let line = format!("GET /search/users?q={}", github_core::encode_segment(query));
        let page = cx
            .call_page(field, &line, "items", &|it| {
                it["node_id"].as_str().map(crate::engine::reference).into()
            })
            .await?;
        let total = cx.call(&line, &serde_json::Value::Null).await?.body["total_count"].as_u64();
        return Ok(page
            .downcast::<Record>()
            .map(|it| (*it).clone())
            .unwrap_or_default()
            .with("userCount", total)
            .with("issueCount", 0)
            .with("repositoryCount", 0));
    }
    let slice = paging.slice(u64::MAX);
    if field.args.text("type") == "REPOSITORY" {
        cx.require_scope(Category::Repository)?;
        let page = repository_list::search(cx, query, slice).await?;
        let connection = paging.page(page.items, page.total);
        return Ok(connection
            .with("repositoryCount", page.total)
            .with("issueCount", 0));
    }
    let search = IssueSearch::parse(cx, &cx.merger, query).await?;
    let page = cx
        .tracker()
        .list(
            &cx.viewer,
            search.repository.as_ref(),
            &search.filter,
            slice,
        )
        .await?;
    let connection = paging.page(
        each(&page.items, |it| Value::Link(Link::Issue, it.issue.id.0)),
        page.total,
    );
    Ok(connection
        .with("issueCount", page.total)
        .with("repositoryCount", 0))
}
