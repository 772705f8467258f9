//! A repository's settings for pull requests.

use platform_db::text_enum;

text_enum! {
    /// A way to merge a pull request. The names are Gitea's.
    pub enum MergeMethod {
        /// A merge commit with the head as its second parent.
        Merge = "merge",
        /// The commits, replayed on the base.
        Rebase = "rebase",
        /// The commits, replayed on the base, and then a merge commit.
        RebaseMerge = "rebase-merge",
        /// One commit with all changes.
        Squash = "squash",
        /// The base moves to the head, which must contain it.
        FastForward = "fast-forward-only",
    }
}

impl MergeMethod {
    /// Every method.
    pub const ALL: [Self; 5] = [
        Self::Merge,
        Self::Rebase,
        Self::RebaseMerge,
        Self::Squash,
        Self::FastForward,
    ];

    /// Finds a method by its name, in any case.
    pub fn parse(name: &str) -> Option<Self> {
        let mut all = Self::ALL.into_iter();
        all.find(|method| method.as_str().eq_ignore_ascii_case(name))
    }

    /// Returns the label on pages.
    pub fn label(self) -> &'static str {
        match self {
            Self::Merge => "Create a merge commit",
            Self::Rebase => "Rebase and merge",
            Self::RebaseMerge => "Rebase, then create a merge commit",
            Self::Squash => "Squash and merge",
            Self::FastForward => "Fast-forward only",
        }
    }
}

/// A switch among the [`MergeSettings`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MergeOption {
    /// The method may be used. On by default.
    Method(MergeMethod),
    /// A branch may be updated by rebasing it. On by default.
    RebaseUpdate,
    /// A pull request may be marked as merged by a commit that was pushed.
    ManualMerge,
    /// A pull request counts as merged once its head is pushed to its base. On by default.
    DetectManualMerge,
    /// The head branch is deleted after a merge, unless the merger chooses otherwise.
    DeleteBranch,
    /// New pull requests from forks let maintainers push to their branch.
    MaintainerEdit,
    /// Gitea's `ignore_whitespace_conflicts`, which is stored for its clients and has no effect.
    IgnoreWhitespace,
    /// A merge can wait for its requirements.
    AutoMerge,
    /// A branch that is behind is offered an update, even if no rule needs one.
    SuggestUpdate,
    /// The squash of a single commit has that commit's subject.
    SquashCommitTitle,
    /// A squash's body is the description.
    SquashDescription,
    /// A squash has no body.
    SquashBlank,
    /// A merge commit's subject is the pull request's title.
    MergePullTitle,
    /// A merge commit's body is the description.
    MergeDescription,
    /// A merge commit has no body.
    MergeBlank,
    /// GitHub's `has_downloads`, which is stored but has no effect, as there.
    Downloads,
    /// The branches of a stack are rewritten when the pull request below them is merged. On by default.
    Restack,
}

impl MergeOption {
    /// Returns its bit in the column `merge_options`, which is set if it differs from its value at 0.
    pub(super) const fn bit(self) -> i64 {
        1 << match self {
            Self::RebaseUpdate => 0,
            Self::ManualMerge => 1,
            Self::DetectManualMerge => 2,
            Self::DeleteBranch => 3,
            Self::MaintainerEdit => 4,
            Self::IgnoreWhitespace => 5,
            Self::AutoMerge => 6,
            Self::SuggestUpdate => 7,
            Self::SquashCommitTitle => 8,
            Self::SquashDescription => 9,
            Self::SquashBlank => 10,
            Self::MergePullTitle => 11,
            Self::MergeDescription => 12,
            Self::MergeBlank => 13,
            Self::Downloads => 14,
            Self::Restack => 15,
            Self::Method(method) => 16 + method as u8,
        }
    }

    const fn is_on_at_zero(self) -> bool {
        matches!(
            self,
            Self::Method(_)
                | Self::RebaseUpdate
                | Self::DetectManualMerge
                | Self::AutoMerge
                | Self::SuggestUpdate
                | Self::Downloads
        )
    }
}

/// A repository's settings for pull requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MergeSettings {
    pub(super) changed: i64,
    pub(super) preferred: MergeMethod,
}

impl Default for MergeSettings {
    fn default() -> Self {
        Self {
            changed: MergeOption::Restack.bit(),
            preferred: MergeMethod::Merge,
        }
    }
}

impl MergeSettings {
    /// Returns whether an option is on.
    pub fn has(self, option: MergeOption) -> bool {
        (self.changed & option.bit() != 0) != option.is_on_at_zero()
    }

    /// Returns whether a method may be used.
    pub fn allows(self, method: MergeMethod) -> bool {
        self.has(MergeOption::Method(method))
    }

    /// Returns the methods that may be used.
    pub fn methods(self) -> impl Iterator<Item = MergeMethod> {
        MergeMethod::ALL
            .into_iter()
            .filter(move |method| self.allows(*method))
    }

    /// Returns the preferred method, or the first allowed one if that is turned off.
    pub fn default_method(self) -> MergeMethod {
        let preferred = Some(self.preferred).filter(|method| self.allows(*method));
        preferred
            .or(self.methods().next())
            .unwrap_or(self.preferred)
    }

    /// Returns the settings with these options switched.
    pub(super) fn with(mut self, options: &[(MergeOption, bool)]) -> Self {
        for &(option, is_on) in options {
            if self.has(option) != is_on {
                self.changed ^= option.bit();
            }
        }
        self
    }
}
