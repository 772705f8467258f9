//! The services, the viewer and the addresses with which a response is built.

use std::convert::Infallible;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::accounts::Owner;
use domain::tokens::{ACTIONS_ACCOUNT, ACTIONS_NAME};
use domain::{User, Viewer};
use frontend_core::AppState;
use frontend_core::request::BaseUrl;
use http::request::Parts;
use runtime::Timestamp;

use crate::models::{BOT_SUFFIX, account_name};
use crate::{Error, Result, Urls};

/// The state that every handler and every loader of a model needs.
#[derive(Clone, Debug)]
pub struct Context {
    /// The frontend's services.
    pub state: Arc<AppState>,
    /// The caller.
    pub viewer: Viewer,
    /// The addresses as the caller sees them.
    pub urls: Urls,
}

impl Context {
    /// Creates the context for work without a request, such as building a webhook's payload.
    pub fn new(state: &Arc<AppState>, viewer: Viewer) -> Self {
        Self {
            state: Arc::clone(state),
            viewer,
            urls: Urls::new(state.base_url()),
        }
    }

    /// Returns the URL of the front page.
    pub fn base(&self) -> &BaseUrl {
        self.urls.base()
    }

    /// Returns the caller's account, or fails with 401. It checks no scope.
    pub fn user(&self) -> Result<&User> {
        self.viewer.user().ok_or_else(Error::unauthenticated)
    }

    /// Finds a bot, or a user or organisation that the caller may see. `@me` is the caller, and
    /// `app/name` is `name[bot]`.
    #[boxed::future]
    pub async fn find_account(&self, login: &str) -> Result<Option<Owner>> {
        if login == "@me" {
            return Ok(Some(self.user()?.into()));
        }
        let app = login
            .strip_prefix("app/")
            .map(|app| format!("{app}{BOT_SUFFIX}"));
        let name = account_name(app.as_deref().unwrap_or(login));
        let forge = &self.state.forge;
        if !name.ends_with(BOT_SUFFIX) {
            let found = forge.organizations.namespace(&self.viewer, name).await?;
            return Ok(found.map(|namespace| namespace.owner));
        }
        let stored = forge.accounts.by_name_even_disabled(name).await?;
        // The account of jobs is stored only when the first job starts.
        let unstored = (name == ACTIONS_NAME)
            .then(|| User::new(ACTIONS_ACCOUNT, name.to_owned(), Timestamp(0)));
        Ok(stored.or(unstored).as_ref().map(Owner::from))
    }
}

impl FromRequestParts<Arc<AppState>> for Context {
    type Rejection = Infallible;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, Infallible> {
        Ok(Self {
            state: Arc::clone(state),
            viewer: parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous),
            urls: Urls::new(BaseUrl::from_parts(parts)),
        })
    }
}
