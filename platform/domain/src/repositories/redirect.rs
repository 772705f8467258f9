//! Former names of repositories. A redirect names a repository by id, so it survives further
//! renames, and it lasts until its name is given to a repository again.

use platform_db::{Statement, sql};

use crate::{AccountId, RepositoryKey};

/// The id of the repository of owner `o` that has, or else last had, the lower-case name `$2`.
pub(super) const NAMED: &str = "COALESCE(\
     (SELECT id FROM repositories WHERE owner_id = o.id AND name_key = $2), \
     (SELECT repository_id FROM repository_redirects WHERE owner_id = o.id AND name_key = $2))";

/// Returns a statement that makes a repository's present name a redirect to it.
pub(super) fn remember_name(repository: RepositoryKey) -> Statement {
    sql!(
        "INSERT INTO repository_redirects (owner_id, name_key, repository_id) \
         SELECT owner_id, name_key, id FROM repositories WHERE id = $1 \
         ON CONFLICT (owner_id, name_key) DO UPDATE SET repository_id = excluded.repository_id",
        repository
    )
}

/// Returns a statement that ends the redirect from a name.
pub(super) fn forget_name(owner: AccountId, name: &str) -> Statement {
    let delete = "DELETE FROM repository_redirects WHERE owner_id = $1 AND name_key = $2";
    sql!(delete, owner, name.to_ascii_lowercase())
}
