//! Lists of path patterns, in the syntax of `path:` and `hashFiles`.

use std::io;
use std::path::{Component, Path, PathBuf};

use globset::{GlobBuilder, GlobMatcher};
use tokio_util::sync::CancellationToken;

use crate::Error;
use crate::confined::{Dir, Kind, Metadata};

/// The most patterns in a list.
const MAX_PATTERNS: usize = 1000;
/// The longest pattern, in bytes.
const MAX_PATTERN_BYTES: usize = 4096;

/// Patterns with `*`, `?`, `[…]`, `**` and `~`. A pattern also matches everything below its matches.
/// `!` excludes, and the last pattern that matches a path decides.
#[derive(Clone, Debug)]
pub struct Patterns(Vec<Pattern>);

/// The settings of [`Patterns::search`].
#[derive(Clone, Debug, Default)]
pub struct Search {
    /// Whether links are followed, as in [`Dir::walk`].
    pub follow_links: bool,
    /// Whether entries whose names start with a dot are left out, with all below them.
    pub skip_hidden: bool,
    /// Ends the search with an error.
    pub stop: CancellationToken,
}

#[derive(Clone, Debug)]
struct Pattern {
    excludes: bool,
    only_directories: bool,
    /// The absolute path before the first wildcard.
    root: PathBuf,
    /// The text after it.
    rest: String,
    /// The names in that text. `None` is `**`.
    names: Vec<Option<GlobMatcher>>,
}

impl Patterns {
    /// Parses one pattern per line, except empty lines and `#` comments. Relative ones start at `base`.
    pub fn parse(text: &str, base: &Path, home: &Path) -> Result<Self, Error> {
        let lines =
            (text.lines().map(str::trim)).filter(|it| !it.is_empty() && !it.starts_with('#'));
        if lines.clone().count() > MAX_PATTERNS {
            return Err(Error(format!("there are more than {MAX_PATTERNS} paths")));
        }
        let parse = |line| {
            Pattern::parse(line, base, home)
                .map_err(|cause| Error(format!("the path {line:?} is not valid: {cause}")))
        };
        lines.map(parse).collect::<Result<_, _>>().map(Self)
    }

    /// Returns the absolute paths at which the search starts, none of them below another.
    pub fn roots(&self) -> Vec<&Path> {
        let all = (self.0.iter().filter(|it| !it.excludes)).map(|it| it.root.as_path());
        let mut roots = Vec::new();
        for root in all.clone() {
            let is_nested = all.clone().any(|it| it != root && root.starts_with(it));
            if !is_nested && !roots.contains(&root) {
                roots.push(root);
            }
        }
        roots
    }

    /// Returns one line for each pattern, with its root as `rename` writes it.
    pub(crate) fn describe(&self, rename: impl Fn(&Path) -> PathBuf) -> String {
        let line = |it: &Pattern| {
            let sign = if it.excludes { '-' } else { '+' };
            format!("{sign}{}\n", rename(&it.root).join(&it.rest).display())
        };
        self.0.iter().map(line).collect()
    }

    /// Visits every match by its absolute path, directories included: root by root, and in the order
    /// of [`Dir::walk`]. A root outside `dir` is an error. It blocks.
    pub fn search(
        &self,
        dir: &Dir,
        options: &Search,
        mut visit: impl FnMut(&Path, &Metadata) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut starts = Vec::new();
        for root in self.roots() {
            // A link before the first wildcard is followed in any case.
            let is_link = dir
                .metadata(root, false)
                .is_ok_and(|it| it.kind == Kind::Link);
            let is_named = self.0.iter().any(|it| it.test(root, Kind::Link).0);
            match (is_link && !is_named).then(|| dir.read_dir(root)) {
                Some(Ok(names)) => starts.extend(names.iter().map(|name| root.join(name))),
                _ => starts.push(root.to_owned()),
            }
        }
        for start in starts {
            dir.walk(start, options.follow_links, |path, entry| {
                if options.stop.is_cancelled() {
                    return Err(io::Error::other("the step was cancelled"));
                }
                let name = path.file_name().unwrap_or_default();
                if options.skip_hidden && name.as_encoded_bytes().starts_with(b".") {
                    return Ok(false);
                }
                let (mut is_match, mut enter) = (false, false);
                for pattern in &self.0 {
                    let (matches, may_match_below) = pattern.test(path, entry.kind);
                    if matches {
                        (is_match, enter) = (!pattern.excludes, !pattern.excludes);
                    }
                    enter |= may_match_below && !pattern.excludes;
                }
                if is_match {
                    visit(path, entry)?;
                }
                Ok(enter)
            })?;
        }
        Ok(())
    }
}

impl Pattern {
    fn parse(line: &str, base: &Path, home: &Path) -> Result<Self, String> {
        if line.len() > MAX_PATTERN_BYTES {
            return Err(format!("it is longer than {MAX_PATTERN_BYTES} bytes"));
        }
        let text = line.trim_start_matches(['!', ' ']);
        let excludes = line[..line.len() - text.len()].matches('!').count() % 2 == 1;
        let wildcard = text.find(['*', '?', '[', '\\']);
        let split = wildcard.map_or(text.len(), |at| {
            text[..at].rfind('/').map_or(0, |it| it + 1)
        });
        let (root, rest) = text.split_at(split);
        let names = rest.split('/').filter(|it| !matches!(*it, "" | "."));
        let names = names.map(|name| match name {
            "**" => Ok(None),
            ".." => Err("`..` cannot follow a wildcard".to_owned()),
            // Braces are ordinary characters here.
            _ => matcher(&name.replace('{', "\\{").replace('}', "\\}")).map(Some),
        });
        Ok(Self {
            excludes,
            only_directories: text.ends_with('/'),
            root: absolute(root, base, home),
            rest: rest.to_owned(),
            names: names.collect::<Result<_, _>>()?,
        })
    }

    /// Returns whether the path or an ancestor matches, and whether a path below it may match.
    fn test(&self, path: &Path, kind: Kind) -> (bool, bool) {
        let Ok(rest) = path.strip_prefix(&self.root) else {
            return (false, self.root.starts_with(path));
        };
        // `reached[n]` says that the first n names of the pattern match the path so far.
        let end = self.names.len();
        let mut reached = vec![false; end + 1];
        reached[0] = true;
        let mut parts = rest.iter();
        loop {
            for (index, name) in self.names.iter().enumerate() {
                reached[index + 1] |= reached[index] && name.is_none();
            }
            let Some(part) = parts.next() else {
                let fits = !self.only_directories || kind == Kind::Directory;
                return (reached[end] && fits, reached.contains(&true));
            };
            if reached[end] {
                return (true, true);
            }
            for (index, name) in self.names.iter().enumerate().rev() {
                if let Some(name) = name {
                    reached[index + 1] |= reached[index] && name.is_match(part);
                    reached[index] = false;
                }
            }
        }
    }
}

/// Compiles a pattern for one name.
pub(crate) fn matcher(pattern: &str) -> Result<GlobMatcher, String> {
    let glob = GlobBuilder::new(pattern).allow_unclosed_class(true).build();
    glob.map(|it| it.compile_matcher())
        .map_err(|error| error.kind().to_string())
}

/// Makes a path absolute, and resolves `~`, `.` and `..` without looking at any file.
pub fn absolute(path: &str, base: &Path, home: &Path) -> PathBuf {
    let joined = match Path::new(path).strip_prefix("~") {
        Ok(rest) => home.join(rest),
        Err(_) => base.join(path),
    };
    let mut resolved = PathBuf::new();
    for component in joined.components() {
        match component {
            Component::ParentDir => _ = resolved.pop(),
            other => resolved.push(other),
        }
    }
    resolved
}
