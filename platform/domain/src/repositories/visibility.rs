use platform_db::text_enum;

text_enum! {
    /// The audience of a repository, ordered from the widest to the narrowest.
    ///
    /// An internal repository is stored as private with the flag `is_internal`.
    #[derive(Default, PartialOrd, Ord)]
    pub enum RepositoryVisibility {
        /// Everyone.
        Public = "public",
        /// Signed-in accounts that are not restricted.
        Internal = "internal",
        /// Only accounts that were granted access.
        #[default]
        Private = "private",
    }
}

impl RepositoryVisibility {
    /// Converts Gitea's `private` flag.
    pub fn private_if(is_private: bool) -> Self {
        Self::from_flags(is_private, false)
    }

    /// Parses a visibility's name in any letter case.
    pub fn parse(name: &str) -> Option<Self> {
        [Self::Public, Self::Internal, Self::Private]
            .into_iter()
            .find(|known| known.as_str().eq_ignore_ascii_case(name.trim()))
    }

    pub(crate) fn from_flags(is_private: bool, is_internal: bool) -> Self {
        match (is_private, is_internal) {
            (false, _) => Self::Public,
            (true, true) => Self::Internal,
            (true, false) => Self::Private,
        }
    }

    /// Returns the column `is_private`, which is also set for an internal repository.
    pub fn is_private(self) -> bool {
        self != Self::Public
    }

    /// Returns the column `is_internal`.
    pub fn is_internal(self) -> bool {
        self == Self::Internal
    }

    /// Returns the position in the order, as [`rank_of`] computes it in SQL.
    pub(super) fn rank(self) -> i64 {
        self as i64
    }
}

/// Returns the SQL expression for the rank of the visibility of the repository `alias`.
pub(super) fn rank_of(alias: &str) -> String {
    format!("(2 * {alias}.is_private - {alias}.is_internal)")
}

/// Returns a query for the repository `o` with the id `origin` if a fork of it
/// may not have the visibility rank `rank`. A fork of a non-public account's repository is private.
pub(super) fn narrower_origin(origin: &str, rank: &str) -> String {
    format!(
        "SELECT o.id FROM repositories o JOIN users ou ON ou.id = o.owner_id WHERE o.id = {origin} \
         AND {rank} < CASE ou.visibility WHEN 'public' THEN {} ELSE 2 END",
        rank_of("o")
    )
}
