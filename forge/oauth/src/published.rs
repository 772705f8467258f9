//! Revokes the refresh tokens and the client secrets that were published.

use domain::AccountId;
use domain::audit::Event;
use domain::published::{CredentialsPublished, Revocation};
use platform_db::{Db, Guard, sql};
use platform_jobs::{JobError, Progress};

use crate::{authorization, secret};

pub(crate) async fn revoke(db: Db, event: CredentialsPublished) -> Result<Progress, JobError> {
    let select = "SELECT z.id, z.user_id, z.client_id, coalesce(a.name, z.client_id) AS name \
                  FROM oauth_authorizations z LEFT JOIN oauth_applications a ON a.client_id = z.client_id";
    let authorizations: Vec<(i64, AccountId, String, String)> =
        db.fetch_all(event.select(select, "z.refresh_key")).await?;
    for (id, user, client, name) in authorizations {
        let exists = sql!("SELECT id FROM oauth_authorizations WHERE id = $1", id);
        let mut statements = vec![exists.guarded(Guard::Rows(1))];
        statements.extend(authorization::end(&sql!("id = $1", id)));
        let revocation = Revocation {
            owner: Some(user),
            description: format!("a refresh token for the application \"{name}\""),
            event: Event::new("oauth_token.revoke", name).detail("client_id", client),
            statements,
        };
        event.revoke(&db, revocation).await?;
    }
    let select = "SELECT secret_hash, owner_id, client_id, name FROM oauth_applications";
    let applications: Vec<(String, AccountId, String, String)> =
        db.fetch_all(event.select(select, "secret_hash")).await?;
    for (hash, owner, client, name) in applications {
        // Without any secret, it would be a public client. Nobody knows this one.
        let unknown = secret::hash(&secret::generate(&*db.runtime().random));
        let update = "UPDATE oauth_applications SET secret_hash = $1 WHERE client_id = $2 AND secret_hash = $3";
        let revocation = Revocation {
            owner: Some(owner),
            description: format!("the client secret of the OAuth application \"{name}\""),
            event: Event::new("oauth_application.edit", name).detail("client_id", &client),
            statements: vec![sql!(update, unknown, client, hash).guarded(Guard::Rows(1))],
        };
        event.revoke(&db, revocation).await?;
    }
    Ok(Progress::Done)
}
