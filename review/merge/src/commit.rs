//! The commits and messages of a merge.

use domain::repositories::MergeMethod;
use domain::{Forge, Repository, User};
use frontend_core::new_commit::{now, signature};
use git_id::{ObjectId, RefName};
use git_pack::{Commit, DraftPack, Objects, ReadError, Signature};
use git_services::{
    ChangeError, ConflictStyle, Integrated, Integration, MergeStyle, MergedTree, Services,
    merge_commits, merge_trees,
};
use git_store::{CommitWriteError, SiteSigner, View};
use review_pulls::Pull;
use serde::{Deserialize, Serialize};

use crate::error::Result;
use crate::limits::{BUILD_TIMEOUT, LISTED_COMMITS, MESSAGE_CHARS};
use crate::signing::Signing;
use crate::{CommitMessage, MergeError, MergeOptions, Merger};

const CO_AUTHOR: &str = "Co-authored-by:";

pub(crate) const LABELS: git_services::MergeOptions<'static> = git_services::MergeOptions {
    ours: "base",
    theirs: "head",
    style: ConflictStyle::Merge,
};

/// Everything besides the base and the head that decides the commits of a merge. Building it again
/// gives the same ids.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Recipe {
    method: MergeMethod,
    title: String,
    /// `None` stands for the list of the squashed commits.
    body: Option<String>,
    committer: String,
    email: String,
    time: i64,
    #[serde(default)]
    signing: Signing,
}

impl MergeOptions {
    pub(crate) fn validate(&self) -> Result<()> {
        let texts = [
            ("merge_title_field", &self.title),
            ("merge_message_field", &self.message),
        ];
        for (field, text) in texts {
            let text = text.as_deref().unwrap_or_default();
            if text.chars().count() > MESSAGE_CHARS || text.contains('\0') {
                let message = format!("must have at most {MESSAGE_CHARS} characters and no NUL");
                return Err(MergeError::invalid(field, message));
            }
        }
        Ok(())
    }
}

fn default_title(pull: &Pull, method: MergeMethod) -> String {
    match method {
        MergeMethod::Squash => format!("{} (#{})", pull.issue.title, pull.number()),
        _ => format!(
            "Merge pull request #{} from {}",
            pull.number(),
            pull.head_branch
        ),
    }
}

impl Merger {
    /// Returns the message that a merge has unless the user writes one. The caller must have loaded
    /// the pull request for a viewer.
    #[boxed::future]
    pub async fn default_message(
        &self,
        repository: &Repository,
        pull: &Pull,
        method: MergeMethod,
    ) -> Result<CommitMessage> {
        let title = default_title(pull, method);
        if method != MergeMethod::Squash {
            let body = pull.issue.title.clone();
            return Ok(CommitMessage { title, body });
        }
        let (view, base, head) = (
            self.view(repository).await?,
            pull.analysis.base,
            pull.head(),
        );
        let read = view.run(move |services| {
            let body = squash_body(&title, None, &own_commits(services, base, head)?);
            Ok(CommitMessage { title, body })
        });
        Ok(read.await?)
    }

    pub(crate) fn recipe(
        &self,
        user: &User,
        pull: &Pull,
        method: MergeMethod,
        options: &MergeOptions,
        signing: Signing,
    ) -> Recipe {
        let given = |text: &Option<String>| {
            let text = text
                .as_deref()
                .map(str::trim)
                .filter(|text| !text.is_empty());
            text.map(|text| text.replace("\r\n", "\n"))
        };
        let default_body = (method != MergeMethod::Squash).then(|| pull.issue.title.clone());
        let Signature {
            name, email, time, ..
        } = signature(user, now(self.state()));
        Recipe {
            method,
            title: given(&options.title).unwrap_or_else(|| default_title(pull, method)),
            body: given(&options.message).or(default_body),
            committer: String::from_utf8_lossy(&name).into_owned(),
            email: String::from_utf8_lossy(&email).into_owned(),
            time,
            signing,
        }
    }
}

impl Recipe {
    /// Merges `head` into `base`, and returns the new tip with the pack of its new objects.
    pub(crate) async fn build(
        &self,
        forge: &Forge,
        view: &View,
        base: ObjectId,
        head: ObjectId,
    ) -> Result<(ObjectId, DraftPack)> {
        let recipe = self.clone();
        let signer = match self.signing {
            Signing::Off => None,
            signing => {
                SiteSigner::for_committer(forge, &self.committer(), signing == Signing::All).await?
            }
        };
        let build = view.run_with_timeout(BUILD_TIMEOUT, move |services| {
            let draft = services.draft().with_signer(signer);
            let integration = recipe.integration(services, base, head)?;
            Ok(match services.integrate(&draft, &integration) {
                // A rebase leaves out merge commits, and with them whatever they changed.
                Ok(Integrated::Done(tip))
                    if matches!(
                        recipe.method,
                        MergeMethod::Rebase | MergeMethod::RebaseMerge
                    ) && merged_tree(services, base, head)?
                        != Some(tree(draft.objects(), tip)?) =>
                {
                    Err(MergeError::RebaseDiffers)
                }
                Ok(Integrated::Done(tip)) => Ok((tip, draft.pack(&[tip], services.cancel)?)),
                Ok(Integrated::UpToDate) => Err(MergeError::NothingToMerge),
                Ok(Integrated::NotFastForward) => Err(MergeError::NotFastForward),
                Ok(Integrated::Conflicts { merged, .. }) => {
                    let conflicts = merged.conflicts;
                    Err(CommitWriteError::Conflicts { conflicts }.into())
                }
                Err(error) => Err(CommitWriteError::from(error).into()),
            })
        });
        build.await?
    }

    fn committer(&self) -> Signature {
        Signature {
            name: self.committer.clone().into_bytes(),
            email: self.email.clone().into_bytes(),
            time: self.time,
            offset_minutes: 0,
        }
    }

    fn integration(
        &self,
        services: &dyn Services,
        base: ObjectId,
        head: ObjectId,
    ) -> Result<Integration<'static>, ReadError> {
        let committer = self.committer();
        let (mut author, mut body) = (committer.clone(), self.body.clone().unwrap_or_default());
        if self.method == MergeMethod::Squash {
            let commits = own_commits(services, base, head)?;
            body = squash_body(&self.title, self.body.as_deref(), &commits);
            if let Some(first) = commits.into_iter().next() {
                (author.name, author.email) = (first.author.name, first.author.email);
            }
        }
        let message = format!("{}\n\n{body}", self.title);
        Ok(Integration {
            style: match self.method {
                MergeMethod::Merge => MergeStyle::Merge,
                MergeMethod::Rebase => MergeStyle::Rebase,
                MergeMethod::RebaseMerge => MergeStyle::RebaseMerge,
                MergeMethod::Squash => MergeStyle::Squash,
                MergeMethod::FastForward => MergeStyle::FastForward,
            },
            onto: base,
            tip: head,
            author,
            committer,
            message: format!("{}\n", message.trim_end()).into_bytes(),
            options: LABELS,
        })
    }
}

/// Returns the first commits that `head` adds to `base`, oldest first and without merges.
fn own_commits(
    services: &dyn Services,
    base: ObjectId,
    head: ObjectId,
) -> Result<Vec<Commit>, ReadError> {
    let mut commits = Vec::new();
    for id in services.compare(&base, &head)?.ahead.iter().rev() {
        let commit = services.objects().commit(id)?;
        commits.extend(commit.filter(|commit| commit.parents.len() < 2));
        if commits.len() == LISTED_COMMITS {
            break;
        }
    }
    Ok(commits)
}

/// Returns the custom text or else the messages of the commits, followed by a trailer for each
/// author and co-author but the first.
fn squash_body(title: &str, custom: Option<&str>, commits: &[Commit]) -> String {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).replace('\0', "");
    let (mut people, mut messages) = (Vec::new(), Vec::new());
    for commit in commits {
        let (name, email) = (text(&commit.author.name), text(&commit.author.email));
        people.push(format!("{name} <{email}>"));
        let message = text(&commit.message);
        people.extend(message.lines().filter_map(co_author).map(str::to_owned));
        let lines = message.lines().filter(|line| co_author(line).is_none());
        messages.push(Vec::from_iter(lines).join("\n").trim().to_owned());
    }
    let body = match (custom, messages.as_slice()) {
        (Some(custom), _) => custom.to_owned(),
        (None, [only]) => match only.split_once('\n').unwrap_or((only, "")) {
            (subject, rest) if title.starts_with(subject) => rest.trim().to_owned(),
            _ => only.clone(),
        },
        (None, all) => Vec::from_iter(all.iter().map(|it| format!("* {it}"))).join("\n\n"),
    };
    let mut body: String = body.chars().take(MESSAGE_CHARS).collect();
    let address = |person: &str| person.rsplit('<').next().unwrap_or(person).to_lowercase();
    let named = body.lines().filter_map(co_author);
    let first = people.first().map(String::as_str);
    let mut known: Vec<String> = named.chain(first).map(address).collect();
    for person in &people {
        if known.len() > LISTED_COMMITS || known.contains(&address(person)) {
            continue;
        }
        known.push(address(person));
        let follows_trailer = body.lines().next_back().and_then(co_author).is_some();
        let gap = if follows_trailer { "\n" } else { "\n\n" };
        body = format!("{body}{gap}{CO_AUTHOR} {person}");
    }
    body.trim_start().to_owned()
}

/// Returns the person that a `Co-authored-by` line names.
fn co_author(line: &str) -> Option<&str> {
    let (key, person) = line.split_at_checked(CO_AUTHOR.len())?;
    key.eq_ignore_ascii_case(CO_AUTHOR).then(|| person.trim())
}

/// Returns the tree of a commit.
pub(crate) fn tree(objects: &Objects, id: ObjectId) -> Result<ObjectId, ReadError> {
    let missing = ReadError::Missing { id, referrer: None };
    Ok(objects.commit(&id)?.ok_or(missing)?.tree)
}

/// Returns the tree of a merge, unless it has conflicts or cannot be made.
fn clean_tree(merged: Result<MergedTree, ChangeError>) -> Result<Option<ObjectId>, ReadError> {
    match merged {
        Ok(merged) => Ok(merged.is_clean().then_some(merged.tree)),
        Err(ChangeError::Read(error)) => Err(error),
        Err(_) => Ok(None),
    }
}

fn merged_tree(
    services: &dyn Services,
    base: ObjectId,
    head: ObjectId,
) -> Result<Option<ObjectId>, ReadError> {
    clean_tree(merge_commits(
        &services.draft(),
        &base,
        &head,
        &LABELS,
        services.cancel(),
    ))
}

/// Returns whether a merge changes what the diff from `start` to `head` shows. That can be false
/// only with several merge bases, of which the diff uses one and the merge all.
pub(crate) fn merges_as_shown(
    services: &dyn Services,
    [start, base, head]: [ObjectId; 3],
) -> Result<bool, ReadError> {
    if services.merge_bases(&base, &head)?.len() < 2 {
        return Ok(true);
    }
    let (objects, draft) = (services.objects(), services.draft());
    let (start, ours, theirs) = (
        tree(objects, start)?,
        tree(objects, base)?,
        tree(objects, head)?,
    );
    let shown = merge_trees(&draft, &start, &ours, &theirs, &LABELS, services.cancel());
    Ok(clean_tree(shown)? == merged_tree(services, base, head)?)
}

/// Returns the commit of a branch.
pub(crate) fn tip(view: &View, branch: &str) -> Option<ObjectId> {
    Some(view.refs().get(&RefName::branch(branch).ok()?)?.id)
}

/// Returns whether `commit` is `tip` or one of its ancestors. It need not exist.
pub(crate) fn contains(
    services: &dyn Services,
    tip: ObjectId,
    commit: ObjectId,
) -> Result<bool, ReadError> {
    let header = services.objects().header(&commit)?;
    let is_commit = header.is_some_and(|header| header.kind == git_pack::Kind::Commit);
    Ok(is_commit && services.merge_bases(&tip, &commit)?.contains(&commit))
}
