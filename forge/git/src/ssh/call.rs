use std::sync::Arc;

use domain::Viewer;
use domain::audit::Actor;
use domain::read_only::Gate;
use frontend_core::admission::Tenant;
use frontend_core::content_purge::{ContentReaders, ReaderKind};
use frontend_core::request::Peer;
use frontend_ssh::{Call, Command, Operation, Status, Verb};
use futures_util::FutureExt;
use git_serve::{ProtocolVersion, ServeError, Service};
use http::StatusCode;
use platform_resources::Work;
use storage_node_api::ReadPoint;
use storage_node_api::residency::divertible;
use storage_node_api::scope::{self, ReadOnly, Scope};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tracing::Instrument;

use crate::GitState;
use crate::smart_http::{GitError, GitRequestContext, Needs, Target, resolve};
use crate::ssh::archive::archive;
use crate::ssh::fetch::fetch;
use crate::ssh::lfs;
use crate::ssh::push::push;
use crate::ssh::relay;
use crate::ssh::shell::Caller;

/// An authorized SSH command and its streams.
pub(super) struct Invocation<'a> {
    pub(super) state: &'a Arc<GitState>,
    pub(super) context: GitRequestContext,
    pub(super) tenant: Tenant,
    pub(super) target: Target,
    pub(super) version: ProtocolVersion,
    /// The site's HTTP address for this client.
    pub(super) http_url: Option<String>,
    /// The client's SSH identification string.
    pub(super) client_version: String,
    /// The request id in this command's log lines.
    pub(super) id: String,
    pub(super) input: Box<dyn AsyncRead + Send + Unpin + 'a>,
    pub(super) output: Box<dyn AsyncWrite + Send + Unpin + 'a>,
}

/// The way by which a command reached this frontend.
pub(super) enum Arrival {
    /// The client is connected here.
    Direct,
    /// Another region's frontend relays it, and names its own HTTP address. It is never relayed again.
    Relayed(Option<String>),
}

/// Runs a command, or relays it to its repository's region. A rejection is reported on the client's standard error.
pub(super) async fn serve(
    state: &Arc<GitState>,
    mut call: Call<'_, Caller>,
    arrival: Arrival,
) -> Status {
    let id = format!("{:016x}", state.runtime.random.u64());
    let is_traced = trace_context::is_enabled();
    let span = tracing::info_span!(
        "ssh",
        req.id = id,
        command = call.command.verb.name(),
        owner = call.command.owner,
        name = call.command.name,
        peer = %call.address,
        who = call.caller.name,
        means = ?call.caller.viewer.means(),
        otel.kind = is_traced.then_some("server"),
        otel.name = is_traced.then(|| call.command.verb.name()),
    );
    let actor = Actor::new(&call.caller.viewer, Some(call.address));
    let gate = Gate::new(&state.forge.db, true);
    let running = Box::pin(gate.enter(run(state, &mut call, arrival, id)));
    let running = actor.scope(Work::new(&state.scheduler).run(running));
    match ContentReaders::track(ReaderKind::Request, running)
        .instrument(span.clone())
        .await
    {
        Ok(status) => status,
        Err(rejection) => {
            let message = format!("devflow: {}\n", rejection.message_when_signed_in());
            if let Err(error) = call.complaints.write_all(message.as_bytes()).await {
                span.in_scope(|| tracing::debug!(%error, "cannot send the error to the client"));
            }
            Status::Refused
        }
    }
}

async fn run(
    state: &Arc<GitState>,
    call: &mut Call<'_, Caller>,
    arrival: Arrival,
    id: String,
) -> Result<Status, GitError> {
    let peer = Peer(call.address);
    let beginning = Box::pin(begin(state, &call.caller.viewer, peer, &call.command));
    let (begun, http_url) = match arrival {
        Arrival::Direct => (
            divertible(true, beginning).await,
            state.http_url_for_ssh_client(call.local_address),
        ),
        Arrival::Relayed(url) => (Ok(beginning.await), url),
    };
    let (context, target, scope) = match begun {
        Ok(begun) => begun?,
        Err(confined) => return Box::pin(relay::send(state, &confined, call, http_url)).await,
    };
    if let Some(notice) = target.rename_notice(&call.command.owner, &call.command.name) {
        // The command itself notices a client that has gone.
        let _ = call
            .complaints
            .write_all(format!("devflow: {notice}\n").as_bytes())
            .await;
    }
    let invocation = Invocation {
        state,
        tenant: Tenant::of(&context.viewer, peer),
        context,
        target,
        version: ProtocolVersion::from_header(&call.protocol),
        http_url,
        client_version: call.client_version.clone(),
        id,
        input: Box::new(&mut call.input),
        output: Box::new(&mut call.output),
    };
    Ok(
        match scope::enter(scope, Box::pin(dispatch(invocation, &call.command))).await? {
            Ok(()) => Status::Success,
            // The service has already reported the error to the client.
            Err(ServeError::Refused(_) | ServeError::Receive(_)) => Status::Refused,
            Err(_) => Status::Failed,
        },
    )
}

async fn dispatch(
    invocation: Invocation<'_>,
    command: &Command,
) -> Result<Result<(), ServeError>, GitError> {
    match command.verb {
        Verb::UploadPack => Box::pin(fetch(invocation)).await,
        Verb::ReceivePack => push(invocation).await,
        Verb::LfsAuthenticate => lfs::authenticate(invocation, operation(command)).await,
        Verb::LfsTransfer => lfs::transfer(invocation, operation(command)).await,
        Verb::UploadArchive => archive(invocation).await,
    }
}

/// Authorizes a command, and returns the read scope in which it continues if it only reads.
async fn begin(
    state: &GitState,
    viewer: &Viewer,
    peer: Peer,
    command: &Command,
) -> Result<(GitRequestContext, Target, Option<Arc<Scope>>), GitError> {
    let service = service(command);
    let is_scoped = service == Service::UploadPack
        && matches!(command.verb, Verb::UploadPack | Verb::LfsAuthenticate);
    let attempt = || authorize(state, viewer, peer, service, command).boxed();
    let result = match is_scoped {
        true => state.reads.run(&attempt, &Result::is_err).await,
        false if state.reads.is_offline() => Err(ReadOnly),
        false => Ok((attempt().await, None)),
    };
    let (authorized, scope) = result
        .map_err(|error| GitError::new(StatusCode::SERVICE_UNAVAILABLE, error.to_string()))?;
    authorized.map(|(context, target)| (context, target, scope))
}

/// Returns the git service whose permission a command needs.
fn service(command: &Command) -> Service {
    match command.verb {
        Verb::UploadPack | Verb::UploadArchive => Service::UploadPack,
        Verb::ReceivePack => Service::ReceivePack,
        Verb::LfsAuthenticate | Verb::LfsTransfer => match operation(command) {
            Operation::Download => Service::UploadPack,
            Operation::Upload => Service::ReceivePack,
        },
    }
}

/// Returns the requested LFS operation. The default is read-only.
fn operation(command: &Command) -> Operation {
    command.operation.unwrap_or(Operation::Download)
}

/// Authorizes a command against the current permissions, which may have changed since the
/// connection was authenticated.
async fn authorize(
    state: &GitState,
    viewer: &Viewer,
    peer: Peer,
    service: Service,
    command: &Command,
) -> Result<(GitRequestContext, Target), GitError> {
    let path = (command.owner.as_str(), command.name.as_str());
    let current = async {
        let current = state.forge.present(viewer, ReadPoint::Linearizable).await?;
        Ok(state.forge.allow_lists.locate(current, peer.0).await?)
    };
    let mut context =
        GitRequestContext::with(state, current, viewer.into(), path, Needs::Refs).await?;
    if context.viewer == Viewer::Anonymous {
        if let Viewer::DeployKey(key) = viewer
            && let Some(pause) = state.forge.automations.pause(key.id.0).await?
        {
            return Err(GitError::new(
                StatusCode::FORBIDDEN,
                pause.refusal("deploy key"),
            ));
        }
        return Err(GitError::new(
            StatusCode::FORBIDDEN,
            "the key or certificate that you signed in with is no longer valid",
        ));
    }
    let target = resolve(state, &context.viewer, service, path, context.found.take()).await?;
    if matches!(command.verb, Verb::LfsAuthenticate | Verb::LfsTransfer) {
        target.require_lfs()?;
    }
    Ok((context, target))
}
