use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Query, Request, State};
use axum::response::Response;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::auth::Proof;
use frontend_core::request::{BaseUrl, Peer, RequestId};
use git_serve::{Policy, ProtocolVersion, Repository, Service, Transport, advertise};
use git_store::{EmptyRepository, StorageRepository};
use http::StatusCode;
use serde::Deserialize;

use crate::GitState;
use crate::client::is_user_agent_of_git;
use crate::smart_http::GitError;
use crate::smart_http::context::{GitRequestContext, Needs};
use crate::smart_http::pack_uris::with_pack_uris;
use crate::smart_http::resolve::{Target, resolve};
use crate::smart_http::response::run_service;
use crate::smart_http::service::{open_existing_for_push, open_for_delegated_push, version};
use crate::smart_http::with_nonces;

#[derive(Debug, Deserialize)]
pub(super) struct InfoRefsQuery {
    service: Option<String>,
}

/// Handles `GET info/refs`.
pub(super) async fn info_refs(
    State(state): State<Arc<GitState>>,
    Extension(id): Extension<RequestId>,
    Path((owner, name)): Path<(String, String)>,
    Query(query): Query<InfoRefsQuery>,
    request: Request,
) -> Result<Response, GitError> {
    let headers = request.headers();
    let Some(service) = query.service else {
        return Err(super::dumb::unsupported());
    };
    let Some(service) = Service::from_name(&service) else {
        let message = "unknown service: this server has git-upload-pack and git-receive-pack";
        return Err(GitError::new(StatusCode::FORBIDDEN, message));
    };
    let (peer, version) = (Peer::of(request.extensions()), version(headers));
    let path = (owner.as_str(), name.as_str());
    let needs = Needs::for_advertisement(service, version);
    let mut context =
        GitRequestContext::read(&state, headers, peer, path, (service, needs)).await?;
    let tenant = Tenant::of(&context.viewer, peer).fetching().named(headers);
    let target = resolve(&state, &context.viewer, service, path, context.found.take()).await?;
    let mut policy = state.git.config.policy(id.to_string());
    if service == Service::ReceivePack {
        state.wait_for_backlog(&context.viewer).await?;
        policy = with_nonces(policy, &state, &context.viewer, &target).await?;
        let agent = headers.get(http::header::USER_AGENT);
        let agent = agent.and_then(|agent| agent.to_str().ok());
        policy.receive.offer_all_hashes = agent.is_some_and(is_user_agent_of_git);
    } else if let Target::Existing(existing) = &target {
        let proof = Proof::of(&context.viewer);
        let base = request.extensions().get().map(BaseUrl::as_str);
        policy = with_pack_uris(policy, &state, proof, existing, version, base);
    }
    let mut claim = tenant.asks(Cost::ONE);
    if let Target::Existing(existing) | Target::Delegated(existing) = &target {
        claim = claim.on(existing.storage);
    }
    let repository: Box<dyn Repository> = match target {
        Target::Existing(existing) if service == Service::ReceivePack => {
            open_existing_for_push(&state, context, &existing)
        }
        Target::Existing(existing) => {
            let repository = StorageRepository::new(state.git.cache.clone(), &existing);
            Box::new(repository.with_prefetched_refs(context.refs))
        }
        Target::Delegated(existing) => open_for_delegated_push(&state, context, &existing),
        Target::New { .. } => Box::new(EmptyRepository::default()),
    };
    // If the request that follows would be rejected for overload, reject it now: the advertisement
    // is the only request that git retries by itself.
    let admission = match service {
        Service::UploadPack => &state.fetches,
        Service::ReceivePack => &state.pushes,
    };
    admission.check_capacity(claim)?;
    let permit = state.requests.enter(tenant, Cost::ONE).await?;
    let content_type = service.advertisement_content_type();
    let response = run_service(&state, "advertisement", content_type, None, move |output| {
        Box::pin(async move {
            let _permit = permit;
            write_advertisement(repository, policy, service, version, output).await
        })
    });
    Ok(response.await)
}

async fn write_advertisement(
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
