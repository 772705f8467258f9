//! Hooks, their scopes, and finding them.

use domain::audit::Event;
use domain::automations::{Kind, Origin, Pause, Place, Source, pause_of};
use domain::{DbError, Namespace, Page, Repository, Slice, User};
use frontend_core::request::{BaseUrl, Scheme};
use http::{HeaderMap, Uri};
use platform_db::{SqlBuilder, Statement, id_type, sql, text_enum};
use platform_jobs::Job;
use runtime::Timestamp;
use serde::Deserialize;

use crate::WebhooksModule;
use crate::delivery::{Deliver, State};
use crate::error::HookError;
use crate::payload::{Dialect, EventType};

/// The kind, in `module_secrets`, of the key that signs a hook's requests.
pub(crate) const SECRET: &str = "webhook.secret";

/// The kind, in `module_secrets`, of a hook's `Authorization` header.
pub(crate) const AUTHORIZATION: &str = "webhook.authorization";

const COLUMNS: &str = "h.id, h.scope, h.holder_id, coalesce(h.service, h.format) AS format, \
    h.name, h.url, h.content_type, h.is_fork_swapped, h.has_push_quota, \
    h.events, h.branch_filter, h.channel, h.username, h.icon_url, h.color, h.is_active, \
    h.has_secret, h.has_authorization, h.base_url, h.last_state, h.busy_until, h.created, h.updated";

pub(crate) const AUTOMATION: Source = Source {
    kind: Kind::Webhook,
    rows: "SELECT id, CASE scope WHEN 'repository' THEN holder_id ELSE 0 END AS repository_id, \
           coalesce((SELECT p.owner_id FROM apps p WHERE p.id = holder_id), holder_id) AS owner_id, \
           created, url AS name, '' AS detail FROM webhooks",
    exists: "SELECT 1 FROM webhooks h WHERE h.id = au.id",
    describe: |row| {
        let host = origin(&row.name).to_owned();
        let details = vec![("id", row.id.to_string()), ("host", host.clone())];
        (host, Origin::Audited("webhook.create", details))
    },
    on_take_over: Some(|id, _, db, batch| Deliver { hook: HookId(id) }.enqueue(db, batch)),
};

id_type! {
    /// The id of a hook.
    pub(crate) struct HookId;
}

text_enum! {
    /// The kind of a hook's owner, by the name in Gitea's headers.
    pub(crate) enum ScopeKind {
        Repository = "repository",
        Organization = "organization",
        User = "user",
        Instance = "system",
        App = "app",
    }
}

text_enum! {
    /// The form of a hook's payloads: its `type` in REST. Gogs's is the same as Gitea's.
    pub(crate) enum Format {
        Gitea = "gitea",
        Github = "github",
        Gogs = "gogs",
        Slack = "slack",
        Discord = "discord",
        Teams = "msteams",
        Telegram = "telegram",
    }
}

impl Format {
    /// All formats, with their labels.
    pub(crate) const ALL: [(Self, &str); 7] = [
        (Self::Gitea, "Gitea (with GitHub's headers)"),
        (Self::Github, "GitHub"),
        (Self::Gogs, "Gogs"),
        (Self::Slack, "Slack"),
        (Self::Discord, "Discord"),
        (Self::Teams, "Microsoft Teams (Workflows)"),
        (Self::Telegram, "Telegram"),
    ];

    /// Returns whether it is a chat service that accepts only JSON.
    pub(crate) fn is_service(self) -> bool {
        matches!(self, Self::Discord | Self::Teams | Self::Telegram)
    }

    /// Returns whether its requests are messages for people.
    pub(crate) fn is_chat(self) -> bool {
        self == Self::Slack || self.is_service()
    }

    /// Returns whether its requests carry the payloads of Gitea's dialect.
    pub(crate) fn is_gitea(self) -> bool {
        matches!(self, Self::Gitea | Self::Gogs)
    }

    /// Returns the settings of its messages, by their names in `config`.
    pub(crate) fn chat_fields(self) -> &'static [&'static str] {
        match self {
            Self::Slack => &["channel", "username", "icon_url", "color"],
            Self::Discord => &["username", "icon_url"],
            _ => &[],
        }
    }
}

text_enum! {
    /// How a payload becomes the body: as it is, or as the form field `payload`.
    pub(crate) enum ContentType {
        Json = "json",
        Form = "form",
    }
}

/// The holder of hooks.
#[derive(Clone, Debug)]
pub(crate) enum Scope {
    Repository(Box<Repository>),
    Organization(Box<Namespace>),
    User(Box<User>),
    Instance,
    App(Box<github_core::OwnedApp>),
}

impl Scope {
    pub(crate) fn key(&self) -> (ScopeKind, i64) {
        match self {
            Self::Repository(repository) => (ScopeKind::Repository, repository.key.0),
            Self::Organization(namespace) => (ScopeKind::Organization, namespace.owner.id.0),
            Self::User(user) => (ScopeKind::User, user.id.0),
            Self::App(it) => (ScopeKind::App, it.1.id),
            Self::Instance => (ScopeKind::Instance, 0),
        }
    }

    pub(crate) fn place(&self) -> Place {
        match self {
            Self::Repository(repository) => Place::Repository(repository.key),
            Self::Organization(namespace) => Place::Owner(namespace.owner.id),
            Self::User(user) => Place::Owner(user.id),
            Self::App(it) => Place::Owner(it.1.owner_id),
            Self::Instance => Place::Site,
        }
    }

    /// Returns an audit event about a hook. It names only the target's host, as a path may be secret.
    pub(crate) fn audit(&self, action: &'static str, hook: &Hook) -> Event {
        let event = match self {
            Self::Repository(repository) => Event::for_repository(action, repository),
            Self::Organization(it) => Event::new(action, &it.owner.name).owner(it.owner.id),
            Self::User(user) => Event::new(action, &user.name).owner(user.id),
            Self::App(it) => it.1.event(action),
            Self::Instance => Event::new(action, "instance"),
        };
        event.detail("id", hook.id).detail("host", hook.origin())
    }
}

/// A webhook.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Hook {
    pub(crate) id: HookId,
    pub(crate) scope: ScopeKind,
    pub(crate) holder_id: i64,
    pub(crate) format: Format,
    pub(crate) name: String,
    pub(crate) url: String,
    pub(crate) content_type: ContentType,
    /// The chosen events, separated by spaces.
    pub(crate) events: String,
    pub(crate) branch_filter: String,
    /// Slack's channel. It and the next three may be empty.
    pub(crate) channel: String,
    pub(crate) username: String,
    pub(crate) icon_url: String,
    pub(crate) color: String,
    /// Whether `forkee` is the original and `repository` the fork, as in Gitea.
    pub(crate) is_fork_swapped: bool,
    /// Whether it gets events for only some refs of a large push.
    pub(crate) has_push_quota: bool,
    pub(crate) is_active: bool,
    pub(crate) pause: Option<Pause>,
    pub(crate) has_secret: bool,
    pub(crate) has_authorization: bool,
    /// The server's URL in the request that last saved the hook.
    pub(crate) base_url: String,
    /// The state in which the last attempt left its delivery.
    pub(crate) last_state: Option<State>,
    /// The end of the lease of the task that is sending its deliveries.
    pub(crate) busy_until: Timestamp,
    pub(crate) created: Timestamp,
    pub(crate) updated: Timestamp,
    /// For an app's hook, the installation through which it gets an event, with its permissions.
    #[serde(default)]
    pub(crate) installation_id: Option<domain::AccountId>,
    #[serde(default)]
    pub(crate) accepted: domain::apps::AppPermissions,
    #[serde(default)]
    pub(crate) requested: domain::apps::AppPermissions,
}

impl Hook {
    pub(crate) fn dialect(&self) -> Dialect {
        match self.format {
            Format::Github => Dialect::Github,
            _ => Dialect::Gitea,
        }
    }

    /// Returns the name by which the target knows an event.
    pub(crate) fn event_name(&self, event: EventType) -> &'static str {
        match self.dialect() {
            Dialect::Gitea => event.family(),
            Dialect::Github => event.as_str(),
        }
    }

    /// Returns the scheme, host and port of the URL, which is stored in normal form.
    pub(crate) fn origin(&self) -> &str {
        origin(&self.url)
    }
}

fn origin(url: &str) -> &str {
    let third_slash = url.match_indices('/').nth(2);
    third_slash.map_or("", |(at, _)| &url[..at])
}

fn select(rest: Statement) -> Statement {
    let pause = pause_of("h.id");
    SqlBuilder::new(sql!(format!("SELECT {COLUMNS}, {pause} AS pause FROM")))
        .push(rest)
        .build()
}

impl WebhooksModule {
    /// Returns the server's URL for a hook's payloads.
    pub(crate) fn base_url(&self, hook: &Hook) -> BaseUrl {
        let url = self.state.config.public_url.as_ref();
        let url = Some(url.unwrap_or(&hook.base_url).as_str());
        BaseUrl::of(url, Scheme::Http, &Uri::default(), &HeaderMap::new())
    }

    pub(crate) async fn by_id(&self, id: HookId) -> Result<Option<Hook>, DbError> {
        let query = select(sql!("webhooks h WHERE h.id = $1", id));
        self.db.fetch_optional(query).await
    }

    /// Finds a hook of a scope.
    pub(crate) async fn get(&self, scope: &Scope, id: HookId) -> Result<Hook, HookError> {
        let hook = self.by_id(id).await?;
        let hook = hook.filter(|hook| (hook.scope, hook.holder_id) == scope.key());
        hook.ok_or(HookError::NotFound)
    }

    /// Lists a scope's hooks, the oldest first.
    pub(crate) async fn list(&self, scope: &Scope, slice: Slice) -> Result<Page<Hook>, DbError> {
        let (kind, holder) = scope.key();
        let rest = "webhooks h WHERE h.holder_id = $1 AND h.scope = $2 ORDER BY h.created, h.id";
        let query = select(sql!(rest, holder, kind));
        self.db.fetch_page(query, slice).await
    }

    /// Returns the active hooks that concern a repository, in one query. `repository` selects its
    /// `id` and `owner_id`. The id -1 stands for the owner itself, which concerns all its apps.
    pub(crate) async fn active_hooks(&self, repository: Statement) -> Result<Vec<Hook>, DbError> {
        let start = |installation| {
            sql!(format!(
                "SELECT {COLUMNS}, {} AS pause, {installation} FROM (",
                pause_of("h.id")
            ))
        };
        let mut query = SqlBuilder::new(start(
            "CAST(NULL AS BIGINT) AS installation_id, '' AS accepted, '' AS requested",
        ));
        query.push(repository.clone()).push(sql!(
            ") AS r CROSS JOIN webhooks h WHERE h.holder_id IN (r.id, r.owner_id, 0) \
             AND h.is_active = 1 AND (h.scope = 'system' \
             OR (h.scope = 'repository' AND h.holder_id = r.id) \
             OR (h.scope <> 'repository' AND h.holder_id = r.owner_id))"
        ));
        query.push(sql!("UNION ALL")).push(start("i.id, i.permissions, p.permissions")).push(repository).push(sql!(
                ") AS r CROSS JOIN app_installations i CROSS JOIN apps p CROSS JOIN webhooks h \
                 WHERE i.owner_id = r.owner_id AND i.is_removed = 0 AND i.suspended IS NULL AND p.id = i.app_id \
                 AND h.holder_id = p.id AND h.scope = 'app' AND h.is_active = 1 AND (i.all_repositories = 1 OR r.id = -1 OR r.id <> 0 \
                 AND EXISTS (SELECT 1 FROM access a WHERE a.account_id = i.id AND a.owner_id = r.owner_id AND a.repository_id = r.id))"));
        self.db.fetch_all(query.build()).await
    }
}
