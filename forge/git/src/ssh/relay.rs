//! Relays an SSH command for confined content to a frontend of its region, without storing anything.
//!
//! The command travels over a WebSocket to the region's HTTP route, because load balancers pass no other two-way
//! stream. A signed ticket names the client's credential, which the other frontend checks again.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use base64::prelude::{BASE64_STANDARD, Engine};
use frontend_core::auth::Proof;
use frontend_core::request::{Peer, RELAYED_HEADER};
use frontend_core::routing::get;
use frontend_core::signed_token::{Purpose, SigningKey};
use frontend_ssh::{Call, Command, Status};
use http::{Method, StatusCode, header};
use hyper_util::rt::TokioIo;
use platform_outbound::HttpRequest;
use serde::{Deserialize, Serialize};
use storage_node_api::residency::Confined;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;

use crate::GitState;
use crate::smart_http::GitError;
use crate::ssh::call::{Arrival, serve};
use crate::ssh::shell::Caller;
use crate::ssh::tunnel::{self, Link};

const PATH: &str = "/-/ssh-relay";
const PURPOSE: Purpose = Purpose::Module("DevFlow Code 2027-01-02 relayed SSH commands");
const SCHEME: &str = "Relay ";
/// The time in which a ticket must be used. It allows for clocks that differ.
const TICKET_LIFE: Duration = Duration::from_secs(120);

/// One command of an authenticated SSH client.
#[derive(Serialize, Deserialize)]
struct Ticket {
    proof: Proof,
    name: String,
    address: IpAddr,
    local_address: IpAddr,
    client_version: String,
    command: Command,
    protocol: String,
    http_url: Option<String>,
}

pub(crate) fn routes() -> Router<Arc<GitState>> {
    Router::new().route(PATH, get(accept))
}

/// Runs a command in the region that may hold its repository.
pub(super) async fn send(
    state: &GitState,
    confined: &Confined,
    call: &mut Call<'_, Caller>,
    http_url: Option<String>,
) -> Result<Status, GitError> {
    let residency = state.storage.residency();
    let route = residency
        .route(confined.domain)
        .ok_or_else(|| GitError::new(StatusCode::MISDIRECTED_REQUEST, confined.to_string()))?;
    let ticket = Ticket {
        proof: Proof::of(&call.caller.viewer),
        name: call.caller.name.clone(),
        address: call.address,
        local_address: call.local_address,
        client_version: call.client_version.clone(),
        command: call.command.clone(),
        protocol: call.protocol.clone(),
        http_url,
    };
    let ticket = SigningKey::of(state, PURPOSE)
        .await?
        .sign(&ticket, state.runtime.clock.now().plus(TICKET_LIFE));
    let failed = |what: &str| {
        let message = format!(
            "this content is confined to the region {}, {what}",
            confined.regions.join(" or ")
        );
        GitError::new(StatusCode::SERVICE_UNAVAILABLE, message)
    };
    let link = connect(state, route, &ticket).await.map_err(|error| {
        tracing::warn!(%error, "cannot relay an SSH command for confined content");
        failed("which cannot be reached over SSH; try again, or use HTTPS")
    })?;
    tunnel::call(link, &*state.runtime.clock, call)
        .await
        .ok_or_else(|| failed("and the connection to it broke; a push may have taken effect"))
}

async fn connect(
    state: &GitState,
    route: &str,
    ticket: &str,
) -> Result<Box<dyn Link>, Box<dyn std::error::Error + Send + Sync>> {
    let client = state
        .relay_client
        .get_or_init(|| state.config.relay_client.as_ref()?.for_upgrades().ok());
    let mut key = [0; 16];
    state.runtime.random.fill(&mut key);
    let mut request = HttpRequest::new(Method::GET, format!("{route}{PATH}").parse()?);
    request.max_redirects = 0;
    for (name, value) in [
        ("connection", "upgrade"),
        ("upgrade", "websocket"),
        ("sec-websocket-version", "13"),
        ("sec-websocket-key", &BASE64_STANDARD.encode(key)),
        ("authorization", &format!("{SCHEME}{ticket}")),
        (RELAYED_HEADER, "1"),
    ] {
        request.headers.insert(name, value.parse()?);
    }
    let response = client
        .as_ref()
        .ok_or("there is no HTTP client")?
        .send(request)
        .await?;
    match response.status() {
        StatusCode::SWITCHING_PROTOCOLS => Ok(Box::new(response.upgrade().await?)),
        StatusCode::UPGRADE_REQUIRED => {
            Err("the route's proxy does not pass WebSocket upgrades".into())
        }
        status => Err(format!("the route responded with {status}").into()),
    }
}

async fn accept(
    State(state): State<Arc<GitState>>,
    mut request: Request,
) -> Result<Response, GitError> {
    let key = SigningKey::of(&state, PURPOSE).await?;
    let headers = request.headers();
    let ticket = headers
        .get(header::AUTHORIZATION)
        .and_then(|it| it.to_str().ok()?.strip_prefix(SCHEME));
    let ticket: Ticket = ticket
        .and_then(|it| key.verify(it, state.runtime.clock.now()))
        .ok_or_else(GitError::sign_in)?;
    let Some(challenge) = headers
        .get(header::SEC_WEBSOCKET_KEY)
        .filter(|_| headers.contains_key(header::UPGRADE))
    else {
        return Ok(StatusCode::UPGRADE_REQUIRED.into_response());
    };
    let answer = derive_accept_key(challenge.as_bytes());
    let caller = Caller {
        viewer: ticket.proof.viewer(&state, Peer(ticket.address)).await?,
        name: ticket.name,
    };
    let runtime = state.runtime.clone();
    // While the task holds the request, the listener counts its connection.
    let task = async move {
        let Ok(link) = hyper::upgrade::on(&mut request).await else {
            return;
        };
        let command = |[input, output, stderr]: [tokio::io::DuplexStream; 3]| {
            let call = Call {
                caller,
                address: ticket.address,
                local_address: ticket.local_address,
                client_version: ticket.client_version,
                command: ticket.command,
                protocol: ticket.protocol,
                input: Box::new(input),
                output: Box::new(output),
                complaints: Box::new(stderr),
            };
            Box::pin(serve(&state, call, Arrival::Relayed(ticket.http_url)))
        };
        tunnel::serve(Box::new(TokioIo::new(link)), &*state.runtime.clock, command).await;
    };
    runtime.tasks.spawn("relayed SSH command", Box::pin(task));
    let headers = [
        ("connection", "upgrade"),
        ("upgrade", "websocket"),
        ("sec-websocket-accept", &answer),
    ];
    Ok((StatusCode::SWITCHING_PROTOCOLS, headers).into_response())
}
