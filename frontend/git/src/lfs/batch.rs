use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::response::Response;
use chunking::BlobId;
use domain::lfs::{Begun, LfsObject};
use domain::limits::LFS_BATCH;
use frontend_ssh::Operation;
use git_wire::lfs::{Batch, Named, Operation as Wanted, SHA256, Transfer};
use http::{HeaderValue, StatusCode, header};
use serde::Serialize;
use serde_json::{Value, json};

use super::LfsError;
use super::enter::{Entered, enter};
use super::error::answer;
use super::json::read_json;
use super::parts;
use super::store::too_large;
use crate::GitState;
use crate::limits::LFS_GRANT_LIFE;
use frontend_core::admission::Cost;
use frontend_core::request::BaseUrl;

/// What a client names, if it is a name.
pub(super) fn object(named: &Named) -> Option<LfsObject> {
    let id = parse_id(&named.oid)?;
    let size = u64::try_from(named.size).ok()?;
    Some(LfsObject { id, size })
}

/// A SHA-256 as LFS writes it: in lower case.
pub(crate) fn parse_id(text: &str) -> Option<BlobId> {
    let is_lower = !text.bytes().any(|byte| byte.is_ascii_uppercase());
    is_lower.then(|| text.parse().ok()).flatten()
}

/// Where an object can be sent to or had from.
#[derive(Debug, Serialize)]
pub(super) struct Action {
    href: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    header: Option<Value>,
    expires_in: u64,
}

/// `POST …/info/lfs/objects/batch`.
pub(super) async fn batch(
    State(state): State<Arc<GitState>>,
    Path((owner, name)): Path<(String, String)>,
    request: Request,
) -> Result<Response, LfsError> {
    let (parts, body) = request.into_parts();
    let batch = read_json(&state, &parts, body, |body| Batch::read(body, LFS_BATCH)).await?;
    let operation = match batch.operation {
        Wanted::Download => Operation::Download,
        Wanted::Upload => Operation::Upload,
    };
    let entered = enter(&state, &parts, (&owner, &name), operation).await?;
    let _permit = state.requests.enter(entered.tenant, Cost::ONE).await?;
    let ids: Vec<BlobId> = batch
        .objects
        .iter()
        .filter_map(|named| Some(object(named)?.id))
        .collect();
    let known = Known {
        present: state.forge.lfs.find(entered.repository.key, &ids).await?,
        begun: match batch.transfer() {
            Transfer::Multipart => Some(entered.begun(&state, &ids).await?),
            Transfer::Basic | Transfer::Tus => None,
        },
    };
    let links = Links {
        root: root(&BaseUrl::from_parts(&parts), &entered),
        authorization: parts.headers.get(header::AUTHORIZATION).cloned(),
    };
    let most = state.config.lfs_max_object_bytes;
    let objects: Vec<Value> = batch
        .objects
        .iter()
        .map(|named| describe(named, batch.operation, &known, &links, most))
        .collect();
    Ok(answer(
        StatusCode::OK,
        &json!({ "transfer": batch.transfer().name(), "objects": objects, "hash_algo": SHA256 }),
    ))
}

/// The address of LFS in a repository, without a slash at its end.
pub(super) fn root(base: &BaseUrl, entered: &Entered) -> String {
    let repository = &entered.repository;
    let (owner, name) = (&repository.owner.name, &repository.name);
    format!("{}/{owner}/{name}.git/info/lfs", base.as_str())
}

/// What the repository has of the objects in a batch.
struct Known {
    present: Vec<LfsObject>,
    /// What came of others, if they travel in parts.
    begun: Option<Begun>,
}

pub(super) struct Links {
    root: String,
    /// What the client proved itself with, which it shows again with each object.
    authorization: Option<HeaderValue>,
}

impl Links {
    pub(super) fn action(&self, path: String) -> Action {
        let shown = self.authorization.as_ref();
        let shown = shown.and_then(|value| value.to_str().ok());
        Action {
            href: format!("{}/{path}", self.root),
            header: shown.map(|value| json!({ "Authorization": value })),
            expires_in: LFS_GRANT_LIFE.as_secs(),
        }
    }
}

fn describe(named: &Named, wanted: Wanted, known: &Known, links: &Links, most: u64) -> Value {
    let (oid, size) = (&named.oid, named.size);
    let refuse = |code: u16, message: &str| json!({ "oid": oid, "size": size, "error": { "code": code, "message": message } });
    let Some(object) = object(named) else {
        return refuse(
            422,
            "an oid is a SHA-256 in lower case, and a size not negative",
        );
    };
    let has = known.present.iter().find(|has| has.id == object.id);
    if has.is_some_and(|has| has.size != object.size) {
        return refuse(422, "the object has another size");
    }
    let actions = match (wanted, has.is_some()) {
        (Wanted::Download, true) => {
            json!({ "download": links.action(format!("objects/{oid}")) })
        }
        (Wanted::Download, false) => return refuse(404, "the repository has no such object"),
        // Nothing to do.
        (Wanted::Upload, true) => return json!({ "oid": oid, "size": size }),
        (Wanted::Upload, false) if object.size > most => {
            return refuse(422, &too_large(object.size, most).message);
        }
        (Wanted::Upload, false) => match &known.begun {
            Some(begun) => parts::actions(links, object, begun),
            None => json!({
                "upload": links.action(format!("objects/{oid}/{size}")),
                "verify": links.action("verify".to_owned()),
            }),
        },
    };
    let authenticated = links.authorization.is_some();
    json!({ "oid": oid, "size": size, "authenticated": authenticated, "actions": actions })
}
