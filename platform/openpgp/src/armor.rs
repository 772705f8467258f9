//! ASCII armor as people paste it.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// The length of the optional checksum: `=` and four digits.
const CHECKSUM_CHARS: usize = 5;

/// Decodes the first block of a kind, such as `SIGNATURE`. Tolerates surrounding text, indentation,
/// any line endings, a missing blank line and, without headers, missing line breaks.
pub(crate) fn decode(text: &str, kind: &str) -> Option<Vec<u8>> {
    let (_, rest) = text.split_once(&format!("-----BEGIN PGP {kind}-----"))?;
    let (body, _) = rest.split_once(&format!("-----END PGP {kind}-----"))?;
    let lines = body.split(['\n', '\r']).filter(|line| !line.contains(':'));
    let mut digits: String = lines.flat_map(str::split_whitespace).collect();
    // Base64 comes in groups of four, so a remainder of one is the checksum, which RFC 9580 ignores.
    if digits.is_ascii() && digits.len() % 4 == 1 {
        digits.truncate(digits.len().checked_sub(CHECKSUM_CHARS)?);
    }
    STANDARD.decode(digits).ok()
}
