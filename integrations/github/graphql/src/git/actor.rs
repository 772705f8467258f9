//! The authors, committers and taggers of git objects.

use std::collections::HashSet;
use std::sync::Arc;

use async_trait::async_trait;
use frontend_content::{Accounts, truncate_lossy};
use frontend_core::time::rfc3339_at;
use git_pack::Signature;
use github_core::models::SimpleUser;

use crate::engine::{Field, Object, Result, Value};
use crate::limits::PAGE;
use crate::links::Link;

pub(super) struct GitActor {
    pub(super) name: String,
    pub(super) email: String,
    pub(super) seconds: i64,
    offset_minutes: i32,
}

impl GitActor {
    pub(super) fn new(signature: &Signature) -> Arc<Self> {
        Arc::new(Self {
            name: truncate_lossy(&signature.name),
            email: truncate_lossy(&signature.email),
            seconds: signature.time,
            offset_minutes: signature.offset_minutes,
        })
    }

    /// Returns the author, and then those in the message's `Co-authored-by` trailers.
    pub(super) fn with_co_authors(self: &Arc<Self>, message: &str) -> Vec<Arc<Self>> {
        let mut seen = HashSet::from([self.email.to_lowercase()]);
        let trailers = message.rsplit_once("\n\n").map_or("", |(_, last)| last);
        let others = trailers.lines().filter_map(|line| {
            let (key, value) = line.split_once(':')?;
            let (name, email) = value.trim().strip_suffix('>')?.rsplit_once('<')?;
            let is_new =
                key.eq_ignore_ascii_case("co-authored-by") && seen.insert(email.to_lowercase());
            is_new.then(|| {
                Arc::new(Self {
                    name: name.trim().to_owned(),
                    email: email.to_owned(),
                    ..**self
                })
            })
        });
        [Arc::clone(self)]
            .into_iter()
            .chain(others)
            .take(PAGE as usize)
            .collect()
    }

    pub(super) fn weight(&self) -> usize {
        size_of::<Self>() + self.name.len() + self.email.len()
    }
}

#[async_trait]
impl Object for GitActor {
    fn type_name(&self) -> &'static str {
        "GitActor"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        Some(match field.name {
            "name" => self.name.as_str().into(),
            "email" => self.email.as_str().into(),
            "date" => rfc3339_at(self.seconds, self.offset_minutes).into(),
            _ => return None,
        })
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        if !matches!(field.name, "user" | "avatarUrl") {
            return Err(field.unknown());
        }
        let (cx, mut values) = (field.cx, Vec::new());
        for items in items.chunks(PAGE as usize) {
            cx.budget.load(1)?;
            let emails = items.iter().map(|it| it.email.as_str()).collect();
            let accounts = Accounts::load(&cx.state, &cx.viewer, emails).await?;
            for item in items {
                let user = accounts.get(&item.email);
                values.push(match field.name {
                    "user" => user.map(|it| Value::Link(Link::User, it.id.0)).into(),
                    _ => user
                        .map_or_else(
                            || SimpleUser::ghost(&cx.urls),
                            |it| SimpleUser::of(it, &cx.urls),
                        )
                        .avatar_url
                        .into(),
                });
            }
        }
        Ok(values)
    }
}
