//! Parameters, and request and response bodies.

use std::collections::BTreeMap;

use domain::automations::Pause;
use frontend_core::api::{ApiError, Unsupported, require_one_of};
use frontend_core::time::rfc3339;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::{IntoParams, ToSchema};

use crate::change::HookEdit;
use crate::delivery::{Cause, Delivery};
use crate::hook::Hook;

#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
#[expect(dead_code, reason = "it describes what `Context` reads")]
pub(super) struct HookPath {
    /// The webhook's id.
    id: i64,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct TypeQuery {
    /// `system` (the default) or `all`. There are no `default` webhooks.
    #[serde(rename = "type")]
    pub(super) kind: Option<String>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct TestQuery {
    /// A branch, tag or full commit id; by default the default branch.
    #[serde(rename = "ref")]
    pub(super) name: Option<String>,
}

/// A webhook.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Hook)]
pub(crate) struct HookModel {
    id: i64,
    name: String,
    #[serde(rename = "type")]
    format: &'static str,
    /// `url` and `content_type`; the settings of Slack or Discord; `forkee` if it is `original`.
    config: BTreeMap<String, String>,
    events: Vec<String>,
    branch_filter: String,
    /// Always empty: secrets cannot be read back.
    authorization_header: &'static str,
    /// Whether an `Authorization` header is sent. Gitea has no such field.
    has_authorization_header: bool,
    /// Whether requests are signed. Gitea has no such field.
    has_secret: bool,
    /// Whether a push sends the events of at most 100 tags and 500 branches. Gitea has no such field.
    limit_large_pushes: bool,
    active: bool,
    /// Why it is paused until an administrator takes it over, as in `Automation`.
    paused_reason: Option<&'static str>,
    created_at: String,
    updated_at: String,
}

impl HookModel {
    pub(crate) fn new(hook: &Hook) -> Self {
        let mut config = vec![
            ("url", hook.url.as_str()),
            ("content_type", hook.content_type.as_str()),
        ];
        let chat = [
            ("channel", hook.channel.as_str()),
            ("username", hook.username.as_str()),
            ("icon_url", hook.icon_url.as_str()),
            ("color", hook.color.as_str()),
        ];
        let fields = hook.format.chat_fields();
        config.extend(chat.into_iter().filter(|(name, _)| fields.contains(name)));
        config.extend(hook.is_fork_swapped.then_some(("forkee", "original")));
        let config = config.into_iter();
        Self {
            id: hook.id.0,
            name: hook.name.clone(),
            format: hook.format.as_str(),
            config: config.map(|(name, it)| (name.into(), it.into())).collect(),
            events: hook.event_names().into_iter().map(Into::into).collect(),
            branch_filter: hook.branch_filter.clone(),
            authorization_header: "",
            has_authorization_header: hook.has_authorization,
            has_secret: hook.has_secret,
            limit_large_pushes: hook.has_push_quota,
            active: hook.is_active,
            paused_reason: hook.pause.map(Pause::as_str),
            created_at: rfc3339(hook.created),
            updated_at: rfc3339(hook.updated),
        }
    }
}

/// The target of a webhook.
#[derive(Default, Deserialize, ToSchema)]
pub(super) struct HookConfig {
    /// Required for a new webhook.
    url: Option<String>,
    /// `json` (the default) or `form`.
    content_type: Option<String>,
    /// The key of the signatures. Empty text removes it.
    secret: Option<String>,
    /// Only `post`.
    http_method: Option<String>,
    /// Only `true`: an administrator's webhooks apply to all repositories.
    is_system_webhook: Option<String>,
    #[serde(default, rename = "insecure_ssl")]
    _insecure_ssl: Unsupported,
    /// For Slack.
    channel: Option<String>,
    /// For Slack and Discord.
    username: Option<String>,
    /// For Slack and Discord.
    icon_url: Option<String>,
    /// For Slack.
    color: Option<String>,
    /// The repository that a `fork` event has as `forkee`: `fork` (the default), or `original` as in Gitea.
    forkee: Option<String>,
    /// The same as the field outside `config`. Some releases of `tea` send it here.
    branch_filter: Option<String>,
    /// The same as the field outside `config`. Some releases of `tea` send it here.
    authorization_header: Option<String>,
}

/// The fields of a webhook to set. Those left out keep their value.
#[derive(Deserialize, ToSchema)]
pub(super) struct HookOption {
    /// `gitea`, `github`, `gogs`, `slack`, `discord`, `msteams` or `telegram`. It is required for a new
    /// webhook, and cannot be changed.
    #[serde(default, rename = "type")]
    pub(super) format: String,
    name: Option<String>,
    config: Option<HookConfig>,
    /// The events to send; `push` by default, and `*` for all.
    events: Option<Vec<String>>,
    /// A glob pattern for the refs of `push`, `create` and `delete` events.
    branch_filter: Option<String>,
    /// The value of the `Authorization` header. Empty text removes it.
    authorization_header: Option<String>,
    /// Whether a push sends the events of at most 100 tags and 500 branches. The default is true
    /// on a new site and false on an upgraded one.
    limit_large_pushes: Option<bool>,
    /// False by default.
    active: Option<bool>,
}

impl HookOption {
    pub(super) fn into_edit(self, is_instance: bool) -> Result<HookEdit, ApiError> {
        let config = self.config.unwrap_or_default();
        if let Some(method) = config.http_method.filter(|it| !it.is_empty()) {
            require_one_of("http_method", &method, &["post"])?;
        }
        if let Some(flag) = config.is_system_webhook.filter(|it| !it.is_empty()) {
            require_one_of("is_system_webhook", &flag, &[&is_instance.to_string()])?;
        }
        if let Some(forkee) = &config.forkee {
            require_one_of("forkee", forkee, &["fork", "original"])?;
        }
        // Gitea's SDK sends the outer fields even if they are empty.
        let either = |outer: Option<String>, inner: Option<String>| match outer.as_deref() {
            None | Some("") => inner.or(outer),
            Some(_) => outer,
        };
        let or_push = |events: Vec<String>| match events.is_empty() {
            true => vec!["push".to_owned()],
            false => events,
        };
        Ok(HookEdit {
            name: self.name,
            url: config.url,
            content_type: config.content_type,
            secret: config.secret,
            authorization: either(self.authorization_header, config.authorization_header),
            events: self.events.map(or_push),
            branch_filter: either(self.branch_filter, config.branch_filter),
            channel: config.channel,
            username: config.username,
            icon_url: config.icon_url,
            color: config.color,
            is_fork_swapped: config.forkee.map(|it| it.eq_ignore_ascii_case("original")),
            has_push_quota: self.limit_large_pushes,
            is_active: self.active,
        })
    }
}

/// A delivery of a webhook with the result of its last attempt, as on GitHub.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct HookDelivery {
    id: i64,
    /// The value of the delivery headers, which retries and redeliveries keep.
    guid: String,
    event: &'static str,
    action: Option<String>,
    repository_id: Option<i64>,
    redelivery: bool,
    /// The time of the last attempt, or of creation before the first.
    delivered_at: String,
    /// In seconds.
    duration: f64,
    /// `OK`, or what went wrong.
    status: String,
    /// The status of the response; 0 if there was none.
    status_code: u16,
    /// `pending`, `succeeded` or `failed`. GitHub has neither this nor the next two fields.
    state: &'static str,
    attempts: u32,
    next_attempt_at: Option<String>,
    /// Lists leave out this and the next two fields.
    #[serde(skip_serializing_if = "Option::is_none")]
    url: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    request: Option<HookMessage>,
    #[serde(skip_serializing_if = "Option::is_none")]
    response: Option<HookMessage>,
}

/// The request or response of a delivery.
#[derive(Debug, Serialize, ToSchema)]
struct HookMessage {
    headers: BTreeMap<String, String>,
    /// An object in a request, and text in a response.
    payload: Value,
}

impl HookDelivery {
    pub(crate) fn summary(hook: &Hook, delivery: &Delivery) -> Self {
        Self {
            id: delivery.id.0,
            guid: delivery.guid.clone(),
            event: hook.event_name(delivery.event),
            action: delivery.event_action.clone(),
            repository_id: delivery.repository_id,
            redelivery: delivery.cause == Cause::Replay,
            delivered_at: rfc3339(delivery.attempted.unwrap_or(delivery.created)),
            duration: f64::from(delivery.millis) / 1000.0,
            status: delivery.result(),
            status_code: delivery.status_code,
            state: delivery.state.as_str(),
            attempts: delivery.attempts,
            next_attempt_at: delivery.next_attempt.map(rfc3339),
            url: None,
            request: None,
            response: None,
        }
    }

    pub(crate) fn whole(hook: &Hook, delivery: &Delivery) -> Self {
        let exchange = delivery.exchange();
        Self {
            url: Some(exchange.url),
            request: Some(HookMessage {
                headers: exchange.request_headers,
                payload: serde_json::from_str(&delivery.payload).unwrap_or_default(),
            }),
            response: Some(HookMessage {
                headers: exchange.response_headers,
                payload: exchange.response_body.into(),
            }),
            ..Self::summary(hook, delivery)
        }
    }
}
