//! Input fields that several mutations share.
//!
//! The ids of labels, milestones and accounts are only decoded here. The use cases check that they fit.

use std::sync::Arc;

use domain::{AccountId, Repository};
use git_id::ObjectId;
use github_core::NodeId;
use tracker_core::{IssueEdit, LabelId, MilestoneId, SetEdit, State};

use crate::context::Context;
use crate::engine::{Error, Input, Result};
use crate::limits::PAGE;
use crate::nodes::not_found;
use crate::objects::RepositoryNode;

pub(super) fn unsupported(name: &str) -> Error {
    Error::unprocessable(format!("`{name}` is not supported by this server."))
}

pub(super) async fn find_repository(cx: &Context, id: &str) -> Result<Arc<Repository>> {
    Ok(Arc::clone(
        &cx.node_as::<RepositoryNode>(id).await?.repository,
    ))
}

impl<'a> Input<'a> {
    pub(super) fn string(self, name: &str) -> Option<String> {
        self.str(name).map(str::to_owned)
    }

    pub(super) fn flag(self, name: &str) -> bool {
        self.bool(name).unwrap_or_default()
    }

    pub(super) fn oid(self, name: &str) -> Result<ObjectId> {
        let invalid = |_| Error::unprocessable(format!("`{name}` must be a full object id."));
        self.text(name).parse().map_err(invalid)
    }

    pub(super) fn optional_oid(self, name: &str) -> Result<Option<ObjectId>> {
        self.str(name).map(|_| self.oid(name)).transpose()
    }

    pub(super) fn short_list(self, name: &str) -> Result<Option<Vec<&'a str>>> {
        match self.strings(name) {
            Some(items) if items.len() > PAGE as usize => Err(Error::unprocessable(format!(
                "`{name}` takes at most {PAGE} items."
            ))),
            items => Ok(items),
        }
    }

    /// Decodes a list of ids, all of which `accept` must take.
    pub(super) fn ids<T>(
        self,
        name: &str,
        accept: fn(NodeId) -> Option<T>,
    ) -> Result<Option<Vec<T>>> {
        let decode = |id: &str| {
            NodeId::parse(id)
                .and_then(accept)
                .ok_or_else(|| not_found(id))
        };
        self.short_list(name)?
            .map(|ids| ids.into_iter().map(decode).collect())
            .transpose()
    }

    pub(super) fn account_ids(self, name: &str) -> Result<Option<Vec<AccountId>>> {
        self.ids(name, |id| match id {
            NodeId::User(id) | NodeId::Bot(id) => Some(id),
            _ => None,
        })
    }

    pub(super) fn label_ids(self) -> Result<Option<Vec<LabelId>>> {
        self.ids("labelIds", |id| match id {
            NodeId::Label(_, id) => Some(LabelId(id)),
            _ => None,
        })
    }

    pub(super) fn milestone_id(self) -> Result<Option<MilestoneId>> {
        let decode = |id: &str| match NodeId::parse(id) {
            Some(NodeId::Milestone(_, id)) => Ok(MilestoneId(id)),
            _ => Err(not_found(id)),
        };
        self.str("milestoneId")
            .filter(|id| !id.is_empty())
            .map(decode)
            .transpose()
    }

    /// Accepts only the empty list that `gh` sends.
    pub(super) fn refuse_projects(self) -> Result<()> {
        match self.list("projectIds") {
            Some(ids) if !ids.is_empty() => Err(unsupported("projectIds")),
            _ => Ok(()),
        }
    }

    /// Accepts only the address that the viewer's commits get anyway.
    pub(super) fn check_author_email(self, cx: &Context) -> Result<()> {
        let own = frontend_repositories::changes::own_signature(&cx.state, &cx.viewer)?.email;
        match self.str("authorEmail") {
            Some(email) if !email.is_empty() && !email.as_bytes().eq_ignore_ascii_case(&own) => {
                Err(Error::unprocessable(
                    "`authorEmail` must be the address that your account uses for commits.",
                ))
            }
            _ => Ok(()),
        }
    }

    /// Reads what `updateIssue` and `updatePullRequest` share.
    pub(super) fn issue_edit(self) -> Result<IssueEdit> {
        self.refuse_projects()?;
        Ok(IssueEdit {
            title: self.string("title"),
            body: self.string("body"),
            state: self.str("state").map(|state| State::of(state == "CLOSED")),
            labels: self.label_ids()?.map(SetEdit::Replace),
            assignees: self.account_ids("assigneeIds")?.map(SetEdit::Replace),
            milestone: self.has("milestoneId").then_some(self.milestone_id()?),
            ..IssueEdit::default()
        })
    }
}
