//! The schema, read from `schema/*.graphql` at the first request.
//!
//! An object type inherits the fields of its interfaces.
//! A type `XConnection` or `XEdge` that is used but not defined is generated, and each field that returns a
//! connection takes the paging arguments. A field marked `@empty` has no resolver: it stands for a feature that
//! the forge lacks, and is null, false, zero or an empty list.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use async_graphql_parser::types::{
    BaseType, DirectiveDefinition, FieldDefinition, InputValueDefinition, Type, TypeDefinition,
    TypeKind, TypeSystemDefinition,
};
use async_graphql_parser::{Pos, Positioned, parse_schema};
use async_graphql_value::Name;

pub(super) static SCHEMA: LazyLock<Schema> = LazyLock::new(Schema::read);

#[derive(Default)]
pub(super) struct Schema {
    pub(super) types: BTreeMap<String, NamedType>,
    pub(super) directives: Vec<DirectiveDefinition>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Kind {
    #[default]
    Scalar,
    Enum,
    Input,
    Object,
    Interface,
    Union,
}

/// A type with its extensions.
#[derive(Default)]
pub(super) struct NamedType {
    pub(super) name: String,
    pub(super) kind: Kind,
    pub(super) description: Option<String>,
    pub(super) fields: BTreeMap<String, FieldDefinition>,
    pub(super) inputs: Vec<Positioned<InputValueDefinition>>,
    pub(super) values: Vec<Name>,
    pub(super) interfaces: Vec<Name>,
    /// The object types that a value of this type may have.
    pub(super) possible: BTreeSet<String>,
    is_defined: bool,
}

impl NamedType {
    pub(super) fn is_composite(&self) -> bool {
        matches!(self.kind, Kind::Object | Kind::Interface | Kind::Union)
    }
}

/// Returns the name of a type without its lists.
pub(super) fn base_name(ty: &Type) -> &str {
    match &ty.base {
        BaseType::Named(name) => name,
        BaseType::List(item) => base_name(item),
    }
}

pub(super) fn is_connection(field: &FieldDefinition) -> bool {
    base_name(&field.ty.node).ends_with("Connection")
}

pub(super) fn is_always_empty(field: &FieldDefinition) -> bool {
    field
        .directives
        .iter()
        .any(|it| it.node.name.node == "empty")
}

impl Schema {
    fn read() -> Self {
        let mut schema = Self::default();
        for source in crate::SCHEMA_FILES {
            schema.add(source);
        }
        schema.generate(
            "Connection",
            "edges: [$Edge] nodes: [$] pageInfo: PageInfo! totalCount: Int!",
        );
        schema.generate("Edge", "cursor: String! node: $");
        let mut members = Vec::new();
        for ty in schema.types.values_mut() {
            for field in ty.fields.values_mut().filter(|it| is_connection(it)) {
                let paging = [
                    ("first", "Int"),
                    ("last", "Int"),
                    ("after", "String"),
                    ("before", "String"),
                ];
                field.arguments.extend(paging.map(optional_argument));
            }
            if ty.kind == Kind::Object {
                ty.possible.insert(ty.name.clone());
                members.extend(
                    ty.interfaces
                        .iter()
                        .map(|it| (it.to_string(), ty.name.clone())),
                );
            }
        }
        for (interface, member) in members {
            let interface = schema
                .types
                .get_mut(&interface)
                .expect("interfaces are defined");
            interface.possible.insert(member.clone());
            let inherited = interface.fields.clone();
            let fields = &mut schema.types.entry(member).or_default().fields;
            for (name, field) in inherited {
                fields.entry(name).or_insert(field);
            }
        }
        schema
    }

    /// Defines the missing types that end in `suffix`. In `fields`, `$` stands for the rest of the name.
    fn generate(&mut self, suffix: &str, fields: &str) {
        let used = self.types.values().flat_map(|it| it.fields.values());
        let missing: BTreeSet<String> = used
            .map(|field| base_name(&field.ty.node))
            .filter(|name| !self.types.get(*name).is_some_and(|it| it.is_defined))
            .filter_map(|name| name.strip_suffix(suffix).map(str::to_owned))
            .collect();
        for node in missing {
            self.add(&format!(
                "type {node}{suffix} {{ {} }}",
                fields.replace('$', &node)
            ));
        }
    }

    fn add(&mut self, source: &str) {
        for definition in parse_schema(source)
            .expect("the schema files are valid")
            .definitions
        {
            match definition {
                TypeSystemDefinition::Type(it) => self.add_type(it.node),
                TypeSystemDefinition::Directive(it) => self.directives.push(it.node),
                TypeSystemDefinition::Schema(_) => {}
            }
        }
    }

    fn add_type(&mut self, definition: TypeDefinition) {
        let name = definition.name.node.to_string();
        let ty = self.types.entry(name.clone()).or_default();
        ty.name = name;
        if !definition.extend {
            ty.is_defined = true;
            ty.description = definition.description.map(|it| it.node);
        }
        let (mut fields, mut interfaces) = (Vec::new(), Vec::new());
        ty.kind = match definition.kind {
            TypeKind::Scalar => Kind::Scalar,
            TypeKind::Object(it) => {
                (fields, interfaces) = (it.fields, it.implements);
                Kind::Object
            }
            TypeKind::Interface(it) => {
                (fields, interfaces) = (it.fields, it.implements);
                Kind::Interface
            }
            TypeKind::Union(it) => {
                ty.possible
                    .extend(it.members.iter().map(|it| it.node.to_string()));
                Kind::Union
            }
            TypeKind::Enum(it) => {
                ty.values
                    .extend(it.values.into_iter().map(|it| it.node.value.node));
                Kind::Enum
            }
            TypeKind::InputObject(it) => {
                ty.inputs.extend(it.fields);
                Kind::Input
            }
        };
        ty.fields.extend(
            fields
                .into_iter()
                .map(|it| (it.node.name.node.to_string(), it.node)),
        );
        ty.interfaces
            .extend(interfaces.into_iter().map(|it| it.node));
    }

    /// Returns the definition of a type that the schema itself names.
    pub(super) fn named(&self, ty: &Type) -> &NamedType {
        &self.types[base_name(ty)]
    }
}

fn optional_argument((name, ty): (&str, &str)) -> Positioned<InputValueDefinition> {
    let ty = Type {
        base: BaseType::Named(Name::new(ty)),
        nullable: true,
    };
    let definition = InputValueDefinition {
        description: None,
        name: Positioned::new(Name::new(name), Pos::default()),
        ty: Positioned::new(ty, Pos::default()),
        default_value: None,
        directives: Vec::new(),
    };
    Positioned::new(definition, Pos::default())
}
