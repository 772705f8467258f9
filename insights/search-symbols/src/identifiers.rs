//! The identifiers of a file, and the local variables that they declare.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use scan_syntax::{Language, Node};

use crate::MAX_NAME_BYTES;
use crate::walker::bare_name;

/// The most nodes around an identifier that are examined.
const MAX_ANCESTORS: usize = 100;

/// An identifier in code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Occurrence {
    /// The line, from 1.
    pub line: u32,
    /// The offset in the line, in bytes.
    pub column: u32,
    /// The parameter or local variable that it names: the index of the occurrence that declares it.
    pub variable: Option<u32>,
}

/// An identifier whose declaration has not been looked for yet.
struct Unresolved {
    occurrence: Occurrence,
    /// The offset in the file.
    offset: usize,
    may_be_local: bool,
    /// If it declares a local variable, the offsets at which that is visible.
    scope: Option<Range<usize>>,
}

/// The occurrences of each name.
#[derive(Debug)]
pub(crate) struct Identifiers(HashMap<String, Vec<Occurrence>>);

/// A node, and the field of its parent that holds it.
type Step<'t> = (Node<'t>, &'t str);

impl Identifiers {
    pub(crate) fn collect(root: Node<'_>, text: &str, language: Language) -> Self {
        let mut found: HashMap<&str, Vec<Unresolved>> = HashMap::new();
        let (mut cursor, mut path) = (root.walk(), Vec::new());
        'tree: loop {
            let node = cursor.node();
            path.push((node, cursor.field_name().unwrap_or_default()));
            if cursor.goto_first_child() {
                continue;
            }
            let name = bare_name(text.get(node.byte_range()).unwrap_or_default());
            if is_identifier(node.kind()) && (1..=MAX_NAME_BYTES).contains(&name.len()) {
                let path = &path[path.len().saturating_sub(MAX_ANCESTORS)..];
                let identifier = Unresolved::new(node, path, text, language);
                found.entry(name).or_default().push(identifier);
            }
            path.pop();
            while !cursor.goto_next_sibling() {
                if !cursor.goto_parent() {
                    break 'tree;
                }
                path.pop();
            }
        }
        let names = found.into_iter();
        Self(
            names
                .map(|(name, list)| (name.to_owned(), resolve(&list)))
                .collect(),
        )
    }

    pub(crate) fn get(&self, name: &str) -> &[Occurrence] {
        self.0.get(name).map(Vec::as_slice).unwrap_or_default()
    }

    pub(crate) fn size(&self) -> usize {
        let size = |(name, list): (&String, &Vec<Occurrence>)| {
            100 + name.len() + list.capacity() * size_of::<Occurrence>()
        };
        self.0.iter().map(size).sum()
    }
}

impl Unresolved {
    fn new(node: Node<'_>, path: &[Step<'_>], text: &str, language: Language) -> Self {
        let (before, after) = text.split_at_checked(node.start_byte()).unwrap_or_default();
        let is_member = match language {
            Language::Php => !before.ends_with('$') || before.ends_with("::$"),
            // A capitalised name in a pattern is a variant or a constant.
            Language::Rust if after.starts_with(char::is_uppercase) => true,
            _ => (before.ends_with('.') && !before.ends_with("..")) || before.ends_with("::"),
        };
        let is_label = matches!(path, [.., (parent, _), (_, "name")]
            if is_function(parent.kind()) || matches!(parent.kind(), "keyword_argument" | "method_invocation"));
        let may_be_local = !is_member
            && !is_label
            && !matches!(
                node.kind(),
                "field_identifier"
                    | "property_identifier"
                    | "private_property_identifier"
                    | "type_identifier"
            );
        let position = node.start_position();
        Self {
            occurrence: Occurrence {
                line: position.row as u32 + 1,
                column: position.column as u32,
                variable: None,
            },
            offset: node.start_byte(),
            may_be_local,
            scope: may_be_local.then(|| local_scope(path, language)).flatten(),
        }
    }
}

/// Assigns the occurrences of one name to the innermost variable that is visible at each.
fn resolve(list: &[Unresolved]) -> Vec<Occurrence> {
    // Assignments in one scope are one variable, which the first declares.
    let mut variables: BTreeMap<(usize, Reverse<usize>), u32> = BTreeMap::new();
    for (index, identifier) in (0_u32..).zip(list) {
        if let Some(scope) = &identifier.scope {
            variables
                .entry((scope.start, Reverse(scope.end)))
                .or_insert(index);
        }
    }
    let mut later = variables.iter().peekable();
    let mut open: Vec<(usize, u32)> = Vec::new();
    let assign = |identifier: &Unresolved| {
        while let Some((key, index)) = later.next_if(|(key, _)| key.0 <= identifier.offset) {
            open.push((key.1.0, *index));
        }
        while open
            .last()
            .is_some_and(|(end, _)| *end <= identifier.offset)
        {
            open.pop();
        }
        let variable = match &identifier.scope {
            Some(scope) => variables.get(&(scope.start, Reverse(scope.end))).copied(),
            None => open.last().map(|(_, index)| *index),
        };
        Occurrence {
            variable: variable.filter(|_| identifier.may_be_local),
            ..identifier.occurrence
        }
    };
    list.iter().map(assign).collect()
}

fn is_identifier(kind: &str) -> bool {
    kind.ends_with("identifier")
        || matches!(
            kind,
            "name" | "implicit_parameter" | "shorthand_property_identifier_pattern"
        )
}

/// Returns where the local variable is visible that the last node of `path` declares, if it does.
fn local_scope(path: &[Step<'_>], language: Language) -> Option<Range<usize>> {
    let mut at = path.len().checked_sub(1)?;
    loop {
        let (parent, field) = (path[at.checked_sub(1)?].0.kind(), path[at].1);
        at -= 1;
        if declares(parent, field, language) {
            break;
        } else if !is_pattern(parent, field) {
            return None;
        }
    }
    let declaration = path[at].0;
    let around = || path[..=at].iter().rev().map(|(node, _)| *node);
    // A member of a type is no local variable, even if the type is inside a function.
    let owner = around().find(|it| is_function(it.kind()) || is_type_body(it.kind()))?;
    if is_type_body(owner.kind()) {
        return None;
    }
    let is_function_wide = matches!(language, Language::Python | Language::Php)
        || (matches!(language, Language::JavaScript | Language::TypeScript)
            && around()
                .nth(1)
                .is_some_and(|it| it.kind() == "variable_declaration"));
    let block =
        around().find(|it| is_function(it.kind()) || (!is_function_wide && is_block(it.kind())))?;
    let start = match declaration.kind() {
        // The value may use an earlier variable of the same name.
        "let_declaration" | "let_condition" | "short_var_declaration" => declaration.end_byte(),
        _ => block.start_byte(),
    };
    Some(start..block.end_byte())
}

/// Returns whether a name or a pattern in this field of a node declares variables.
fn declares(kind: &str, field: &str, language: Language) -> bool {
    match (kind, field) {
        (
            "parameter" | "let_declaration" | "let_condition" | "for_expression" | "match_arm"
            | "required_parameter" | "optional_parameter",
            "pattern",
        )
        | (
            "parameter"
            | "variable_declarator"
            | "default_parameter"
            | "typed_default_parameter"
            | "named_expression"
            | "parameter_declaration"
            | "variadic_parameter_declaration"
            | "var_spec"
            | "const_spec"
            | "formal_parameter"
            | "catch_formal_parameter"
            | "enhanced_for_statement"
            | "resource"
            | "instanceof_expression"
            | "catch_declaration"
            | "declaration_expression"
            | "declaration_pattern"
            | "local_function_statement"
            | "simple_parameter"
            | "variadic_parameter"
            | "catch_clause",
            "name",
        )
        | (
            "assignment"
            | "for_statement"
            | "for_in_clause"
            | "for_in_statement"
            | "short_var_declaration"
            | "range_clause"
            | "foreach_statement",
            "left",
        )
        | ("arrow_function" | "catch_clause", "parameter")
        | ("lambda_expression", "parameters")
        | (
            "closure_parameters"
            | "formal_parameters"
            | "parameters"
            | "lambda_parameters"
            | "typed_parameter"
            | "inferred_parameters"
            | "as_pattern_target",
            "",
        ) => true,
        ("assignment_expression", "left") => language == Language::Php,
        _ => false,
    }
}

/// Returns whether this field of a node passes on the role of the node, as a part of a pattern does.
fn is_pattern(kind: &str, field: &str) -> bool {
    match kind {
        "variable_name" | "expression_list" | "pattern_list" | "list_literal" => true,
        _ => kind.ends_with("_pattern") && !matches!(field, "type" | "key" | "right" | "condition"),
    }
}

fn is_function(kind: &str) -> bool {
    matches!(
        kind,
        "function_item"
            | "function_signature_item"
            | "closure_expression"
            | "function_definition"
            | "lambda"
            | "function_declaration"
            | "function_expression"
            | "generator_function"
            | "generator_function_declaration"
            | "arrow_function"
            | "method_definition"
            | "method_declaration"
            | "func_literal"
            | "constructor_declaration"
            | "lambda_expression"
            | "accessor_declaration"
            | "anonymous_function"
            | "function_type"
            | "method_elem"
    )
}

fn is_type_body(kind: &str) -> bool {
    matches!(kind, "class_body" | "class_definition" | "declaration_list")
}

fn is_block(kind: &str) -> bool {
    matches!(
        kind,
        "block"
            | "statement_block"
            | "constructor_body"
            | "match_arm"
            | "if_expression"
            | "while_expression"
            | "for_expression"
            | "for_statement"
            | "for_in_statement"
            | "enhanced_for_statement"
            | "foreach_statement"
            | "catch_clause"
            | "try_with_resources_statement"
    )
}
