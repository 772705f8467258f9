//! The parts of a repository that have permissions of their own.

use platform_db::{ToValue, Value, text_enum};

use crate::tokens::Category;

text_enum! {
    /// A part of a repository. The order is stored: add new ones at the end, up to 15.
    pub enum Unit {
        /// Files, commits, branches, tags and LFS objects.
        Code = "code",
        /// Issues.
        Issues = "issues",
        /// Pull requests.
        Pulls = "pulls",
        /// Releases and their assets.
        Releases = "releases",
        /// Packages.
        Packages = "packages",
        /// Workflows and their runs.
        Actions = "actions",
        /// The wiki.
        Wiki = "wiki",
        /// Project boards.
        Projects = "projects",
    }
}

impl Unit {
    /// Every unit.
    pub const ALL: [Self; 8] = [
        Self::Code,
        Self::Issues,
        Self::Pulls,
        Self::Releases,
        Self::Packages,
        Self::Actions,
        Self::Wiki,
        Self::Projects,
    ];

    /// Returns the token scope that covers the unit.
    pub fn category(self) -> Category {
        match self {
            Self::Issues => Category::Issue,
            Self::Packages => Category::Package,
            _ => Category::Repository,
        }
    }

    /// Returns the unit's bit in the column `disabled_units`.
    pub const fn bit(self) -> i64 {
        1 << self as u8
    }
}

/// A set of units. The default is empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Units(pub(crate) i64);

impl Units {
    /// Returns whether the unit is in the set.
    pub fn contains(self, unit: Unit) -> bool {
        self.0 & unit.bit() != 0
    }

    /// Adds a unit.
    pub fn insert(&mut self, unit: Unit) {
        self.0 |= unit.bit();
    }
}

impl FromIterator<Unit> for Units {
    fn from_iter<I: IntoIterator<Item = Unit>>(units: I) -> Self {
        Self(units.into_iter().fold(0, |bits, unit| bits | unit.bit()))
    }
}

impl ToValue for Units {
    fn to_value(&self) -> Value {
        Value::Integer(self.0)
    }
}
