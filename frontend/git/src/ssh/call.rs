use std::net::IpAddr;
use std::sync::Arc;

use domain::Viewer;
use domain::audit::Actor;
use frontend_core::admission::Tenant;
use frontend_core::request::Peer;
use frontend_ssh::{Call, Command, Operation, Status, Verb};
use futures_util::FutureExt;
use git_serve::{ProtocolVersion, ServeError, Service};
use http::StatusCode;
use platform_resources::Work;
use storage_node_api::ReadPoint;
use storage_node_api::scope::{self, ReadOnly, Scope};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tracing::Instrument;

use crate::GitState;
use crate::smart_http::{GitError, GitRequestContext, Needs, Target, resolve};
use crate::ssh::archive::archive;
use crate::ssh::fetch::fetch;
use crate::ssh::lfs;
use crate::ssh::push::push;
use crate::ssh::shell::Caller;

/// An authorized SSH command and its streams.
pub(super) struct Invocation<'a> {
    pub(super) state: &'a Arc<GitState>,
    pub(super) context: GitRequestContext,
    pub(super) tenant: Tenant,
    pub(super) target: Target,
    pub(super) version: ProtocolVersion,
    /// The server's address at which the connection arrived.
    pub(super) local_address: IpAddr,
    /// The client's SSH identification string.
    pub(super) client_version: String,
    /// The request id in this command's log lines.
    pub(super) id: String,
    pub(super) input: Box<dyn AsyncRead + Send + Unpin + 'a>,
    pub(super) output: Box<dyn AsyncWrite + Send + Unpin + 'a>,
}

/// Runs a command. A rejection is reported on the client's standard error.
pub(super) async fn serve(state: &Arc<GitState>, call: Call<'_, Caller>) -> Status {
    let Call {
        caller,
        address,
        local_address,
        client_version,
        command,
        protocol,
        input,
        output,
        complaints: mut stderr,
    } = call;
    let id = format!("{:016x}", state.runtime.random.u64());
    let is_traced = trace_context::is_enabled();
    let span = tracing::info_span!(
        "ssh",
        req.id = id,
        command = command.verb.name(),
        owner = command.owner,
        name = command.name,
        peer = %address,
        who = caller.name,
        means = ?caller.viewer.means(),
        otel.kind = is_traced.then_some("server"),
        otel.name = is_traced.then(|| command.verb.name()),
    );
    let running = async {
        let (context, target, scope) = begin(state, &caller.viewer, &command).await?;
        if let Some(notice) = target.rename_notice(&command.owner, &command.name) {
            // The command itself notices a client that has gone.
            let _ = stderr
                .write_all(format!("devflow: {notice}\n").as_bytes())
                .await;
        }
        let invocation = Invocation {
            state,
            tenant: Tenant::of(&context.viewer, Peer(address)),
            context,
            target,
            version: ProtocolVersion::from_header(&protocol),
            local_address,
            client_version,
            id,
            input,
            output,
        };
        scope::enter(scope, Box::pin(dispatch(invocation, &command))).await
    };
    let actor = Actor::new(&caller.viewer, Some(address));
    let running = actor.scope(Work::new(&state.scheduler).run(Box::pin(running)));
    match running.instrument(span.clone()).await {
        Ok(Ok(())) => Status::Success,
        // The service has already reported the error to the client.
        Ok(Err(ServeError::Refused(_) | ServeError::Receive(_))) => Status::Refused,
        Ok(Err(_)) => Status::Failed,
        Err(rejection) => {
            let message = format!("devflow: {}\n", rejection.message_when_signed_in());
            if let Err(error) = stderr.write_all(message.as_bytes()).await {
                span.in_scope(|| tracing::debug!(%error, "cannot send the error to the client"));
            }
            Status::Refused
        }
    }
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
    command: &Command,
) -> Result<(GitRequestContext, Target, Option<Arc<Scope>>), GitError> {
    let service = service(command);
    let is_scoped = service == Service::UploadPack
        && matches!(command.verb, Verb::UploadPack | Verb::LfsAuthenticate);
    let attempt = || authorize(state, viewer, service, command).boxed();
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
    service: Service,
    command: &Command,
) -> Result<(GitRequestContext, Target), GitError> {
    let path = (command.owner.as_str(), command.name.as_str());
    let current = async { Ok(state.forge.present(viewer, ReadPoint::Linearizable).await?) };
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
