//! The push check that refuses new refs whose names mislead git or the pusher.
//!
//! A branch and a tag may share a name: git then warns, and takes the tag.

use async_trait::async_trait;
use git_id::{ObjectId, RefName};
use git_serve::RefCommand;
use git_store::{CheckError, IncomingPush, PushCheck, PushOrigin, Verdict};

/// The names that git resolves in a clone before any branch or tag.
const RESERVED: [&str; 7] = [
    "HEAD",
    "FETCH_HEAD",
    "ORIG_HEAD",
    "MERGE_HEAD",
    "REBASE_HEAD",
    "REVERT_HEAD",
    "CHERRY_PICK_HEAD",
];

/// The check. Refs that exist can be moved, deleted and restored, and imports and mirrors copy any name.
#[derive(Debug)]
pub(crate) struct RefNameCheck;

#[async_trait]
impl PushCheck for RefNameCheck {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        let is_exempt = matches!(push.origin, PushOrigin::Server | PushOrigin::Restore);
        let verdict = |update: &RefCommand| {
            // An update that claims an old value cannot create the ref.
            let is_created = update.old.is_null() && !update.new.is_null();
            match is_created && !is_exempt {
                true => refusal(&update.name).map_or(Verdict::Allow, Verdict::Deny),
                false => Verdict::Allow,
            }
        };
        Ok(push.updates.iter().map(verdict).collect())
    }
}

fn refusal(name: &RefName) -> Option<String> {
    if name.as_str().starts_with("refs/for/") {
        let advice = "a push to refs/for/ opens no pull request; push a branch, as with git push origin HEAD:refs/heads/NAME, \
            and open a pull request from it";
        return Some(advice.to_owned());
    }
    if name.as_str().starts_with("refs/remotes/") {
        let advice = "refs/remotes/ is a clone's record of other repositories, and nobody would see it as a branch; \
            push it to refs/heads/NAME, or run git push --mirror in a clone made with git clone --mirror";
        return Some(advice.to_owned());
    }
    let (kind, short) = match name.as_branch() {
        Some(short) => ("branch", short),
        None => ("tag", name.as_tag()?),
    };
    let confusion = if RESERVED.contains(&short) {
        "its own ref of that name"
    } else if short.starts_with("refs/") {
        "the full name of another ref"
    } else if ObjectId::from_hex(short.as_bytes()).is_ok() {
        "an object id"
    } else {
        return None;
    };
    Some(format!(
        "the {kind} name {short} is ambiguous, because git takes it for {confusion}; rename the {kind}"
    ))
}
