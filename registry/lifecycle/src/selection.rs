//! Choosing packages by type and name, and versions by pattern.

use domain::{AccountId, Viewer};
use globset::{GlobBuilder, GlobMatcher};
use platform_db::{SqlBuilder, Statement, sql};
use registry_core::Package;
use registry_core::query::{select_packages, visible_packages};

use crate::error::{Result, invalid};
use crate::limits::{MAX_TEXT_BYTES, PACKAGES_PER_BATCH};
use crate::module::Lifecycle;

/// The type of images. It is the only one without a `Format`.
pub(crate) const CONTAINER: &str = "container";

/// Patterns in which `*` matches any text and case does not matter.
#[derive(Debug)]
pub(crate) struct Patterns(Vec<GlobMatcher>);

impl Patterns {
    /// Parses patterns separated by spaces or commas. Other syntaxes are refused: a regular
    /// expression would match nothing, and the versions that it was meant to keep would be removed.
    pub(crate) fn parse(field: &'static str, text: &str) -> Result<Self> {
        let is_refused = |c: char| "?[]{}()^$|\\".contains(c) || c.is_control();
        if text.len() > MAX_TEXT_BYTES || text.contains(is_refused) {
            let rule =
                format!("use up to {MAX_TEXT_BYTES} bytes of patterns whose only wildcard is *");
            return Err(invalid(field, rule));
        }
        let parse = |pattern: &str| {
            let glob = GlobBuilder::new(&pattern.to_lowercase()).build();
            Ok(glob
                .map_err(|error| invalid(field, error))?
                .compile_matcher())
        };
        let patterns = text.split([' ', ',']).filter(|pattern| !pattern.is_empty());
        patterns.map(parse).collect::<Result<_>>().map(Self)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn matches(&self, text: &str) -> bool {
        let text = text.to_lowercase();
        self.0.iter().any(|pattern| pattern.is_match(&text))
    }
}

/// The live packages of an owner that have a type and a name. An empty filter matches all.
#[derive(Debug)]
pub(crate) struct Selection {
    owner: AccountId,
    /// The stored name of the type.
    pub(crate) package_type: &'static str,
    names: Patterns,
    /// The viewer to whose packages it is limited.
    pub(crate) viewer: Option<Viewer>,
}

impl Selection {
    /// Returns the condition on a package `p`.
    pub(crate) fn condition(&self) -> Statement {
        let mut condition =
            SqlBuilder::new(sql!("p.owner_id = $1 AND p.tombstone = 0", self.owner));
        if !self.package_type.is_empty() {
            condition.push(sql!("AND p.type = $1", self.package_type));
        }
        if !self.names.is_empty() {
            condition.push(sql!("AND (1 = 0"));
            for pattern in &self.names.0 {
                let literal = pattern.glob().glob().replace('!', "!!").replace('%', "!%");
                let like = literal.replace('_', "!_").replace('*', "%");
                condition.push(sql!("OR p.name_key LIKE $1 ESCAPE '!'", like));
            }
            condition.push(sql!(")"));
        }
        if let Some(viewer) = &self.viewer {
            condition.push(sql!("AND")).push(visible_packages(viewer));
        }
        condition.build()
    }

    /// Whether it covers a package of its owner that may no longer exist.
    pub(crate) fn covers(&self, package_type: &str, name: &str) -> bool {
        ["", package_type].contains(&self.package_type)
            && (self.names.is_empty() || self.names.matches(name))
    }
}

impl Lifecycle {
    /// Returns the stored name of a type, which may be given by an alias.
    pub(crate) fn package_type(&self, name: &str) -> Result<&'static str> {
        match self.server.format(name) {
            Some(format) => Ok(format.name()),
            None if name == CONTAINER => Ok(CONTAINER),
            None => Err(invalid(
                "type",
                format!("this server has no package type \"{name:.50}\""),
            )),
        }
    }

    pub(crate) fn select(
        &self,
        owner: AccountId,
        package_type: &str,
        name: &str,
    ) -> Result<Selection> {
        Ok(Selection {
            owner,
            package_type: match package_type {
                "" => "",
                name => self.package_type(name)?,
            },
            names: Patterns::parse("name", name)?,
            viewer: None,
        })
    }

    /// Lists the next batch of selected packages, by id.
    pub(crate) async fn packages_after(
        &self,
        selection: &Selection,
        id: i64,
    ) -> Result<Vec<Package>> {
        let order = "AND p.id > $1 ORDER BY p.id LIMIT $2";
        let query = SqlBuilder::new(select_packages())
            .push(sql!("WHERE"))
            .push(selection.condition())
            .push(sql!(order, id, PACKAGES_PER_BATCH))
            .build();
        Ok(self.db.fetch_all(query).await?)
    }
}
