//! Git LFS over SSH: credentials for HTTP, and the transfer over the SSH connection itself
//! (git-lfs, `docs/proposals/ssh_adapter.md`, version 1).

mod locks;
mod objects;
mod request;
mod session;

use frontend_ssh::Operation;
use git_serve::{Packets, ServeError};
use http::StatusCode;
use serde_json::json;
use tokio::io::AsyncWriteExt;

use crate::lfs::Grant;
use crate::limits::LFS_GRANT_LIFE;
use crate::smart_http::{GitError, Target, note};
use crate::ssh::call::Invocation;
use session::Session;

/// `git-lfs-authenticate`: returns the LFS URL and credentials for it.
pub(super) async fn authenticate(
    invocation: Invocation<'_>,
    operation: Operation,
) -> Result<Result<(), ServeError>, GitError> {
    let Invocation {
        state,
        context,
        target,
        mut output,
        http_url,
        ..
    } = invocation;
    let repository = target.made(state, &context.viewer).await?;
    let grant = Grant::new(&context.viewer, repository.key, operation);
    let unable = || GitError::new(StatusCode::FORBIDDEN, "sign in with a key to use LFS");
    let authorization = grant.ok_or_else(unable)?.header(state).await?;
    let mut response = json!({
        "header": { "Authorization": authorization },
        "expires_in": LFS_GRANT_LIFE.as_secs(),
    });
    // Without `href`, the client uses HTTPS on port 443 of the SSH host.
    if let Some(url) = http_url {
        let (owner, name) = (&repository.owner.name, &repository.name);
        response["href"] = format!("{url}/{owner}/{name}.git/info/lfs").into();
    }
    let written = output.write_all(format!("{response}\n").as_bytes()).await;
    Ok(written.map_err(|_| ServeError::ClientGone))
}

/// `git-lfs-transfer`: serves objects and locks over the connection.
pub(super) async fn transfer(
    invocation: Invocation<'_>,
    operation: Operation,
) -> Result<Result<(), ServeError>, GitError> {
    let Invocation {
        state,
        context,
        tenant,
        target,
        input,
        output,
        ..
    } = invocation;
    let repository = target.preview(state).await?;
    let session = Session {
        state,
        to_create: matches!(target, Target::New { .. }).then_some(target),
        viewer: context.viewer,
        tenant,
        repository,
        operation,
        packets: Packets::new(input),
        output,
    };
    let result = session.run().await;
    note(&state.metrics, "lfs-transfer", &result);
    Ok(result)
}
