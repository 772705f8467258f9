//! Verifies the signature of another server's ID token. The caller checks the claims.
//!
//! The library's verifier refuses a token in which any standard claim has an unexpected type, as with
//! Auth0's `updated_at` and ADFS's `auth_time`. So it only checks the signature here.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use openidconnect::JsonWebKey;
pub use openidconnect::core::CoreJsonWebKeySet as KeySet;
use openidconnect::core::CoreJwsSigningAlgorithm;
use serde::Deserialize;
use serde_json::Value;

const MALFORMED: &str = "it is not a signed JWT";

/// The accepted signatures: those with a public key.
const ALGORITHMS: [CoreJwsSigningAlgorithm; 9] = [
    CoreJwsSigningAlgorithm::RsaSsaPkcs1V15Sha256,
    CoreJwsSigningAlgorithm::RsaSsaPkcs1V15Sha384,
    CoreJwsSigningAlgorithm::RsaSsaPkcs1V15Sha512,
    CoreJwsSigningAlgorithm::RsaSsaPssSha256,
    CoreJwsSigningAlgorithm::RsaSsaPssSha384,
    CoreJwsSigningAlgorithm::RsaSsaPssSha512,
    CoreJwsSigningAlgorithm::EcdsaP256Sha256,
    CoreJwsSigningAlgorithm::EcdsaP384Sha384,
    CoreJwsSigningAlgorithm::EdDsa,
];

fn decode(part: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(part).ok()
}

fn object(part: &str) -> Option<Value> {
    serde_json::from_slice(&decode(part)?)
        .ok()
        .filter(Value::is_object)
}

/// Returns a token's claims without any check, to select the keys that must have signed it.
pub fn unverified_claims(token: &str) -> Result<Value, String> {
    Ok(token.split('.').nth(1).and_then(object).ok_or(MALFORMED)?)
}

/// Returns the claims of a token that one of the keys has signed, or else the reason.
pub fn signed_claims(token: &str, keys: &KeySet) -> Result<Value, String> {
    let (signed, signature) = token.rsplit_once('.').ok_or(MALFORMED)?;
    let (header, claims) = signed.split_once('.').ok_or(MALFORMED)?;
    let (header, claims) = object(header).zip(object(claims)).ok_or(MALFORMED)?;
    let signature = decode(signature).ok_or(MALFORMED)?;
    if header.get("crit").is_some() {
        return Err("it needs an extension that is not supported".to_owned());
    }
    let name = &header["alg"];
    let algorithm = CoreJwsSigningAlgorithm::deserialize(name).ok();
    let algorithm = algorithm.filter(|it| ALGORITHMS.contains(it));
    let algorithm = algorithm
        .ok_or_else(|| format!("its algorithm is {name}: choose RS256 at the provider"))?;
    let key_id = header["kid"].as_str();
    let is_signed = keys.keys().iter().any(|key| {
        let is_named = key_id.is_none() || key.key_id().map(|id| id.as_str()) == key_id;
        let verify = || key.verify_signature(&algorithm, signed.as_bytes(), &signature);
        is_named && verify().is_ok()
    });
    match is_signed {
        true => Ok(claims),
        false => Err("none of the provider's keys signed it".to_owned()),
    }
}
