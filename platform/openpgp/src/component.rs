use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use pgp::packet::{PacketTrait, RevocationCode, Signature};
use pgp::ser::Serialize;
use pgp::types::{KeyDetails, PublicParams};

/// The encoded size of the smallest accepted RSA key: a 2048-bit modulus, an exponent, two lengths.
const RSA_BYTES: usize = 256 + 1 + 4;

/// The encoded size below which a DSA key has a modulus of less than 2048 bits.
const DSA_BYTES: usize = 3 * 256;

/// A primary key or a subkey.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Component {
    /// The long key id: 16 hexadecimal digits in upper case.
    pub key_id: String,
    /// The fingerprint in upper-case hexadecimal.
    pub fingerprint: String,
    /// The key packet in Base64.
    pub packet: String,
    /// The time of creation.
    pub created: u64,
    /// The time of expiry, if any.
    pub expires: Option<u64>,
    /// The revocation, if any.
    pub revocation: Option<Revocation>,
    /// Whether it may sign data.
    pub can_sign: bool,
    /// Whether it may certify keys.
    pub can_certify: bool,
    /// Whether it may encrypt messages.
    pub can_encrypt_communications: bool,
    /// Whether it may encrypt stored data.
    pub can_encrypt_storage: bool,
    pub(crate) is_weak: bool,
}

/// The revocation of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Revocation {
    /// The time from which signatures are invalid. It is 0 unless the key was only superseded or
    /// retired, because the holder of a stolen key can backdate signatures.
    pub invalid_from: u64,
}

impl Component {
    /// Describes a key by its binding signature and revocations, which must be valid.
    pub(crate) fn new<'a>(
        key: &(impl KeyDetails + PacketTrait),
        binding: &Signature,
        revocations: impl IntoIterator<Item = &'a Signature>,
    ) -> Option<Self> {
        let mut packet = Vec::new();
        key.to_writer_with_header(&mut packet).ok()?;
        let created = u64::from(key.created_at().as_secs());
        let life = binding.key_expiration_time().and_then(|it| it.as_secs());
        let flags = binding.key_flags();
        Some(Self {
            packet: STANDARD.encode(packet),
            key_id: hex(key.legacy_key_id().as_ref()),
            fingerprint: hex(key.fingerprint().as_bytes()),
            created,
            expires: life.map(|seconds| created + u64::from(seconds)),
            revocation: revocations.into_iter().map(Revocation::new).min(),
            can_sign: flags.sign(),
            can_certify: flags.certify(),
            can_encrypt_communications: flags.encrypt_comms(),
            can_encrypt_storage: flags.encrypt_storage(),
            is_weak: match key.public_params() {
                PublicParams::RSA(params) => params.write_len() < RSA_BYTES,
                PublicParams::DSA(params) => params.write_len() < DSA_BYTES,
                _ => false,
            },
        })
    }
}

impl Revocation {
    fn new(signature: &Signature) -> Self {
        let invalid_from = match signature.revocation_reason_code() {
            Some(RevocationCode::KeySuperseded | RevocationCode::KeyRetired) => {
                signature.created().map_or(0, |time| time.as_secs().into())
            }
            _ => 0,
        };
        Self { invalid_from }
    }
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02X}")).collect()
}
