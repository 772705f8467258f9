//! Running a plan, one field at a time for all objects of a level.
//!
//! An `Err` in this file is an exhausted budget, which ends the top-level field. Other errors are values.

use std::any::Any;
use std::sync::Arc;

use async_graphql_parser::types::{BaseType, FieldDefinition, Type};
use indexmap::IndexMap;

use super::derived;
use super::plan::Selection;
use super::response::{Entry, Output, serialize};
use super::schema::{Kind, NamedType, SCHEMA, is_always_empty, is_connection};
use super::value::AnyObject;
use super::{Error, Field, Input, Paging, Plan, Record, Result, Value};
use crate::context::Context;

type Shared = Arc<dyn AnyObject>;

/// Runs a plan on its root object, and returns the response's JSON.
pub(crate) async fn execute(cx: &Context, plan: &Plan, root: Shared) -> Vec<u8> {
    let ty = &SCHEMA.types[root.schema_type()];
    let selections: Vec<&Selection> = plan.selections.iter().collect();
    let (roots, mut entries) = ([root], Vec::new());
    for mentions in group_by_key(ty, &selections) {
        let outputs = run_field(cx, ty, &roots, &mentions).await;
        let outputs = outputs.unwrap_or_else(|error| vec![Output::Leaf(error.into())]);
        let (selection, ty) = (mentions[0], output_type(ty, mentions[0]));
        entries.extend(outputs.into_iter().map(|output| Entry {
            selection,
            ty,
            output,
        }));
    }
    serialize(&entries)
}

fn definition(ty: &'static NamedType, selection: &Selection) -> &'static FieldDefinition {
    let found = ty.fields.get(selection.name);
    found.unwrap_or_else(|| &SCHEMA.types["Query"].fields["__typename"])
}

/// Returns a field's type. One that the schema lacks is nullable, so that its error does not spread.
fn output_type(ty: &'static NamedType, selection: &Selection) -> &'static Type {
    match selection.error {
        Some(_) => &SCHEMA.types["Repository"].fields["description"].ty.node,
        None => &definition(ty, selection).ty.node,
    }
}

/// Returns the selections that apply to a type, grouped by their name in the response.
fn group_by_key<'a>(ty: &NamedType, selections: &[&'a Selection]) -> Vec<Vec<&'a Selection>> {
    let mut groups: IndexMap<&str, Vec<&Selection>> = IndexMap::new();
    for selection in selections {
        if selection
            .conditions
            .iter()
            .all(|it| it.possible.contains(&ty.name))
        {
            groups.entry(&selection.key).or_default().push(selection);
        }
    }
    groups.into_values().collect()
}

/// Returns the output of each object, whose field declares the type `declared`.
#[boxed::future]
async fn run_objects<'a>(
    cx: &Context,
    declared: &'static NamedType,
    objects: Vec<Shared>,
    selections: &[&'a Selection],
) -> Result<Vec<Output<'a>>> {
    let mut entries: Vec<Vec<Entry<'a>>> = objects.iter().map(|_| Vec::new()).collect();
    let mut groups: IndexMap<_, (Vec<usize>, Vec<Shared>)> = IndexMap::new();
    for (index, object) in objects.into_iter().enumerate() {
        let resolver: &dyn Any = &*object;
        let group = groups
            .entry((type_of(&object, declared), resolver.type_id()))
            .or_default();
        group.0.push(index);
        group.1.push(object);
    }
    for ((name, _), (indexes, objects)) in groups {
        let ty = &SCHEMA.types[name];
        cx.budget.hold(selections.len(), 0)?;
        for mentions in group_by_key(ty, selections) {
            let outputs = run_field(cx, ty, &objects, &mentions).await?;
            let (selection, ty) = (mentions[0], output_type(ty, mentions[0]));
            for (index, output) in indexes.iter().zip(outputs) {
                entries[*index].push(Entry {
                    selection,
                    ty,
                    output,
                });
            }
        }
    }
    Ok(entries.into_iter().map(Output::Object).collect())
}

fn type_of(object: &Shared, declared: &'static NamedType) -> &'static str {
    match object.schema_type() {
        "" => &declared.name,
        name => name,
    }
}

/// Returns the output of one field for each object.
async fn run_field<'a>(
    cx: &Context,
    ty: &'static NamedType,
    objects: &[Shared],
    mentions: &[&'a Selection],
) -> Result<Vec<Output<'a>>> {
    let first = mentions[0];
    let definition = definition(ty, first);
    cx.budget
        .hold(objects.len(), objects.len() * first.key.len())?;
    let children: Vec<&Selection> = mentions.iter().flat_map(|it| &it.children).collect();
    let field = Field {
        name: first.name,
        args: Input(&first.arguments),
        cx,
        parent: &ty.name,
        children: &children,
    };
    let mut values = if mentions[1..]
        .iter()
        .any(|it| it.name != first.name || it.arguments != first.arguments)
    {
        let message = format!(
            "'{}' names different fields or arguments. Use aliases.",
            first.key
        );
        vec![Error::invalid(message).into(); objects.len()]
    } else if let Some(error) = &first.error {
        vec![error.clone().into(); objects.len()]
    } else if first.name == "__typename" {
        vec![ty.name.as_str().into(); objects.len()]
    } else {
        resolve_field(objects, definition, &field).await?
    };
    if ty.name == "Mutation" {
        cx.clear_cache();
    }
    let declared = SCHEMA.named(&definition.ty.node);
    if declared.is_composite() {
        derived::follow_references(cx, &mut values).await;
        derived::attach_owners(&mut values, &declared.name, objects, &ty.name);
    }
    let mut below = Vec::new();
    for value in &mut values {
        check(value, &definition.ty.node, declared, &field, &mut below);
    }
    let mut below = match below.is_empty() {
        true => Vec::new().into_iter(),
        false => run_objects(cx, declared, below, &children)
            .await?
            .into_iter(),
    };
    Ok(values
        .into_iter()
        .map(|value| assemble(value, &mut below))
        .collect())
}

/// Returns a field's value for each object, by its directive or else by the resolvers.
#[boxed::future]
pub(super) async fn resolve_field(
    objects: &[Shared],
    definition: &'static FieldDefinition,
    field: &Field<'_>,
) -> Result<Vec<Value>> {
    if is_always_empty(definition) {
        return Ok(vec![empty(definition, field); objects.len()]);
    }
    if !derived::is_derived(definition) {
        let name = derived::argument(definition, "same", "as").unwrap_or(field.name);
        return resolve(objects, &Field { name, ..*field }).await;
    }
    let mut values = Vec::new();
    for object in objects {
        let value = derived::resolve(&Value::Object(Arc::clone(object)), definition, field)
            .await
            .into();
        charge(field.cx, &value)?;
        values.push(value);
    }
    Ok(values)
}

/// Calls the resolvers. An object that occurs several times is loaded once.
async fn resolve(objects: &[Shared], field: &Field<'_>) -> Result<Vec<Value>> {
    let mut values = vec![Value::Null; objects.len()];
    let mut pending: IndexMap<usize, Vec<usize>> = IndexMap::new();
    for (index, object) in objects.iter().enumerate() {
        match object.resolve(field) {
            Some(value) => {
                charge(field.cx, &value)?;
                values[index] = value;
            }
            None => pending
                .entry(Arc::as_ptr(object).addr())
                .or_default()
                .push(index),
        }
    }
    if pending.is_empty() {
        return Ok(values);
    }
    field.cx.budget.load(1)?;
    let items: Vec<Shared> = pending
        .values()
        .map(|it| Arc::clone(&objects[it[0]]))
        .collect();
    let loaded = match items[0].resolve_all(&items, field).await {
        Ok(loaded) if loaded.len() == items.len() => loaded,
        Ok(_) => vec![mismatch(field); items.len()],
        Err(error) => vec![error.into(); items.len()],
    };
    for (indexes, value) in pending.values().zip(loaded) {
        for index in indexes {
            charge(field.cx, &value)?;
            values[*index] = value.clone();
        }
    }
    Ok(values)
}

fn charge(cx: &Context, value: &Value) -> Result<()> {
    match value {
        Value::Text(text) => cx.budget.hold(0, text.len()),
        Value::List(items) => {
            cx.budget.hold(items.len(), 0)?;
            items.iter().try_for_each(|it| charge(cx, it))
        }
        _ => Ok(()),
    }
}

/// Returns the value of a field that is marked `@empty`.
pub(super) fn empty(definition: &FieldDefinition, field: &Field<'_>) -> Value {
    match &definition.ty.node.base {
        _ if is_connection(definition) => Paging::without_cursors(field)
            .all(Vec::new())
            .with("viewerHasReacted", false)
            .into(),
        BaseType::List(_) => Value::List(Vec::new()),
        BaseType::Named(name) if name == "Boolean" => false.into(),
        BaseType::Named(_) if definition.ty.node.nullable => Value::Null,
        BaseType::Named(name) if name == "Int" => 0.into(),
        BaseType::Named(_) => Record::new().into(),
    }
}

fn mismatch(field: &Field<'_>) -> Value {
    Error::internal(format!(
        "the value of {}.{} does not fit its type",
        field.parent, field.name
    ))
    .into()
}

/// Replaces what does not fit the type by an error, and collects the objects.
fn check(
    value: &mut Value,
    ty: &Type,
    declared: &'static NamedType,
    field: &Field<'_>,
    objects: &mut Vec<Shared>,
) {
    let name = declared.name.as_str();
    let fits = match (&mut *value, &ty.base) {
        (Value::Null | Value::Error(_), _) => true,
        (Value::List(items), BaseType::List(ty)) => {
            for item in items {
                check(item, ty, declared, field, objects);
            }
            true
        }
        (_, BaseType::List(_)) => false,
        (Value::Object(object), _) if declared.possible.contains(type_of(object, declared)) => {
            objects.push(Arc::clone(object));
            true
        }
        (Value::Boolean(_), _) => name == "Boolean",
        (Value::Integer(_), _) => name == "Int",
        (Value::Float(_), _) => name == "Float",
        (Value::Text(text), _) if declared.kind == Kind::Enum => {
            declared.values.iter().any(|it| it.as_str() == &**text)
        }
        (Value::Text(_), _) => {
            declared.kind == Kind::Scalar && !matches!(name, "Boolean" | "Int" | "Float")
        }
        _ => false,
    };
    if !fits {
        *value = mismatch(field);
    }
}

/// Puts the outputs of objects in their places, in the order in which [`check`] collected them.
fn assemble<'a>(value: Value, objects: &mut std::vec::IntoIter<Output<'a>>) -> Output<'a> {
    match value {
        Value::Object(_) => objects.next().unwrap_or(Output::Leaf(Value::Null)),
        Value::List(items) => {
            Output::List(items.into_iter().map(|it| assemble(it, objects)).collect())
        }
        leaf => Output::Leaf(leaf),
    }
}
