//! Reading and listing organisations.

use platform_db::{Columns, Db, DbError, SqlBuilder, Statement, sql};

use crate::accounts::{OWNER_COLUMNS, Owner, read_owner};
use crate::organizations::Organizations;
use crate::permissions::{AccessLevel, Rights, granted_owners, privileged_user, visible_accounts};
use crate::search::contains;
use crate::{AccountId, Page, Slice, Viewer};

/// An organisation with its settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Organization {
    /// Its account.
    pub owner: Owner,
    /// Its public contact address; may be empty.
    pub email: String,
    /// The level that every member has on every repository and package.
    pub base_level: AccessLevel,
    /// Whether every member may create repositories.
    pub members_create_repositories: bool,
    /// Whether a repository's administrators may add and remove its teams.
    pub admins_change_teams: bool,
}

/// A filter on organisations. The default matches all.
#[derive(Clone, Copy, Debug, Default)]
pub struct OrganizationFilter<'a> {
    /// Text in the name or full name.
    pub text: &'a str,
    /// Only those of this user. A concealed membership counts only for that user, fellow members and
    /// administrators.
    pub member: Option<AccountId>,
}

const FROM: &str =
    "FROM users u JOIN organizations o ON o.id = u.id WHERE u.is_organization = 1 AND";

fn columns() -> String {
    format!(
        "{OWNER_COLUMNS}, u.email, o.base_level, o.members_create_repositories, \
         o.admins_change_teams"
    )
}

fn read_organization(row: &mut Columns) -> Result<Organization, DbError> {
    Ok(Organization {
        owner: read_owner(row)?,
        email: row.text()?,
        base_level: row.parsed(AccessLevel::parse)?,
        members_create_repositories: row.boolean()?,
        admins_change_teams: row.boolean()?,
    })
}

impl Organizations {
    /// Reads an organisation's settings.
    #[boxed::future]
    pub async fn get(&self, id: AccountId) -> Result<Option<Organization>, DbError> {
        Ok(self.get_all(&[id]).await?.pop())
    }

    /// Reads the settings of those of a page's organisations that exist.
    #[boxed::future]
    pub async fn get_all(&self, ids: &[AccountId]) -> Result<Vec<Organization>, DbError> {
        let query = SqlBuilder::new(sql!(format!("SELECT {} {FROM}", columns())))
            .push_in("u.id", ids)
            .build();
        let mut rows = self.db.query(&query.sql, query.params).await?;
        rows.iter_mut().map(read_organization).collect()
    }

    /// Lists by name the matching organisations that the viewer may see.
    #[boxed::future]
    pub async fn list(
        &self,
        viewer: &Viewer,
        filter: &OrganizationFilter<'_>,
        slice: Slice,
    ) -> Result<Page<Organization>, DbError> {
        let mut from = SqlBuilder::new(sql!(FROM));
        from.push(visible_accounts(viewer));
        if !filter.text.is_empty() {
            (from
                .push(sql!("AND ("))
                .push(contains("u.name_key", filter.text)))
            .push(sql!("OR"))
            .push(contains("u.full_name", filter.text))
            .push(sql!(")"));
        }
        if let Some(member) = filter.member {
            let sees_concealed = match privileged_user(viewer) {
                None => sql!("1 = 0"),
                Some(user) if user.is_admin || user.id == member => sql!("1 = 1"),
                Some(user) => {
                    SqlBuilder::new(granted_owners(user.id, "m.organization_id", Rights::MEMBER))
                        .push(sql!(format!(
                            "AND {}",
                            crate::permissions::accepting_owners(viewer, "m.organization_id")
                        )))
                        .build()
                }
            };
            let memberships = "AND u.id IN (SELECT m.organization_id FROM organization_members m \
                 WHERE m.account_id = $1 AND (m.is_public = 1 OR";
            (from.push(sql!(memberships, member)).push(sees_concealed)).push(sql!("))"));
        }
        page_of_accounts(&self.db, &columns(), from.build(), slice, read_organization).await
    }
}

/// Reads a page of a query over accounts `u`, ordered by name. `from` begins with `FROM`.
pub(crate) async fn page_of_accounts<T>(
    db: &Db,
    columns: &str,
    from: Statement,
    slice: Slice,
    read: fn(&mut Columns) -> Result<T, DbError>,
) -> Result<Page<T>, DbError> {
    let count = SqlBuilder::new(sql!("SELECT count(*)"))
        .push(from.clone())
        .build();
    let order = "ORDER BY u.name_key LIMIT $1 OFFSET $2";
    let query = SqlBuilder::new(sql!(format!("SELECT {columns}")))
        .push(from)
        .push(sql!(order, slice.limit, slice.offset))
        .build();
    let rows = db.query(&query.sql, query.params);
    let (total, mut rows) = tokio::try_join!(db.fetch_one(count), rows)?;
    let items = rows.iter_mut().map(read).collect::<Result<_, _>>()?;
    Ok(Page { items, total })
}
