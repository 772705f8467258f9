//! Logging in for clients that exchange Basic credentials for a bearer token whenever they get a 401.

use frontend_core::auth::presented_token;
use http::header;

use crate::{Context, Error, Result};

impl Context {
    /// Returns the access token of the request's Basic credentials. For a password it returns a
    /// [grant](Self::grant) for this registry, so that repeated logins store nothing.
    #[boxed::future]
    pub async fn bearer_token(&self) -> Result<String> {
        self.user_name()?;
        // A grant, in the header or in the query, must not renew itself.
        let is_basic = self
            .header(header::AUTHORIZATION)
            .is_some_and(|it| it.starts_with("Basic "));
        if !is_basic || self.parts.uri.query().is_some() {
            return Err(Error::sign_in());
        }
        match presented_token(&self.parts.headers) {
            Some(token) => Ok(token.reveal().to_owned()),
            None => Ok(self.grant(&[]).await?.0),
        }
    }
}
