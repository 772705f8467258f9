//! Version catalogues and `gradle.properties`, as scripts that define variables.

use scan_core::TextFile;

use super::script::{Request, Script};
use super::syntax::variable_name;
use crate::lockfiles::Parsed;
use crate::lockfiles::files::split;
use crate::lockfiles::tree::{self, Node};

fn version(node: &Node) -> String {
    match ["prefer", "strictly", "require"]
        .into_iter()
        .find(|it| node.has(it))
    {
        Some("strictly") => format!("{}!!", node.text("strictly")),
        Some(key) => node.text(key).to_owned(),
        None => node.text.clone(),
    }
}

/// Reads a catalogue. Each library is also a request for its own accessor.
pub(super) fn parse(file: &TextFile) -> Parsed<Script> {
    let (root, mut script) = (tree::toml(file)?, Script::default());
    let name = split(&file.path).1.split('.').next().unwrap_or_default();
    let accessor = |table: &str, alias: &str| {
        variable_name(&format!(
            "{name}.{table}.{}",
            alias.replace(['-', '_'], ".")
        ))
    };
    let notation = |node: &Node| {
        let version = match node.get("version").text("ref") {
            "" => version(node.get("version")),
            alias => format!("${{{}}}", accessor("versions", alias)),
        };
        match ["module", "id"].into_iter().find(|it| node.has(it)) {
            Some(key) => format!("{}:{version}", node.text(key)),
            None if node.has("name") => {
                format!("{}:{}:{version}", node.text("group"), node.text("name"))
            }
            None => node.text.clone(),
        }
    };
    for node in root.below(&["versions"]) {
        script
            .variables
            .insert(accessor("versions", &node.key), version(node));
    }
    for node in root.below(&["plugins"]) {
        script
            .variables
            .insert(accessor("plugins", &node.key), notation(node));
    }
    for node in root.below(&["libraries"]) {
        let name = accessor("", &node.key);
        script.requests.push(Request {
            notation: format!("${{{name}}}"),
            line: node.line,
            ..Request::default()
        });
        if script.variables.insert(name, notation(node)).is_some() {
            script.unknown.push(node.line);
        }
    }
    for node in root.below(&["bundles"]) {
        let members = node
            .children
            .iter()
            .map(|it| format!("${{{}}}", accessor("", &it.text)));
        script.bundles.insert(
            format!("${{{}}}", accessor("bundles", &node.key)),
            members.collect(),
        );
    }
    Ok(script)
}

pub(super) fn properties(file: &TextFile) -> Script {
    let lines = file
        .text()
        .lines()
        .map(str::trim)
        .filter(|it| !it.starts_with(['#', '!']));
    let pairs = lines.filter_map(|it| it.split_once(['=', ':', ' ']));
    let pairs = pairs.map(|(name, value)| {
        (
            variable_name(name),
            value.trim_start_matches([' ', '\t', '=', ':']).to_owned(),
        )
    });
    Script {
        variables: pairs.collect(),
        ..Script::default()
    }
}
