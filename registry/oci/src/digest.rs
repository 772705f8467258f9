//! Content digests, such as `sha256:…`.

use std::fmt;
use std::str::FromStr;

use registry_core::ContentDigest;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256, Sha512};

use crate::error::{Code, OciError, excerpt};

/// A hash function that the registry supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Algorithm {
    Sha256,
    Sha512,
}

/// A valid digest. It displays as `algorithm:hex`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) enum Digest {
    Sha256([u8; 32]),
    Sha512([u8; 64]),
}

impl FromStr for Algorithm {
    type Err = OciError;

    fn from_str(name: &str) -> Result<Self, OciError> {
        match name {
            "sha256" => Ok(Self::Sha256),
            "sha512" => Ok(Self::Sha512),
            _ => Err(Code::DigestInvalid.error(format!(
                "unsupported digest algorithm {}: use sha256 or sha512",
                excerpt(name)
            ))),
        }
    }
}

impl Digest {
    /// Hashes `content`.
    pub(crate) fn compute(algorithm: Algorithm, content: &[u8]) -> Self {
        match algorithm {
            Algorithm::Sha256 => Self::Sha256(Sha256::digest(content).into()),
            Algorithm::Sha512 => Self::Sha512(Sha512::digest(content).into()),
        }
    }

    pub(crate) fn algorithm(&self) -> Algorithm {
        match self {
            Self::Sha256(_) => Algorithm::Sha256,
            Self::Sha512(_) => Algorithm::Sha512,
        }
    }

    /// The same digest as the key of a package's blob.
    pub(crate) fn content(&self) -> ContentDigest {
        match *self {
            Self::Sha256(hash) => ContentDigest::Sha256(hash),
            Self::Sha512(hash) => ContentDigest::Sha512(hash),
        }
    }

    /// The name of the package file that holds a blob with this digest, as in Gitea.
    pub(crate) fn file_name(&self) -> String {
        self.to_string().replace(':', "_")
    }
}

impl FromStr for Digest {
    type Err = OciError;

    fn from_str(text: &str) -> Result<Self, OciError> {
        let invalid = || {
            Code::DigestInvalid.error(format!(
                "invalid digest {}: expected sha256: and 64, or sha512: and 128, \
                 lower-case hexadecimal digits",
                excerpt(text)
            ))
        };
        let (algorithm, encoded) = text.split_once(':').ok_or_else(invalid)?;
        let algorithm: Algorithm = algorithm.parse()?;
        if encoded.bytes().any(|byte| byte.is_ascii_uppercase()) {
            return Err(invalid());
        }
        let decoded = match algorithm {
            Algorithm::Sha256 => hex::FromHex::from_hex(encoded).map(Self::Sha256),
            Algorithm::Sha512 => hex::FromHex::from_hex(encoded).map(Self::Sha512),
        };
        decoded.map_err(|_| invalid())
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sha256(hash) => write!(f, "sha256:{}", hex::encode(hash)),
            Self::Sha512(hash) => write!(f, "sha512:{}", hex::encode(hash)),
        }
    }
}

impl TryFrom<String> for Digest {
    type Error = OciError;

    fn try_from(text: String) -> Result<Self, OciError> {
        text.parse()
    }
}

impl From<Digest> for String {
    fn from(digest: Digest) -> Self {
        digest.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::{Algorithm, Digest};

    const EMPTY: &str = "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

    #[test]
    fn digests_round_trip_through_text() {
        assert_eq!(Digest::compute(Algorithm::Sha256, b"").to_string(), EMPTY);
        for algorithm in [Algorithm::Sha256, Algorithm::Sha512] {
            let digest = Digest::compute(algorithm, b"layer");
            assert_eq!(digest.to_string().parse::<Digest>().unwrap(), digest);
        }
    }

    #[test]
    fn malformed_digests_are_rejected() {
        let upper_case = EMPTY.replace("e3b0", "E3B0");
        let wrong_length = EMPTY.replace("sha256", "sha512");
        let unsupported = EMPTY.replace("sha256", "blake3");
        let cases = ["", "sha256", "sha256:", &EMPTY[..70], &EMPTY[7..]];
        for text in cases
            .into_iter()
            .chain([&*upper_case, &wrong_length, &unsupported])
        {
            assert!(text.parse::<Digest>().is_err(), "{text}");
        }
    }
}
