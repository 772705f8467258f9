use runtime::{Random, Timestamp};
use totp_rs::{Builder, Secret, Totp};

/// The bytes of a seed, as RFC 4226 recommends.
const SEED_BYTES: usize = 20;

/// The shared secret of time-based one-time passwords (RFC 6238), with the parameters that every
/// authenticator app supports: SHA-1, six digits and 30 seconds. `Debug` does not print it.
#[derive(Clone, Debug)]
pub struct TotpSeed(Totp);

impl TotpSeed {
    /// Generates a seed.
    pub fn generate(random: &dyn Random) -> Self {
        let mut bytes = [0; SEED_BYTES];
        random.fill(&mut bytes);
        Self::new(bytes.into())
    }

    /// Parses the text that [`to_base32`](Self::to_base32) returns.
    pub fn from_base32(text: &str) -> Option<Self> {
        let secret = Secret::try_from_base32(text).ok()?;
        (secret.as_bytes().len() == SEED_BYTES).then(|| Self::new(secret))
    }

    fn new(secret: Secret) -> Self {
        // The builder's only further check is the secret's length.
        Self(Builder::new().with_secret(secret).build_noncompliant())
    }

    /// Returns the seed as authenticator apps read it.
    pub fn to_base32(&self) -> String {
        self.0.secret().to_base32()
    }

    /// Returns the code that an authenticator app shows at a time.
    pub fn code_at(&self, time: Timestamp) -> String {
        self.0.generate(time.seconds()).to_string()
    }

    /// Returns the number of a code's time step, if that is the current one or a neighbour.
    pub fn check(&self, code: &str, now: Timestamp) -> Option<u64> {
        self.0.check(code, now.seconds())
    }
}

#[cfg(test)]
mod tests {
    use runtime::Timestamp;

    use super::TotpSeed;

    /// "12345678901234567890", the SHA-1 seed of RFC 6238, appendix B.
    const SEED: &str = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ";

    #[test]
    fn codes_match_the_last_six_digits_of_the_rfc_6238_vectors() {
        let seed = TotpSeed::from_base32(SEED).unwrap();
        assert_eq!(seed.to_base32(), SEED);
        assert!(!format!("{seed:?}").contains(SEED));
        for (seconds, code) in [
            (59, "287082"),
            (1_111_111_109, "081804"),
            (1_111_111_111, "050471"),
            (1_234_567_890, "005924"),
            (2_000_000_000, "279037"),
            (20_000_000_000, "353130"),
        ] {
            let at = |seconds: u64| Timestamp(seconds * 1000);
            assert_eq!(seed.code_at(at(seconds)), code);
            for now in [seconds - 30, seconds, seconds + 30] {
                assert_eq!(seed.check(code, at(now)), Some(seconds / 30));
            }
            assert_eq!(seed.check(code, at(seconds + 60)), None);
        }
    }

    #[test]
    fn malformed_seeds_and_codes_are_refused() {
        for text in ["", "GEZDGNBV", "äöü", "1".repeat(32).as_str()] {
            assert!(TotpSeed::from_base32(text).is_none(), "{text}");
        }
        let seed = TotpSeed::from_base32(SEED).unwrap();
        for code in ["", "28708", "2870820", "ä8708"] {
            assert_eq!(seed.check(code, Timestamp(59_000)), None, "{code}");
        }
    }
}
