//! The resolvers of `__schema` and `__type`.

use async_graphql_parser::Positioned;
use async_graphql_parser::types::{BaseType, FieldDefinition, InputValueDefinition, Type};

use super::schema::{Kind, NamedType, SCHEMA, is_always_empty};
use super::{Field, Object, Record, Value};

/// Returns the value of `__schema`.
pub(crate) fn schema() -> Value {
    let directives = SCHEMA.directives.iter().map(|it| {
        Record::new()
            .with("name", it.name.node.as_str())
            .with(
                "locations",
                Value::list(["FIELD", "FRAGMENT_SPREAD", "INLINE_FRAGMENT"]),
            )
            .with("args", inputs(&it.arguments))
    });
    Record::new()
        .with(
            "types",
            Value::list(SCHEMA.types.values().map(Value::object)),
        )
        .with("queryType", named_type("Query"))
        .with("mutationType", named_type("Mutation"))
        .with("directives", Value::list(directives))
        .into()
}

/// Returns the value of `__type`.
pub(crate) fn named_type(name: &str) -> Value {
    SCHEMA.types.get(name).map(Value::object).into()
}

fn type_reference(ty: &Type) -> Value {
    let inner = match &ty.base {
        BaseType::Named(name) => named_type(name),
        BaseType::List(item) => Value::object(Wrapper("LIST", type_reference(item))),
    };
    if ty.nullable {
        inner
    } else {
        Value::object(Wrapper("NON_NULL", inner))
    }
}

fn inputs(definitions: &[Positioned<InputValueDefinition>]) -> Value {
    Value::list(definitions.iter().map(|Positioned { node, .. }| {
        Record::new()
            .with("name", node.name.node.as_str())
            .with("description", node.description.as_ref().map(|it| &it.node))
            .with("type", type_reference(&node.ty.node))
            .with(
                "defaultValue",
                node.default_value.as_ref().map(|it| it.node.to_string()),
            )
    }))
}

/// A list or non-null type: its kind, and the type that it wraps.
struct Wrapper(&'static str, Value);

impl Object for Wrapper {
    fn type_name(&self) -> &'static str {
        "__Type"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        Some(match field.name {
            "kind" => self.0.into(),
            "ofType" => self.1.clone(),
            _ => Value::Null,
        })
    }
}

impl Object for &'static NamedType {
    fn type_name(&self) -> &'static str {
        "__Type"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        Some(match (field.name, self.kind) {
            ("name", _) => self.name.as_str().into(),
            ("description", _) => self.description.as_ref().into(),
            ("kind", Kind::Scalar) => "SCALAR".into(),
            ("kind", Kind::Enum) => "ENUM".into(),
            ("kind", Kind::Input) => "INPUT_OBJECT".into(),
            ("kind", Kind::Object) => "OBJECT".into(),
            ("kind", Kind::Interface) => "INTERFACE".into(),
            ("kind", Kind::Union) => "UNION".into(),
            ("fields", Kind::Object | Kind::Interface) => {
                let fields = self
                    .fields
                    .values()
                    .filter(|it| !it.name.node.starts_with("__"));
                Value::list(fields.map(Value::object))
            }
            ("interfaces", Kind::Object | Kind::Interface) => {
                Value::list(self.interfaces.iter().map(|it| named_type(it)))
            }
            ("possibleTypes", Kind::Interface | Kind::Union) => {
                Value::list(self.possible.iter().map(|it| named_type(it)))
            }
            ("enumValues", Kind::Enum) => Value::list(
                self.values
                    .iter()
                    .map(|it| Record::new().with("name", it.as_str())),
            ),
            ("inputFields", Kind::Input) => inputs(&self.inputs),
            ("isOneOf", Kind::Input) => false.into(),
            _ => Value::Null,
        })
    }
}

impl Object for &'static FieldDefinition {
    fn type_name(&self) -> &'static str {
        "__Field"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        Some(match field.name {
            "name" => self.name.node.as_str().into(),
            "description"
                if super::derived::has_directive(self, &["rest", "path", "id", "computed"]) =>
            {
                "Resolved through REST or other fields.".into()
            }
            "description" if is_always_empty(self) => "Always empty on this server.".into(),
            "description" => self.description.as_ref().map(|it| &it.node).into(),
            "args" => inputs(&self.arguments),
            "type" => type_reference(&self.ty.node),
            _ => return None,
        })
    }
}
