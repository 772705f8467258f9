//! The claims about a user, in ID tokens and at the userinfo endpoint.

use domain::User;
use domain::permissions::ACCESS_IN_EFFECT;
use frontend_core::api::user::avatar_url;
use frontend_core::request::BaseUrl;
use platform_db::{DbError, sql};
use serde_json::{Value, json};

use crate::OauthModule;
use crate::authorization::Authorization;
use crate::error::ProtocolError;
use crate::limits::{ACCESS_TOKEN_LIFE, GROUPS};
use crate::scope::Scope;

pub(crate) const CLAIMS: &str = "aud auth_time email email_verified exp groups iat iss name nonce \
     picture preferred_username profile sub updated_at website";

impl OauthModule {
    /// Returns the claims that a scope releases.
    pub(crate) async fn claims(
        &self,
        user: &User,
        scope: &Scope,
        base: &BaseUrl,
    ) -> Result<Value, DbError> {
        let mut claims = json!({"sub": user.id.to_string()});
        if scope.has("profile") {
            let full_name = Some(&user.full_name).filter(|name| !name.is_empty());
            claims["name"] = json!(full_name.unwrap_or(&user.name));
            claims["preferred_username"] = json!(user.name);
            claims["profile"] = json!(format!("{}/{}", base.as_str(), user.name));
            claims["picture"] = json!(avatar_url(&user.into(), base));
            claims["updated_at"] = json!(user.updated.seconds());
            if !user.website.is_empty() {
                claims["website"] = json!(user.website);
            }
        }
        if scope.has("email") && !user.email.is_empty() {
            claims["email"] = json!(user.email);
            claims["email_verified"] = json!(user.is_email_verified);
        }
        if scope.has("groups") {
            claims["groups"] = json!(self.groups(user, scope.is_public_only()).await?);
        }
        Ok(claims)
    }

    /// Returns a user's organisations, and as `organisation:team` their teams with the parent teams.
    async fn groups(&self, user: &User, is_public_only: bool) -> Result<Vec<String>, DbError> {
        let is_listed = match is_public_only {
            true => "o.is_deleted = 0 AND o.visibility = 'public'",
            false => "o.is_deleted = 0",
        };
        let is_listed = format!(
            "{is_listed} AND o.id IN (SELECT a.owner_id FROM access a WHERE a.account_id = $1 \
             AND a.repository_id + 0 = 0 AND {ACCESS_IN_EFFECT})"
        );
        let query = format!(
            "SELECT o.name AS name FROM organization_members m \
             JOIN users o ON o.id = m.organization_id WHERE m.account_id = $1 AND {is_listed} \
             UNION SELECT o.name || ':' || t.name_key AS name FROM team_members m \
             JOIN team_ancestors a ON a.team_id = m.team_id JOIN teams t ON t.id = a.ancestor_id \
             JOIN users o ON o.id = t.organization_id WHERE m.account_id = $1 AND {is_listed} \
             ORDER BY name LIMIT $2"
        );
        self.db.fetch_all(sql!(query, user.id, GROUPS)).await
    }

    /// Returns a signed ID token. Only the one for the code has the nonce.
    pub(crate) async fn id_token(
        &self,
        user: &User,
        authorization: &Authorization,
        scope: &Scope,
        base: &BaseUrl,
    ) -> Result<String, ProtocolError> {
        let mut claims = self.claims(user, scope, base).await?;
        let now = self.db.now();
        claims["iss"] = json!(base.as_str());
        claims["aud"] = json!(authorization.client_id);
        claims["iat"] = json!(now.seconds());
        claims["exp"] = json!(now.plus(ACCESS_TOKEN_LIFE).seconds());
        claims["auth_time"] = json!(authorization.signed_in.seconds());
        if let (Some(nonce), false) = (&authorization.nonce, authorization.is_code_used()) {
            claims["nonce"] = json!(nonce);
        }
        Ok(self.signer.sign(&self.state.forge, &claims).await?)
    }
}
