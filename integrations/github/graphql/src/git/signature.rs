//! The signatures of commits.

use domain::AccountId;
use frontend_content::{Accounts, Verification};
use git_id::ObjectId;

use super::batch::{Repo, view};
use crate::context::Context;
use crate::engine::{Field, Object, Result, Value};
use crate::limits::PAGE;
use crate::links::Link;

struct Signature {
    verification: Verification,
    email: String,
    signer: Option<AccountId>,
}

#[boxed::future]
pub(super) async fn load(cx: &Context, repo: &Repo, ids: &[ObjectId]) -> Result<Vec<Value>> {
    let (view, mut values) = (view(cx, repo).await?, Vec::new());
    for ids in ids.chunks(PAGE as usize) {
        cx.budget.load(1)?;
        let ids = ids.to_vec();
        let read = view.read(move |objects| {
            let mut found = Vec::new();
            for id in &ids {
                let email = objects
                    .commit(id)?
                    .map(|it| String::from_utf8_lossy(&it.committer.email).into_owned());
                found.push((email.unwrap_or_default(), Verification::read(objects, id)?));
            }
            Ok(found)
        });
        let found = read.await?;
        let emails = found.iter().map(|it| it.0.as_str()).collect();
        let mut accounts = Accounts::load(&cx.state, &cx.viewer, emails).await?;
        for (email, mut verification) in found {
            cx.budget.hold(
                1,
                verification
                    .signed_text()
                    .map_or(0, |it| it.0.len() + it.1.len()),
            )?;
            accounts.verify(&mut verification, &email).await?;
            let signer = accounts
                .get(&email)
                .filter(|it| verification.signer_name() == Some(&it.name))
                .map(|it| it.id);
            values.push(
                (verification.state() != "unsigned")
                    .then(|| {
                        Value::object(Signature {
                            verification,
                            email,
                            signer,
                        })
                    })
                    .into(),
            );
        }
    }
    Ok(values)
}

impl Object for Signature {
    fn type_name(&self) -> &'static str {
        match self
            .verification
            .signed_text()
            .and_then(|it| it.0.split(' ').nth(1))
        {
            Some("PGP") => "GpgSignature",
            Some("SSH") => "SshSignature",
            _ => "UnknownSignature",
        }
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let state = self.verification.state();
        Some(match field.name {
            "email" => self.email.as_str().into(),
            "isValid" => (state == "valid").into(),
            "state" if state == "malformed_signature" => "MALFORMED_SIG".into(),
            "state" => state.to_ascii_uppercase().into(),
            "signer" => self.signer.map(|it| Value::Link(Link::User, it.0)).into(),
            "wasSignedByGitHub" => (state == "valid" && self.signer.is_none()).into(),
            "keyFingerprint" => self.verification.ssh_fingerprint().into(),
            "signature" => self.verification.signed_text().map(|it| it.0).into(),
            "payload" => self.verification.signed_text().map(|it| it.1).into(),
            "keyId" => self.verification.key_id().into(),
            _ => return None,
        })
    }
}
