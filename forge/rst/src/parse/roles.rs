//! The roles of interpreted text: those of docutils, and the common ones of Sphinx.

use super::Parser;
use super::inline::unescape;
use crate::definitions::{Destination, Name};
use crate::tree::Node;

/// Splits `title <target>`. A text of another form is the target, and has no title.
pub(super) fn split_title(text: &str) -> (Option<&str>, &str) {
    let parts = text.strip_suffix('>').and_then(|it| it.rsplit_once('<'));
    match parts {
        Some((title, target))
            if !target.is_empty() && (title.is_empty() || title.ends_with([' ', '\n'])) =>
        {
            (Some(title.trim_end()), target)
        }
        _ => (None, text),
    }
}

/// Returns the link to a document that Sphinx names without its extension. There is none for a
/// pattern, or for a path from the documentation's root, which only Sphinx's settings know.
pub(super) fn document_link(name: &str) -> Option<String> {
    if name.contains("://") || name.ends_with(".rst") || name.ends_with(".md") {
        return Some(name.to_owned());
    }
    let is_file = !name.starts_with('/') && !name.contains(['*', ':']) && name != "self";
    is_file.then(|| format!("{name}.rst"))
}

/// Links to a PEP or an RFC, whose number an anchor may follow.
fn standard(role: &str, title: Option<&str>, target: &str) -> Node {
    let (number, anchor) = target.split_at(target.find('#').unwrap_or(target.len()));
    let Ok(number) = number.parse::<u32>() else {
        return Node::text(target);
    };
    let (name, url) = match role.starts_with("pep") {
        true => ("PEP", format!("https://peps.python.org/pep-{number:04}/")),
        false => ("RFC", format!("https://www.rfc-editor.org/rfc/rfc{number}")),
    };
    let text = title.map_or_else(|| format!("{name} {number}"), str::to_owned);
    Node::link(url + anchor, text)
}

/// Returns the text that Sphinx shows for a reference to an object, such as `~module.Class`.
fn object_name(role: &str, target: &str) -> String {
    let name = match target.strip_prefix('~') {
        Some(path) => path.rsplit(['.', ':']).next().unwrap_or(path),
        None => target.strip_prefix('!').unwrap_or(target),
    };
    let is_callable = matches!(role, "func" | "meth") && !name.ends_with(')');
    match is_callable {
        true => format!("{}()", name.trim_start_matches('.')),
        false => name.to_owned(),
    }
}

impl Parser {
    pub(super) fn role(&self, name: Option<&str>, content: &str) -> Node {
        let name = name.unwrap_or(&self.default_role).to_lowercase();
        let name = self.roles.get(&name).unwrap_or(&name);
        // A domain, as in `py:func`, does not change the appearance.
        let role = name.rsplit(':').next().unwrap_or_default();
        let text = unescape(content);
        let (title, target) = split_title(&text);
        let title = title.filter(|title| !title.is_empty());
        let shown = title.unwrap_or(target);
        match role {
            "" | "title-reference" | "title" | "t" => Node::leaf("cite", text),
            "emphasis" | "dfn" => Node::leaf("em", text),
            "strong" | "command" | "program" | "guilabel" => Node::leaf("strong", text),
            "menuselection" => Node::leaf("strong", text.replace("-->", "→")),
            "subscript" | "sub" => Node::leaf("sub", text),
            "superscript" | "sup" => Node::leaf("sup", text),
            "kbd" => Node::leaf("kbd", text),
            "literal" | "file" | "samp" => Node::leaf("code", text),
            "code" => Node::leaf("code", content),
            "math" => Node::leaf("span", content).with("data-math-style", "inline"),
            "raw html" => Node::Raw(content.to_owned()),
            "raw" => Node::text(""),
            "span" => Node::Text(text),
            "abbr" | "abbreviation" | "ab" | "acronym" | "ac" => {
                match text.strip_suffix(')').and_then(|it| it.split_once(" (")) {
                    Some((short, long)) => Node::leaf("abbr", short).with("title", long),
                    None => Node::leaf("abbr", text),
                }
            }
            "pep" | "pep-reference" | "rfc" | "rfc-reference" => standard(role, title, target),
            "ref" | "numref" | "term" => {
                let destination = Destination::Target(Name::new(target));
                Node::Link(destination, vec![Node::text(shown)])
            }
            "doc" => match document_link(target) {
                Some(url) => Node::link(url, shown),
                None => Node::text(shown),
            },
            "download" => Node::link(target, shown),
            "issue" | "pr" | "pull" if title.is_none() => Node::Text(format!("#{target}")),
            "user" | "issue" | "pr" | "pull" => Node::text(shown),
            _ => match title {
                Some(title) => Node::leaf("code", title),
                None => Node::leaf("code", object_name(role, &text)),
            },
        }
    }
}
