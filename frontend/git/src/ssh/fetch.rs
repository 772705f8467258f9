use domain::Action;
use frontend_core::auth::Proof;
use git_serve::{Mode, Output, ServeError, pour, upload_pack};
use git_store::{Authorization, StorageRepository};
use tokio::io::{AsyncReadExt, duplex};

use crate::smart_http::{GitError, PEEK_BYTES, Target, note, with_pack_uris};
use crate::ssh::call::Served;
use crate::ssh::gate::forward;
use crate::ssh::idle_reader::IdleReader;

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
        read_at: asked.read_at,
        confirmation: asked.confirmation,
    };
    let repository = StorageRepository::new(state.git.cache.clone(), &row)
        .with_prefetched_refs(asked.refs)
        .with_read_rechecks(authorization);
    let policy = state.git.config.policy(id);
    let policy = with_pack_uris(policy, state, proof, &row, version, base);
    tracing::debug!(repo.id = %row.storage, ?version, "fetch");
    let input = input.take(state.config.max_negotiation_bytes);
    let (sender, pieces) = Output::channel();
    let backlog = sender.backlog();
    let (to_service, service_input) = duplex(PEEK_BYTES);
    let service_input = IdleReader::new(service_input);
    let is_idle = service_input.idle_probe();
    let forwarding = forward(state, tenant, &row, (input, to_service), move || {
        backlog.is_full() || is_idle()
    });
    let serving = async {
        tokio::join!(
            upload_pack(
                &repository,
                &policy,
                version,
                Mode::Stateful,
                service_input,
                sender
            ),
            pour(pieces, output),
        )
    };
    let (result, poured) = tokio::select! {
        served = serving => served,
        error = forwarding => return Err(error.into()),
    };
    let result = result.and(poured.map_err(|_| ServeError::ClientGone));
    note(&state.metrics, "upload-pack", &result);
    Ok(result)
}
