//! A text file with conflicts, and its content once they are resolved.

/// Lines that the two branches changed differently.
#[derive(Clone, Debug, Hash)]
pub struct ConflictHunk {
    /// The merged text since the previous conflict.
    pub before: String,
    /// The head branch's lines.
    pub head: String,
    /// The base branch's lines.
    pub base: String,
    line_end: &'static str,
}

/// The replacement for a conflict.
#[derive(Clone, Debug)]
pub enum Resolution {
    /// The head branch's lines.
    Head,
    /// The base branch's lines.
    Base,
    /// The head branch's lines, then the base branch's.
    Both,
    /// Other lines. They get the file's line ends.
    Text(String),
}

/// A merged file, split at its conflicts.
#[derive(Clone, Debug, Hash)]
pub struct ConflictedFile {
    /// Its path.
    pub path: Vec<u8>,
    /// Its conflicts, at least one.
    pub hunks: Vec<ConflictHunk>,
    /// The text after the last conflict.
    pub rest: String,
}

/// Returns the length of the conflict marker with this sign and label, if the line is one.
fn marker(line: &str, sign: char, label: &str) -> Option<usize> {
    let (signs, rest) = line.split_once(' ')?;
    (!signs.is_empty() && signs.chars().all(|it| it == sign) && rest.starts_with(label))
        .then_some(signs.len())
}

impl ConflictedFile {
    /// Splits a text at the markers that have `label`. Returns `None` if it has none, or if a line
    /// inside a conflict looks like the separator of its sides.
    pub(super) fn parse(path: &[u8], text: &str, label: &str) -> Option<Self> {
        let (mut hunks, mut rest) = (Vec::new(), String::new());
        let mut lines = text.split_inclusive('\n');
        while let Some(line) = lines.next() {
            let Some(length) = marker(line, '<', label) else {
                rest.push_str(line);
                continue;
            };
            let line_end = if line.ends_with("\r\n") { "\r\n" } else { "\n" };
            let separator = "=".repeat(length) + line_end;
            let inside = lines
                .by_ref()
                .take_while(|line| marker(line, '>', label).is_none());
            let inside: Vec<&str> = inside.collect();
            let sides = inside
                .split(|line| *line == separator)
                .map(<[&str]>::concat);
            let [head, base] = <[String; 2]>::try_from(Vec::from_iter(sides)).ok()?;
            let before = std::mem::take(&mut rest);
            hunks.push(ConflictHunk {
                before,
                head,
                base,
                line_end,
            });
        }
        let path = path.to_vec();
        (!hunks.is_empty()).then_some(Self { path, hunks, rest })
    }

    /// Returns the content with the next resolutions in place of the conflicts.
    pub(super) fn resolve(&self, resolutions: &mut impl Iterator<Item = Resolution>) -> String {
        let mut content = String::new();
        for (hunk, resolution) in self.hunks.iter().zip(resolutions) {
            content.push_str(&hunk.before);
            match resolution {
                Resolution::Head => content.push_str(&hunk.head),
                Resolution::Base => content.push_str(&hunk.base),
                Resolution::Both => content.extend([hunk.head.as_str(), hunk.base.as_str()]),
                Resolution::Text(text) => {
                    content.extend(text.lines().flat_map(|line| [line, hunk.line_end]))
                }
            }
        }
        content.push_str(&self.rest);
        content
    }
}
