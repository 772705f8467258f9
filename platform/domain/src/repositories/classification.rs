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
    /// The language with the most bytes on its default branch.
    pub language: Option<String>,
}

impl Repositories {
    /// Reads the topics and licences of repositories in one query. Those with neither are left out.
    #[boxed::future]
    pub async fn classify(
        &self,
        keys: &[RepositoryKey],
    ) -> Result<HashMap<RepositoryKey, Classification>, DbError> {
        let topics = "SELECT repository_id, 1 AS kind, topic AS name FROM repository_topics";
        let query = SqlBuilder::new(sql!(topics))
            .push_in("WHERE repository_id", keys)
            .push(sql!(
                "UNION ALL SELECT repository_id, 0, license FROM repository_licenses"
            ))
            .push_in("WHERE repository_id", keys)
            .push_in(
                "UNION ALL SELECT id, 2, language FROM repositories WHERE language <> '' AND id",
                keys,
            )
            .build();
        let mut rows: Vec<(RepositoryKey, i64, String)> = self.db.fetch_all(query).await?;
        rows.sort_unstable();
        let mut all: HashMap<_, Classification> = HashMap::new();
        for (key, kind, name) in rows {
            let entry = all.entry(key).or_default();
            match kind {
                0 => entry.licenses.push(name),
                1 => entry.topics.push(name),
                _ => entry.language = Some(name),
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

    /// Stores a repository's main language, or none if it is empty. It writes only a change.
    #[boxed::future]
    pub async fn set_language(&self, key: RepositoryKey, language: &str) -> Result<(), DbError> {
        let differs = sql!(
            "SELECT id FROM repositories WHERE id = $1 AND language <> $2",
            key,
            language
        );
        if self.db.fetch_optional::<i64>(differs).await?.is_some() {
            self.db
                .execute(sql!(
                    "UPDATE repositories SET language = $2 WHERE id = $1",
                    key,
                    language
                ))
                .await?;
        }
        Ok(())
    }
}
