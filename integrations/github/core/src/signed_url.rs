//! URLs of downloads that need no credentials for a few minutes.
//!
//! A signature names one URL and the credentials that requested it. They are checked again when it is used.

use axum::extract::Request;
use domain::permissions::Means;
use domain::{AccountId, Repository, TokenId};
use frontend_core::AppState;
use frontend_core::api::SignedViewer;
use frontend_core::request::Peer;
use frontend_core::signed_token::{Purpose, SigningKey};
use platform_db::ReadPoint;
use runtime::Timestamp;

use crate::{Context, Error, Result, Urls};

const PURPOSE: Purpose = Purpose::Module("DevFlow Code 2027-01-02 URLs of downloads");
const PARAMETER: &str = "&sig=";

/// A URL stays the same for this time, so that entity tags hold, and then works for as long again.
const PERIOD_MILLIS: u64 = 300_000;

/// The account, its token unless it used the password, and when the account last changed.
type Credentials = (AccountId, Option<i64>, Timestamp);

/// Signs URLs for one caller.
#[derive(Debug)]
pub struct UrlSigner {
    key: SigningKey,
    credentials: Credentials,
    until: Timestamp,
    urls: Urls,
}

fn digest(target: &str) -> String {
    blake3::hash(target.as_bytes()).to_hex()[..32].to_owned()
}

impl UrlSigner {
    /// Returns a signer, unless everybody may read the repository or the caller acts as someone else.
    #[boxed::future]
    pub async fn new(cx: &Context, repository: &Repository) -> Result<Option<Self>> {
        let is_open = repository.is_public() && !cx.state.site().requires_sign_in;
        let Some(caller) = cx
            .viewer
            .signed_in()
            .filter(|it| !is_open && it.sudo_by.is_none())
        else {
            return Ok(None);
        };
        let token = match caller.means {
            Means::Token(id) | Means::Session(id) => Some(id.0),
            Means::Password => None,
            _ => return Ok(None),
        };
        Ok(Some(Self {
            key: SigningKey::of(&cx.state, PURPOSE).await?,
            credentials: (caller.user.id, token, caller.user.updated),
            until: Timestamp(
                (cx.state.forge.db.now().millis() / PERIOD_MILLIS + 2) * PERIOD_MILLIS,
            ),
            urls: cx.urls.clone(),
        }))
    }

    /// Returns the URL of a route of a repository. `rest` must have a query.
    pub fn sign(&self, repository: &Repository, rest: &str) -> String {
        let target = format!("/repos/{}{rest}", repository.full_name());
        self.urls.api(format!(
            "{target}{PARAMETER}{}",
            self.key
                .sign(&(self.credentials, digest(&target)), self.until)
        ))
    }
}

/// Gives a read of a signed URL its viewer.
pub(crate) async fn authenticate(state: &AppState, request: &mut Request) -> Result<()> {
    let uri = request.uri().clone();
    let signed = uri
        .path_and_query()
        .and_then(|it| it.as_str().rsplit_once(PARAMETER));
    let Some((target, signature)) =
        signed.filter(|it| it.0.contains('?') && request.method().is_safe())
    else {
        return Ok(());
    };
    let content = SigningKey::of(state, PURPOSE)
        .await?
        .verify::<(Credentials, String)>(signature, state.forge.db.now());
    let ((account, token, updated), _) = content
        .filter(|it| it.1 == digest(target))
        .ok_or_else(|| Error::forbidden("the URL's signature is wrong or has expired"))?;
    let means = token.map_or(Means::Password, |id| Means::Token(TokenId(id)));
    let viewer = state
        .forge
        .viewer_of(account, means, updated, ReadPoint::Linearizable)
        .await?;
    let peer = Peer::of(request.extensions());
    let viewer = state.forge.allow_lists.locate(viewer, peer.0).await?;
    request.extensions_mut().insert(SignedViewer(viewer));
    Ok(())
}
