use frontend_core::admission::Cost;
use git_serve::{Mode, Output, ServeError, pour, receive_pack};
use tokio::io::{AsyncReadExt, sink};

use crate::client::is_ssh_of_git;
use crate::limits::DRAINED_PACK_BYTES;
use crate::smart_http::{GitError, note, open_push_target, with_nonces};
use crate::ssh::call::Invocation;
use crate::ssh::idle_reader::IdleReader;

/// Serves a push. Once its commit has started, it completes even if the client disconnects.
pub(super) async fn push(invocation: Invocation<'_>) -> Result<Result<(), ServeError>, GitError> {
    let Invocation {
        state,
        context,
        tenant,
        target,
        version,
        id,
        input,
        output,
        client_version,
        ..
    } = invocation;
    state.wait_for_backlog(&context.viewer).await?;
    // The size is not known in advance.
    let permit = state.pushes.enter(tenant, Cost::SSH_PUSH).await?;
    let mut policy = state.git.config.policy(id);
    policy.receive.offer_all_hashes = is_ssh_of_git(&client_version);
    let base = state.config.public_url.as_deref();
    policy.receive.pull_request_url = base.and_then(|base| target.pull_request_url(base));
    let policy = with_nonces(policy, state, &context.viewer, &target).await?;
    let repository = open_push_target(state, context, target);
    let (sender, pieces) = Output::channel();
    // Git uploads LFS objects before it sends the push. They need permits of their own, so this one
    // must not block them while it is idle.
    let mut input = IdleReader::new(input);
    let is_idle = input.idle_probe();
    let serving = async {
        let result = receive_pack(
            &*repository,
            &policy,
            version,
            Mode::Stateful,
            &mut input,
            sender,
        )
        .await;
        if result.is_err() {
            // The client reads the report only after it has sent everything.
            let mut rest = (&mut input).take(DRAINED_PACK_BYTES);
            let _ = tokio::io::copy(&mut rest, &mut sink()).await;
        }
        result
    };
    // A failure to send the report does not change the result of the push.
    let (result, _poured) = tokio::join!(permit.during(serving, is_idle), pour(pieces, output));
    note(&state.metrics, "receive-pack", &result);
    Ok(result)
}
