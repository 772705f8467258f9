//! The five roles that a collaborator or a team can have on a repository.

use platform_db::text_enum;

use super::{AccessLevel, Rights, Unit};

text_enum! {
    /// A role on a repository. Each includes those before it.
    #[derive(PartialOrd, Ord)]
    pub enum RepositoryRole {
        /// May view, clone and comment.
        Read = "read",
        /// May also label, assign, close and reopen issues and pull requests, and request reviews.
        Triage = "triage",
        /// May also push and merge.
        Write = "write",
        /// May also change the description, the topics and the merge settings.
        Maintain = "maintain",
        /// May change every setting, but not delete or transfer.
        Admin = "admin",
    }
}

impl RepositoryRole {
    /// Every role, from the lowest.
    pub const ALL: [Self; 5] = [
        Self::Read,
        Self::Triage,
        Self::Write,
        Self::Maintain,
        Self::Admin,
    ];

    /// Parses a name in any case, including GitHub's `pull` and `push`.
    pub fn parse(name: &str) -> Option<Self> {
        let name = name.trim().to_ascii_lowercase();
        Self::ALL
            .into_iter()
            .find(|it| it.as_str() == name || it.permission() == name)
    }

    /// Returns its name as a permission in GitHub's API.
    pub fn permission(self) -> &'static str {
        match self {
            Self::Read => "pull",
            Self::Write => "push",
            _ => self.as_str(),
        }
    }

    /// Returns the highest level that it includes.
    pub fn level(self) -> AccessLevel {
        match self {
            Self::Read | Self::Triage => AccessLevel::Read,
            Self::Write | Self::Maintain => AccessLevel::Write,
            Self::Admin => AccessLevel::Admin,
        }
    }

    /// Returns the rights that it grants.
    pub fn rights(self) -> Rights {
        Rights::of(self.level())
            | Rights::TRIAGE.only_if(self == Self::Triage)
            | Rights::MAINTAIN.only_if(self == Self::Maintain)
    }

    /// Returns the rights of which any one shows this role or a higher one.
    pub(crate) fn marks(self) -> Rights {
        match self {
            Self::Read => Rights::of_unit(Unit::Code, AccessLevel::Read),
            Self::Triage => Rights::TRIAGE | Rights::to_write(Unit::Code),
            Self::Write => Rights::to_write(Unit::Code),
            Self::Maintain => Rights::MAINTAIN | Rights::ADMINISTER,
            Self::Admin => Rights::ADMINISTER,
        }
    }
}

impl Rights {
    /// Returns the role that these rights give on the code.
    pub fn role(self) -> Option<RepositoryRole> {
        RepositoryRole::ALL
            .into_iter()
            .rfind(|it| self.0 & it.marks().0 != 0)
    }
}
