//! Code owners: finding the CODEOWNERS file, resolving its names, and applying it to a pull request.

mod file;
mod matching;
mod parse;
mod pattern;
mod resolve;
mod syntax;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;

use domain::{AccountId, Repository, TeamId};
use file::{File, Location};
use frontend_content::decode_path;
use git_id::ObjectId;
use git_store::{View, ViewError};
use matching::match_paths;
use parse::{Effect, Line, is_owner, role};
use resolve::Owners;
use tracker_core::Reviewer;
use tracker_core::query::distinct;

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
    /// The users who have a role that it names. They can approve, but are not requested.
    pub role_members: BTreeSet<AccountId>,
    /// The number of owners who must approve; 0 in an optional section.
    pub approvals: usize,
    /// The files. A renamed file counts under both its paths.
    pub paths: Vec<String>,
    /// Why an owner of the line, or the whole file, cannot be used, as a sentence with the remedy.
    pub problem: Option<String>,
    /// Whether the problem leaves too few who could approve.
    pub is_orphaned: bool,
    /// Whether the files are CODEOWNERS itself, whose change may be the remedy.
    pub is_repair: bool,
    /// Whether the problem is the size of the pull request, and not CODEOWNERS.
    pub is_unlisted: bool,
}

impl OwnedFiles {
    /// Stands for changes that are too many or too deep to be matched with owners.
    fn unlisted() -> Self {
        let problem = "The changed files are too many or too deeply nested to find their owners; split the pull request.";
        Self {
            approvals: 1,
            paths: vec!["(too many files to check)".to_owned()],
            problem: Some(problem.to_owned()),
            is_orphaned: true,
            is_unlisted: true,
            ..Self::default()
        }
    }

    /// Returns whether a user owns the files by name or by role.
    pub fn names(&self, user: AccountId) -> bool {
        self.users.contains(&user) || self.role_members.contains(&user)
    }

    /// Returns whether a user is the only owner, so that nobody else could approve.
    pub fn is_only_owner(&self, user: AccountId) -> bool {
        let mut users = self.users.iter().chain(&self.role_members);
        self.teams.is_empty() && self.names(user) && users.all(|owner| *owner == user)
    }

    /// Adds the owners that a line of the file at `path` names.
    fn add_owners(&mut self, path: &str, line: &Line, owners: &Owners) {
        let number = line.number;
        let mut seen = BTreeSet::new();
        for (_, word) in line.owners.iter().filter(|(_, word)| seen.insert(word)) {
            match (owners.get(number, word), owners.in_role(word)) {
                (Some(Reviewer::User(id)), _) => self.users.push(id),
                (Some(Reviewer::Team(id)), _) => self.teams.push(id),
                (None, members) if !members.is_empty() => self.role_members.extend(members),
                (None, _) => {
                    let remedy = owners.remedy(number, word);
                    self.problem = Some(format!(
                        "Line {number} of {path} names an owner who cannot approve: {remedy}."
                    ));
                }
            }
        }
    }

    /// Notes whether too few can approve, given that no team has a member who can.
    fn check_approvers(&mut self, author: AccountId) {
        let users = self.users.iter().chain(&self.role_members);
        let others = BTreeSet::from_iter(users.filter(|user| **user != author)).len();
        let (line, approvals) = (self.line, self.approvals);
        if others >= approvals {
            return;
        } else if !self.teams.is_empty() {
            self.problem = Some(format!(
                "The teams on line {line} of CODEOWNERS have no member who can approve: add one."
            ));
        } else if approvals > 1 && self.problem.is_none() {
            self.problem = Some(format!(
                "Line {line} of CODEOWNERS needs {approvals} approvals, but has fewer owners who \
                 can approve."
            ));
        }
        self.is_orphaned = self.problem.is_some();
    }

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
        let mut all = self.code_owners_of(repository, &[pull]).await?;
        Ok(all.pop().unwrap_or_default())
    }

    /// Like [`Self::code_owners`], for several pull requests in their order.
    #[boxed::future]
    pub async fn code_owners_of(
        &self,
        repository: &Repository,
        pulls: &[&Pull],
    ) -> Result<Vec<Vec<OwnedFiles>>> {
        let view = View::open(&self.state().git, repository).await?;
        let analyses = Vec::from_iter(pulls.iter().map(|it| it.analysis.clone()));
        let mut all = self
            .owners_of_each(repository, &view, &view, analyses)
            .await?;
        let teams = distinct(all.iter().flatten().flat_map(|files| &files.teams).copied());
        let members = self.member_ranges(&teams).await?;
        for (pull, owned) in pulls.iter().zip(&mut all) {
            let author = pull.issue.author_id;
            let is_staffed = |team: &TeamId| members.get(team).is_some_and(|it| *it != [author; 2]);
            for files in owned {
                if !files.teams.iter().any(is_staffed) {
                    files.check_approvers(author);
                }
            }
        }
        Ok(all)
    }

    /// Like [`Self::code_owners`], with the base and the head in different views.
    pub(crate) async fn owners_of(
        &self,
        repository: &Repository,
        base: &View,
        head: &View,
        analysis: &Analysis,
    ) -> Result<Vec<OwnedFiles>> {
        let all = self.owners_of_each(repository, base, head, vec![analysis.clone()]);
        Ok(all.await?.pop().unwrap_or_default())
    }

    #[boxed::future]
    async fn owners_of_each(
        &self,
        repository: &Repository,
        base: &View,
        head: &View,
        analyses: Vec<Analysis>,
    ) -> Result<Vec<Vec<OwnedFiles>>> {
        let mut all = vec![Vec::new(); analyses.len()];
        let (mut files, mut found) = (Vec::new(), Vec::new());
        for (index, analysis) in analyses.into_iter().enumerate() {
            let commit = analysis.base;
            let Some(file) = base
                .read(move |objects| File::read(objects, commit))
                .await?
            else {
                continue;
            };
            let (location, sections) = (file.location, file.parsed.sections);
            let matched = head.run(move |services| {
                let changes = analysis.changes(services)?;
                let sides = changes.iter().flat_map(|it| [&it.before, &it.after]);
                let paths =
                    BTreeSet::from_iter(sides.flatten().map(|side| decode_path(&side.path)));
                match_paths(sections, &paths, services.cancel)
            });
            let matches = match matched.await {
                // Any of the files may have an owner, so no approval suffices.
                Err(ViewError::TooLarge(_)) => {
                    all[index].push(OwnedFiles::unlisted());
                    continue;
                }
                matches => matches?,
            };
            let mut lines = Vec::from_iter(matches.iter().filter_map(|it| match &it.rule.effect {
                Effect::Own(line) => Some(Arc::clone(line)),
                Effect::Exclude | Effect::Block(_) => None,
            }));
            lines.sort_by_key(|line| line.number);
            lines.dedup_by_key(|line| line.number);
            files.push((location, lines));
            found.push((index, matches));
        }
        let owners = self.resolve(repository, base, &files).await?;
        for (((index, matches), (location, _)), owners) in found.into_iter().zip(files).zip(owners)
        {
            for matched in matches {
                let mut files = OwnedFiles {
                    line: matched.rule.line,
                    approvals: matched.approvals,
                    ..OwnedFiles::default()
                };
                match matched.rule.effect {
                    Effect::Own(line) if !line.owners.is_empty() => {
                        files.add_owners(&location.path, &line, &owners);
                    }
                    Effect::Block(reason) => files.problem = Some(reason),
                    Effect::Own(_) | Effect::Exclude => continue,
                }
                all[index].extend(files.with_paths(&location, matched.paths));
            }
        }
        Ok(all)
    }

    /// Returns the path of the CODEOWNERS file at a commit and its errors, if there is such a file.
    #[boxed::future]
    pub async fn codeowners_errors(
        &self,
        repository: &Repository,
        commit: ObjectId,
    ) -> Result<Option<(String, Vec<LineError>)>> {
        let view = View::open(&self.state().git, repository).await?;
        let read = view.read(move |objects| {
            let mut file = File::read(objects, commit)?;
            if let Some(file) = &mut file {
                file.check_file_names(objects)?;
            }
            Ok(file)
        });
        let Some(File { location, parsed }) = read.await? else {
            return Ok(None);
        };
        let (files, mut errors) = ([(location, parsed.lines)], parsed.errors);
        let mut owners = self.resolve(repository, &view, &files).await?;
        let ([(location, lines)], owners) = (files, owners.pop().unwrap_or_default());
        let words = lines
            .iter()
            .flat_map(|line| line.owners.iter().map(move |word| (line, word)));
        let unknown = words.filter(|(line, (_, name))| match role(name) {
            Some(_) => owners.in_role(name).is_empty(),
            None => is_owner(name) && owners.get(line.number, name).is_none(),
        });
        errors.extend(
            unknown
                .take(CODEOWNERS_ERRORS)
                .map(|(line, (column, name))| {
                    line.error(*column, "Unknown owner", &owners.remedy(line.number, name))
                }),
        );
        errors.sort_by_key(|error| (error.line, error.column));
        errors.truncate(CODEOWNERS_ERRORS);
        Ok(Some((location.path, errors)))
    }
}
