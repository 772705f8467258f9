//! Parses the model's output.

use scan_core::excerpt;
use serde::Deserialize;
use serde_json::{Deserializer, Value};

use crate::context::one_line;
use crate::excerpts::Part;
use crate::finding::{Item, merge_equal};
use crate::session::Failure;
use crate::{RankedFinding, Request, Verdict};

/// The most findings that are read from one response.
const READ_FINDINGS: usize = 100;
/// The most characters of a note on a file.
const NOTE_CHARS: usize = 200;

/// The usable content of one response.
#[derive(Debug, Default)]
pub(crate) struct Response {
    pub(crate) findings: Vec<RankedFinding>,
    pub(crate) summary: String,
    pub(crate) walkthrough: Vec<(String, String)>,
    pub(crate) closed: Vec<(usize, Verdict, String)>,
    pub(crate) advice: Vec<(usize, String)>,
    pub(crate) unplaced: usize,
    pub(crate) left_out: Vec<String>,
    pub(crate) rejected: usize,
    /// The reason why it is incomplete.
    pub(crate) problem: Option<String>,
}

/// Returns the JSON value at the start of a text, and the text after it.
fn first_value(text: &str) -> Option<(Value, &str)> {
    let mut values = Deserializer::from_str(text).into_iter();
    let value = values.next()?.ok()?;
    Some((value, text.get(values.byte_offset()..)?))
}

/// Returns the complete findings of an output that was cut off.
fn salvage(text: &str) -> Vec<Value> {
    let text = text.split_once("\"findings\"").map_or("", |(_, rest)| rest);
    let mut rest = text.split_once('[').map_or("", |(_, rest)| rest);
    let next = || {
        let (value, after) = first_value(rest.trim_start().trim_start_matches(','))?;
        rest = after;
        Some(value)
    };
    std::iter::from_fn(next).take(READ_FINDINGS).collect()
}

/// The text that the model wrote.
#[derive(Debug)]
pub(crate) struct Output {
    /// Its JSON object, or null.
    pub(crate) object: Value,
    /// The results of the lookups that led to it.
    pub(crate) evidence: String,
    text: String,
    is_cut: bool,
}

impl Output {
    /// Parses an output. Reasoning, prose and a code fence around the object are ignored.
    pub(crate) fn parse(output: &str, is_cut: bool) -> Self {
        // The object itself may quote the tag.
        let answer = output
            .split_once("</think>")
            .filter(|_| !output.trim_start().starts_with('{'));
        let output = answer.map_or(output, |(_, answer)| answer);
        let output = output.find('{').map_or("", |start| &output[start..]);
        let object = first_value(output)
            .map(|(value, _)| value)
            .unwrap_or_default();
        Self {
            object,
            evidence: String::new(),
            text: output.to_owned(),
            is_cut,
        }
    }

    /// Returns the reason why something is missing from it.
    pub(crate) fn failure(&self) -> Failure {
        if self.is_cut {
            Failure::Cut
        } else {
            Failure::Malformed
        }
    }

    fn list(&self, key: &str) -> impl Iterator<Item = &Value> {
        self.object[key]
            .as_array()
            .into_iter()
            .flatten()
            .take(READ_FINDINGS)
    }

    pub(crate) fn summary(&self) -> String {
        one_line(self.object["summary"].as_str().unwrap_or_default())
    }

    /// Returns the reason that the entry with an id gives in a list.
    pub(crate) fn reason(&self, key: &str, id: usize) -> String {
        let entry = self.list(key).find(|it| it["id"] == id);
        one_line(
            entry
                .and_then(|it| it["reason"].as_str())
                .unwrap_or_default(),
        )
    }

    pub(crate) fn opinion(&self, id: usize) -> Option<String> {
        let opinion = if self.score(id)? >= crate::review::PASSING_SCORE {
            "agrees"
        } else {
            "doubts this"
        };
        Some(format!(
            "The model {opinion}. {}",
            self.reason("verdicts", id)
        ))
    }

    fn verdict(&self, id: usize) -> Verdict {
        let entry = self.list("open").find(|it| it["id"] == id);
        entry
            .and_then(|it| Verdict::deserialize(&it["verdict"]).ok())
            .unwrap_or_default()
    }

    /// Returns the score of the finding with an id, from 0 to 10.
    pub(crate) fn score(&self, id: usize) -> Option<f64> {
        let score = self.list("verdicts").find(|it| it["id"] == id)?["score"].as_f64();
        score.filter(|it| (0.0..=10.0).contains(it))
    }
}

impl Response {
    pub(crate) fn parse(output: &Output, request: &Request, part: &Part) -> Self {
        let listed = output.object["findings"].as_array();
        let values = listed.cloned().unwrap_or_else(|| salvage(&output.text));
        let items = Vec::from_iter(
            values
                .iter()
                .take(READ_FINDINGS)
                .map(|value| Item::deserialize(value).ok()),
        );
        let is_whole = listed.is_some() && items.iter().all(Option::is_some);
        let note = |index: &usize| {
            let path = request.files[*index].path();
            let note =
                output.list("walkthrough").find(|it| it["file"] == path)?["note"].as_str()?;
            Some((path.to_owned(), excerpt(&one_line(note), NOTE_CHARS)))
        };
        let verdicts = request.open_in(part).map(|(index, _)| {
            (
                index,
                output.verdict(index + 1),
                output.reason("open", index + 1),
            )
        });
        let closed = Vec::from_iter(verdicts.filter(|it| it.1 != Verdict::Stands));
        let mut findings = Vec::from_iter(
            items
                .into_iter()
                .filter_map(|item| item?.into_finding(request, part, &output.evidence)),
        );
        let unplaced = values.len() - findings.len();
        crate::open::remove_repeated(
            &mut findings,
            request
                .open_findings
                .iter()
                .enumerate()
                .filter(|(index, _)| closed.iter().all(|it| it.0 != *index))
                .map(|it| &it.1.finding),
        );
        Self {
            problem: (!is_whole).then(|| output.failure().to_string()),
            summary: output.summary(),
            walkthrough: part.files.iter().filter_map(note).collect(),
            closed,
            unplaced,
            findings: merge_equal(findings),
            ..Self::default()
        }
    }
}
