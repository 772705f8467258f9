//! Section titles and transitions.

use unicode_width::UnicodeWidthStr;

use super::lines::line_at;
use super::{Parsed, Parser};
use crate::definitions::{Destination, Name, Section};
use crate::tree::{Node, plain_text};

/// The length from which a line of punctuation is an adornment, whatever the title's length.
const MIN_ADORNMENT: usize = 4;

/// Returns the punctuation character that a line repeats.
fn adornment(line: &str) -> Option<u8> {
    let first = line.bytes().next().filter(u8::is_ascii_punctuation)?;
    line.bytes().all(|byte| byte == first).then_some(first)
}

pub(super) fn transition(lines: &[&str]) -> Option<Parsed> {
    adornment(lines[0])?;
    (lines[0].len() >= MIN_ADORNMENT && line_at(lines, 1).is_empty())
        .then(|| (vec![Node::element("hr", vec![])], 1))
}

impl Parser {
    pub(super) fn section_title(&mut self, lines: &[&str]) -> Option<Parsed> {
        let has_overline = adornment(lines[0]).is_some()
            && !line_at(lines, 1).is_empty()
            && adornment(line_at(lines, 2)) == adornment(lines[0]);
        let at = usize::from(has_overline);
        let (text, underline) = (lines[at].trim(), line_at(lines, at + 1));
        let style = (adornment(underline)?, has_overline);
        if underline.len() < text.width().min(MIN_ADORNMENT) {
            return None;
        }
        let known = self.title_styles.iter().position(|known| *known == style);
        let level = 1 + known.unwrap_or_else(|| {
            self.title_styles.push(style);
            self.title_styles.len() - 1
        });
        let title = self.inline(text);
        let (name, definitions) = (plain_text(&title), &mut self.definitions);
        let id = definitions.new_id(&name);
        let url = Destination::Url(format!("#{id}"));
        definitions.titles.entry(Name::new(&name)).or_insert(url);
        definitions.sections.push(Section { level, id, title });
        Some((vec![Node::Heading(definitions.sections.len() - 1)], at + 2))
    }
}
