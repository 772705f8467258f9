//! The events that only hooks in GitHub's format get.

mod alerts;
mod boards;
mod ci;
mod objects;

use domain::{AccountId, Repository, RepositoryKey, Viewer};
use github_core::{Error, Result, Urls};
use platform_jobs::{JobError, Progress, Registry};
use serde_json::Value;

use crate::WebhooksModule;
use crate::hook::Hook;
use crate::payload::{Context, Dialect, Envelope, EventType, load_account};
use crate::subscribers::has_hooks;

pub(crate) fn register(webhooks: &WebhooksModule, registry: &mut Registry) {
    registry
        .subscribe("webhooks", webhooks.clone(), |it, event| async move {
            finish(it.report_object(event).await)
        })
        .only_if(|it, event| has_hooks(it, objects::holder(&event)));
    registry.subscribe("webhooks", webhooks.clone(), |it, event| async move {
        finish(it.report_deployment(event).await)
    });
}

/// Ends a job. An object that has been deleted since its change has no event.
fn finish(result: Result<()>) -> Result<Progress, JobError> {
    match result {
        Err(error) if error != Error::not_found() => Err(error.to_string().into()),
        _ => Ok(Progress::Done),
    }
}

/// The holder of a changed object.
#[derive(Clone, Copy)]
enum Place {
    Repository(RepositoryKey),
    /// An account, or with `None` the site.
    Owner(Option<AccountId>),
}

/// Hooks that get the same payloads of one event.
struct Recipients<'a> {
    webhooks: &'a WebhooksModule,
    event: EventType,
    hooks: Vec<Hook>,
    envelope: Envelope,
    cx: github_core::Context,
    repository: Option<Repository>,
}

impl Recipients<'_> {
    fn repository(&self) -> Result<&Repository> {
        self.repository.as_ref().ok_or_else(Error::not_found)
    }

    fn default_branch(&self) -> &str {
        self.envelope
            .0
            .get("repository")
            .and_then(|it| it["default_branch"].as_str())
            .unwrap_or_default()
    }

    /// Stores the deliveries, once for each `occurrence` and action.
    async fn send(&self, occurrence: impl ToString, body: Value) -> Result<()> {
        let occurrence = format!("{} {}", occurrence.to_string(), body["action"]);
        Ok(self
            .webhooks
            .publish(
                &self.hooks,
                &self.envelope.wrap(self.event, body),
                &occurrence,
            )
            .await?)
    }
}

impl WebhooksModule {
    /// Groups those of some hooks that have chosen an event. Without any, it reads nothing.
    #[boxed::future]
    async fn recipients(
        &self,
        hooks: &[Hook],
        event: EventType,
        place: Place,
        actor: Option<AccountId>,
    ) -> Result<Vec<Recipients<'_>>> {
        let hooks = Vec::from_iter(
            hooks
                .iter()
                .filter(|it| it.dialect() == Dialect::Github && it.wants(event))
                .cloned(),
        );
        let (state, mut groups) = (&self.state, Vec::new());
        for (base, dialect, hooks) in self.by_shape(hooks) {
            let (cx, envelope, repository) = match place {
                Place::Repository(key) => {
                    let Some(repository) = state.forge.repositories.by_key(key).await? else {
                        break;
                    };
                    let context = Context::new(state, repository, actor, &base, dialect).await?;
                    (context.models(), context.envelope, Some(context.repository))
                }
                Place::Owner(id) => {
                    let envelope = Envelope::new(
                        state,
                        Some(&load_account(state, id).await?),
                        actor,
                        &base,
                        dialect,
                    )
                    .await?;
                    (
                        github_core::Context {
                            state: state.clone(),
                            viewer: Viewer::Anonymous,
                            urls: Urls::new(base),
                        },
                        envelope,
                        None,
                    )
                }
            };
            groups.push(Recipients {
                webhooks: self,
                event,
                hooks,
                envelope,
                cx,
                repository,
            });
        }
        Ok(groups)
    }
}
