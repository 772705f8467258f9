//! Finding objects by their global ids. Anyone can forge an id, so it grants nothing.

use std::sync::Arc;

use domain::tokens::Category;
use github_core::NodeId;
use tracker_core::Kind;

use crate::context::Context;
use crate::engine::{Error, Object, Result, Value};
use crate::git;
use crate::links::Link;
use crate::objects::{AccountNode, IssueNode, LabelNode, MilestoneNode, Numbered, find_event};

pub(crate) fn not_found(id: &str) -> Error {
    Error::not_found(format!("a node with the global id of '{id:.200}'"))
}

impl Context {
    pub(crate) async fn node(&self, id: &str) -> Result<Value> {
        match self.nodes(&[id]).await?.pop() {
            Some(Value::Error(error)) => Err(Arc::unwrap_or_clone(error)),
            found => found.ok_or_else(|| not_found(id)),
        }
    }

    pub(crate) async fn node_as<T: Object>(&self, id: &str) -> Result<Arc<T>> {
        self.node(id).await?.downcast().ok_or_else(|| not_found(id))
    }

    /// Finds an issue, or the conversation of a pull request.
    pub(crate) async fn issue(&self, id: &str) -> Result<Arc<IssueNode>> {
        IssueNode::of(&self.node(id).await?).ok_or_else(|| not_found(id))
    }

    /// Returns an object or an error for each id.
    #[boxed::future]
    pub(crate) async fn nodes(&self, texts: &[&str]) -> Result<Vec<Value>> {
        let ids = Vec::from_iter(texts.iter().map(|it| NodeId::parse(it)));
        let keys = Vec::from_iter(
            ids.iter()
                .flatten()
                .filter_map(|it| Some(it.repository()?.0)),
        );
        self.values(Link::Repository, &keys).await?;
        let mut values = vec![Value::Null; ids.len()];
        let (mut indexes, mut numbered) = (Vec::new(), Vec::new());
        for (index, id) in ids.iter().enumerate() {
            match id {
                Some(NodeId::Issue(key, number) | NodeId::PullRequest(key, number)) => {
                    if let Some(repository) = self.repository(*key).await? {
                        let kind = Some(Kind::of(matches!(id, Some(NodeId::PullRequest(..)))));
                        numbered.push(Numbered {
                            repository,
                            number: *number,
                            kind,
                        });
                        indexes.push(index);
                    }
                }
                Some(id) => values[index] = self.find(id).await.into(),
                None => {}
            }
        }
        let issues = Numbered::find_current(self, &numbered).await?;
        for (index, issue) in indexes.into_iter().zip(issues) {
            values[index] = issue;
        }
        self.follow_links(&mut values).await;
        let found = values.into_iter().zip(texts).map(|(value, id)| {
            match value.downcast::<AccountNode>() {
                // The scope was checked for the kind of account that the id claims.
                Some(it) if NodeId::account(&it.account).to_string() != *id => not_found(id).into(),
                _ if matches!(value, Value::Null) => not_found(id).into(),
                _ => value,
            }
        });
        Ok(found.collect())
    }

    async fn find(&self, id: &NodeId) -> Result<Value> {
        match self.rest_node(id).await {
            Ok(None) => {}
            Err(error) if error.kind == Some("NOT_FOUND") => return Ok(Value::Null),
            found => return found.map(Value::from),
        }
        let Some(key) = id.repository() else {
            let (category, link, id) = match id {
                NodeId::User(id) | NodeId::Bot(id) => (Category::User, Link::Account, id.0),
                NodeId::Organization(id) => (Category::Organization, Link::Account, id.0),
                NodeId::Team(_, id) => (Category::Organization, Link::Team, id.0),
                _ => return Ok(Value::Null),
            };
            self.require_scope(category)?;
            return Ok(Value::Link(link, id));
        };
        let Some(repository) = self.repository(key).await? else {
            return Ok(Value::Null);
        };
        self.budget.load(1)?;
        let link = |kind, link, id| {
            Ok(self
                .reads(&repository, kind)?
                .then_some(Value::Link(link, id))
                .into())
        };
        match *id {
            NodeId::Repository(_) => Ok(Value::Link(Link::Repository, key.0)),
            NodeId::IssueComment(_, id) => link(None, Link::Comment, id),
            NodeId::Review(_, id) => link(Some(Kind::Pull), Link::Review, id),
            NodeId::ReviewThread(_, id) => link(Some(Kind::Pull), Link::Thread, id),
            NodeId::ReviewComment(_, id) => link(Some(Kind::Pull), Link::ReviewComment, id),
            NodeId::Label(_, id) => LabelNode::find(self, &repository, id).await,
            NodeId::Milestone(_, id) => MilestoneNode::find(self, &repository, id).await,
            NodeId::IssueEvent(_, id) => find_event(self, id).await,
            _ => git::node(self, &repository, id).await,
        }
    }
}
