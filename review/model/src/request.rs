//! The input and the result of a review.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use scan_core::{Category, ChangedFile, Finding, Skipped, TextFile};
use scan_secrets::CustomRules;

use crate::excerpts::Part;
use crate::{OpenFinding, RankedFinding, Tools, Usage, Verdict};

/// A repository's choices for the model. `None` takes the server's.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Options {
    /// The model. One that the server does not allow is reported in [`Outcome::problems`].
    pub model: Option<String>,
    /// The temperature, from 0 to 2.
    pub temperature: Option<f64>,
    /// The most tokens of one response.
    pub max_tokens: Option<u32>,
}

/// An earlier review comment on one of the changed files.
#[derive(Clone, Debug)]
pub struct Comment {
    /// The file.
    pub path: String,
    /// The text.
    pub body: String,
}

/// A change to review.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// The repository, as `owner/name`.
    pub repository: String,
    /// Its id, by which Hub authorises a search, since names are reused.
    pub repository_id: i64,
    /// Whether anonymous clients cannot read it.
    pub is_private: bool,
    /// The pull request's title.
    pub title: String,
    /// Its description.
    pub description: String,
    /// The title and the text of each linked issue.
    pub issues: Vec<String>,
    /// The paths of the whole change, each with its note from an earlier walkthrough or an empty text.
    pub outline: BTreeMap<String, String>,
    /// The summary so far, if only a part of the change is reviewed again.
    pub earlier_summary: String,
    /// The model's open findings.
    pub open_findings: Vec<OpenFinding>,
    /// Findings of rules, on which the second pass gives its opinion.
    pub rule_findings: Vec<Finding>,
    /// Findings that the team dismissed, the most relevant first.
    pub dismissals: Vec<String>,
    /// The team's instructions for these files, from the base branch, the most important first.
    pub instructions: Vec<TextFile>,
    /// The language to write in; empty for the model's choice.
    pub language: String,
    /// The repository's own formats of secrets.
    pub secrets: CustomRules,
    /// The tools, if the model may look things up.
    pub tools: Option<Arc<dyn Tools>>,
    /// The changed text files to review.
    pub files: Vec<ChangedFile>,
    /// Some of `Style`, `Logic`, `Code` (security) and `Architecture`.
    pub types: Vec<Category>,
    /// The base branch's files that [`guideline_source`] accepts. The most relevant passages are used.
    pub guidelines: Vec<TextFile>,
    /// Earlier review comments by people, newest first.
    pub comments: Vec<Comment>,
    /// The repository's `knowledge_sources`, which DevFlow Hub is searched in. Empty for no search.
    pub knowledge_sources: Vec<String>,
    /// The repository's choices.
    pub options: Options,
}

impl Request {
    pub(crate) fn shows(&self, part: &Part, path: &str) -> bool {
        part.files.iter().any(|it| self.files[*it].path() == path)
    }

    /// Returns the open findings on which a part gives verdicts: all but those in the files of other parts.
    pub(crate) fn open_in<'a>(
        &'a self,
        part: &'a Part,
    ) -> impl Iterator<Item = (usize, &'a OpenFinding)> {
        self.open_findings
            .iter()
            .enumerate()
            .filter(move |(_, open)| {
                part.judges(self, &open.finding)
                    || self.files.iter().all(|it| it.path() != open.finding.path)
            })
    }

    pub(crate) fn redact(&self, file: &TextFile) -> TextFile {
        self.secrets.redact(file, &AtomicBool::new(false))
    }

    pub(crate) fn redact_text(&self, text: &str) -> String {
        self.redact(&TextFile::new("", text)).text().to_owned()
    }

    /// Removes secrets from everything but `files`, whose original lines identify findings.
    pub(crate) fn redact_background(&mut self) {
        let rules = Self {
            secrets: self.secrets.clone(),
            ..Self::default()
        };
        let texts = [
            &mut self.title,
            &mut self.description,
            &mut self.earlier_summary,
        ]
        .into_iter()
        .chain(&mut self.issues)
        .chain(self.open_findings.iter_mut().flat_map(|it| &mut it.replies))
        .chain(
            self.rule_findings
                .iter_mut()
                .flat_map(|it| [&mut it.title, &mut it.description]),
        )
        .chain(&mut self.dismissals)
        .chain(self.outline.values_mut())
        .chain(self.comments.iter_mut().map(|it| &mut it.body));
        for text in texts.filter(|it| !it.is_empty()) {
            *text = rules.redact_text(text);
        }
        for file in self.guidelines.iter_mut().chain(&mut self.instructions) {
            *file = rules.redact(file);
        }
    }
}

/// The result of a review, which may be partial.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// The new problems, the most important first.
    pub findings: Vec<RankedFinding>,
    /// The file of each further problem, for which there was no room.
    pub left_out: Vec<String>,
    /// The number of findings that named no code that the model had seen, or an unwanted type.
    pub unplaced: usize,
    /// The model's description of the change, as untrusted plain text.
    pub summary: String,
    /// One such sentence for each file.
    pub walkthrough: BTreeMap<String, String>,
    /// The indexes of the [`Request::open_findings`] that no longer stand, each with its verdict and the reason.
    pub closed: Vec<(usize, Verdict, String)>,
    /// The model's opinions on [`Request::rule_findings`], by index.
    pub advice: Vec<(usize, String)>,
    /// The number of findings that the second pass rejected.
    pub rejected: usize,
    /// The cost.
    pub usage: Usage,
    /// The name of the model.
    pub model: String,
    /// The files that the model reviewed whole.
    pub reviewed: Vec<String>,
    /// The files that were left out.
    pub skipped: Vec<Skipped>,
    /// Sentences that say why the result is partial. Empty if it is complete.
    pub problems: Vec<String>,
    /// Whether it stopped at a failure of the endpoint that may pass.
    pub is_interrupted: bool,
}
