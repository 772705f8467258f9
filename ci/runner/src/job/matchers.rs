//! Problem matchers, which turn lines of output into annotations.

use std::sync::{Arc, LazyLock};

use ci_protocol::extension::{Annotation, Severity};
use regex::{Captures, Regex, RegexBuilder};
use serde::Deserialize;

use super::log::Log;
use super::{Error, Result};

/// The most matchers of a job.
const MAX_MATCHERS: usize = 100;

/// The most patterns of a matcher.
const MAX_PATTERNS: usize = 10;

/// The largest compiled pattern.
const MAX_REGEX_BYTES: usize = 2 << 20;

/// The longest line that is matched.
const MAX_MATCHED_BYTES: usize = 16 << 10;

static COLORS: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\x1b\[[0-9;]*[mK]").expect("the pattern is valid"));

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct MatcherFile {
    problem_matcher: Vec<Definition>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Definition {
    owner: String,
    severity: String,
    from_path: String,
    pattern: Vec<Pattern>,
}

/// The expression for one line, and the numbers of its groups.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Pattern {
    regexp: String,
    file: Option<usize>,
    from_path: Option<usize>,
    line: Option<usize>,
    column: Option<usize>,
    severity: Option<usize>,
    code: Option<usize>,
    message: Option<usize>,
    #[serde(rename = "loop")]
    is_loop: bool,
}

/// The texts of file, `fromPath`, line, column, severity, code and message so far.
type Fields = [Option<String>; 7];

impl Pattern {
    fn fill(&self, mut fields: Fields, captures: &Captures<'_>) -> Fields {
        let Self {
            file,
            from_path,
            line,
            column,
            severity,
            code,
            message,
            ..
        } = *self;
        let groups = [file, from_path, line, column, severity, code, message];
        for (field, group) in fields.iter_mut().zip(groups) {
            let text = group.and_then(|group| captures.get(group));
            *field = field.take().or(text.map(|text| text.as_str().to_owned()));
        }
        fields
    }
}

#[derive(Clone)]
struct Matcher {
    definition: Arc<Definition>,
    expressions: Arc<Vec<Regex>>,
    /// For each pattern, the fields of the preceding lines if they matched the patterns before it.
    progress: Vec<Option<Fields>>,
}

impl Matcher {
    fn find(&mut self, line: &str) -> Option<Fields> {
        let patterns = &self.definition.pattern;
        let mut progress = std::mem::replace(&mut self.progress, vec![None; patterns.len()]);
        progress[0] = Some(Fields::default());
        for (index, earlier) in progress.into_iter().enumerate().rev() {
            let Some(earlier) = earlier else { continue };
            let Some(captures) = self.expressions[index].captures(line) else {
                continue;
            };
            let fields = patterns[index].fill(earlier.clone(), &captures);
            if index + 1 == patterns.len() {
                self.progress[index] = patterns[index].is_loop.then_some(earlier);
                return Some(fields);
            }
            self.progress[index + 1] = Some(fields);
        }
        None
    }
}

/// The active matchers, newest first.
#[derive(Clone, Default)]
pub(super) struct Matchers(Vec<Matcher>);

impl Matchers {
    /// Adds the matchers of a file. One whose expression is not supported is skipped with a warning.
    pub(super) fn add(&mut self, json: &str, log: &Log) -> Result<()> {
        let definitions = serde_json::from_str::<MatcherFile>(json)?.problem_matcher;
        if self.0.len() + definitions.len() > MAX_MATCHERS {
            return Err(Error(format!(
                "a job can have at most {MAX_MATCHERS} problem matchers"
            )));
        }
        for definition in definitions {
            let Definition {
                owner,
                pattern: patterns,
                ..
            } = &definition;
            self.remove(owner);
            let Some((_, earlier)) = patterns.split_last() else {
                continue;
            };
            let fault = if owner.is_empty() {
                "has no owner"
            } else if patterns.len() > MAX_PATTERNS {
                "has too many patterns"
            } else if patterns.iter().all(|pattern| pattern.message.is_none()) {
                "has no pattern with a message"
            } else if patterns[0].is_loop || earlier.iter().any(|pattern| pattern.is_loop) {
                "can loop only in the last of several patterns"
            } else {
                ""
            };
            if !fault.is_empty() {
                return Err(Error(format!("the matcher '{owner}' {fault}")));
            }
            match patterns
                .iter()
                .map(|pattern| compile(&pattern.regexp))
                .collect()
            {
                Ok(expressions) => self.0.insert(
                    0,
                    Matcher {
                        progress: vec![None; patterns.len()],
                        expressions: Arc::new(expressions),
                        definition: Arc::new(definition),
                    },
                ),
                Err(error) => log.warn(&format!("Skipping the matcher '{owner}': {error}")),
            }
        }
        Ok(())
    }

    /// Removes the matcher of an owner.
    pub(super) fn remove(&mut self, owner: &str) {
        self.0
            .retain(|matcher| !matcher.definition.owner.eq_ignore_ascii_case(owner));
    }

    /// Removes the matchers that a file names.
    pub(super) fn remove_file(&mut self, json: &str) -> Result<()> {
        for definition in serde_json::from_str::<MatcherFile>(json)?.problem_matcher {
            self.remove(&definition.owner);
        }
        Ok(())
    }

    /// Takes the next line of a process. Returns the problem that it completes, with the path as
    /// printed, and the line without colors.
    pub(super) fn find(&mut self, line: &str) -> Option<(Annotation, String)> {
        if self.0.is_empty() || line.len() > MAX_MATCHED_BYTES {
            return None;
        }
        let line = COLORS.replace_all(line, "");
        let mut matchers = self.0.iter_mut().enumerate();
        let (index, annotation) = matchers.find_map(|(index, matcher)| {
            let fields = matcher.find(&line)?;
            Some((index, annotation(fields, &matcher.definition)?))
        })?;
        for (_, other) in self
            .0
            .iter_mut()
            .enumerate()
            .filter(|(other, _)| *other != index)
        {
            other.progress.fill(None);
        }
        Some((annotation, line.into_owned()))
    }
}

/// Compiles a JavaScript expression, in which a hyphen after a class such as `\s` forms no range.
fn compile(source: &str) -> Result<Regex, regex::Error> {
    let source = source
        .replace(r"\s-", r"\s\-")
        .replace(r"\w-", r"\w\-")
        .replace(r"\d-", r"\d\-");
    RegexBuilder::new(&source)
        .size_limit(MAX_REGEX_BYTES)
        .build()
}

fn annotation(fields: Fields, definition: &Definition) -> Option<Annotation> {
    let fields = fields.map(|field| field.filter(|text| !text.trim().is_empty()));
    let [file, from_path, line, column, severity, code, message] = fields;
    let level = match severity
        .as_ref()
        .unwrap_or(&definition.severity)
        .to_lowercase()
        .as_str()
    {
        "" | "error" => Severity::Error,
        "warning" => Severity::Warning,
        "notice" => Severity::Notice,
        _ => return None,
    };
    let from_path = from_path.as_ref().unwrap_or(&definition.from_path);
    let path = file.map(|file| match from_path.rsplit_once('/') {
        Some((directory, _)) if !file.starts_with('/') => format!("{directory}/{file}"),
        _ => file,
    });
    Some(Annotation {
        level,
        title: code.unwrap_or_default(),
        message: message?,
        path: path.unwrap_or_default(),
        line: line.and_then(|line| line.parse().ok()),
        end_line: None,
        column: column.and_then(|column| column.parse().ok()),
    })
}
