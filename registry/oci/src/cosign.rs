//! Verification of cosign's signatures with public keys. No I/O.

use std::str::FromStr;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::signature::{self, UnparsedPublicKey, VerificationAlgorithm};
use serde_json::Value;

use crate::digest::Digest;
use crate::manifest::Descriptor;

const SIMPLE_SIGNING: &str = "application/vnd.dev.cosign.simplesigning.v1+json";
const BUNDLE: &str = "application/vnd.dev.sigstore.bundle";
const IN_TOTO: &str = "application/vnd.in-toto+json";
const SIGNATURE_ANNOTATION: &str = "dev.cosignproject.cosign/signature";

/// The predicate of `cosign sign`. An attestation has another, and does not approve the image.
const SIGN_PREDICATE: &str = "https://sigstore.dev/cosign/sign/v1";

/// The DER of a `SubjectPublicKeyInfo` up to the point of each curve, and of RSA's identifier.
const P256: &str = "3059301306072a8648ce3d020106082a8648ce3d030107034200";
const P384: &str = "3076301006072a8648ce3d020106052b81040022036200";
const RSA: &str = "300d06092a864886f70d01010105000382";

/// A public key that signs images.
#[derive(Clone, Debug)]
pub struct SigningKey {
    algorithms: Vec<&'static dyn VerificationAlgorithm>,
    key: Vec<u8>,
}

impl FromStr for SigningKey {
    type Err = &'static str;

    fn from_str(pem: &str) -> Result<Self, Self::Err> {
        let body = (pem.trim_start_matches('\u{feff}').trim())
            .strip_prefix("-----BEGIN PUBLIC KEY-----")
            .and_then(|it| it.strip_suffix("-----END PUBLIC KEY-----"));
        let der =
            body.and_then(|it| (STANDARD.decode(String::from_iter(it.split_whitespace()))).ok());
        let der = der.ok_or("each must be one public key in PEM, as in cosign.pub")?;
        let text = hex::encode(&der);
        let (start, algorithms): (_, Vec<&'static dyn VerificationAlgorithm>) = match der.len() {
            91 if text.starts_with(P256) => (26, vec![&signature::ECDSA_P256_SHA256_ASN1]),
            120 if text.starts_with(P384) => (
                23,
                vec![
                    &signature::ECDSA_P384_SHA384_ASN1,
                    &signature::ECDSA_P384_SHA256_ASN1,
                ],
            ),
            292..=1100 if text[8..].starts_with(RSA) => (
                24,
                vec![
                    &signature::RSA_PKCS1_2048_8192_SHA256,
                    &signature::RSA_PKCS1_2048_8192_SHA512,
                ],
            ),
            _ => return Err("use ECDSA P-256 or P-384, or RSA of 2048 to 8192 bits"),
        };
        let key = der[start..].to_vec();
        Ok(Self { algorithms, key })
    }
}

fn is_signed(keys: &[SigningKey], message: &[u8], signature: &str) -> bool {
    let signature = STANDARD.decode(signature).unwrap_or_default();
    keys.iter().any(|it| {
        it.algorithms.iter().any(|algorithm| {
            let key = UnparsedPublicKey::new(*algorithm, &it.key);
            key.verify(message, &signature).is_ok()
        })
    })
}

/// Whether a layer can hold a signature.
pub(crate) fn is_signature(layer: &Descriptor) -> bool {
    layer.media_type == SIMPLE_SIGNING || layer.media_type.starts_with(BUNDLE)
}

/// Whether a layer's content is a signature of `image` by one of the keys.
pub(crate) fn verifies(
    layer: &Descriptor,
    content: &[u8],
    image: &Digest,
    keys: &[SigningKey],
) -> bool {
    let document: Value = serde_json::from_slice(content).unwrap_or_default();
    let image = image.to_string();
    if layer.media_type != SIMPLE_SIGNING {
        return verify_envelope(&document["dsseEnvelope"], &image, keys) == Some(true);
    }
    let signature = (layer.annotations.as_ref()).and_then(|it| it.get(SIGNATURE_ANNOTATION));
    document["critical"]["image"]["docker-manifest-digest"] == image
        && signature.is_some_and(|it| is_signed(keys, content, it))
}

/// Checks the DSSE envelope of a bundle, which has one signature.
fn verify_envelope(envelope: &Value, image: &str, keys: &[SigningKey]) -> Option<bool> {
    let payload = STANDARD.decode(envelope["payload"].as_str()?).ok()?;
    let statement: Value = serde_json::from_slice(&payload).ok()?;
    let (algorithm, hash) = image.split_once(':')?;
    let header = format!("DSSEv1 {} {IN_TOTO} {} ", IN_TOTO.len(), payload.len());
    let message = [header.as_bytes(), &payload].concat();
    Some(
        statement["predicateType"] == SIGN_PREDICATE
            && (statement["subject"].as_array()?.iter()).any(|it| it["digest"][algorithm] == hash)
            && is_signed(keys, &message, envelope["signatures"][0]["sig"].as_str()?),
    )
}
