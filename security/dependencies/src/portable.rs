//! The advisories, and the times at which their ecosystems were current, as the items of a bundle.

use std::collections::{BTreeMap, BTreeSet};

use async_trait::async_trait;
use domain::DbError;
use frontend_core::portable::{ExportedItem, ImportedItem, Portable, PortableError};
use platform_db::{SqlBuilder, Statement, sql};
use runtime::Timestamp;
use scan_core::Severity;
use scan_dependencies::{Advisory, Affected, Record, SharedRating};
use serde::{Deserialize, Serialize};

use crate::Advisories;
use crate::import::{Rows, rows_of};

/// Each row counts as 250 bytes more, so that the rows of the items that are loaded together fit into one result.
const RECORDS: &str = "SELECT a.id AS item, a.digest AS revision, \
    CAST((SELECT coalesce(sum(octet_length(p.advisory) + 250), 0) FROM advisory_packages p WHERE p.advisory_id = a.id) \
    + (SELECT 250 * count(*) FROM advisory_ratings r WHERE r.advisory_id = a.id) AS BIGINT) AS bytes FROM advisories a";
const ECOSYSTEMS: &str = "SELECT ecosystem AS item, CAST(refreshed AS TEXT) AS revision, 0 AS bytes FROM advisory_ecosystems";

/// An item in a bundle. This is a stored format.
#[derive(Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
enum Item {
    Record(StoredRecord),
    Ecosystem { name: String, refreshed: Timestamp },
}

/// What the database keeps of an OSV record. A withdrawn one has no packages.
#[derive(Default, Serialize, Deserialize)]
struct StoredRecord {
    id: String,
    modified: String,
    /// The ecosystem, name and advisory of each package.
    packages: Vec<(String, String, Advisory)>,
    /// The id, severity and exactness of each rating.
    ratings: Vec<(String, Severity, bool)>,
}

impl StoredRecord {
    fn into_rows(self) -> Result<Rows, PortableError> {
        let affected = (self.packages.into_iter()).map(|(ecosystem, name, advisory)| Affected {
            ecosystem,
            name,
            advisory,
        });
        let ratings = (self.ratings.into_iter()).map(|(id, severity, is_exact)| SharedRating {
            id,
            severity,
            is_exact,
        });
        let record = Record {
            id: self.id,
            modified: self.modified,
            affected: affected.collect(),
            ratings: ratings.collect(),
        };
        rows_of(record).map_err(PortableError::Invalid)
    }

    fn has_nul(&self) -> bool {
        let packages = self.packages.iter().flat_map(|it| [&it.0, &it.1]);
        let mut texts = packages
            .chain(self.ratings.iter().map(|it| &it.0))
            .chain([&self.id, &self.modified]);
        texts.any(|it| it.contains('\0'))
    }
}

fn among(select: &str, keys: &[String], order: &str) -> Statement {
    SqlBuilder::new(sql!(select))
        .push_in("", keys)
        .push(sql!(order))
        .build()
}

fn exported(key: String, item: &Item) -> ExportedItem {
    let (data, blob) = (serde_json::json!(item), None);
    ExportedItem { key, data, blob }
}

impl Advisories {
    async fn stored_records(&self, ids: &[String]) -> Result<Vec<ExportedItem>, DbError> {
        let mut records = BTreeMap::<String, StoredRecord>::new();
        let query = among("SELECT id, modified FROM advisories WHERE id", ids, "");
        for (id, modified) in self.db.fetch_all::<(String, String)>(query).await? {
            records.entry(id).or_default().modified = modified;
        }
        let select = "SELECT advisory_id, ecosystem, name, advisory FROM advisory_packages WHERE advisory_id";
        let query = among(select, ids, "ORDER BY number");
        let packages: Vec<(String, String, String, String)> = self.db.fetch_all(query).await?;
        for (id, ecosystem, name, json) in packages {
            let advisory = serde_json::from_str(&json);
            let advisory = advisory.map_err(|it| DbError::Decode(it.to_string()))?;
            let record = records.entry(id).or_default();
            record.packages.push((ecosystem, name, advisory));
        }
        let select =
            "SELECT advisory_id, name, severity, is_exact FROM advisory_ratings WHERE advisory_id";
        let query = among(select, ids, "ORDER BY name");
        let ratings: Vec<(String, String, Severity, bool)> = self.db.fetch_all(query).await?;
        for (id, name, severity, is_exact) in ratings {
            let record = records.entry(id).or_default();
            record.ratings.push((name, severity, is_exact));
        }
        Ok(Vec::from_iter(records.into_iter().map(|(id, record)| {
            exported(id.clone(), &Item::Record(StoredRecord { id, ..record }))
        })))
    }
}

#[async_trait]
impl Portable for Advisories {
    /// An ecosystem counts as current only after its records.
    fn listings(&self) -> Vec<(&'static str, Statement)> {
        vec![("record", sql!(RECORDS)), ("ecosystem", sql!(ECOSYSTEMS))]
    }

    async fn load(&self, kind: &str, keys: &[String]) -> Result<Vec<ExportedItem>, PortableError> {
        if kind == "record" {
            return Ok(self.stored_records(keys).await?);
        }
        let select = "SELECT ecosystem, refreshed FROM advisory_ecosystems WHERE ecosystem";
        let rows: Vec<(String, Timestamp)> = self.db.fetch_all(among(select, keys, "")).await?;
        Ok(Vec::from_iter(rows.into_iter().map(|(name, refreshed)| {
            exported(name.clone(), &Item::Ecosystem { name, refreshed })
        })))
    }

    fn check(&self, item: &ImportedItem) -> Result<(), PortableError> {
        match item.parse::<Item>()? {
            Item::Record(record) if !record.has_nul() => record.into_rows().map(drop),
            Item::Ecosystem { name, .. } if !name.contains('\0') => Ok(()),
            _ => Err(PortableError::Invalid("it contains a NUL".to_owned())),
        }
    }

    async fn store(&self, items: &[ImportedItem]) -> Result<(), PortableError> {
        let mut records = BTreeMap::new();
        for item in items {
            match item.parse::<Item>()? {
                Item::Record(record) => {
                    let rows = record.into_rows()?;
                    records.insert(rows.id.clone(), rows);
                }
                Item::Ecosystem { name, refreshed } => {
                    let (names, time) = (BTreeSet::from([name]), refreshed.min(self.db.now()));
                    self.mark_refreshed(&names, time).await?;
                }
            }
        }
        self.write_changed(records).await?;
        Ok(())
    }

    async fn finish(&self) -> Result<(), PortableError> {
        Ok(self.announce().await?)
    }
}
