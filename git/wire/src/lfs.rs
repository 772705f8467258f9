//! Requests of Git LFS in JSON (git-lfs, `docs/api`): which objects are to travel, and locks of paths.
//!
//! What a repository has, and whether somebody may have it, is not known here.

use serde::Deserialize;
use serde::de::DeserializeOwned;

/// The hash that names objects.
pub const SHA256: &str = "sha256";

/// The most objects of a batch that travel in parts. More of them go side by side anyway, and to
/// name all their parts would take long.
pub const IN_PARTS: usize = 100;

/// A program that git-lfs itself always names among its transfers.
const OF_GIT_LFS: &str = "lfs-standalone-file";

/// What is wrong with a request. The text is fit to be sent back.
#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    /// No JSON, or none of that form.
    #[error("invalid JSON body: {0}")]
    Json(#[from] serde_json::Error),
    /// More objects than the server takes at a time.
    #[error("a batch has at most {most} objects: request fewer at a time")]
    LongBatch {
        /// The server's limit.
        most: usize,
    },
    /// Objects that are not named by their SHA-256.
    #[error("objects are named by their SHA-256 here: use hash_algo {SHA256}")]
    OtherHash,
    /// None of the transfers that the client knows is offered.
    #[error(
        "the transfers offered here are basic and, for uploads, tus and multipart: offer basic too"
    )]
    NoTransfer,
}

/// Reads a body in JSON. An empty one is taken as `{}`.
pub fn read<T: DeserializeOwned>(body: &[u8]) -> Result<T, RequestError> {
    let body = if body.is_empty() { b"{}" } else { body };
    Ok(serde_json::from_slice(body)?)
}

/// What the client of a [`Batch`] is about to do with its objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Operation {
    /// It wants to have them.
    Download,
    /// It has them, and sends what the repository lacks.
    Upload,
}

/// How objects travel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transfer {
    /// Each in one request, known to every client.
    Basic,
    /// In pieces that go on where one broke off; uploads only.
    Tus,
    /// In parts that go side by side; uploads only.
    Multipart,
}

impl Transfer {
    /// As it stands in requests and answers.
    pub fn name(self) -> &'static str {
        match self {
            Self::Basic => "basic",
            Self::Tus => "tus",
            Self::Multipart => "multipart",
        }
    }
}

/// Objects that are to travel (`docs/api/batch.md`).
#[derive(Debug, Deserialize)]
pub struct Batch {
    /// Which way.
    pub operation: Operation,
    /// In the client's order; may repeat.
    pub objects: Vec<Named>,
    #[serde(default)]
    transfers: Vec<String>,
    #[serde(default)]
    hash_algo: Option<String>,
}

impl Batch {
    /// Reads a batch of at most that many objects that can travel in a way offered here.
    pub fn read(body: &[u8], most: usize) -> Result<Self, RequestError> {
        let batch: Self = read(body)?;
        if batch.objects.len() > most {
            return Err(RequestError::LongBatch { most });
        }
        if batch
            .hash_algo
            .as_deref()
            .is_some_and(|hash| hash != SHA256)
        {
            return Err(RequestError::OtherHash);
        }
        if !batch.transfers.is_empty() && !batch.knows(batch.transfer()) {
            return Err(RequestError::NoTransfer);
        }
        Ok(batch)
    }

    /// How its objects are to travel: in parts if the client can; else whoever knows the resumable
    /// transfer has chosen it.
    pub fn transfer(&self) -> Transfer {
        match self.operation {
            Operation::Upload if self.takes_parts() => Transfer::Multipart,
            Operation::Upload if self.knows(Transfer::Tus) => Transfer::Tus,
            _ => Transfer::Basic,
        }
    }

    /// A `multipart` of git-lfs is a program that its user has set up for another server: git-lfs
    /// cannot read an answer that names parts.
    fn takes_parts(&self) -> bool {
        self.knows(Transfer::Multipart) && !self.names(OF_GIT_LFS) && self.objects.len() <= IN_PARTS
    }

    fn knows(&self, transfer: Transfer) -> bool {
        self.names(transfer.name())
    }

    fn names(&self, transfer: &str) -> bool {
        self.transfers.iter().any(|known| known == transfer)
    }
}

/// An object as a client names it; neither need be possible.
#[derive(Debug, Deserialize)]
pub struct Named {
    /// Its SHA-256 in lower case, if it is a name.
    pub oid: String,
    /// Its length in bytes.
    pub size: i64,
}

/// A path that is to be locked, whatever the ref (`docs/api/locking.md`).
#[derive(Debug, Deserialize)]
pub struct NewLock {
    /// As the client writes it.
    pub path: String,
}

/// A page of locks that is asked for before a push, to see whose are in its way.
#[derive(Debug, Deserialize)]
pub struct VerifyLocks {
    /// Where the page before said that this one begins.
    pub cursor: Option<String>,
    /// The most locks that the client takes.
    pub limit: Option<u32>,
}

/// How a lock is to be undone.
#[derive(Debug, Deserialize)]
pub struct Unlock {
    /// Though it is somebody else's.
    #[serde(default)]
    pub force: bool,
}

#[cfg(test)]
mod tests {
    use super::{Batch, IN_PARTS, OF_GIT_LFS, RequestError, Transfer, Unlock, VerifyLocks, read};

    fn batch(operation: &str, rest: &str) -> Result<Batch, RequestError> {
        let body =
            format!(r#"{{"operation":"{operation}","objects":[{{"oid":"a","size":-1}}]{rest}}}"#);
        Batch::read(body.as_bytes(), 1)
    }

    #[test]
    fn only_an_upload_by_a_client_that_knows_how_travels_in_pieces() {
        let transfer = |operation, rest| batch(operation, rest).map(|batch| batch.transfer());
        let both = r#","transfers":["basic","tus"]"#;
        let only = r#","transfers":["tus"]"#;
        assert_eq!(transfer("upload", both).unwrap(), Transfer::Tus);
        assert_eq!(transfer("upload", only).unwrap(), Transfer::Tus);
        assert_eq!(transfer("upload", "").unwrap(), Transfer::Basic);
        assert_eq!(transfer("download", both).unwrap(), Transfer::Basic);
        let refused = transfer("download", only);
        assert!(matches!(refused, Err(RequestError::NoTransfer)));
    }

    #[test]
    fn an_upload_travels_in_parts_if_its_client_can_read_of_them() {
        let transfer = |operation, known: &[&str], count| {
            let objects = vec![r#"{"oid":"a","size":1}"#; count].join(",");
            let known = known.join(r#"",""#);
            let body = format!(
                r#"{{"operation":"{operation}","transfers":["{known}"],"objects":[{objects}]}}"#
            );
            Batch::read(body.as_bytes(), 1000).unwrap().transfer()
        };
        let all = ["basic", "tus", "multipart"];
        assert_eq!(transfer("upload", &all, 1), Transfer::Multipart);
        assert_eq!(transfer("upload", &all, IN_PARTS), Transfer::Multipart);
        assert_eq!(transfer("upload", &all, IN_PARTS + 1), Transfer::Tus);
        assert_eq!(transfer("download", &all, 1), Transfer::Basic);
        let git_lfs = [OF_GIT_LFS, "multipart", "basic", "ssh"];
        assert_eq!(transfer("upload", &git_lfs, 1), Transfer::Basic);
    }

    #[test]
    fn what_cannot_be_answered_is_refused_with_the_reason() {
        let hash = |name| batch("upload", &format!(r#","hash_algo":"{name}""#));
        assert!(hash("sha256").is_ok());
        assert!(matches!(hash("sha512"), Err(RequestError::OtherHash)));
        let two =
            br#"{"operation":"upload","objects":[{"oid":"a","size":1},{"oid":"a","size":1}]}"#;
        let long = Batch::read(two, 1);
        assert!(matches!(long, Err(RequestError::LongBatch { most: 1 })));
        let deep = "[".repeat(1 << 20);
        for body in ["", "[]", r#"{"operation":"delete","objects":[]}"#, &deep] {
            let refused = Batch::read(body.as_bytes(), 1);
            assert!(matches!(refused, Err(RequestError::Json(_))));
        }
    }

    #[test]
    fn an_empty_body_asks_for_what_is_usual() {
        assert!(!read::<Unlock>(b"").unwrap().force);
        assert!(read::<VerifyLocks>(b"").unwrap().cursor.is_none());
    }
}
