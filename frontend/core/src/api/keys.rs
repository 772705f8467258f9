//! The requests that the SSH keys of accounts and deploy keys share.

use domain::keys::{Key, KeyOwner, NewKey};
use domain::{KeyId, Page};
use serde::Deserialize;
use utoipa::ToSchema;

use crate::AppState;
use crate::api::ApiError;
use crate::api::paging::Paging;

/// Options for adding an SSH key.
#[derive(Debug, Deserialize, ToSchema)]
pub struct CreateKeyOption {
    title: String,
    /// The public key, in OpenSSH or RFC 4716 format.
    key: String,
    /// Whether the key may only fetch.
    #[serde(default)]
    pub read_only: bool,
}

impl CreateKeyOption {
    /// Returns the key to add.
    pub fn new_key(&self) -> NewKey<'_> {
        NewKey {
            title: &self.title,
            text: &self.key,
            read_only: self.read_only,
        }
    }
}

/// The filters of a key list.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub struct KeyQuery {
    /// Only the key with this fingerprint.
    pub fingerprint: Option<String>,
    /// Only the key with this id. Ignored if `fingerprint` is present.
    pub key_id: Option<i64>,
}

/// Returns a page of the owner's keys, or the one key that the query selects.
#[boxed::future]
pub async fn list_keys(
    state: &AppState,
    owner: KeyOwner,
    paging: &Paging,
    query: &KeyQuery,
) -> Result<Page<Key>, ApiError> {
    let keys = &state.forge.keys;
    let key = match (&query.fingerprint, query.key_id) {
        (None, None) => return Ok(keys.list(owner, paging.slice()).await?),
        (Some(fingerprint), _) => keys.find(owner, fingerprint).await?,
        (None, Some(id)) => keys.get(owner, KeyId(id)).await?,
    };
    Ok(Page {
        total: key.iter().count() as u64,
        items: key.into_iter().collect(),
    })
}
