use domain::keys::Holder;
use domain::limits::CERTIFICATE_BYTES;
use domain::{DbError, NewPushCertificate, PushCertificates};
use frontend_ssh::check_signature;
use git_serve::{CommitError, NonceStatus, RefOutcome, SignedPush};
use storage_node_api::RequestId;

use super::session::{Target, not_stored};
use crate::error_chain;

/// For what git signs.
const NAMESPACE: &str = "git";

/// What the forge writes down of a push that is signed; nothing of any other.
#[derive(Debug)]
pub(super) struct Record(Option<Kept>);

#[derive(Debug)]
struct Kept {
    certificates: PushCertificates,
    certificate: NewPushCertificate,
    /// Under which id it was last written.
    written: Option<RequestId>,
}

/// Why a signed push is not taken. The text is what the pushing person reads.
#[derive(Debug, thiserror::Error)]
pub(super) enum Unproven {
    #[error("the push certificate is not for this push: push again")]
    Nonce,
    #[error("the push was signed {seconds} seconds too early or too late: push again")]
    Late { seconds: u64 },
    #[error("the push certificate has no signature")]
    Unsigned,
    #[error("the push certificate: {0}")]
    Signature(#[from] frontend_ssh::SignatureError),
    #[error(
        "a push certificate has at most {CERTIFICATE_BYTES} bytes here: push fewer refs at a time, or without --signed"
    )]
    TooLong,
    #[error("the push certificate is not UTF-8")]
    NotText,
}

impl Target {
    /// Checks what a push was signed with, if it was.
    ///
    /// Signatures by SSH keys are checked; whose the key is, is written down, and need not be who
    /// pushes. Signatures of other kinds are kept for those who have the keys.
    pub(super) async fn record(
        &self,
        signed: Option<&SignedPush>,
    ) -> Result<Result<Record, Unproven>, CommitError> {
        let Some(signed) = signed else {
            return Ok(Ok(Record(None)));
        };
        let (text, fingerprint) = match prove(signed) {
            Ok(proven) => proven,
            Err(unproven) => return Ok(Err(unproven)),
        };
        let authorization = &self.pusher.authorization;
        let holder = match &fingerprint {
            Some(fingerprint) => authorization.forge.keys.holder(fingerprint).await,
            None => Ok(None),
        };
        let signer = match holder.map_err(not_stored)? {
            Some(Holder::Account { user, .. }) => Some(user.id),
            Some(Holder::Repository(_)) | None => None,
        };
        let Some(pusher) = authorization.viewer.account() else {
            return Ok(Ok(Record(None)));
        };
        Ok(Ok(Record(Some(Kept {
            certificates: authorization.forge.push_certificates.clone(),
            certificate: NewPushCertificate {
                repository: authorization.repository,
                pusher,
                fingerprint,
                signer,
                text,
            },
            written: None,
        }))))
    }
}

/// The certificate's text, and the fingerprint of the SSH key that signed it.
fn prove(signed: &SignedPush) -> Result<(String, Option<String>), Unproven> {
    let SignedPush { certificate, nonce } = signed;
    match nonce {
        NonceStatus::Good => {}
        NonceStatus::Late { seconds } => return Err(Unproven::Late { seconds: *seconds }),
        NonceStatus::Bad | NonceStatus::Missing | NonceStatus::Unsolicited => {
            return Err(Unproven::Nonce);
        }
    }
    if certificate.text().len() > CERTIFICATE_BYTES {
        return Err(Unproven::TooLong);
    }
    let text = String::from_utf8(certificate.text().to_vec()).map_err(|_| Unproven::NotText)?;
    let signature = certificate.signature();
    if signature.is_empty() {
        return Err(Unproven::Unsigned);
    }
    let is_ssh = signature.starts_with(b"-----BEGIN SSH SIGNATURE-----");
    let fingerprint = is_ssh
        .then(|| check_signature(NAMESPACE, certificate.signed(), signature))
        .transpose()?;
    Ok((text, fingerprint))
}

impl Record {
    /// The push is about to be proposed under that id.
    pub(super) async fn begin(&mut self, request: RequestId) -> Result<(), CommitError> {
        let Some(kept) = &mut self.0 else {
            return Ok(());
        };
        let before = kept.written.replace(request);
        let written = kept
            .certificates
            .begin(&kept.certificate, request, before)
            .await;
        written.map_err(not_stored)
    }

    /// What became of the push. If this fails, the certificate says that its push may not have
    /// happened.
    pub(super) async fn end(self, result: &Result<Vec<RefOutcome>, CommitError>) {
        let Some((request, kept)) = self.0.and_then(|kept| Some((kept.written?, kept))) else {
            return;
        };
        let ended: Result<(), DbError> = match result {
            Ok(outcomes) if outcomes.iter().any(Result::is_ok) => {
                kept.certificates.confirm(request).await
            }
            Ok(_) | Err(CommitError::NotStored { .. }) => kept.certificates.forget(request).await,
            Err(CommitError::Unknown { .. }) => Ok(()),
        };
        if let Err(error) = ended {
            tracing::warn!(
                request.id = %request,
                error = %error_chain(&error),
                "a push certificate stays unconfirmed"
            );
        }
    }
}
