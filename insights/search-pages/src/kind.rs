//! The kinds of results, and the terms that each understands.

use frontend_ui::{Icon, icons};

use crate::query::{Query, Term};

/// The qualifiers that select files.
const FILE_QUALIFIERS: &str = "path filename extension language lang";
/// The qualifiers of issues. The tracker refuses some of them, and says so.
const ISSUE_QUALIFIERS: &str = "state type label milestone no author assignee mentions commenter \
    involves review-requested draft sort created updated closed merged in project comments \
    reactions review reviewed-by status head base linked reason archived has awaiting";
const COMMIT_QUALIFIERS: &str =
    "author author-name author-email committer committer-name committer-email hash merge";

/// A kind of result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Code,
    Symbols,
    Files,
    Commits,
    Issues,
    Pulls,
    Packages,
    Repositories,
    People,
}

fn is_among(names: &str, name: &str) -> bool {
    names.split(' ').any(|known| known == name)
}

impl Kind {
    /// All kinds, in the order of the side bar.
    pub(crate) const ALL: [Self; 9] = [
        Self::Code,
        Self::Symbols,
        Self::Files,
        Self::Commits,
        Self::Issues,
        Self::Pulls,
        Self::Packages,
        Self::Repositories,
        Self::People,
    ];

    /// Returns its values of the parameter `type`. Links use the first, which is GitHub's.
    fn parameters(self) -> &'static [&'static str] {
        match self {
            Self::Code => &["code"],
            Self::Symbols => &["symbols"],
            Self::Files => &["files"],
            Self::Commits => &["commits"],
            Self::Issues => &["issues"],
            Self::Pulls => &["pullrequests", "pulls"],
            Self::Packages => &["registrypackages", "packages"],
            Self::Repositories => &["repositories", "repos", "topics"],
            Self::People => &["users", "people", "organizations"],
        }
    }

    pub(crate) fn parameter(self) -> &'static str {
        self.parameters()[0]
    }

    pub(crate) fn parse(parameter: &str) -> Option<Self> {
        let parameter = parameter.to_ascii_lowercase();
        let is_named = |kind: &Self| kind.parameters().contains(&parameter.as_str());
        Self::ALL.into_iter().find(is_named)
    }

    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Code => "Code",
            Self::Symbols => "Symbols",
            Self::Files => "Files",
            Self::Commits => "Commits",
            Self::Issues => "Issues",
            Self::Pulls => "Pull requests",
            Self::Packages => "Packages",
            Self::Repositories => "Repositories",
            Self::People => "People",
        }
    }

    pub(crate) fn icon(self) -> Icon {
        match self {
            Self::Code => icons::LuCode,
            Self::Symbols => icons::LuBraces,
            Self::Files => icons::LuFile,
            Self::Commits => icons::LuGitCommitHorizontal,
            Self::Issues => icons::LuCircleDot,
            Self::Pulls => icons::LuGitPullRequest,
            Self::Packages => icons::LuPackage,
            Self::Repositories => icons::LuBookMarked,
            Self::People => icons::LuUsers,
        }
    }

    /// Returns whether the index of code has it.
    pub(crate) fn is_indexed_code(self) -> bool {
        matches!(self, Self::Code | Self::Symbols | Self::Files)
    }

    /// Returns whether it has a qualifier of this name, besides those of the scope.
    pub(crate) fn has_qualifier(self, name: &str) -> bool {
        match self {
            Self::Code => {
                is_among(FILE_QUALIFIERS, name) || is_among("is symbol content case", name)
            }
            Self::Symbols => is_among(FILE_QUALIFIERS, name) || is_among("is symbol", name),
            Self::Files => is_among(FILE_QUALIFIERS, name) || name == "is",
            Self::Commits => is_among(COMMIT_QUALIFIERS, name),
            Self::Issues | Self::Pulls => is_among(ISSUE_QUALIFIERS, name) || name == "is",
            Self::Repositories => is_among("is topic license", name),
            Self::Packages | Self::People => false,
        }
    }

    /// Returns whether `is:VALUE` concerns it. A value that no kind has is refused by the tracker.
    fn has_property(self, value: &str) -> bool {
        const OF_CODE: &str = "archived fork generated vendored test";
        const OF_REPOSITORIES: &str = "archived fork public private internal template mirror";
        match self {
            Self::Repositories => is_among(OF_REPOSITORIES, value),
            Self::Issues | Self::Pulls => {
                !is_among(OF_CODE, value) && !is_among(OF_REPOSITORIES, value)
            }
            _ => self.is_indexed_code() && is_among(OF_CODE, value),
        }
    }

    fn accepts(self, term: &Term) -> bool {
        match term.name.as_str() {
            "" if term.is_regex() || term.is_operator() => self == Self::Code,
            "" if term.is_negated => {
                matches!(
                    self,
                    Self::Code | Self::Files | Self::Commits | Self::Repositories
                )
            }
            "" => true,
            "repo" | "org" | "user" | "owner" => term.is_scope() || self.is_indexed_code(),
            _ if term.is_type("issue") => self == Self::Issues,
            _ if term.is_type("pr") => self == Self::Pulls,
            "is" => self.has_property(&term.value.to_ascii_lowercase()),
            name => self.has_qualifier(name),
        }
    }

    /// Returns the first term that makes the query one for other kinds.
    pub(crate) fn foreign_term(self, query: &Query) -> Option<&Term> {
        query.0.iter().find(|term| !self.accepts(term))
    }
}
