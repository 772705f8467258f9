//! One attempt: the signed request, and what the log keeps of it and of the response.

use std::collections::BTreeMap;

use http::{HeaderName, HeaderValue, Method};
use platform_outbound::{HttpError, HttpRequest, HttpResponse, Url};
use ring::hmac;

use super::{Delivery, Exchange};
use crate::WebhooksModule;
use crate::error::HookError;
use crate::hook::{AUTHORIZATION, ContentType, Format, Hook, SECRET};
use crate::limits::{LOGGED_BYTES, LONG_FIELD_BYTES};

/// The log's placeholder for a secret.
const MASK: &str = "********";

/// A hook's secrets in plain text.
#[derive(Default)]
pub(crate) struct Secrets {
    pub(crate) secret: Option<String>,
    pub(crate) authorization: Option<String>,
}

impl Secrets {
    /// Converts a part of a response to text for the log. A target may echo the credentials.
    fn redact(&self, bytes: &[u8]) -> String {
        let mut text = String::from_utf8_lossy(bytes).into_owned();
        let header = self.authorization.as_deref();
        let credentials = header.map(|it| it.split_once(' ').map_or(it, |(_, rest)| rest.trim()));
        for secret in credentials.into_iter().chain(self.secret.as_deref()) {
            text = text.replace(secret, MASK);
        }
        text.retain(|c| !c.is_control() || matches!(c, '\n' | '\t'));
        text.truncate(text.floor_char_boundary(LOGGED_BYTES));
        text
    }
}

fn sign(algorithm: hmac::Algorithm, secret: &str, message: &str) -> String {
    let key = hmac::Key::new(algorithm, secret.as_bytes());
    hex::encode(hmac::sign(&key, message.as_bytes()))
}

/// Returns the headers, other than `Authorization`, and the body.
fn compose(
    hook: &Hook,
    delivery: &Delivery,
    secret: Option<&str>,
) -> (BTreeMap<String, String>, String) {
    let payload = &delivery.payload;
    let (content_type, body) = match hook.content_type {
        ContentType::Form if !hook.format.is_service() => {
            let field = String::from_iter(form_urlencoded::byte_serialize(payload.as_bytes()));
            (
                "application/x-www-form-urlencoded",
                format!("payload={field}"),
            )
        }
        _ => ("application/json", payload.clone()),
    };
    let mut headers = BTreeMap::new();
    let mut add = |name: &str, value: &str| headers.insert(name.to_owned(), value.to_owned());
    add("Content-Type", content_type);
    add(
        "User-Agent",
        concat!("DevFlow-Code/", env!("CARGO_PKG_VERSION")),
    );
    for vendor in ["X-Gitea", "X-Gogs", "X-GitHub"] {
        add(&format!("{vendor}-Delivery"), &delivery.guid);
        add(&format!("{vendor}-Event"), hook.event_name(delivery.event));
        add(&format!("{vendor}-Event-Type"), delivery.event.as_str());
    }
    add("X-Gitea-Hook-Installation-Target-Type", hook.scope.as_str());
    add(
        "X-GitHub-Hook-Installation-Target-Type",
        hook.scope.as_str(),
    );
    add(
        "X-GitHub-Hook-Installation-Target-ID",
        &hook.holder_id.to_string(),
    );
    add("X-GitHub-Hook-ID", &hook.id.to_string());
    if let Some(secret) = secret {
        // In a form, Gitea signs the field's value and GitHub the whole body.
        let signature = sign(hmac::HMAC_SHA256, secret, payload);
        add("X-Gitea-Signature", &signature);
        add("X-Gogs-Signature", &signature);
        let sha1 = sign(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret, &body);
        add("X-Hub-Signature", &format!("sha1={sha1}"));
        let sha256 = sign(hmac::HMAC_SHA256, secret, &body);
        add("X-Hub-Signature-256", &format!("sha256={sha256}"));
    }
    if hook.format == Format::Github {
        // Receivers that serve several forges tell them apart by these.
        add(
            "User-Agent",
            concat!("GitHub-Hookshot/devflow-", env!("CARGO_PKG_VERSION")),
        );
        let foreign = ["X-Gitea-", "X-Gogs-", "X-GitHub-Event-Type"];
        headers.retain(|name, _| !foreign.iter().any(|prefix| name.starts_with(prefix)));
    }
    (headers, body)
}

impl WebhooksModule {
    /// Decrypts a hook's secrets.
    pub(crate) async fn secrets_of(&self, hook: &Hook) -> Result<Secrets, HookError> {
        let (stored, mut secrets) = (&self.state.forge.secrets, Secrets::default());
        if hook.has_secret {
            secrets.secret = stored.load(SECRET, hook.id.0).await?;
        }
        if hook.has_authorization {
            secrets.authorization = stored.load(AUTHORIZATION, hook.id.0).await?;
        }
        Ok(secrets)
    }

    /// Sends a delivery once, fills `exchange`, and returns the response's status.
    pub(super) async fn post(
        &self,
        hook: &Hook,
        secrets: &Secrets,
        delivery: &Delivery,
        exchange: &mut Exchange,
    ) -> Result<u16, HttpError> {
        let url = Url::parse(&hook.url).map_err(|_| HttpError::Scheme)?;
        let mut request = HttpRequest::new(Method::POST, url);
        // Following a redirect would turn the POST into a GET, and report that as a success.
        request.max_redirects = 0;
        let (mut headers, body) = compose(hook, delivery, secrets.secret.as_deref());
        request.body = body.into();
        let authorization = secrets.authorization.clone();
        headers.extend(authorization.map(|value| ("Authorization".to_owned(), value)));
        request
            .headers
            .extend(headers.iter().filter_map(|(name, value)| {
                HeaderName::try_from(name)
                    .ok()
                    .zip(HeaderValue::try_from(value).ok())
            }));
        if let Some(value) = headers.get_mut("Authorization") {
            MASK.clone_into(value);
        }
        (exchange.url, exchange.request_headers) = (hook.url.clone(), headers);
        let response = self.client.send(request).await?;
        let status = response.status().as_u16();
        log_response(response, secrets, exchange).await;
        Ok(status)
    }
}

async fn log_response(mut response: HttpResponse, secrets: &Secrets, exchange: &mut Exchange) {
    let mut size = 0;
    for (name, value) in response.headers() {
        let value = secrets.redact(value.as_bytes());
        size += name.as_str().len() + value.len();
        if size <= LOGGED_BYTES {
            exchange.response_headers.insert(name.to_string(), value);
        }
    }
    // The status decides the result, so a broken body is only cut short. The margin lets a secret
    // at the end be recognised.
    let mut body = Vec::new();
    while body.len() < LOGGED_BYTES + LONG_FIELD_BYTES
        && let Ok(Some(chunk)) = response.chunk().await
    {
        body.extend_from_slice(&chunk);
    }
    exchange.response_body = secrets.redact(&body);
}
