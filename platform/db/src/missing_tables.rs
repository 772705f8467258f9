//! Separates tables that do not exist yet from queries that failed.
//!
//! A module has no tables until every storage node supports modules. The error for a missing table is also the error
//! for invalid SQL and for a time-out, so only the record of applied migrations can tell them apart.

use serde::de::DeserializeOwned;
use storage_node_api::ReadPoint;
use storage_node_api::map::MODULES_VERSION;
use storage_node_api::metadata::{QueryError, Statement};
use storage_node_api::migrations::APPLIED_IN_MODULE;

use crate::{Db, DbError};

impl Db {
    /// Like [`fetch_all`](Self::fetch_all), but returns no rows while `module` has no tables.
    pub async fn fetch_if_migrated<T: DeserializeOwned>(
        &self,
        module: &str,
        statement: Statement,
    ) -> Result<Vec<T>, DbError> {
        match self.fetch_all(statement).await {
            Ok(rows) => Ok(rows),
            Err(error) if self.is_missing_table(module, &error).await => Ok(Vec::new()),
            Err(error) => Err(error),
        }
    }

    /// Returns whether a query is known to have failed because `module` has no tables yet.
    #[boxed::future]
    pub async fn is_missing_table(&self, module: &str, error: &DbError) -> bool {
        if !matches!(error, DbError::Query(QueryError::BadStatement { .. })) {
            return false;
        }
        let applied = Statement::new(APPLIED_IN_MODULE, [module.into()]);
        match self.storage().query(ReadPoint::Linearizable, applied).await {
            Ok(applied) => applied.rows.is_empty(),
            // A node from before modules refuses that query too.
            Err(QueryError::BadStatement { .. }) => {
                let map = self.storage().map().await;
                map.is_ok_and(|map| map.machine_version < MODULES_VERSION)
            }
            Err(_) => false,
        }
    }
}
