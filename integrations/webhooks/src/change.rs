//! Creating, editing, copying and deleting hooks.

use async_trait::async_trait;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use domain::audit::Actor;
use domain::automations::{Kind, NewAutomation};
use domain::secrets::Secrets;
use domain::{DbError, Repository, Slice};
use frontend_core::request::BaseUrl;
use frontend_core::setup::{RepositorySetup, SettingsKind};
use http::HeaderValue;
use percent_encoding::percent_decode_str;
use platform_db::ShortId;
use platform_db::{Batch, Guard, Statement, sql};
use platform_jobs::Job;
use platform_outbound::Url;
use runtime::Timestamp;

use crate::WebhooksModule;
use crate::cleanup::delete_hook;
use crate::delivery::Deliver;
use crate::error::HookError;
use crate::filter::{compile_branch_filter, parse_events};
use crate::hook::{AUTHORIZATION, ContentType, Format, Hook, HookId, SECRET, Scope};
use crate::limits::{DISCORD_NAME_CHARS, HOOKS_PER_SCOPE, LONG_FIELD_BYTES, SHORT_FIELD_BYTES};

/// The fields to set. `None` keeps the current or default value, and empty text removes a secret.
#[derive(Default)]
pub(crate) struct HookEdit {
    pub(crate) name: Option<String>,
    pub(crate) url: Option<String>,
    pub(crate) content_type: Option<String>,
    pub(crate) secret: Option<String>,
    pub(crate) authorization: Option<String>,
    pub(crate) events: Option<Vec<String>>,
    pub(crate) branch_filter: Option<String>,
    pub(crate) channel: Option<String>,
    pub(crate) username: Option<String>,
    pub(crate) icon_url: Option<String>,
    pub(crate) color: Option<String>,
    pub(crate) is_fork_swapped: Option<bool>,
    pub(crate) has_push_quota: Option<bool>,
    pub(crate) is_active: Option<bool>,
}

fn check_line(field: &'static str, text: &str, limit: usize) -> Result<(), HookError> {
    if text.len() > limit || text.contains(char::is_control) {
        let problem = format!("must be one line of at most {limit} bytes");
        return Err(HookError::invalid(field, problem));
    }
    Ok(())
}

/// Refuses settings with which a chat service would refuse every message.
fn check_service(hook: &Hook) -> Result<(), HookError> {
    let name = hook.username.to_lowercase();
    let is_web = |url: Url| matches!(url.scheme(), "http" | "https");
    let names_chat = |url: Url| {
        url.path().to_ascii_lowercase().ends_with("/sendmessage")
            && (url.query_pairs()).any(|(name, value)| name == "chat_id" && !value.is_empty())
    };
    let (field, problem) = match hook.format {
        Format::Telegram if !Url::parse(&hook.url).is_ok_and(names_chat) => (
            "url",
            "must have the form https://api.telegram.org/botTOKEN/sendMessage?chat_id=ID",
        ),
        Format::Discord if name.chars().count() > DISCORD_NAME_CHARS => {
            ("username", "is too long for Discord")
        }
        Format::Discord if name.contains("discord") || name.contains("clyde") => (
            "username",
            "cannot contain “discord” or “clyde”, which Discord reserves",
        ),
        Format::Discord
            if !hook.icon_url.is_empty() && !Url::parse(&hook.icon_url).is_ok_and(is_web) =>
        {
            ("icon_url", "must be an http or https address")
        }
        _ => return Ok(()),
    };
    Err(HookError::invalid(field, problem))
}

impl HookEdit {
    /// Applies all but the URL and the secrets.
    fn apply(&self, hook: &mut Hook) -> Result<(), HookError> {
        let (format, filter) = (hook.format, &mut hook.branch_filter);
        for (field, new, value, is_general) in [
            ("name", &self.name, &mut hook.name, true),
            ("branch_filter", &self.branch_filter, filter, true),
            ("channel", &self.channel, &mut hook.channel, false),
            ("username", &self.username, &mut hook.username, false),
            ("icon_url", &self.icon_url, &mut hook.icon_url, false),
            ("color", &self.color, &mut hook.color, false),
        ] {
            let Some(new) = new.as_deref().map(str::trim) else {
                continue;
            };
            check_line(field, new, SHORT_FIELD_BYTES)?;
            if is_general || format.chat_fields().contains(&field) {
                new.clone_into(value);
            } else if !format.is_chat() && !new.is_empty() {
                return Err(HookError::invalid(field, "is only for chat webhooks"));
            }
        }
        check_service(hook)?;
        let is_swapped = self.is_fork_swapped.unwrap_or(hook.is_fork_swapped);
        hook.is_fork_swapped = is_swapped && format.is_gitea();
        compile_branch_filter(&hook.branch_filter)?;
        if let Some(events) = &self.events {
            hook.events = parse_events(events, hook.dialect())?;
        }
        if let Some(content_type) = &self.content_type {
            hook.content_type = match content_type.trim().to_ascii_lowercase().as_str() {
                "json" | "application/json" => ContentType::Json,
                "form" | "application/x-www-form-urlencoded" => ContentType::Form,
                _ => return Err(HookError::invalid("content_type", "must be json or form")),
            };
        }
        hook.has_push_quota = self.has_push_quota.unwrap_or(hook.has_push_quota);
        hook.is_active = self.is_active.unwrap_or(hook.is_active);
        Ok(())
    }

    /// Applies the URL. Credentials in it become the `Authorization` header, which is kept secret.
    fn apply_url(&mut self, hook: &mut Hook) -> Result<(), HookError> {
        let text = self.url.as_deref().unwrap_or(&hook.url).trim();
        check_line("url", text, LONG_FIELD_BYTES)?;
        let url = Url::parse(text).ok();
        let url = url.filter(|url| matches!(url.scheme(), "http" | "https"));
        let problem = "must be an address such as https://ci.example.org/hook";
        let mut url = url.ok_or_else(|| HookError::invalid("url", problem))?;
        if !url.username().is_empty() || url.password().is_some() {
            if self.authorization.as_ref().is_some_and(|it| !it.is_empty()) {
                let problem = "cannot have credentials as well as an Authorization header";
                return Err(HookError::invalid("url", problem));
            }
            let pair = format!("{}:{}", url.username(), url.password().unwrap_or_default());
            let pair = Vec::from_iter(percent_decode_str(&pair));
            self.authorization = Some(format!("Basic {}", STANDARD.encode(pair)));
            // These fail only for a URL without a host.
            let _ = (url.set_username(""), url.set_password(None));
        }
        let previous = hook.origin().to_owned();
        hook.url = url.into();
        // Otherwise any editor of the hook could have the header sent to a server of their own.
        if hook.has_authorization && hook.origin() != previous && self.authorization.is_none() {
            let problem = "must be entered again or removed when the URL's host changes";
            return Err(HookError::invalid("authorization_header", problem));
        }
        Ok(())
    }
}

impl WebhooksModule {
    /// Creates a hook. Unless `edit` says otherwise, it is inactive and gets pushes as JSON.
    pub(crate) async fn create(
        &self,
        scope: &Scope,
        base: &BaseUrl,
        format: &str,
        edit: HookEdit,
    ) -> Result<Hook, HookError> {
        let formats = Format::ALL.map(|(format, _)| format);
        let is_named = |it: &Format| it.as_str().eq_ignore_ascii_case(format.trim());
        let found = formats.into_iter().find(is_named);
        let names = formats.map(Format::as_str).join(", ");
        let problem = format!("is {format:?}, but this server supports {names}");
        let (kind, holder_id) = scope.key();
        let mut hook = Hook {
            id: HookId(self.db.new_short_id(ShortId::Hook, "webhooks").await?),
            scope: kind,
            holder_id,
            format: found.ok_or_else(|| HookError::invalid("type", problem))?,
            name: String::new(),
            url: String::new(),
            content_type: ContentType::Json,
            events: "push".to_owned(),
            branch_filter: String::new(),
            channel: String::new(),
            username: String::new(),
            icon_url: String::new(),
            color: String::new(),
            is_fork_swapped: false,
            has_push_quota: true,
            is_active: false,
            pause: None,
            installation_id: None,
            accepted: Default::default(),
            requested: Default::default(),
            has_secret: false,
            has_authorization: false,
            base_url: base.as_str().to_owned(),
            last_state: None,
            busy_until: Timestamp(0),
            created: self.db.now(),
            updated: self.db.now(),
        };
        self.save(scope, &mut hook, edit, true).await?;
        Ok(hook)
    }

    /// Changes a hook.
    pub(crate) async fn edit(
        &self,
        scope: &Scope,
        base: &BaseUrl,
        mut hook: Hook,
        edit: HookEdit,
    ) -> Result<Hook, HookError> {
        base.as_str().clone_into(&mut hook.base_url);
        self.save(scope, &mut hook, edit, false).await?;
        hook.pause = self.state.forge.automations.pause(hook.id.0).await?;
        Ok(hook)
    }

    async fn save(
        &self,
        scope: &Scope,
        hook: &mut Hook,
        mut edit: HookEdit,
        is_new: bool,
    ) -> Result<(), HookError> {
        if hook.scope == crate::hook::ScopeKind::App && hook.format != Format::Github {
            return Err(HookError::invalid("type", "must be GitHub for an app"));
        }
        let previous_url = hook.url.clone();
        edit.apply_url(hook)?;
        edit.apply(hook)?;
        let secrets = self.set_secrets(hook, &edit).await?;
        let (previous, now) = (hook.updated, self.db.now());
        // The time serves as the revision, so that two edits cannot mix a URL and a secret.
        hook.updated = Timestamp(now.millis().max(previous.millis() + 1));
        let mut batch = Batch::new();
        if is_new {
            let last = "SELECT id FROM webhooks WHERE holder_id = $1 AND scope = $2 \
                        ORDER BY created, id LIMIT 1 OFFSET $3";
            let last = sql!(last, hook.holder_id, hook.scope, HOOKS_PER_SCOPE - 1);
            batch.extend([last.guarded(Guard::Rows(0)), insert(hook, previous)]);
        }
        batch.push(update(hook, previous).guarded(Guard::Rows(1)));
        batch.extend(secrets);
        if is_new || hook.url != previous_url {
            batch.push(self.state.forge.automations.record(NewAutomation {
                id: hook.id.0,
                kind: Kind::Webhook,
                place: scope.place(),
                name: hook.origin(),
                by: Actor::current().account,
            }));
        }
        let action = match is_new {
            true => "webhook.create",
            false => "webhook.edit",
        };
        let event = scope.audit(action, hook).detail("events", &hook.events);
        batch.push(event.detail("active", hook.is_active).statement(&self.db));
        match self.db.execute(batch).await {
            Ok(_) => Ok(()),
            Err(error) if error.failed_guard().is_none() => Err(error.into()),
            Err(_) if is_new => Err(HookError::TooMany),
            Err(_) => Err(HookError::Changed),
        }
    }

    /// Returns the statements that store or remove the secrets of an edit.
    async fn set_secrets(
        &self,
        hook: &mut Hook,
        edit: &HookEdit,
    ) -> Result<Vec<Statement>, HookError> {
        const HEADER: &str = "authorization_header";
        let header = edit.authorization.as_deref().map(str::trim);
        if header.is_some_and(|it| !it.is_ascii() || HeaderValue::from_str(it).is_err()) {
            return Err(HookError::invalid(HEADER, "must be one line of ASCII"));
        }
        let mut statements = Vec::new();
        for (field, kind, new, is_set) in [
            (
                "secret",
                SECRET,
                edit.secret.as_deref(),
                &mut hook.has_secret,
            ),
            (HEADER, AUTHORIZATION, header, &mut hook.has_authorization),
        ] {
            let Some(new) = new else { continue };
            check_line(field, new, LONG_FIELD_BYTES)?;
            *is_set = !new.is_empty();
            statements.push(match *is_set {
                true => self.state.forge.secrets.store(kind, hook.id.0, new).await?,
                false => Secrets::delete(kind, hook.id.0),
            });
        }
        Ok(statements)
    }

    /// Deletes a hook. Its job then deletes the deliveries.
    pub(crate) async fn delete(&self, scope: &Scope, hook: &Hook) -> Result<(), DbError> {
        let mut batch = delete_hook(hook.id);
        batch.push(scope.audit("webhook.delete", hook).statement(&self.db));
        Deliver { hook: hook.id }.enqueue(&self.db, &mut batch)?;
        self.db.execute(batch).await.map(drop)
    }

    /// Copies a template's hooks to a new repository. Their URLs and secrets are confidential, so
    /// the caller must check that the user administers the template. A hook whose secrets cannot be
    /// decrypted is copied without them, and inactive. The copy of a paused hook is inactive too.
    #[boxed::future]
    pub async fn copy_from_template(
        &self,
        template: &Repository,
        repository: &Repository,
    ) -> Result<(), DbError> {
        let [from, to] = [template, repository].map(|it| Scope::Repository(Box::new(it.clone())));
        let all = Slice {
            limit: HOOKS_PER_SCOPE,
            offset: 0,
        };
        for original in self.list(&from, all).await?.items {
            let secrets = match self.secrets_of(&original).await {
                Err(HookError::Db(error)) => return Err(error),
                secrets => secrets.ok(),
            };
            let mut copy = Hook {
                id: HookId(self.db.new_short_id(ShortId::Hook, "webhooks").await?),
                holder_id: repository.key.0,
                is_active: original.is_active && secrets.is_some() && original.pause.is_none(),
                has_secret: false,
                has_authorization: false,
                created: self.db.now(),
                ..original
            };
            let secrets = secrets.unwrap_or_default();
            let edit = HookEdit {
                secret: secrets.secret,
                authorization: secrets.authorization,
                ..HookEdit::default()
            };
            self.save(&to, &mut copy, edit, true)
                .await
                .map_err(|error| match error {
                    HookError::Db(error) => error,
                    error => DbError::Encode(format!("copy a webhook: {error}")),
                })?;
        }
        Ok(())
    }
}

/// Returns the statement that inserts the row which [`update`] then fills.
fn insert(hook: &Hook, updated: Timestamp) -> Statement {
    sql!(
        "INSERT INTO webhooks (id, scope, holder_id, format, name, url, content_type, events, \
         branch_filter, channel, username, icon_url, color, is_active, has_secret, \
         has_authorization, base_url, busy_until, created, updated) \
         VALUES ($1, $2, $3, $4, '', '', '', '', '', '', '', '', '', 0, 0, 0, '', 0, $5, $6)",
        hook.id,
        hook.scope,
        hook.holder_id,
        hook.format,
        hook.created,
        updated,
    )
}

fn update(hook: &Hook, previous: Timestamp) -> Statement {
    sql!(
        "UPDATE webhooks SET name = $3, url = $4, content_type = $5, events = $6, \
         branch_filter = $7, channel = $8, username = $9, icon_url = $10, color = $11, \
         is_active = $12, has_secret = $13, has_authorization = $14, base_url = $15, updated = $16, \
         is_fork_swapped = $17, has_push_quota = $18 WHERE id = $1 AND updated = $2",
        hook.id,
        previous,
        hook.name,
        hook.url,
        hook.content_type,
        hook.events,
        hook.branch_filter,
        hook.channel,
        hook.username,
        hook.icon_url,
        hook.color,
        hook.is_active,
        hook.has_secret,
        hook.has_authorization,
        hook.base_url,
        hook.updated,
        hook.is_fork_swapped,
        hook.has_push_quota,
    )
}

#[async_trait]
impl RepositorySetup for WebhooksModule {
    fn kind(&self) -> SettingsKind {
        SettingsKind::Webhooks
    }

    async fn copy(&self, template: &Repository, repository: &Repository) -> Result<(), DbError> {
        self.copy_from_template(template, repository).await
    }
}
