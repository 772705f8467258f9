//! A repository's manifests and submodules.

use domain::{Action, Repository, Unit};
use frontend_content::TreeNode;
use git_id::ObjectId;
use git_store::View;
use indexmap::IndexMap;
use serde_json::{Value as Json, json};

use crate::calls::text;
use crate::engine::{Field, Result, Value, from_json};

#[boxed::future]
pub(crate) async fn manifests(repository: &Repository, field: &Field<'_>) -> Result<Value> {
    let mut manifests = IndexMap::<String, Vec<Json>>::new();
    for it in field
        .cx
        .call_all(
            &format!("GET v1/repos/{}/dependency-graph", repository.full_name()),
            "",
        )
        .await?
    {
        manifests.entry(text(&it["manifest"])).or_default().push(it);
    }
    let describe = |(name, all): (String, Vec<Json>)| {
        let json =
            json!({ "filename": name, "dependencies_count": all.len(), "dependencies": all });
        from_json(
            &json,
            "DependencyGraphManifest",
            Value::Null,
            Some(repository.key),
        )
    };
    Ok(field
        .paging()?
        .all(manifests.into_iter().map(describe).collect())
        .into())
}

/// Lists the submodules of a commit, by default the default branch's.
#[boxed::future]
pub(crate) async fn submodules(
    repository: &Repository,
    commit: Option<ObjectId>,
    field: &Field<'_>,
) -> Result<Value> {
    field.cx.require(repository, Action::Read, Unit::Code)?;
    field.cx.budget.load(1)?;
    let view = View::open(&field.cx.state.git, repository).await?;
    let commit = commit.or(view.refs().head_id());
    let found = view.read(move |objects| {
        let root = commit
            .map(|it| TreeNode::root(objects, &it))
            .transpose()?
            .flatten();
        root.map_or(Ok(Vec::new()), |it| {
            crate::git::submodules::of_tree(objects, &it.id, None)
        })
    });
    Ok(field.paging()?.all(found.await?).into())
}
