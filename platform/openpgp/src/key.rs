use pgp::composed::SignedPublicKey;
use pgp::packet::{self, Signature, SignatureType};
use pgp::types::SignedUser;

use crate::Component;
use crate::import::parse_one;

/// A validated public key with its user ids and subkeys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublicKey {
    armored: String,
    emails: Vec<String>,
    primary: Component,
    pub(crate) primary_packet: packet::PublicKey,
    pub(crate) subkeys: Vec<(Component, packet::PublicSubkey)>,
}

impl PublicKey {
    /// Reads the text that [`armored`](Self::armored) returned, without checking its self-signatures
    /// again. Use [`import`](crate::import()) for any other text.
    pub fn from_stored(armored: String) -> Option<Self> {
        let SignedPublicKey {
            primary_key,
            details,
            public_subkeys,
        } = parse_one(&armored).ok()?;
        let certifications = details.users.iter().filter_map(certification);
        let by_user_id = certifications.max_by_key(|signature| {
            let created = signature.created().map(|time| time.as_secs());
            (signature.is_primary(), created)
        });
        // Version 6 keys have their properties in a direct signature, older ones on a user id.
        let mut direct = details.direct_signatures.iter();
        let direct = direct.find(|signature| signature.key_flags().certify());
        let binding = direct.or(by_user_id)?;
        let subkeys = public_subkeys.into_iter().filter_map(|subkey| {
            let (bindings, revocations): (Vec<_>, Vec<_>) = (subkey.signatures.iter())
                .partition(|signature| signature.typ() == Some(SignatureType::SubkeyBinding));
            let component = Component::new(&subkey.key, bindings.first()?, revocations)?;
            Some((component, subkey.key))
        });
        let users = details.users.iter();
        let users = users.filter(|user| certification(user).is_some());
        let mut emails: Vec<_> = users.filter_map(email).collect();
        emails.sort();
        emails.dedup();
        Some(Self {
            primary: Component::new(&primary_key, binding, &details.revocation_signatures)?,
            primary_packet: primary_key,
            subkeys: subkeys.collect(),
            emails,
            armored,
        })
    }

    /// Returns the key in ASCII armor.
    pub fn armored(&self) -> &str {
        &self.armored
    }

    /// Returns the addresses of the user ids that are not revoked, in lower case.
    pub fn emails(&self) -> &[String] {
        &self.emails
    }

    /// Returns the primary key.
    pub fn primary(&self) -> &Component {
        &self.primary
    }

    /// Returns the subkeys.
    pub fn subkeys(&self) -> impl Iterator<Item = &Component> {
        self.subkeys.iter().map(|(component, _)| component)
    }
}

/// Returns the self-signature of a user id, unless it is revoked.
fn certification(user: &SignedUser) -> Option<&Signature> {
    let signature = user.signatures.first();
    signature.filter(|signature| signature.typ() != Some(SignatureType::CertRevocation))
}

/// Extracts the address from `Name <address>` or a bare address.
fn email(user: &SignedUser) -> Option<String> {
    let id = String::from_utf8_lossy(user.id.id());
    let address = match id.rsplit_once('<') {
        Some((_, rest)) => rest.split_once('>')?.0.trim(),
        None => id.trim(),
    };
    let is_plain = !address.contains(|c: char| c.is_whitespace() || c.is_control());
    (is_plain && address.contains('@')).then(|| address.to_lowercase())
}
