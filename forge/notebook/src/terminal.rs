//! Shows text as a terminal would: with colours, and with progress bars in their last state.

use std::collections::VecDeque;
use std::str::Chars;

use maud::{Markup, PreEscaped, Render, html};

use crate::limits::{HEAD, MAX_LINE_CHARS, TAIL};

/// The colours by their number. Black and white are left to the theme, so that text stays legible.
const COLOURS: [&str; 8] = ["", "red", "green", "yellow", "blue", "magenta", "cyan", ""];

/// The longest control sequence that is read, in characters.
const MAX_SEQUENCE_CHARS: usize = 256;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Style {
    ink: u8,
    paper: u8,
    is_bold: bool,
    is_italic: bool,
    is_underlined: bool,
}

/// Returns the basic colour that is nearest in hue.
fn nearest(channels: [u8; 3]) -> u8 {
    let [red, green, blue] = channels.map(u16::from);
    let (most, least) = (red.max(green).max(blue), red.min(green).min(blue));
    let is_lit = |value: u16| u8::from(value * 2 > most + least);
    match (most - least) * 4 > most {
        true => is_lit(red) | is_lit(green) << 1 | is_lit(blue) << 2,
        false => 0,
    }
}

/// Reads the colour after the code 38 or 48: one of 256, or red, green and blue.
fn extended_colour(codes: &mut impl Iterator<Item = u8>) -> Option<u8> {
    Some(match (codes.next()?, codes.next()?) {
        (2, red) => nearest([red, codes.next()?, codes.next()?]),
        (_, index @ 0..16) => index % 8,
        (_, index @ 16..232) => nearest([36, 6, 1].map(|step| (index - 16) / step % 6)),
        _ => 0,
    })
}

impl Style {
    fn apply(&mut self, parameters: &str) {
        let mut codes = parameters
            .split([';', ':'])
            .map(|it| it.parse().unwrap_or(0));
        while let Some(code) = codes.next() {
            match code {
                0 => *self = Self::default(),
                1 | 22 => self.is_bold = code == 1,
                3 | 23 => self.is_italic = code == 3,
                4 | 24 => self.is_underlined = code == 4,
                30..=37 | 90..=97 => self.ink = code % 10,
                40..=47 | 100..=107 => self.paper = code % 10,
                38 => self.ink = extended_colour(&mut codes).unwrap_or(0),
                48 => self.paper = extended_colour(&mut codes).unwrap_or(0),
                39 => self.ink = 0,
                49 => self.paper = 0,
                _ => {}
            }
        }
    }

    fn classes(self) -> String {
        let when = |is_set: bool, name| if is_set { name } else { "" };
        let names = [
            ("", COLOURS[usize::from(self.ink)]),
            ("on-", COLOURS[usize::from(self.paper)]),
            ("", when(self.is_bold, "bold")),
            ("", when(self.is_italic, "italic")),
            ("", when(self.is_underlined, "underlined")),
        ];
        let names = names.iter().filter(|(_, name)| !name.is_empty());
        let classes = names.map(|(prefix, name)| format!("notebook-{prefix}{name}"));
        classes.collect::<Vec<_>>().join(" ")
    }
}

/// The lines that are kept, as HTML.
#[derive(Default)]
struct Screen {
    head: String,
    head_lines: usize,
    tail: VecDeque<String>,
    tail_bytes: usize,
    omitted: usize,
    style: Style,
    line: Vec<(char, Style)>,
    column: usize,
}

impl Screen {
    fn write(&mut self, found: char) {
        match self.line.get_mut(self.column) {
            Some(cell) => *cell = (found, self.style),
            None if self.column < MAX_LINE_CHARS => self.line.push((found, self.style)),
            None => return,
        }
        self.column += 1;
    }

    /// Reads what follows an escape character.
    fn escape(&mut self, characters: &mut Chars<'_>) {
        let (kind, mut sequence) = (characters.next(), characters.take(MAX_SEQUENCE_CHARS));
        match kind {
            Some('[') => {
                let mut parameters = String::new();
                let end = sequence.find(|found| {
                    let is_end = !matches!(found, ' '..='?');
                    parameters.extend((!is_end).then_some(*found));
                    is_end
                });
                match (end, parameters.as_str()) {
                    (Some('m'), _) => self.style.apply(&parameters),
                    (Some('K'), "" | "0") => self.line.truncate(self.column),
                    (Some('K'), "2") | (Some('G'), "" | "0" | "1") => {
                        self.line.clear();
                        self.column = 0;
                    }
                    _ => {}
                }
            }
            // A link or a title, which a bell or an escaped backslash ends.
            Some(']') => drop(sequence.find(|found| matches!(found, '\u{7}' | '\\'))),
            Some('(' | ')') => drop(sequence.next()),
            _ => {}
        }
    }

    fn end_line(&mut self) {
        let mut html = String::new();
        for run in self.line.chunk_by(|one, next| one.1 == next.1) {
            let text: String = run.iter().map(|(found, _)| *found).collect();
            match run[0].1.classes().as_str() {
                "" => text.render_to(&mut html),
                classes => html! { span class=(classes) { (text) } }.render_to(&mut html),
            }
        }
        if self.line.len() == MAX_LINE_CHARS {
            html.push_str(
                " <span class=\"notebook-cut\">… the rest of this line is not shown</span>",
            );
        }
        html.push('\n');
        self.line.clear();
        self.column = 0;
        if self.head_lines < HEAD.0 && self.head.len() < HEAD.1 {
            self.head.push_str(&html);
            self.head_lines += 1;
            return;
        }
        self.tail_bytes += html.len();
        self.tail.push_back(html);
        while self.tail.len() > TAIL.0 || self.tail_bytes > TAIL.1 {
            self.tail_bytes -= self.tail.pop_front().map_or(0, |line| line.len());
            self.omitted += 1;
        }
    }
}

/// Renders the content of a `<pre>`. Of a long text, the start and the end are kept.
pub(crate) fn render(text: &str) -> Markup {
    let (mut screen, mut characters) = (Screen::default(), text.chars());
    while let Some(found) = characters.next() {
        match found {
            '\n' => screen.end_line(),
            '\r' => screen.column = 0,
            '\u{8}' => screen.column = screen.column.saturating_sub(1),
            '\u{1b}' => screen.escape(&mut characters),
            _ if found.is_control() && found != '\t' => {}
            _ => screen.write(found),
        }
    }
    if !screen.line.is_empty() {
        screen.end_line();
    }
    html! {
        (PreEscaped(screen.head))
        @if screen.omitted > 0 { span.notebook-cut { "… lines left out: " (screen.omitted) } "\n" }
        @for line in screen.tail { (PreEscaped(line)) }
    }
}
