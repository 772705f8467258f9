//! `npm login` and `npm token`.

use std::time::Duration;

use axum::response::Response;
use http::StatusCode;
use registry_common::parse;
use registry_protocol::{Context, Error, Password, Result, TokenInfo, TokenRequest};
use serde::Deserialize;
use serde_json::{Value, json};

use super::json::{format_time, respond};

/// The largest request.
const MAX_BODY_BYTES: usize = 16 << 10;

/// The start of every secret. npm revokes a token by its value only if a listed one starts like it.
const SECRET_PREFIX: &str = "dft_";

#[derive(Deserialize)]
struct Login {
    password: String,
}

/// The options of `npm token create`. npm 10 and earlier send only `readonly` and `cidr_whitelist`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct NewToken {
    password: String,
    name: Option<String>,
    description: Option<String>,
    readonly: Option<bool>,
    packages_and_scopes_permission: Option<String>,
    packages: Vec<String>,
    packages_all: bool,
    scopes: Vec<String>,
    /// A number of days.
    expires: Option<u16>,
    cidr_whitelist: Option<Vec<String>>,
    orgs: Vec<String>,
    orgs_permission: Option<String>,
}

fn with_code<'a>(context: &'a Context, password: &'a str) -> Password<'a> {
    let code = context.header("npm-otp");
    Password { password, code }
}

pub(super) async fn log_in(context: &Context, id: &str) -> Result<Response> {
    let name = id.strip_prefix("org.couchdb.user:");
    let name = name.ok_or_else(|| context.unknown_route())?;
    let login: Login = parse::json("the login", &context.body(MAX_BODY_BYTES).await?)?;
    let token = context
        .log_in(name, with_code(context, &login.password))
        .await?;
    let body = json!({"ok": true, "id": id, "token": token});
    Ok(respond(StatusCode::CREATED, &body))
}

fn describe(token: &TokenInfo, secret: &str) -> Value {
    json!({
        "key": token.key,
        "token": secret,
        "name": token.name,
        "readonly": !token.may_write,
        "created": format_time(token.created),
        "expires": token.expires.map(format_time),
    })
}

/// Lists tokens on one page, since an account has a limited number.
pub(super) async fn list_tokens(context: &Context) -> Result<Response> {
    let tokens = context.list_tokens().await?;
    let objects = Vec::from_iter(tokens.iter().map(|token| describe(token, SECRET_PREFIX)));
    let body = json!({"objects": objects, "total": tokens.len(), "urls": {}});
    Ok(respond(StatusCode::OK, &body))
}

pub(super) async fn create_token(context: &Context) -> Result<Response> {
    context.user_name()?;
    let new: NewToken = parse::json("the request", &context.body(MAX_BODY_BYTES).await?)?;
    let (request, password) = (token_request(&new)?, with_code(context, &new.password));
    let (token, secret) = context.create_token(&request, password).await?;
    Ok(respond(StatusCode::CREATED, &describe(&token, &secret)))
}

fn token_request(new: &NewToken) -> Result<TokenRequest> {
    let refuse = |message: &str| Err(Error::invalid(message));
    if new.cidr_whitelist.as_ref().is_some_and(|it| !it.is_empty()) {
        return refuse("a token cannot be limited to addresses; leave out --cidr");
    }
    if !new.orgs.is_empty()
        || new
            .orgs_permission
            .as_ref()
            .is_some_and(|it| it != "no-access")
    {
        return refuse("a token for npm cannot manage organisations; leave out --orgs");
    }
    if new.expires == Some(0) {
        return refuse("a token must last at least one day");
    }
    // npm 11 does not send --read-only, so a token writes only if the request says so.
    let may_write = match new.packages_and_scopes_permission.as_deref() {
        None => new.readonly == Some(false),
        Some("read-only") => false,
        Some("read-write") => new.readonly != Some(true),
        Some(_) => return refuse("the permission on packages must be read-only or read-write"),
    };
    let scopes = (new.scopes.iter()).map(|it| format!("@{}/*", it.trim_start_matches('@')));
    let packages = Vec::from_iter(new.packages.iter().cloned().chain(scopes));
    if new.packages_all && !packages.is_empty() {
        return refuse("a token is either for all packages or for some");
    }
    let name = new.name.iter().chain(&new.description).map(String::as_str);
    Ok(TokenRequest {
        name: Vec::from_iter(name).join(": "),
        may_write,
        packages,
        lifetime: (new.expires).map(|days| Duration::from_secs(u64::from(days) * 24 * 3600)),
    })
}
