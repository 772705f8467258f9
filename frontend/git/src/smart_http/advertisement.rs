use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Query, Request, State};
use axum::response::Response;
use git_serve::{Policy, ProtocolVersion, Repository, Service, Transport, advertise};
use http::StatusCode;
use serde::Deserialize;

use crate::GitState;
use crate::smart_http::GitError;
use crate::smart_http::context::{GitRequestContext, Needs};
use crate::smart_http::links::with_links;
use crate::smart_http::resolve::{Target, resolve};
use crate::smart_http::response::answer;
use crate::smart_http::service::{for_push, version};
use crate::smart_http::with_nonces;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::auth::Proof;
use frontend_core::request::{BaseUrl, Peer, RequestId};
use git_store::{EmptyRepository, StorageRepository};

#[derive(Debug, Deserialize)]
pub(super) struct Wanted {
    service: Option<String>,
}

/// `GET info/refs`.
pub(super) async fn info_refs(
    State(state): State<Arc<GitState>>,
    Extension(id): Extension<RequestId>,
    Path((owner, name)): Path<(String, String)>,
    Query(wanted): Query<Wanted>,
    request: Request,
) -> Result<Response, GitError> {
    let headers = request.headers();
    let Some(service) = wanted.service else {
        return Err(super::dumb::refusal());
    };
    let Some(service) = Service::from_name(&service) else {
        let message = "unknown service: this server has git-upload-pack and git-receive-pack";
        return Err(GitError::new(StatusCode::FORBIDDEN, message));
    };
    let (peer, version) = (Peer::of(request.extensions()), version(headers));
    let path = (owner.as_str(), name.as_str());
    let needs = Needs::of_advertisement(service, version);
    let mut asked = GitRequestContext::read(&state, headers, peer, path, (service, needs)).await?;
    let tenant = Tenant::of(&asked.viewer, peer).named(headers);
    let target = resolve(&state, &asked.viewer, service, path, asked.found.take())?;
    let mut policy = state.git.config.policy(id.to_string());
    if service == Service::ReceivePack {
        policy = with_nonces(policy, &state, &asked.viewer, &target).await?;
    } else if let Target::Existing(row) = &target {
        let proof = Proof::of(&asked.viewer);
        let base = request.extensions().get().map(BaseUrl::as_str);
        policy = with_links(policy, &state, proof, row, version, base);
    }
    let mut claim = tenant.asks(Cost::ONE);
    if let Target::Existing(row) = &target {
        claim = claim.on(row.storage);
    }
    let repository: Box<dyn Repository> = match target {
        Target::Existing(row) if service == Service::ReceivePack => for_push(&state, asked, &row),
        Target::Existing(row) => {
            let repository = StorageRepository::new(state.git.cache.clone(), &row);
            Box::new(repository.with_prefetched_refs(asked.refs))
        }
        Target::New { .. } => Box::new(EmptyRepository::default()),
    };
    // What is announced by this, and would not be served, is refused here: only
    // now does git come back by itself.
    let announced = match service {
        Service::UploadPack => &state.fetches,
        Service::ReceivePack => &state.pushes,
    };
    announced.check_capacity(claim)?;
    let permit = state.requests.enter(tenant, Cost::ONE).await?;
    let content_type = service.advertisement_content_type();
    let said = answer(&state, "advertisement", content_type, None, move |output| {
        Box::pin(async move {
            let _permit = permit;
            said(repository, policy, service, version, output).await
        })
    });
    Ok(said.await)
}

async fn said(
    repository: Box<dyn Repository>,
    policy: Policy,
    service: Service,
    version: ProtocolVersion,
    output: git_serve::Output,
) -> Result<(), git_serve::ServeError> {
    advertise(
        &*repository,
        &policy,
        service,
        version,
        Transport::Http,
        &output,
    )
    .await
}
