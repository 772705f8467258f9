//! Milestones, by number.

use axum::extract::Path;
use domain::Repository;
use frontend_core::permission::{Read, Write};
use github_core::{
    Direction, Nulls, Paging, Patch, Query, Result, Routes, Time, created, no_content, ok,
};
use github_models::issues as models;
use serde::Deserialize;
use tracker_api::Context;
use tracker_core::{Milestone, MilestoneEdit, MilestoneFilter, MilestoneSort, State};

use crate::api::Api;
use crate::input::{StateFilter, refusal};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/milestones", list)
        .post("/repos/{owner}/{repo}/milestones", create)
        .get("/repos/{owner}/{repo}/milestones/{milestone_number}", get)
        .patch("/repos/{owner}/{repo}/milestones/{milestone_number}", edit)
        .delete(
            "/repos/{owner}/{repo}/milestones/{milestone_number}",
            delete,
        )
        .get(
            "/repos/{owner}/{repo}/milestones/{milestone_number}/labels",
            labels,
        )
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Order {
    DueOn,
    Completeness,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ListQuery {
    state: StateFilter,
    sort: Option<Order>,
    direction: Option<Direction>,
}

#[derive(Deserialize)]
struct MilestonePath {
    milestone_number: u64,
}

impl MilestonePath {
    async fn find(&self, api: &Api, repo: &Repository) -> Result<Milestone> {
        Ok(api
            .tracker()
            .milestone_by_number(api.viewer(), repo, self.milestone_number)
            .await?)
    }
}

#[derive(Deserialize)]
struct MilestoneInput {
    title: Option<String>,
    state: Option<State>,
    description: Option<String>,
    due_on: Option<Time>,
}

impl MilestoneInput {
    fn into_edit(self, nulls: &Nulls) -> MilestoneEdit {
        let due = self.due_on.map(Time::timestamp);
        MilestoneEdit {
            title: self.title,
            state: self.state,
            description: self
                .description
                .or(nulls.contains("description").then(String::new)),
            due: (due.is_some() || nulls.contains("due_on")).then_some(due),
        }
    }
}

async fn list(
    api: Api,
    Context { repo, .. }: Context<Read>,
    Query(query): Query<ListQuery>,
    paging: Paging,
) -> Result {
    let filter = MilestoneFilter {
        state: query.state.state(),
        sort: match query.sort {
            None | Some(Order::DueOn) => MilestoneSort::Due,
            Some(Order::Completeness) => MilestoneSort::Completeness,
        },
        is_descending: query.direction == Some(Direction::Desc),
        ..MilestoneFilter::default()
    };
    let page = api
        .tracker()
        .milestones(api.viewer(), &repo, &filter, paging.slice())
        .await?;
    let model = |it| models::Milestone::new(it, &repo, &api.cx.urls);
    Ok(paging.respond(&Vec::from_iter(page.items.iter().map(model)), page.total))
}

async fn create(
    api: Api,
    Context { repo, .. }: Context<Write>,
    Patch(input, nulls): Patch<MilestoneInput>,
) -> Result {
    let edit = input.into_edit(&nulls);
    let saved = api.tracker().create_milestone(api.viewer(), &repo, edit);
    let saved = saved.await.map_err(|error| refusal("Milestone", error))?;
    Ok(created(&models::Milestone::new(
        &saved,
        &repo,
        &api.cx.urls,
    )))
}

async fn get(
    api: Api,
    Context { repo, .. }: Context<Read>,
    Path(path): Path<MilestonePath>,
) -> Result {
    let milestone = path.find(&api, &repo).await?;
    Ok(ok(&models::Milestone::new(&milestone, &repo, &api.cx.urls)))
}

async fn edit(
    api: Api,
    Context { repo, .. }: Context<Write>,
    Path(path): Path<MilestonePath>,
    Patch(input, nulls): Patch<MilestoneInput>,
) -> Result {
    let (id, edit) = (path.find(&api, &repo).await?.id, input.into_edit(&nulls));
    let saved = api.tracker().edit_milestone(api.viewer(), &repo, id, edit);
    let saved = saved.await.map_err(|error| refusal("Milestone", error))?;
    Ok(ok(&models::Milestone::new(&saved, &repo, &api.cx.urls)))
}

async fn delete(
    api: Api,
    Context { repo, .. }: Context<Write>,
    Path(path): Path<MilestonePath>,
) -> Result {
    let id = path.find(&api, &repo).await?.id;
    api.tracker()
        .delete_milestone(api.viewer(), &repo, id)
        .await?;
    Ok(no_content())
}

async fn labels(
    api: Api,
    Context { repo, .. }: Context<Read>,
    Path(path): Path<MilestonePath>,
    paging: Paging,
) -> Result {
    let id = path.find(&api, &repo).await?.id;
    let page = api
        .tracker()
        .labels_in_milestone(api.viewer(), &repo, id, paging.slice())
        .await?;
    Ok(paging.respond(&api.label_models(&repo, &page.items), page.total))
}
