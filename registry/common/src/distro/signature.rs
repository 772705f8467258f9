//! Verifying an upstream's index before its content is signed with our key.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use platform_openpgp::{Signature, VerifyError};
use registry_protocol::{Error, OrInvalid, Result, Upstream, split_keyring};

const BEGIN_MESSAGE: &str = "-----BEGIN PGP SIGNED MESSAGE-----";
const BEGIN_SIGNATURE: &str = "-----BEGIN PGP SIGNATURE-----";
const END_SIGNATURE: &str = "-----END PGP SIGNATURE-----";

/// The most signatures of one file that are tried.
const MAX_SIGNATURES: usize = 16;

/// The reason to believe an upstream: its key or, without one, HTTPS.
pub struct Trust {
    key: Option<String>,
    now: u64,
}

impl Trust {
    /// Fails for an upstream that has neither.
    pub fn of(upstream: &Upstream) -> Result<Self> {
        let key = upstream.signing_key().map(str::to_owned);
        if key.is_none()
            && !upstream.is_foreign()
            && !upstream.url().to_ascii_lowercase().starts_with("https://")
        {
            return Err(Error::invalid(
                "its index cannot be verified, so it is not signed here; give the remote a \
                 signing key or an https address",
            ));
        }
        let now = upstream.now().seconds();
        Ok(Self { key, now })
    }

    /// Whether [`verify`](Self::verify) needs a signature.
    pub fn has_key(&self) -> bool {
        self.key.is_some()
    }

    /// Checks that one of the signatures, armored or not, is a key's signature of `data`.
    pub fn verify(&self, what: &str, data: &[u8], signatures: &[u8]) -> Result<()> {
        let Some(key) = &self.key else {
            return Ok(());
        };
        let keys = split_keyring(key).into_iter().map(platform_openpgp::import);
        let keys: Result<Vec<_>, _> = keys.collect();
        let keys = keys.or_invalid("the signing key is invalid")?;
        let bytes = dearmor(signatures).unwrap_or_else(|| signatures.to_vec());
        let mut cause = "it has no signature".to_owned();
        for signature in packets(&bytes)
            .take(MAX_SIGNATURES)
            .filter_map(parse_packet)
        {
            let mut results = keys.iter().map(|key| signature.verify(key, data, self.now));
            let result = results.find(|it| !matches!(it, Err(VerifyError::OtherKey)));
            match result.unwrap_or(Err(VerifyError::OtherKey)) {
                Ok(_) => return Ok(()),
                Err(error @ VerifyError::OtherKey) => cause = error.to_string(),
                Err(error) => {
                    cause = error.to_string();
                    break;
                }
            }
        }
        Err(Error::invalid(format!(
            "{what} is not signed with the remote's signing key: {cause}"
        )))
    }
}

/// Returns the signed text of a cleartext signature, and the signature block. Text outside the
/// signed part is dropped.
pub fn split_cleartext(message: &str) -> Option<(String, &str)> {
    let rest = message.trim_start().strip_prefix(BEGIN_MESSAGE)?;
    let (signed, signature) = rest.split_at(rest.find(&format!("\n{BEGIN_SIGNATURE}"))? + 1);
    let lines = signed.lines().map(|it| it.trim_end_matches([' ', '\t']));
    // The headers follow the rest of the first line, and end with an empty line.
    let lines = lines.skip(1).skip_while(|line| !line.is_empty()).skip(1);
    let lines = Vec::from_iter(lines.map(|line| line.strip_prefix("- ").unwrap_or(line)));
    Some((lines.join("\n"), signature))
}

/// Decodes all signature blocks of a text.
fn dearmor(bytes: &[u8]) -> Option<Vec<u8>> {
    let blocks = str::from_utf8(bytes).ok()?.split(BEGIN_SIGNATURE).skip(1);
    let decoded = blocks.map(|block| {
        let lines = block.split_once(END_SIGNATURE)?.0.lines().map(str::trim);
        let digits = lines.filter(|line| !line.contains(':') && !line.starts_with('='));
        STANDARD.decode(String::from_iter(digits)).ok()
    });
    Some(decoded.collect::<Option<Vec<_>>>()?.concat())
}

/// Splits OpenPGP packets (RFC 9580, section 4.2), since Debian signs with several keys at once.
fn packets(mut bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    let number = |digits: &[u8]| {
        digits
            .iter()
            .fold(0, |sum, it| (sum << 8) | usize::from(*it))
    };
    std::iter::from_fn(move || {
        let length = match *bytes {
            [0xc0..=0xff, length @ 0..192, ..] => 2 + usize::from(length),
            [0xc0..=0xff, high @ 192..224, low, ..] => 3 + 192 + number(&[high - 192, low]),
            [0xc0..=0xff, 255, ..] => 6 + number(bytes.get(2..6)?),
            [tag @ 0x80..0xc0, ..] if tag & 3 < 3 => {
                let end = 1 + (1_usize << (tag & 3));
                end + number(bytes.get(1..end)?)
            }
            _ => bytes.len().max(1),
        };
        let packet;
        (packet, bytes) = bytes.split_at_checked(length)?;
        Some(packet)
    })
}

fn parse_packet(packet: &[u8]) -> Option<Signature> {
    let digits = STANDARD.encode(packet);
    Signature::parse(format!("{BEGIN_SIGNATURE}\n\n{digits}\n{END_SIGNATURE}").as_bytes())
}
