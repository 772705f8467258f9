//! `devflow review evaluate`: measures a model on a local repository's reversed bug fixes and ordinary commits.
//!
//! The reviewing model sees no commit message and no change of a test, which would give a bug away.

mod cases;
mod score;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use async_trait::async_trait;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::{Cache, CachedServices, Services};
use review_model::{Model, ToolCall, Tools, Usage};
use scan_core::{Finding, Level, excerpt};

pub use self::cases::Case;
use self::cases::NAMED_FILES;
use self::score::Verdict;
pub use self::score::{CaseResult, Score};
use crate::model::input;
use crate::model::tools::{FAILED, Lookup};
use crate::settings::Settings;

/// The reason why an evaluation cannot run.
#[derive(Debug, thiserror::Error)]
pub enum EvaluationError {
    /// An object could not be read.
    #[error("read the repository, which must not be a partial clone")]
    Read(#[from] ReadError),
    /// The configuration file, and its error.
    #[error("{0}: {1}")]
    Settings(String, String),
    /// A named commit is unfit.
    #[error(
        "the commit {0} needs a parent, and changes in 1 to {NAMED_FILES} source files that are not tests"
    )]
    Unfit(ObjectId),
}

#[derive(Clone)]
struct Local(Objects);

impl fmt::Debug for Local {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Local")
    }
}

impl Local {
    fn run<T>(&self, work: impl FnOnce(&dyn Services) -> T) -> T {
        work(&CachedServices {
            objects: &self.0,
            cache: &Cache::default(),
            cancel: &AtomicBool::new(false),
        })
    }
}

#[derive(Debug)]
struct LocalTools(Local, Lookup);

#[async_trait]
impl Tools for LocalTools {
    async fn call(&self, call: ToolCall) -> String {
        let result = self.0.run(|services| self.1.run(services, &call));
        result.unwrap_or_else(|_| FAILED.to_owned())
    }
}

/// An evaluation on one repository. Its methods block on the disk, so it is not for use in a server.
#[derive(Debug)]
pub struct Evaluation {
    repository: Local,
    tip: ObjectId,
    settings: Settings,
}

impl Evaluation {
    /// Starts an evaluation with the settings and instructions of the commit `tip`.
    pub fn new(objects: Objects, tip: ObjectId) -> Result<Self, EvaluationError> {
        match Settings::read(&objects, &tip)? {
            (_, Some(error)) => {
                let line = error.line.map(|it| format!(":{it}")).unwrap_or_default();
                Err(EvaluationError::Settings(error.file + &line, error.message))
            }
            (mut settings, None) => {
                (settings.enabled, settings.llm_config.model) = (true, None);
                Ok(Self {
                    repository: Local(objects),
                    tip,
                    settings,
                })
            }
        }
    }

    /// Returns cases for the named `fixes`, and for the first small `bugs` fixes and `ordinary` commits of a history.
    pub fn cases(
        &self,
        history: &[ObjectId],
        fixes: &[ObjectId],
        bugs: usize,
        ordinary: usize,
    ) -> Result<Vec<Case>, EvaluationError> {
        let read = |id, is_bug, is_named| {
            self.repository
                .run(|it| Case::read(it, &self.settings, id, is_bug, is_named))
        };
        let (mut cases, mut wanted) = (Vec::new(), [ordinary, bugs]);
        for id in fixes {
            cases.push(read(*id, true, true)?.ok_or(EvaluationError::Unfit(*id))?);
        }
        for id in history.iter().filter(|it| !fixes.contains(it)) {
            let commit = self.repository.0.commit(id)?;
            let kind = commit.and_then(|it| cases::is_fix(&String::from_utf8_lossy(&it.message)));
            if let Some(is_bug) = kind.filter(|it| wanted[usize::from(*it)] > 0)
                && let Some(case) = read(*id, is_bug, false)?
                && !case.repeats(&cases)
            {
                wanted[usize::from(is_bug)] -= 1;
                cases.push(case);
            }
        }
        Ok(cases)
    }

    fn is_commented(&self, finding: &Finding) -> bool {
        let has_fix = finding.fix.is_some() && self.settings.offers_fix(finding.category);
        self.settings
            .level(finding.category, finding.severity)
            .is_some_and(|it| it > Level::Info || has_fix)
    }

    /// Reviews a case like a pull request, and has `judge` compare the comments on a bug with its fix.
    #[boxed::future]
    pub async fn run(
        &self,
        case: Case,
        model: &Model,
        judge: &Model,
    ) -> Result<CaseResult, EvaluationError> {
        let mut request = input::request(case.files, &self.settings);
        self.repository
            .run(|it| input::add_documents(it, &self.tip, &self.settings, &mut request))?;
        "Update the code".clone_into(&mut request.title);
        // Hub knows no local repository.
        request.knowledge_sources.clear();
        if self.settings.lookups {
            let lookup = Lookup {
                commit: case.head,
                ignore: self.settings.ignore.clone(),
                secrets: request.secrets.clone(),
            };
            request.tools = Some(Arc::new(LocalTools(self.repository.clone(), lookup)));
        }
        let (count, mut judge_usage) = (request.files.len(), Usage::default());
        let mut outcome = model.review(request).await;
        let findings = Vec::from_iter(
            outcome
                .findings
                .drain(..)
                .map(|it| it.finding)
                .filter(|it| self.is_commented(it)),
        );
        outcome
            .problems
            .extend(outcome.skipped.iter().map(ToString::to_string));
        let verdict = match (case.is_bug, findings.is_empty()) {
            _ if outcome.reviewed.len() < count => Verdict::NotChecked,
            (false, true) => Verdict::Quiet,
            (false, false) => Verdict::FalseAlarm,
            (true, true) => Verdict::Missed,
            (true, false) => {
                let (judgement, usage) = judge.judge(&case.message, &findings).await;
                judge_usage = usage;
                match judgement {
                    Ok(true) => Verdict::Found,
                    Ok(false) => Verdict::Unrelated,
                    Err(cause) => {
                        outcome
                            .problems
                            .push(format!("The comments were not judged. {cause}"));
                        Verdict::NotChecked
                    }
                }
            }
        };
        Ok(CaseResult {
            commit: case.commit.to_string(),
            subject: excerpt(case.message.lines().next().unwrap_or_default(), 100),
            is_bug: case.is_bug,
            verdict,
            comments: findings
                .iter()
                .map(|it| format!("{}:{}: {}", it.path, it.line, it.title))
                .collect(),
            rejected: outcome.rejected,
            problems: outcome.problems,
            usage: outcome.usage,
            judge_usage,
        })
    }
}
