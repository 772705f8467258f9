//! The module's tables.

use domain::accounts::OwnedData;
use platform_db::Schema;

/// `storage_samples.period` numbers the sampling intervals since the Unix epoch. The columns about
/// nodes are `NULL` if the cluster could not be read. `largest_owners` belongs to the latest sample.
pub(crate) const SCHEMA: Schema = Schema {
    module: "admin",
    migrations: &[(
        "samples and badges",
        "
CREATE TABLE storage_samples (
    period BIGINT NOT NULL PRIMARY KEY,
    taken BIGINT NOT NULL,
    git_bytes BIGINT NOT NULL,
    lfs_bytes BIGINT NOT NULL,
    package_bytes BIGINT NOT NULL,
    stored_bytes BIGINT,
    nodes_up BIGINT
);
CREATE TABLE largest_owners (
    owner_id BIGINT NOT NULL PRIMARY KEY,
    git_bytes BIGINT NOT NULL,
    lfs_bytes BIGINT NOT NULL,
    package_bytes BIGINT NOT NULL
);
CREATE TABLE user_badges (
    user_id BIGINT NOT NULL,
    slug TEXT NOT NULL,
    id BIGINT NOT NULL,
    PRIMARY KEY (user_id, slug)
)
",
    )],
};

/// An account's rows in these tables. They never prevent its deletion.
pub(crate) const ACCOUNT_ROWS: OwnedData = OwnedData {
    name: "badges",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: None,
    delete: &[
        "DELETE FROM user_badges WHERE user_id = $1",
        "DELETE FROM largest_owners WHERE owner_id = $1",
    ],
};
