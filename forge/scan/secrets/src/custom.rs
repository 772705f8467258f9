//! The patterns and allowed paths that an owner or a repository adds to the built-in rules.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use globset::{GlobBuilder, GlobSet, GlobSetBuilder};
use regex::bytes::{Regex, RegexBuilder};
use scan_core::{SecretPattern, TextFile, excerpt};

use crate::rules::RULES;
use crate::{Secret, Secrets};

/// The most characters of a name.
const NAME_CHARS: usize = 60;
/// The longest pattern or path.
const SOURCE_BYTES: usize = 500;
/// The largest compiled pattern.
const COMPILED_BYTES: usize = 64 << 10;
/// The text that is searched between two checks for cancellation.
const WINDOW_BYTES: usize = 32 << 10;
/// The overlap of two windows, and so the longest match that is always found.
const OVERLAP_BYTES: usize = 4 << 10;
/// The most matches of one pattern in a file.
const MATCHES: usize = 10_000;

/// Text that a pattern must not match, since it would report nearly every file.
const ORDINARY_TEXT: &str = "The value is 10.\nreturn f(x);";

/// An invalid setting.
#[derive(Debug, thiserror::Error)]
pub enum InvalidRule {
    /// A pattern's name, and the cause.
    #[error("the pattern {0:?} is invalid: {1}")]
    Pattern(String, String),
    /// A path, and the cause.
    #[error("the path {0:?} is invalid: {1}")]
    Path(String, String),
}

/// Compiled settings. The default adds nothing to the built-in rules.
#[derive(Clone, Debug, Default)]
pub struct CustomRules {
    patterns: Arc<[(SecretPattern, Regex)]>,
    allowed: Arc<GlobSet>,
}

impl CustomRules {
    /// Validates and compiles settings.
    pub fn new(patterns: &[SecretPattern], allowed_paths: &[String]) -> Result<Self, InvalidRule> {
        let patterns = patterns.iter().map(|it| match compile(it) {
            Ok(regex) => Ok((it.clone(), regex)),
            Err(cause) => Err(InvalidRule::Pattern(excerpt(&it.name, NAME_CHARS), cause)),
        });
        let mut globs = GlobSetBuilder::new();
        for path in allowed_paths {
            add_path(&mut globs, path)
                .map_err(|cause| InvalidRule::Path(excerpt(path, NAME_CHARS), cause))?;
        }
        let allowed = globs.build().map_err(|error| {
            InvalidRule::Path(
                excerpt(&allowed_paths.join(" "), NAME_CHARS),
                error.kind().to_string(),
            )
        })?;
        Ok(Self {
            patterns: patterns.collect::<Result<_, _>>()?,
            allowed: Arc::new(allowed),
        })
    }

    /// Returns whether a file may have secrets, so that it is not to be searched.
    pub fn allows(&self, path: &str) -> bool {
        self.allowed.is_match(path)
    }

    /// Searches a file with the built-in rules and the patterns. Returns `None` if it was cancelled.
    pub fn find<'a>(&'a self, file: &'a TextFile, cancel: &AtomicBool) -> Option<Secrets<'a>> {
        let mut secrets = Secrets::find(file);
        secrets.custom = &self.patterns;
        for ((pattern, regex), rule) in self.patterns.iter().zip(RULES.len()..) {
            for range in search(regex, file.text(), cancel)? {
                let (severity, line) = (pattern.severity, file.line_at(range.start));
                secrets.found.push(Secret {
                    rule,
                    severity,
                    line,
                    range,
                    is_marked: false,
                });
            }
        }
        secrets.find_markers();
        Some(secrets)
    }

    /// Works like [`redact`](crate::redact), with the patterns too. If cancelled, it hides every line.
    pub fn redact(&self, file: &TextFile, cancel: &AtomicBool) -> TextFile {
        match self.find(file, cancel) {
            Some(secrets) => secrets.redact(),
            None => TextFile::new(
                &file.path,
                &"[REDACTED]\n".repeat(file.line_count() as usize),
            ),
        }
    }
}

fn compile(SecretPattern { name, pattern, .. }: &SecretPattern) -> Result<Regex, String> {
    if !name.contains(char::is_alphanumeric)
        || name.chars().count() > NAME_CHARS
        || name.contains(|it: char| it.is_control() || "=[]".contains(it))
    {
        return Err(format!(
            "it needs a name of at most {NAME_CHARS} characters, without =, [ or ]"
        ));
    } else if pattern.len() > SOURCE_BYTES {
        return Err(format!("it has over {SOURCE_BYTES} bytes"));
    } else if pattern.contains(char::is_control) || pattern.trim() != pattern {
        return Err(r"write line breaks, tabs and outer spaces as \n, \t and \x20".to_owned());
    }
    let mut builder = RegexBuilder::new(pattern);
    builder
        .unicode(false)
        .multi_line(true)
        .size_limit(COMPILED_BYTES);
    let regex = builder.build().map_err(|error| {
        // The lines above the last one repeat the pattern.
        let text = error.to_string();
        text.lines()
            .last()
            .unwrap_or_default()
            .trim_start_matches("error: ")
            .to_owned()
    })?;
    match regex.is_match(b"") || regex.is_match(ORDINARY_TEXT.as_bytes()) {
        true => Err("it matches empty or ordinary text; add a prefix or a length".to_owned()),
        false => Ok(regex),
    }
}

/// Adds a glob with the meaning that it has in `.gitignore`.
fn add_path(globs: &mut GlobSetBuilder, path: &str) -> Result<(), String> {
    let name = path.trim_start_matches("./").trim_matches('/');
    if name.is_empty()
        || path.len() > SOURCE_BYTES
        || path.trim() != path
        || path.contains(char::is_control)
    {
        return Err(format!(
            "it must be one line of 1 to {SOURCE_BYTES} bytes, without outer spaces"
        ));
    } else if path.starts_with('!') {
        return Err("exceptions with ! are not supported".to_owned());
    } else if path.contains('\\') {
        return Err("separate directories with /".to_owned());
    } else if path.split('{').skip(1).any(|rest| !rest.contains('}')) {
        return Err("close each { before the next one".to_owned());
    }
    let start = if path.trim_end_matches('/').contains('/') {
        ""
    } else {
        "**/"
    };
    let file = (!path.ends_with('/')).then(|| format!("{start}{name}"));
    for glob in file.into_iter().chain([format!("{start}{name}/**")]) {
        let glob = GlobBuilder::new(&glob).literal_separator(true).build();
        globs.add(glob.map_err(|error| error.kind().to_string())?);
    }
    Ok(())
}

/// Returns the secrets that a pattern matches. Past [`MATCHES`], the rest of the text counts as one.
fn search(regex: &Regex, text: &str, cancel: &AtomicBool) -> Option<Vec<Range<usize>>> {
    let (mut found, mut start) = (Vec::new(), 0);
    while start < text.len() {
        if cancel.load(Ordering::Relaxed) {
            return None;
        }
        let end = text.len().min(start + WINDOW_BYTES);
        let next = if end == text.len() {
            end
        } else {
            end - OVERLAP_BYTES
        };
        let groups = regex.captures_at(&text.as_bytes()[..end], start);
        let groups = groups.and_then(|it| Some((it.get(0)?, it.name("secret"))));
        let Some((whole, secret)) = groups.filter(|it| it.0.start() < next) else {
            start = next;
            continue;
        };
        let mut range = secret.unwrap_or(whole).range();
        if found.len() == MATCHES {
            range.end = text.len();
        }
        start = range.end.max(whole.end()).max(start + 1);
        if !range.is_empty() {
            found.push(text.floor_char_boundary(range.start)..text.ceil_char_boundary(range.end));
        }
    }
    Some(found)
}
