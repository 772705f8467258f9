//! The downloads of a repository's or an organisation's packages.

use domain::{DbError, Unit};
use platform_db::{SqlBuilder, Statement, sql};
use registry_core::query::{JOIN_REPOSITORY, visible_packages};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::limits::{LISTED, RANKED_PACKAGES};
use crate::period::Time;
use crate::selection::{Counts, Rows, Selection, Target};

/// The packages that are linked to the repository, or that the organisation owns.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = InsightsPackages)]
pub(crate) struct Packages {
    pub(crate) downloads: Counts,
    /// The 20 versions with the most downloads since their publication.
    pub(crate) versions: Vec<VersionDownloads>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = InsightsVersion)]
pub(crate) struct VersionDownloads {
    #[serde(rename(serialize = "type"))]
    #[schema(rename = "type")]
    pub(crate) package_type: String,
    pub(crate) name: String,
    pub(crate) version: String,
    /// A tag of the version, such as that of an image.
    pub(crate) tag: Option<String>,
    pub(crate) downloads: u64,
}

impl Selection<'_> {
    pub(crate) async fn packages(&self) -> Result<Option<Packages>, DbError> {
        let rows = self.may_read(Unit::Packages).then(|| Rows {
            from: "registry_downloads x",
            time: Time::Day("x.day"),
            condition: self.is_of_visible_package(sql!("")),
        });
        let Some(downloads) = self.aggregate("sum(x.downloads)", rows.as_ref()).await? else {
            return Ok(None);
        };
        let start = "SELECT k.type AS package_type, k.name, v.version, v.downloads, (SELECT min(t.version) \
             FROM registry_edges e JOIN registry_versions t ON t.id = e.parent_id \
             WHERE e.child_id = v.id AND t.target_id = v.id AND t.deletion IS NULL) AS tag \
             FROM registry_versions v JOIN registry_packages k ON k.id = v.package_id WHERE v.id IN \
             (SELECT x.id FROM registry_versions x WHERE x.deletion IS NULL AND x.downloads > 0 AND";
        let end = "ORDER BY x.downloads DESC, x.id LIMIT $1) ORDER BY v.downloads DESC, k.name, v.version";
        let mut query = SqlBuilder::new(sql!(start));
        query
            .push(self.is_of_visible_package(sql!(
                "ORDER BY p.downloads DESC, p.id LIMIT $1",
                RANKED_PACKAGES
            )))
            .push(sql!(end, LISTED));
        let versions = self.db().fetch_all(query.build()).await?;
        Ok(Some(Packages {
            downloads,
            versions,
        }))
    }

    /// Returns the condition that `x.package_id` is one of the target's packages that the viewer sees. `limit` ends
    /// their query.
    fn is_of_visible_package(&self, limit: Statement) -> Statement {
        let start = format!(
            "x.package_id IN (SELECT p.id FROM registry_packages p {JOIN_REPOSITORY} WHERE p.tombstone = 0"
        );
        let mut condition = SqlBuilder::new(sql!(start));
        condition.push(match self.target {
            Target::Repository(it) => sql!(
                "AND p.owner_id = $1 AND p.repository_id = $2",
                it.owner.id,
                it.key
            ),
            Target::Organization(owner) => sql!("AND p.owner_id = $1", owner),
        });
        if let Some(viewer) = self.viewer {
            condition.push(sql!("AND")).push(visible_packages(viewer));
        }
        condition.push(limit).push(sql!(")")).build()
    }
}
