//! The project knowledge that accompanies the code: the few passages that share most words with it.

use std::collections::{HashMap, HashSet};

use scan_core::{TextFile, excerpt, is_vendored_path};

/// The most characters of one passage.
const PASSAGE_CHARS: usize = 700;
/// The most passages that are ranked.
const MAX_PASSAGES: usize = 2000;

/// Returns the knowledge source that a file belongs to: `project_docs` or `team_standards`.
pub fn guideline_source(path: &str) -> Option<&'static str> {
    let path = path.to_ascii_lowercase();
    let (directory, name) = path.rsplit_once('/').unwrap_or(("", &path));
    let (stem, extension) = name.rsplit_once('.').unwrap_or((name, "txt"));
    let stem = stem.replace(['-', '_'], "");
    let is_decision =
        |name: &str| matches!(name, "adr" | "adrs" | "decisions" | "decision-records");
    match stem.as_str() {
        _ if !matches!(extension, "md" | "rst" | "txt" | "adoc") || is_vendored_path(&path) => None,
        "contributing" | "style" | "styleguide" | "codestyle" | "codingstyle"
        | "codingstandards" | "codingguidelines" | "conventions" | "guidelines" | "hacking"
        | "agents" => Some("team_standards"),
        _ if directory.split('/').any(is_decision) => Some("team_standards"),
        "architecture" | "design" => Some("project_docs"),
        _ => None,
    }
}

/// Returns a text as one short line without secrets.
pub(crate) fn one_line(text: &str) -> String {
    let redacted = scan_secrets::redact(&TextFile::new("", &excerpt(text, 20 * PASSAGE_CHARS)));
    excerpt(
        &Vec::from_iter(redacted.text().split_whitespace()).join(" "),
        PASSAGE_CHARS,
    )
}

fn words(text: &str) -> HashSet<String> {
    let words = text
        .split(|it: char| !it.is_alphanumeric())
        .filter(|word| word.len() > 2);
    words.map(str::to_lowercase).collect()
}

/// The passages of the guidelines, each with its words.
#[derive(Debug, Default)]
pub(crate) struct Guidelines(Vec<Passage>);

#[derive(Debug)]
struct Passage {
    text: String,
    words: HashSet<String>,
    is_standard: bool,
}

impl Guidelines {
    /// Splits redacted files at headings, and long sections at paragraphs.
    pub(crate) fn new(files: &[TextFile]) -> Self {
        let mut passages = Vec::new();
        for file in files {
            let mut texts = Vec::<String>::new();
            for paragraph in file
                .text()
                .split("\n\n")
                .map(str::trim)
                .filter(|it| !it.is_empty())
            {
                match texts.last_mut() {
                    Some(last)
                        if !paragraph.starts_with('#')
                            && last.len() + paragraph.len() < PASSAGE_CHARS =>
                    {
                        *last = format!("{last} {paragraph}");
                    }
                    _ => texts.push(paragraph.to_owned()),
                }
            }
            let is_standard = guideline_source(&file.path) == Some("team_standards");
            let room = MAX_PASSAGES - passages.len();
            passages.extend(texts.into_iter().take(room).map(|text| Passage {
                words: words(&text),
                text: one_line(&format!("{}: {text}", file.path)),
                is_standard,
            }));
        }
        Self(passages)
    }

    /// Returns the passages by their relevance to some code. Rare words count most, and standards more than
    /// other documents. A passage must share a word.
    pub(crate) fn ranked(&self, code: &str) -> Vec<&str> {
        let (wanted, mut frequency) = (words(code), HashMap::<&str, f64>::new());
        for word in self.0.iter().flat_map(|passage| &passage.words) {
            *frequency.entry(word).or_default() += 1.0;
        }
        let score = |passage: &Passage| {
            let shared = passage.words.intersection(&wanted);
            let sum: f64 = shared
                .map(|word| (self.0.len() as f64 / frequency[word.as_str()]).ln_1p())
                .sum();
            if passage.is_standard { 2.0 * sum } else { sum }
        };
        let mut scored = Vec::from_iter(
            self.0
                .iter()
                .map(|passage| (score(passage), passage.text.as_str())),
        );
        scored.retain(|(score, _)| *score > 0.0);
        scored.sort_by(|one, other| other.0.total_cmp(&one.0));
        scored.into_iter().map(|(_, text)| text).collect()
    }
}
