//! Rewrites untrusted Markdown so that it keeps its lists, emphasis and code, but links, mentions and suggests nothing.

use comrak::arena_tree::NodeEdge;
use comrak::nodes::{ListType, NodeValue};

use crate::markdown::escape;

/// The most levels of lists that are indented.
const LEVELS: usize = 3;

#[derive(Default)]
struct Writer {
    output: String,
    /// The text since the last mark. It is escaped as a whole, since the parser may split a word.
    text: String,
    depth: usize,
}

impl Writer {
    fn mark(&mut self, mark: &str) {
        let text = std::mem::take(&mut self.text);
        let escaped = escape(&text, text.len());
        self.output.extend(text.starts_with(' ').then_some(' '));
        self.output += &escaped;
        self.output
            .extend((text.ends_with(' ') && !escaped.is_empty()).then_some(' '));
        self.output += mark;
    }

    fn code(&mut self, code: &str) {
        self.text.extend(["`", &code.replace('`', "'"), "`"]);
    }

    fn visit(&mut self, value: &NodeValue, is_start: bool) {
        match (value, is_start) {
            (NodeValue::Text(text), true) => self.text += &text.replace('`', "'"),
            (NodeValue::Code(code), true) => self.code(&code.literal),
            (NodeValue::HtmlInline(html), true) => self.code(html),
            (NodeValue::Link(link) | NodeValue::Image(link), false) => self.code(&link.url),
            (NodeValue::Strong(_), _) => self.mark("**"),
            (NodeValue::Emph(_), _) => self.mark("*"),
            (NodeValue::SoftBreak | NodeValue::LineBreak, true) => self.text.push(' '),
            (NodeValue::Paragraph | NodeValue::Heading(_), false) => self.mark("\n\n"),
            (NodeValue::List(_), true) => self.depth += 1,
            (NodeValue::List(_), false) => self.depth -= 1,
            (NodeValue::Item(item), true) => {
                let marker = match item.list_type {
                    ListType::Bullet => "* ".to_owned(),
                    ListType::Ordered => format!("{}. ", item.start),
                };
                self.mark(&("   ".repeat(self.depth.min(LEVELS) - 1) + &marker));
            }
            (NodeValue::CodeBlock(block), true) => self.block(&block.literal),
            (NodeValue::HtmlBlock(block), true) => self.block(&block.literal),
            _ => {}
        }
    }

    /// Writes code outside any list and without a language, so that it is no suggestion.
    fn block(&mut self, code: &str) {
        let longest = code.split(|it| it != '`').map(str::len).max();
        let fence = "`".repeat(longest.unwrap_or(0).max(2) + 1);
        self.mark(&format!("\n{fence}\n{}\n{fence}\n\n", code.trim_end()));
    }
}

pub(crate) fn inert(markdown: &str) -> String {
    let (arena, mut writer) = (comrak::Arena::new(), Writer::default());
    for edge in comrak::parse_document(&arena, markdown, &comrak::Options::default()).traverse() {
        let (NodeEdge::Start(node) | NodeEdge::End(node)) = edge;
        writer.visit(&node.data().value, matches!(edge, NodeEdge::Start(_)));
    }
    writer.output.trim().to_owned()
}
