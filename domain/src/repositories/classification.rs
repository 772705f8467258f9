//! The topics and licences that listings show with each repository.

use std::collections::HashMap;

use platform_db::{DbError, SqlBuilder, sql};

use crate::RepositoryKey;
use crate::repositories::Repositories;

/// A repository's topics and licences, each in alphabetical order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Classification {
    /// Its topics.
    pub topics: Vec<String>,
    /// The SPDX identifiers of the licences last detected on its default branch.
    pub licenses: Vec<String>,
}

impl Repositories {
    /// Reads the topics and licences of repositories in one query. Those with neither are left out.
    #[boxed::future]
    pub async fn classify(
        &self,
        keys: &[RepositoryKey],
    ) -> Result<HashMap<RepositoryKey, Classification>, DbError> {
        let topics = "SELECT repository_id, 1 AS is_topic, topic AS name FROM repository_topics";
        let query = SqlBuilder::new(sql!(topics))
            .push_in("WHERE repository_id", keys)
            .push(sql!(
                "UNION ALL SELECT repository_id, 0, license FROM repository_licenses"
            ))
            .push_in("WHERE repository_id", keys)
            .build();
        let mut rows: Vec<(RepositoryKey, bool, String)> = self.db.fetch_all(query).await?;
        rows.sort_unstable();
        let mut all: HashMap<_, Classification> = HashMap::new();
        for (key, is_topic, name) in rows {
            let entry = all.entry(key).or_default();
            match is_topic {
                true => entry.topics.push(name),
                false => entry.licenses.push(name),
            }
        }
        Ok(all)
    }

    /// Records the licences that were detected. Writes nothing if they are unchanged.
    #[boxed::future]
    pub async fn set_licenses(&self, key: RepositoryKey, licenses: &[&str]) -> Result<(), DbError> {
        let stored = self
            .classify(&[key])
            .await?
            .remove(&key)
            .unwrap_or_default();
        let mut licenses = licenses.to_vec();
        licenses.sort_unstable();
        licenses.dedup();
        if stored.licenses == licenses {
            return Ok(());
        }
        let mut batch = vec![sql!(
            "DELETE FROM repository_licenses WHERE repository_id = $1",
            key
        )];
        let insert = "INSERT INTO repository_licenses (repository_id, license) \
                      SELECT id, $2 FROM repositories WHERE id = $1 AND state <> 'deleting'";
        batch.extend(licenses.iter().map(|license| sql!(insert, key, license)));
        self.db.execute(batch).await.map(drop)
    }
}
