//! Bundles of caches: what remotes have downloaded, the advisories and the upstream's actions.
//!
//! Each of them is a *part*, whose module provides its items as a [`Portable`]. An export is named by the time of its
//! start, and an increment has what changed after an earlier one. docs/packages/disconnected.md describes the format.

mod export;
mod import;
mod series;

use std::sync::Arc;

use domain::accounts::Owner;
use domain::audit::Event;
use domain::permissions::authorize_administration;
use domain::tokens::Level;
use frontend_core::portable::Portable;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

pub(super) use self::export::CacheExport;
pub(crate) use self::export::CacheQuery;
pub(crate) use self::series::ExpireSeries;
use crate::error::{Error, Result, invalid};
use crate::module::Lifecycle;
use crate::rules::Access;

/// The name of the entry that follows `bundle.json` in a bundle of caches.
pub(super) const CONTENTS: &str = "caches.json";

/// The content of `caches.json`.
#[derive(Serialize, Deserialize)]
struct Contents {
    export: Timestamp,
    parts: Vec<PartRecord>,
}

#[derive(Serialize, Deserialize)]
struct PartRecord {
    source: Source,
    /// The id that all exports of this part by one owner share.
    series: i64,
    /// The export that this one continues; 0 if it is whole.
    since: Timestamp,
}

impl PartRecord {
    fn event(&self, action: &'static str, owner: &Owner, export: Timestamp) -> Event {
        let target = match &self.source {
            Source::Remote { name, .. } => format!("{}/{name}", owner.name),
            source => source.site_name().to_owned(),
        };
        Event::new(action, target)
            .owner(owner.id)
            .detail("export", export.0)
            .detail("since", self.since.0)
    }
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
enum Source {
    Remote {
        name: String,
        #[serde(rename = "type")]
        package_type: String,
        url: String,
        origin: i64,
        /// Whether its settings keep other remotes from responding in its place.
        is_private: bool,
    },
    Advisories,
    Actions,
}

impl Source {
    /// Returns its name in the tables, where a remote has its id instead.
    fn site_name(&self) -> &'static str {
        match self {
            Self::Remote { .. } => "",
            Self::Advisories => "advisories",
            Self::Actions => "actions",
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::Remote { name, .. } => format!("the remote {name:.64}"),
            _ => format!("the {}", self.site_name()),
        }
    }
}

/// An element of an entry below `N/items/`.
#[derive(Serialize, Deserialize)]
struct ItemRecord {
    data: serde_json::Value,
    /// The hash of its content, which precedes it in the same part.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sha256: Option<String>,
}

/// The data of the whole site that a bundle of caches can carry.
#[derive(Debug, Default)]
pub struct SiteData {
    /// The advisory database.
    pub advisories: Option<Arc<dyn Portable>>,
    /// The actions that jobs got from the upstream.
    pub actions: Option<Arc<dyn Portable>>,
}

fn require_site_administrator(access: &Access, level: Level) -> Result<()> {
    match authorize_administration(access.viewer(), level) {
        domain::Access::Granted => Ok(()),
        _ => Err(Error::SiteDataForbidden),
    }
}

impl Lifecycle {
    /// Returns the advisories or the actions, if the viewer administers the site.
    fn open_site_data(
        &self,
        access: &Access,
        source: &Source,
        level: Level,
    ) -> Result<Arc<dyn Portable>> {
        require_site_administrator(access, level)?;
        let data = match source {
            Source::Advisories => self.site_data.advisories.clone(),
            Source::Actions => self.site_data.actions.clone(),
            Source::Remote { .. } => None,
        };
        data.ok_or_else(|| invalid("part", format!("this server lacks {}", source.describe())))
    }
}
