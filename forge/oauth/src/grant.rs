//! Grants: the scopes to which a user has agreed for a client. Each agreement is a row of its own,
//! because the union of two scopes may allow more than either.

use domain::User;
use domain::audit::Event;
use platform_db::{DbError, Guard, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::client::Client;
use crate::limits::GRANTS_PER_ACCOUNT;
use crate::scope::Scope;
use crate::{OauthModule, authorization};

/// A grant as its user sees it.
#[derive(Debug, Deserialize)]
pub(crate) struct Grant {
    pub(crate) client_id: String,
    pub(crate) scope: Scope,
    pub(crate) created: Timestamp,
    /// The application's name and its owner's; `None` for a built-in client.
    application: Option<String>,
    pub(crate) owner: Option<String>,
}

impl Grant {
    pub(crate) fn client_name(&self) -> String {
        let built_in = || Client::built_in(&self.client_id).map(|client| client.name);
        let name = self.application.clone().or_else(built_in);
        name.unwrap_or_else(|| self.client_id.clone())
    }
}

impl OauthModule {
    /// Lists a user's grants by client, the oldest of each first.
    pub(crate) async fn grants(&self, user: &User) -> Result<Vec<Grant>, DbError> {
        let query = "SELECT g.client_id, g.scope, g.created, a.name AS application, u.name AS owner \
                     FROM oauth_grants g LEFT JOIN oauth_applications a ON a.client_id = g.client_id \
                     LEFT JOIN users u ON u.id = a.owner_id WHERE g.user_id = $1 \
                     ORDER BY g.client_id, g.created LIMIT $2";
        let query = sql!(query, user.id, GRANTS_PER_ACCOUNT);
        self.db.fetch_all(query).await
    }

    /// If the user has agreed to a scope before, returns a statement that fails its batch unless that
    /// grant still exists.
    pub(crate) async fn earlier_grant(
        &self,
        user: &User,
        client: &Client,
        scope: &Scope,
    ) -> Result<Option<Statement>, DbError> {
        let query = "SELECT scope FROM oauth_grants WHERE user_id = $1 AND client_id = $2";
        let granted: Vec<Scope> = self.db.fetch_all(sql!(query, user.id, client.id)).await?;
        let found = granted.iter().find(|granted| granted.covers(scope));
        Ok(found.map(|granted| {
            let exists = format!("{query} AND scope = $3");
            sql!(exists, user.id, client.id, granted.to_string()).guarded(Guard::Rows(1))
        }))
    }

    /// Returns the statements that record a user's agreement. They fail if there are too many.
    pub(crate) fn new_grant(&self, user: &User, client: &Client, scope: &Scope) -> Vec<Statement> {
        let insert = "INSERT INTO oauth_grants (user_id, client_id, scope, created) \
                      VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
        let too_many = "SELECT user_id FROM oauth_grants WHERE user_id = $1 \
                        GROUP BY user_id HAVING count(*) > $2";
        let event = Event::new("oauth_grant.create", &client.name)
            .owner(user.id)
            .detail("client_id", &client.id)
            .detail("scope", scope);
        vec![
            sql!(insert, user.id, client.id, scope.to_string(), self.db.now()),
            sql!(too_many, user.id, GRANTS_PER_ACCOUNT).guarded(Guard::Rows(0)),
            event.statement(&self.db),
        ]
    }

    /// Removes all of a user's grants for one client, with their codes and tokens.
    pub(crate) async fn revoke_grants(&self, user: &User, grant: &Grant) -> Result<(), DbError> {
        let condition = "user_id = $1 AND client_id = $2";
        let delete = format!("DELETE FROM oauth_grants WHERE {condition}");
        let event = Event::new("oauth_grant.revoke", grant.client_name())
            .owner(user.id)
            .detail("client_id", &grant.client_id);
        let mut batch = vec![
            sql!(delete, user.id, grant.client_id),
            event.statement(&self.db),
        ];
        batch.extend(authorization::end(&sql!(
            condition,
            user.id,
            grant.client_id
        )));
        self.db.execute(batch).await.map(drop)
    }
}
