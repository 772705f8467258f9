//! Code owners: finding the CODEOWNERS file, resolving its names, and applying it to a pull request.

mod file;
mod parse;
mod resolve;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;

use domain::{AccountId, Repository, TeamId};
use file::{File, Location};
use frontend_content::decode_path;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::Services;
use git_store::View;
use parse::Rule;
use tracker_core::Reviewer;

use crate::error::Result;
use crate::limits::{CODEOWNERS_ERRORS, REVIEWERS};
use crate::{Analysis, Pull, Pulls};

pub use parse::LineError;

/// The changed files that one line of CODEOWNERS covers, and their owners.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OwnedFiles {
    /// The number of the line.
    pub line: usize,
    /// The users that it names.
    pub users: Vec<AccountId>,
    /// The teams that it names.
    pub teams: Vec<TeamId>,
    /// The files. A renamed file counts under both its paths.
    pub paths: Vec<String>,
    /// Why an owner of the line, or the whole file, cannot be used, as a sentence with the remedy.
    pub problem: Option<String>,
    /// Whether the problem leaves nobody who could approve.
    pub is_orphaned: bool,
    /// Whether the files are CODEOWNERS itself, whose change may be the remedy.
    pub is_repair: bool,
}

impl OwnedFiles {
    /// Returns an entry for CODEOWNERS itself and one for the other paths, as far as there are any.
    fn with_paths(&self, location: &Location, paths: Vec<String>) -> Vec<Self> {
        let is_own =
            |path: &String| *path == location.path || path.as_bytes() == location.content_path;
        let (own, others): (Vec<_>, Vec<_>) = paths.into_iter().partition(is_own);
        [(own, true), (others, false)]
            .into_iter()
            .filter(|(paths, _)| !paths.is_empty())
            .map(|(paths, is_repair)| Self {
                paths,
                is_repair,
                ..self.clone()
            })
            .collect()
    }
}

impl Pull {
    /// Returns whether the code owners of its head have yet to be requested.
    pub(crate) fn needs_owners(&self) -> bool {
        self.is_open() && !self.issue.is_draft && self.owners_head != self.head().to_string()
    }

    /// Notes some owners as requested, and returns those of them that are not in `requested`.
    pub(crate) fn take_owners(
        &mut self,
        owned: &[OwnedFiles],
        requested: &[Reviewer],
    ) -> Vec<Reviewer> {
        let users = owned
            .iter()
            .flat_map(|files| &files.users)
            .map(|id| Reviewer::User(*id));
        let teams = owned
            .iter()
            .flat_map(|files| &files.teams)
            .map(|id| Reviewer::Team(*id));
        let mut new = Vec::new();
        for owner in users.chain(teams) {
            if owner == Reviewer::User(self.issue.author_id)
                || self.requested_owners.contains(&owner)
            {
                continue;
            } else if new.len() == REVIEWERS {
                return new;
            }
            self.requested_owners.push(owner);
            new.extend(Some(owner).filter(|owner| !requested.contains(owner)));
        }
        self.owners_head = self.head().to_string();
        new
    }
}

impl Pulls {
    /// Returns the owners of a pull request's changed files, by the CODEOWNERS of its base. Files
    /// for which it names nobody are left out.
    #[boxed::future]
    pub async fn code_owners(
        &self,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<Vec<OwnedFiles>> {
        let view = View::open(&self.state().git, repository).await?;
        let mut owned = self
            .owners_of(repository, &view, &view, &pull.analysis)
            .await?;
        let author = pull.issue.author_id;
        let teams = Vec::from_iter(owned.iter().flat_map(|files| &files.teams).copied());
        let staffed = self.teams_with_members(&teams, author).await?;
        for files in &mut owned {
            if files.users.iter().any(|user| *user != author)
                || files.teams.iter().any(|team| staffed.contains(team))
            {
                continue;
            }
            if !files.teams.is_empty() {
                let line = files.line;
                files.problem = Some(format!(
                    "The teams on line {line} of CODEOWNERS have no member who can approve: add one."
                ));
            }
            files.is_orphaned = files.problem.is_some();
        }
        Ok(owned)
    }

    /// Like [`Self::code_owners`], with the base and the head in different views.
    pub(crate) async fn owners_of(
        &self,
        repository: &Repository,
        base: &View,
        head: &View,
        analysis: &Analysis,
    ) -> Result<Vec<OwnedFiles>> {
        let analysis = analysis.clone();
        let commit = analysis.base;
        let Some(file) = base
            .read(move |objects| File::read(objects, commit))
            .await?
        else {
            return Ok(Vec::new());
        };
        let mut owned = match_invalid_patterns(head, analysis.clone(), &file).await?;
        let (location, mut rules) = (file.location, file.rules);
        rules.extend(file.errors.iter().filter_map(Rule::recover));
        rules.extend(file.unreadable.is_some().then(Rule::for_all_files));
        rules.sort_by_key(|rule| rule.line);
        let matched = head.run(move |services| match_changes(services, &analysis, rules));
        let (rules, paths): (Vec<_>, Vec<_>) = matched.await?.into_iter().unzip();
        let owners = self.resolve(repository, base, &location, &rules).await?;
        let path = &location.path;
        let unreadable = file
            .unreadable
            .map(|remedy| format!("{path} cannot be read: {remedy}."));
        for (rule, paths) in rules.iter().zip(paths) {
            let line = rule.line;
            let mut files = OwnedFiles {
                line,
                problem: unreadable.clone(),
                ..OwnedFiles::default()
            };
            for (_, word) in &rule.owners {
                match owners.get(line, word) {
                    Some(Reviewer::User(id)) => files.users.push(id),
                    Some(Reviewer::Team(id)) => files.teams.push(id),
                    None => {
                        let remedy = owners.remedy(line, word);
                        files.problem = Some(format!(
                            "Line {line} of {path} names an owner who cannot approve: {remedy}."
                        ));
                    }
                }
            }
            if !rule.owners.is_empty() || files.problem.is_some() {
                owned.extend(files.with_paths(&location, paths));
            }
        }
        Ok(owned)
    }

    /// Returns the path of the CODEOWNERS file at a commit and its errors, if there is such a file.
    #[boxed::future]
    pub async fn codeowners_errors(
        &self,
        repository: &Repository,
        commit: ObjectId,
    ) -> Result<Option<(String, Vec<LineError>)>> {
        let view = View::open(&self.state().git, repository).await?;
        let Some(mut file) = view
            .read(move |objects| File::read(objects, commit))
            .await?
        else {
            return Ok(None);
        };
        let owners = self
            .resolve(repository, &view, &file.location, &file.rules)
            .await?;
        let words = file
            .rules
            .iter()
            .flat_map(|rule| rule.owners.iter().map(move |word| (rule, word)));
        let unknown = words.filter(|(rule, (_, name))| owners.get(rule.line, name).is_none());
        file.errors.extend(
            unknown
                .take(CODEOWNERS_ERRORS)
                .map(|(rule, (column, name))| LineError {
                    line: rule.line,
                    column: *column,
                    kind: "Unknown owner",
                    suggestion: owners.remedy(rule.line, name),
                    source: rule.source.clone(),
                }),
        );
        file.errors.sort_by_key(|error| (error.line, error.column));
        file.errors.truncate(CODEOWNERS_ERRORS);
        Ok(Some((file.location.path, file.errors)))
    }
}

/// Returns the changed files that lines with invalid patterns may mean. Their other owners remain.
async fn match_invalid_patterns(
    head: &View,
    analysis: Analysis,
    file: &File,
) -> Result<Vec<OwnedFiles>> {
    let rules = Vec::from_iter(file.errors.iter().filter_map(Rule::for_invalid_pattern));
    let mut owned = Vec::new();
    if rules.is_empty() {
        return Ok(owned);
    }
    let matched = head.run(move |services| match_changes(services, &analysis, rules));
    for (rule, paths) in matched.await? {
        let (line, path) = (rule.line, &file.location.path);
        let error = file.errors.iter().find(|error| error.line == line);
        let remedy = error.map_or("correct it", |error| error.suggestion.as_str());
        let files = OwnedFiles {
            line,
            problem: Some(format!(
                "Line {line} of {path} has an invalid pattern: {remedy}."
            )),
            ..OwnedFiles::default()
        };
        owned.extend(files.with_paths(&file.location, paths));
    }
    Ok(owned)
}

/// Returns the rules that decide about changed files, each with its files.
fn match_changes(
    services: &dyn Services,
    analysis: &Analysis,
    rules: Vec<Rule>,
) -> Result<Vec<(Rule, Vec<String>)>, ReadError> {
    let changes = analysis.changes(services)?;
    let sides = changes
        .iter()
        .flat_map(|change| [&change.before, &change.after])
        .flatten();
    let mut by_rule: BTreeMap<usize, Vec<String>> = BTreeMap::new();
    for path in BTreeSet::from_iter(sides.map(|side| decode_path(&side.path))) {
        if services.cancel().load(Ordering::Relaxed) {
            return Err(ReadError::Cancelled);
        }
        let names: Vec<_> = path.split('/').map(|name| name.chars().collect()).collect();
        if let Some(index) = rules.iter().rposition(|rule| rule.pattern.matches(&names)) {
            by_rule.entry(index).or_default().push(path);
        }
    }
    let rules = rules.into_iter().enumerate();
    Ok(rules
        .filter_map(|(index, rule)| Some((rule, by_rule.remove(&index)?)))
        .collect())
}
