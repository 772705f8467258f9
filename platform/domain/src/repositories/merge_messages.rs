//! The choices for the default messages of merges, under GitHub's names.

use super::{MergeOption, MergeSettings};

/// The subject or the body of one kind of commit.
#[derive(Clone, Copy, Debug)]
pub struct MessagePart {
    /// The name of its setting.
    pub name: &'static str,
    /// Its label in forms.
    pub label: &'static str,
    /// The name, the label and the stored option of each choice. The first is the default.
    pub choices: &'static [(&'static str, &'static str, Option<MergeOption>)],
}

impl MessagePart {
    /// Every part.
    #[rustfmt::skip]
    pub const ALL: [Self; 4] = [
        Self { name: "merge_commit_title", label: "Subject of a merge commit", choices: &[
            ("MERGE_MESSAGE", "Number and branch", None),
            ("PR_TITLE", "Title", Some(MergeOption::MergePullTitle)),
        ] },
        Self { name: "merge_commit_message", label: "Body of a merge commit", choices: &[
            ("PR_TITLE", "Title", None),
            ("PR_BODY", "Description", Some(MergeOption::MergeDescription)),
            ("BLANK", "Empty", Some(MergeOption::MergeBlank)),
        ] },
        Self { name: "squash_merge_commit_title", label: "Subject of a squash", choices: &[
            ("PR_TITLE", "Title", None),
            ("COMMIT_OR_PR_TITLE", "The only commit’s subject, or else the title", Some(MergeOption::SquashCommitTitle)),
        ] },
        Self { name: "squash_merge_commit_message", label: "Body of a squash", choices: &[
            ("COMMIT_MESSAGES", "Commit messages", None),
            ("PR_BODY", "Description", Some(MergeOption::SquashDescription)),
            ("BLANK", "Empty", Some(MergeOption::SquashBlank)),
        ] },
    ];

    /// Returns the name of a repository's choice.
    pub fn chosen(self, settings: MergeSettings) -> &'static str {
        let found = self
            .choices
            .iter()
            .rfind(|it| it.2.is_none_or(|option| settings.has(option)));
        found.map_or("", |it| it.0)
    }

    /// Returns the options that store a choice, or `None` for an unknown name.
    pub fn options(self, name: &str) -> Option<Vec<(MergeOption, bool)>> {
        let chosen = self
            .choices
            .iter()
            .find(|it| it.0.eq_ignore_ascii_case(name))?;
        Some(
            self.choices
                .iter()
                .filter_map(|it| Some((it.2?, it == chosen)))
                .collect(),
        )
    }
}
