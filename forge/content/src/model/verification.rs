use std::sync::Arc;

use domain::gpg_keys::{self, GpgKey, VerifyError, find_signer};
use domain::secrets::{PublicKey, SIGNER_EMAIL, SIGNER_NAME};
use domain::{Forge, User};
use frontend_ssh::{SignatureError, check_signature};
use git_id::ObjectId;
use git_pack::{Objects, ReadError, Signature};
use git_services::{Signed, signed};
use serde::Serialize;
use utoipa::ToSchema;

use crate::limits::MAX_COMMIT_TEXT_BYTES;
use crate::text::truncate_lossy;

// Gitea's reasons for an unverified object. It uses them for SSH signatures too.
const NOT_SIGNED: &str = "gpg.error.not_signed_commit";
const UNKNOWN_KEY: &str = "gpg.error.no_gpg_keys_found";
const MALFORMED: &str = "gpg.error.extract_sign";
const MISMATCH: &str = "gpg.error.probable_bad_signature";

/// The signature of a commit or tag.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Verification {
    /// Whether it is a valid SSH or OpenPGP signature by a key of the account that has verified the
    /// committer's or tagger's address, or by the site's key. X.509 signatures are not checked.
    verified: bool,
    /// The account and key of a verified signature, or else an error code.
    reason: String,
    signature: String,
    signer: Option<PayloadUser>,
    /// The text that was signed.
    payload: String,
    /// The fingerprint of the key, if the signature is valid.
    #[serde(skip)]
    pub(crate) fingerprint: Option<String>,
    /// An OpenPGP signature and the bytes that it covers. Unlike an SSH signature it does not
    /// contain its key, so it is checked once the account is known.
    #[serde(skip)]
    openpgp: Option<Arc<OpenPgpSigned>>,
}

#[derive(Debug)]
struct OpenPgpSigned {
    signature: gpg_keys::Signature,
    payload: Vec<u8>,
}

/// An author, committer or signer.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct PayloadUser {
    name: String,
    pub(crate) email: String,
    /// The account with this email address; empty if there is none.
    pub(crate) username: String,
}

impl PayloadUser {
    pub(crate) fn new(signature: &Signature) -> Self {
        Self {
            name: truncate_lossy(&signature.name),
            email: truncate_lossy(&signature.email),
            username: String::new(),
        }
    }
}

impl Verification {
    /// Reads and checks an object's signature. It is unverified until [`Self::confirm`] is called.
    pub fn read(objects: &Objects, id: &ObjectId) -> Result<Self, ReadError> {
        let object = objects.read(id)?;
        let signed = object.and_then(|object| signed(object.kind, &object.data));
        Ok(signed.map_or_else(Self::unsigned, |signed| Self::check(&signed)))
    }

    /// Returns the account and key of a verified signature.
    pub fn verified_by(&self) -> Option<&str> {
        self.verified.then_some(self.reason.as_str())
    }

    /// Returns the fingerprint of the SSH key that made the signature.
    pub fn ssh_fingerprint(&self) -> Option<&str> {
        self.fingerprint.as_deref().filter(|_| !self.is_openpgp())
    }

    /// Returns the id of the key of a verified signature.
    pub fn key_id(&self) -> Option<&str> {
        Some(self.verified_by()?.rsplit_once(" / ")?.1)
    }

    /// Returns the name of the account whose key verified the signature. The site's own key has none.
    pub fn signer_name(&self) -> Option<&str> {
        Some(self.signer.as_ref()?.username.as_str()).filter(|it| !it.is_empty())
    }

    /// Returns the signature and the text that it covers; `None` if there is none or it is oversized.
    pub fn signed_text(&self) -> Option<(&str, &str)> {
        (!self.signature.is_empty()).then_some((self.signature.as_str(), self.payload.as_str()))
    }

    /// Returns `valid`, `unsigned`, `malformed_signature`, `invalid` or `unknown_key`.
    pub fn state(&self) -> &'static str {
        match self.reason.as_str() {
            _ if self.verified => "valid",
            NOT_SIGNED => "unsigned",
            MALFORMED => "malformed_signature",
            MISMATCH => "invalid",
            _ => "unknown_key",
        }
    }

    /// Returns why a signature is not verified; `None` if it is, or if there is none.
    pub fn problem(&self) -> Option<&'static str> {
        match self.reason.as_str() {
            _ if self.verified => None,
            NOT_SIGNED => None,
            MALFORMED => Some("The signature is malformed."),
            MISMATCH => Some("The signature does not match the commit, or its key is not valid."),
            _ => Some("The key does not belong to an account with the committer's address."),
        }
    }

    /// Describes an object without a signature.
    pub fn unsigned() -> Self {
        Self {
            verified: false,
            reason: NOT_SIGNED.to_owned(),
            signature: String::new(),
            signer: None,
            payload: String::new(),
            fingerprint: None,
            openpgp: None,
        }
    }

    fn check(Signed { signature, payload }: &Signed) -> Self {
        let is_ssh = signature.starts_with(b"-----BEGIN SSH SIGNATURE-----");
        let checked = is_ssh.then(|| check_signature("git", payload, signature));
        let is_openpgp = signature.starts_with(b"-----BEGIN PGP SIGNATURE-----");
        let is_small = signature.len() + payload.len() <= MAX_COMMIT_TEXT_BYTES;
        let openpgp = gpg_keys::Signature::parse(signature);
        let reason = match checked {
            None if is_openpgp && openpgp.is_none() => MALFORMED,
            Some(Err(SignatureError::Malformed)) => MALFORMED,
            Some(Err(SignatureError::Wrong)) => MISMATCH,
            None | Some(Ok(_) | Err(SignatureError::Weak)) => UNKNOWN_KEY,
        };
        // A truncated payload would be useless, so an oversized one is omitted entirely.
        let text = |bytes| match is_small {
            true => String::from_utf8_lossy(bytes).into_owned(),
            false => String::new(),
        };
        Self {
            reason: reason.to_owned(),
            signature: text(signature),
            payload: text(payload),
            fingerprint: checked.and_then(Result::ok),
            openpgp: openpgp.filter(|_| is_small).map(|signature| {
                Arc::new(OpenPgpSigned {
                    signature,
                    payload: payload.clone(),
                })
            }),
            ..Self::unsigned()
        }
    }

    /// Returns whether the signature awaits [`Self::check_openpgp`].
    pub(crate) fn is_openpgp(&self) -> bool {
        self.openpgp.is_some()
    }

    /// Checks an OpenPGP signature against the site's keys, if it names one of them.
    pub(crate) fn check_site_keys(&mut self, keys: &[PublicKey], now: u64) {
        let Some(signed) = self.openpgp.clone() else {
            return;
        };
        for key in keys {
            match signed.signature.verify(key, &signed.payload, now) {
                Err(VerifyError::OtherKey) => continue,
                Err(_) => MISMATCH.clone_into(&mut self.reason),
                Ok(signer) => {
                    self.verified = true;
                    self.reason = format!("{SIGNER_NAME} / {}", signer.key_id);
                    self.signer = Some(PayloadUser {
                        name: SIGNER_NAME.to_owned(),
                        email: SIGNER_EMAIL.to_owned(),
                        username: String::new(),
                    });
                }
            }
            self.openpgp = None;
            return;
        }
    }

    /// Checks an OpenPGP signature against the keys of `user`, who has the signer's address.
    pub(crate) fn check_openpgp(
        &mut self,
        forge: &Forge,
        user: &User,
        email: &str,
        keys: &[GpgKey],
    ) {
        let Some(signed) = self.openpgp.take() else {
            return;
        };
        match find_signer(keys, &signed.signature, &signed.payload, forge.db.now()) {
            Ok((key, signer)) if key.covers(email) => {
                self.fingerprint = Some(signer.key_id.clone());
                self.confirm(user, email);
            }
            Ok(_) | Err(VerifyError::OtherKey) => {}
            Err(_) => MISMATCH.clone_into(&mut self.reason),
        }
    }

    /// Marks a valid signature as verified, because `user` has its key and the signer's address.
    pub(crate) fn confirm(&mut self, user: &User, email: &str) {
        let Some(fingerprint) = &self.fingerprint else {
            return;
        };
        self.verified = true;
        self.reason = format!("{} / {fingerprint}", user.name);
        self.signer = Some(PayloadUser {
            name: user.name.clone(),
            email: email.to_owned(),
            username: user.name.clone(),
        });
    }
}
