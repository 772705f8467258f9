//! Validating an operation and expanding its fragments.
//!
//! Fields of different types may share a name in the response, which the specification forbids and `gh` relies on.
//! Operations, fragments and variables that are not used are not checked.

use std::collections::BTreeSet;

use async_graphql_parser::types::{self as ast, ExecutableDocument, OperationType};
use async_graphql_parser::{Pos, Positioned};
use async_graphql_value::Name;
use serde_json::{Map, Value as Json};

use super::coerce::Variables;
use super::parse::{parse, too_deep};
use super::schema::{NamedType, SCHEMA, is_connection};
use super::{Error, Result};
use crate::limits::{DEPTH, LONG_PAGE, MUTATIONS, NODES, PAGE, SELECTIONS};

/// A client's request.
pub(crate) struct Request {
    pub(crate) query: String,
    pub(crate) operation: Option<String>,
    pub(crate) variables: Map<String, Json>,
}

/// A valid operation.
pub(crate) struct Plan {
    /// The operation's name, if it has one.
    pub(crate) name: Option<Name>,
    pub(crate) is_mutation: bool,
    /// The number of items that its pages could hold.
    pub(crate) nodes: u64,
    pub(super) selections: Vec<Selection>,
    /// The fields that the schema lacks. In a query, each fails alone.
    pub(crate) undefined: Vec<Error>,
}

/// One mention of a field.
pub(super) struct Selection {
    /// The name in the response.
    pub(super) key: Name,
    pub(super) name: &'static str,
    pub(super) arguments: Json,
    /// The types of the fragments around it, all of which an object must have.
    pub(super) conditions: Vec<&'static NamedType>,
    pub(super) children: Vec<Selection>,
    pub(super) position: Pos,
    /// The size of its page, if it lists the items of a connection.
    page: Option<u64>,
    /// Its value, if the schema lacks it.
    pub(super) error: Option<Error>,
}

impl Plan {
    pub(crate) fn new(request: Request) -> Result<Self> {
        let document = parse(&request.query)?;
        let wanted = request.operation.as_deref().filter(|it| !it.is_empty());
        let mut operations = (document.operations.iter())
            .filter(|(name, _)| wanted.is_none() || name.map(Name::as_str) == wanted);
        let (Some((name, operation)), None) = (operations.next(), operations.next()) else {
            return Err(Error::invalid(
                "operationName must name one of the query's operations.",
            ));
        };
        let operation = &operation.node;
        let root = match operation.ty {
            OperationType::Query => "Query",
            OperationType::Mutation => "Mutation",
            OperationType::Subscription => {
                return Err(Error::invalid("Subscriptions are not supported."));
            }
        };
        let mut planner = Planner {
            document: &document,
            variables: Variables::new(&operation.variable_definitions, request.variables)?,
            open_fragments: Vec::new(),
            count: 0,
            undefined: Vec::new(),
        };
        let selections =
            planner.selections(&SCHEMA.types[root], &operation.selection_set.node, 0)?;
        let is_mutation = operation.ty == OperationType::Mutation;
        // A client repeats a mutation after this error, so none may take effect.
        if let Some(error) = planner.undefined.first().filter(|_| is_mutation) {
            return Err(error.clone());
        }
        if is_mutation && selections.len() > MUTATIONS {
            return Err(Error::invalid(format!(
                "A request has at most {MUTATIONS} mutations."
            )));
        }
        let nodes = count_nodes(&selections);
        if nodes > NODES {
            let message = format!(
                "The query could return {nodes} nodes, and the limit is {NODES}. Request smaller pages."
            );
            return Err(Error::new("MAX_NODE_LIMIT_EXCEEDED", message));
        }
        Ok(Self {
            name: name.cloned(),
            undefined: planner.undefined,
            is_mutation,
            nodes,
            selections,
        })
    }
}

/// Returns whether a name is that of one of GitHub's types of which this server has no objects.
fn is_never_returned(name: &str) -> bool {
    let others = [
        "DraftIssue",
        "PullRequestCommitCommentThread",
        "PullRequestRevisionMarker",
        "SmimeSignature",
    ];
    name.ends_with("Event")
        || name.starts_with("Enterprise")
        || name.starts_with("ProjectV2")
        || name.ends_with("Parameters")
        || others.contains(&name)
}

fn count_nodes(selections: &[Selection]) -> u64 {
    let counts = selections.iter().map(|it| {
        let below = count_nodes(&it.children);
        it.page
            .map_or(below, |size| size.saturating_mul(below.saturating_add(1)))
    });
    counts.fold(0, u64::saturating_add)
}

struct Planner<'a> {
    document: &'a ExecutableDocument,
    variables: Variables,
    open_fragments: Vec<&'a Name>,
    count: usize,
    undefined: Vec<Error>,
}

impl<'a> Planner<'a> {
    fn selections(
        &mut self,
        parent: &'static NamedType,
        set: &'a ast::SelectionSet,
        depth: usize,
    ) -> Result<Vec<Selection>> {
        let mut selections = Vec::new();
        for Positioned { node, pos } in &set.items {
            selections.extend(
                self.selection(parent, node, depth + 1)
                    .map_err(|it| it.at(*pos))?,
            );
        }
        Ok(selections)
    }

    fn selection(
        &mut self,
        parent: &'static NamedType,
        selection: &'a ast::Selection,
        depth: usize,
    ) -> Result<Vec<Selection>> {
        self.count += 1;
        if self.count > SELECTIONS {
            return Err(Error::invalid(format!(
                "The query has more than {SELECTIONS} fields once its fragments are expanded."
            )));
        }
        if depth > DEPTH {
            return Err(too_deep());
        }
        let selections = match selection {
            ast::Selection::Field(field) => vec![self.field(parent, &field.node, depth)?],
            ast::Selection::InlineFragment(Positioned { node, .. }) => {
                let on = node
                    .type_condition
                    .as_ref()
                    .map(|it| it.node.on.node.as_str());
                self.fragment(
                    parent,
                    on.unwrap_or(&parent.name),
                    &node.selection_set.node,
                    depth,
                )?
            }
            ast::Selection::FragmentSpread(spread) => {
                let name = &spread.node.fragment_name.node;
                let Some(Positioned { node, .. }) = self.document.fragments.get(name) else {
                    return Err(Error::invalid(format!(
                        "Fragment {name} is used but not defined"
                    )));
                };
                if self.open_fragments.contains(&name) {
                    return Err(Error::invalid(format!("Fragment {name} contains itself")));
                }
                self.open_fragments.push(name);
                let on = &node.type_condition.node.on.node;
                let selections = self.fragment(parent, on, &node.selection_set.node, depth)?;
                self.open_fragments.pop();
                selections
            }
        };
        Ok(if self.is_included(selection.directives())? {
            selections
        } else {
            Vec::new()
        })
    }

    fn fragment(
        &mut self,
        parent: &NamedType,
        on: &str,
        set: &'a ast::SelectionSet,
        depth: usize,
    ) -> Result<Vec<Selection>> {
        let Some(condition) = SCHEMA.types.get(on) else {
            if parent.possible.len() > 1 && is_never_returned(on) {
                return Ok(Vec::new());
            }
            return Err(Error::invalid(format!(
                "No such type {on}, so it can't be a fragment condition"
            )));
        };
        if condition.possible.is_disjoint(&parent.possible) {
            return Err(Error::invalid(format!(
                "Fragment on {on} can't be spread inside {}",
                parent.name
            )));
        }
        let mut selections = self.selections(condition, set, depth)?;
        for selection in &mut selections {
            selection.conditions.push(condition);
        }
        Ok(selections)
    }

    fn field(
        &mut self,
        parent: &'static NamedType,
        field: &'a ast::Field,
        depth: usize,
    ) -> Result<Selection> {
        let name = field.name.node.as_str();
        let owner = if name == "__typename" {
            &SCHEMA.types["Query"]
        } else {
            parent
        };
        // `gh` matches this text to do without a field.
        let Some(definition) = owner.fields.get(name) else {
            return Ok(self.undefined_field(parent, field));
        };
        let (ty, set) = (SCHEMA.named(&definition.ty.node), &field.selection_set.node);
        if ty.is_composite() == set.items.is_empty() {
            let rule = if ty.is_composite() { "must" } else { "cannot" };
            return Err(Error::invalid(format!(
                "Field '{name}' returns {}, so it {rule} have selections",
                ty.name
            )));
        }
        let arguments = self
            .variables
            .arguments(name, &definition.arguments, &field.arguments)?;
        let children = self.selections(ty, set, depth)?;
        let page = is_connection(definition)
            .then(|| page_size(name, &arguments))
            .transpose()?;
        Ok(Selection {
            key: field.response_key().node.clone(),
            name: &definition.name.node,
            page: page.filter(|_| {
                children
                    .iter()
                    .any(|it| matches!(it.name, "nodes" | "edges"))
            }),
            arguments,
            conditions: Vec::new(),
            error: None,
            children,
            position: field.response_key().pos,
        })
    }

    fn undefined_field(&mut self, parent: &NamedType, field: &ast::Field) -> Selection {
        let Positioned {
            node: key,
            pos: position,
        } = field.response_key().clone();
        let error = Error::undefined(&parent.name, &field.name.node).at(position);
        self.undefined.push(error.clone());
        Selection {
            key,
            name: "",
            arguments: Json::Null,
            conditions: Vec::new(),
            children: Vec::new(),
            position,
            page: None,
            error: Some(error),
        }
    }

    fn is_included(&mut self, directives: &[Positioned<ast::Directive>]) -> Result<bool> {
        let (mut is_included, mut seen) = (true, BTreeSet::new());
        for Positioned { node, .. } in directives {
            let name = node.name.node.as_str();
            let definition = SCHEMA.directives.iter().find(|it| it.name.node == name);
            let Some(definition) = definition.filter(|_| seen.insert(name)) else {
                return Err(Error::invalid(format!(
                    "Directive @{name} is unknown or repeated"
                )));
            };
            let arguments =
                self.variables
                    .arguments(name, &definition.arguments, &node.arguments)?;
            is_included &= arguments["if"] == (name == "include");
        }
        Ok(is_included)
    }
}

fn page_size(name: &str, arguments: &Json) -> Result<u64> {
    let limit = if matches!(name, "commits" | "timelineItems") {
        LONG_PAGE
    } else {
        PAGE
    };
    let (kind, problem) = match (arguments["first"].as_i64(), arguments["last"].as_i64()) {
        (None, None) => return Ok(PAGE.into()),
        (Some(_), Some(_)) => (
            "INVALID_PAGINATION",
            "takes either `first` or `last`".to_owned(),
        ),
        (Some(size), None) | (None, Some(size)) => match u64::try_from(size) {
            Ok(size) if size <= u64::from(limit) => return Ok(size),
            _ => (
                "EXCESSIVE_PAGINATION",
                format!("has pages of 0 to {limit} items, not {size}"),
            ),
        },
    };
    Err(Error::new(
        kind,
        format!("The connection `{name}` {problem}."),
    ))
}
