//! The topics, languages and contributors of a repository.

use std::cmp::Reverse;
use std::collections::HashMap;

use domain::repositories::TopicSet;
use frontend_content::{Accounts, TreeNode};
use frontend_core::permission::{AnyUnit, Maintain, Read, Repo};
use frontend_repositories::Authors;
use git_services::Services as _;
use git_store::View;
use github_core::models::SimpleUser;
use github_core::{Body, Context, Paging, Query, Result, Routes, no_content, ok};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::json;

pub(super) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/topics", topics)
        .put("/repos/{owner}/{repo}/topics", replace_topics)
        .get("/repos/{owner}/{repo}/languages", languages)
        .get("/repos/{owner}/{repo}/contributors", contributors)
}

#[derive(Serialize, Deserialize)]
struct Topics {
    names: Vec<String>,
}

async fn topics(cx: Context, repo: Repo<Read, AnyUnit>, paging: Paging) -> Result {
    let (names, total) = paging.cut(cx.state.forge.repositories.topics(repo.key).await?);
    Ok(paging.respond(&Topics { names }, total))
}

async fn replace_topics(cx: Context, repo: Repo<Maintain>, Body(body): Body<Topics>) -> Result {
    let repositories = &cx.state.forge.repositories;
    let topics = TopicSet::new(body.names.iter().map(String::as_str))?;
    repositories.set_topics(&cx.viewer, &repo, &topics).await?;
    Ok(ok(&Topics {
        names: repositories.topics(repo.key).await?,
    }))
}

/// Bytes by language. Clients take the first key for the main language, so the order is kept.
struct Languages(Vec<(String, u64)>);

impl Serialize for Languages {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().cloned())
    }
}

async fn languages(cx: Context, repo: Repo<Read>) -> Result {
    let (view, mut sizes) = (View::open(&cx.state.git, &repo).await?, Vec::new());
    if let Some(tip) = view.refs().head_id() {
        let read = view.run(move |services| {
            let root = TreeNode::root(services.objects, &tip)?;
            root.map(|root| services.languages(&root.id)).transpose()
        });
        let found = read.await?.unwrap_or_default();
        sizes.extend(found.iter().map(|size| (size.language.clone(), size.bytes)));
    }
    sizes.sort_by_key(|(_, bytes)| Reverse(*bytes));
    Ok(ok(&Languages(sizes)))
}

#[derive(Deserialize)]
struct ContributorQuery {
    /// Whether to include authors without an account.
    #[serde(default)]
    anon: bool,
}

async fn contributors(
    cx: Context,
    repo: Repo<Read>,
    Query(query): Query<ContributorQuery>,
    paging: Paging,
) -> Result {
    let view = View::open(&cx.state.git, &repo).await?;
    let Some(tip) = view.refs().head_id() else {
        return Ok(no_content());
    };
    let authors = Authors::load(&view, tip).await?;
    let emails = authors
        .0
        .iter()
        .map(|author| author.email.as_str())
        .collect();
    let accounts = Accounts::load(&cx.state, &cx.viewer, emails).await?;
    let (mut rows, mut by_account) = (Vec::new(), HashMap::new());
    for author in &authors.0 {
        match accounts.get(&author.email) {
            Some(user) => by_account.entry(user.id).or_insert((0, author)).0 += author.commits,
            None if query.anon => rows.push((author.commits, author)),
            None => {}
        }
    }
    rows.extend(by_account.into_values());
    rows.sort_by_key(|&(commits, author)| (Reverse(commits), &author.email));
    let (page, total) = paging.cut(rows);
    let models = page.into_iter().map(|(commits, author)| {
        let mut model = match accounts.get(&author.email) {
            Some(user) => json!(SimpleUser::of(user, &cx.urls)),
            None => json!({ "type": "Anonymous", "name": author.name, "email": author.email }),
        };
        model["contributions"] = commits.into();
        model
    });
    Ok(paging.respond(&Vec::from_iter(models), total))
}
