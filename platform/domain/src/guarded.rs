use platform_db::{Batch, Db, DbError};

/// Commits a batch. Returns false, with nothing changed, if one of its guards fails.
pub(crate) async fn try_execute(db: &Db, batch: impl Into<Batch>) -> Result<bool, DbError> {
    match db.execute(batch).await {
        Ok(_) => Ok(true),
        Err(error) if error.failed_guard().is_some() => Ok(false),
        Err(error) => Err(error),
    }
}
