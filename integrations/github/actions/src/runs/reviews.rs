//! The reviews of a run's deployments.

use ci_engine::EnvironmentId;
use github_ci_models::{Deployment, Users};
use github_core::models::SimpleUser;
use github_core::{Body, Error, Result, Time, ok};
use serde::{Deserialize, Serialize};

use crate::request::{ReadActions, ReviewDeployments};
use crate::reviewers::{EnvironmentSummary, Reviewer, Reviewers};

#[derive(Serialize)]
struct PendingDeployment {
    environment: EnvironmentSummary,
    wait_timer: u32,
    wait_timer_started_at: Option<Time>,
    current_user_can_approve: bool,
    reviewers: Vec<Reviewer>,
}

#[derive(PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Decision {
    Approved,
    Rejected,
}

#[derive(Deserialize)]
pub(super) struct NewReview {
    environment_ids: Vec<i64>,
    state: Decision,
    #[serde(default)]
    comment: String,
}

#[derive(Serialize)]
struct Approval {
    environments: Vec<EnvironmentSummary>,
    state: Decision,
    user: SimpleUser,
    comment: String,
}

pub(super) async fn pending(ReadActions(request): ReadActions) -> Result {
    let (cx, repo, run) = (&request.cx, &request.repo, request.run().await?);
    let pending = request.control().pending(&run).await?;
    let environments = Vec::from_iter(pending.iter().map(|it| it.environment.clone()));
    let reviewers = Reviewers::load(cx, repo, &environments).await?;
    let models = pending.iter().map(|it| {
        let users = Vec::from_iter(it.users.iter().map(|user| user.id));
        let teams = Vec::from_iter(it.teams.iter().map(|(id, _)| *id));
        let wait_timer = it.environment.rules.wait_minutes;
        let started = it.jobs.iter().map(|job| Time::from(job.since)).min();
        PendingDeployment {
            environment: EnvironmentSummary::new(&cx.urls, repo, &it.environment),
            wait_timer,
            wait_timer_started_at: started.filter(|_| wait_timer > 0),
            current_user_can_approve: it.may_review,
            reviewers: reviewers.select(&users, &teams),
        }
    });
    Ok(ok(&Vec::from_iter(models)))
}

pub(super) async fn review(
    ReviewDeployments(request): ReviewDeployments,
    Body(body): Body<NewReview>,
) -> Result {
    let (run, is_approved) = (request.run().await?, body.state == Decision::Approved);
    let ids = Vec::from_iter(body.environment_ids.into_iter().map(EnvironmentId));
    let reviewed = match request
        .control()
        .review(&run, &ids, is_approved, &body.comment)
        .await
    {
        Err(ci_engine::Error::Conflict(message)) => return Err(Error::unprocessable(message)),
        result => result?,
    };
    let rows = reviewed
        .iter()
        .flat_map(|it| &it.jobs)
        .filter(|job| job.is_deployment())
        .map(|job| ci_deployments::Deployment::of_job(&run, job))
        .collect();
    Ok(ok(
        &Deployment::load(&request.cx, &request.repo, rows).await?
    ))
}

pub(super) async fn history(ReadActions(request): ReadActions) -> Result {
    let (cx, repo, run) = (&request.cx, &request.repo, request.run().await?);
    let reviews = request.control().reviews(&run).await?;
    let ids = Vec::from_iter(reviews.iter().map(|(review, _)| review.reviewer));
    let users = Users::load(cx, ids).await?;
    let models = reviews.into_iter().map(|(review, environment)| Approval {
        environments: Vec::from_iter(
            environment.map(|it| EnvironmentSummary::new(&cx.urls, repo, &it)),
        ),
        state: if review.is_approved {
            Decision::Approved
        } else {
            Decision::Rejected
        },
        user: users.get(Some(review.reviewer)),
        comment: review.comment,
    });
    Ok(ok(&Vec::from_iter(models)))
}
