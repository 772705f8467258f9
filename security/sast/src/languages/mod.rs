//! The sources, sinks and sanitisers of each language.

mod csharp;
mod go;
mod java;
mod javascript;
mod php;
mod python;
mod rust;

use std::sync::LazyLock;

use regex::Regex;
use scan_core::Severity;
use scan_syntax::Language;

use crate::rules::{Class, regex};

/// Compiles patterns for whole names, separated by spaces. A dot is a dot, `*` is any text, `~` is
/// any qualifier or none, and the rest is a regular expression.
pub(crate) fn names(patterns: &str) -> Regex {
    let patterns = Vec::from_iter(patterns.split_whitespace()).join("|");
    let patterns = patterns.replace("||", "|").replace('.', r"\.");
    let patterns = patterns.replace('*', ".*").replace('~', r"(.*\.)?");
    regex(&format!("(?s)^({patterns})$"))
}

/// The tables of a language.
pub(crate) struct Tables {
    /// Fields and methods that return request data.
    pub sources: Regex,
    /// Functions whose result is made of their arguments.
    pub propagators: Regex,
    /// Functions and fields whose result is safe for a set of classes.
    pub sanitizers: Vec<(u16, Regex)>,
    /// The first one that reports a call wins.
    pub sinks: Vec<Sink>,
}

pub(crate) fn tables(language: Language) -> &'static Tables {
    static PYTHON: LazyLock<Tables> = LazyLock::new(python::tables);
    static JAVASCRIPT: LazyLock<Tables> = LazyLock::new(javascript::tables);
    static GO: LazyLock<Tables> = LazyLock::new(go::tables);
    static RUST: LazyLock<Tables> = LazyLock::new(rust::tables);
    static JAVA: LazyLock<Tables> = LazyLock::new(java::tables);
    static CSHARP: LazyLock<Tables> = LazyLock::new(csharp::tables);
    static PHP: LazyLock<Tables> = LazyLock::new(php::tables);
    match language {
        Language::Python => &PYTHON,
        Language::JavaScript | Language::TypeScript => &JAVASCRIPT,
        Language::Go => &GO,
        Language::Rust => &RUST,
        Language::Java => &JAVA,
        Language::CSharp => &CSHARP,
        Language::Php => &PHP,
    }
}

/// The dangerous part of a call.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Input {
    Argument(usize),
    AllArguments,
    Receiver,
    /// The program of a command line, or its script if it has the form `sh -c SCRIPT`.
    CommandLine,
}

/// A dangerous call. Setting a field or a key counts as a call of `NAME=`, a constructor as one of
/// `TYPE.new`, and returning a value as one of `return`.
pub(crate) struct Sink {
    pub class: Class,
    pub callee: Regex,
    pub input: Input,
    /// Names that the arguments must include. A keyword argument's name is `KEY=VALUE`.
    pub when: Vec<Regex>,
    /// A name that no argument may have.
    pub unless: Option<Regex>,
    /// Hints of which the input must have one.
    pub hints: u8,
    /// The highest severity.
    pub ceiling: Severity,
    pub fix: Option<(&'static str, &'static str)>,
}

fn sink(class: Class, callee: &str) -> Sink {
    Sink {
        class,
        callee: names(callee),
        input: Input::Argument(0),
        when: Vec::new(),
        unless: None,
        hints: 0,
        ceiling: Severity::Critical,
        fix: None,
    }
}

impl Tables {
    fn with(mut self, sinks: Vec<Sink>) -> Self {
        self.sinks.extend(sinks);
        self
    }
}

impl Sink {
    fn input(self, input: Input) -> Self {
        Self { input, ..self }
    }

    fn when(mut self, argument: &str) -> Self {
        self.when.push(names(argument));
        self
    }

    fn unless(self, argument: &str) -> Self {
        let unless = Some(names(argument));
        Self { unless, ..self }
    }

    fn needs(self, hints: u8) -> Self {
        Self { hints, ..self }
    }

    fn at_most(self, ceiling: Severity) -> Self {
        Self { ceiling, ..self }
    }

    fn fix(self, old: &'static str, new: &'static str) -> Self {
        let fix = Some((old, new));
        Self { fix, ..self }
    }
}
