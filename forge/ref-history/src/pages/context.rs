//! The context of the Activity page, for the code or the wiki.

use std::ops::Deref;

use domain::{Action, Failure, Repository, Unit};
use frontend_code_ui::{CodePage, WritePage};
use frontend_ui::error::PageError;
use git_id::ObjectId;
use git_store::{CommitWriter, View};

use crate::subject::SubjectQuery;

/// A page of the repository, whose view is that of the subject.
pub(super) struct ActivityPage {
    page: CodePage,
    /// The repository or its wiki.
    pub(super) subject: Repository,
}

impl Deref for ActivityPage {
    type Target = CodePage;

    fn deref(&self) -> &CodePage {
        &self.page
    }
}

impl ActivityPage {
    /// Opens the subject that the query selects, if the visitor may do the action.
    pub(super) async fn open(
        mut page: CodePage,
        query: &SubjectQuery,
        action: Action,
    ) -> Result<Self, PageError> {
        let subject = query.select(&page.visitor.viewer, action, &page.repo);
        let subject = subject.map_err(|it| PageError::new(it.status(), it.message()))?;
        if subject.is_wiki() {
            let view = View::open(&page.visitor.state().git, &subject).await;
            match view {
                // A wiki that does not exist has no entries that would need a view.
                Err(error) if error.failure() == Failure::NotFound => {}
                view => page.view = view?,
            }
        }
        Ok(Self { page, subject })
    }

    /// Like [`Self::open`], with a writer of the subject.
    pub(super) async fn open_writable(
        WritePage { page, mut writer }: WritePage,
        query: &SubjectQuery,
    ) -> Result<(Self, CommitWriter), PageError> {
        let page = Self::open(page, query, Action::Write).await?;
        writer.repository = page.subject.clone();
        writer.unit = page.subject.git_unit();
        Ok((page, writer))
    }

    /// Returns whether the visitor may restore refs.
    pub(super) fn can_restore(&self) -> bool {
        let allows = |unit| self.repo.allows(&self.visitor.viewer, Action::Write, unit);
        match self.subject.is_wiki() {
            true => allows(Unit::Code) && allows(Unit::Wiki),
            false => self.can_write(),
        }
    }

    /// Returns the address of the list, or with a path such as `/undo` that of an action.
    pub(super) fn address(&self, path: &str) -> String {
        match self.subject.is_wiki() {
            true => format!("{}/activity{path}?wiki=true", self.url),
            false => format!("{}/activity{path}", self.url),
        }
    }

    /// Returns the address of the list with one filter, whose value must be encoded.
    pub(super) fn filtered(&self, name: &str, value: impl std::fmt::Display) -> String {
        let separator = if self.subject.is_wiki() { '&' } else { '?' };
        format!("{}{separator}{name}={value}", self.address(""))
    }

    /// Returns the address of the page that shows a commit.
    pub(super) fn commit_address(&self, id: ObjectId) -> String {
        match self.subject.is_wiki() {
            true => format!("{}/wiki?revision={id}", self.url),
            false => format!("{}/commit/{id}", self.url),
        }
    }
}
