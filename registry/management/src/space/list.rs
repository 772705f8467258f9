//! Sorted lists of the space that owners and packages take.

use domain::accounts::USER_IS_LISTED;
use frontend_core::permission::Write;
use platform_db::{Page, Slice, SqlBuilder, Statement, sql, text_enum};
use registry_core::{OwnerAccess, RegistryError};
use runtime::Timestamp;
use serde::Deserialize;

use super::measure::Scope;
use crate::packages::Packages;

const FIGURES: &str = "m.size, m.unique_size, m.deleted_size, m.last_used";

text_enum! {
    /// The column that a list is sorted by.
    #[derive(Default, utoipa::ToSchema)]
    pub(super) enum Sort {
        Name = "name",
        #[default]
        Size = "size",
        UniqueSize = "unique_size",
        DeletedSize = "deleted_size",
        LastUsed = "last_used",
    }
}

text_enum! {
    /// The direction of a sort.
    #[derive(utoipa::ToSchema)]
    pub(super) enum Order {
        Ascending = "asc",
        Descending = "desc",
    }
}

impl Sort {
    pub(super) fn default_order(self) -> Order {
        match self {
            Self::Name => Order::Ascending,
            _ => Order::Descending,
        }
    }
}

/// The order of a list.
#[derive(Clone, Copy, Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct Sorting {
    /// The column to sort by; `size` by default.
    #[param(inline)]
    pub(super) sort: Sort,
    /// The direction; `desc` by default, except for names. What was never used counts as the oldest.
    #[param(inline)]
    order: Option<Order>,
}

impl Sorting {
    pub(super) fn order(self) -> Order {
        self.order.unwrap_or(self.sort.default_order())
    }

    fn clause(self, name: &str) -> Statement {
        let column = match self.sort {
            Sort::Name => name.to_owned(),
            sort => format!("m.{}", sort.as_str()),
        };
        let direction = self.order().as_str();
        sql!(format!("ORDER BY {column} {direction}, {name}, m.type"))
    }
}

/// The space that one package or owner takes.
#[derive(Debug, Default, Deserialize)]
pub(super) struct Space {
    /// The package's type; empty for an owner.
    #[serde(rename = "type")]
    pub(super) package_type: String,
    pub(super) name: String,
    /// The id of the owner or package; `None` if the package is deleted.
    pub(super) id: Option<i64>,
    pub(super) size: u64,
    pub(super) unique_size: u64,
    pub(super) deleted_size: u64,
    pub(super) last_used: Option<Timestamp>,
}

/// Figures, with the time at which a job measured them. It is `None` until the job has done so once.
pub(super) type Measured<T> = Option<(T, Option<Timestamp>)>;

impl Packages {
    /// Lists the owners that have packages. The caller checks that the viewer is a site administrator.
    pub(super) async fn space_by_owner(
        &self,
        sorting: Sorting,
        slice: Slice,
    ) -> Result<Measured<Page<Space>>, RegistryError> {
        let owners = format!("JOIN users u ON u.id = m.owner_id WHERE {USER_IS_LISTED}");
        let rest = SqlBuilder::new(sql!(owners))
            .push(sorting.clause("u.name_key"))
            .build();
        self.list_space(Scope::Site, "u.name, u.id", rest, slice)
            .await
    }

    /// Lists an owner's packages, also the deleted ones. An empty type matches all.
    pub(super) async fn space_by_package(
        &self,
        access: &OwnerAccess<Write>,
        package_type: &str,
        sorting: Sorting,
        slice: Slice,
    ) -> Result<Measured<Page<Space>>, RegistryError> {
        let mut rest = SqlBuilder::new(sql!(
            "LEFT JOIN registry_packages p ON p.owner_id = m.owner_id AND p.type = m.type \
             AND p.name_key = m.name_key AND p.tombstone = 0 WHERE m.type <> ''"
        ));
        if let Some(stored) = self.type_filter(package_type)? {
            rest.push(sql!("AND m.type = $1", stored));
        }
        let rest = rest.push(sorting.clause("m.name_key")).build();
        let columns = "coalesce(p.name, m.name_key) AS name, p.id";
        self.list_space(Scope::Owner(access.owner().id), columns, rest, slice)
            .await
    }

    /// Returns the space of all packages of an owner, without unique bytes.
    pub(super) async fn space_of_owner(
        &self,
        access: &OwnerAccess<Write>,
    ) -> Result<Measured<Space>, RegistryError> {
        let slice = Slice {
            limit: 2,
            offset: 0,
        };
        let (owner, columns) = (access.owner(), "m.name_key AS name, m.owner_id AS id");
        let rest = sql!("WHERE m.type = '' ORDER BY m.owner_id");
        let found = self.list_space(Scope::Owner(owner.id), columns, rest, slice);
        Ok(found.await?.map(|(mut page, measured)| {
            let space = Space {
                name: owner.name.clone(),
                ..page.items.pop().unwrap_or_default()
            };
            (space, measured)
        }))
    }

    /// Selects from the measured rows `m`. `columns` are their name and id.
    async fn list_space(
        &self,
        scope: Scope,
        columns: &str,
        rest: Statement,
        slice: Slice,
    ) -> Result<Measured<Page<Space>>, RegistryError> {
        let Some(measurement) = scope.measurement(self.registry()).await? else {
            return Ok(None);
        };
        let query = SqlBuilder::new(sql!(format!("SELECT m.type, {columns}, {FIGURES} FROM")))
            .push_subquery(measurement.rows)
            .push(sql!("AS m"))
            .push(rest)
            .build();
        let page = self.registry().db.fetch_page(query, slice).await?;
        Ok(Some((page, measurement.measured)))
    }
}
