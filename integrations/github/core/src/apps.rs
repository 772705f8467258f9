//! The callers of the routes of apps: an app with a JWT, and the owner who manages it.

use std::sync::Arc;

use axum::extract::{FromRequestParts, Request};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use domain::apps::{App, AppKey};
use domain::permissions::{Reason, authorize_account, authorize_unlimited};
use domain::tokens::{Category, Level};
use domain::{Namespace, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Org, Owners, path_parameters};
use http::request::Parts;
use http::{StatusCode, header};
use ring::signature::{RSA_PKCS1_2048_8192_SHA256, UnparsedPublicKey};
use serde::Deserialize;
use serde_json::Value;

use crate::{Error, Result};

const JWT_SECONDS: f64 = 600.0;
const CLOCK_SKEW_SECONDS: f64 = 60.0;
const JWT_BYTES: usize = 4096;

/// The app whose JWT a request carries.
#[derive(Clone, Debug)]
pub struct SignedApp(pub App, pub AppKey);

fn refused(cause: &str) -> Error {
    Error::new(
        StatusCode::UNAUTHORIZED,
        format!("The JSON web token was refused: {cause}"),
    )
}

/// Replaces an app's JWT by the app, on the routes that take one. A refusal waits until the request is admitted.
pub(crate) async fn authenticate(state: &AppState, request: &mut Request) {
    let segments = Vec::from_iter(request.uri().path().split('/').skip(1));
    let takes_jwt = matches!(
        segments[..],
        ["app" | "apps", ..]
            | ["orgs" | "users", _, "installation"]
            | ["repos", _, _, "installation"]
    );
    let given = request
        .headers()
        .get(header::AUTHORIZATION)
        .and_then(|it| it.to_str().ok()?.split_once(' '));
    let Some(token) = given
        .filter(|it| takes_jwt && it.1.contains('.'))
        .map(|it| it.1.trim().to_owned())
    else {
        return;
    };
    request.headers_mut().remove(header::AUTHORIZATION);
    let verified = verify(state, &token).await;
    if let Ok(SignedApp(app, _)) = &verified {
        request.extensions_mut().insert(app.clone());
    }
    request.extensions_mut().insert(verified);
}

async fn verify(state: &AppState, token: &str) -> Result<SignedApp> {
    let decode = |part: &str| URL_SAFE_NO_PAD.decode(part.trim_end_matches('=')).ok();
    let json = |part| serde_json::from_slice::<Value>(&decode(part)?).ok();
    let read = || {
        let (signed, signature) = token
            .rsplit_once('.')
            .filter(|_| token.len() <= JWT_BYTES)?;
        let (head, claims) = signed.split_once('.')?;
        (json(head)?["alg"] == "RS256").then_some((signed, decode(signature)?, json(claims)?))
    };
    let (signed, signature, claims) =
        read().ok_or_else(|| refused("it must be signed with RS256"))?;
    let now = state.forge.db.now().seconds() as f64;
    if claims["exp"]
        .as_f64()
        .is_none_or(|it| it <= now || it > now + JWT_SECONDS + CLOCK_SKEW_SECONDS)
    {
        return Err(refused("`exp` must be within the next ten minutes"));
    } else if claims["iat"]
        .as_f64()
        .is_none_or(|it| it > now + CLOCK_SKEW_SECONDS)
    {
        return Err(refused("`iat` must be in the past"));
    }
    let id = claims["iss"]
        .as_i64()
        .or_else(|| claims["iss"].as_str()?.parse().ok())
        .unwrap_or(0);
    let verifies = |key: &AppKey| {
        STANDARD.decode(&key.public_key).is_ok_and(|it| {
            UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, it)
                .verify(signed.as_bytes(), &signature)
                .is_ok()
        })
    };
    let (apps, unknown) = (state.forge.apps(), || {
        refused("no key of the app that `iss` names has signed it")
    });
    let key = apps
        .keys(id)
        .await?
        .into_iter()
        .find(verifies)
        .ok_or_else(unknown)?;
    let app = apps.by_id(id).await?.ok_or_else(unknown)?;
    match apps
        .owners(&[app.owner_id])
        .await?
        .iter()
        .all(domain::accounts::Owner::is_disabled)
    {
        true => Err(refused("the app's owner is disabled")),
        false => Ok(SignedApp(app, key)),
    }
}

impl FromRequestParts<Arc<AppState>> for SignedApp {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, _: &Arc<AppState>) -> Result<Self> {
        match (
            parts.extensions.get::<Result<Self>>(),
            parts.extensions.get::<Viewer>(),
        ) {
            (Some(verified), _) => verified.clone(),
            (None, Some(Viewer::SignedIn(_))) => Err(Error::forbidden(
                "this route takes only an app's JSON web token",
            )),
            _ => Err(Error::unauthenticated()),
        }
    }
}

/// The account whose apps the caller manages: the path's `org`, or else their own.
#[derive(Clone, Debug)]
pub struct AppOwner(pub Namespace);

/// The path's `app`, which the [`AppOwner`] owns.
#[derive(Clone, Debug)]
pub struct OwnedApp(pub AppOwner, pub App);

#[derive(Deserialize)]
struct AppPath {
    org: Option<String>,
    app: Option<String>,
}

impl AppOwner {
    /// Returns the address of a page of the account's settings.
    pub fn settings_path(&self, rest: &str) -> String {
        match self.0.owner.is_organization {
            true => format!("/org/{}/settings/{rest}", self.0.owner.name),
            false => format!("/user/settings/{rest}"),
        }
    }
}

impl OwnedApp {
    /// Returns the address of one of the app's pages.
    pub fn path(&self, rest: &str) -> String {
        self.0.settings_path(&format!("apps/{}{rest}", self.1.slug))
    }
}

impl FromRequestParts<Arc<AppState>> for AppOwner {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let viewer = parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous);
        let namespace = match path_parameters::<AppPath>(parts).await?.org {
            Some(_) => Org::<Owners>::from_request_parts(parts, state)
                .await?
                .into_inner(),
            None => {
                ApiError::require(authorize_account(&viewer, Level::Write, Category::User))?;
                domain::permissions::privileged_user(&viewer)
                    .ok_or_else(|| ApiError::forbidden(Reason::PublicOnly))?
                    .into()
            }
        };
        if !parts.method.is_safe() {
            // An app can get any permission, so the caller's token must have them all.
            ApiError::refuse_delegated(&viewer)?;
            ApiError::require(authorize_unlimited(&viewer))?;
            for category in [Category::Repository, Category::Issue, Category::Package] {
                ApiError::require(authorize_account(&viewer, Level::Write, category))?;
            }
            if viewer.signed_in().is_some_and(|it| {
                !it.scopes.packages().is_empty()
                    || !it
                        .scopes
                        .has(Level::Write, domain::tokens::TokenPermission::Workflows)
            }) {
                return Err(ApiError::forbidden(Reason::NotPermitted));
            }
        }
        Ok(Self(namespace))
    }
}

impl FromRequestParts<Arc<AppState>> for OwnedApp {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let owner = Box::pin(AppOwner::from_request_parts(parts, state)).await?;
        let slug = path_parameters::<AppPath>(parts)
            .await?
            .app
            .unwrap_or_default();
        let app = state
            .forge
            .apps()
            .by_slug(&slug)
            .await?
            .filter(|it| it.owner_id == owner.0.owner.id);
        Ok(Self(owner, app.ok_or_else(ApiError::not_found)?))
    }
}
