//! Challenges, and the form that carries one to the authenticator and back.

use frontend_core::signed_token::{Purpose, SigningKey};
use frontend_ui::components::{Alert, Button};
use frontend_ui::form::Form;
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use platform_db::{Db, Guard, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use webauthn_rs::prelude::{Url, Webauthn, WebauthnBuilder};

use crate::error::PasskeyError;
use crate::limits::{CHALLENGE_LIFE, SWEEP_ROWS, USED_CHALLENGE_LIFE};

/// The library's state of a registration or a sign-in. It holds nothing secret.
pub(crate) trait Ceremony: Serialize + DeserializeOwned {
    /// The context of the key that signs it.
    const PURPOSE: &'static str;
    /// The method of `navigator.credentials` that answers it.
    const METHOD: &'static str;
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Challenge<T> {
    id: i64,
    /// The CSRF token, which ties the challenge to one browser and its session.
    browser: String,
    pub(crate) state: T,
}

/// Returns the relying party for the address at which the visitor sees the site.
pub(crate) fn relying_party(visitor: &Visitor) -> Result<Webauthn, PasskeyError> {
    let origin = visitor.base().origin();
    let unsuitable = || PasskeyError::Address(origin.to_owned());
    let url = Url::parse(origin).map_err(|_| unsuitable())?;
    let is_local = |host: &str| host.rsplit('.').next() == Some("localhost");
    let host = url.domain();
    let host = host.filter(|host| visitor.base().is_secure() || is_local(host));
    let builder = WebauthnBuilder::new(host.ok_or_else(unsuitable)?, &url)?;
    Ok(builder.rp_name("DevFlow Code").build()?)
}

impl<T: Ceremony> Challenge<T> {
    /// Completes a form with a new challenge. `options` are those of the browser's method, which the
    /// script calls at once unless the form shows an error.
    pub(crate) async fn form(
        visitor: &Visitor,
        form: Form,
        state: T,
        options: &Value,
        label: &str,
    ) -> Result<Markup, PasskeyError> {
        let challenge = Self {
            id: visitor.state().forge.db.new_id(),
            browser: visitor.csrf_token(),
            state,
        };
        let key = SigningKey::of(visitor.state(), Purpose::Module(T::PURPOSE)).await?;
        let button = Button::submit(label).primary().icon(icons::LuFingerprint);
        let form = form
            .hidden(
                "challenge",
                key.sign(&challenge, visitor.now().plus(CHALLENGE_LIFE)),
            )
            .hidden("credential", "")
            .markup(html! { div data-passkey-error hidden { (Alert::error("")) } })
            .button(button.class("needs-script"));
        Ok(html! {
            noscript { (Alert::warning("Passkeys need JavaScript.")) }
            div data-passkey=(T::METHOD) data-options=(options) { (form) }
        })
    }

    /// Returns the challenge of a submitted form, if it is this browser's and has not expired.
    pub(crate) async fn verify(visitor: &Visitor, signed: &str) -> Result<Self, PasskeyError> {
        let key = SigningKey::of(visitor.state(), Purpose::Module(T::PURPOSE)).await?;
        let challenge = key.verify::<Self>(signed, visitor.now());
        let challenge = challenge.filter(|challenge| challenge.browser == visitor.csrf_token());
        challenge.ok_or(PasskeyError::Challenge)
    }

    /// Returns the statement that uses the challenge up. It fails its batch the second time.
    pub(crate) fn consume(&self, db: &Db) -> Statement {
        let insert = "INSERT INTO used_passkey_challenges (id, expires) VALUES ($1, $2) \
                      ON CONFLICT DO NOTHING";
        sql!(insert, self.id, db.now().plus(USED_CHALLENGE_LIFE)).guarded(Guard::Rows(1))
    }
}

/// Deletes the used challenges that have expired.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Sweep;

impl Job for Sweep {
    const NAME: &'static str = "passkey.sweep";
}

pub(crate) async fn sweep(db: Db, _: Sweep) -> Result<Progress, JobError> {
    let delete = "DELETE FROM used_passkey_challenges WHERE id IN \
                  (SELECT id FROM used_passkey_challenges WHERE expires < $1 ORDER BY expires LIMIT $2)";
    let deleted = db.execute(sql!(delete, db.now(), SWEEP_ROWS)).await?;
    Ok(Progress::more_if(deleted.changed(0) == SWEEP_ROWS))
}
