//! The decryption of an assertion: RSA-OAEP for its key, and AES for its content.
//!
//! The SAML library's own decryption misses a key that lies beside the data, as Okta's does, and uses
//! RSA without blinding. Anyone can encrypt, so the result proves nothing until a signature covers it.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bergshamra_crypto::cipher::{self, CipherAlgorithm};
use rand::Rng;
use rsa::Oaep;
use rsa::pkcs1::DecodeRsaPrivateKey;
use rsa::pkcs8::DecodePrivateKey;
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;
use saml_rs::binding::xml_escape;
use saml_rs::xml::dom::Node;
use sha1::Sha1;
use sha2::digest::FixedOutputReset;
use sha2::{Digest, Sha256, Sha384, Sha512};

use crate::limits::ENCRYPTED_KEYS;
use crate::protocols::saml::xml::{self, child, descendants};

const OAEP: [&str; 2] = [
    "http://www.w3.org/2001/04/xmlenc#rsa-oaep-mgf1p",
    "http://www.w3.org/2009/xmlenc11#rsa-oaep",
];

/// Reads an RSA key in PEM.
pub(super) fn parse_key(pem: &str) -> Option<rsa::PrivateKey> {
    match PrivateKeyDer::from_pem_slice(pem.as_bytes()).ok()? {
        PrivateKeyDer::Pkcs1(key) => rsa::PrivateKey::from_pkcs1_der(key.secret_pkcs1_der()).ok(),
        other => rsa::PrivateKey::from_pkcs8_der(other.secret_der()).ok(),
    }
}

/// An `EncryptedAssertion` whose algorithms are supported.
pub(super) struct EncryptedAssertion {
    cipher: Box<dyn CipherAlgorithm>,
    content: Vec<u8>,
    /// The content's key, encrypted for each recipient.
    keys: Vec<(Padding, Vec<u8>)>,
    /// The prefixes and URIs of the namespaces that the assertion inherits.
    namespaces: Vec<(Option<String>, String)>,
}

impl EncryptedAssertion {
    /// Reads the element from a response. An error depends only on what its sender can see.
    pub(super) fn parse(response: &str, element: &Node) -> Result<Self, String> {
        let data = child(element, "EncryptedData").ok_or("it has no EncryptedData")?;
        let name = algorithm(data, "EncryptionMethod").unwrap_or_default();
        let cipher = cipher::from_uri(name)
            .ok()
            .filter(|_| name.contains("#aes"));
        let cipher = cipher.ok_or_else(|| format!("it uses {name:?}: choose AES"))?;
        let keys = descendants(element, "EncryptedKey");
        if !(1..=ENCRYPTED_KEYS).contains(&keys.len()) {
            return Err(format!("it needs 1 to {ENCRYPTED_KEYS} encrypted keys"));
        }
        let keys = keys
            .into_iter()
            .map(|key| Ok((padding(key)?, cipher_value(key)?)));
        let document = roxmltree::Document::parse(response).map_err(|error| error.to_string())?;
        let mut siblings = document.root_element().children();
        let same = siblings.find(|it| it.tag_name().name() == element.local_name);
        let namespaces = same.into_iter().flat_map(|it| it.namespaces());
        let namespaces = namespaces.map(|it| (it.name().map(str::to_owned), it.uri().to_owned()));
        Ok(Self {
            cipher,
            content: cipher_value(data)?,
            keys: keys.collect::<Result<_, String>>()?,
            namespaces: namespaces.collect(),
        })
    }

    /// Returns the assertion, or nothing, whichever step failed.
    pub(super) fn decrypt(self, private_key: &rsa::PrivateKey) -> Option<String> {
        // A key that does not decrypt is replaced by a random one, and fails like wrong content.
        let mut key = vec![0; self.cipher.key_size()];
        rand::rng().fill_bytes(&mut key);
        for (padding, encrypted) in self.keys {
            let decrypted = padding.decrypt(private_key, &encrypted);
            if let Some(decrypted) = decrypted.ok().filter(|it| it.len() == key.len()) {
                key = decrypted;
            }
        }
        let text = String::from_utf8(self.cipher.decrypt(&key, &self.content).ok()?).ok()?;
        let text = text.trim_start_matches('\u{feff}');
        let root = xml::parse(text).ok()?;
        let element = text.get(root.start..root.end)?;
        let (name, rest) = element.split_at(element.find(char::is_whitespace)?);
        let mut assertion = name.to_owned();
        for (prefix, uri) in &self.namespaces {
            // The tree lists a declaration under its prefix.
            if root.attr(prefix.as_deref().unwrap_or("xmlns")).is_none() {
                let prefix = prefix.as_ref().map(|it| format!(":{it}"));
                let (prefix, uri) = (prefix.unwrap_or_default(), xml_escape(uri));
                assertion.push_str(&format!(" xmlns{prefix}=\"{uri}\""));
            }
        }
        (root.local_name == "Assertion").then(|| assertion + rest)
    }
}

fn algorithm<'a>(parent: &'a Node, element: &'static str) -> Option<&'a str> {
    child(parent, element)?.attr("Algorithm")
}

fn decode(element: &Node) -> Option<Vec<u8>> {
    let text: String = element.text.split_ascii_whitespace().collect();
    STANDARD.decode(text).ok()
}

/// Returns an element's own ciphertext. A reference to one elsewhere is not followed.
fn cipher_value(parent: &Node) -> Result<Vec<u8>, String> {
    let value = child(parent, "CipherData").and_then(|data| child(data, "CipherValue"));
    let value = value.and_then(decode);
    value.ok_or_else(|| "a CipherValue is missing or not in base64".to_owned())
}

/// Returns the padding of an `EncryptedKey`. PKCS #1 v1.5 is refused: it cannot be made safe.
fn padding(key: &Node) -> Result<Padding, String> {
    let name = algorithm(key, "EncryptionMethod").unwrap_or_default();
    let method = child(key, "EncryptionMethod").filter(|_| OAEP.contains(&name));
    let method = method.ok_or_else(|| format!("its key uses {name:?}: choose RSA-OAEP"))?;
    let label = child(method, "OAEPparams").and_then(decode);
    Ok(Padding {
        digest: Hash::of(algorithm(method, "DigestMethod"))?,
        mask: Hash::of(algorithm(method, "MGF"))?,
        label: label.unwrap_or_default(),
    })
}

enum Hash {
    Sha1,
    Sha256,
    Sha384,
    Sha512,
}

impl Hash {
    /// Returns the hash function that a digest's or a mask's URI names. Both default to SHA-1.
    fn of(uri: Option<&str>) -> Result<Self, String> {
        let name = uri.and_then(|uri| uri.rsplit('#').next()).unwrap_or("sha1");
        Ok(match name.trim_start_matches("mgf1") {
            "sha1" => Self::Sha1,
            "sha256" => Self::Sha256,
            "sha384" => Self::Sha384,
            "sha512" => Self::Sha512,
            _ => return Err(format!("its key uses the unsupported hash {name:?}")),
        })
    }
}

/// The parameters of OAEP, which the library takes as types.
struct Padding {
    digest: Hash,
    mask: Hash,
    label: Vec<u8>,
}

impl Padding {
    fn decrypt(self, key: &rsa::PrivateKey, data: &[u8]) -> rsa::Result<Vec<u8>> {
        match self.digest {
            Hash::Sha1 => self.with_digest::<Sha1>(key, data),
            Hash::Sha256 => self.with_digest::<Sha256>(key, data),
            Hash::Sha384 => self.with_digest::<Sha384>(key, data),
            Hash::Sha512 => self.with_digest::<Sha512>(key, data),
        }
    }

    fn with_digest<D>(self, key: &rsa::PrivateKey, data: &[u8]) -> rsa::Result<Vec<u8>>
    where
        D: Digest + FixedOutputReset,
    {
        match self.mask {
            Hash::Sha1 => self.with_hashes::<D, Sha1>(key, data),
            Hash::Sha256 => self.with_hashes::<D, Sha256>(key, data),
            Hash::Sha384 => self.with_hashes::<D, Sha384>(key, data),
            Hash::Sha512 => self.with_hashes::<D, Sha512>(key, data),
        }
    }

    fn with_hashes<D, M>(self, key: &rsa::PrivateKey, data: &[u8]) -> rsa::Result<Vec<u8>>
    where
        D: Digest + FixedOutputReset,
        M: Digest + FixedOutputReset,
    {
        let padding = Oaep::<D, M>::new_with_mgf_hash_and_label(self.label);
        key.decrypt_blinded(&mut rand::rng(), padding, data)
    }
}
