//! The labels of a repository and of an issue, by name.

use axum::extract::Path;
use domain::Repository;
use frontend_core::permission::{Read, Write};
use github_core::{Body, Error, Paging, Patch, Result, Routes, created, no_content, ok};
use github_models::issues as models;
use http::StatusCode;
use serde::Deserialize;
use tracker_api::Triage;
use tracker_api::{Context, Target};
use tracker_core::{
    Issue, IssueEdit, Label, LabelEdit, LabelId, LabelKey, LabelOwner, MissingLabels, SetEdit,
    name_key,
};

use crate::api::Api;
use crate::input::{Name, label_keys, refusal};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/labels", list)
        .post("/repos/{owner}/{repo}/labels", create)
        .get("/repos/{owner}/{repo}/labels/{*name}", get)
        .patch("/repos/{owner}/{repo}/labels/{*name}", edit)
        .delete("/repos/{owner}/{repo}/labels/{*name}", delete)
        .get(
            "/repos/{owner}/{repo}/issues/{issue_number}/labels",
            of_issue,
        )
        .post("/repos/{owner}/{repo}/issues/{issue_number}/labels", add)
        .put(
            "/repos/{owner}/{repo}/issues/{issue_number}/labels",
            replace,
        )
        .delete("/repos/{owner}/{repo}/issues/{issue_number}/labels", clear)
        .delete(
            "/repos/{owner}/{repo}/issues/{issue_number}/labels/{*name}",
            remove,
        )
}

#[derive(Deserialize)]
struct LabelPath {
    name: String,
}

#[derive(Deserialize)]
struct LabelInput {
    name: Option<String>,
    new_name: Option<String>,
    color: Option<String>,
    description: Option<String>,
}

#[derive(Deserialize)]
#[serde(
    untagged,
    expecting = "expected a list of labels, alone or as the field `labels`"
)]
enum LabelList {
    Bare(Vec<Name>),
    Field {
        #[serde(default)]
        labels: Vec<Name>,
    },
}

impl LabelList {
    fn names(&self) -> &[Name] {
        let (Self::Bare(labels) | Self::Field { labels }) = self;
        labels
    }
}

impl Api {
    pub(crate) fn label_models(&self, repo: &Repository, labels: &[Label]) -> Vec<models::Label> {
        labels
            .iter()
            .map(|it| models::Label::new(it, repo, &self.cx.urls))
            .collect()
    }

    /// Finds a label that can be changed through its repository.
    async fn own_label(&self, repo: &Repository, name: &str) -> Result<LabelId> {
        let label = self
            .tracker()
            .label_by_name(self.viewer(), repo, name)
            .await?;
        if label.is_organization {
            let message = "this label belongs to the organization; change it in its settings";
            return Err(Error::custom("Label", message));
        }
        Ok(label.id)
    }

    async fn labels_of(&self, repo: &Repository, issue: &Issue) -> Result<Vec<Label>> {
        Ok(self.tracker().detail(repo, issue.clone()).await?.labels)
    }
}

async fn list(api: Api, Context { repo, .. }: Context<Read>, paging: Paging) -> Result {
    let page = api
        .tracker()
        .usable_labels_page(api.viewer(), &repo, "", paging.slice())
        .await?;
    Ok(paging.respond(&api.label_models(&repo, &page.items), page.total))
}

async fn create(
    api: Api,
    Context { repo, .. }: Context<Write>,
    Body(input): Body<LabelInput>,
) -> Result {
    let edit = LabelEdit {
        name: Some(
            input
                .name
                .ok_or_else(|| Error::missing_field("Label", "name"))?,
        ),
        color: input
            .color
            .or_else(|| Some(Label::DEFAULT_COLOR.to_owned())),
        description: input.description,
        ..LabelEdit::default()
    };
    let owner = LabelOwner::Repository(&repo);
    let label = api.tracker().create_label(api.viewer(), owner, edit).await;
    let label = label.map_err(|error| refusal("Label", error))?;
    Ok(created(&models::Label::new(&label, &repo, &api.cx.urls)))
}

async fn get(api: Api, Context { repo, .. }: Context<Read>, Path(path): Path<LabelPath>) -> Result {
    let label = api
        .tracker()
        .label_by_name(api.viewer(), &repo, &path.name)
        .await?;
    Ok(ok(&models::Label::new(&label, &repo, &api.cx.urls)))
}

async fn edit(
    api: Api,
    Context { repo, .. }: Context<Write>,
    Path(path): Path<LabelPath>,
    Patch(input, nulls): Patch<LabelInput>,
) -> Result {
    let id = api.own_label(&repo, &path.name).await?;
    let edit = LabelEdit {
        // go-github sends the new name as `name`.
        name: input.new_name.or(input.name),
        color: input.color,
        description: input
            .description
            .or(nulls.contains("description").then(String::new)),
        ..LabelEdit::default()
    };
    let owner = LabelOwner::Repository(&repo);
    let label = api.tracker().edit_label(api.viewer(), owner, id, edit);
    let label = label.await.map_err(|error| refusal("Label", error))?;
    Ok(ok(&models::Label::new(&label, &repo, &api.cx.urls)))
}

async fn delete(
    api: Api,
    Context { repo, .. }: Context<Write>,
    Path(path): Path<LabelPath>,
) -> Result {
    let id = api.own_label(&repo, &path.name).await?;
    let owner = LabelOwner::Repository(&repo);
    api.tracker().delete_label(api.viewer(), owner, id).await?;
    Ok(no_content())
}

async fn of_issue(api: Api, target: Target<Read>, paging: Paging) -> Result {
    let (labels, total) = paging.cut(api.labels_of(&target.repo, target.issue()).await?);
    Ok(paging.respond(&api.label_models(&target.repo, &labels), total))
}

/// Changes the labels of an issue, and responds with those that it then has.
async fn change(api: &Api, target: &Target<Triage>, change: SetEdit<LabelKey>) -> Result {
    let edit = IssueEdit {
        label_keys: Some(change),
        missing_labels: MissingLabels::Create,
        ..IssueEdit::default()
    };
    let issue = api.edit_issue(&target.repo, target.issue(), edit).await?;
    let labels = api.labels_of(&target.repo, &issue).await?;
    Ok(ok(&api.label_models(&target.repo, &labels)))
}

async fn add(api: Api, target: Target<Triage>, Body(list): Body<LabelList>) -> Result {
    change(&api, &target, SetEdit::Add(label_keys(list.names())?)).await
}

async fn replace(api: Api, target: Target<Triage>, Body(list): Body<LabelList>) -> Result {
    change(&api, &target, SetEdit::Replace(label_keys(list.names())?)).await
}

async fn clear(api: Api, target: Target<Triage>) -> Result {
    change(&api, &target, SetEdit::Replace(Vec::new())).await?;
    Ok(no_content())
}

async fn remove(api: Api, target: Target<Triage>, Path(path): Path<LabelPath>) -> Result {
    let mut labels = api.labels_of(&target.repo, target.issue()).await?;
    labels.retain(|label| name_key(&label.name) == name_key(&path.name));
    if labels.is_empty() {
        return Err(Error::new(StatusCode::NOT_FOUND, "Label does not exist"));
    }
    let ids = labels.iter().map(|label| LabelKey::Id(label.id)).collect();
    change(&api, &target, SetEdit::Remove(ids)).await
}
