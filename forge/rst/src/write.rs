//! Writes the tree as HTML, and resolves its references.

use crate::Error;
use crate::definitions::{Definitions, Destination, Name};
use crate::limits::{MAX_HTML_BYTES, MAX_INDIRECTIONS, MAX_STEPS};
use crate::tree::{Element, Group, Node};

const VOID: [&str; 3] = ["br", "hr", "img"];

/// The elements after which a line ends, so that their texts stay apart.
const BLOCKS: [&str; 9] = ["dd", "div", "dt", "li", "p", "pre", "td", "th", "tr"];

const HEADINGS: [&str; 6] = ["h1", "h2", "h3", "h4", "h5", "h6"];

pub(crate) fn write(nodes: &[Node], definitions: &Definitions) -> Result<String, Error> {
    let mut writer = Writer {
        html: String::new(),
        definitions,
        title_level: definitions.title_level(),
        numbers: section_numbers(definitions),
        steps: 0,
        is_in_link: false,
        expanding: Vec::new(),
    };
    writer.nodes(nodes)?;
    writer.spend(0)?;
    Ok(writer.html)
}

/// Returns the number of each section, such as `2.1 `; none without the directive `sectnum`.
fn section_numbers(definitions: &Definitions) -> Vec<String> {
    if !definitions.has_section_numbers {
        return Vec::new();
    }
    let (title_level, mut counts) = (definitions.title_level(), Vec::new());
    let number = |level: usize| {
        counts.resize(level - title_level, 0_usize);
        let Some(last) = counts.last_mut() else {
            return String::new();
        };
        *last += 1;
        let parts: Vec<String> = counts.iter().map(usize::to_string).collect();
        parts.join(".") + " "
    };
    let levels = definitions.sections.iter().map(|section| section.level);
    levels.map(number).collect()
}

struct Writer<'a> {
    html: String,
    definitions: &'a Definitions,
    title_level: usize,
    numbers: Vec<String>,
    steps: usize,
    is_in_link: bool,
    /// The substitutions that are being expanded.
    expanding: Vec<&'a str>,
}

impl<'a> Writer<'a> {
    fn spend(&mut self, steps: usize) -> Result<(), Error> {
        self.steps += steps;
        match self.steps <= MAX_STEPS && self.html.len() <= MAX_HTML_BYTES {
            true => Ok(()),
            false => Err(Error::TooComplex),
        }
    }

    fn nodes(&mut self, nodes: &'a [Node]) -> Result<(), Error> {
        nodes.iter().try_for_each(|node| self.node(node))
    }

    fn node(&mut self, node: &'a Node) -> Result<(), Error> {
        self.spend(1)?;
        match node {
            Node::Text(text) => self.text(text),
            Node::Raw(html) => self.html.push_str(html),
            Node::Element(element) => self.element(element)?,
            Node::Group(Group::Images, nodes) => self.wrap("<p>", nodes, "</p>\n")?,
            Node::Group(Group::Notes, nodes) => {
                self.wrap("<section class=\"footnotes\">", nodes, "</section>\n")?;
            }
            Node::Link(destination, content) => match self.resolve(destination)? {
                Some(url) => self.link(url, |writer| writer.nodes(content))?,
                None => self.nodes(content)?,
            },
            Node::Substitution(name) => self.substitution(name)?,
            Node::Heading(index) => {
                let section = &self.definitions.sections[*index];
                let tag = HEADINGS[section.level.min(HEADINGS.len()) - 1];
                self.html.extend(["<", tag, " id=\"", &section.id, "\">"]);
                self.title(*index)?;
                self.html.extend(["</", tag, ">\n"]);
            }
            Node::Contents { depth, section } => self.contents(*depth, *section)?,
            Node::NoteLabel(index) => {
                self.text(&format!("[{}] ", self.definitions.notes[*index].label));
            }
            Node::NoteReference { key, label } => self.note_reference(key, label)?,
        }
        Ok(())
    }

    fn text(&mut self, text: &str) {
        for found in text.chars() {
            match found {
                '&' => self.html.push_str("&amp;"),
                '<' => self.html.push_str("&lt;"),
                '>' => self.html.push_str("&gt;"),
                '"' => self.html.push_str("&quot;"),
                _ => self.html.push(found),
            }
        }
    }

    fn wrap(&mut self, open: &str, nodes: &'a [Node], close: &str) -> Result<(), Error> {
        self.html.push_str(open);
        self.nodes(nodes)?;
        self.html.push_str(close);
        Ok(())
    }

    fn element(&mut self, element: &'a Element) -> Result<(), Error> {
        self.html.extend(["<", element.tag]);
        for (name, value) in &element.attributes {
            self.html.extend([" ", name, "=\""]);
            self.text(value);
            self.html.push('"');
        }
        self.html.push('>');
        if !VOID.contains(&element.tag) {
            self.nodes(&element.children)?;
            self.html.extend(["</", element.tag, ">"]);
        }
        if BLOCKS.contains(&element.tag) {
            self.html.push('\n');
        }
        Ok(())
    }

    fn resolve(&mut self, mut destination: &'a Destination) -> Result<Option<&'a str>, Error> {
        let Definitions {
            targets, titles, ..
        } = self.definitions;
        for _ in 0..MAX_INDIRECTIONS {
            let name = match destination {
                Destination::Url(url) => return Ok(Some(url)),
                Destination::Target(name) => name,
            };
            self.spend(match name {
                Name::Named(name) => 1 + name.len(),
                Name::Anonymous(_) => 1,
            })?;
            match targets.get(name).or_else(|| titles.get(name)) {
                Some(next) => destination = next,
                None => break,
            }
        }
        Ok(None)
    }

    /// Writes a link, or only its content inside another link.
    fn link(
        &mut self,
        url: &str,
        content: impl FnOnce(&mut Self) -> Result<(), Error>,
    ) -> Result<(), Error> {
        if self.is_in_link {
            return content(self);
        }
        self.html.push_str("<a href=\"");
        self.text(url);
        self.html.push_str("\">");
        self.is_in_link = true;
        content(self)?;
        self.is_in_link = false;
        self.html.push_str("</a>");
        Ok(())
    }

    fn substitution(&mut self, name: &'a str) -> Result<(), Error> {
        self.spend(name.len())?;
        let known = &self.definitions.substitutions;
        let found = known.get(name).or_else(|| known.get(&name.to_lowercase()));
        match found {
            Some(nodes)
                if self.expanding.len() < MAX_INDIRECTIONS && !self.expanding.contains(&name) =>
            {
                self.expanding.push(name);
                self.nodes(nodes)?;
                self.expanding.pop();
            }
            _ => self.text(&format!("|{name}|")),
        }
        Ok(())
    }

    fn title(&mut self, index: usize) -> Result<(), Error> {
        if let Some(number) = self.numbers.get(index) {
            self.html.push_str(number);
        }
        self.nodes(&self.definitions.sections[index].title)
    }

    fn contents(&mut self, depth: usize, within: Option<usize>) -> Result<(), Error> {
        let sections = &self.definitions.sections;
        let (first, base) = within.map_or((0, self.title_level), |index| {
            (index + 1, sections[index].level)
        });
        let mut open = 0;
        for (index, section) in sections.iter().enumerate().skip(first) {
            self.spend(1)?;
            let level = section.level.saturating_sub(base);
            if level == 0 && within.is_some() {
                break;
            }
            if level == 0 || level > depth {
                continue;
            }
            if level > open {
                self.html.push_str("<ul>");
                open += 1;
            } else {
                self.html.push_str(&"</li></ul>".repeat(open - level));
                self.html.push_str("</li>\n");
                open = level;
            }
            self.html.push_str("<li>");
            self.link(&format!("#{}", section.id), |writer| writer.title(index))?;
        }
        self.html.push_str(&"</li></ul>\n".repeat(open));
        Ok(())
    }

    fn note_reference(&mut self, key: &str, label: &str) -> Result<(), Error> {
        let Some(index) = self.definitions.notes_by_key.get(key) else {
            self.text(&format!("[{label}]"));
            return Ok(());
        };
        let note = &self.definitions.notes[*index];
        let is_footnote =
            label.starts_with(['#', '*']) || label.bytes().all(|byte| byte.is_ascii_digit());
        let (open, text, close) = match is_footnote {
            true => ("<sup class=\"footnote-ref\">", note.label.clone(), "</sup>"),
            false => ("", format!("[{label}]"), ""),
        };
        self.html.push_str(open);
        self.link(&format!("#{}", note.id), |writer| {
            writer.text(&text);
            Ok(())
        })?;
        self.html.push_str(close);
        Ok(())
    }
}
