//! The names of purged packages, which stay bound to their owners.

use domain::AccountId;
use domain::name_bindings::{self, Kind, Name, Source};
use platform_db::{Db, DbError, Statement, sql};
use serde::Deserialize;

use crate::similar_key;

/// The audit events of deleted packages, and one of each package that was deleted with its owner.
const FORMER_PACKAGES: &str = "SELECT owner_id, target, details FROM audit_events \
     WHERE action = 'package.delete' AND owner_id IS NOT NULL \
     UNION SELECT a.owner_id, a.target, min(a.details) FROM publishers p \
     JOIN users u ON u.id = p.account_id CROSS JOIN audit_events a ON a.owner_id = u.id \
     WHERE p.kind = 'packages' AND u.is_deleted = 1 \
     AND a.action IN ('package.publish', 'package.import', 'package.promote') \
     GROUP BY a.owner_id, a.target ORDER BY 1, 2, 3";

#[derive(Deserialize)]
struct EventDetails {
    #[serde(rename = "type")]
    package_type: String,
}

fn of_package(owner: AccountId, package_type: &str, name: &str) -> (Name, Source) {
    let name = Name {
        kind: Kind::Package,
        scope_id: owner.0,
        package_type: package_type.to_owned(),
        key: similar_key(name),
    };
    let source = Source {
        id: owner.0,
        owner,
        description: "the account that published it".to_owned(),
    };
    (name, source)
}

/// Returns the statement that binds the name of a package that is being purged.
pub(crate) fn keep_name(owner: AccountId, package_type: &str, name: &str) -> Statement {
    let (name, source) = of_package(owner, package_type, name);
    name.bind(&source)
}

/// Binds the names of the deleted packages that the audit log shows.
pub(crate) async fn import_former_names(db: &Db) -> Result<(), DbError> {
    let convert = |(owner, target, details): (AccountId, String, String)| {
        let details: EventDetails = serde_json::from_str(&details).ok()?;
        let (_, name) = target.split_once('/')?;
        Some(of_package(owner, &details.package_type, name))
    };
    name_bindings::import(db, sql!(FORMER_PACKAGES), convert).await
}
