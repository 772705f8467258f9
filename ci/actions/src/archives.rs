//! Serves the repository of an action to a running job.

use axum::Extension;
use axum::extract::{Path, Query};
use axum::response::{IntoResponse, Response};
use ci_protocol::action_policy::ActionPolicy;
use ci_protocol::extension::{ACTION_COMMIT_HEADER, ACTION_WARNING_HEADER};
use domain::accounts::Published;
use domain::{Repository, RepositoryKey};
use frontend_core::admission::{Cost, Tenant};
use frontend_core::error::error_chain;
use frontend_core::limits::{ARCHIVE_LEVEL, ARCHIVE_PIECES};
use frontend_core::request::{BaseUrl, NEVER, Peer, Pipe, streaming_body};
use git_services::{ArchiveOptions, Format};
use git_store::{CacheError, View, ViewError};
use http::StatusCode;
use http::request::Parts;
use serde::Deserialize;
use tokio::sync::{mpsc, oneshot};

use crate::ActionsModule;
use crate::error::{Error, Result};
use crate::sources::{Resolution, Usage};
use crate::usage::Download;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Source {
    #[serde(rename = "ref")]
    reference: String,
    /// The scheme and host of a full URL in `uses`.
    server: Option<String>,
}

/// `GET ACTION_ROUTE`.
pub(crate) async fn download(
    Extension(module): Extension<ActionsModule>,
    Path((owner, name)): Path<(String, String)>,
    Query(source): Query<Source>,
    request: Parts,
) -> Result<Response> {
    let (engine, upstream) = (&module.engine, &module.upstream);
    let job = engine.running_job(&request.headers).await?;
    let is_named = |url: &str| {
        source
            .server
            .as_ref()
            .is_none_or(|server| server.eq_ignore_ascii_case(url))
    };
    let is_here = is_named(BaseUrl::from_parts(&request).origin())
        || is_named(engine.state.base_url().origin());
    if !is_here && !is_named(&upstream.url) {
        let message = "actions come only from this server and from its upstream, the setting ci.actions_upstream";
        return Err(Error::new(StatusCode::FORBIDDEN, message));
    }
    let provider = engine.state.forge.repositories.find(&owner, &name).await?;
    let full_name = format!("{owner}/{name}").to_ascii_lowercase();
    let policy = engine.rules(&job.repository).await?.action_policy();
    check_rules(&policy, &full_name, &source.reference)?;
    let usage = Usage {
        user: &job.repository,
        name: &full_name,
        reference: &source.reference,
        provider: provider.as_ref(),
    };
    let resolution = match source.server {
        Some(_) if is_here => {
            if provider.is_some() {
                Box::pin(upstream.check_binding(usage, false)).await?;
            }
            Resolution::Local
        }
        None if !engine.config.is_upstream_owner(&owner) => {
            Box::pin(upstream.choose_source(usage)).await?
        }
        _ => Resolution::Upstream,
    };
    let provider = provider
        .as_ref()
        .filter(|_| resolution != Resolution::Upstream);
    let (key, (commit, response)) = match provider {
        Some(provider) if engine.may_use(&job.repository, provider).await? => {
            let peer = Peer::of(&request.extensions);
            let served = Box::pin(module.serve_local(provider, &source.reference, peer)).await?;
            module.record_use(&owner, &full_name, provider).await?;
            (provider.key, served)
        }
        None if is_named(&upstream.url) => {
            let served = Box::pin(module.serve_upstream(&full_name, &source, &request)).await?;
            (RepositoryKey(0), served)
        }
        _ => return Err(Error::no_repository()),
    };
    check_resolved(&policy, &full_name, provider, &source.reference, &commit)?;
    module.downloads.add(Download {
        repository: job.repository.key,
        name: format!("{full_name}@{}", source.reference),
        address: match key.0 {
            0 => format!("{}/{full_name}@{commit}", upstream.url),
            key => format!("{key}@{commit}"),
        },
        provider: key,
    });
    let warning = provider.and_then(|it| warning(&full_name, it, resolution));
    let warning = warning.map(|text| [(ACTION_WARNING_HEADER, text)]);
    Ok((headers(&commit), warning, response).into_response())
}

fn headers(commit: &str) -> [(&'static str, &str); 3] {
    [
        (ACTION_COMMIT_HEADER, commit),
        ("content-type", Format::TarGz.media_type()),
        ("cache-control", "no-store"),
    ]
}

/// Applies the rules that need no path in the repository, which a request does not name.
fn check_rules(policy: &ActionPolicy, name: &str, reference: &str) -> Result<()> {
    let uses = format!("{name}@{reference}");
    (policy.check_not_blocked(&uses))
        .and_then(|()| policy.check_pinned(&uses))
        .map_err(|cause| Error::new(StatusCode::FORBIDDEN, cause))
}

/// Refuses a tag that leads to a blocked commit, and the former name of a blocked repository.
fn check_resolved(
    policy: &ActionPolicy,
    name: &str,
    provider: Option<&Repository>,
    reference: &str,
    commit: &str,
) -> Result<()> {
    let present = provider.map_or_else(|| name.to_owned(), Repository::full_name);
    check_rules(policy, name, commit)?;
    check_rules(policy, &present, commit)?;
    check_rules(policy, &present, reference)
}

/// Returns what a job's log should say about the local repository that `name` has led to.
fn warning(name: &str, provider: &Repository, resolution: Resolution) -> Option<String> {
    let present = format!("{}/{}", provider.owner.name, provider.name);
    if resolution == Resolution::Unchecked {
        return Some(format!(
            "{name} comes from {present} on this server, not from the upstream, which may have an \
             action of the same name. A site administrator can confirm its source."
        ));
    }
    (!present.eq_ignore_ascii_case(name))
        .then(|| format!("{name} has moved to {present}; update `uses`."))
}

impl ActionsModule {
    /// Counts a download from this server, reserves its owner's name and binds its full name.
    async fn record_use(&self, owner: &str, name: &str, provider: &Repository) -> Result<()> {
        let accounts = &self.upstream.accounts;
        accounts.record_publisher(owner, Published::Actions).await?;
        self.upstream.bind(name, provider).await?;
        self.uses.add(provider.key, 1);
        Ok(())
    }

    /// Returns the commit of a reference on the upstream, and its cached archive.
    async fn serve_upstream(
        &self,
        name: &str,
        source: &Source,
        request: &Parts,
    ) -> Result<(String, Response)> {
        let archive = self.upstream.archive(name, &source.reference).await?;
        if source.server.is_none() {
            self.upstream.record_served(name).await?;
        }
        let blobs = &self.engine.state.forge.blobs;
        let response = blobs
            .serve(&archive.blob, &request.method, &request.headers)
            .await?;
        Ok((archive.commit, response.into_response()))
    }

    /// Returns the commit of a reference, and streams its archive while that is built.
    async fn serve_local(
        &self,
        repository: &Repository,
        reference: &str,
        peer: Peer,
    ) -> Result<(String, Response)> {
        let state = &self.engine.state;
        let cost = Cost::of_fetch(state.git.cache.stored_bytes(repository.storage));
        let permit = state
            .fetches
            .enter(Tenant::unidentified(peer), cost)
            .await?;
        let view = View::open(&state.git, repository).await?;
        let commit = self
            .engine
            .resolve_reference(&view, reference)
            .await?
            .ok_or_else(Error::no_reference)?;
        let objects = view.objects().await?;
        let prefix = format!("{}/", repository.name).into_bytes();
        let options = ArchiveOptions {
            prefix,
            level: ARCHIVE_LEVEL,
            context: view.format_context(),
            ..ArchiveOptions::new(Format::TarGz)
        };
        let (sender, mut chunks) = mpsc::channel(ARCHIVE_PIECES);
        let (done, outcome) = oneshot::channel();
        let build = move || {
            let result =
                git_services::archive(&objects, &commit, &options, &mut Pipe(sender), &NEVER);
            if let Err(error) = &result {
                tracing::info!(error = %error_chain(error), "the download of an action failed");
            }
            drop(done.send(result));
        };
        state.runtime.tasks.blocking("archive", Box::new(build));
        let Some(first) = chunks.recv().await else {
            return Err(match outcome.await {
                Ok(Err(error)) => ViewError::Archive(error).into(),
                _ => CacheError::ShuttingDown.into(),
            });
        };
        let body = streaming_body(
            first,
            chunks,
            async move { matches!(outcome.await, Ok(Ok(()))) },
        );
        Ok((
            commit.to_string(),
            permit
                .hold_while_streaming(&state.runtime, body)
                .into_response(),
        ))
    }
}
