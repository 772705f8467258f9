//! The branch to which the editor and uploads commit.

use frontend_code_ui::{CodePage, page_url};
use frontend_core::new_commit::{NewCommit, now, signature};
use frontend_core::request::encode_path;
use frontend_ui::error::PageError;
use frontend_ui::form::Field;
use git_id::ObjectId;
use http::StatusCode;
use maud::html;

use crate::pages::toolbar::{BRANCHES, ref_names};

/// The branch and path that an address names.
#[derive(Clone, Debug)]
pub(super) struct Target {
    pub(super) branch: String,
    /// `None` in an empty repository.
    pub(super) tip: Option<ObjectId>,
    pub(super) path: String,
    /// The branch in the address, if it is gone and the default branch stands in for it.
    pub(super) deleted_branch: Option<String>,
}

impl Target {
    pub(super) async fn find(page: &CodePage, rest: &str) -> Result<Self, PageError> {
        let default = page.default_branch();
        if page.view.refs().refs().is_empty()
            && let Some(path) = rest.strip_prefix(default)
            && (path.is_empty() || path.starts_with('/'))
        {
            return Ok(Self {
                branch: default.to_owned(),
                tip: None,
                path: path.trim_matches('/').to_owned(),
                deleted_branch: None,
            });
        }
        let location = page.locate(&format!("branch/{rest}")).await?;
        Ok(Self {
            branch: location.name,
            tip: Some(location.tip),
            path: location.path,
            deleted_branch: None,
        })
    }

    /// Like [`Self::find`], but falls back to the default branch if `branch`, which a form names, is gone.
    pub(super) async fn find_or_default(
        page: &CodePage,
        rest: &str,
        branch: &str,
    ) -> Result<Self, PageError> {
        let path = rest
            .strip_prefix(branch)
            .filter(|path| !branch.is_empty() && (path.is_empty() || path.starts_with('/')));
        match (Self::find(page, rest).await, path) {
            (Err(error), Some(path)) if error.status == StatusCode::NOT_FOUND => Ok(Self {
                deleted_branch: Some(branch.to_owned()),
                ..Self::find(page, &format!("{}{path}", page.default_branch())).await?
            }),
            (found, _) => found,
        }
    }

    pub(super) fn revision(&self) -> String {
        format!("branch/{}", encode_path(&self.branch))
    }

    pub(super) fn url(&self, page: &CodePage, name: &str, path: &str) -> String {
        page_url(&page.url, name, &self.revision(), path)
    }

    /// Returns the branch that a form asks to create.
    pub(super) fn new_branch<'a>(&self, name: &'a str) -> Option<&'a str> {
        Some(name.trim()).filter(|name| !name.is_empty() && *name != self.branch)
    }

    /// Describes a commit by the visitor.
    pub(super) fn commit(
        &self,
        page: &CodePage,
        new_branch: Option<&str>,
        message: String,
    ) -> Result<NewCommit, PageError> {
        let user = page.visitor.user().ok_or_else(PageError::not_found)?;
        let author = signature(user, now(page.visitor.state()));
        Ok(NewCommit {
            branch: Some(self.branch.clone()),
            new_branch: new_branch.map(str::to_owned),
            force: false,
            author: author.clone(),
            committer: author,
            message: message.into_bytes(),
        })
    }

    /// Returns the field for a new branch. It proposes a name if the visitor may not push to this one.
    pub(super) async fn branch_field(
        &self,
        page: &CodePage,
        value: &str,
    ) -> Result<Field, PageError> {
        let (visitor, names) = (&page.visitor, [self.branch.as_str()]);
        let rules = &visitor.state().forge.protected_branches;
        let protection = rules.describe(&visitor.viewer, &page.repo, &names).await?;
        let field = Field::text("new_branch", "New branch");
        if self.deleted_branch.is_some() {
            let hint = html! { "It starts from " code { (self.branch) } "." };
            return Ok(field.value(value).hint(hint).required());
        }
        if protection.iter().flatten().all(|rule| rule.may_push) {
            let hint = html! { "Leave this empty to commit to " code { (self.branch) } "." };
            return Ok(field.value(value).hint(hint));
        }
        let prefix = format!(
            "{}-patch-",
            visitor.user().map_or("", |user| user.name.as_str())
        );
        let taken = ref_names(page, BRANCHES, "")
            .filter_map(|name| name.strip_prefix(&prefix)?.parse::<u32>().ok());
        let value = match value {
            "" => format!("{prefix}{}", u64::from(taken.max().unwrap_or(0)) + 1),
            _ => value.to_owned(),
        };
        let hint = html! { code { (self.branch) } " is protected. Commit to a new branch, then open a pull request." };
        Ok(field.value(value).hint(hint))
    }
}
