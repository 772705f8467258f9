//! Verifying and recording the certificates of signed pushes.

use domain::gpg_keys::{Signature, find_signer};
use domain::keys::Holder;
use domain::limits::CERTIFICATE_BYTES;
use domain::{DbError, NewPushCertificate, PushCertificates};
use frontend_ssh::check_signature;
use git_serve::{CommitError, NonceStatus, RefOutcome, SignedPush};
use storage_node_api::RequestId;

use super::session::{PushContext, not_stored};
use crate::error_chain;

/// The SSH signature namespace that git uses.
const NAMESPACE: &str = "git";

/// Records a signed push's certificate in the database. Does nothing for an unsigned push.
#[derive(Debug)]
pub(super) struct CertificateLog(Option<PendingCertificate>);

#[derive(Debug)]
struct PendingCertificate {
    certificates: PushCertificates,
    certificate: NewPushCertificate,
    /// The request id under which it was last written.
    written: Option<RequestId>,
}

/// The reason for rejecting a signed push. The pusher sees the message.
#[derive(Debug, thiserror::Error)]
pub(super) enum InvalidCertificate {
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

impl PushContext {
    /// Verifies the push certificate, if there is one.
    ///
    /// SSH signatures are verified, and the key's owner is recorded; it need not be the pusher.
    /// OpenPGP signatures are verified against the pusher's keys. Other signatures are stored
    /// unverified, for those who have the keys.
    pub(super) async fn verify_certificate(
        &self,
        signed: Option<&SignedPush>,
    ) -> Result<Result<CertificateLog, InvalidCertificate>, CommitError> {
        let Some(signed) = signed else {
            return Ok(Ok(CertificateLog(None)));
        };
        let (text, mut fingerprint) = match validate(signed) {
            Ok(valid) => valid,
            Err(invalid) => return Ok(Err(invalid)),
        };
        let authorization = &self.pusher.authorization;
        let holder = match &fingerprint {
            Some(fingerprint) => authorization.forge.keys.holder(fingerprint).await,
            None => Ok(None),
        };
        let mut signer = match holder.map_err(not_stored)? {
            Some(Holder::Account { user, .. }) => Some(user.id),
            Some(Holder::Repository(_)) | None => None,
        };
        let Some(pusher) = authorization.viewer.account() else {
            return Ok(Ok(CertificateLog(None)));
        };
        if let Some(signature) = Signature::parse(signed.certificate.signature()) {
            let forge = &authorization.forge;
            let keys = forge.gpg_keys.list(pusher).await.map_err(not_stored)?;
            let (data, now) = (signed.certificate.signed(), forge.db.now());
            if let Ok((key, _)) = find_signer(&keys, &signature, data, now) {
                fingerprint = Some(key.public.primary().fingerprint.clone());
                signer = Some(pusher);
            }
        }
        Ok(Ok(CertificateLog(Some(PendingCertificate {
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

/// Validates a certificate. Returns its text and, for an SSH signature, the key's fingerprint.
pub(super) fn validate(
    signed: &SignedPush,
) -> Result<(String, Option<String>), InvalidCertificate> {
    let SignedPush { certificate, nonce } = signed;
    match nonce {
        NonceStatus::Good => {}
        NonceStatus::Late { seconds } => {
            return Err(InvalidCertificate::Late { seconds: *seconds });
        }
        NonceStatus::Bad | NonceStatus::Missing | NonceStatus::Unsolicited => {
            return Err(InvalidCertificate::Nonce);
        }
    }
    if certificate.text().len() > CERTIFICATE_BYTES {
        return Err(InvalidCertificate::TooLong);
    }
    let text =
        String::from_utf8(certificate.text().to_vec()).map_err(|_| InvalidCertificate::NotText)?;
    let signature = certificate.signature();
    if signature.is_empty() {
        return Err(InvalidCertificate::Unsigned);
    }
    let is_ssh = signature.starts_with(b"-----BEGIN SSH SIGNATURE-----");
    let fingerprint = is_ssh
        .then(|| check_signature(NAMESPACE, certificate.signed(), signature))
        .transpose()?;
    Ok((text, fingerprint))
}

impl CertificateLog {
    /// Writes the certificate before the push is proposed under `request`.
    pub(super) async fn begin(&mut self, request: RequestId) -> Result<(), CommitError> {
        let Some(pending) = &mut self.0 else {
            return Ok(());
        };
        let previous = pending.written.replace(request);
        let written = pending
            .certificates
            .begin(&pending.certificate, request, previous)
            .await;
        written.map_err(not_stored)
    }

    /// Confirms or deletes the certificate according to the push's result. If this fails, the
    /// certificate stays marked as possibly not applied.
    pub(super) async fn finish(self, result: &Result<Vec<RefOutcome>, CommitError>) {
        let Some((request, pending)) = self.0.and_then(|pending| Some((pending.written?, pending)))
        else {
            return;
        };
        let recorded: Result<(), DbError> = match result {
            Ok(outcomes) if outcomes.iter().any(Result::is_ok) => {
                pending.certificates.confirm(request).await
            }
            Ok(_) | Err(CommitError::NotStored { .. } | CommitError::Full) => {
                pending.certificates.forget(request).await
            }
            Err(CommitError::Unknown { .. }) => Ok(()),
        };
        if let Err(error) = recorded {
            tracing::warn!(
                request.id = %request,
                error = %error_chain(&error),
                "cannot record the result of a signed push; its certificate stays unconfirmed"
            );
        }
    }
}
