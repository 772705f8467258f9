//! The tokens and brackets that Groovy and Kotlin share.

use scan_core::TextFile;

use crate::lockfiles::{EXPANDED_BYTES, Parsed};

/// The deepest nesting of brackets.
const MAX_DEPTH: usize = 64;
/// The largest script.
const MAX_BYTES: usize = 1 << 20;

pub(super) enum Token {
    /// A name or a number, with the dots in and before it.
    Word(String),
    /// A string, in which every interpolation is written `${name}`.
    Text(String),
    Symbol(char),
    /// An opening bracket and its content.
    Group(char, Vec<Statement>),
}

/// A statement, or one element of a list or of a call's arguments.
pub(super) struct Statement {
    pub(super) line: u32,
    pub(super) tokens: Vec<Token>,
}

fn is_word(it: char) -> bool {
    it.is_alphanumeric() || it == '_' || it == '.'
}

struct Lexer<'a> {
    file: &'a TextFile,
    rest: &'a str,
}

impl<'a> Lexer<'a> {
    fn take(&mut self, length: Option<usize>) -> &'a str {
        let taken;
        (taken, self.rest) = self.rest.split_at(length.unwrap_or(self.rest.len()));
        taken
    }

    fn character(&mut self) -> &'a str {
        self.take(self.rest.chars().next().map(char::len_utf8))
    }

    fn line(&self) -> u32 {
        self.file.line_at(self.file.text().len() - self.rest.len())
    }

    fn string(&mut self) -> Token {
        let is_long = self.rest.starts_with("\"\"\"") || self.rest.starts_with("'''");
        let is_raw = is_long && !self.file.path.ends_with(".gradle");
        let (quote, mut text) = (self.take(Some(if is_long { 3 } else { 1 })), String::new());
        while !self.rest.is_empty() && (is_long || !self.rest.starts_with('\n')) {
            if let Some(rest) = self
                .rest
                .strip_prefix(quote)
                .filter(|it| !is_long || !it.starts_with(&quote[..1]))
            {
                self.rest = rest;
                break;
            }
            match self.character() {
                "\\" if !is_raw => text.push_str(self.character()),
                "$" if quote.starts_with('"') && self.rest.starts_with('{') => {
                    let mut depth = 0;
                    let end = self.rest.find(|it| {
                        depth += i32::from(it == '{') - i32::from(it == '}');
                        depth == 0
                    });
                    text.extend(["$", self.take(end.map(|at| at + 1))]);
                }
                "$" if quote.starts_with('"') => {
                    let is_groovy = self.file.path.ends_with(".gradle");
                    let end = self.rest.find(|it| !is_word(it) || it == '.' && !is_groovy);
                    text.extend(["${", self.take(end), "}"]);
                }
                other => text.push_str(other),
            }
        }
        Token::Text(text)
    }

    fn statements(&mut self, bracket: char, depth: usize) -> Parsed<Vec<Statement>> {
        if depth > MAX_DEPTH {
            return Err(format!("more than {MAX_DEPTH} levels of brackets").into());
        }
        let (mut all, mut is_ended) = (Vec::<Statement>::new(), true);
        while let Some(next) = self.rest.chars().next() {
            let last = all
                .last()
                .filter(|_| !is_ended)
                .and_then(|it| it.tokens.last());
            let (line, is_operand) = (
                self.line(),
                matches!(
                    last,
                    None | Some(Token::Symbol(',' | '=' | '+' | ':' | '~'))
                ),
            );
            let token = match next {
                '/' if self.rest.starts_with("//") || self.rest.starts_with("/*") => {
                    let is_block = self.take(Some(2)) == "/*";
                    self.take(if is_block {
                        self.rest.find("*/").map(|at| at + 2)
                    } else {
                        self.rest.find('\n')
                    });
                    continue;
                }
                '"' | '\'' => self.string(),
                '/' if is_operand => self.string(),
                _ if is_word(next) => {
                    Token::Word(self.take(self.rest.find(|it| !is_word(it))).to_owned())
                }
                _ => {
                    self.character();
                    match next {
                        '(' | '[' | '{' => Token::Group(next, self.statements(next, depth + 1)?),
                        ')' | ']' | '}' if depth > 0 => return Ok(all),
                        ')' | ']' | '}' => {
                            return Err(format!("line {line} closes no bracket").into());
                        }
                        _ if next.is_whitespace()
                            || next == ';'
                            || next == ',' && bracket != '{' =>
                        {
                            is_ended |= !next.is_whitespace()
                                || next == '\n' && bracket == '{' && !is_operand;
                            continue;
                        }
                        _ => Token::Symbol(next),
                    }
                }
            };
            let is_continued = !is_ended || next == '.' || next == '{' && bracket == '{';
            match all.last_mut().filter(|_| is_continued) {
                Some(statement) => statement.tokens.push(token),
                None => all.push(Statement {
                    line,
                    tokens: vec![token],
                }),
            }
            is_ended = false;
        }
        if depth == 0 {
            Ok(all)
        } else {
            Err("a bracket is not closed".into())
        }
    }
}

pub(super) fn parse(file: &TextFile) -> Parsed<Vec<Statement>> {
    if file.text().len() > MAX_BYTES {
        return Err(format!("a script has more than {MAX_BYTES} bytes").into());
    }
    Lexer {
        file,
        rest: file.text(),
    }
    .statements('{', 0)
}

/// Splits the arguments of a call, with or without parentheses, or the elements of a list.
pub(super) fn arguments(tokens: &[Token]) -> Vec<&[Token]> {
    match tokens {
        [] => Vec::new(),
        [Token::Group('(' | '[', all)] => all.iter().map(|it| &it.tokens[..]).collect(),
        _ => tokens
            .split(|it| matches!(it, Token::Symbol(',')))
            .collect(),
    }
}

/// Returns the dotted name that an access such as `project.ext["a"].b.get()` reads.
pub(super) fn variable_name(access: &str) -> String {
    const RECEIVERS: &str = "project rootProject ext extra properties property findProperty getProperty providers gradleProperty";
    const CONVERSIONS: &str = "get toString asProvider as String";
    let is_in = |list: &str, word: &str| word.is_empty() || list.split(' ').any(|it| it == word);
    let words = access.split(|it: char| it.is_whitespace() || ".()[]\"'!".contains(it));
    let words = words.filter(|it| !is_in(CONVERSIONS, it));
    Vec::from_iter(words.skip_while(|it| is_in(RECEIVERS, it))).join(".")
}

/// Returns the name that the tokens read, if they are only an access.
pub(super) fn reference(tokens: &[Token]) -> Option<String> {
    let parts = tokens.iter().map(|token| match token {
        Token::Word(word) => Some(word.as_str()),
        Token::Symbol('!') => Some(""),
        Token::Group('(' | '[', _) => match arguments(std::slice::from_ref(token))[..] {
            [] => Some(""),
            [[Token::Text(key)]] => Some(key.as_str()),
            _ => None,
        },
        _ => None,
    });
    let name = variable_name(&parts.collect::<Option<Vec<_>>>()?.join("."));
    matches!(tokens.first(), Some(Token::Word(_))).then_some(name)
}

/// Returns a sum of strings and variables as one string with interpolations.
pub(super) fn template(tokens: &[Token]) -> Option<String> {
    let terms = tokens.split(|it| matches!(it, Token::Symbol('+')));
    let term = |tokens: &[Token]| match tokens {
        [Token::Text(text)] => Some(text.clone()),
        [Token::Word(number)] if number.starts_with(|it: char| it.is_ascii_digit()) => {
            Some(number.clone())
        }
        [Token::Group('(', inner)] if inner.len() == 1 => template(&inner[0].tokens),
        _ => Some(format!("${{{}}}", reference(tokens)?)),
    };
    terms
        .map(term)
        .collect::<Option<String>>()
        .filter(|it| it.len() <= EXPANDED_BYTES)
}
