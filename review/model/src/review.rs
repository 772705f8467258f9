//! One review: a first pass over each part of the change, a second pass over its findings, and the summary.

use std::collections::HashSet;

use futures_util::future::join_all;
use scan_core::{SkipReason, Skipped};

use crate::excerpts::{Excerpts, Part};
use crate::prompt::{Material, TYPES};
use crate::response::Response;
use crate::session::{Failure, REFITS, Room, Session};
use crate::{Model, Outcome, RankedFinding, Request};

/// The lowest score, out of 10, with which a finding passes verification.
pub(crate) const PASSING_SCORE: f64 = 6.0;

/// The most findings of the model, and of rules, that one second pass checks.
const VERIFIED: [usize; 2] = [30, 10];
/// The most refused requests of a review.
const REFUSALS: usize = 16;

/// Keeps the most important findings, and returns the files of the others.
fn keep_best(findings: &mut Vec<RankedFinding>, count: usize) -> Vec<String> {
    *findings = crate::finding::merge_equal(std::mem::take(findings));
    findings
        .drain(count.min(findings.len())..)
        .map(|it| it.finding.path)
        .collect()
}

impl Model {
    /// Reviews a change within about twelve minutes. Secrets are removed from all that is sent.
    #[boxed::future]
    pub async fn review(&self, request: Request) -> Outcome {
        let (session, mut outcome) = (Session::new(self, &request.options), Outcome::default());
        if TYPES.iter().any(|it| request.types.contains(&it.0)) {
            outcome.problems.clone_from(&session.problems);
            match self.prepare(request).await {
                Ok((mut material, excerpts)) => {
                    match self.search_hub(&material.request).await {
                        Ok(knowledge) => material.knowledge = knowledge,
                        Err(error) => outcome.problems.push(format!(
                            "DevFlow Hub {error}, so its knowledge was not used."
                        )),
                    }
                    let run = Run {
                        model: self,
                        session: &session,
                        material: &material,
                    };
                    Box::pin(run.review(excerpts, &mut outcome)).await;
                }
                Err(problem) => outcome.problems.push(problem),
            }
        }
        let mut seen = HashSet::new();
        outcome.problems.retain(|it| seen.insert(it.clone()));
        outcome
            .left_out
            .extend(keep_best(&mut outcome.findings, self.config.max_findings));
        (outcome.model, outcome.usage) = session.spent();
        outcome
    }
}

struct Run<'a> {
    model: &'a Model,
    session: &'a Session<'a>,
    material: &'a Material,
}

impl Run<'_> {
    async fn review(&self, mut excerpts: Excerpts, outcome: &mut Outcome) {
        let (request, mut summaries) = (&self.material.request, Vec::new());
        let result = self
            .review_parts(&mut excerpts, outcome, &mut summaries)
            .await;
        outcome.skipped = std::mem::take(&mut excerpts.skipped);
        let unsent = excerpts.unsent();
        for (index, file) in request.files.iter().enumerate() {
            let path = file.path();
            if outcome.skipped.iter().any(|it| it.path == path) {
                continue;
            } else if unsent.contains(&index) {
                outcome.skipped.extend(match result {
                    Ok(()) | Err(Failure::Budget | Failure::TimeLimit) => Some(
                        Skipped::new(path, SkipReason::TooLarge)
                            .because("beyond the limit of one review"),
                    ),
                    Err(Failure::Overflow) => Some(
                        Skipped::new(path, SkipReason::Truncated)
                            .because("beyond the model's context"),
                    ),
                    Err(_) => None,
                });
            } else if !excerpts.failed.contains(&index) {
                outcome.reviewed.push(path.to_owned());
            }
        }
        let is_update = !request.earlier_summary.is_empty();
        if !is_update {
            outcome.summary = summaries.first().cloned().unwrap_or_default();
        }
        if let Err(failure) = result {
            outcome.is_interrupted =
                matches!(&failure, Failure::Request(error) if error.is_transient());
            return outcome.problems.push(failure.to_string());
        } else if !unsent.is_empty() {
            let count = unsent.len();
            outcome.problems.push(format!(
                "The change is too large; files that were not reviewed whole: {count}."
            ));
        }
        if summaries.len() > 1 || is_update && (!summaries.is_empty() || request.files.is_empty()) {
            match self.summarize(&summaries, outcome).await {
                Ok(summary) => outcome.summary = summary,
                Err(failure) => outcome.problems.push(format!(
                    "The summary covers only a part of the change. {failure}"
                )),
            }
        }
    }

    /// Reviews parts up to the limit of requests. Those that got no response stay in `excerpts`.
    async fn review_parts(
        &self,
        excerpts: &mut Excerpts,
        outcome: &mut Outcome,
        summaries: &mut Vec<String>,
    ) -> Result<(), Failure> {
        let (mut left, mut refits, mut refusals) = (self.model.config.max_requests, 0, 0);
        while left > 0 && !excerpts.is_empty() {
            let room = self.session.room()?;
            let count = room.parallel.min(left);
            let parts = Vec::from_iter((0..count).map_while(|_| excerpts.take(room.code)));
            let mut requests = Vec::new();
            for part in &parts {
                requests.push(Box::pin(self.review_part(part, room)));
            }
            let (results, mut failures, mut unanswered) =
                (join_all(requests).await, Vec::new(), Vec::new());
            for (part, result) in parts.into_iter().zip(results) {
                let response = match result {
                    Ok(response) => response,
                    Err(failure) if failure.is_refusal() && refusals < REFUSALS => {
                        refusals += 1;
                        if let [file] = part.files[..] {
                            let path = self.material.request.files[file].path();
                            excerpts.skipped.push(
                                Skipped::new(path, SkipReason::Truncated)
                                    .because("the model's endpoint refused it"),
                            );
                            outcome.problems.push(failure.to_string());
                        } else {
                            excerpts.halve(&part);
                            unanswered.push(part);
                            left += 1;
                        }
                        continue;
                    }
                    Err(failure) => {
                        failures.push(failure);
                        unanswered.push(part);
                        continue;
                    }
                };
                left -= 1;
                if let Some(problem) = response.problem {
                    outcome.problems.push(problem);
                    excerpts.failed.extend(part.files);
                }
                outcome.findings.extend(response.findings);
                outcome.walkthrough.extend(response.walkthrough);
                outcome.closed.extend(response.closed);
                outcome.advice.extend(response.advice);
                outcome.left_out.extend(response.left_out);
                outcome.unplaced += response.unplaced;
                outcome.rejected += response.rejected;
                summaries.extend(Some(response.summary).filter(|it| !it.is_empty()));
            }
            excerpts.put_back(unanswered);
            refits += usize::from(!failures.is_empty());
            if let Some(failure) = failures
                .into_iter()
                .find(|it| !it.needs_refit() || refits > REFITS)
            {
                return Err(failure);
            }
        }
        Ok(())
    }

    async fn review_part(&self, part: &Part, room: Room) -> Result<Response, Failure> {
        let (request, config) = (&self.material.request, &self.model.config);
        let (prompt, tools) = (self.material.review(part, room), request.tools.as_ref());
        let first = match self.session.ask(prompt, tools).await {
            Err(failure) if failure.is_of_output() => {
                return Ok(Response {
                    problem: Some(failure.to_string()),
                    ..Response::default()
                });
            }
            output => output?,
        };
        let mut response = Response::parse(&first, request, part);
        response.left_out = keep_best(&mut response.findings, config.max_findings.max(VERIFIED[0]));
        let of_rules = request
            .rule_findings
            .iter()
            .enumerate()
            .filter(|it| request.shows(part, &it.1.path));
        let of_rules = Vec::from_iter(of_rules.take(VERIFIED[1]));
        if !config.verify || response.findings.is_empty() && of_rules.is_empty() {
            return Ok(response);
        }
        let findings = std::mem::take(&mut response.findings);
        let all = Vec::from_iter(
            findings
                .iter()
                .map(|it| &it.finding)
                .chain(of_rules.iter().map(|it| it.1)),
        );
        let prompt = self
            .material
            .verification(part, &first.evidence, &all, room);
        let (output, failure) = match self.session.ask(prompt, tools).await {
            Ok(output) => {
                let failure = output.failure();
                (Some(output), failure)
            }
            Err(_) if findings.is_empty() => return Ok(response),
            Err(failure) if failure.is_of_output() => (None, failure),
            Err(failure) => return Err(failure),
        };
        for ((index, _), id) in of_rules.into_iter().zip(findings.len() + 1..) {
            let opinion = output.as_ref().and_then(|it| it.opinion(id));
            response.advice.extend(opinion.map(|it| (index, it)));
        }
        for (index, finding) in findings.into_iter().enumerate() {
            match output.as_ref().and_then(|it| it.score(index + 1)) {
                Some(score) if score >= PASSING_SCORE => response.findings.push(RankedFinding {
                    rank: finding.rank + score as u32,
                    ..finding
                }),
                Some(_) => response.rejected += 1,
                None => {
                    response.problem = Some(format!(
                        "Findings that could not be verified were left out. {failure}"
                    ))
                }
            }
        }
        Ok(response)
    }

    async fn summarize(&self, summaries: &[String], outcome: &Outcome) -> Result<String, Failure> {
        let prompt = self
            .material
            .summary(summaries, &outcome.walkthrough, self.session.room()?);
        let output = self.session.ask(prompt, None).await?;
        Some(output.summary())
            .filter(|it| !it.is_empty())
            .ok_or(output.failure())
    }
}
