//! Code owners: finding the CODEOWNERS file, resolving its names, and applying it to a pull request.

mod parse;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::atomic::Ordering;

use domain::permissions::Rights;
use domain::{AccountId, DbError, Repository, TeamId, Unit};
use frontend_content::{TreeNode, decode_path, read_blob};
use frontend_markup::text::decode;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_store::View;
use parse::{Rule, parse};
use platform_db::{SqlBuilder, sql};
use tracker_core::Reviewer;

use crate::error::Result;
use crate::limits::{CHUNK, CODE_OWNERS, CODEOWNERS_BYTES, CODEOWNERS_ERRORS, REVIEWERS};
use crate::{Analysis, Pull, Pulls};

pub use parse::LineError;

/// The directories that may have the file. The first one counts.
const DIRECTORIES: [&str; 5] = [".devflow", ".gitea", ".github", "", "docs"];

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
}

/// A parsed CODEOWNERS file.
struct File {
    path: String,
    rules: Vec<Rule>,
    errors: Vec<LineError>,
}

impl File {
    fn read(objects: &Objects, commit: &ObjectId) -> Result<Option<Self>, ReadError> {
        for directory in DIRECTORIES {
            let tree = TreeNode::find(objects, commit, directory)?;
            let Some(tree) = tree.filter(|tree| tree.mode == git_services::Mode::Directory) else {
                continue;
            };
            let entries = objects.tree(&tree.id)?.unwrap_or_default();
            let Some(entry) = entries
                .iter()
                .find(|entry| entry.name.eq_ignore_ascii_case(b"CODEOWNERS"))
            else {
                continue;
            };
            let path = format!("{directory}/{}", decode_path(&entry.name))
                .trim_start_matches('/')
                .to_owned();
            let Some(file) =
                TreeNode::follow(objects, commit, &path)?.filter(|file| file.mode.is_file())
            else {
                continue;
            };
            let content = read_blob(objects, &file.id, CODEOWNERS_BYTES)?;
            let (rules, errors) = match content.as_deref().and_then(decode) {
                Some(decoded) => parse(&decoded.text),
                None => {
                    let suggestion =
                        format!("save it as text of at most {} MiB", CODEOWNERS_BYTES >> 20);
                    let error = LineError {
                        line: 1,
                        column: 1,
                        kind: "Unreadable file",
                        suggestion,
                        source: String::new(),
                    };
                    (Vec::new(), vec![error])
                }
            };
            return Ok(Some(Self {
                path,
                rules,
                errors,
            }));
        }
        Ok(None)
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
    /// without an owner who has write access are left out.
    #[boxed::future]
    pub async fn code_owners(
        &self,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<Vec<OwnedFiles>> {
        let view = View::open(&self.state().git, repository).await?;
        self.owners_of(repository, &view, &view, &pull.analysis)
            .await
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
            .read(move |objects| File::read(objects, &commit))
            .await?
        else {
            return Ok(Vec::new());
        };
        let read = head.run(move |services| {
            let changes = analysis.changes(services)?;
            let sides = changes
                .iter()
                .flat_map(|change| [&change.before, &change.after])
                .flatten();
            let mut by_rule: BTreeMap<usize, Vec<String>> = BTreeMap::new();
            for path in sides
                .map(|side| decode_path(&side.path))
                .collect::<BTreeSet<_>>()
            {
                if services.cancel.load(Ordering::Relaxed) {
                    return Err(ReadError::Cancelled);
                }
                let names: Vec<_> = path.split('/').map(|name| name.chars().collect()).collect();
                if let Some(index) = file
                    .rules
                    .iter()
                    .rposition(|rule| rule.pattern.matches(&names))
                {
                    by_rule.entry(index).or_default().push(path);
                }
            }
            let rules = file.rules.into_iter().enumerate();
            Ok(rules
                .filter_map(|(index, rule)| Some((rule, by_rule.remove(&index)?)))
                .collect())
        });
        let matched: Vec<(Rule, Vec<String>)> = read.await?;
        let rules: Vec<&Rule> = matched.iter().map(|(rule, _)| rule).collect();
        let owners = self.resolve(repository, &rules).await?;
        let mut owned = Vec::new();
        for (rule, paths) in matched {
            let mut files = OwnedFiles {
                line: rule.line,
                paths,
                ..OwnedFiles::default()
            };
            for owner in rule.owners.iter().filter_map(|(_, name)| owners.get(name)) {
                match *owner {
                    Reviewer::User(id) => files.users.push(id),
                    Reviewer::Team(id) => files.teams.push(id),
                }
            }
            owned.extend(Some(files).filter(|files| files.users.len() + files.teams.len() > 0));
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
            .read(move |objects| File::read(objects, &commit))
            .await?
        else {
            return Ok(None);
        };
        let owners = self
            .resolve(repository, &Vec::from_iter(&file.rules))
            .await?;
        let words = file
            .rules
            .iter()
            .flat_map(|rule| rule.owners.iter().map(move |word| (rule, word)));
        let unknown = words.filter(|(_, (_, name))| !owners.contains_key(name));
        file.errors.extend(
            unknown
                .take(CODEOWNERS_ERRORS)
                .map(|(rule, (column, name))| LineError {
                    line: rule.line,
                    column: *column,
                    kind: "Unknown owner",
                    suggestion: format!(
                        "make sure that {name} exists and has write access to the repository"
                    ),
                    source: rule.source.clone(),
                }),
        );
        file.errors.sort_by_key(|error| (error.line, error.column));
        file.errors.truncate(CODEOWNERS_ERRORS);
        Ok(Some((file.path, file.errors)))
    }

    /// Finds the owners that rules name, as far as they may write the code.
    async fn resolve(
        &self,
        repository: &Repository,
        rules: &[&Rule],
    ) -> Result<HashMap<String, Reviewer>, DbError> {
        let names: BTreeSet<&str> = rules
            .iter()
            .flat_map(|rule| &rule.owners)
            .map(|(_, name)| name.as_str())
            .collect();
        let names: Vec<&str> = names.into_iter().take(CODE_OWNERS).collect();
        let (rights, mut found) = (Rights::to_write(Unit::Code), HashMap::new());
        for names in names.chunks(CHUNK) {
            let users: Vec<_> = names
                .iter()
                .filter_map(|name| name.strip_prefix('@'))
                .collect();
            let select = SqlBuilder::new(sql!("SELECT k.matched, u.id FROM ("))
                .push_in(
                    "SELECT id, '@' || name_key AS matched FROM users WHERE name_key",
                    users,
                )
                .push_in(
                    "UNION ALL SELECT id, email_key FROM users WHERE email_key",
                    names,
                )
                .push(sql!("UNION ALL SELECT user_id, email_key FROM user_emails"))
                .push_in("WHERE is_verified = 1 AND email_key", names)
                .push(sql!(
                    ") AS k CROSS JOIN users u WHERE u.id = k.id AND u.is_active = 1 \
                     AND u.is_organization = 0 AND (u.id = $1 OR u.is_admin = 1 OR EXISTS \
                     (SELECT 1 FROM access a WHERE a.account_id = u.id AND a.owner_id = $1 \
                     AND a.repository_id IN (0, $2) AND (a.rights & $3) <> 0))",
                    repository.owner.id,
                    repository.key,
                    rights
                ))
                .build();
            let users: Vec<(String, AccountId)> = self.db().fetch_all(select).await?;
            found.extend(
                users
                    .into_iter()
                    .map(|(name, id)| (name, Reviewer::User(id))),
            );
        }
        let prefix = format!("@{}/", repository.owner.name.to_ascii_lowercase());
        let teams: Vec<_> = names
            .iter()
            .filter_map(|name| Some(name.strip_prefix(&prefix)?.to_owned()))
            .collect();
        for (id, name) in self.teams_with(repository, rights, &teams).await? {
            found.insert(format!("{prefix}{name}"), Reviewer::Team(id));
        }
        Ok(found)
    }
}
