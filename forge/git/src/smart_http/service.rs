use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Request, State};
use axum::response::Response;
use domain::audit::Actor;
use domain::{Action, Repository};
use frontend_core::admission::{AdmissionError, Cost, FetchKind, Permit, Tenant};
use frontend_core::auth::Proof;
use frontend_core::reads::offline_notice;
use frontend_core::request::{BaseUrl, BodyError, Peer, RequestId, drain_body};
use git_serve::{Mode, ProtocolVersion, Service, receive_pack, upload_pack};
use git_store::{Authorization, EmptyRepository, StorageRepository};
use http::request::Parts;
use http::{HeaderMap, StatusCode, header};

use crate::GitState;
use crate::smart_http::GitError;
use crate::smart_http::content_length::{announced_length, check_push_size};
use crate::smart_http::context::{GitRequestContext, Needs};
use crate::smart_http::input::decode_body;
use crate::smart_http::pack_uris::with_pack_uris;
use crate::smart_http::peek::{drain, peek};
use crate::smart_http::push_to_create::{CreateRequest, PushToCreate};
use crate::smart_http::resolve::{Target, resolve};
use crate::smart_http::response::run_service;
use crate::smart_http::signing::with_nonces;

/// Returns the protocol version from the `Git-Protocol` header.
pub(super) fn version(headers: &HeaderMap) -> ProtocolVersion {
    let value = headers
        .get("git-protocol")
        .and_then(|value| value.to_str().ok());
    value.map(ProtocolVersion::from_header).unwrap_or_default()
}

/// Handles `POST git-upload-pack`: fetches and clones.
pub(super) async fn fetch(
    State(state): State<Arc<GitState>>,
    Extension(id): Extension<RequestId>,
    Path((owner, name)): Path<(String, String)>,
    request: Request,
) -> Result<Response, GitError> {
    let service = Service::UploadPack;
    let (parts, body) = request.into_parts();
    let checked = authorize_fetch(&state, &parts, (&owner, &name)).await;
    let (repository, row, tenant, proof) = match checked {
        Ok(checked) => checked,
        Err(error) => {
            drain_body(&parts.headers, body, &state.runtime).await;
            return Err(error);
        }
    };
    let (input, fault) = decode_body(&state, service, &parts.headers, body)?;
    let (kind, input) = peek(input)
        .await
        .map_err(|_| fault.get().unwrap_or(BodyError::Broken))?;
    let repository = match kind {
        FetchKind::Refs => repository,
        _ => repository.with_newest_refs(),
    };
    let permit = match admit_fetch(&state, tenant, kind, &row).await {
        Ok(permit) => permit,
        Err(error) => {
            drain(input).await;
            return Err(error.into());
        }
    };
    let mut policy = state.fetch_policy(&row, id.to_string());
    policy.upload.notice = offline_notice().or_else(|| row.rename_notice(&owner, &name));
    let version = version(&parts.headers);
    let base = BaseUrl::from_parts(&parts);
    let policy = with_pack_uris(policy, &state, proof, &row, version, Some(base.as_str()));
    tracing::debug!(?repository, ?version, ?kind, "fetch");
    let content_type = service.result_content_type();
    let response = run_service(
        &state,
        "upload-pack",
        content_type,
        Some(fault),
        move |output| {
            Box::pin(async move {
                let backlog = output.backlog();
                let serving = upload_pack(
                    &repository,
                    &policy,
                    version,
                    Mode::Stateless,
                    input,
                    output,
                );
                permit.during(serving, move || backlog.is_full()).await
            })
        },
    );
    Ok(response.await)
}

/// Handles `POST git-receive-pack`: pushes.
pub(super) async fn push(
    State(state): State<Arc<GitState>>,
    Extension(id): Extension<RequestId>,
    Path((owner, name)): Path<(String, String)>,
    request: Request,
) -> Result<Response, GitError> {
    let service = Service::ReceivePack;
    let (parts, body) = request.into_parts();
    let (context, target, permit) = match admit_push(&state, &parts, (&owner, &name)).await {
        Ok(checked) => checked,
        Err(error) => {
            drain_body(&parts.headers, body, &state.runtime).await;
            return Err(error);
        }
    };
    let (input, fault) = decode_body(&state, service, &parts.headers, body)?;
    let body_state = fault.clone();
    let mut policy = state.git.config.policy(id.to_string());
    policy.receive.notice = target.rename_notice(&owner, &name);
    policy.receive.pull_request_url = target.pull_request_url(BaseUrl::from_parts(&parts).as_str());
    let policy = with_nonces(policy, &state, &context.viewer, &target).await?;
    let version = version(&parts.headers);
    let content_type = service.result_content_type();
    let task_state = Arc::clone(&state);
    let actor = Actor::new(&context.viewer, Some(Peer::of(&parts.extensions).0));
    let response = run_service(
        &state,
        "receive-pack",
        content_type,
        Some(fault),
        move |output| {
            Box::pin(async move {
                let repository = open_push_target(&task_state, context, target);
                let serving = receive_pack(
                    &*repository,
                    &policy,
                    version,
                    Mode::Stateless,
                    input,
                    output,
                );
                let serving = permit.during(serving, move || body_state.is_awaited());
                actor.scope(serving).await
            })
        },
    );
    Ok(response.await)
}

/// Authorizes a fetch before its body is read.
async fn authorize_fetch(
    state: &GitState,
    parts: &Parts,
    path: (&str, &str),
) -> Result<(StorageRepository, Box<Repository>, Tenant, Proof), GitError> {
    let (peer, service) = (Peer::of(&parts.extensions), Service::UploadPack);
    let operation = (service, Needs::Refs);
    let context = GitRequestContext::read(state, &parts.headers, peer, path, operation).await?;
    check_content_type(&parts.headers, service)?;
    match resolve(state, &context.viewer, service, path, context.found).await? {
        Target::Existing(row) => {
            let tenant = Tenant::of(&context.viewer, peer)
                .fetching()
                .named(&parts.headers);
            let repository = StorageRepository::new(state.git.cache.clone(), &row).with_audit(
                &state.forge.audit,
                &row,
                &context.viewer,
                Some(peer.0),
            );
            let proof = Proof::of(&context.viewer);
            Ok((
                repository.with_prefetched_refs(context.refs),
                row,
                tenant,
                proof,
            ))
        }
        Target::Delegated(_) | Target::New { .. } => Err(GitError::not_found()),
    }
}

/// Waits for a permit for a fetch. One that only lists refs counts as an ordinary small request.
pub(crate) async fn admit_fetch(
    state: &GitState,
    tenant: Tenant,
    kind: FetchKind,
    row: &Repository,
) -> Result<Permit, AdmissionError> {
    state.metrics.fetch(kind);
    let cost = Cost::of(kind, state.git.cache.stored_bytes(row.storage));
    match kind {
        FetchKind::Refs => state.requests.enter(tenant, cost).await,
        _ => state.fetches.admit(tenant.asks(cost).on(row.storage)).await,
    }
}

/// Authorizes a push before its body is read, and waits for a permit.
async fn admit_push(
    state: &GitState,
    parts: &Parts,
    path: (&str, &str),
) -> Result<(GitRequestContext, Target, Permit), GitError> {
    let (peer, service) = (Peer::of(&parts.extensions), Service::ReceivePack);
    let mut context =
        match GitRequestContext::try_stale_push(state, &parts.headers, peer, path).await {
            Some(context) => context,
            None => {
                let operation = (service, Needs::Refs);
                GitRequestContext::read(state, &parts.headers, peer, path, operation).await?
            }
        };
    check_content_type(&parts.headers, service)?;
    let target = resolve(state, &context.viewer, service, path, context.found.take()).await?;
    let announced = announced_length(&parts.headers);
    check_push_size(state, announced)?;
    let tenant = Tenant::of(&context.viewer, peer).named(&parts.headers);
    let mut claim = tenant.asks(Cost::of_push(announced));
    if let Target::Existing(row) | Target::Delegated(row) = &target {
        claim = claim.on(row.storage);
    }
    state.wait_for_backlog(&context.viewer).await?;
    let permit = state.pushes.admit(claim).await?;
    Ok((context, target, permit))
}

/// Opens the target of a push under the request's authorization.
pub(crate) fn open_push_target(
    state: &Arc<GitState>,
    context: GitRequestContext,
    target: Target,
) -> Box<dyn git_serve::Repository> {
    match target {
        Target::Existing(row) => open_existing_for_push(state, context, &row),
        Target::Delegated(row) => open_for_delegated_push(state, context, &row),
        Target::New { owner, name } => Box::new(PushToCreate {
            request: CreateRequest {
                state: Arc::clone(state),
                viewer: context.viewer,
                read_at: context.read_at,
                owner,
                name,
            },
            placeholder: EmptyRepository::default(),
        }),
    }
}

/// Opens an existing repository for a push under the request's authorization.
pub(super) fn open_existing_for_push(
    state: &GitState,
    context: GitRequestContext,
    row: &Repository,
) -> Box<dyn git_serve::Repository> {
    tracing::debug!(repo.id = %row.storage, "push");
    let authorization = Authorization {
        forge: state.forge.clone(),
        viewer: context.viewer,
        repository: row.key,
        unit: row.git_unit(),
        action: Action::Write,
        read_at: context.read_at,
        confirmation: context.confirmation,
    };
    let repository = state.git.open_for_push(row, authorization);
    Box::new(repository.with_prefetched_refs(context.refs))
}

/// Opens a repository for a push by one of its readers.
pub(super) fn open_for_delegated_push(
    state: &GitState,
    context: GitRequestContext,
    row: &Repository,
) -> Box<dyn git_serve::Repository> {
    tracing::debug!(repo.id = %row.storage, "delegated push");
    let authorization = Authorization {
        forge: state.forge.clone(),
        viewer: context.viewer,
        repository: row.key,
        unit: row.git_unit(),
        action: Action::Read,
        read_at: context.read_at,
        confirmation: None,
    };
    let repository = state.git.open_for_delegated_push(row, authorization);
    Box::new(repository.with_prefetched_refs(context.refs))
}

fn check_content_type(headers: &HeaderMap, service: Service) -> Result<(), GitError> {
    let expected = service.request_content_type();
    let found = headers
        .get(header::CONTENT_TYPE)
        .and_then(|value| value.to_str().ok());
    if found.is_some_and(|found| found.eq_ignore_ascii_case(expected)) {
        return Ok(());
    }
    let message = format!("send this request with Content-Type {expected}");
    Err(GitError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, message))
}
