//! Recognises text in the form of the site's own credentials. Only hashes and public keys are kept.

use std::collections::BTreeSet;
use std::io::Cursor;
use std::sync::LazyLock;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use regex::bytes::Regex;
use rsa::pkcs1::{DecodeRsaPrivateKey, EncodeRsaPublicKey};
use rsa::pkcs8::DecodePrivateKey;
use sha2::{Digest, Sha256};

use super::unpack;

/// The largest file of a commit that is searched, and the most that is unpacked from it.
pub(super) const FILE_BYTES: u64 = 32 << 20;

/// The most that is unpacked from all files of one commit. Further ones are searched as they are, so that many archives
/// cannot make its search time out.
const COMMIT_UNPACKED_BYTES: u64 = 256 << 20;

/// The most hashes, and the most keys, that are kept of one commit or text.
const MAX_HASHES: usize = 20_000;
const MAX_KEYS: usize = 100;

/// The longest body of a private key, with its line breaks and indentation.
const KEY_BYTES: usize = 4096;

/// The digits of an access token.
const TOKEN_DIGITS: usize = 40;

/// The group is the text whose hash is stored: a token or client secret, the key of a refresh token, the code of a mailed
/// link, or the secret in a runner's file.
static PLAIN: LazyLock<[Regex; 4]> = LazyLock::new(|| {
    [
        r"(df[trs]_[0-9a-f]{40})",
        r"dfo_([0-9a-f]{40})",
        r"\?code=([0-9a-f]{32})",
        r#"token"? ?[:=] ?"([0-9a-f]{40})""#,
    ]
    .map(compile)
});

/// An access token within Base64, as in Docker's `config.json` or `.npmrc`, in its three alignments. Each comes with the
/// number of bytes of its prefix that the group begins with.
static ENCODED: LazyLock<[(Regex, usize); 3]> = LazyLock::new(|| {
    [
        (r"ZGZ0(X[[:alnum:]+/]{54})", 1),
        (r"Rm(dF[[:alnum:]+/]{54})", 2),
        (r"kZnRf([[:alnum:]+/]{54})", 0),
    ]
    .map(|(pattern, skipped)| (compile(pattern), skipped))
});

static KEY: LazyLock<Regex> =
    LazyLock::new(|| compile(r"-----BEGIN (?:RSA )?PRIVATE KEY-----([^-]+)-----END"));

fn compile(pattern: &str) -> Regex {
    Regex::new(&format!("(?-u){pattern}")).expect("the pattern is valid")
}

fn groups<'a>(regex: &'a Regex, text: &'a [u8]) -> impl Iterator<Item = &'a [u8]> {
    regex
        .captures_iter(text)
        .filter_map(|it| Some(it.get(1)?.as_bytes()))
}

/// What may be credentials of this site.
#[derive(Debug, Default)]
pub(super) struct Candidates {
    pub(super) hashes: BTreeSet<String>,
    pub(super) public_keys: BTreeSet<String>,
    /// The ids of LFS files, which have yet to be searched.
    pub(super) lfs_files: BTreeSet<String>,
    /// The bytes that were unpacked to find them.
    unpacked: u64,
}

impl Candidates {
    pub(super) fn count(&self) -> usize {
        self.hashes.len() + self.public_keys.len() + self.lfs_files.len()
    }

    /// Searches a file of a commit, and unpacks it if it is an archive. Returns the number of bytes that were searched.
    pub(super) fn search_file(&mut self, content: &[u8]) -> u64 {
        self.search(content);
        let limit = FILE_BYTES.min(COMMIT_UNPACKED_BYTES - self.unpacked);
        let unpacked = match limit > 0 && unpack::is_packed(content) {
            true => unpack::visit(Cursor::new(content), limit, &mut |it| self.search(it)),
            false => 0,
        };
        self.unpacked += unpacked;
        content.len() as u64 + unpacked
    }

    /// Searches a text or a binary file.
    pub(super) fn search(&mut self, content: &[u8]) {
        if let [0xff, 0xfe, rest @ ..] | [0xfe, 0xff, rest @ ..] = content {
            // Without its NUL bytes, ASCII in UTF-16 is ASCII.
            self.search_ascii(&Vec::from_iter(rest.iter().copied().filter(|it| *it != 0)));
        } else {
            self.search_ascii(content);
        }
    }

    fn search_ascii(&mut self, text: &[u8]) {
        for secret in PLAIN.iter().flat_map(|regex| groups(regex, text)) {
            self.add(secret);
        }
        for (regex, skipped) in &*ENCODED {
            for encoded in groups(regex, text) {
                let mut encoded = encoded.to_vec();
                encoded.resize(encoded.len().next_multiple_of(4), b'A');
                let decoded = STANDARD.decode(encoded).unwrap_or_default();
                if let Some(digits) = decoded.get(*skipped..skipped + TOKEN_DIGITS) {
                    self.add(&[b"dft_".as_slice(), digits].concat());
                }
            }
        }
        let room = MAX_KEYS.saturating_sub(self.public_keys.len());
        let bodies = groups(&KEY, text).filter(|it| it.len() <= KEY_BYTES);
        self.public_keys
            .extend(bodies.take(room).filter_map(public_key));
    }

    fn add(&mut self, secret: &[u8]) {
        if self.hashes.len() < MAX_HASHES {
            self.hashes.insert(hex::encode(Sha256::digest(secret)));
        }
    }
}

/// Returns the public half of an RSA key, whose body may be quoted or have escaped line breaks.
fn public_key(body: &[u8]) -> Option<String> {
    let mut body = String::from_utf8_lossy(body)
        .replace("\\n", "")
        .replace("\\r", "");
    body.retain(|it| it.is_ascii_alphanumeric() || "+/=".contains(it));
    let der = STANDARD.decode(body).ok()?;
    let key = rsa::PrivateKey::from_pkcs1_der(&der).ok();
    let key = key.or_else(|| rsa::PrivateKey::from_pkcs8_der(&der).ok())?;
    Some(STANDARD.encode(key.to_public_key().to_pkcs1_der().ok()?))
}
