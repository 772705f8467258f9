use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Request, State};
use axum::response::Response;
use domain::{Action, Repository as Row};
use git_serve::{Mode, ProtocolVersion, Repository, Service, receive_pack, upload_pack};
use http::request::Parts;
use http::{HeaderMap, StatusCode, header};

use crate::GitState;
use crate::smart_http::GitError;
use crate::smart_http::announced;
use crate::smart_http::context::{GitRequestContext, Needs};
use crate::smart_http::input::input;
use crate::smart_http::links::with_links;
use crate::smart_http::peek::{look, pass_over};
use crate::smart_http::push_to_create::PushToCreate;
use crate::smart_http::resolve::{Target, resolve};
use crate::smart_http::response::answer;
use crate::smart_http::signing::with_nonces;
use frontend_core::admission::{AdmissionError, Cost, FetchKind, Permit, Tenant};
use frontend_core::auth::Proof;
use frontend_core::request::{BaseUrl, BodyError, Peer, RequestId, drain_body};
use git_store::{Authorization, EmptyRepository, StorageRepository};

/// The protocol version that a request asks for.
pub(super) fn version(headers: &HeaderMap) -> ProtocolVersion {
    let value = headers
        .get("git-protocol")
        .and_then(|value| value.to_str().ok());
    value.map(ProtocolVersion::from_header).unwrap_or_default()
}

/// `POST git-upload-pack`: fetches and clones.
pub(super) async fn fetch(
    State(state): State<Arc<GitState>>,
    Extension(id): Extension<RequestId>,
    Path((owner, name)): Path<(String, String)>,
    request: Request,
) -> Result<Response, GitError> {
    let service = Service::UploadPack;
    let (parts, body) = request.into_parts();
    let entered = enter_fetch(&state, &parts, (&owner, &name)).await;
    let (repository, row, tenant, proof) = match entered {
        Ok(entered) => entered,
        Err(error) => {
            drain_body(&parts.headers, body, &state.runtime).await;
            return Err(error);
        }
    };
    let (input, fault) = input(&state, service, &parts.headers, body)?;
    let (asks, input) = look(input)
        .await
        .map_err(|_| fault.get().unwrap_or(BodyError::Broken))?;
    let repository = match asks {
        FetchKind::Refs => repository,
        _ => repository.with_newest_refs(),
    };
    let permit = match admit_fetch(&state, tenant, asks, &row).await {
        Ok(permit) => permit,
        Err(refused) => {
            pass_over(input).await;
            return Err(refused.into());
        }
    };
    let policy = state.git.config.policy(id.to_string());
    let version = version(&parts.headers);
    let base = BaseUrl::from_parts(&parts);
    let policy = with_links(policy, &state, proof, &row, version, Some(base.as_str()));
    tracing::debug!(?repository, ?version, ?asks, "fetch");
    let content_type = service.result_content_type();
    let answered = answer(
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
    Ok(answered.await)
}

/// `POST git-receive-pack`: pushes.
pub(super) async fn push(
    State(state): State<Arc<GitState>>,
    Extension(id): Extension<RequestId>,
    Path((owner, name)): Path<(String, String)>,
    request: Request,
) -> Result<Response, GitError> {
    let service = Service::ReceivePack;
    let (parts, body) = request.into_parts();
    let (asked, target, permit) = match enter_push(&state, &parts, (&owner, &name)).await {
        Ok(entered) => entered,
        Err(error) => {
            drain_body(&parts.headers, body, &state.runtime).await;
            return Err(error);
        }
    };
    let (input, fault) = input(&state, service, &parts.headers, body)?;
    let awaited = fault.clone();
    let policy = state.git.config.policy(id.to_string());
    let policy = with_nonces(policy, &state, &asked.viewer, &target).await?;
    let version = version(&parts.headers);
    let content_type = service.result_content_type();
    let served = Arc::clone(&state);
    let answered = answer(
        &state,
        "receive-pack",
        content_type,
        Some(fault),
        move |output| {
            Box::pin(async move {
                let repository = to_push_to(&served, asked, target);
                let serving = receive_pack(
                    &*repository,
                    &policy,
                    version,
                    Mode::Stateless,
                    input,
                    output,
                );
                permit.during(serving, move || awaited.is_awaited()).await
            })
        },
    );
    Ok(answered.await)
}

/// Checks a fetch before its body is looked at.
async fn enter_fetch(
    state: &GitState,
    parts: &Parts,
    path: (&str, &str),
) -> Result<(StorageRepository, Box<Row>, Tenant, Proof), GitError> {
    let (peer, service) = (Peer::of(&parts.extensions), Service::UploadPack);
    let wanted = (service, Needs::Refs);
    let asked = GitRequestContext::read(state, &parts.headers, peer, path, wanted).await?;
    check_content_type(&parts.headers, service)?;
    match resolve(state, &asked.viewer, service, path, asked.found)? {
        Target::Existing(row) => {
            let tenant = Tenant::of(&asked.viewer, peer).named(&parts.headers);
            let repository = StorageRepository::new(state.git.cache.clone(), &row);
            let proof = Proof::of(&asked.viewer);
            Ok((
                repository.with_prefetched_refs(asked.refs),
                row,
                tenant,
                proof,
            ))
        }
        Target::New { .. } => Err(GitError::not_found()),
    }
}

/// Waits for the turn of a fetch that asks for so much. One that only asks for
/// refs is no more than any small request.
pub(crate) async fn admit_fetch(
    state: &GitState,
    tenant: Tenant,
    asks: FetchKind,
    row: &Row,
) -> Result<Permit, AdmissionError> {
    let cost = Cost::of(asks, state.git.cache.stored_bytes(row.storage));
    match asks {
        FetchKind::Refs => state.requests.enter(tenant, cost).await,
        _ => state.fetches.admit(tenant.asks(cost).on(row.storage)).await,
    }
}

/// Checks a push before its body is looked at, and waits for its turn.
async fn enter_push(
    state: &GitState,
    parts: &Parts,
    path: (&str, &str),
) -> Result<(GitRequestContext, Target, Permit), GitError> {
    let (peer, service) = (Peer::of(&parts.extensions), Service::ReceivePack);
    let mut asked = match GitRequestContext::nearby(state, &parts.headers, path).await {
        Some(asked) => asked,
        None => {
            let wanted = (service, Needs::Refs);
            GitRequestContext::read(state, &parts.headers, peer, path, wanted).await?
        }
    };
    check_content_type(&parts.headers, service)?;
    let target = resolve(state, &asked.viewer, service, path, asked.found.take())?;
    let announced = announced::length(&parts.headers);
    announced::check(state, announced)?;
    let tenant = Tenant::of(&asked.viewer, peer).named(&parts.headers);
    let mut claim = tenant.asks(Cost::of_push(announced));
    if let Target::Existing(row) = &target {
        claim = claim.on(row.storage);
    }
    let permit = state.pushes.admit(claim).await?;
    Ok((asked, target, permit))
}

/// What a push is about, by the right of who asked.
pub(crate) fn to_push_to<'a>(
    state: &'a GitState,
    asked: GitRequestContext,
    target: Target,
) -> Box<dyn Repository + 'a> {
    match target {
        Target::Existing(row) => for_push(state, asked, &row),
        Target::New { owner, name } => Box::new(PushToCreate {
            state,
            viewer: asked.viewer,
            asked_at: asked.at,
            owner,
            name,
            absent: EmptyRepository::default(),
        }),
    }
}

/// A repository to push to by the right of who asked.
pub(super) fn for_push(
    state: &GitState,
    asked: GitRequestContext,
    row: &Row,
) -> Box<dyn Repository> {
    tracing::debug!(repo.id = %row.storage, "push");
    let authorization = Authorization {
        forge: state.forge.clone(),
        viewer: asked.viewer,
        repository: row.key,
        action: Action::Write,
        read_at: asked.at,
        confirmation: asked.confirmation,
    };
    let repository = state.git.open_for_push(row, authorization);
    Box::new(repository.with_prefetched_refs(asked.refs))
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
