//! GitHub's models of hooks and deliveries.

use github_core::{Time, Unsupported, Urls};
use serde::{Deserialize, Serialize};

use crate::api::HookDelivery;
use crate::change::HookEdit;
use crate::context::Context;
use crate::delivery::{Delivery, State};
use crate::hook::{Hook, Scope};

/// The text that stands for a secret. Sent back, it keeps the secret.
const MASK: &str = "********";

/// A webhook.
#[derive(Debug, Serialize)]
pub struct GithubHook {
    id: i64,
    #[serde(rename = "type")]
    kind: &'static str,
    name: &'static str,
    active: bool,
    events: Vec<String>,
    /// Its target.
    pub config: Config,
    created_at: Time,
    updated_at: Time,
    url: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    test_url: Option<String>,
    ping_url: String,
    deliveries_url: String,
    last_response: LastResponse,
}

/// The target of a webhook.
#[derive(Debug, Serialize)]
pub struct Config {
    url: String,
    content_type: &'static str,
    insecure_ssl: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<&'static str>,
}

#[derive(Debug, Serialize)]
struct LastResponse {
    code: Option<u16>,
    status: &'static str,
    message: Option<String>,
}

impl GithubHook {
    pub(crate) fn new(context: &Context, hook: &Hook, last: Option<&Delivery>) -> Self {
        let urls = Urls::new(context.base.clone());
        let (kind, holder) = match &context.scope {
            Scope::Repository(it) => ("Repository", urls.repo_api(it, "")),
            Scope::Organization(it) => {
                ("Organization", urls.api(format!("/orgs/{}", it.owner.name)))
            }
            Scope::User(_) => ("User", urls.html("/api/v1/user")),
            Scope::App(it) => ("App", urls.html(it.path(""))),
            Scope::Instance => ("Global", urls.api("/admin")),
        };
        let url = format!("{holder}/hooks/{}", hook.id);
        Self {
            id: hook.id.0,
            kind,
            name: "web",
            active: hook.is_active,
            events: hook.event_names().into_iter().map(Into::into).collect(),
            config: Config {
                url: hook.url.clone(),
                content_type: hook.content_type.as_str(),
                insecure_ssl: "0",
                secret: hook.has_secret.then_some(MASK),
            },
            created_at: hook.created.into(),
            updated_at: hook.updated.into(),
            test_url: matches!(context.scope, Scope::Repository(_)).then(|| format!("{url}/tests")),
            ping_url: format!("{url}/pings"),
            deliveries_url: format!("{url}/deliveries"),
            url,
            last_response: LastResponse {
                code: last.map(|it| it.status_code).filter(|code| *code != 0),
                status: match last.map(|it| it.state) {
                    None => "unused",
                    Some(State::Succeeded) => "active",
                    Some(State::Pending | State::Failed) => "failed",
                },
                message: last.map(Delivery::result),
            },
        }
    }
}

/// A delivery with the result of its last attempt.
#[derive(Debug, Serialize)]
pub struct GithubDelivery {
    #[serde(flatten)]
    delivery: HookDelivery,
    installation_id: (),
}

impl GithubDelivery {
    pub(super) fn new(delivery: HookDelivery) -> Self {
        Self {
            delivery,
            installation_id: (),
        }
    }
}

/// The fields of a target to set.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct ConfigInput {
    url: Option<String>,
    content_type: Option<String>,
    secret: Option<String>,
    #[serde(rename = "insecure_ssl")]
    _insecure_ssl: Unsupported,
    #[serde(rename = "username")]
    _username: Unsupported,
    #[serde(rename = "password")]
    _password: Unsupported,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Name {
    Web,
}

/// The fields of a webhook to set.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct HookInput {
    #[serde(rename = "name")]
    _name: Option<Name>,
    config: ConfigInput,
    events: Option<Vec<String>>,
    add_events: Vec<String>,
    remove_events: Vec<String>,
    active: Option<bool>,
}

impl From<ConfigInput> for HookInput {
    fn from(config: ConfigInput) -> Self {
        Self {
            config,
            ..Self::default()
        }
    }
}

impl HookInput {
    /// Returns the edit of a hook that has the `current` events.
    pub(super) fn into_edit(self, current: &[&str]) -> HookEdit {
        let current = || current.iter().map(|it| (*it).to_owned()).collect();
        let mut events = self.events.unwrap_or_else(current);
        events.extend(self.add_events);
        let removed = std::collections::BTreeSet::from_iter(self.remove_events);
        events.retain(|event| !removed.contains(event));
        HookEdit {
            url: self.config.url,
            content_type: self.config.content_type,
            secret: self.config.secret.filter(|secret| secret != MASK),
            events: Some(events),
            is_active: self.active,
            ..HookEdit::default()
        }
    }
}

/// The filter and the position of a list of deliveries.
#[derive(Debug, Deserialize)]
pub struct DeliveryQuery {
    pub(super) cursor: Option<String>,
    pub(super) status: Option<Outcome>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Outcome {
    Success,
    Failure,
}
