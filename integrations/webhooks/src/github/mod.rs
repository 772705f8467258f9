//! The use cases on hooks in the terms of GitHub's REST API.

mod model;

use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::{Page, Slice};
use frontend_core::AppState;
use frontend_core::permission::path_parameters;
use github_core::{Error, Result};
use http::request::Parts;
use platform_outbound::Url;
use serde::Deserialize;

use crate::api::HookDelivery;
use crate::change::HookEdit;
use crate::context::Context;
use crate::error::HookError;
use crate::hook::{ContentType, Format, Hook, ScopeKind};
use crate::limits::HOOKS_PER_SCOPE;
use crate::payload::EventType;
use model::Outcome;
pub use model::{Config, ConfigInput, DeliveryQuery, GithubDelivery, GithubHook, HookInput};

/// Extracts the hooks of the repository or organisation in the path, for someone who administers it.
/// Its methods act on the path's `hook_id` and `delivery_id`. The route needs the module as an extension.
pub struct Hooks(Context);

#[derive(Deserialize)]
struct Holder {
    org: Option<String>,
    repo: Option<String>,
}

impl FromRequestParts<Arc<AppState>> for Hooks {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self> {
        let Holder { org, repo } = path_parameters(parts).await?;
        let is_global = parts.uri.path().starts_with("/admin/");
        if org.is_none() && repo.is_none() && !is_global {
            let app = github_core::SignedApp::from_request_parts(parts, state)
                .await?
                .0;
            return Ok(Self(Box::pin(Context::of_app(parts, app)).await?));
        }
        parts.extensions.insert(match org {
            _ if is_global => ScopeKind::Instance,
            Some(_) => ScopeKind::Organization,
            None => ScopeKind::Repository,
        });
        Ok(Self(
            Box::pin(Context::from_request_parts(parts, state)).await?,
        ))
    }
}

fn refusal(error: HookError) -> Error {
    match &error {
        HookError::Invalid { field, .. } => Error::invalid("Hook", field, error.to_string()),
        _ => error.into(),
    }
}

impl Hooks {
    async fn models(&self, hooks: &[Hook]) -> Result<Vec<GithubHook>> {
        let attempts = self.0.webhooks.last_attempts(hooks).await?;
        let last = |hook: &Hook| attempts.iter().find(|it| it.hook_id == hook.id);
        Ok(hooks
            .iter()
            .map(|hook| GithubHook::new(&self.0, hook, last(hook)))
            .collect())
    }

    async fn model(&self, hook: Hook) -> Result<GithubHook> {
        self.models(&[hook])
            .await?
            .pop()
            .ok_or_else(Error::not_found)
    }

    /// Lists the hooks of all formats.
    #[boxed::future]
    pub async fn list(&self, slice: Slice) -> Result<Page<GithubHook>> {
        let Page { items, total } = self.0.webhooks.list(&self.0.scope, slice).await?;
        let items = self.models(&items).await?;
        Ok(Page { items, total })
    }

    /// Creates a hook in GitHub's format and with its defaults.
    #[boxed::future]
    pub async fn create(&self, input: HookInput) -> Result<GithubHook> {
        let mut edit = input.into_edit(match self.0.scope {
            crate::hook::Scope::Instance => &["user", "organization"],
            _ => &["push"],
        });
        edit.is_active.get_or_insert(true);
        edit.content_type
            .get_or_insert_with(|| ContentType::Form.as_str().to_owned());
        self.refuse_duplicate(&edit).await?;
        let hook = self.0.create(Format::Github.as_str(), edit).await;
        Ok(GithubHook::new(&self.0, &hook.map_err(refusal)?, None))
    }

    /// Tools create their hook at every start, and take this error to mean that it is there.
    async fn refuse_duplicate(&self, edit: &HookEdit) -> Result<()> {
        let all = Slice {
            limit: HOOKS_PER_SCOPE,
            offset: 0,
        };
        let hooks = self.0.webhooks.list(&self.0.scope, all).await?.items;
        let url = edit.url.as_deref().and_then(|url| Url::parse(url).ok());
        let is_chosen = |event: &str| edit.events.iter().flatten().any(|it| it == event);
        let is_same = |hook: &&Hook| {
            hook.format == Format::Github
                && url.as_ref().is_some_and(|url| url.as_str() == hook.url)
                && hook.choices().any(is_chosen)
        };
        match hooks.iter().find(is_same) {
            Some(hook) => Err(Error::custom(
                "Hook",
                format!("Hook already exists on this {}", hook.scope.as_str()),
            )),
            None => Ok(()),
        }
    }

    /// Loads the hook.
    #[boxed::future]
    pub async fn get(&self) -> Result<GithubHook> {
        self.model(self.0.hook().await?).await
    }

    /// Changes the hook. It keeps its format.
    #[boxed::future]
    pub async fn edit(&self, input: HookInput) -> Result<GithubHook> {
        let context = &self.0;
        let hook = match (context.hook().await, &context.scope) {
            // On GitHub, an app's hook always exists.
            (Err(HookError::NotFound), crate::hook::Scope::App(_)) => {
                let edit = HookEdit {
                    is_active: Some(true),
                    ..input.into_edit(&[crate::filter::EVERYTHING])
                };
                return self
                    .model(
                        context
                            .create(Format::Github.as_str(), edit)
                            .await
                            .map_err(refusal)?,
                    )
                    .await;
            }
            (hook, _) => hook?,
        };
        let edit = input.into_edit(&hook.event_names());
        let hook = context
            .webhooks
            .edit(&context.scope, &context.base, hook, edit)
            .await;
        self.model(hook.map_err(refusal)?).await
    }

    /// Deletes the hook.
    #[boxed::future]
    pub async fn delete(&self) -> Result<()> {
        let hook = self.0.hook().await?;
        Ok(self.0.webhooks.delete(&self.0.scope, &hook).await?)
    }

    /// Sends the hook a `ping`.
    #[boxed::future]
    pub async fn ping(&self) -> Result<()> {
        Ok(self.0.ping(&self.0.hook().await?).await?)
    }

    /// Sends the hook a `push` of the default branch, if it has chosen pushes.
    #[boxed::future]
    pub async fn test(&self) -> Result<()> {
        let hook = self.0.hook().await?;
        if hook.wants(EventType::Push) {
            self.0.test(&hook, None).await?;
        }
        Ok(())
    }

    /// Lists the hook's deliveries, the newest first, and returns the cursor of the next page.
    #[boxed::future]
    pub async fn deliveries(
        &self,
        query: DeliveryQuery,
        limit: u32,
    ) -> Result<(Vec<GithubDelivery>, Option<String>)> {
        let hook = self.0.hook().await?;
        let start = query.cursor.as_deref().map(parse_cursor).transpose()?;
        let statuses = match query.status {
            None => 0..1000,
            Some(Outcome::Success) => 200..400,
            Some(Outcome::Failure) => 400..600,
        };
        let rows = self
            .0
            .webhooks
            .deliveries_from(&hook, statuses, start, limit + 1)
            .await?;
        let next = rows
            .get(limit as usize)
            .map(|it| format!("{}_{}", it.created.millis(), it.id));
        let page = rows.iter().take(limit as usize);
        let page = page.map(|it| GithubDelivery::new(HookDelivery::summary(&hook, it)));
        Ok((page.collect(), next))
    }

    /// Loads the delivery with its request and response.
    #[boxed::future]
    pub async fn delivery(&self) -> Result<GithubDelivery> {
        let (hook, id) = (self.0.hook().await?, self.0.delivery_id()?);
        let delivery = self.0.webhooks.delivery(&hook, id).await?;
        Ok(GithubDelivery::new(HookDelivery::whole(&hook, &delivery)))
    }

    /// Sends the delivery's payload again.
    #[boxed::future]
    pub async fn redeliver(&self) -> Result<()> {
        let (hook, id) = (self.0.hook().await?, self.0.delivery_id()?);
        self.0.webhooks.replay(&hook, id).await.map_err(refusal)
    }
}

fn parse_cursor(text: &str) -> Result<(i64, i64)> {
    let parts = text.split_once('_');
    let position = parts.and_then(|(time, id)| time.parse().ok().zip(id.parse().ok()));
    position.ok_or_else(|| {
        Error::invalid(
            "HookDelivery",
            "cursor",
            "take the cursor from a Link header",
        )
    })
}
