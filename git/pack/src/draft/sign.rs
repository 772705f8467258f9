//! Signatures in new commits, as gitformat-signature(5) describes them.

use std::fmt::Debug;

use git_id::HashKind;

use super::encode::encode_commit;
use crate::parse::Commit;

/// Signs the commits of a [`Draft`](super::Draft).
pub trait CommitSigner: Debug + Send + Sync {
    /// Returns the armored signature of `payload`, the encoded `commit`, or `None` to leave it unsigned.
    fn sign(&self, commit: &Commit, payload: &[u8]) -> Option<String>;
}

/// Encodes a commit, with the signature as its last header if the signer gives one.
pub(super) fn encode_signed(commit: &Commit, hash: HashKind, signer: &dyn CommitSigner) -> Vec<u8> {
    let payload = encode_commit(commit);
    let Some(signature) = signer.sign(commit, &payload) else {
        return payload;
    };
    let name = match hash {
        HashKind::Sha1 => "gpgsig",
        HashKind::Sha256 => "gpgsig-sha256",
    };
    let header = format!("{name} {}\n", signature.trim_end().replace('\n', "\n "));
    let (headers, rest) = payload.split_at(payload.len() - commit.message.len() - 1);
    [headers, header.as_bytes(), rest].concat()
}
