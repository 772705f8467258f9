//! The extractor through which routes and pages reach the hooks of a scope.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::permissions::{Reason, authorize_unlimited};
use domain::tokens::{Category, Level, TokenPermission};
use domain::{AccountId, Viewer};
use frontend_core::AppState;
use frontend_core::api::lookup::{permitted, signed_in};
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::permission::{Administer, Org, Owners, Repo, Webhooks, path_parameters};
use frontend_core::request::BaseUrl;
use github_core::{AppOwner, OwnedApp};
use http::Method;
use http::request::Parts;
use serde::Deserialize;
use serde_json::json;

use crate::WebhooksModule;
use crate::change::HookEdit;
use crate::delivery::{Cause, DeliveryId};
use crate::error::HookError;
use crate::github::GithubHook;
use crate::hook::{Hook, HookId, Scope, ScopeKind};
use crate::payload::{self, Dialect};

/// A request by someone who administers the scope that the route's [`ScopeKind`] extension names.
pub(crate) struct Context {
    pub(crate) webhooks: WebhooksModule,
    pub(crate) scope: Scope,
    pub(crate) base: BaseUrl,
    actor: Option<AccountId>,
    ids: Ids,
}

/// The path parameters below `hooks`.
#[derive(Deserialize)]
struct Ids {
    #[serde(alias = "hook_id")]
    id: Option<String>,
    delivery_id: Option<String>,
}

impl FromRequestParts<Arc<AppState>> for Context {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let viewer = parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous);
        let kind = parts.extensions.get::<ScopeKind>().copied();
        let scope = match kind.ok_or_else(ApiError::not_found)? {
            ScopeKind::Repository => {
                let repo = Repo::<Administer, Webhooks>::from_request_parts(parts, state).await?;
                Scope::Repository(Box::new(repo.into_inner()))
            }
            ScopeKind::Organization => {
                parts
                    .extensions
                    .insert(TokenPermission::OrganizationWebhooks);
                let org = Org::<Owners>::from_request_parts(parts, state).await?;
                Scope::Organization(Box::new(org.into_inner()))
            }
            ScopeKind::User => {
                ApiError::require(authorize_unlimited(&viewer))?;
                let level = match parts.method.is_safe() {
                    true => Level::Read,
                    false => Level::Write,
                };
                Scope::User(Box::new(signed_in(&viewer, level, Category::User)?.clone()))
            }
            ScopeKind::App => {
                Scope::App(Box::new(OwnedApp::from_request_parts(parts, state).await?))
            }
            ScopeKind::Instance => {
                SiteAdmin::from_request_parts(parts, state).await?;
                Scope::Instance
            }
        };
        // A hook also reports on repositories that are private, or that become so.
        if viewer.signed_in().is_some_and(|it| it.scopes.public_only()) {
            return Err(ApiError::forbidden(Reason::PublicOnly));
        }
        let ids: Ids = path_parameters(parts).await?;
        // The scopes for an account's settings alone must not reveal its repositories or packages.
        let is_change = matches!(parts.method, Method::POST | Method::PATCH);
        if kind != Some(ScopeKind::Repository) && (is_change || ids.delivery_id.is_some()) {
            signed_in(&viewer, Level::Read, Category::Repository)?;
            for permission in [TokenPermission::Issues, TokenPermission::Packages] {
                permitted(&viewer, Level::Read, permission)?;
            }
        }
        let webhooks = parts.extensions.get::<WebhooksModule>().cloned();
        Ok(Self {
            webhooks: webhooks.ok_or_else(ApiError::not_found)?,
            scope,
            base: BaseUrl::from_parts(parts),
            actor: viewer.account(),
            ids,
        })
    }
}

fn parse_id(text: Option<&str>) -> Result<i64, HookError> {
    let id = text.and_then(|text| text.parse().ok());
    id.ok_or(HookError::NotFound)
}

impl Context {
    /// Returns the context of an app that has signed the request. Its hook is the app's first.
    pub(crate) async fn of_app(
        parts: &mut Parts,
        app: domain::apps::App,
    ) -> Result<Self, ApiError> {
        let webhooks = parts
            .extensions
            .get::<WebhooksModule>()
            .cloned()
            .ok_or_else(ApiError::not_found)?;
        let owner = webhooks
            .state
            .forge
            .apps()
            .owners(&[app.owner_id])
            .await?
            .pop()
            .ok_or_else(ApiError::not_found)?;
        let id = webhooks
            .app_hooks(app.id)
            .await?
            .first()
            .map(ToString::to_string);
        let ids = Ids {
            id,
            ..path_parameters(parts).await?
        };
        Ok(Self {
            webhooks,
            scope: Scope::App(Box::new(OwnedApp(AppOwner(owner.into()), app))),
            base: BaseUrl::from_parts(parts),
            actor: None,
            ids,
        })
    }

    /// Creates a hook. As on GitHub, an active one in its format gets a `ping`.
    pub(crate) async fn create(&self, format: &str, edit: HookEdit) -> Result<Hook, HookError> {
        let hook = self
            .webhooks
            .create(&self.scope, &self.base, format, edit)
            .await?;
        if hook.is_active
            && hook.dialect() == Dialect::Github
            && let Err(error) = self.ping(&hook).await
        {
            tracing::warn!(hook.id = hook.id.0, %error, "cannot ping a new webhook");
        }
        Ok(hook)
    }

    /// Loads the hook that the path names.
    pub(crate) async fn hook(&self) -> Result<Hook, HookError> {
        let id = HookId(parse_id(self.ids.id.as_deref())?);
        self.webhooks.get(&self.scope, id).await
    }

    /// Returns the id of the delivery that the path names.
    pub(crate) fn delivery_id(&self) -> Result<DeliveryId, HookError> {
        parse_id(self.ids.delivery_id.as_deref()).map(DeliveryId)
    }

    /// Queues a `ping`, whatever events the hook has chosen.
    pub(crate) async fn ping(&self, hook: &Hook) -> Result<(), HookError> {
        let state = &self.webhooks.state;
        let (repository, owner) = match &self.scope {
            Scope::Repository(repository) => (Some(&**repository), Some(&repository.owner)),
            Scope::Organization(namespace) => (None, Some(&namespace.owner)),
            Scope::User(_) | Scope::App(_) | Scope::Instance => (None, None),
        };
        let envelope = match repository {
            Some(it) => {
                payload::Context::new(state, it.clone(), self.actor, &self.base, hook.dialect())
                    .await?
                    .envelope
            }
            None => {
                payload::Envelope::new(state, owner, self.actor, &self.base, hook.dialect()).await?
            }
        };
        let mut ping = match hook.dialect() {
            Dialect::Gitea => json!({ "hook": crate::api::HookModel::new(hook) }),
            // Some receivers recognise a ping by `zen`.
            Dialect::Github => {
                json!({ "hook": GithubHook::new(self, hook, None), "zen": "The webhook works." })
            }
        };
        ping["hook_id"] = json!(hook.id);
        self.send(hook, &envelope.wrap(payload::EventType::Ping, ping))
            .await
    }

    /// Queues a `push` of the commit at a ref, by default the default branch.
    pub(crate) async fn test(&self, hook: &Hook, name: Option<&str>) -> Result<(), HookError> {
        let Scope::Repository(repository) = &self.scope else {
            return Err(HookError::NotFound);
        };
        let (state, repository) = (&self.webhooks.state, (**repository).clone());
        let context =
            payload::Context::new(state, repository, self.actor, &self.base, hook.dialect())
                .await?;
        self.send(hook, &context.sample_push(name).await?).await
    }

    async fn send(&self, hook: &Hook, payload: &payload::Payload) -> Result<(), HookError> {
        let occurrence = self.webhooks.db.new_id().to_string();
        let queued = self
            .webhooks
            .enqueue(hook, payload, &occurrence, Cause::Test);
        Ok(queued.await?)
    }
}
