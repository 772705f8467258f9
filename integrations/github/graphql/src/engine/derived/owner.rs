//! Lets a part of an object, such as an edge, reach that object as `^`.

use std::collections::HashSet;
use std::sync::{Arc, LazyLock};

use async_trait::async_trait;

use super::reply::Reply;
use crate::engine::schema::{SCHEMA, base_name};
use crate::engine::value::AnyObject;
use crate::engine::{Field, Object, Result, Value};

/// The types with a path to their owner, and the edges and connections on the way to them.
static OWNED: LazyLock<HashSet<&str>> = LazyLock::new(|| {
    // `@computed` hides the paths of these.
    let mut found = HashSet::from(["RepositoryCollaboratorEdge", "StarredRepositoryEdge"]);
    for ty in std::iter::repeat_n(SCHEMA.types.values(), 3).flatten() {
        let mut arguments = ty
            .fields
            .values()
            .flat_map(|it| &it.directives)
            .flat_map(|it| &it.node.arguments);
        let leads_to_one = is_wrapper(&ty.name)
            && ty
                .fields
                .values()
                .any(|it| found.contains(base_name(&it.ty.node)));
        if leads_to_one || arguments.any(|it| it.1.node.to_string().contains('^')) {
            found.insert(ty.name.as_str());
        }
    }
    found
});

fn is_wrapper(ty: &str) -> bool {
    ty.ends_with("Connection") || ty.ends_with("Edge")
}

struct Owned {
    part: Arc<dyn AnyObject>,
    owner: Value,
}

/// Gives each value of the type `ty` its parent, if the type needs it. Parts of a response know theirs.
pub(crate) fn attach_owners(
    values: &mut [Value],
    ty: &str,
    parents: &[Arc<dyn AnyObject>],
    parent_type: &str,
) {
    if !OWNED.contains(ty) {
        return;
    }
    for (value, parent) in values.iter_mut().zip(parents) {
        let parent = Value::Object(Arc::clone(parent));
        let owner = parent
            .downcast::<Owned>()
            .filter(|_| is_wrapper(parent_type))
            .map_or(parent, |it| it.owner.clone());
        for item in value.items_mut() {
            if let Value::Object(part) = &*item
                && item.downcast::<Reply>().is_none()
            {
                *item = Value::object(Owned {
                    part: Arc::clone(part),
                    owner: owner.clone(),
                });
            }
        }
    }
}

#[async_trait]
impl Object for Owned {
    fn type_name(&self) -> &'static str {
        self.part.schema_type()
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        if field.name == "^" {
            Some(self.owner.clone())
        } else {
            self.part.resolve(field)
        }
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        let parts = Vec::from_iter(items.iter().map(|it| Arc::clone(&it.part)));
        parts[0].resolve_all(&parts, field).await
    }
}
