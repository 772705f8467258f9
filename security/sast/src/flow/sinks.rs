//! Decides whether the call of a sink is dangerous, and how severe that is.

use std::sync::LazyLock;

use regex::Regex;
use scan_core::Severity::{self, Critical, High, Low, Medium};

use super::Flow;
use crate::languages::{Input, Sink, names};
use crate::rules::{CODE, Class, Hit, regex};
use crate::value::{HTML, OPERAND, SCHEMA, SQL, UNTYPED, URL, Value};

static SHELLS: LazyLock<Regex> =
    LazyLock::new(|| names("(*/)?((ba|z|da)?sh|cmd(.exe)?|powershell(.exe)?|pwsh)"));
/// The options that make Java's XML parsers safe.
static XML_HARDENING: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r"(?xi)(disallow.doctype.decl|FEATURE_SECURE_PROCESSING)\W+(Boolean.)?true|ACCESS_EXTERNAL_DTD
        |(external.(general.)?entities|SUPPORT_DTD)\W+(Boolean.)?false|disallow-doctype-decl.;|setEntityResolver",
    )
});
/// Literals in the place of a key that are not secret.
static NOT_A_KEY: LazyLock<Regex> =
    LazyLock::new(|| regex("^algorithms?=|BEGIN (RSA )?(PUBLIC|CERTIFICATE)"));

impl Flow<'_> {
    /// Reports a call if it is a dangerous use of a sink. Returns whether it takes a command line.
    pub(super) fn report(&mut self, line: u32, callee: &Value, arguments: &[Value]) -> bool {
        let has = |pattern: &Regex| arguments.iter().any(|it| pattern.is_match(&it.name));
        let mut is_command = false;
        for sink in &self.tables.sinks {
            if !sink.callee.is_match(&callee.name)
                || !sink.when.iter().all(has)
                || sink.unless.as_ref().is_some_and(has)
            {
                continue;
            }
            is_command |= sink.input == Input::CommandLine;
            if let Some((severity, description, sources)) = self.judge(sink, callee, arguments) {
                self.hits.push(Hit {
                    rule: &CODE[sink.class as usize],
                    severity: severity.min(sink.ceiling),
                    line,
                    description,
                    sources,
                    calls: self.functions.stack.iter().map(|it| it.1).collect(),
                    fix: sink
                        .fix
                        .filter(|_| sink.class == Class::Tls || arguments.len() == 1),
                });
                break;
            }
        }
        is_command
    }

    /// Returns whether the surroundings of a call, or the form of its input, rule out a finding.
    fn is_exempt(&self, class: Class, input: &Value) -> bool {
        match class {
            // Everything else in a called function is reported where it is defined.
            _ if !self.functions.stack.is_empty()
                && (class > Class::Xxe || input.request & class.bit() == 0) =>
            {
                true
            }
            Class::Tls => self.context.is_tls_option,
            Class::Debug => self.context.is_debug_option,
            Class::Xxe => *self
                .is_xml_hardened
                .get_or_init(|| XML_HARDENING.is_match(self.source.file.text())),
            Class::JwtKey => !input.is_literal || NOT_A_KEY.is_match(&input.name),
            _ => class.bit() & URL != 0 && self.context.is_host_checked,
        }
    }

    /// Returns the severity, the description and the sources of a call of a sink, unless it is harmless.
    fn judge(
        &self,
        sink: &Sink,
        callee: &Value,
        arguments: &[Value],
    ) -> Option<(Severity, String, Vec<u32>)> {
        let (class, mut is_interpreted) = (sink.class, sink.class <= Class::Deserialization);
        let input = match sink.input {
            Input::Argument(index) => arguments.get(index).cloned().unwrap_or_default(),
            Input::AllArguments => Value::any(arguments),
            Input::Receiver => callee.clone(),
            Input::CommandLine => {
                let words = command_line(callee, arguments).items?;
                let (index, is_script) = dangerous_word(&words, &callee.name);
                is_interpreted = is_script;
                // A builder has reported the words that it already had.
                let known = callee.items.as_ref().map_or(0, |words| words.len());
                words.get(index).filter(|_| index >= known)?.clone()
            }
        };
        let url = input.get("url").filter(|_| class == Class::Ssrf).cloned();
        let input = url.unwrap_or(input);
        let hints = input.hints
            | if self.context.is_html == Some(true) {
                HTML
            } else {
                0
            };
        if sink.hints != 0 && hints & sink.hints == 0
            || input.items.is_some() && class <= Class::Redirect
            || class == Class::Xss && self.context.is_html == Some(false) && hints & HTML == 0
            || class == Class::Xss && hints & UNTYPED != 0 && input.dynamic == 0
            || self.is_exempt(class, &input)
        {
            return None;
        }
        let (severity, description) =
            self.rate(class, is_interpreted, callee, &input, arguments)?;
        let is_reached = class <= Class::Xxe && input.request & class.bit() != 0;
        Some((
            severity,
            description,
            if is_reached {
                input.sources
            } else {
                Vec::new()
            },
        ))
    }

    /// Rates the input of a sink. `is_interpreted` says whether the sink runs it as code.
    fn rate(
        &self,
        class: Class,
        is_interpreted: bool,
        callee: &Value,
        input: &Value,
        arguments: &[Value],
    ) -> Option<(Severity, String)> {
        let hints = input.hints;
        let name = callee.name.trim_end_matches(".new").trim_end_matches('=');
        let name = name.rsplit('.').next().unwrap_or(name);
        let is_dynamic = input.dynamic & class.bit() != 0 && is_interpreted;
        let mut rest = arguments
            .iter()
            .skip_while(|it| it.hints & SQL == 0)
            .skip(1);
        let has_parameters = rest.any(|it| !it.name.starts_with("=>"));
        let built = || format!("The input of `{name}` is built from values of unknown origin.");
        let line = input.sources.first().copied().unwrap_or_default();
        let reached = || format!("Request data from line {line} reaches `{name}`.");
        let medium = |why: &str| (Medium, why.to_owned());
        Some(match class {
            Class::Xxe if input.request != 0 => (High, reached()),
            Class::Xxe => {
                medium("A document can make it read local files and request internal addresses.")
            }
            Class::Debug => {
                medium("Debug output reveals code and settings, and some debuggers run code.")
            }
            Class::JwtKey => (
                High,
                "Anyone who can read the code can forge tokens.".to_owned(),
            ),
            Class::Redirect if input.request & class.bit() != 0 => (Medium, reached()),
            Class::PasswordHash => medium("Fast hashes make guessing passwords cheap."),
            Class::Cipher => medium("DES, 3DES, RC2, RC4 and Blowfish are obsolete."),
            Class::Ecb => medium("Equal blocks of input give equal blocks of output."),
            Class::Tls => medium("Anyone on the network path can pose as the server."),
            _ if input.request & class.bit() != 0 && is_dynamic && hints & UNTYPED != 0 => (
                High,
                reached() + " This is harmless if its type is a number or an enum.",
            ),
            _ if input.request & class.bit() != 0 && is_interpreted => (Critical, reached()),
            _ if input.request & class.bit() != 0 => (High, reached()),
            Class::Sql
                if hints & SCHEMA != 0
                    || self
                        .source
                        .file
                        .path
                        .to_ascii_lowercase()
                        .contains("migration") =>
            {
                return None;
            }
            Class::Sql if is_dynamic && hints & OPERAND != 0 => (Medium, built()),
            // A query with parameters is usually built from trusted clauses.
            Class::Sql if is_dynamic && hints & SQL != 0 && !has_parameters => (Low, built()),
            Class::Command | Class::Code if is_dynamic => (Low, built()),
            Class::Deserialization if callee.name.starts_with("yaml.") && input.unknown != 0 => {
                medium("This loader can create any object, and so run code.")
            }
            _ => return None,
        })
    }
}

/// Returns the words that a builder of a command has after a call.
pub(super) fn command_line(callee: &Value, arguments: &[Value]) -> Value {
    let earlier = callee.items.iter().flat_map(|words| words.iter());
    Value::list(&Vec::from_iter(earlier.chain(arguments).cloned()))
}

/// Returns the index of a shell's script and true, or else the index of the program and false.
fn dangerous_word(words: &[Value], callee: &str) -> (usize, bool) {
    let program = usize::from(callee.ends_with("Context"));
    let is_shell = words
        .get(program)
        .is_some_and(|it| SHELLS.is_match(&it.name));
    let is_flag = |word: &Value| matches!(&*word.name, "-c" | "-lc" | "/c" | "/C" | "-Command");
    match words.iter().position(is_flag).filter(|_| is_shell) {
        Some(flag) => (flag + 1, true),
        None => (program, false),
    }
}
