//! References to objects by id, which are loaded in batches and once per request.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use domain::{Repository, RepositoryKey};
use tracker_core::query::distinct;

use crate::context::Context;
use crate::engine::{Object, Result, Value};
use crate::limits::PAGE;
use crate::objects::{
    AccountNode, CommentNode, IssueNode, RepositoryNode, ReviewCommentNode, ReviewNode, TeamNode,
    ThreadNode,
};

/// The kind of object that an id refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Link {
    /// An account that something readable names. One that is not public shows no profile.
    Actor,
    /// Like `Actor`, where the schema allows only the type `User`.
    User,
    /// An account that the viewer may look up.
    Account,
    Team,
    Repository,
    /// An issue or a pull request.
    Issue,
    Comment,
    Review,
    /// The list of a pull request's review threads.
    Threads,
    Thread,
    ReviewComment,
}

/// The objects that exist for the viewer among those requested of a loader, with their ids.
pub(crate) type Loaded = Vec<(i64, Value)>;

/// The objects that a request has loaded since its last mutation.
#[derive(Default)]
pub(crate) struct Cache(Mutex<HashMap<(Link, i64), Value>>);

impl Cache {
    fn lock(&self) -> MutexGuard<'_, HashMap<(Link, i64), Value>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn insert(&self, link: Link, id: i64, value: Value) {
        self.lock().insert((link, id), value);
    }

    fn get(&self, link: Link, id: i64) -> Option<Value> {
        self.lock().get(&(link, id)).cloned()
    }
}

impl Context {
    pub(crate) fn clear_cache(&self) {
        self.cache.lock().clear();
        self.views.clear();
    }

    /// Returns for each id its object, or null if that is missing or hidden.
    #[boxed::future]
    pub(crate) async fn values(&self, link: Link, ids: &[i64]) -> Result<Vec<Value>> {
        let missing = distinct(
            ids.iter()
                .copied()
                .filter(|id| self.cache.get(link, *id).is_none()),
        );
        for ids in missing.chunks(PAGE as usize) {
            self.budget.load(1)?;
            let loading = match link {
                Link::Actor | Link::User => AccountNode::load_named(self, ids, link == Link::User),
                Link::Account => AccountNode::load_visible(self, ids),
                Link::Team => TeamNode::load_visible(self, ids),
                Link::Repository => RepositoryNode::load_visible(self, ids),
                Link::Issue => IssueNode::load_visible(self, ids),
                Link::Comment => CommentNode::load_visible(self, ids),
                Link::Review => ReviewNode::load_visible(self, ids),
                Link::Threads => ThreadNode::load_lists(self, ids),
                Link::Thread => ThreadNode::load_visible(self, ids),
                Link::ReviewComment => ReviewCommentNode::load_visible(self, ids),
            };
            let loaded = loading.await?;
            for (id, value) in ids.iter().map(|id| (*id, Value::Null)).chain(loaded) {
                self.cache.insert(link, id, value);
            }
        }
        Ok(ids
            .iter()
            .map(|id| self.cache.get(link, *id).unwrap_or_default())
            .collect())
    }

    /// Like [`Self::values`], for objects of one type.
    pub(crate) async fn objects<T: Object>(
        &self,
        link: Link,
        ids: &[i64],
    ) -> Result<HashMap<i64, Arc<T>>> {
        let values = self.values(link, ids).await?;
        Ok(ids
            .iter()
            .zip(values)
            .filter_map(|(id, it)| Some((*id, it.downcast()?)))
            .collect())
    }

    /// Returns a repository that the viewer may know of. The caller checks the unit that it reads.
    pub(crate) async fn repository(&self, key: RepositoryKey) -> Result<Option<Arc<Repository>>> {
        let found = self
            .objects::<RepositoryNode>(Link::Repository, &[key.0])
            .await?;
        Ok(found.get(&key.0).map(|it| Arc::clone(&it.repository)))
    }

    /// Replaces the links among some values by their objects.
    pub(crate) async fn follow_links(&self, values: &mut [Value]) {
        let mut links = BTreeMap::new();
        collect_links(values, &mut links);
        for (link, (ids, places)) in links {
            let loaded = self.values(link, &ids).await;
            let loaded = loaded.unwrap_or_else(|error| vec![error.into(); ids.len()]);
            for (place, value) in places.into_iter().zip(loaded) {
                *place = value;
            }
        }
    }
}

fn collect_links<'a>(
    values: &'a mut [Value],
    links: &mut BTreeMap<Link, (Vec<i64>, Vec<&'a mut Value>)>,
) {
    for value in values {
        if let Value::Link(link, id) = *value {
            let (ids, places) = links.entry(link).or_default();
            ids.push(id);
            places.push(value);
        } else if let Value::List(items) = value {
            collect_links(items, links);
        }
    }
}
