use domain::Action;
use domain::audit::Actor;
use frontend_core::auth::Proof;
use frontend_core::reads::offline_notice;
use git_serve::{Mode, Output, ServeError, pour, upload_pack};
use git_store::{Authorization, StorageRepository};
use tokio::io::{AsyncReadExt, duplex};

use crate::smart_http::{GitError, PEEK_BYTES, Target, note, with_pack_uris};
use crate::ssh::call::Invocation;
use crate::ssh::gate::forward;
use crate::ssh::idle_reader::IdleReader;

/// Serves fetches and clones.
pub(super) async fn fetch(invocation: Invocation<'_>) -> Result<Result<(), ServeError>, GitError> {
    let Invocation {
        state,
        context,
        tenant,
        target,
        version,
        id,
        input,
        output,
        ..
    } = invocation;
    let Target::Existing(row) = target else {
        return Err(GitError::not_found());
    };
    let (proof, base) = (
        Proof::of(&context.viewer),
        state.config.public_url.as_deref(),
    );
    let authorization = Authorization {
        forge: state.forge.clone(),
        viewer: context.viewer,
        repository: row.key,
        unit: row.git_unit(),
        action: Action::Read,
        read_at: context.read_at,
        confirmation: context.confirmation,
    };
    let address = Actor::current().address;
    let repository = StorageRepository::new(state.git.cache.clone(), &row)
        .with_audit(&state.forge.audit, &row, &authorization.viewer, address)
        .with_prefetched_refs(context.refs)
        .with_read_rechecks(authorization);
    let mut policy = state.fetch_policy(&row, id);
    policy.upload.notice = offline_notice();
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
        results = serving => results,
        error = forwarding => return Err(error.into()),
    };
    let result = result.and(poured.map_err(|_| ServeError::ClientGone));
    note(&state.metrics, "upload-pack", &result);
    Ok(result)
}
