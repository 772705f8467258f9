//! Certificates of signed pushes: who pushed what, under whose signature.
//!
//! A certificate is written before its push is proposed and confirmed after it, under the id of
//! the write that the push's events name too. A crash between leaves one that says of itself that
//! its push may not have happened; none that happened is without.
//!
//! Not here: signatures, and what a certificate says.

use platform_db::{Columns, Db, DbError, time};
use storage_node_api::metadata::{Guard, Statement, Value};
use storage_node_api::{RequestId, Timestamp};

use crate::limits::CERTIFICATE_BYTES;
use crate::{AccountId, Page, RepositoryKey, Slice};

/// The certificates. Cheap to clone.
#[derive(Clone, Debug)]
pub struct PushCertificates {
    db: Db,
}

/// What is kept of a push that was signed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewPushCertificate {
    /// To which repository.
    pub repository: RepositoryKey,
    /// Who pushed.
    pub pusher: AccountId,
    /// The fingerprint of the SSH key whose signature it has, which was checked; `None` for
    /// signatures of other kinds, which are not.
    pub fingerprint: Option<String>,
    /// The account that has the key.
    pub signer: Option<AccountId>,
    /// All of it, at most [`CERTIFICATE_BYTES`].
    pub text: String,
}

/// A certificate as it is read again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PushCertificate {
    /// The write that was signed, as its events name it.
    pub request: RequestId,
    /// Who pushed; empty if the account is gone.
    pub pusher: String,
    /// Whose key it was at the time; empty for none that was known.
    pub signer: String,
    /// The fingerprint of the SSH key; empty for signatures of other kinds, which are not checked.
    pub fingerprint: String,
    /// Whether the push is known to have happened.
    pub is_confirmed: bool,
    /// When it came.
    pub created: Timestamp,
    /// All of it.
    pub text: String,
}

impl PushCertificates {
    pub(crate) fn new(db: Db) -> Self {
        Self { db }
    }

    /// Writes it down for a push that is about to be proposed under that id, instead of an earlier
    /// one that did not happen.
    #[boxed::future]
    pub async fn begin(
        &self,
        certificate: &NewPushCertificate,
        request: RequestId,
        instead_of: Option<RequestId>,
    ) -> Result<(), DbError> {
        let optional = |account: Option<AccountId>| account.map_or(Value::Null, Value::from);
        let insert = Statement::new(
            "INSERT INTO push_certificates (request, repository_id, pusher_id, signer_id, \
             fingerprint, certificate, is_confirmed, created) \
             VALUES ($1, $2, $3, $4, $5, $6, 0, $7)",
            [
                request.to_string().into(),
                certificate.repository.into(),
                certificate.pusher.into(),
                optional(certificate.signer),
                certificate.fingerprint.clone().unwrap_or_default().into(),
                certificate.text.clone().into(),
                time(self.db.now()),
            ],
        );
        let forget = instead_of.map(delete);
        let statements: Vec<_> = forget.into_iter().chain([insert]).collect();
        self.db.execute_raw(statements).await?;
        Ok(())
    }

    /// The push has happened.
    #[boxed::future]
    pub async fn confirm(&self, request: RequestId) -> Result<(), DbError> {
        let sql = "UPDATE push_certificates SET is_confirmed = 1 WHERE request = $1";
        let confirm = Statement::new(sql, [request.to_string().into()]);
        self.db
            .execute_raw(vec![confirm.guarded(Guard::Rows(1))])
            .await?;
        Ok(())
    }

    /// The push has not happened and will not.
    #[boxed::future]
    pub async fn forget(&self, request: RequestId) -> Result<(), DbError> {
        self.db.execute_raw(vec![delete(request)]).await?;
        Ok(())
    }

    /// Those of a repository, the newest first.
    #[boxed::future]
    pub async fn list(
        &self,
        repository: RepositoryKey,
        slice: Slice,
    ) -> Result<Page<PushCertificate>, DbError> {
        let sql = "SELECT c.request, COALESCE(p.name, ''), COALESCE(s.name, ''), c.fingerprint, \
                   c.is_confirmed, c.created, c.certificate FROM push_certificates c \
                   LEFT JOIN users p ON p.id = c.pusher_id LEFT JOIN users s ON s.id = c.signer_id \
                   WHERE c.repository_id = $1 ORDER BY c.created DESC, c.request LIMIT $2 OFFSET $3";
        let [limit, offset] = slice.params();
        let rows = self.db.query(sql, [repository.into(), limit, offset]);
        let items = rows
            .await?
            .into_iter()
            .map(read)
            .collect::<Result<_, _>>()?;
        let sql = "SELECT COUNT(*) FROM push_certificates WHERE repository_id = $1";
        let count = self.db.query(sql, [repository.into()]).await?;
        let total = count
            .into_iter()
            .next()
            .map_or(Ok(0), |mut row| row.integer())?;
        Ok(Page {
            items,
            total: total.unsigned_abs(),
        })
    }
}

fn read(mut row: Columns) -> Result<PushCertificate, DbError> {
    Ok(PushCertificate {
        request: row.parsed(|hex| hex.parse().ok())?,
        pusher: row.text()?,
        signer: row.text()?,
        fingerprint: row.text()?,
        is_confirmed: row.boolean()?,
        created: row.time()?,
        text: row.text()?,
    })
}

fn delete(request: RequestId) -> Statement {
    let sql = "DELETE FROM push_certificates WHERE request = $1";
    Statement::new(sql, [request.to_string().into()])
}

// What is larger would not fit into one entry with the rest of its batch.
const _: () = assert!(CERTIFICATE_BYTES * 3 / 2 < storage_node_api::limits::MAX_COMMAND_BYTES);

#[cfg(test)]
mod tests {
    use git_id::HashKind;
    use storage_node_api::RequestId;

    use super::NewPushCertificate;
    use crate::repositories::NewRepository;
    use crate::testing::{forge, user};
    use crate::{Forge, RepositoryKey, Slice};

    async fn kept(forge: &Forge, repository: RepositoryKey) -> Vec<(RequestId, bool, String)> {
        let slice = Slice {
            limit: 10,
            offset: 0,
        };
        let page = forge.push_certificates.list(repository, slice).await;
        let page = page.unwrap();
        assert_eq!(page.total, page.items.len() as u64);
        let items = page.items.into_iter();
        items
            .map(|kept| (kept.request, kept.is_confirmed, kept.signer))
            .collect()
    }

    #[tokio::test]
    async fn a_certificate_says_whether_its_push_has_happened() {
        let forge = forge().await;
        let alice = user(&forge, "alice").await;
        let new = NewRepository {
            name: "project",
            description: "",
            visibility: Default::default(),
            is_template: false,
            disabled_units: Default::default(),
            default_branch: None,
            hash: HashKind::Sha1,
        };
        let repository = forge.repositories.create((&alice).into(), new).await;
        let repository = repository.unwrap();
        let certificate = NewPushCertificate {
            repository: repository.key,
            pusher: alice.id,
            fingerprint: Some("SHA256:x".to_owned()),
            signer: Some(alice.id),
            text: "certificate version 0.1\n".to_owned(),
        };
        let certificates = &forge.push_certificates;
        let [first, second, third] = [1, 2, 3].map(|byte| RequestId([byte; 16]));
        certificates.begin(&certificate, first, None).await.unwrap();
        assert_eq!(
            kept(&forge, repository.key).await,
            [(first, false, "alice".to_owned())]
        );
        // It was proposed again under another id.
        let again = certificates.begin(&certificate, second, Some(first));
        again.await.unwrap();
        certificates.confirm(second).await.unwrap();
        certificates.begin(&certificate, third, None).await.unwrap();
        certificates.forget(third).await.unwrap();
        assert_eq!(
            kept(&forge, repository.key).await,
            [(second, true, "alice".to_owned())]
        );
        assert!(certificates.confirm(third).await.is_err());
        forge.repositories.delete(&repository).await.unwrap();
        assert!(kept(&forge, repository.key).await.is_empty());
    }
}
