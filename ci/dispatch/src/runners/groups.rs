//! Groups of runners, which jobs select with `runs-on.group`.

use ci_engine::limits::one_line;
use ci_engine::{Error, Json, Result};
use domain::RepositoryKey;
use platform_db::{Batch, DbError, Page, Slice, id_type, sql};
use runtime::Timestamp;
use serde::Deserialize;

use super::tokens::delete_tokens;
use super::{Checked, RunnerScope, Runners};
use crate::limits::{GROUP_REPOSITORIES, GROUPS_PER_SCOPE};

/// The name by which a job selects the runners without a group.
pub const DEFAULT_GROUP: &str = "default";

const SELECT: &str = "SELECT g.id, g.name, g.repositories, g.created, \
    (SELECT count(*) FROM ci_runners r WHERE r.group_id = g.id) AS runner_count \
    FROM ci_runner_groups g WHERE g.holder_id = $1";

id_type! {
    /// The id of a group of runners.
    pub struct GroupId;
}

/// A group of runners of the instance or of an owner.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct RunnerGroup {
    /// Its id.
    pub id: GroupId,
    /// Its name, which is unique in its scope in any letter case.
    pub name: String,
    /// The only repositories of its scope that may use it, or `None` for all. Some may have been
    /// deleted or transferred since.
    pub repositories: Json<Option<Vec<RepositoryKey>>>,
    /// The number of its runners.
    pub runner_count: u64,
    /// When it was created.
    pub created: Timestamp,
}

/// The settings of a [`RunnerGroup`].
#[derive(Clone, Debug, Default)]
pub struct GroupSettings {
    /// Its name.
    pub name: String,
    /// The only repositories that may use it, or `None` for all.
    pub repositories: Option<Vec<RepositoryKey>>,
}

impl GroupSettings {
    /// Returns the name as it is stored, and requires that no other group has it.
    fn check(&self, scope: RunnerScope, id: GroupId, checked: &mut Checked) -> Result<String> {
        let name = one_line(&self.name);
        let problem = if matches!(scope, RunnerScope::Repository(_)) {
            "only the instance and owners have runner groups".to_owned()
        } else if name.is_empty() || name != self.name.trim() {
            format!(
                "a runner group's name is one line of 1 to {} characters",
                ci_engine::limits::NAME_CHARS
            )
        } else if name.eq_ignore_ascii_case(DEFAULT_GROUP) {
            format!("the name “{name}” stands for the runners without a group")
        } else if self
            .repositories
            .as_ref()
            .is_some_and(|all| all.len() > GROUP_REPOSITORIES)
        {
            format!("a runner group lists at most {GROUP_REPOSITORIES} repositories")
        } else {
            let is_free = "SELECT 1 WHERE NOT EXISTS \
                (SELECT 1 FROM ci_runner_groups WHERE holder_id = $1 AND name_key = $2 AND id <> $3)";
            let taken = Error::Conflict(format!("there is already a runner group named “{name}”"));
            checked.require(
                sql!(is_free, scope.holder(), name.to_lowercase(), id),
                taken,
            );
            return Ok(name);
        };
        Err(Error::Invalid(problem))
    }
}

impl Runners {
    /// Lists the groups of a scope by name.
    #[boxed::future]
    pub async fn groups(
        &self,
        scope: RunnerScope,
        slice: Slice,
    ) -> Result<Page<RunnerGroup>, DbError> {
        self.db
            .fetch_page(
                sql!(format!("{SELECT} ORDER BY g.name_key"), scope.holder()),
                slice,
            )
            .await
    }

    /// Returns a group of a scope.
    #[boxed::future]
    pub async fn group(&self, scope: RunnerScope, id: GroupId) -> Result<RunnerGroup> {
        let group =
            self.db
                .fetch_optional(sql!(format!("{SELECT} AND g.id = $2"), scope.holder(), id));
        group.await?.ok_or(Error::NotFound("runner group"))
    }

    /// Creates a group.
    #[boxed::future]
    pub async fn create_group(
        &self,
        scope: RunnerScope,
        settings: &GroupSettings,
        batch: Batch,
    ) -> Result<RunnerGroup> {
        let (id, mut checked) = (GroupId(self.db.new_id()), Checked::new(batch));
        let name = settings.check(scope, id, &mut checked)?;
        let insert = "INSERT INTO ci_runner_groups (id, holder_id, name, name_key, repositories, created) \
            SELECT $1, $2, $3, $4, $5, $6 WHERE (SELECT count(*) FROM ci_runner_groups WHERE holder_id = $2) < $7";
        let repositories = Json(&settings.repositories);
        let insert = sql!(
            insert,
            id,
            scope.holder(),
            name,
            name.to_lowercase(),
            repositories,
            self.db.now(),
            GROUPS_PER_SCOPE
        );
        let full =
            format!("there are already {GROUPS_PER_SCOPE} runner groups here; delete one first");
        checked.require(insert, Error::Invalid(full));
        checked.execute(&self.db).await?;
        self.group(scope, id).await
    }

    /// Replaces the settings of a group.
    #[boxed::future]
    pub async fn update_group(
        &self,
        scope: RunnerScope,
        id: GroupId,
        settings: &GroupSettings,
        batch: Batch,
    ) -> Result<RunnerGroup> {
        let mut checked = Checked::new(batch);
        checked.require_group(scope, Some(id));
        let name = settings.check(scope, id, &mut checked)?;
        let update =
            "UPDATE ci_runner_groups SET name = $2, name_key = $3, repositories = $4 WHERE id = $1";
        checked.batch.extend([
            sql!(
                update,
                id,
                name,
                name.to_lowercase(),
                Json(&settings.repositories)
            ),
            sql!(
                "UPDATE ci_runners SET revision = revision + 1 WHERE group_id = $1",
                id
            ),
        ]);
        checked.execute(&self.db).await?;
        self.group(scope, id).await
    }

    /// Deletes a group and its registration token. It must have no runners, since they would become
    /// available to all repositories of the scope.
    #[boxed::future]
    pub async fn delete_group(&self, scope: RunnerScope, id: GroupId, batch: Batch) -> Result<()> {
        let mut checked = Checked::new(batch);
        checked.require_group(scope, Some(id));
        let delete = "DELETE FROM ci_runner_groups WHERE id = $1 \
                      AND NOT EXISTS (SELECT 1 FROM ci_runners WHERE group_id = $1)";
        let in_use = "the runner group has runners; move or delete them first";
        checked.require(sql!(delete, id), Error::Conflict(in_use.to_owned()));
        checked.batch.extend(delete_tokens(scope, Some(id)));
        checked.execute(&self.db).await
    }
}
