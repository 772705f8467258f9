//! What resolvers return, and the trait that they implement.

use std::any::Any;
use std::sync::Arc;

use async_trait::async_trait;
use runtime::Timestamp;

use super::{Error, Field, Result};
use crate::links::Link;

/// The value of a field. Enums are text.
#[derive(Clone, Default)]
pub(crate) enum Value {
    #[default]
    Null,
    Boolean(bool),
    Integer(i64),
    Float(f64),
    Text(Arc<str>),
    List(Vec<Value>),
    Object(Arc<dyn AnyObject>),
    /// An object by its id, which the engine loads for the viewer with the others of its level. It becomes null
    /// if it is missing or hidden.
    Link(Link, i64),
    /// The failure of this value alone.
    Error(Arc<Error>),
}

impl Value {
    pub(crate) fn object(object: impl Object) -> Self {
        Self::Object(Arc::new(object))
    }

    pub(crate) fn list<T: Into<Self>>(items: impl IntoIterator<Item = T>) -> Self {
        Self::List(items.into_iter().map(Into::into).collect())
    }

    /// Returns the items of a list, or else the value itself.
    pub(super) fn items_mut(&mut self) -> &mut [Self] {
        match self {
            Self::List(items) => items,
            other => std::slice::from_mut(other),
        }
    }

    /// Returns the object, if this is one of the type `T`.
    pub(crate) fn downcast<T: Object>(&self) -> Option<Arc<T>> {
        let Self::Object(object) = self else {
            return None;
        };
        let object: Arc<dyn Any + Send + Sync> = Arc::<dyn AnyObject>::clone(object);
        object.downcast().ok()
    }
}

macro_rules! conversions {
    ($($type:ty => |$value:ident| $result:expr,)*) => {$(
        impl From<$type> for Value {
            fn from($value: $type) -> Self {
                $result
            }
        }
    )*};
}

conversions! {
    bool => |value| Self::Boolean(value),
    i32 => |value| Self::Integer(value.into()),
    u32 => |value| Self::Integer(value.into()),
    i64 => |value| Self::Integer(value),
    u64 => |value| Self::Integer(value.try_into().unwrap_or(i64::MAX)),
    usize => |value| Self::Integer(value.try_into().unwrap_or(i64::MAX)),
    f64 => |value| Self::Float(value),
    &str => |value| Self::Text(value.into()),
    &String => |value| value.as_str().into(),
    String => |value| Self::Text(value.into()),
    git_id::ObjectId => |value| value.to_string().into(),
    github_core::NodeId => |value| value.to_string().into(),
    Timestamp => |value| frontend_core::time::rfc3339(value).into(),
    Record => |value| Self::object(value),
    Error => |value| Self::Error(Arc::new(value)),
}

impl<T: Into<Self>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

impl<T: Into<Self>> From<Result<T>> for Value {
    fn from(value: Result<T>) -> Self {
        value.map_or_else(Into::into, Into::into)
    }
}

impl<T: Object> From<Arc<T>> for Value {
    fn from(object: Arc<T>) -> Self {
        Self::Object(object)
    }
}

/// The resolver of one or more object types. Holding one proves that the viewer may know of it.
#[async_trait]
pub(crate) trait Object: Send + Sync + Sized + 'static {
    /// Returns its type in the schema, or an empty name for the object type that its field declares.
    fn type_name(&self) -> &'static str;

    /// Refuses a field that needs more than the permission to know of the object.
    fn authorize(&self, _field: &Field<'_>) -> Result<()> {
        Ok(())
    }

    /// Resolves a field that needs no I/O, or returns `None` to leave it to [`Self::load`].
    fn get(&self, _field: &Field<'_>) -> Option<Value> {
        None
    }

    /// Resolves a field for all objects of a level, in their order. There is at least one, and all have the same
    /// [`Self::type_name`].
    async fn load(_items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        Err(field.unknown())
    }
}

/// An [`Object`] of any type.
#[async_trait]
pub(crate) trait AnyObject: Any + Send + Sync {
    fn schema_type(&self) -> &'static str;

    /// Resolves or refuses a field without I/O.
    fn resolve(&self, field: &Field<'_>) -> Option<Value>;

    /// Calls [`Object::load`] for objects of this one's type.
    async fn resolve_all(
        &self,
        items: &[Arc<dyn AnyObject>],
        field: &Field<'_>,
    ) -> Result<Vec<Value>>;
}

#[async_trait]
impl<T: Object> AnyObject for T {
    fn schema_type(&self) -> &'static str {
        self.type_name()
    }

    fn resolve(&self, field: &Field<'_>) -> Option<Value> {
        match self.authorize(field) {
            Ok(()) => self.get(field),
            Err(error) => Some(error.into()),
        }
    }

    async fn resolve_all(
        &self,
        items: &[Arc<dyn AnyObject>],
        field: &Field<'_>,
    ) -> Result<Vec<Value>> {
        let mut typed = Vec::with_capacity(items.len());
        for item in items {
            let item: &dyn Any = &**item;
            typed.push(item.downcast_ref().ok_or_else(|| field.unknown())?);
        }
        T::load(&typed, field).await
    }
}

/// An object whose fields are all known in advance, such as a connection or a mutation's payload.
#[derive(Clone, Default)]
pub(crate) struct Record {
    fields: Vec<(&'static str, Value)>,
}

impl Record {
    /// Creates a record of the object type that its field declares.
    pub(crate) fn new() -> Self {
        Self::default()
    }

    /// Adds or replaces a field.
    pub(crate) fn with(mut self, name: &'static str, value: impl Into<Value>) -> Self {
        self.fields.push((name, value.into()));
        self
    }
}

impl Object for Record {
    fn type_name(&self) -> &'static str {
        ""
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let found = self.fields.iter().rfind(|(name, _)| *name == field.name);
        found.map(|(_, value)| value.clone())
    }
}
