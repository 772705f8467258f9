use git_serve::{Mode, Output, ServeError, pour, receive_pack};
use tokio::io::{AsyncReadExt, sink};

use crate::limits::DRAINED_PACK_BYTES;
use crate::smart_http::{GitError, note, to_push_to, with_nonces};
use crate::ssh::awaited::Awaited;
use crate::ssh::call::Served;
use frontend_core::admission::Cost;

/// Serves a push. Once it is being stored it runs to its end, even if the
/// client leaves.
pub(super) async fn push(served: Served<'_>) -> Result<Result<(), ServeError>, GitError> {
    let Served {
        state,
        asked,
        tenant,
        target,
        version,
        id,
        input,
        output,
    } = served;
    // How long it will be is not known before it comes.
    let permit = state.pushes.enter(tenant, Cost::SSH_PUSH).await?;
    let policy = state.git.config.policy(id);
    let policy = with_nonces(policy, state, &asked.viewer, &target).await?;
    let repository = to_push_to(state, asked, target);
    let (sender, pieces) = Output::channel();
    // Before it pushes, git sends large files, which take turns of their own.
    let mut input = Awaited::new(input);
    let awaited = input.watch();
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
            // The client reads the report when it has sent all.
            let mut rest = (&mut input).take(DRAINED_PACK_BYTES);
            let _gone = tokio::io::copy(&mut rest, &mut sink()).await;
        }
        result
    };
    // A client that left does not hear of what became of its push.
    let (result, _poured) = tokio::join!(permit.during(serving, awaited), pour(pieces, output));
    note(&state.metrics, "receive-pack", &result);
    Ok(result)
}
