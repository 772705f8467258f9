//! The data by which rules decide, for some pull requests of one repository.
//!
//! The evaluator asks for one pull request's data of one kind. The first such question loads that kind for all pull
//! requests whose rules may need it, so a list costs as many statements as a single merge.

use std::collections::HashMap;
use std::sync::Arc;

use domain::statuses::Status;
use domain::{AccountId, Repository, TeamId, Unit, Viewer};
use frontend_core::error::error_chain;
use git_id::ObjectId;
use git_store::View;
use review_findings::Gate;
use review_protection::{
    BranchSettings, EffectiveRules, ExpectedCheck, Person, PullViolation, RequiredCheck,
    RequiredReviewer,
};
use review_pulls::{Attribution, OwnedFiles, Pull};
use review_reviews::StandingVerdict;
use runtime::BoxFuture;
use tokio::sync::{Mutex, OnceCell};
use tracker_core::query::distinct;
use tracker_core::{IssueId, Reviewer, Verdict};

use crate::approvals::needs_reviews;
use crate::error::{MergeError, Result};
use crate::{CheckSubject, Merger, RequiredRun};

/// Loads one value for each pull request, in their order.
type Loader<T> = for<'a> fn(&'a Inputs<'a>, &'a [&'a Pull]) -> BoxFuture<'a, Result<Vec<T>>>;

/// Returns whether the evaluation of a pull request under its rules may ask for a kind of data.
type Need = fn(&Pull, &EffectiveRules) -> bool;

type Loaded<T> = OnceCell<HashMap<IssueId, T>>;

/// The users and teams of a list of approvers.
type Approvers = (Vec<AccountId>, Vec<TeamId>);

/// The reviews of a pull request, and the people who take part in it.
#[derive(Clone, Debug)]
pub(crate) struct Opinions {
    pub(crate) verdicts: Vec<StandingVerdict>,
    pub(crate) requests: Vec<Reviewer>,
    pub(crate) initiators: Attribution,
    /// Its author and reviewers, among others.
    pub(crate) people: Arc<HashMap<AccountId, Person>>,
}

#[derive(Debug, Default)]
struct Cache {
    view: OnceCell<View>,
    person: OnceCell<Person>,
    lacks_key: OnceCell<bool>,
    approvers: Mutex<HashMap<Approvers, Option<u64>>>,
    team_names: OnceCell<HashMap<TeamId, String>>,
    statuses: Loaded<Vec<Status>>,
    expected_checks: Loaded<Vec<ExpectedCheck>>,
    required_runs: Loaded<Vec<RequiredRun>>,
    blockers: Loaded<u64>,
    opinions: Loaded<Opinions>,
    last_pushers: Loaded<Attribution>,
    contributors: Loaded<Option<Attribution>>,
    code_owners: Loaded<Vec<OwnedFiles>>,
    unresolved_threads: Loaded<u64>,
    violations: Loaded<Vec<PullViolation>>,
    gates: Loaded<Gate>,
    parents: Loaded<Option<u64>>,
}

/// The data of one evaluation. It is not kept beyond it.
#[derive(Debug)]
pub(crate) struct Inputs<'a> {
    pub(crate) merger: &'a Merger,
    pub(crate) viewer: &'a Viewer,
    pub(crate) repository: &'a Repository,
    pulls: Vec<&'a Pull>,
    /// The rules of each base branch.
    rules: HashMap<String, EffectiveRules>,
    /// The caller's snapshot, which has the pull request's commits.
    view: Option<&'a View>,
    cache: Box<Cache>,
}

fn has_review_rule(_: &Pull, rules: &EffectiveRules) -> bool {
    rules.iter().any(|rule| needs_reviews(rule))
}

impl<'a> Inputs<'a> {
    /// Reads the rules of some pull requests.
    #[boxed::future]
    pub(crate) async fn load(
        merger: &'a Merger,
        viewer: &'a Viewer,
        repository: &'a Repository,
        pulls: Vec<&'a Pull>,
    ) -> Result<Inputs<'a>> {
        let branches = distinct(pulls.iter().map(|it| it.base_branch.as_str()));
        let protection = &merger.protection;
        let rules = protection.rules_of_branches(repository, &branches).await?;
        let rules = branches.into_iter().map(str::to_owned).zip(rules).collect();
        Ok(Self::new(merger, viewer, repository, pulls, rules))
    }

    /// Starts with the rules of each base branch.
    pub(crate) fn new(
        merger: &'a Merger,
        viewer: &'a Viewer,
        repository: &'a Repository,
        pulls: Vec<&'a Pull>,
        rules: HashMap<String, EffectiveRules>,
    ) -> Self {
        Self {
            merger,
            viewer,
            repository,
            pulls,
            rules,
            view: None,
            cache: Box::default(),
        }
    }

    /// Starts with one pull request whose rules the caller has read.
    pub(crate) fn of_pull(
        merger: &'a Merger,
        (viewer, repository, pull): (&'a Viewer, &'a Repository, &'a Pull),
        rules: &EffectiveRules,
        view: Option<&'a View>,
    ) -> Self {
        let rules = HashMap::from([(pull.base_branch.clone(), rules.clone())]);
        Self {
            view,
            ..Self::new(merger, viewer, repository, vec![pull], rules)
        }
    }

    /// Returns the rules of a pull request's base branch.
    pub(crate) fn rules(&self, pull: &Pull) -> &EffectiveRules {
        &self.rules[&pull.base_branch]
    }

    /// Returns one pull request's value. If it cannot be loaded together with the others, as when their rows exceed a
    /// result or one of them cannot be read, each is loaded alone and has only its own error.
    async fn get<T: Clone>(
        &self,
        pull: &Pull,
        loaded: &Loaded<T>,
        need: Need,
        load: Loader<T>,
    ) -> Result<T> {
        let mut page = self.pulls.clone();
        page.retain(|it| need(it, self.rules(it)));
        let together = async {
            let mut all = HashMap::new();
            for pulls in page.chunks(crate::limits::PULLS_PER_QUERY as usize) {
                match load(self, pulls).await {
                    Ok(values) => all.extend(pulls.iter().map(|it| it.issue.id).zip(values)),
                    Err(error) if self.pulls.len() == 1 => return Err(error),
                    Err(error) => {
                        let error = error_chain(&error);
                        tracing::debug!(%error, "evaluating pull requests one by one");
                    }
                }
            }
            Ok(all)
        };
        if let Some(value) = loaded
            .get_or_try_init(|| together)
            .await?
            .get(&pull.issue.id)
        {
            return Ok(value.clone());
        }
        let alone = [pull];
        let value = load(self, &alone).await?.pop();
        value.ok_or(MergeError::NotFound)
    }

    #[boxed::future]
    pub(crate) async fn view(&self) -> Result<&View> {
        if let Some(view) = self.view {
            return Ok(view);
        }
        let open = self.merger.view(self.repository);
        self.cache.view.get_or_try_init(|| open).await
    }

    /// Returns the viewer as the rules see it.
    #[boxed::future]
    pub(crate) async fn person(&self) -> Result<Person> {
        let load = self.merger.protection.person(self.viewer, self.repository);
        Ok(self.cache.person.get_or_try_init(|| load).await?.clone())
    }

    /// Returns whether the site cannot sign commits.
    #[boxed::future]
    pub(crate) async fn lacks_key(&self) -> Result<bool> {
        let secrets = &self.merger.state().forge.secrets;
        let load = async { secrets.signing_key().await.map(|key| key.is_none()) };
        Ok(*self.cache.lacks_key.get_or_try_init(|| load).await?)
    }

    /// Counts the listed approvers who still have access, unless a team is among them.
    #[boxed::future]
    pub(crate) async fn approvers_left(&self, rule: &BranchSettings) -> Result<Option<u64>> {
        let listed = (
            Vec::from_iter(rule.approvers.users.iter().copied()),
            Vec::from_iter(rule.approvers.teams.iter().copied()),
        );
        let mut known = self.cache.approvers.lock().await;
        if let Some(count) = known.get(&listed) {
            return Ok(*count);
        }
        let repositories = &self.merger.state().forge.repositories;
        let left = repositories
            .admitted(self.repository, Unit::Code, &listed.0, &listed.1)
            .await?;
        let count = left.teams.is_empty().then_some(left.users.len() as u64);
        known.insert(listed, count);
        Ok(count)
    }

    /// Returns the names of the required reviewers' teams that the viewer sees.
    #[boxed::future]
    pub(crate) async fn team_names(&self) -> Result<&HashMap<TeamId, String>> {
        let mut teams = Vec::new();
        for rules in self.rules.values() {
            for rule in rules.iter() {
                teams.extend(rule.required_reviewers.iter().map(RequiredReviewer::team));
            }
        }
        let load = self
            .merger
            .protection
            .team_names(self.viewer, self.repository, &teams);
        Ok(self.cache.team_names.get_or_try_init(|| load).await?)
    }

    /// Returns the latest status of each context of the head.
    #[boxed::future]
    pub(crate) async fn statuses(&self, pull: &Pull) -> Result<Vec<Status>> {
        let need: Need = |pull, _| pull.is_open();
        let load: Loader<_> = |inputs, pulls| inputs.load_statuses(pulls);
        self.get(pull, &self.cache.statuses, need, load).await
    }

    /// Returns the checks of the base's workflows, if a required check is missing.
    #[boxed::future]
    pub(crate) async fn expected_checks(&self, pull: &Pull) -> Result<Vec<ExpectedCheck>> {
        let need: Need = |pull, rules| pull.is_open() && rules.requires_statuses();
        let load: Loader<_> = |inputs, pulls| inputs.load_expected_checks(pulls);
        self.get(pull, &self.cache.expected_checks, need, load)
            .await
    }

    /// Returns the runs of the workflows that its rules require.
    #[boxed::future]
    pub(crate) async fn required_runs(&self, pull: &Pull) -> Result<Vec<RequiredRun>> {
        let need: Need = |pull, rules| pull.is_open() && !rules.required_workflows().is_empty();
        let load: Loader<_> = |inputs, pulls| inputs.load_required_runs(pulls);
        self.get(pull, &self.cache.required_runs, need, load).await
    }

    /// Counts the open issues that block it, and that the viewer's account may read.
    #[boxed::future]
    pub(crate) async fn open_blockers(&self, pull: &Pull) -> Result<u64> {
        let need: Need = |pull, _| pull.is_open();
        let load: Loader<_> = |inputs, pulls| inputs.load_blockers(pulls);
        self.get(pull, &self.cache.blockers, need, load).await
    }

    #[boxed::future]
    pub(crate) async fn opinions(&self, pull: &Pull) -> Result<Opinions> {
        let load: Loader<_> = |inputs, pulls| inputs.load_opinions(pulls);
        self.get(pull, &self.cache.opinions, has_review_rule, load)
            .await
    }

    #[boxed::future]
    pub(crate) async fn last_pushers(&self, pull: &Pull) -> Result<Attribution> {
        let need: Need = |_, rules| rules.iter().any(|it| it.require_last_push_approval);
        let load: Loader<_> = |inputs, pulls| {
            let reviews = &inputs.merger.reviews;
            Box::pin(async move { Ok(reviews.last_pushers(inputs.repository, pulls).await?) })
        };
        self.get(pull, &self.cache.last_pushers, need, load).await
    }

    /// Returns those who pushed to it, if a bot opened it and somebody has approved it.
    #[boxed::future]
    pub(crate) async fn contributors(&self, pull: &Pull) -> Result<Option<Attribution>> {
        let load: Loader<_> = |inputs, pulls| inputs.load_contributors(pulls);
        self.get(pull, &self.cache.contributors, has_review_rule, load)
            .await
    }

    #[boxed::future]
    pub(crate) async fn code_owners(&self, pull: &Pull) -> Result<Vec<OwnedFiles>> {
        let need: Need = |_, rules| rules.iter().any(|it| it.require_code_owner_approval);
        let load: Loader<_> = |inputs, pulls| {
            let all = inputs.merger.pulls();
            Box::pin(async move { Ok(all.code_owners_of(inputs.repository, pulls).await?) })
        };
        self.get(pull, &self.cache.code_owners, need, load).await
    }

    #[boxed::future]
    pub(crate) async fn unresolved_threads(&self, pull: &Pull) -> Result<u64> {
        let need: Need = |_, rules| rules.iter().any(|it| it.require_resolved_threads);
        let load: Loader<_> = |inputs, pulls| {
            Box::pin(async move { Ok(inputs.merger.reviews.unresolved_threads(pulls).await?) })
        };
        self.get(pull, &self.cache.unresolved_threads, need, load)
            .await
    }

    /// Returns the rules that its commits break.
    #[boxed::future]
    pub(crate) async fn violations(&self, pull: &Pull) -> Result<Vec<PullViolation>> {
        let need: Need = |pull, rules| {
            pull.is_open()
                && rules
                    .with_push_rulesets()
                    .any(|it| it.ruleset.checks_commits())
        };
        let load: Loader<_> = |inputs, pulls| inputs.load_violations(pulls);
        self.get(pull, &self.cache.violations, need, load).await
    }

    #[boxed::future]
    pub(crate) async fn gate(&self, pull: &Pull) -> Result<Gate> {
        let need: Need =
            |pull, rules| pull.is_open() && rules.iter().any(|it| it.block_on_critical_findings);
        let load: Loader<_> = |inputs, pulls| {
            Box::pin(async move {
                Ok(match &inputs.merger.findings {
                    Some(findings) => findings.gates(inputs.repository, pulls).await?,
                    None => vec![Gate::Disabled; pulls.len()],
                })
            })
        };
        self.get(pull, &self.cache.gates, need, load).await
    }

    /// Returns the number of the pull request below it in a stack.
    #[boxed::future]
    pub(crate) async fn parent(&self, pull: &Pull) -> Result<Option<u64>> {
        let need: Need = |pull, _| pull.is_open();
        let load: Loader<_> = |inputs, pulls| {
            Box::pin(async move {
                let parents = inputs.merger.parents(inputs.repository, pulls).await?;
                Ok(Vec::from_iter(
                    parents.into_iter().map(|it| it.map(|it| it.number())),
                ))
            })
        };
        self.get(pull, &self.cache.parents, need, load).await
    }

    #[boxed::future]
    async fn load_statuses(&self, pulls: &[&Pull]) -> Result<Vec<Vec<Status>>> {
        let commits = Vec::from_iter(pulls.iter().map(|it| it.head()));
        let statuses = &self.merger.state().forge.statuses;
        let all = statuses
            .latest_in_one_query(self.repository.key, &commits)
            .await?;
        let heads = Vec::from_iter(commits.iter().map(ObjectId::to_string));
        let of_head =
            |head: &String| Vec::from_iter(all.iter().filter(|it| it.commit_id == *head).cloned());
        Ok(heads.iter().map(of_head).collect())
    }

    #[boxed::future]
    async fn load_expected_checks(&self, pulls: &[&Pull]) -> Result<Vec<Vec<ExpectedCheck>>> {
        let mut waiting = Vec::new();
        for &pull in pulls {
            let statuses = self.statuses(pull).await?;
            let checks = self.rules(pull).required_checks(&statuses);
            if checks.iter().any(RequiredCheck::is_missing) {
                waiting.push(CheckSubject::head(pull));
            }
        }
        let found = self
            .merger
            .expected_checks(self.repository, &waiting)
            .await?;
        let ids = waiting.iter().map(|it| it.pull.issue.id);
        let mut found: HashMap<_, _> = ids.zip(found).collect();
        Ok(pulls
            .iter()
            .map(|it| found.remove(&it.issue.id).unwrap_or_default())
            .collect())
    }

    #[boxed::future]
    async fn load_required_runs(&self, pulls: &[&Pull]) -> Result<Vec<Vec<RequiredRun>>> {
        let subjects = Vec::from_iter(pulls.iter().map(|it| CheckSubject::head(it)));
        let workflows = Vec::from_iter(pulls.iter().map(|it| self.rules(it).required_workflows()));
        self.merger
            .required_runs_of(self.repository, &subjects, &workflows)
            .await
    }

    #[boxed::future]
    async fn load_blockers(&self, pulls: &[&Pull]) -> Result<Vec<u64>> {
        let ids = Vec::from_iter(pulls.iter().map(|it| it.issue.id));
        Ok(self
            .merger
            .tracker()
            .open_blockers_of_all(self.viewer, &ids)
            .await?)
    }

    #[boxed::future]
    async fn load_opinions(&self, pulls: &[&Pull]) -> Result<Vec<Opinions>> {
        let (merger, mut awaiting, mut accounts) = (self.merger, Vec::new(), Vec::new());
        for pull in pulls {
            let rules = self.rules(pull);
            if rules.iter().any(|it| it.block_on_official_review_requests) {
                awaiting.push(pull.issue.id);
            }
            accounts.push(pull.issue.author_id);
        }
        let verdicts = merger.reviews.verdicts(self.repository, pulls).await?;
        let requests = merger.tracker().review_requests(&awaiting).await?;
        let initiators = merger.pulls().initiators(pulls).await?;
        accounts.extend(verdicts.iter().flatten().map(|it| it.reviewer));
        accounts.extend(requests.iter().filter_map(|(_, reviewer)| match reviewer {
            Reviewer::User(account) => Some(*account),
            Reviewer::Team(_) => None,
        }));
        let accounts = distinct(accounts);
        let people = Arc::new(merger.protection.people(self.repository, &accounts).await?);
        let all = pulls.iter().zip(verdicts).zip(initiators);
        let opinions = all.map(|((pull, verdicts), initiators)| {
            let own = requests.iter().filter(|it| it.0 == pull.issue.id);
            Opinions {
                verdicts,
                requests: own.map(|it| it.1).collect(),
                initiators,
                people: Arc::clone(&people),
            }
        });
        Ok(opinions.collect())
    }

    #[boxed::future]
    async fn load_contributors(&self, pulls: &[&Pull]) -> Result<Vec<Option<Attribution>>> {
        let (automated, mut approved) = (self.merger.pulls().automated(pulls).await?, Vec::new());
        for &pull in pulls {
            if automated.contains(&pull.issue.id) {
                let verdicts = self.opinions(pull).await?.verdicts;
                if verdicts.iter().any(|it| it.verdict == Verdict::Approved) {
                    approved.push(pull);
                }
            }
        }
        let reviews = &self.merger.reviews;
        let found = reviews.contributors(self.repository, &approved).await?;
        let ids = approved.iter().map(|it| it.issue.id);
        let mut found: HashMap<_, _> = ids.zip(found).collect();
        Ok(pulls.iter().map(|it| found.remove(&it.issue.id)).collect())
    }

    #[boxed::future]
    async fn load_violations(&self, pulls: &[&Pull]) -> Result<Vec<Vec<PullViolation>>> {
        let mut ranges = Vec::new();
        for pull in pulls {
            ranges.push(([pull.analysis.base, pull.head()], self.rules(pull)));
        }
        let (protection, view) = (&self.merger.protection, self.view().await?);
        Ok(protection
            .pull_violations(self.viewer, view, &ranges)
            .await?)
    }
}
