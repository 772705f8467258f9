//! A request in untyped form, and its calls of `/api/v1`.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{FromRequest, FromRequestParts, Request};
use frontend_core::AppState;
use frontend_core::api::SiteAdmin;
use frontend_core::api::json::read;
use frontend_core::limits::JSON_BYTES;
use frontend_core::permission::{Administer, Org, Owners, Repo, path_parameters};
use github_core::{Context, Error, Internal, Paging, Result, encode_segment, no_content};
use http::{Method, StatusCode};
use serde_json::{Value, json};

/// The largest snapshot of dependencies.
const SNAPSHOT_BYTES: usize = 16 << 20;

pub(crate) struct Call {
    pub(crate) cx: Context,
    pub(crate) api: Internal,
    pub(crate) paging: Paging,
    /// The JSON body; an empty object if there is none.
    pub(crate) body: Value,
    parameters: BTreeMap<String, String>,
    query: BTreeMap<String, String>,
}

impl FromRequest<Arc<AppState>> for Call {
    type Rejection = Error;

    async fn from_request(request: Request, state: &Arc<AppState>) -> Result<Self> {
        Self::read(request, state).await
    }
}

impl Call {
    #[boxed::future]
    async fn read(request: Request, state: &Arc<AppState>) -> Result<Self> {
        let (mut parts, body) = request.into_parts();
        let Ok(cx) = Context::from_request_parts(&mut parts, state).await;
        let Ok(api) = Internal::from_request_parts(&mut parts, state).await;
        let (paging, parameters) = (
            Paging::from_request_parts(&mut parts, state).await?,
            path_parameters(&mut parts).await?,
        );
        let mut query = BTreeMap::new();
        for (name, value) in
            form_urlencoded::parse(parts.uri.query().unwrap_or_default().as_bytes())
                .filter(|it| !it.1.is_empty())
        {
            if value.contains('\0') || query.insert(name.to_string(), value.into_owned()).is_some()
            {
                return Err(Error::invalid(
                    "Request",
                    &name,
                    "give a parameter once, and without NUL",
                ));
            }
        }
        let limit = if parts.uri.path().ends_with("/dependency-graph/snapshots") {
            SNAPSHOT_BYTES
        } else {
            JSON_BYTES
        };
        let bytes = read(Request::from_parts(parts, body), state, limit).await?;
        let body = match bytes
            .strip_prefix(b"\xef\xbb\xbf")
            .unwrap_or(&bytes)
            .trim_ascii()
        {
            [] => json!({}),
            text => serde_json::from_slice(text)
                .map_err(|_| Error::new(StatusCode::BAD_REQUEST, "Problems parsing JSON"))?,
        };
        Ok(Self {
            cx,
            api,
            paging,
            body,
            parameters,
            query,
        })
    }

    pub(crate) fn is(&self, method: &str) -> bool {
        self.api.parts.method == method
    }

    /// Returns the last segment of the path.
    pub(crate) fn last(&self) -> &str {
        self.api
            .parts
            .uri
            .path()
            .rsplit('/')
            .next()
            .unwrap_or_default()
    }

    pub(crate) fn parameter(&self, name: &str) -> Option<&str> {
        self.parameters.get(name).map(String::as_str)
    }

    pub(crate) fn query(&self, name: &str) -> Option<&str> {
        self.query.get(name).map(String::as_str)
    }

    /// Refuses the named parameters and fields, unless they are empty or false. `name=value` lets that value pass too.
    pub(crate) fn refuse(&self, names: &str) -> Result<()> {
        for entry in names.split(' ') {
            let (name, default) = entry.split_once('=').unwrap_or((entry, ""));
            let given = self
                .query(name)
                .map_or_else(|| text(&self.body[name]), str::to_owned);
            if !["", "false", "[]", default].contains(&given.as_str()) {
                return Err(Error::unsupported(name));
            }
        }
        Ok(())
    }

    /// Returns a field of the body that must be absent or one of some values.
    pub(crate) fn choice(&self, name: &str, choices: &'static str) -> Result<Option<&'static str>> {
        let given = text(&self.body[name]);
        let found = choices
            .split(' ')
            .find(|it| it.eq_ignore_ascii_case(&given));
        match found.is_some() || given.is_empty() {
            true => Ok(found),
            false => Err(Error::invalid(
                "Request",
                name,
                format!("`{name}` must be one of: {choices}"),
            )),
        }
    }

    /// Fills a target with the request's parameters. `~` is the repository, `@` the organisation, and `^` either or the site.
    pub(crate) fn expand(&self, target: &str) -> String {
        let holder = self
            .parameter("repo")
            .map(|_| "~")
            .or(self.parameter("org").map(|_| "@"))
            .unwrap_or("/admin");
        let mut target = target.to_owned();
        for (sign, start) in [
            ('^', holder),
            ('~', crate::REPOSITORY),
            ('@', crate::ORGANIZATION),
        ] {
            target = target
                .strip_prefix(sign)
                .map_or(target.clone(), |rest| [start, rest].concat());
        }
        let mut parts = target.split('{');
        let mut expanded = parts.next().unwrap_or_default().to_owned();
        for (name, rest) in parts.filter_map(|it| it.split_once('}')) {
            expanded += &encode_segment(
                self.parameter(name)
                    .or(self.query(name))
                    .unwrap_or_default(),
            );
            expanded += rest;
        }
        expanded
    }

    /// Calls a route of `/api/v1`, such as `PUT ~/topics`.
    #[boxed::future]
    pub(crate) async fn send(&self, line: &str, body: Value) -> Result<Value> {
        let (method, target) = line.split_once(' ').unwrap_or(("GET", line));
        Ok(self
            .api
            .v1(
                method.parse().map_err(|_| Error::not_found())?,
                &self.expand(target),
                &body,
            )
            .await?
            .body)
    }

    pub(crate) async fn get(&self, target: &str) -> Result<Value> {
        self.send(target, Value::Null).await
    }

    /// Like [`Self::send`], and responds with 204.
    pub(crate) async fn apply(&self, line: &str, body: Value) -> Result {
        self.send(line, body).await.map(|_| no_content())
    }

    /// Reads a route of `/api/v3`.
    #[boxed::future]
    pub(crate) async fn get_own(&self, target: &str) -> Result<Value> {
        Ok(self
            .api
            .v3(Method::GET, &self.expand(target), &Value::Null)
            .await?
            .body)
    }

    /// Reads the requested page of a list, and the list's length. `target` ends with `?` or `&`.
    #[boxed::future]
    pub(crate) async fn page(&self, target: &str) -> Result<(Vec<Value>, u64)> {
        let target = format!(
            "{}page={}&limit={}",
            self.expand(target),
            self.paging.page(),
            self.paging.per_page()
        );
        let reply = self.api.v1(Method::GET, &target, &Value::Null).await?;
        Ok((
            items(&reply.body).to_vec(),
            reply.total().unwrap_or_default(),
        ))
    }

    /// Requires an administrator of the path's repository or organisation, or else of the site.
    #[boxed::future]
    pub(crate) async fn administer(&self) -> Result<()> {
        let (parts, state) = (&mut self.api.parts.clone(), &self.cx.state);
        Ok(match (self.parameter("repo"), self.parameter("org")) {
            (Some(_), _) => Repo::<Administer>::from_request_parts(parts, state)
                .await
                .map(drop),
            (_, Some(_)) => Org::<Owners>::from_request_parts(parts, state)
                .await
                .map(drop),
            _ => SiteAdmin::from_request_parts(parts, state).await.map(drop),
        }?)
    }
}

pub(crate) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Returns a string as it is, null as nothing, and any other value as JSON.
pub(crate) fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

/// Copies the fields that are present into a new object. `new=old` renames one.
pub(crate) fn pick(source: &Value, fields: &str) -> Value {
    let pairs = fields
        .split(' ')
        .map(|it| it.split_once('=').unwrap_or((it, it)));
    pairs
        .filter_map(|(new, old)| Some((new, source.get(old)?.clone())))
        .collect()
}
