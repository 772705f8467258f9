use domain::Action;
use git_serve::{Mode, Output, ServeError, pour, upload_pack};
use tokio::io::{AsyncReadExt, duplex};

use crate::smart_http::{GitError, LOOKED_BYTES, Target, note, with_links};
use crate::ssh::awaited::Awaited;
use crate::ssh::call::Served;
use crate::ssh::gate::pass;
use frontend_core::auth::Proof;
use git_store::{Authorization, StorageRepository};

/// Serves fetches and clones.
pub(super) async fn fetch(served: Served<'_>) -> Result<Result<(), ServeError>, GitError> {
    let Served {
        state,
        asked,
        tenant,
        target,
        version,
        id,
        input,
        output,
        ..
    } = served;
    let Target::Existing(row) = target else {
        return Err(GitError::not_found());
    };
    let (proof, base) = (Proof::of(&asked.viewer), state.config.public_url.as_deref());
    let authorization = Authorization {
        forge: state.forge.clone(),
        viewer: asked.viewer,
        repository: row.key,
        action: Action::Read,
        read_at: asked.at,
        confirmation: asked.confirmation,
    };
    let repository = StorageRepository::new(state.git.cache.clone(), &row)
        .with_prefetched_refs(asked.refs)
        .for_reader(authorization);
    let policy = state.git.config.policy(id);
    let policy = with_links(policy, state, proof, &row, version, base);
    tracing::debug!(repo.id = %row.storage, ?version, "fetch");
    let input = input.take(state.config.max_negotiation_bytes);
    let (sender, pieces) = Output::channel();
    let backlog = sender.backlog();
    let (passed, asking) = duplex(LOOKED_BYTES);
    let asking = Awaited::new(asking);
    let is_awaited = asking.watch();
    let passing = pass(state, tenant, &row, (input, passed), move || {
        backlog.is_full() || is_awaited()
    });
    let serving = async {
        tokio::join!(
            upload_pack(
                &repository,
                &policy,
                version,
                Mode::Stateful,
                asking,
                sender
            ),
            pour(pieces, output),
        )
    };
    let (result, poured) = tokio::select! {
        served = serving => served,
        refused = passing => return Err(refused.into()),
    };
    let result = result.and(poured.map_err(|_| ServeError::ClientGone));
    note(&state.metrics, "upload-pack", &result);
    Ok(result)
}
