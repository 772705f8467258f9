//! Patterns for the names of branches, tags, files and statuses.
//!
//! They are Gitea's globs, in which `**` may stand anywhere, as in `**.md`. `globset` accepts it
//! only as a whole path component, so they are translated to regular expressions here.

use regex::{Regex, RegexBuilder};

use crate::limits::{COMPILED_PATHS_BYTES, COMPILED_PATTERN_BYTES, PATTERN_CHARS};

/// A compiled pattern.
#[derive(Clone, Debug)]
pub(crate) enum Pattern {
    /// A name without wildcards, which matches in any letter case.
    Name(String),
    Regex(Regex),
}

impl Pattern {
    /// Compiles a pattern for branches.
    pub(crate) fn branch(text: &str) -> Result<Self, String> {
        check_text(text)?;
        match Self::is_name(text) {
            true => Ok(Self::Name(text.to_lowercase())),
            false => compile(&translate(text, "[^/]")?),
        }
    }

    /// Returns whether a pattern for branches has no wildcards.
    pub(crate) fn is_name(text: &str) -> bool {
        !text.contains(['*', '?', '[', '{', '\\'])
    }

    /// Compiles a pattern for tags, which may also be a regular expression between slashes.
    pub(crate) fn tag(text: &str) -> Result<Self, String> {
        check_text(text)?;
        match text.strip_prefix('/').and_then(|it| it.strip_suffix('/')) {
            Some(expression) => compile(expression),
            None => compile(&translate(text, ".")?),
        }
    }

    /// Compiles a pattern for status contexts, in which a slash is an ordinary character. It matches in any letter case.
    pub(crate) fn context(text: &str) -> Result<Self, String> {
        compile(&format!("(?i){}", translate(text, ".")?))
    }

    /// Compiles patterns for paths, separated by semicolons. They match in any letter case.
    pub(crate) fn files(list: &str) -> Result<Vec<Self>, String> {
        let patterns = list.split(';').map(str::trim).filter(|it| !it.is_empty());
        let compile = |text: &str| {
            check_text(text)?;
            let expression = translate(text.trim_start_matches('/'), "[^/]")?;
            compile(&format!("(?i){expression}"))
        };
        patterns.map(compile).collect()
    }

    /// Compiles a line of `.gitignore`, without its `!`. It covers what is below a matching directory.
    pub(crate) fn gitignore(text: &str, is_case_sensitive: bool) -> Result<Self, String> {
        let name = text.trim_matches('/');
        check_text(name)?;
        let is_anchored = text.trim_end_matches('/').contains('/');
        let start = if is_anchored { "" } else { "**/" };
        let end = if text.ends_with('/') { "/**" } else { "{,/**}" };
        // Braces are ordinary characters there.
        let name = name.replace("\\{", "{").replace('{', "\\{");
        let expression = translate(&format!("{start}{name}{end}"), "[^/]")?;
        let flags = if is_case_sensitive { "" } else { "(?i)" };
        compile(&format!("{flags}{expression}"))
    }

    pub(crate) fn matches(&self, name: &str) -> bool {
        match self {
            Self::Name(own) => name.to_lowercase() == *own,
            Self::Regex(regex) => regex.is_match(name),
        }
    }
}

/// Refuses text that is empty, too long or more than one line.
pub(crate) fn check_text(text: &str) -> Result<(), String> {
    match (1..=PATTERN_CHARS).contains(&text.chars().count()) && !text.contains(char::is_control) {
        true => Ok(()),
        false => Err(format!(
            "a pattern must be one line of 1 to {PATTERN_CHARS} characters"
        )),
    }
}

/// Compiles patterns for paths into one, which matches in any letter case. A pattern without wildcards, or with a slash at its
/// end, also matches everything below a directory.
pub(crate) fn compile_paths(patterns: &[&str]) -> Result<Regex, String> {
    let mut expressions = Vec::new();
    for text in patterns {
        let glob = text.trim_start_matches("./").trim_matches('/');
        let below = match glob {
            "" => return Err(format!("the pattern {text:?} names no file")),
            _ if text.ends_with('/') => "/**",
            _ if Pattern::is_name(glob) => "{,/**}",
            _ => "",
        };
        expressions.push(translate(&format!("{glob}{below}"), "[^/]")?);
    }
    compile_regex(
        &format!("(?i){}", expressions.join("|")),
        COMPILED_PATHS_BYTES,
    )
}

fn compile(expression: &str) -> Result<Pattern, String> {
    compile_regex(expression, COMPILED_PATTERN_BYTES).map(Pattern::Regex)
}

/// Compiles a regular expression into at most `bytes`.
pub(crate) fn compile_regex(expression: &str, bytes: usize) -> Result<Regex, String> {
    let built = RegexBuilder::new(expression).size_limit(bytes).build();
    built.map_err(|error| {
        let text = error.to_string();
        let cause = text.lines().last().unwrap_or_default();
        let cause = cause.trim_start_matches("error: ");
        format!("the pattern is not valid: {cause}")
    })
}

/// Translates a glob. `one` is the expression for a character that `*` and `?` match.
fn translate(glob: &str, one: &str) -> Result<String, String> {
    let literal = |letter: char| regex::escape(letter.encode_utf8(&mut [0; 4]));
    let unclosed = |bracket: char| format!("the pattern {glob:?} has an unclosed {bracket}");
    let (mut expression, mut depth) = (String::new(), 0);
    let mut letters = glob.chars().peekable();
    while let Some(letter) = letters.next() {
        expression += &match letter {
            '*' if letters.next_if_eq(&'*').is_none() => format!("{one}*"),
            '*' if letters.next_if_eq(&'/').is_some() => "(?:.*/)?".to_owned(),
            '*' => ".*".to_owned(),
            '?' => one.to_owned(),
            '[' => {
                let mut class = letters.next_if_eq(&'!').map_or("[", |_| "[^").to_owned();
                loop {
                    match letters.next().ok_or_else(|| unclosed('['))? {
                        ']' => break class + "]",
                        '-' => class.push('-'),
                        member => class += &literal(member),
                    }
                }
            }
            '{' => {
                depth += 1;
                "(?:".to_owned()
            }
            ',' if depth > 0 => "|".to_owned(),
            '}' if depth > 0 => {
                depth -= 1;
                ")".to_owned()
            }
            '\\' => literal(letters.next().unwrap_or('\\')),
            _ => literal(letter),
        };
    }
    match depth {
        0 => Ok(format!("(?s)^{expression}$")),
        _ => Err(unclosed('{')),
    }
}

#[cfg(test)]
mod tests {
    use super::{Pattern, compile_paths};

    #[test]
    fn restricted_paths_match_as_documented() {
        let paths = compile_paths(&["a/**/*", "b/*", "*.pem", "**/.env", "/c", "**/d/"]).unwrap();
        for path in "a/x a/x/y A/.x b/x k.PEM .env x/.env c c/x d/x x/d/y".split(' ') {
            assert!(paths.is_match(path), "{path}");
        }
        for path in "a x/a/y b/x/y x/k.pem x.env cc x/c d".split(' ') {
            assert!(!paths.is_match(path), "{path}");
        }
    }

    #[test]
    fn patterns_match_as_documented() {
        let file = |text: &str| Pattern::files(text).map(|mut all| all.remove(0));
        let (branch, tag) = (Pattern::branch, Pattern::tag);
        for (pattern, matching, others) in [
            (branch("main"), "main Main", "main2 x/main"),
            (branch("release/*"), "release/1.0", "release/1/x release"),
            (branch("release/**"), "release/1 release/1/x", "releases/1"),
            (branch("v[0-9].?"), "v1.x", "va.x v1-x v1./"),
            (branch("{main,dev*}"), "main develop", "maindev"),
            (branch("[!a]+"), "b+", "a+ bb"),
            (tag("v*"), "v1 v1/rc", "V1 xv1"),
            (tag(r"/^v\d+$/"), "v12", "v1.2"),
            (file("**.md"), "a.md docs/A.MD a\nb.md", "a.mdx"),
            (file("/ci/**/*.yml"), "ci/a.yml ci/x/y/a.yml", "x/ci/a.yml"),
        ] {
            let pattern = pattern.unwrap();
            for name in matching.split(' ') {
                assert!(pattern.matches(name), "{pattern:?} {name}");
            }
            for name in others.split(' ') {
                assert!(!pattern.matches(name), "{pattern:?} {name}");
            }
        }
        for text in ["", "a[", "{a", "[z-a]", "a\nb", "/(/"] {
            assert!(tag(text).is_err(), "{text}");
        }
        let nested = |depth: usize| "{a,b".repeat(depth) + &"}".repeat(depth);
        assert!(branch(&nested(50)).unwrap().matches("bba"));
        assert!(Pattern::context(&nested(90)).is_err());
    }
}
