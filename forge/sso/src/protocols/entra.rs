//! What is particular to Microsoft Entra ID: guests, and groups that do not fit into a token.

use http::header::{AUTHORIZATION, CONTENT_TYPE};
use platform_outbound::Url;
use serde::Deserialize;
use serde_json::Value;

use crate::protocols::oauth::{Endpoints, OAuth};

/// The tenant of personal Microsoft accounts, whose names no administrator has chosen.
const CONSUMER_TENANT: &str = "9188040d-6c67-4c5b-b112-36a304b66dad";

#[derive(Deserialize)]
struct ObjectIds {
    value: Vec<String>,
}

/// Returns whether Entra ID issued an ID token.
pub(super) fn is_issuer(endpoints: &Endpoints, token: &Value) -> bool {
    let tenant = token["tid"].as_str();
    let names_tenant = tenant.is_some_and(|tenant| endpoints.issuer.as_str().contains(tenant));
    endpoints.msgraph_host.is_some() || (names_tenant && token["oid"].is_string())
}

/// Returns whether the user of an ID token belongs to another tenant or service.
pub(super) fn is_guest(token: &Value) -> bool {
    let tenant = token["tid"].as_str().unwrap_or_default();
    let is_foreign = token["idp"].as_str().is_some_and(|it| !it.contains(tenant));
    let status = &token["acct"];
    is_foreign || status == 1 || status == "1" || tenant == CONSUMER_TENANT
}

/// Asks Microsoft Graph for the ids of the user's groups, or returns why they remain unknown.
///
/// The address in the token's `_claim_sources` is not used: it may name a retired API.
pub(super) async fn fetch_groups(
    oauth: &OAuth,
    endpoints: &Endpoints,
    access_token: &str,
) -> Result<Vec<String>, String> {
    const OVERAGE: &str = "the user has too many groups for a token";
    let Some(host) = &endpoints.msgraph_host else {
        return Err(format!("{OVERAGE}: send only this application's"));
    };
    if let Some(name) = oauth.config.named_groups().find(|it| !is_guid(it)) {
        return Err(format!(
            "{OVERAGE}, and Microsoft Graph lists only object ids, which {name:?} is not"
        ));
    }
    let failed = |reason: String| {
        format!("{OVERAGE}, and Microsoft Graph, which needs User.Read, failed: {reason}")
    };
    let url = format!("{}://{host}/v1.0/me/getMemberObjects", oauth.url.scheme());
    let url = Url::parse(&url).map_err(|error| failed(error.to_string()))?;
    let bearer = format!("Bearer {access_token}");
    let headers = [
        (CONTENT_TYPE, "application/json"),
        (AUTHORIZATION, bearer.as_str()),
    ];
    let body = r#"{"securityEnabledOnly":false}"#.to_owned();
    let response = oauth.http.post(&url, &headers, body).await;
    let (status, body) = response.map_err(|error| failed(error.to_string()))?;
    let ids = serde_json::from_slice::<ObjectIds>(&body).ok();
    let ids = ids.filter(|_| status.is_success()).map(|ids| ids.value);
    ids.ok_or_else(|| failed(format!("status {status}")))
}

fn is_guid(text: &str) -> bool {
    let text = text.trim();
    text.len() == 36 && text.chars().all(|c| c.is_ascii_hexdigit() || c == '-')
}
