//! The directives of docutils, and the common ones of Sphinx.

use super::inline::{name_length, unescape};
use super::lines::{after_marker, body, leading, until_blank};
use super::lists::field;
use super::roles::{document_link, split_title};
use super::{Parser, images};
use crate::definitions::{Destination, Name};
use crate::tree::Node;

/// The longest name of a language or role that applies to all later text, in bytes.
const MAX_SETTING_BYTES: usize = 40;

/// Admonitions: the directive, its title, and the kind of alert.
const ADMONITIONS: [(&str, &str, &str); 11] = [
    ("attention", "Attention", "warning"),
    ("caution", "Caution", "caution"),
    ("danger", "Danger", "caution"),
    ("error", "Error", "caution"),
    ("hint", "Hint", "tip"),
    ("important", "Important", "important"),
    ("note", "Note", "note"),
    ("seealso", "See also", "note"),
    ("tip", "Tip", "tip"),
    ("todo", "To do", "note"),
    ("warning", "Warning", "warning"),
];

/// Notes on versions: the directive, its title, and the kind of alert.
const VERSION_NOTES: [(&str, &str, &str); 4] = [
    ("deprecated", "Deprecated since version", "warning"),
    ("versionadded", "Added in version", "note"),
    ("versionchanged", "Changed in version", "note"),
    ("versionremoved", "Removed in version", "caution"),
];

/// Directives that show nothing.
#[rustfmt::skip]
const HIDDEN: [&str; 15] = [
    "codeauthor", "currentmodule", "default-domain", "index", "meta", "module", "moduleauthor",
    "program", "sectionauthor", "spelling", "tabularcolumns", "target-notes", "testcleanup",
    "testsetup", "title",
];

/// Directives that only group or style their content.
#[rustfmt::skip]
const CONTAINERS: [&str; 13] = [
    "class", "compound", "container", "cssclass", "footer", "glossary", "grid", "header", "hlist",
    "only", "rst-class", "tab-set", "tabs",
];

/// Directives whose argument is the signature of what their content describes.
#[rustfmt::skip]
const DESCRIPTIONS: [&str; 17] = [
    "attribute", "classmethod", "cmdoption", "confval", "data", "decorator", "describe", "envvar",
    "exception", "function", "macro", "member", "method", "object", "option", "property",
    "staticmethod",
];

/// A directive, split into its parts.
pub(super) struct Directive<'a> {
    /// The name, in lower case.
    pub(super) name: String,
    /// The lines before the options or the first blank line. The first follows the `::`.
    head: Vec<&'a str>,
    options: Vec<(&'a str, String)>,
    pub(super) content: &'a [&'a str],
    pub(super) source: &'a [&'a str],
}

impl<'a> Directive<'a> {
    /// Reads a block that begins with `name::`.
    pub(super) fn read(block: &'a [&'a str], source: &'a [&'a str]) -> Option<Self> {
        let first = block.first()?;
        let (name, rest) = first.split_at(name_length(first));
        let mut head = vec![after_marker(rest.strip_prefix(' ').unwrap_or(rest), "::")?];
        let (mut lines, content) = block[1..].split_at(until_blank(&block[1..]).len());
        head.extend(leading(lines, |line| field(line).is_none()));
        lines = &lines[head.len() - 1..];
        let mut options = Vec::new();
        if let Some((name, value)) = field(head[0]) {
            options.push((name, value.to_owned()));
            head[0] = "";
        }
        while let Some((name, value)) = lines.first().and_then(|line| field(line)) {
            let value = body(lines, value);
            options.push((name, value.join("\n").trim().to_owned()));
            lines = &lines[value.len()..];
        }
        // Content that follows the options without a blank line is kept.
        let content = &block[block.len() - content.len() - lines.len()..];
        (!name.is_empty()).then(|| Self {
            name: name.to_lowercase(),
            head,
            options,
            content,
            source,
        })
    }

    pub(super) fn argument(&self) -> String {
        self.head.join("\n").trim().to_owned()
    }

    pub(super) fn option(&self, name: &str) -> Option<&str> {
        let found = self.options.iter().find(|(key, _)| *key == name);
        found.map(|(_, value)| value.as_str())
    }

    /// Returns the content of a directive that takes no argument.
    pub(super) fn body(&self) -> Vec<&'a str> {
        [&self.head, self.content].concat()
    }

    /// Returns the content of a directive whose argument is only what follows the `::`.
    fn later_lines(&self) -> Vec<&'a str> {
        [&self.head[1..], self.content].concat()
    }

    /// Shows the file or URL that the directive would read as a link.
    pub(super) fn included(&self) -> Option<Node> {
        let path = self.option("file").or(self.option("url"));
        path.map(included_file)
    }
}

fn included_file(path: &str) -> Node {
    let link = Node::link(path, path);
    Node::element("p", vec![Node::text("Included file: "), link])
}

/// Returns the name by which a Markdown fence knows a lexer of Pygments.
fn language(lexer: &str) -> String {
    match lexer.to_lowercase().as_str() {
        "pycon" | "python3" | "py3" | "ipython" | "ipython3" => "python".to_owned(),
        "none" | "text" | "default" => String::new(),
        other => other.to_owned(),
    }
}

fn math(lines: &[&str]) -> Vec<Node> {
    let formulas = lines.split(|line| line.is_empty());
    let block = |lines: &[&str]| {
        let text = lines.join("\n");
        // Sphinx and docutils align a formula of several rows.
        match text.contains("\\\\") && !text.contains("\\begin") {
            true => Node::code("math", &["\\begin{aligned}", &text, "\\end{aligned}"]),
            false => Node::code("math", &[&text]),
        }
    };
    formulas.filter(|it| !it.is_empty()).map(block).collect()
}

fn raw(directive: &Directive<'_>) -> Option<Node> {
    let mut formats = directive.head[0].split_whitespace();
    formats.find(|format| format.eq_ignore_ascii_case("html"))?;
    let html = || Node::Raw(directive.later_lines().join("\n").trim().to_owned());
    Some(directive.included().unwrap_or_else(html))
}

impl Parser {
    pub(super) fn directive(&mut self, directive: &Directive<'_>) -> Vec<Node> {
        let mut nodes = self
            .text_directive(directive)
            .or_else(|| self.box_directive(directive).map(|node| vec![node]))
            .or_else(|| self.setting_directive(directive).map(|()| Vec::new()))
            .unwrap_or_else(|| vec![Node::code("", directive.source)]);
        if let Some(name) = directive.option("name")
            && let Some(anchor) = self.place_labels(vec![Name::new(name)], None)
        {
            nodes.insert(0, anchor);
        }
        nodes
    }

    fn text_directive(&mut self, directive: &Directive<'_>) -> Option<Vec<Node>> {
        let (name, argument) = (directive.name.as_str(), directive.argument());
        Some(match name {
            "code" | "code-block" | "sourcecode" | "code-cell" => {
                let lexer = match directive.head[0] {
                    "" => self.language.clone(),
                    lexer => language(lexer),
                };
                let mut nodes = self.caption(directive.option("caption"));
                nodes.push(Node::code(&lexer, &directive.later_lines()));
                nodes
            }
            "doctest" | "testcode" | "testoutput" | "ipython" => {
                let lexer = if name == "testoutput" { "" } else { "python" };
                let code = Node::code(lexer, &directive.later_lines());
                Vec::from_iter(directive.option("hide").is_none().then_some(code))
            }
            "parsed-literal" => {
                let text = directive.body().join("\n");
                vec![Node::element("pre", self.inline(text.trim_matches('\n')))]
            }
            "math" => math(&directive.body()),
            "mermaid" if directive.head[0].is_empty() => vec![Node::code(name, &directive.body())],
            "raw" => Vec::from_iter(raw(directive)),
            // A name in angle brackets is a file of docutils that only defines substitutions.
            "include" if argument.starts_with('<') => Vec::new(),
            "include" | "literalinclude" | "mdinclude" | "mermaid" => {
                vec![included_file(&argument)]
            }
            "image" => vec![images::place(self.image(directive, ""), directive)],
            "figure" => vec![self.figure(directive)],
            "table" => self.captioned_table(directive),
            "list-table" => vec![self.list_table(directive)],
            "csv-table" => vec![self.csv_table(directive)],
            "contents" => self.contents(directive),
            "toctree" => self.toctree(directive),
            "rubric" | "centered" => self.caption(Some(&argument)),
            "epigraph" | "highlights" | "pull-quote" => self.quotes(&directive.body()),
            "only" if argument.starts_with("latex") || argument == "not html" => Vec::new(),
            "compound" | "header" | "footer" => self.blocks(&directive.body()),
            "class" if argument.contains(['(', '.']) => return None,
            _ if CONTAINERS.contains(&name) => self.blocks(&directive.later_lines()),
            _ => return None,
        })
    }

    fn box_directive(&mut self, directive: &Directive<'_>) -> Option<Node> {
        let name = directive.name.as_str();
        if let Some((_, title, kind)) = ADMONITIONS.iter().find(|known| known.0 == name) {
            let body = self.blocks(&directive.body());
            return Some(Node::alert(kind, vec![Node::text(*title)], body));
        }
        if let Some((_, title, kind)) = VERSION_NOTES.iter().find(|known| known.0 == name) {
            let mut lines = directive.body();
            let (version, text) = lines[0].split_once(' ').unwrap_or((lines[0], ""));
            lines[0] = text.trim_start();
            let title = vec![Node::text(format!("{title} {version}"))];
            return Some(Node::alert(kind, title, self.blocks(&lines)));
        }
        let (argument, content) = (directive.argument(), directive.content);
        match name {
            "admonition" | "topic" | "sidebar" | "card" | "grid-item-card" => {
                let title = self.inline(&argument);
                Some(Node::alert("note", title, self.blocks(content)))
            }
            "dropdown" | "collapse" | "tab" | "tab-item" | "group-tab" => {
                let mut nodes = vec![Node::element("summary", self.inline(&argument))];
                nodes.extend(self.blocks(content));
                Some(Node::element("details", nodes).with("open", ""))
            }
            _ if name == "class" || name.contains(':') || DESCRIPTIONS.contains(&name) => {
                if name.ends_with("module") {
                    return None;
                }
                let term = Node::element("dt", vec![Node::leaf("code", unescape(&argument))]);
                let description = Node::element("dd", self.blocks(content));
                Some(Node::element("dl", vec![term, description]))
            }
            _ => None,
        }
    }

    /// Applies a directive that shows nothing. Returns `None` for another.
    fn setting_directive(&mut self, directive: &Directive<'_>) -> Option<()> {
        let argument = directive.argument().to_lowercase();
        let is_short = argument.len() <= MAX_SETTING_BYTES;
        match directive.name.trim_start_matches("py:") {
            "highlight" if is_short => self.language = language(&argument),
            "default-role" if is_short => self.default_role = argument,
            "sectnum" | "section-numbering" => self.definitions.has_section_numbers = true,
            "role" if is_short => {
                let (name, base) = argument.split_once('(').unwrap_or((&argument, "span"));
                let base = match (base.trim_end_matches(')'), directive.option("format")) {
                    ("raw", Some("html")) => "raw html",
                    (base, _) => base,
                };
                self.roles.insert(name.trim().to_owned(), base.to_owned());
            }
            name if HIDDEN.contains(&name) => {}
            _ => return None,
        }
        Some(())
    }

    /// Returns a paragraph in bold, if there is a text.
    fn caption(&mut self, text: Option<&str>) -> Vec<Node> {
        let text = text.filter(|text| !text.is_empty());
        let strong = text.map(|text| Node::element("strong", self.inline(text)));
        Vec::from_iter(strong.map(|strong| Node::element("p", vec![strong])))
    }

    fn contents(&mut self, directive: &Directive<'_>) -> Vec<Node> {
        let (title, is_local) = (directive.argument(), directive.option("local").is_some());
        let mut nodes = self.caption(Some(match title.as_str() {
            "" if !is_local => "Contents",
            title => title,
        }));
        let depth = directive.option("depth").and_then(|it| it.parse().ok());
        let current = self.definitions.sections.len().checked_sub(1);
        nodes.push(Node::Contents {
            depth: depth.unwrap_or(usize::MAX),
            section: current.filter(|_| is_local),
        });
        nodes
    }

    fn toctree(&mut self, directive: &Directive<'_>) -> Vec<Node> {
        if directive.option("hidden").is_some() {
            return Vec::new();
        }
        let item = |line: &&str| {
            let (title, name) = split_title(line.trim());
            let text = vec![Node::text(title.unwrap_or(name))];
            let content = match document_link(name) {
                Some(url) => vec![Node::Link(Destination::Url(url), text)],
                None => text,
            };
            Node::element("li", content)
        };
        let lines = directive.body();
        let items = lines.iter().filter(|line| !line.is_empty()).map(item);
        let mut nodes = self.caption(directive.option("caption"));
        nodes.push(Node::element("ul", items.collect()));
        nodes
    }
}
