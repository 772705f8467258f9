//! Dispatch of the distribution API.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use domain::audit::Actor;
use http::{HeaderValue, Method, StatusCode, header};
use percent_encoding::percent_decode_str;

use crate::bottle::Bottle;
use crate::context::Context;
use crate::endpoint::Endpoint;
use crate::error::{Code, OciError};
use crate::name::ImageName;
use crate::scope::{Action, CATALOG_SCOPE};
use crate::{OciModule, auth, lists, mirror, pull, push, uploads};

/// A response, the `endpoint` label of its metrics, and the scope to name in a challenge.
type Outcome = (Result<Response, OciError>, &'static str, Option<String>);

/// Handles every request below `/v2`.
pub(crate) async fn handle(State(module): State<Arc<OciModule>>, request: Request) -> Response {
    let clock = &module.state.runtime.clock;
    let started = clock.monotonic();
    let context = Context::new(&module, request);
    let (result, endpoint, scope) = dispatch(&context).await;
    context.drain().await;
    let mut response = result.unwrap_or_else(|error| {
        let challenge = match endpoint {
            "token" => "Basic realm=\"DevFlow Code\"".to_owned(),
            _ => auth::challenge(&context.base_url(), &error, scope),
        };
        match error.code {
            Code::Unauthorized => ([(header::WWW_AUTHENTICATE, challenge)], error).into_response(),
            _ => error.into_response(),
        }
    });
    let headers = response.headers_mut();
    headers.insert(
        "docker-distribution-api-version",
        HeaderValue::from_static("registry/2.0"),
    );
    // Tags move and permissions change, so a cache has to revalidate.
    headers
        .entry(header::CACHE_CONTROL)
        .or_insert(HeaderValue::from_static("private, no-cache"));
    let elapsed = clock.monotonic().saturating_sub(started);
    module
        .metrics
        .record(endpoint, &context.parts.method, response.status(), elapsed);
    response
}

async fn dispatch(context: &Context) -> Outcome {
    let path = percent_decode_str(context.parts.uri.path()).decode_utf8_lossy();
    let path = path.strip_prefix("/v2/").unwrap_or_default();
    let method = &context.parts.method;
    match (path, method.as_str()) {
        ("", "GET" | "HEAD") => {
            let checked = context.challenged_caller().await;
            (
                checked.map(|_| Json(serde_json::json!({})).into_response()),
                "base",
                None,
            )
        }
        ("token", "GET" | "POST") => (auth::issue_token(context).await, "token", None),
        ("_catalog", "GET" | "HEAD") => (
            lists::catalog(context).await,
            "catalog",
            Some(CATALOG_SCOPE.to_owned()),
        ),
        ("" | "token" | "_catalog", _) => (Err(method_not_allowed()), "unknown", None),
        _ => match Endpoint::parse(path) {
            Ok((image, endpoint)) => {
                let is_upload = matches!(endpoint, Endpoint::Uploads | Endpoint::Upload(_));
                let action = if method.is_safe() && !is_upload {
                    Action::Pull
                } else {
                    Action::Push
                };
                let result = match action {
                    Action::Pull if !matches!(*method, Method::GET | Method::HEAD) => {
                        Err(method_not_allowed())
                    }
                    Action::Pull => mirror::read(context, &image, &endpoint).await,
                    // Boxed, so that pulls do not move this much larger future.
                    Action::Push => Box::pin(write(context, &image, &endpoint)).await,
                };
                let scope = result.is_err().then(|| action.scope(&image));
                (result, endpoint.label(), scope)
            }
            Err(error) => match Bottle::parse(path).filter(|_| method.is_safe()) {
                Some(bottle) => (Box::pin(bottle.serve(context)).await, "blob", None),
                None => (Err(error), "unknown", None),
            },
        },
    }
}

/// Serves a pull from the local images.
pub(crate) async fn read_local(
    context: &Context,
    image: &ImageName,
    endpoint: &Endpoint<'_>,
) -> Result<Response, OciError> {
    match endpoint {
        Endpoint::Manifest(reference) => pull::manifest(context, image, reference).await,
        Endpoint::Blob(digest) => pull::blob(context, image, digest).await,
        Endpoint::Tags => lists::tags(context, image).await,
        Endpoint::Referrers(digest) => lists::referrers(context, image, digest).await,
        Endpoint::Uploads | Endpoint::Upload(_) => Err(method_not_allowed()),
    }
}

async fn write(
    context: &Context,
    image: &ImageName,
    endpoint: &Endpoint<'_>,
) -> Result<Response, OciError> {
    let caller = context.caller().await?;
    let target = context.open_for_push(&caller, image).await?;
    if target.package().is_err() {
        mirror::check_new_image(context, image).await?;
    }
    let method = context.parts.method.as_str();
    // Layers cause no jobs, and an import is itself a job.
    if matches!(endpoint, Endpoint::Manifest(_)) && registry_core::Migration::current().is_none() {
        context.state.wait_for_backlog(&caller.viewer).await?;
    }
    let permit = uploads::admit(context, &caller).await?;
    let actor = Actor::new(&caller.viewer, Some(context.peer().0));
    let push = push::Push {
        context,
        caller,
        image,
        target,
    };
    let work = async move {
        match (endpoint, method) {
            (Endpoint::Manifest(reference), "PUT") => push.put_manifest(reference.parse()?).await,
            (Endpoint::Manifest(reference), "DELETE") => push.delete_manifest(reference).await,
            (Endpoint::Blob(digest), "DELETE") => push.delete_blob(digest).await,
            (Endpoint::Uploads, "POST") => push.start_upload().await,
            (Endpoint::Upload(id), "GET" | "HEAD") => push.upload_status(id).await,
            (Endpoint::Upload(id), "PATCH") => push.append_chunk(id).await,
            (Endpoint::Upload(id), "PUT") => push.finish_upload(id).await,
            (Endpoint::Upload(id), "DELETE") => push.cancel_upload(id).await,
            _ => Err(method_not_allowed()),
        }
    };
    permit
        .during(actor.scope(work), || context.is_waiting_for_client())
        .await
}

fn method_not_allowed() -> OciError {
    let error = Code::Unsupported.error("this endpoint does not support the method");
    error.with_status(StatusCode::METHOD_NOT_ALLOWED)
}
