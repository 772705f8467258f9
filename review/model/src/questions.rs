//! Single questions to the model: those of people, and that of an evaluation.

use scan_core::{Finding, excerpt};

use crate::excerpts::Part;
use crate::review::PASSING_SCORE;
use crate::session::{REFITS, Session};
use crate::{Model, Options, Request, Usage, prompt};

/// The most characters of an answer.
const ANSWER_CHARS: usize = 6000;

/// The subject of a question.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Subject {
    /// Any comment.
    #[default]
    Comment,
    /// A reply to one of the model's findings, which it may withdraw.
    Finding,
    /// A failed job, whose log is the question's text.
    FailedJob,
}

/// A comment that is addressed to the model.
#[derive(Clone, Debug, Default)]
pub struct Question {
    /// Its subject.
    pub subject: Subject,
    /// A sentence that says where it was written.
    pub place: String,
    /// The comments before it, oldest first, each with its author.
    pub history: Vec<String>,
    /// Its text.
    pub text: String,
}

/// The reply to a [`Question`].
#[derive(Clone, Debug)]
pub struct Answer {
    /// Whether the model withdraws the finding.
    pub withdraws: bool,
    /// Untrusted text. Empty if the comment needs no reply.
    pub text: String,
    /// The name of the model.
    pub model: String,
    /// The cost.
    pub usage: Usage,
}

impl Model {
    /// Answers a question about a change, or returns a sentence that says why it cannot.
    #[boxed::future]
    pub async fn answer(&self, request: Request, mut question: Question) -> Result<Answer, String> {
        let session = Session::new(self, &request.options);
        let (material, mut excerpts) = self.prepare(request).await?;
        let (request, mut refits) = (&material.request, 0);
        for text in question.history.iter_mut().chain([&mut question.text]) {
            *text = request.redact_text(text);
        }
        let output = loop {
            let room = session.room().map_err(|it| it.to_string())?;
            let part: Part = excerpts.take(room.code * 2 / 3).unwrap_or_default();
            let prompt = material.question(&part, &question, room);
            match Box::pin(session.ask(prompt, request.tools.as_ref())).await {
                Err(failure) if failure.needs_refit() && refits < REFITS => refits += 1,
                result => break result.map_err(|it| it.to_string())?,
            }
            excerpts.put_back(vec![part]);
        };
        let text = output.object["reply"]
            .as_str()
            .ok_or_else(|| output.failure().to_string())?;
        let (text, (model, usage)) = (
            excerpt(request.redact_text(text).trim(), ANSWER_CHARS),
            session.spent(),
        );
        Ok(Answer {
            withdraws: question.subject == Subject::Finding
                && output.object["verdict"] == "withdrawn",
            text,
            model,
            usage,
        })
    }

    /// Asks the default model whether one of some findings describes the bug that a commit's message names.
    #[boxed::future]
    pub async fn judge(
        &self,
        message: &str,
        findings: &[Finding],
    ) -> (Result<bool, String>, Usage) {
        let options = Options {
            temperature: Some(0.0),
            ..Options::default()
        };
        let session = Session::new(self, &options);
        let output = Box::pin(session.ask(prompt::judgement(message, findings), None)).await;
        let best = output.and_then(|output| {
            let scores = (1..=findings.len()).filter_map(|id| output.score(id));
            scores.reduce(f64::max).ok_or(output.failure())
        });
        let verdict = best
            .map(|it| it >= PASSING_SCORE)
            .map_err(|it| it.to_string());
        (verdict, session.spent().1)
    }
}
