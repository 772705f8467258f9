//! Reactions to issues and comments.

use std::collections::{BTreeSet, HashMap};

use async_trait::async_trait;
use domain::AccountId;
use github_core::NodeId;
use platform_db::sql;
use runtime::Timestamp;
use tracker_core::Reactable;

use super::each;
use crate::engine::{Field, Object, Paging, Record, Result, Value};
use crate::links::Link;
use crate::listing::{Listing, SortKey};

/// The values of `ReactionContent`, with their stored names.
const CONTENTS: [(&str, &str); 8] = [
    ("THUMBS_UP", "+1"),
    ("THUMBS_DOWN", "-1"),
    ("LAUGH", "laugh"),
    ("HOORAY", "hooray"),
    ("CONFUSED", "confused"),
    ("HEART", "heart"),
    ("ROCKET", "rocket"),
    ("EYES", "eyes"),
];

/// Returns the stored name of a `ReactionContent`.
pub(crate) fn reaction_name(content: &str) -> Option<&'static str> {
    CONTENTS.iter().find(|it| it.0 == content).map(|it| it.1)
}

/// Returns a `Reaction`, given its stored name and the kind of its subject.
pub(crate) fn reaction(
    subject: Link,
    post: Reactable<'_>,
    account: AccountId,
    name: &str,
    created: Timestamp,
) -> Value {
    let id = post.reaction_id(account, name);

    Record::new()
        .with("id", NodeId::Reaction(post.issue.repository_id, id))
        .with("databaseId", id)
        .with(
            "content",
            CONTENTS.iter().find(|it| it.1 == name).map(|it| it.0),
        )
        .with("createdAt", created)
        .with("user", Value::Link(Link::User, account.0))
        .with("reactable", Value::Link(subject, post.id()))
        .into()
}

fn listing<'a>(subject: Link, name: Option<&str>, id: &'a str) -> Listing<'a> {
    let posts = match subject {
        Link::ReviewComment => {
            "review_comments p JOIN reviews r ON r.id = p.review_id JOIN issue_reactions x ON x.issue_id = r.issue_id"
        }
        _ => "issue_posts p JOIN issue_reactions x ON x.issue_id = p.issue_id",
    };
    let from =
        format!("FROM {posts} AND x.post_id = p.id WHERE x.content = coalesce($1, x.content)");
    Listing {
        from: sql!(from, name),
        parent: "p.id",
        id,
        key: SortKey::Number("x.created"),
        tie: id,
        is_descending: false,
    }
}

/// Resolves `reactions` or `reactionGroups`.
#[boxed::future]
pub(super) async fn load(
    subject: Link,
    posts: Vec<Reactable<'_>>,
    field: &Field<'_>,
) -> Result<Vec<Value>> {
    if field.name == "reactionGroups" {
        return groups(subject, &posts, field).await;
    }
    // A reaction has no id of its own. Its account and the index of its content make one.
    let cases = Vec::from_iter(
        CONTENTS
            .iter()
            .enumerate()
            .map(|(index, it)| format!("WHEN '{}' THEN {index}", it.1)),
    );
    let id = format!(
        "(x.account_id * 8 + CASE x.content {} END)",
        cases.join(" ")
    );
    let parents = posts.iter().map(|it| Some(it.id())).collect();
    let listing = Listing {
        is_descending: field.order().1,
        ..listing(subject, reaction_name(field.args.text("content")), &id)
    };
    let pages = listing.pages(field, parents).await?;
    let mut values = pages.connections(&|index, row| {
        let created = Timestamp(row.sort_key.as_u64().unwrap_or(0));
        reaction(
            subject,
            posts[index],
            AccountId(row.id >> 3),
            CONTENTS[(row.id & 7) as usize].1,
            created,
        )
    });
    if field.selects("viewerHasReacted") {
        for (value, all) in values.iter_mut().zip(groups(subject, &posts, field).await?) {
            if let (Some(page), Value::List(all)) = (value.downcast::<Record>(), all) {
                let is_own = all
                    .iter()
                    .filter_map(Value::downcast::<Group>)
                    .any(|it| it.is_own);
                *value = Record::clone(&page).with("viewerHasReacted", is_own).into();
            }
        }
    }
    Ok(values)
}

async fn groups(subject: Link, posts: &[Reactable<'_>], field: &Field<'_>) -> Result<Vec<Value>> {
    let keys = Vec::from_iter(posts.iter().map(|it| (it.issue.id, it.comment)));
    let rows = field
        .cx
        .tracker()
        .reaction_totals(&field.cx.viewer, &keys)
        .await?;
    let totals: HashMap<_, _> = (rows.iter())
        .map(|it| {
            (
                (
                    it.comment.map_or(it.issue_id.0, |id| id.0),
                    it.content.as_str(),
                ),
                (it.total, it.is_own),
            )
        })
        .collect();
    Ok(each(posts, |post| {
        let post = post.id();
        Value::list(CONTENTS.map(|(content, name)| {
            let (total, is_own) = totals.get(&(post, name)).copied().unwrap_or_default();
            Value::object(Group {
                subject,
                post,
                content,
                total,
                is_own,
            })
        }))
    }))
}

struct Group {
    subject: Link,
    post: i64,
    content: &'static str,
    total: u64,
    is_own: bool,
}

#[async_trait]
impl Object for Group {
    fn type_name(&self) -> &'static str {
        "ReactionGroup"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        Some(match field.name {
            "content" => self.content.into(),
            "viewerHasReacted" => self.is_own.into(),
            _ if !Paging::selects_items(field) => {
                Record::new().with("totalCount", self.total).into()
            }
            _ => return None,
        })
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        let link = if field.name == "users" {
            Link::User
        } else {
            Link::Actor
        };
        let mut values = vec![Value::Null; items.len()];
        let subjects = BTreeSet::from_iter(items.iter().map(|it| it.subject));
        for (subject, (content, name)) in Vec::from_iter(
            subjects
                .into_iter()
                .flat_map(|subject| CONTENTS.map(|it| (subject, it))),
        ) {
            let indexes = Vec::from_iter(
                (0..items.len())
                    .filter(|it| items[*it].content == content && items[*it].subject == subject),
            );
            let parents = indexes
                .iter()
                .map(|it| (items[*it].total > 0).then_some(items[*it].post))
                .collect();
            let lists = listing(subject, Some(name), "x.account_id")
                .links(field, parents, link)
                .await?;
            for (index, list) in indexes.into_iter().zip(lists) {
                values[index] = list;
            }
        }
        Ok(values)
    }
}
