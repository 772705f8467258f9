//! Access levels, and the bit set in which the `access` table stores them.

use std::ops::BitOr;

use platform_db::{ToValue, Value, text_enum};

use crate::permissions::Unit;

text_enum! {
    /// A level of access to a repository. Each includes the ones before it.
    #[derive(Default, PartialOrd, Ord)]
    pub enum AccessLevel {
        /// No access.
        #[default]
        None = "none",
        /// View and clone.
        Read = "read",
        /// Push and publish.
        Write = "write",
        /// Change settings and collaborators.
        Admin = "admin",
        /// Delete and transfer.
        Owner = "owner",
    }
}

impl AccessLevel {
    /// Parses a level's name in any letter case.
    pub fn parse(name: &str) -> Option<Self> {
        [
            Self::None,
            Self::Read,
            Self::Write,
            Self::Admin,
            Self::Owner,
        ]
        .into_iter()
        .find(|level| level.as_str().eq_ignore_ascii_case(name.trim()))
    }
}

/// A set of rights on a repository and in its organisation. Rights from several sources add up.
///
/// The bits are stored: 0 to 14 read a [`Unit`], 16 to 30 write one, and the rest are named below.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Deserialize)]
#[serde(transparent)]
pub struct Rights(pub(crate) i64);

const WRITE_SHIFT: u32 = 16;

impl Rights {
    /// No rights.
    pub const NONE: Self = Self(0);
    /// Read every unit, including those of later releases.
    pub(crate) const READ: Self = Self(0xffff);
    const WRITE: Self = Self(Self::READ.0 << WRITE_SHIFT);
    pub(crate) const ADMINISTER: Self = Self(1 << 32);
    /// Own the repository, or the organisation and all its repositories.
    pub const OWN: Self = Self(1 << 33);
    /// Be an owner or a member of the organisation. The billing role is neither.
    pub const MEMBER: Self = Self(1 << 34);
    /// See the organisation's usage and quotas.
    pub const BILLING: Self = Self(1 << 35);
    /// Create repositories in the organisation.
    pub const CREATE_REPOSITORIES: Self = Self(1 << 36);
    /// Download every package of the organisation.
    pub const READ_PACKAGES: Self = Self(1 << 37);
    /// Publish and delete every package of the organisation.
    pub const WRITE_PACKAGES: Self = Self(1 << 38);
    /// Read what belongs to no unit. Reading any unit includes it, so only jobs have it by itself.
    pub(super) const READ_METADATA: Self = Self(1 << 15);
    // The permissions of jobs that match no unit.
    pub(super) const READ_CHECKS: Self = Self(1 << 39);
    pub(super) const WRITE_CHECKS: Self = Self(1 << 40);
    pub(super) const READ_DEPLOYMENTS: Self = Self(1 << 41);
    pub(super) const WRITE_DEPLOYMENTS: Self = Self(1 << 42);
    pub(super) const READ_STATUSES: Self = Self(1 << 43);
    pub(super) const READ_FINDINGS: Self = Self(1 << 44);
    /// The rights that the triage role adds to reading.
    pub(crate) const TRIAGE: Self = Self(1 << 45);
    /// The rights that the maintain role adds to writing.
    pub(crate) const MAINTAIN: Self = Self(1 << 46);
    /// Every right, including those of later releases.
    pub const ALL: Self = Self((1 << 53) - 1);

    /// Returns the rights of a level on every unit.
    pub fn of(level: AccessLevel) -> Self {
        match level {
            AccessLevel::None => Self::NONE,
            AccessLevel::Read => Self::READ,
            AccessLevel::Write => Self::READ | Self::WRITE,
            AccessLevel::Admin => Self::READ | Self::WRITE | Self::ADMINISTER,
            AccessLevel::Owner => Self::ALL,
        }
    }

    /// Returns the rights of a level on one unit. Levels above write count as write.
    pub fn of_unit(unit: Unit, level: AccessLevel) -> Self {
        match level {
            AccessLevel::None => Self::NONE,
            AccessLevel::Read => Self(unit.bit()),
            _ => Self(unit.bit() | (unit.bit() << WRITE_SHIFT)),
        }
    }

    /// Returns only the right to write a unit, for a condition that tests for any of some rights.
    pub fn to_write(unit: Unit) -> Self {
        Self(unit.bit() << WRITE_SHIFT)
    }

    /// Returns whether all of `other` is included.
    pub fn contains(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }

    /// Returns the highest level on any unit.
    pub fn level(self) -> AccessLevel {
        self.level_among(Self::READ.0)
    }

    /// Returns the level on one unit.
    pub fn level_on(self, unit: Unit) -> AccessLevel {
        self.level_among(unit.bit())
    }

    fn level_among(self, units: i64) -> AccessLevel {
        let levels = [
            (Self::OWN.0, AccessLevel::Owner),
            (Self::ADMINISTER.0, AccessLevel::Admin),
            (units << WRITE_SHIFT, AccessLevel::Write),
            (units, AccessLevel::Read),
        ];
        let held = levels.into_iter().find(|(bits, _)| self.0 & bits != 0);
        held.map_or(AccessLevel::None, |(_, level)| level)
    }

    /// Returns the rights on the organisation's packages that a team with these rights has.
    pub(crate) fn on_packages(self) -> Self {
        match self.level_on(Unit::Packages) {
            AccessLevel::None => Self::NONE,
            AccessLevel::Read => Self::READ_PACKAGES,
            _ => Self::READ_PACKAGES | Self::WRITE_PACKAGES,
        }
    }

    /// Returns these rights if the condition holds, and otherwise none.
    pub(crate) fn only_if(self, condition: bool) -> Self {
        if condition { self } else { Self::NONE }
    }
}

impl BitOr for Rights {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl FromIterator<Self> for Rights {
    fn from_iter<I: IntoIterator<Item = Self>>(all: I) -> Self {
        all.into_iter().fold(Self::NONE, BitOr::bitor)
    }
}

impl ToValue for Rights {
    fn to_value(&self) -> Value {
        Value::Integer(self.0)
    }
}
