use platform_db::{DbError, time};
use storage_node_api::metadata::{ExecuteError, Guard, Statement};

use crate::keys::Keys;

impl Keys {
    /// The private key of that kind by which all frontends are known, as text.
    /// If there is none yet, it is `generated`; of several processes that start
    /// at once, one makes it for all.
    pub async fn host_key<E: From<DbError>>(
        &self,
        kind: &str,
        generate: impl FnOnce() -> Result<String, E>,
    ) -> Result<String, E> {
        if let Some(kept) = self.kept_host_key(kind).await? {
            return Ok(kept);
        }
        let made = generate()?;
        let is_free = Statement::new("SELECT kind FROM host_keys WHERE kind = $1", [kind.into()]);
        let insert = Statement::new(
            "INSERT INTO host_keys (kind, private, created) VALUES ($1, $2, $3)",
            [kind.into(), made.clone().into(), time(self.db.now())],
        );
        let statements = vec![is_free.guarded(Guard::Rows(0)), insert];
        match self.db.execute_raw(statements).await {
            Ok(_) => Ok(made),
            Err(error @ (ExecuteError::Guard { .. } | ExecuteError::Constraint { .. })) => {
                // Another process was faster.
                let kept = self.kept_host_key(kind).await?;
                kept.ok_or_else(|| DbError::from(error).into())
            }
            Err(error) => Err(DbError::from(error).into()),
        }
    }

    async fn kept_host_key(&self, kind: &str) -> Result<Option<String>, DbError> {
        let sql = "SELECT private FROM host_keys WHERE kind = $1";
        let rows = self.db.query(sql, [kind.into()]).await?;
        rows.into_iter()
            .next()
            .map(|mut row| row.text())
            .transpose()
    }
}
