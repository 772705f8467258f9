//! The applications that users register.

use domain::audit::Event;
use domain::{AccountId, Page, Slice, User};
use platform_db::{Batch, DbError, Guard, id_type, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::error::ApplicationError;
use crate::limits::{APPLICATIONS_PER_ACCOUNT, NAME_CHARS, REDIRECT_URIS};
use crate::{OauthModule, authorization, redirect_uri, secret};

id_type! {
    /// The id of an application.
    pub(crate) struct ApplicationId;
}

const SELECT: &str = "SELECT id, owner_id, client_id, name, redirect_uris, secret_hash, \
     skips_consent, created FROM oauth_applications";

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Application {
    pub(crate) id: ApplicationId,
    owner_id: AccountId,
    pub(crate) client_id: String,
    pub(crate) name: String,
    /// One on each line.
    pub(crate) redirect_uris: String,
    /// Absent for a public client.
    secret_hash: Option<String>,
    /// Whether a public client gets a code without a question once the user has agreed.
    pub(crate) skips_consent: bool,
    pub(crate) created: Timestamp,
}

/// The settings of an application.
#[derive(Clone, Debug, Default)]
pub(crate) struct Settings {
    pub(crate) name: String,
    pub(crate) redirect_uris: Vec<String>,
    pub(crate) is_confidential: bool,
    pub(crate) skips_consent: bool,
}

/// An application as it was stored, with its secret if that is new.
pub(crate) struct Saved {
    pub(crate) application: Application,
    pub(crate) secret: Option<String>,
}

impl Application {
    pub(crate) fn is_confidential(&self) -> bool {
        self.secret_hash.is_some()
    }

    pub(crate) fn settings(&self) -> Settings {
        Settings {
            name: self.name.clone(),
            redirect_uris: self.redirect_uris.lines().map(str::to_owned).collect(),
            is_confidential: self.is_confidential(),
            skips_consent: self.skips_consent,
        }
    }

    fn event(&self, action: &'static str) -> Event {
        Event::new(action, &self.name)
            .owner(self.owner_id)
            .detail("client_id", &self.client_id)
            .detail("confidential", self.is_confidential())
            .detail("redirect_uris", self.redirect_uris.replace('\n', " "))
    }
}

impl Settings {
    /// Returns the name and the redirect URIs as they are stored.
    fn check(&self) -> Result<(String, String), ApplicationError> {
        let invalid = |field, problem| Err(ApplicationError::Invalid { field, problem });
        let name = self.name.trim();
        if !(1..=NAME_CHARS).contains(&name.chars().count()) || name.contains(char::is_control) {
            let problem = format!("a name has 1 to {NAME_CHARS} characters on one line");
            return invalid("name", problem);
        }
        let is_blank = |c: char| c.is_whitespace() || c == '\u{feff}';
        let uris = self.redirect_uris.iter();
        let uris = uris.map(|uri| uri.trim_matches(is_blank));
        let uris: Vec<_> = uris.filter(|uri| !uri.is_empty()).collect();
        if !(1..=REDIRECT_URIS).contains(&uris.len()) {
            let problem = format!("an application has 1 to {REDIRECT_URIS} redirect URIs");
            return invalid("redirect_uris", problem);
        }
        for uri in &uris {
            if let Err(problem) = redirect_uri::parse(uri) {
                return invalid("redirect_uris", format!("the URI “{uri:.80}” {problem}"));
            }
        }
        Ok((name.to_owned(), uris.join("\n")))
    }
}

impl OauthModule {
    /// Lists an account's applications, newest first.
    pub(crate) async fn applications(
        &self,
        owner: &User,
        slice: Slice,
    ) -> Result<Page<Application>, DbError> {
        let query = format!("{SELECT} WHERE owner_id = $1 ORDER BY created DESC, id");
        self.db.fetch_page(sql!(query, owner.id), slice).await
    }

    pub(crate) async fn application(
        &self,
        owner: &User,
        id: i64,
    ) -> Result<Application, ApplicationError> {
        let query = format!("{SELECT} WHERE id = $1 AND owner_id = $2");
        let found = self.db.fetch_optional(sql!(query, id, owner.id)).await?;
        found.ok_or(ApplicationError::NotFound)
    }

    pub(crate) async fn create_application(
        &self,
        owner: &User,
        settings: &Settings,
    ) -> Result<Saved, ApplicationError> {
        let (name, redirect_uris) = settings.check()?;
        let secret = settings.is_confidential.then(|| self.new_client_secret());
        let application = Application {
            id: ApplicationId(self.db.new_id()),
            owner_id: owner.id,
            client_id: format!("{:032x}", self.state.runtime.random.id128()),
            name,
            redirect_uris,
            secret_hash: secret.as_deref().map(secret::hash),
            skips_consent: settings.skips_consent,
            created: self.db.now(),
        };
        let is_full = "SELECT owner_id FROM oauth_applications WHERE owner_id = $1 \
                       GROUP BY owner_id HAVING count(*) >= $2";
        let batch = vec![
            sql!(is_full, owner.id, APPLICATIONS_PER_ACCOUNT).guarded(Guard::Rows(0)),
            sql!(
                "INSERT INTO oauth_applications (id, owner_id, client_id, name, redirect_uris, \
                 secret_hash, skips_consent, created) VALUES ($1, $2, $3, $4, $5, $6, $7, $8)",
                application.id,
                application.owner_id,
                application.client_id,
                application.name,
                application.redirect_uris,
                application.secret_hash,
                application.skips_consent,
                application.created,
            ),
            (application.event("oauth_application.create")).statement(&self.db),
        ];
        let stored = self.db.execute(batch).await;
        stored.map_err(|error| ApplicationError::TooMany.if_guard_failed(error))?;
        Ok(Saved {
            application,
            secret,
        })
    }

    /// Changes an application. A confidential one gets a new secret on request, or if it has none.
    pub(crate) async fn edit_application(
        &self,
        old: &Application,
        settings: &Settings,
        renews_secret: bool,
    ) -> Result<Saved, ApplicationError> {
        let (name, redirect_uris) = settings.check()?;
        let needs_secret = settings.is_confidential && (renews_secret || !old.is_confidential());
        let secret = needs_secret.then(|| self.new_client_secret());
        let kept = old.secret_hash.clone().filter(|_| settings.is_confidential);
        let application = Application {
            name,
            redirect_uris,
            secret_hash: secret.as_deref().map(secret::hash).or(kept),
            skips_consent: settings.skips_consent,
            ..old.clone()
        };
        // The guard keeps an edit from restoring a secret that was replaced meanwhile.
        let update = sql!(
            "UPDATE oauth_applications SET name = $1, redirect_uris = $2, secret_hash = $3, \
             skips_consent = $4 WHERE id = $5 AND COALESCE(secret_hash, '') = $6",
            application.name,
            application.redirect_uris,
            application.secret_hash,
            application.skips_consent,
            application.id,
            old.secret_hash.as_deref().unwrap_or_default(),
        );
        let event = application.event("oauth_application.edit");
        let event = event.detail("new_secret", needs_secret).statement(&self.db);
        let mut batch = Batch::from(vec![update.guarded(Guard::Rows(1)), event]);
        if old.is_confidential() && !settings.is_confidential {
            // Their codes and refresh tokens were protected by the secret.
            batch.extend(authorization::end(&sql!("client_id = $1", old.client_id)));
        }
        let stored = self.db.execute(batch).await;
        stored.map_err(|error| ApplicationError::Changed.if_guard_failed(error))?;
        Ok(Saved {
            application,
            secret,
        })
    }

    /// Deletes an application with its grants and tokens.
    pub(crate) async fn delete_application(
        &self,
        application: &Application,
    ) -> Result<(), ApplicationError> {
        let client_id = &application.client_id;
        let delete = "DELETE FROM oauth_applications WHERE id = $1";
        let mut batch = vec![
            sql!(delete, application.id).guarded(Guard::Rows(1)),
            sql!("DELETE FROM oauth_grants WHERE client_id = $1", client_id),
            (application.event("oauth_application.delete")).statement(&self.db),
        ];
        batch.extend(authorization::end(&sql!("client_id = $1", client_id)));
        let deleted = self.db.execute(batch).await.map(drop);
        deleted.map_err(|error| ApplicationError::NotFound.if_guard_failed(error))
    }

    fn new_client_secret(&self) -> String {
        format!("dfs_{}", secret::generate(&*self.state.runtime.random))
    }
}
