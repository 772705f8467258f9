//! Finds the formulas in Markdown and hides them from its parser, which would read their backslashes,
//! underscores and lines as markup.

use std::ops::RangeInclusive;

use maud::{Render, html};

use super::tokens::{Token, tokenize, unescape};
use crate::limits::MAX_FORMULA_BYTES;

/// A placeholder is this, a number and a dollar sign. It passes the parser unchanged, also in a URL.
const PLACEHOLDER: &str = "$formula7f3a";

/// The rules by which formulas are delimited.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    /// Dollar signs, unless they look like prices or variables.
    GitHub,
    /// All delimiters of MathJax.
    Notebook,
}

struct Formula<'a> {
    /// The formula with its delimiters.
    source: &'a str,
    latex: String,
    is_display: bool,
}

/// A text with placeholders, and the formulas that they stand for.
pub(super) struct Formulas<'a> {
    pub(super) text: String,
    found: Vec<Formula<'a>>,
}

impl<'a> Formulas<'a> {
    /// Returns `None` if the text has no formulas. `code_lines` are in order, and count from 1.
    pub(super) fn hide(
        text: &'a str,
        code_lines: impl Iterator<Item = RangeInclusive<usize>>,
        dialect: Dialect,
    ) -> Option<Self> {
        if text.contains(PLACEHOLDER) {
            return None;
        }
        let bytes = text.as_bytes();
        let mut code_lines = code_lines.peekable();
        let mut scanner = Scanner {
            text,
            dialect,
            budget: 4 * text.len() + 16 * MAX_FORMULA_BYTES,
            line_marker: None,
        };
        let (mut output, mut found) = (String::new(), Vec::new());
        let (mut position, mut copied, mut skip_to, mut line) = (0_usize, 0, 0, 1_usize);
        while let Some(&byte) = bytes.get(position) {
            if byte == b'\n' || (byte == b'\r' && bytes.get(position + 1) != Some(&b'\n')) {
                line += 1;
                scanner.line_marker = None;
            } else if !byte.is_ascii_whitespace() {
                scanner.line_marker.get_or_insert(byte);
            }
            if position >= skip_to && matches!(byte, b'$' | b'\\') {
                while code_lines.next_if(|lines| *lines.end() < line).is_some() {}
                let is_code = code_lines.peek().is_some_and(|lines| lines.contains(&line));
                let formula = if is_code {
                    None
                } else {
                    scanner.formula(position)
                };
                skip_to = position + formula.as_ref().map_or(0, |it| it.source.len());
                if let Some(formula) = formula {
                    let number = found.len().to_string();
                    output.extend([&text[copied..position], PLACEHOLDER, number.as_str(), "$"]);
                    found.push(formula);
                    copied = skip_to;
                } else if byte == b'\\' {
                    skip_to += 2;
                } else {
                    skip_to += bytes[position..]
                        .iter()
                        .take_while(|it| **it == b'$')
                        .count();
                }
            }
            position += 1;
        }
        output.push_str(&text[copied..]);
        (!found.is_empty()).then_some(Self {
            text: output,
            found,
        })
    }

    /// Replaces the placeholders in unsanitised HTML: with marked formulas, or in code and in
    /// attributes with their source. Returns `None` if the result exceeds `room`.
    pub(super) fn restore(&self, html: &str, room: usize) -> Option<String> {
        let (mut output, mut code_depth) = (String::new(), 0_usize);
        let is_code = |name: &str| {
            let mut names = ["code", "kbd", "pre", "samp", "tt"].into_iter();
            names.any(|code| name.eq_ignore_ascii_case(code))
        };
        for token in tokenize(html) {
            let (piece, is_prose) = match token {
                Token::Text(text) => (text, code_depth == 0),
                Token::Open(tag) => {
                    code_depth += usize::from(is_code(tag.name));
                    (tag.source, false)
                }
                Token::Close(tag) => {
                    code_depth = code_depth.saturating_sub(usize::from(is_code(tag.name)));
                    (tag.source, false)
                }
            };
            let mut pieces = piece.split(PLACEHOLDER);
            output.extend(pieces.next());
            for piece in pieces {
                let found = piece.split_once('$').and_then(|(number, after)| {
                    Some((self.found.get(number.parse::<usize>().ok()?)?, after))
                });
                match found {
                    Some((formula, after)) => {
                        formula.write(is_prose, &mut output);
                        output.push_str(after);
                    }
                    None => output.extend([PLACEHOLDER, piece]),
                }
                if output.len() > room {
                    return None;
                }
            }
        }
        Some(output)
    }
}

impl Formula<'_> {
    fn write(&self, is_prose: bool, output: &mut String) {
        let style = if self.is_display { "display" } else { "inline" };
        match is_prose {
            true => html! { code data-math-style=(style) { (self.latex) } }.render_to(output),
            false => self.source.render_to(output),
        }
    }
}

struct Scanner<'a> {
    text: &'a str,
    dialect: Dialect,
    /// The bytes that searches for closing delimiters may still read.
    budget: usize,
    /// The first character of the current line that is not a space.
    line_marker: Option<u8>,
}

impl<'a> Scanner<'a> {
    /// Returns the formula that begins at a position.
    fn formula(&mut self, start: usize) -> Option<Formula<'a>> {
        let text = self.text;
        let (before, rest) = text.split_at(start);
        let end_tag;
        let (opener, closer, is_display) = match rest.as_bytes() {
            [b'$', b'$', b'$', ..] => return None,
            [b'$', b'$', ..] => (2, "$$", true),
            [b'$', ..] => (1, "$", false),
            _ if self.dialect == Dialect::GitHub => return None,
            [_, b'(', ..] => (2, "\\)", false),
            [_, b'[', ..] => (2, "\\]", true),
            [_, b'\\', b'(', ..] => (3, "\\\\)", false),
            [_, b'\\', b'[', ..] => (3, "\\\\]", true),
            _ => {
                let name = rest.strip_prefix("\\begin{")?;
                let length = name.bytes().take(32).position(|byte| byte == b'}')?;
                end_tag = format!("\\end{{{}}}", &name[..length]);
                (0, end_tag.as_str(), true)
            }
        };
        let end = opener + self.find(&rest[opener..], closer)?;
        let (source, after) = rest.split_at(end + closer.len());
        let content = if opener == 0 {
            source
        } else {
            &rest[opener..end]
        };
        // A task must stay one, so that its box is found in the source.
        let has_task = content.contains('\n')
            && ["[ ] ", "[x] ", "[X] "]
                .iter()
                .any(|it| content.contains(it));
        let is_formula = match (self.dialect, closer) {
            _ if content.trim().is_empty() => false,
            // The parser itself reads formulas between a dollar sign and a backtick.
            _ if before.ends_with('`') && after.starts_with('`') => false,
            (Dialect::GitHub, "$") => self.is_inline_formula(before, content, after),
            (Dialect::GitHub, _) => !has_task && self.is_display_formula(before, content),
            (Dialect::Notebook, "$") => !after.starts_with(|it: char| it.is_ascii_digit()),
            // Converters to Markdown escape the brackets of citations, as in `\[1\]`.
            (Dialect::Notebook, "\\]") => content.contains(['\\', '=', '^', '_', '+']),
            (Dialect::Notebook, _) => true,
        };
        let mut latex = unescape(content);
        if self.line_marker == Some(b'>') {
            let mut lines = latex.lines();
            let first = lines.next();
            let unquoted = lines.map(|line| line.trim_start_matches(['>', ' ']));
            latex = first
                .into_iter()
                .chain(unquoted)
                .collect::<Vec<_>>()
                .join("\n");
        }
        is_formula.then_some(Formula {
            source,
            latex,
            is_display,
        })
    }

    /// Finds a closing delimiter before the next backtick or the end of the paragraph.
    fn find(&mut self, text: &str, closer: &str) -> Option<usize> {
        let bytes = text.as_bytes();
        let (mut position, mut is_blank_line, mut is_escaped) = (0_usize, false, false);
        // `$\text{if $x$}$` has a formula within a formula.
        let mut depth = 0_usize;
        while let Some(&byte) = bytes.get(position) {
            self.budget = self.budget.checked_sub(1)?;
            let is_nested = closer == "$" && depth > 0;
            if !is_escaped && !is_nested && bytes[position..].starts_with(closer.as_bytes()) {
                return Some(position);
            }
            match byte {
                b'`' => return None,
                b'\n' if is_blank_line && !closer.starts_with("\\end") => return None,
                b'{' if !is_escaped && (depth > 0 || bytes[..position].ends_with(b"\\text")) => {
                    depth += 1;
                }
                b'}' if !is_escaped => depth = depth.saturating_sub(1),
                _ => {}
            }
            is_blank_line = byte == b'\n' || (is_blank_line && byte.is_ascii_whitespace());
            is_escaped = byte == b'\\' && !is_escaped;
            position += 1;
        }
        None
    }

    fn spans_cells(&self, content: &str) -> bool {
        self.line_marker == Some(b'|') && content.replace("\\|", "").contains('|')
    }

    /// Tells a formula from the text between two `$$` in different cells, rows or list items.
    fn is_display_formula(&self, before: &str, content: &str) -> bool {
        let before = before.trim_end_matches([' ', '\t', '>']);
        let spans_items = content.split_once('\n').is_some_and(|(first, _)| {
            let is_in_sentence = first.starts_with(' ') && !first.trim().is_empty();
            before.ends_with('|')
                || (is_in_sentence && !before.is_empty() && !before.ends_with('\n'))
        });
        !(spans_items || self.spans_cells(content) || content.contains("</"))
    }

    /// Tells a formula from prices, variables of a shell, and dollar signs in links and table cells.
    fn is_inline_formula(&self, before: &str, content: &str, after: &str) -> bool {
        let is_word = |it: char| it.is_ascii_alphanumeric();
        let has_markup = ["\n", "](", "</", "://"]
            .iter()
            .any(|it| content.contains(it));
        !(before.ends_with(is_word)
            || after.starts_with(|it: char| is_word(it) || "{($".contains(it))
            || content.starts_with(|it: char| it.is_whitespace() || "),;\"'/".contains(it))
            || content.ends_with(|it: char| it.is_whitespace() || it == '"')
            || (content.len() > 1
                && content.ends_with(['=', '/', ':'])
                && after.starts_with(['_', '?', '!', '#', '@', '*']))
            || self.spans_cells(content)
            || has_markup)
    }
}
