use russh::keys::ssh_key::SshSig;
use russh::keys::{HashAlg, PublicKey};

use crate::algorithms::{is_fit, may_sign};

/// Why a signature proves nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SignatureError {
    /// It cannot be read.
    #[error("the signature is damaged")]
    Malformed,
    /// Its key or algorithm is of a kind or size that is not taken.
    #[error("the signature uses an unsupported key or algorithm")]
    Weak,
    /// It is not over this text, or not for this purpose.
    #[error("the signature does not match the signed text")]
    Wrong,
}

/// Checks a signature that `ssh-keygen -Y sign -n NAMESPACE` made (OpenSSH's PROTOCOL.sshsig), and
/// tells the fingerprint of its key. Whose the key is, is for the caller to find out.
pub fn check_signature(
    namespace: &str,
    text: &[u8],
    armoured: &[u8],
) -> Result<String, SignatureError> {
    let signature = SshSig::from_pem(armoured).map_err(|_| SignatureError::Malformed)?;
    if !is_fit(signature.public_key()) || !may_sign(&signature.algorithm()) {
        return Err(SignatureError::Weak);
    }
    let key = PublicKey::from(signature.public_key().clone());
    key.verify(namespace, text, &signature)
        .map_err(|_| SignatureError::Wrong)?;
    Ok(key.fingerprint(HashAlg::Sha256).to_string())
}

#[cfg(test)]
mod tests {
    use super::{SignatureError, check_signature};

    /// Made by `ssh-keygen -Y sign -n git` over [`TEXT`].
    const SIGNATURE: &str = "\
-----BEGIN SSH SIGNATURE-----
U1NIU0lHAAAAAQAAADMAAAALc3NoLWVkMjU1MTkAAAAgMBu6piNBjdVcwoGWiggykI9MVd
ZMjD9WBAAFVly3x5YAAAADZ2l0AAAAAAAAAAZzaGE1MTIAAABTAAAAC3NzaC1lZDI1NTE5
AAAAQHcUyVsOSh/aJ7F43thVzbMcLdmeP0DFIhDEHlqq/YLJpS6IUa+W6Zdmw0SoTsVnCd
wY2s7/lYn2xQvMenBhtQc=
-----END SSH SIGNATURE-----
";
    const TEXT: &[u8] = b"what is signed\n";

    #[test]
    fn a_signature_of_openssh_is_known_for_its_text_and_purpose() {
        let check =
            |namespace, text, armoured: &str| check_signature(namespace, text, armoured.as_bytes());
        let key = "SHA256:TL73sMT9tvHtqIiQ2kGl8VP9SbNMyL6gx9/wtq/paRc";
        assert_eq!(check("git", TEXT, SIGNATURE).as_deref(), Ok(key));
        let wrong = Err(SignatureError::Wrong);
        assert_eq!(check("file", TEXT, SIGNATURE), wrong);
        assert_eq!(check("git", b"what is not", SIGNATURE), wrong);
        let malformed = Err(SignatureError::Malformed);
        assert_eq!(check("git", TEXT, &SIGNATURE[..200]), malformed);
        assert_eq!(check("git", TEXT, ""), malformed);
        let turned = SIGNATURE.replace("AAAAQHcU", "AAAAQHcV");
        assert_eq!(check("git", TEXT, &turned), wrong);
    }
}
