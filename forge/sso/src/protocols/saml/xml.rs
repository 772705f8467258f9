//! Searches in the SAML library's XML tree, which has only local names.

use saml_rs::SamlError;
use saml_rs::xml::XmlLimits;
use saml_rs::xml::dom::{self, Node};

use crate::limits::XML_DEPTH;

/// Parses a document from an untrusted client, and returns its root.
pub(super) fn parse(text: &str) -> Result<Node, SamlError> {
    let limits = XmlLimits {
        max_depth: XML_DEPTH,
        ..XmlLimits::default()
    };
    Ok(dom::parse_with_limits(text, limits)?.root)
}

pub(super) fn children<'a>(node: &'a Node, name: &'static str) -> impl Iterator<Item = &'a Node> {
    node.children.iter().filter(move |it| it.local_name == name)
}

pub(super) fn child<'a>(node: &'a Node, name: &'static str) -> Option<&'a Node> {
    children(node, name).next()
}

/// Returns the elements of a name, among a node and all below it.
pub(super) fn descendants<'a>(node: &'a Node, name: &str) -> Vec<&'a Node> {
    let mut found = all(node);
    found.retain(|it| it.local_name == name);
    found
}

/// Returns a node and all below it, in the document's order.
pub(super) fn all(node: &Node) -> Vec<&Node> {
    let (mut found, mut pending) = (Vec::new(), vec![node]);
    while let Some(node) = pending.pop() {
        found.push(node);
        pending.extend(node.children.iter().rev());
    }
    found
}
