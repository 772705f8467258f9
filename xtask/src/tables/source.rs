//! Finds the string literals of a source file, outside comments and test code.

use std::collections::BTreeSet;

/// A string literal, or the text of an `.sql` file.
pub(super) struct Literal {
    pub(super) text: String,
    pub(super) line: usize,
    /// The constant whose value contains it.
    pub(super) constant: Option<String>,
}

/// What the check needs of one file.
#[derive(Default)]
pub(super) struct Source {
    pub(super) path: String,
    pub(super) literals: Vec<Literal>,
    /// The upper-case names that its code uses.
    pub(super) constants: BTreeSet<String>,
    /// The functions that it calls, with their lines.
    pub(super) calls: Vec<(String, usize)>,
    /// The functions that it defines, with their lines.
    pub(super) functions: Vec<(String, usize)>,
    /// The modules that it declares with `#[cfg(test)]`.
    pub(super) test_modules: Vec<String>,
}

impl Source {
    pub(super) fn parse(path: &str, text: &str) -> Self {
        let mut source = Self {
            path: path.to_owned(),
            ..Self::default()
        };
        if path.ends_with(".sql") {
            let (text, line, constant) = (text.to_owned(), 1, None);
            source.literals.push(Literal {
                text,
                line,
                constant,
            });
        } else {
            source.read_rust(Lexer {
                text,
                at: 0,
                line: 1,
            });
        }
        source
    }

    fn read_rust(&mut self, mut lexer: Lexer<'_>) {
        let (mut previous, mut depth) = ("", 0);
        // The constant and the `concat!` that are open, each with its depth.
        let mut constant: Option<(&str, i32)> = None;
        let mut concat: Option<(usize, i32)> = None;
        while let Some((token, line)) = lexer.next() {
            match token.as_bytes() {
                [b'#'] if lexer.text[lexer.at..].starts_with("[cfg(test)]") => {
                    self.test_modules.extend(lexer.skip_item());
                }
                [b'(' | b'[' | b'{'] => depth += 1,
                [b')' | b']' | b'}'] => {
                    depth -= 1;
                    concat = concat.filter(|open| open.1 < depth);
                }
                [b';'] => constant = constant.filter(|open| open.1 < depth),
                [b'!'] if previous == "concat" => {
                    concat = concat.or(Some((self.literals.len(), depth)))
                }
                // Outside `sql!`, this is the HTTP method.
                b"\"DELETE\"" if !lexer.text[..lexer.at].ends_with("sql!(\"DELETE\"") => {}
                [b'"', ..] | [b'r', b'"' | b'#', ..] => {
                    let text = unquote(token);
                    if let Some(first) = concat.and_then(|open| self.literals.get_mut(open.0)) {
                        first.text.push_str(&text);
                    } else {
                        let constant = constant.map(|open| open.0.to_owned());
                        self.literals.push(Literal {
                            text,
                            line,
                            constant,
                        });
                    }
                }
                [b'A'..=b'Z', b'A'..=b'Z' | b'_', ..] => {
                    if matches!(previous, "const" | "static") {
                        constant = Some((token, depth));
                    }
                    self.constants.insert(token.to_owned());
                }
                [b'a'..=b'z', ..] if previous == "fn" => {
                    self.functions.push((token.to_owned(), line))
                }
                [b'a'..=b'z', ..] if lexer.text.as_bytes().get(lexer.at) == Some(&b'(') => {
                    self.calls.push((token.to_owned(), line));
                }
                _ => {}
            }
            previous = token;
        }
    }

    /// Returns the last function that starts at or before a line.
    pub(super) fn function_at(&self, line: usize) -> Option<&str> {
        let function = self.functions.iter().rfind(|function| function.1 <= line);
        function.map(|function| function.0.as_str())
    }
}

/// Returns a literal's text, with spaces for escaped white space.
fn unquote(token: &str) -> String {
    let text = token
        .trim_start_matches('r')
        .trim_matches('#')
        .trim_matches('"');
    if !text.contains('\\') {
        return text.to_owned();
    }
    text.replace("\\n", " ")
        .replace("\\t", " ")
        .replace('\\', " ")
}

/// Splits Rust into words, literals and punctuation, each with its line.
struct Lexer<'a> {
    text: &'a str,
    at: usize,
    line: usize,
}

impl<'a> Iterator for Lexer<'a> {
    type Item = (&'a str, usize);

    fn next(&mut self) -> Option<Self::Item> {
        let bytes = self.text.as_bytes();
        while self.at < bytes.len() {
            let (start, line) = (self.at, self.line);
            self.at += 1;
            match bytes[start] {
                b'\n' => self.line += 1,
                b' ' | b'.' | b':' | b'&' | 0x80.. => {}
                b'/' if bytes.get(self.at) == Some(&b'/') => self.skip_through(b"\n", false),
                b'/' if bytes.get(self.at) == Some(&b'*') => self.skip_through(b"*/", false),
                // A character. A lifetime is read as a word.
                b'\'' if matches!(bytes[self.at..], [b'\\' | 0x80.., ..] | [_, b'\'', ..]) => {
                    self.skip_through(b"'", true)
                }
                first => {
                    if first == b'"' {
                        self.skip_through(b"\"", true);
                    } else if is_word_byte(first) {
                        self.skip_word(start);
                    }
                    return Some((&self.text[start..self.at], line));
                }
            }
        }
        None
    }
}

pub(super) fn is_word_byte(byte: u8) -> bool {
    matches!(byte, b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'_')
}

impl Lexer<'_> {
    fn skip_through(&mut self, end: &[u8], has_escapes: bool) {
        let (bytes, mut is_escaped) = (self.text.as_bytes(), false);
        while self.at < bytes.len() {
            let byte = bytes[self.at];
            if byte == b'\n' {
                self.line += 1;
            }
            if byte == end[0] && !is_escaped && bytes[self.at..].starts_with(end) {
                self.at += end.len();
                return;
            }
            is_escaped = has_escapes && !is_escaped && byte == b'\\';
            self.at += 1;
        }
    }

    /// Skips the rest of a word, or of a raw string.
    fn skip_word(&mut self, start: usize) {
        let bytes = self.text.as_bytes();
        while self.at < bytes.len() && is_word_byte(bytes[self.at]) {
            self.at += 1;
        }
        if matches!(bytes[start..self.at], [b'r'] | [b'b', b'r']) {
            let hashes = bytes[self.at..]
                .iter()
                .take_while(|it| **it == b'#')
                .count();
            if bytes.get(self.at + hashes) == Some(&b'"') {
                self.at += hashes + 1;
                self.skip_through(format!("\"{}", "#".repeat(hashes)).as_bytes(), false);
            }
        }
    }

    /// Skips an attribute with its item or field. Returns the name if the item is `mod name;`.
    fn skip_item(&mut self) -> Option<String> {
        let (mut depth, mut previous) = (0, ["", ""]);
        for (token, _) in self {
            match token.as_bytes() {
                [b'}'] if depth <= 1 => break,
                [b';' | b','] if depth == 0 => {
                    return (previous[0] == "mod").then(|| previous[1].to_owned());
                }
                [b'(' | b'[' | b'{'] => depth += 1,
                [b')' | b']' | b'}'] => depth -= 1,
                _ => {}
            }
            previous = [previous[1], token];
        }
        None
    }
}
