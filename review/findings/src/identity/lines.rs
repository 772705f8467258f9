//! Following lines from one version of a file to another.
//!
//! A diff alone does not suffice: it loses a function that moves, and it pairs equal lines of unrelated
//! functions. Equal lines are therefore paired by the definitions around them and by their neighbours too.
//! Definitions are recognised by indentation, so that this works for the files of every tool.

use std::cmp::Reverse;
use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use scan_core::{ChangedFile, LineSet, TextFile};

/// The weights of a line's neighbours on one side, the nearest first.
const WEIGHTS: [u32; 3] = [4, 2, 1];

/// The weight of the diff's pairing.
const DIFF_WEIGHT: u32 = 6;

/// The most lines of code that are searched for a line's neighbours above.
const SEARCHED_LINES: usize = 16;

/// The most pairs that are compared among equal lines. Beyond it, only the pairs of the diff are.
const COMPARED_PAIRS: usize = 2500;

/// The words that start a block without defining anything.
const CONTROL_WORDS: &str = "begin case catch default do elif else elsif except finally for foreach if \
    loop match rescue switch try unless until using when where while with";

/// The starts of comments.
const COMMENTS: [&str; 6] = ["#", "//", "/*", "* ", "-- ", "<!--"];

/// A line with its surroundings. Texts are hashes, and 0 stands for no text.
#[derive(Clone, Default)]
struct Line {
    text: u64,
    /// Whether it is neither a comment nor only punctuation.
    is_code: bool,
    /// The names of the definitions that enclose it.
    scope: u64,
    /// The code above it, the nearest first, without the first lines of those definitions.
    above: [u64; 3],
    /// How many of `above` belong to the innermost definition.
    depth: usize,
    below: [u64; 3],
}

/// A definition that has not ended yet.
struct Definition {
    indentation: usize,
    scope: u64,
    /// The position of its first line among the lines of code.
    start: usize,
}

fn hash(value: (u64, &str)) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

fn without_spaces(text: &str) -> String {
    text.split_whitespace().collect()
}

/// Returns the part of a line that names the block below it, unless that is no definition.
fn definition_name(line: &str) -> Option<&str> {
    let word = line
        .split(|it: char| !it.is_alphanumeric() && it != '_')
        .next()?;
    let is_definition = line.contains(['(', '{', ':', '=', '<', ' '])
        && !CONTROL_WORDS.split(' ').any(|it| it == word);
    // A function stays the same when its parameters change.
    let name = line.split('(').next()?.trim_end();
    let is_function = name.contains(' ') && !name.contains(['=', '.'])
        || name.ends_with('=')
        || name.ends_with("= async");
    is_definition.then_some(if is_function { name } else { line })
}

fn describe(file: &TextFile) -> Vec<Line> {
    let (mut lines, mut code, mut open) = (Vec::new(), Vec::new(), Vec::<Definition>::new());
    for number in 1..=file.line_count() {
        let whole = file.line(number).trim_end();
        let text = whole.trim_start();
        let indentation = whole.len() - text.len();
        let is_code =
            text.contains(char::is_alphanumeric) && !COMMENTS.iter().any(|it| text.starts_with(it));
        let starts_statement = is_code && !text.starts_with([')', ']', '}']) && text != "where";
        if starts_statement {
            open.truncate(open.partition_point(|it| it.indentation < indentation));
        }
        let (scope, body) = open.last().map_or((0, 0), |it| (it.scope, it.start + 1));
        let mut line = Line {
            text: hash((0, &without_spaces(text))),
            is_code,
            scope,
            depth: (code.len() - body).min(WEIGHTS.len()),
            ..Line::default()
        };
        let is_header = |index: &usize| open.binary_search_by_key(index, |it| it.start).is_ok();
        let above = (0..code.len())
            .rev()
            .take(SEARCHED_LINES)
            .filter(|it| !is_header(it));
        for (slot, index) in line.above.iter_mut().zip(above) {
            *slot = code[index];
        }
        if let Some(name) = definition_name(text).filter(|_| starts_statement) {
            open.push(Definition {
                indentation,
                scope: hash((scope, &without_spaces(name))),
                start: code.len(),
            });
        }
        code.extend(is_code.then_some(line.text));
        lines.push(line);
    }
    let mut below = [0; 3];
    for line in lines.iter_mut().rev() {
        line.below = below;
        if line.is_code {
            below = [line.text, below[0], below[1]];
        }
    }
    lines
}

/// Returns the indexes of the lines that a diff leaves unchanged, apart from white space.
fn diff(old: &[Line], new: &[Line]) -> HashMap<usize, usize> {
    let [before, after] = [old, new].map(|lines| {
        let texts = Vec::from_iter(lines.iter().map(|it| format!("{:x}\n", it.text)));
        Some(TextFile::new("", &texts.concat()))
    });
    let change = ChangedFile::compare(before, after);
    let old = (0..old.len()).filter(|it| !change.removed.contains(*it as u32 + 1));
    let new = (0..new.len()).filter(|it| !change.added.contains(*it as u32 + 1));
    old.zip(new).collect()
}

fn group_by_text(lines: &[Line]) -> HashMap<u64, Vec<usize>> {
    let mut groups = HashMap::<_, Vec<_>>::new();
    for (index, line) in lines.iter().enumerate() {
        groups.entry(line.text).or_default().push(index);
    }
    groups
}

/// Returns whether the same code leads up to two lines.
fn has_same_context(old: &Line, new: &Line) -> bool {
    let depth = match (old.scope == new.scope, old.depth) {
        (true, 0) => return new.depth == 0,
        (true, depth) => depth,
        (false, depth) => depth.max(new.depth).max(1),
    };
    old.above[..depth] == new.above[..depth]
}

fn similarity(old: &[u64; 3], new: &[u64; 3]) -> u32 {
    let equal = (0..WEIGHTS.len()).filter(|it| old[*it] == new[*it]);
    equal.map(|it| WEIGHTS[it]).sum()
}

/// The place of an old line in the new version.
#[derive(Clone, Copy)]
pub(super) struct Successor {
    pub(super) line: u32,
    /// Whether the code that leads up to it is unchanged too.
    pub(super) has_same_context: bool,
}

/// Returns the successor of each old line that has one. No two lines have the same.
pub(super) fn follow(old: &TextFile, new: &TextFile) -> HashMap<u32, Successor> {
    let (old, new) = (describe(old), describe(new));
    let (unchanged, old_groups, new_groups) =
        (diff(&old, &new), group_by_text(&old), group_by_text(&new));
    let (mut successors, mut taken) = (HashMap::new(), HashSet::new());
    for (text, before) in &old_groups {
        let Some(after) = new_groups.get(text) else {
            continue;
        };
        let count = before.len().saturating_mul(after.len());
        let mut pairs = Vec::new();
        for &from in before {
            match count <= COMPARED_PAIRS {
                true => pairs.extend(after.iter().map(|to| (from, *to))),
                false => pairs.extend(unchanged.get(&from).map(|to| (from, *to))),
            }
        }
        let is_unchanged = |from, to| unchanged.get(&from) == Some(&to);
        pairs.retain(|&(from, to)| {
            let (old, new) = (&old[from], &new[to]);
            let is_reordered =
                count == 1 && (new.depth == 0 || old_groups.contains_key(&new.above[0]));
            let has_stayed = is_unchanged(from, to) || is_reordered || old.above[0] == new.above[0];
            old.scope == new.scope && has_stayed || has_same_context(old, new)
        });
        pairs.sort_by_cached_key(|&(from, to)| {
            let (old, new) = (&old[from], &new[to]);
            let score = 2 * similarity(&old.above, &new.above)
                + similarity(&old.below, &new.below)
                + DIFF_WEIGHT * u32::from(is_unchanged(from, to));
            Reverse((old.scope == new.scope, score))
        });
        for (from, to) in pairs {
            if let Entry::Vacant(entry) = successors.entry(from as u32 + 1)
                && taken.insert(to)
            {
                entry.insert(Successor {
                    line: to as u32 + 1,
                    has_same_context: has_same_context(&old[from], &new[to]),
                });
            }
        }
    }
    successors
}

/// Returns the lines that a change adds, and the new code that its diff pairs with an equal line of
/// other code.
pub fn new_lines(change: &ChangedFile) -> LineSet {
    let (Some(old), Some(new)) = (&change.old, &change.new) else {
        return change.added.clone();
    };
    let kept: HashSet<_> = follow(old, new).into_values().map(|it| it.line).collect();
    let is_new =
        |line: &u32| !kept.contains(line) && new.line(*line).contains(char::is_alphanumeric);
    let hidden = (1..=new.line_count())
        .filter(is_new)
        .map(|line| line..=line);
    hidden
        .chain(change.added.ranges().iter().cloned())
        .collect()
}

/// Returns the number that a line has in another version of its file, unless it was edited or removed.
pub fn follow_line(old: &TextFile, new: &TextFile, line: u32) -> Option<u32> {
    match old.text() == new.text() {
        true => Some(line),
        false => follow(old, new).get(&line).map(|it| it.line),
    }
}
