//! The parsed document: HTML elements, and the nodes that depend on definitions elsewhere.

use crate::definitions::Destination;

#[derive(Clone, Debug)]
pub(crate) enum Node {
    Text(String),
    /// HTML that is written unchanged.
    Raw(String),
    Element(Element),
    /// Adjacent groups of one kind are joined.
    Group(Group, Vec<Node>),
    /// A link; only its content if the destination is not defined.
    Link(Destination, Vec<Node>),
    Substitution(String),
    /// The title of the section with this index.
    Heading(usize),
    Contents {
        depth: usize,
        /// The section whose subsections are listed; `None` for the document.
        section: Option<usize>,
    },
    /// The label of the footnote or citation with this index.
    NoteLabel(usize),
    NoteReference {
        key: String,
        /// The label as it was written.
        label: String,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Group {
    /// Images that share a line, as badges do.
    Images,
    Notes,
}

#[derive(Clone, Debug)]
pub(crate) struct Element {
    pub(crate) tag: &'static str,
    pub(crate) attributes: Vec<(&'static str, String)>,
    pub(crate) children: Vec<Node>,
}

impl Node {
    pub(crate) fn text(text: impl Into<String>) -> Self {
        Self::Text(text.into())
    }

    pub(crate) fn element(tag: &'static str, children: Vec<Self>) -> Self {
        Self::Element(Element {
            tag,
            attributes: Vec::new(),
            children,
        })
    }

    /// Creates an element that contains only text.
    pub(crate) fn leaf(tag: &'static str, text: impl Into<String>) -> Self {
        Self::element(tag, vec![Self::text(text)])
    }

    pub(crate) fn link(url: impl Into<String>, text: impl Into<String>) -> Self {
        Self::Link(Destination::Url(url.into()), vec![Self::text(text)])
    }

    /// Creates a block of code; an empty language leaves it plain.
    pub(crate) fn code(language: &str, lines: &[&str]) -> Self {
        let code = Self::leaf("code", lines.join("\n").trim_matches('\n'));
        let block = Self::element("pre", vec![code]);
        match language {
            "" => block,
            _ => block.with("lang", language),
        }
    }

    /// Creates a box in the style of one of GitHub's five kinds of alert.
    pub(crate) fn alert(kind: &str, title: Vec<Self>, mut body: Vec<Self>) -> Self {
        let title = Self::element("p", title).with("class", "markdown-alert-title");
        body.insert(0, title);
        Self::element("div", body).with("class", format!("markdown-alert markdown-alert-{kind}"))
    }

    /// Shows the source of a construct that is malformed, with the reason.
    pub(crate) fn problem(reason: &str, lines: &[&str]) -> Self {
        let source = Self::code("", lines);
        Self::alert("warning", vec![Self::text(reason)], vec![source])
    }

    /// Adds an attribute to an element.
    pub(crate) fn with(mut self, name: &'static str, value: impl Into<String>) -> Self {
        if let Self::Element(element) = &mut self {
            element.attributes.push((name, value.into()));
        }
        self
    }

    /// Returns the name of an element; empty for other nodes.
    pub(crate) fn tag(&self) -> &'static str {
        match self {
            Self::Element(element) => element.tag,
            _ => "",
        }
    }
}

/// Returns the text of nodes, without what definitions would add.
pub(crate) fn plain_text(nodes: &[Node]) -> String {
    let text = |node: &Node| match node {
        Node::Text(text) => text.clone(),
        Node::Element(Element { children, .. }) | Node::Link(_, children) => plain_text(children),
        _ => String::new(),
    };
    nodes.iter().map(text).collect()
}

/// Returns whether a body is at most one paragraph, followed by lists.
pub(crate) fn is_compact(body: &[Node]) -> bool {
    let mut rest = body.iter().skip(1);
    rest.all(|node| matches!(node.tag(), "ul" | "ol"))
}

/// Replaces the paragraph of a compact body with its content, which then has no margins.
pub(crate) fn compact(mut body: Vec<Node>) -> Vec<Node> {
    if is_compact(&body)
        && let Some(Node::Element(first)) = body.first_mut()
        && first.tag == "p"
        && first.attributes.is_empty()
    {
        let content = std::mem::take(&mut first.children);
        body.splice(..1, content);
    }
    body
}
