//! Listing advisories by package, for the audits of package managers.

use std::collections::BTreeSet;

use domain::DbError;
use platform_db::{SqlBuilder, sql};
use scan_core::Severity;
use scan_dependencies::Advisory;

use crate::Advisories;
use crate::store::{KEYS_PER_QUERY, ROWS_PER_QUERY};

/// The most advisories of one list.
const MAX_LISTED: usize = 200_000;

/// An advisory about one package.
#[derive(Clone, Debug)]
pub struct ListedAdvisory {
    /// The package's normalised name.
    pub package: String,
    /// The record's last change as `YYYY-MM-DDTHH:MM:SS`, or nothing.
    pub modified: String,
    /// The advisory.
    pub advisory: Advisory,
    /// Its resolved severity.
    pub severity: Severity,
}

impl Advisories {
    /// Lists the advisories of a language's packages with these normalised names, or of all.
    #[boxed::future]
    pub async fn list(
        &self,
        ecosystem: &str,
        names: Option<&[String]>,
    ) -> Result<Vec<ListedAdvisory>, DbError> {
        let select = "SELECT p.name, a.modified, p.advisory FROM advisory_packages p \
                      JOIN advisories a ON a.id = p.advisory_id WHERE p.ecosystem = $1";
        let groups = match names {
            Some(names) => Vec::from_iter(names.chunks(KEYS_PER_QUERY).map(Some)),
            None => vec![None],
        };
        let (mut listed, mut unrated) = (Vec::new(), BTreeSet::new());
        for names in groups {
            for offset in (0_u64..).step_by(ROWS_PER_QUERY) {
                let mut query = SqlBuilder::new(sql!(select, ecosystem));
                if let Some(names) = names {
                    query.push_in("AND p.name", names);
                }
                query.push(sql!("ORDER BY p.name, p.advisory_id, p.number"));
                query.push(sql!("LIMIT $1 OFFSET $2", ROWS_PER_QUERY as u64, offset));
                let page: Vec<(String, String, String)> = self.db.fetch_all(query.build()).await?;
                let is_last = page.len() < ROWS_PER_QUERY;
                for (package, modified, json) in page {
                    let advisory = serde_json::from_str::<Advisory>(&json);
                    let advisory = advisory.map_err(|it| DbError::Decode(it.to_string()))?;
                    unrated.extend(advisory.unrated_ids());
                    listed.push((package, modified, advisory));
                }
                if listed.len() > MAX_LISTED {
                    let cause = format!("{ecosystem} has more than {MAX_LISTED} advisories");
                    return Err(DbError::Decode(cause));
                } else if is_last {
                    break;
                }
            }
        }
        let ratings = self.ratings(unrated).await?;
        let rated = listed
            .into_iter()
            .map(|(package, modified, advisory)| ListedAdvisory {
                package,
                modified,
                severity: advisory.severity(&ratings),
                advisory,
            });
        Ok(rated.collect())
    }
}
