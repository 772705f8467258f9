//! Looking up users and organisations as owners, with the viewer's grant.

use platform_db::{DbError, SqlBuilder, Statement, sql};

use crate::accounts::{NAMED_OWNER, OWNER_COLUMNS, is_plain, read_owner};
use crate::limits::CREATABLE_NAMESPACES;
use crate::organizations::Organizations;
use crate::permissions::{Grant, Rights, Subject, authorize_namespace, granted_owners};
use crate::{Access, AccountId, Namespace, RepositoryKey, Viewer};

impl Organizations {
    /// Finds a user or an organisation by name, if the viewer may see it.
    #[boxed::future]
    pub async fn namespace(
        &self,
        viewer: &Viewer,
        name: &str,
    ) -> Result<Option<Namespace>, DbError> {
        let found = self.namespace_even_hidden(viewer, name).await?;
        Ok(found.filter(|found| found.is_visible_to(viewer)))
    }

    /// Like [`namespace`](Self::namespace), but the caller decides what to reveal of the result.
    #[boxed::future]
    pub async fn namespace_even_hidden(
        &self,
        viewer: &Viewer,
        name: &str,
    ) -> Result<Option<Namespace>, DbError> {
        self.named(viewer, "u.name_key = $1", name).await
    }

    /// Like [`namespace`](Self::namespace), but also finds it by a former name.
    #[boxed::future]
    pub async fn follow_namespace(
        &self,
        viewer: &Viewer,
        name: &str,
    ) -> Result<Option<Namespace>, DbError> {
        let found = self.follow_namespace_even_hidden(viewer, name).await?;
        Ok(found.filter(|found| found.is_visible_to(viewer)))
    }

    /// Like [`namespace_even_hidden`](Self::namespace_even_hidden), but also finds it by a former name.
    #[boxed::future]
    pub async fn follow_namespace_even_hidden(
        &self,
        viewer: &Viewer,
        name: &str,
    ) -> Result<Option<Namespace>, DbError> {
        self.named(viewer, &format!("u.id = {NAMED_OWNER}"), name)
            .await
    }

    /// Finds a user or an organisation by id, if the viewer may see it.
    #[boxed::future]
    pub async fn namespace_by_id(
        &self,
        viewer: &Viewer,
        id: AccountId,
    ) -> Result<Option<Namespace>, DbError> {
        let found = self.namespaces(viewer, sql!("u.id = $1", id)).await?.pop();
        Ok(found.filter(|found| found.is_visible_to(viewer)))
    }

    /// Lists the viewer's own namespace, then by name the organisations in which the viewer may
    /// create repositories as an owner or a member.
    #[boxed::future]
    pub async fn creatable_namespaces(&self, viewer: &Viewer) -> Result<Vec<Namespace>, DbError> {
        let Some(user) = viewer.user() else {
            return Ok(Vec::new());
        };
        let order = "ORDER BY u.is_organization, u.name_key LIMIT $1";
        let condition =
            SqlBuilder::new(granted_owners(user.id, "u.id", Rights::CREATE_REPOSITORIES))
                .push(sql!(order, CREATABLE_NAMESPACES))
                .build();
        let mut found = self.namespaces(viewer, condition).await?;
        found.retain(|namespace| authorize_namespace(viewer, namespace) == Access::Granted);
        Ok(found)
    }

    /// Reads the viewer's grant on an owner and, if given, on one of its repositories.
    #[boxed::future]
    pub async fn grant(
        &self,
        viewer: &Viewer,
        owner: AccountId,
        repository: Option<RepositoryKey>,
    ) -> Result<Grant, DbError> {
        let from =
            "FROM (SELECT id, CAST($2 AS BIGINT) AS repository_id FROM users WHERE id = $1) u";
        let query = SqlBuilder::new(sql!("SELECT u.id"))
            .push(Subject::from(viewer).grant_columns("u.repository_id"))
            .push(sql!(from, owner, repository.map_or(0, |key| key.0)))
            .build();
        let Some(mut row) = self.db.query(&query.sql, query.params).await?.pop() else {
            return Ok(Grant::default());
        };
        row.integer()?;
        Grant::read(&mut row)
    }

    async fn named(
        &self,
        viewer: &Viewer,
        condition: &str,
        name: &str,
    ) -> Result<Option<Namespace>, DbError> {
        if !is_plain(name) {
            return Ok(None);
        }
        let condition = sql!(condition, name.to_ascii_lowercase());
        Ok(self.namespaces(viewer, condition).await?.pop())
    }

    /// Only administrators find a disabled user.
    async fn namespaces(
        &self,
        viewer: &Viewer,
        condition: Statement,
    ) -> Result<Vec<Namespace>, DbError> {
        let query = SqlBuilder::new(sql!(format!("SELECT {OWNER_COLUMNS}")))
            .push(Subject::from(viewer).grant_columns("0"))
            .push(sql!("FROM users u WHERE u.is_deleted = 0 AND"))
            .push(condition)
            .build();
        let is_admin = viewer.user().is_some_and(|user| user.is_admin);
        let mut found = Vec::new();
        for mut row in self.db.query(&query.sql, query.params).await? {
            let (owner, grant) = (read_owner(&mut row)?, Grant::read(&mut row)?);
            if is_admin || !owner.is_disabled() {
                found.push(Namespace { owner, grant });
            }
        }
        Ok(found)
    }
}
