//! The teams whose approval a ruleset requires for some files.

use std::collections::{BTreeSet, HashMap};
use std::ops::ControlFlow;
use std::sync::atomic::AtomicBool;

use domain::permissions::visible_teams;
use domain::{DbError, Repository, TeamId, Viewer};
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::{FileChange, visit_changes};
use git_store::View;
use platform_db::{SqlBuilder, sql};
use serde::Deserialize;

use crate::edit::Editor;
use crate::limits::{APPROVALS, LIST_ITEMS, REQUIRED_REVIEWERS};
use crate::pattern::Pattern;
use crate::{Protection, ProtectionError};

/// An entry of the parameter `required_reviewers`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequiredReviewer {
    /// As in `.gitignore`. Without any, every file matches.
    #[serde(default)]
    file_patterns: Vec<String>,
    /// The number of the team's members who must approve.
    #[serde(default)]
    pub minimum_approvals: u32,
    reviewer: Reviewer,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(tag = "type")]
enum Reviewer {
    Team { id: TeamId },
}

/// Compiled patterns, each with whether it includes its files.
struct FileFilter(Vec<(Pattern, bool)>);

impl FileFilter {
    fn compile(patterns: &[String]) -> Result<Self, String> {
        // A file cannot escape by the case of its letters: only exclusions are exact.
        let compile = |text: &String| match text.trim().strip_prefix('!') {
            Some(excluded) => Pattern::gitignore(excluded, true).map(|it| (it, false)),
            None => Pattern::gitignore(text.trim(), false).map(|it| (it, true)),
        };
        patterns
            .iter()
            .map(compile)
            .collect::<Result<_, _>>()
            .map(Self)
    }

    /// The last pattern that matches decides.
    fn matches(&self, path: &str) -> bool {
        let last = self.0.iter().rfind(|it| it.0.matches(path));
        last.map_or(self.0.is_empty(), |it| it.1)
    }
}

impl RequiredReviewer {
    /// Returns the team. The members of its child teams count too.
    pub fn team(&self) -> TeamId {
        let Reviewer::Team { id } = self.reviewer;
        id
    }

    fn validate(&self) -> Result<(), String> {
        if !(1..=APPROVALS).contains(&self.minimum_approvals) {
            return Err(format!("`minimum_approvals` must be from 1 to {APPROVALS}"));
        }
        if self.file_patterns.len() > LIST_ITEMS {
            return Err(format!("at most {LIST_ITEMS} patterns are allowed"));
        }
        let FileFilter(patterns) = FileFilter::compile(&self.file_patterns)?;
        match patterns.is_empty() || patterns.iter().any(|it| it.1) {
            true => Ok(()),
            false => Err("the patterns only exclude files; put `*` before them".to_owned()),
        }
    }
}

impl Editor {
    /// Checks the required reviewers of a draft. The teams of `present` may stay although the viewer cannot see them.
    pub(crate) async fn check_reviewers(
        &self,
        all: &[RequiredReviewer],
        present: &[RequiredReviewer],
    ) -> Result<(), ProtectionError> {
        let invalid = |message: &str| {
            ProtectionError::invalid("rules", format!("required_reviewers: {message}"))
        };
        if all.len() > REQUIRED_REVIEWERS {
            return Err(invalid(&format!(
                "at most {REQUIRED_REVIEWERS} are allowed"
            )));
        }
        if !all.is_empty() && self.scope.owner().is_none() {
            return Err(invalid(
                "a team belongs to one organisation, so a ruleset of the site cannot require it",
            ));
        }
        let present = BTreeSet::from_iter(present.iter().map(RequiredReviewer::team));
        for entry in all {
            entry.validate().map_err(|it| invalid(&it))?;
            let id = entry.team().0;
            if self.find_team(id, &present).await?.is_none() {
                return Err(invalid(&format!("there is no team {id}")));
            }
        }
        Ok(())
    }
}

/// Returns for each entry one of its files that differs between two commits. A renamed file counts under both names.
fn find_files(
    objects: &Objects,
    reviewers: &[RequiredReviewer],
    [start, head]: [ObjectId; 2],
    cancel: &AtomicBool,
) -> Result<Vec<Option<String>>, ReadError> {
    // Patterns that no longer compile cover every file.
    let compile = |it: &RequiredReviewer| {
        FileFilter::compile(&it.file_patterns).unwrap_or(FileFilter(Vec::new()))
    };
    let filters = Vec::from_iter(reviewers.iter().map(compile));
    let tree = |id: &ObjectId| objects.commit(id).map(|it| it.map(|commit| commit.tree));
    let (before, after) = (tree(&start)?, tree(&head)?);
    let mut files: Vec<Option<String>> = vec![None; filters.len()];
    let mut visit = |change: FileChange| {
        let path = String::from_utf8_lossy(change.path());
        for (filter, file) in filters.iter().zip(&mut files) {
            if file.is_none() && filter.matches(&path) {
                *file = Some(path.to_string());
            }
        }
        Ok(match files.iter().all(Option::is_some) {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        })
    };
    match visit_changes(objects, before.as_ref(), after.as_ref(), cancel, &mut visit) {
        // Any of the files that were not compared may match.
        Err(ReadError::TooLarge(_)) => files.fill(Some("(too many files to check)".to_owned())),
        walk => walk?,
    }
    Ok(files)
}

impl Protection {
    /// Returns the entries whose files differ between a merge base and a head, each with one of those files.
    #[boxed::future]
    pub async fn affected_reviewers(
        &self,
        view: &View,
        reviewers: &[RequiredReviewer],
        range: [ObjectId; 2],
    ) -> Result<Vec<(RequiredReviewer, String)>, ProtectionError> {
        let all = reviewers.to_vec();
        let files =
            view.run(move |services| find_files(services.objects, &all, range, services.cancel));
        let found = reviewers.iter().zip(files.await?);
        Ok(found
            .filter_map(|(it, file)| Some((it.clone(), file?)))
            .collect())
    }

    /// Returns the names of those teams that belong to a repository's owner and that the viewer sees.
    #[boxed::future]
    pub async fn team_names(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        teams: &[TeamId],
    ) -> Result<HashMap<TeamId, String>, DbError> {
        let select = "SELECT id, name FROM teams t WHERE organization_id = $1 AND (";
        let query = SqlBuilder::new(sql!(select, repository.owner.id))
            .push(visible_teams(viewer))
            .push(sql!(") AND id"))
            .build();
        let rows: Vec<(TeamId, String)> = self.store.fetch_in(query, teams).await?;
        Ok(rows.into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::FileFilter;

    #[test]
    fn file_patterns_match_as_in_gitignore() {
        for (patterns, matching, others) in [
            ("", "a x/y", ""),
            ("*", "a .env x/y", ""),
            ("*.sql", "a.sql db/A.SQL a.sql/b", "a.sqlite"),
            ("auth/**", "auth/a Auth/x/y", "auth x/auth/a"),
            ("auth/", "auth/a x/auth/y/z", "auth author/a"),
            (
                "/LICENSE docs/*",
                "LICENSE docs/a docs/x/y",
                "x/LICENSE x/docs/a",
            ),
            ("**/keys {{name}}", "keys x/keys/a {{name}}/a", "name"),
            ("* !docs/ docs/api.md", "a DOCS/a docs/api.md", "docs/a"),
        ] {
            let patterns = Vec::from_iter(patterns.split_whitespace().map(str::to_owned));
            let filter = FileFilter::compile(&patterns).unwrap();
            for path in matching.split_whitespace() {
                assert!(filter.matches(path), "{patterns:?} {path}");
            }
            for path in others.split_whitespace() {
                assert!(!filter.matches(path), "{patterns:?} {path}");
            }
        }
        for pattern in ["", "!", "/", "a["] {
            assert!(
                FileFilter::compile(&[pattern.to_owned()]).is_err(),
                "{pattern}"
            );
        }
    }
}
