//! SQL fragments for crates that query the registry's tables. A package is `p`.

use domain::Viewer;
use domain::accounts::USER_IS_LISTED;
use domain::permissions::authorize_browsing;
use domain::tokens::Category;
use platform_db::{SqlBuilder, Statement, sql};

use crate::RegistryError;
use crate::content::REFERENCE_KIND;
pub use crate::package::{JOIN_REPOSITORY, VISIBILITY, select_packages};
pub use crate::permission::visible_packages;
use crate::registry::search_text;
pub use crate::version::select_versions;

/// The words of a search that count.
const MAX_SEARCH_WORDS: usize = 8;

/// Joins a row `b` of `registry_blobs` to the files that have it, their versions `v` and their packages `p`.
pub const JOIN_HOLDERS: &str = "CROSS JOIN registry_files f ON f.blob_id = b.id \
     CROSS JOIN registry_versions v ON v.id = f.version_id CROSS JOIN registry_packages p ON p.id = v.package_id";

/// The condition that neither the version `v` nor its package `p` is deleted.
pub const IS_LIVE: &str = "v.deletion IS NULL AND p.tombstone = 0";

/// Returns the condition that anything but the packages of `d.owner_id` holds the content `d.sha256` of `d.domain`.
/// Only site administrators may learn the result.
pub fn is_held_elsewhere() -> String {
    format!(
        "EXISTS (SELECT 1 FROM blobs s CROSS JOIN blob_references r ON r.blob_id = s.id \
         WHERE s.domain = d.domain AND s.sha256 = d.sha256 AND NOT EXISTS (SELECT 1 FROM registry_blobs o \
         WHERE o.id = r.holder AND r.kind = '{REFERENCE_KIND}' AND o.owner_id + 0 = d.owner_id))"
    )
}

/// Starts a query of the packages `p` of owners `u` that the viewer sees and that are [`matching`].
pub fn select_matching(viewer: &Viewer, words: &str) -> Result<SqlBuilder, RegistryError> {
    RegistryError::require(authorize_browsing(viewer, Category::Package))?;
    let mut query = SqlBuilder::new(select_packages());
    query
        .push(sql!(format!(
            "JOIN users u ON u.id = p.owner_id WHERE {USER_IS_LISTED} AND p.tombstone + 0 = 0 AND"
        )))
        .push(visible_packages(viewer))
        .push(sql!("AND"))
        .push(matching(words));
    Ok(query)
}

/// Returns the condition that `p` has a live version, and every word in its name or description.
pub fn matching(text: &str) -> Statement {
    let mut condition = SqlBuilder::new(sql!(
        "EXISTS (SELECT 1 FROM registry_versions live WHERE live.package_id = p.id AND live.deletion IS NULL)"
    ));
    let text = search_text(text).to_lowercase();
    for word in text.split_whitespace().take(MAX_SEARCH_WORDS) {
        // Unlike LIKE, this gives no character a special meaning.
        condition.push(sql!(
            "AND (replace(p.name_key, $1, '') <> p.name_key \
             OR replace(lower(p.description), $1, '') <> lower(p.description))",
            word
        ));
    }
    condition.build()
}

/// Returns the `ORDER BY` clause of a search: the exact name, then the most downloaded.
pub fn best_match_first(text: &str) -> Statement {
    sql!(
        "ORDER BY CASE WHEN p.name_key = $1 THEN 0 ELSE 1 END, p.downloads DESC, p.name_key, p.id",
        search_text(text.trim()).to_lowercase()
    )
}
