//! The mutations. Each finds its objects by id, translates its input and calls a use case.

mod comment;
mod input;
mod issue;
mod label;
mod merge;
mod protection;
mod pull;
mod reference;
mod repository;
mod review;
mod translated;

use async_trait::async_trait;
use tracker_core::{Issue, SetEdit, State};

use crate::engine::{Field, Object, Record, Result, Value};
use crate::links::Link;

/// The root of mutations.
pub(crate) struct Mutation;

#[async_trait]
impl Object for Mutation {
    fn type_name(&self) -> &'static str {
        "Mutation"
    }

    async fn load(_items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        let actor = Value::Link(Link::Actor, field.cx.user()?.id.0);
        let echo = field.args.get("input").str("clientMutationId");
        let payload = run(field).await?;
        Ok(vec![
            payload
                .with("actor", actor)
                .with("clientMutationId", echo)
                .into(),
        ])
    }
}

async fn run(field: &Field<'_>) -> Result<Record> {
    let (cx, input) = (field.cx, field.args.get("input"));
    let mutation = match field.name {
        "createRepository" => repository::create(cx, input),
        "cloneTemplateRepository" => repository::generate(cx, input),
        "updateRepository" => repository::update(cx, input, None),
        "archiveRepository" => repository::update(cx, input, Some(true)),
        "unarchiveRepository" => repository::update(cx, input, Some(false)),
        "createBranchProtectionRule" | "updateBranchProtectionRule" => protection::save(cx, input),
        "deleteBranchProtectionRule" => protection::delete(cx, input),
        "createRef" => reference::create(cx, input),
        "updateRefs" => reference::update_all(cx, input),
        "updateRef" => reference::update(cx, input),
        "deleteRef" => reference::delete(cx, input),
        "createCommitOnBranch" => reference::commit(cx, input),
        "mergeBranch" => reference::merge(cx, input),
        "createIssue" => issue::create(cx, input),
        "updateIssue" => issue::update(cx, input),
        "closeIssue" => issue::set_state(cx, input, State::Closed),
        "reopenIssue" => issue::set_state(cx, input, State::Open),
        "deleteIssue" => issue::delete(cx, input),
        "transferIssue" => issue::transfer(cx, input),
        "addSubIssue" => issue::set_sub_issue(cx, input, true),
        "removeSubIssue" => issue::set_sub_issue(cx, input, false),
        "pinIssue" => issue::pin(cx, input, true),
        "unpinIssue" => issue::pin(cx, input, false),
        "addBlockedBy" => issue::block(cx, input, true),
        "removeBlockedBy" => issue::block(cx, input, false),
        "lockLockable" => issue::lock(cx, input, true),
        "unlockLockable" => issue::lock(cx, input, false),
        "addAssigneesToAssignable" => issue::assign(cx, input, SetEdit::Add),
        "removeAssigneesFromAssignable" => issue::assign(cx, input, SetEdit::Remove),
        "replaceActorsForAssignable" => issue::assign(cx, input, SetEdit::Replace),
        "addComment" => comment::add(cx, input),
        "updateIssueComment" => comment::update(cx, input),
        "deleteIssueComment" => comment::delete(cx, input),
        "minimizeComment" | "unminimizeComment" => comment::minimize(cx, input),
        "addReaction" => comment::react(cx, input, true),
        "removeReaction" => comment::react(cx, input, false),
        "createLabel" => label::create(cx, input),
        "updateLabel" => label::update(cx, input),
        "deleteLabel" => label::delete(cx, input),
        "addLabelsToLabelable" => label::apply(cx, input, SetEdit::Add),
        "removeLabelsFromLabelable" => label::apply(cx, input, SetEdit::Remove),
        "clearLabelsFromLabelable" => label::apply(cx, input, SetEdit::Replace),
        _ => run_on_pull(field),
    };
    mutation.await
}

#[boxed::future]
async fn run_on_pull(field: &Field<'_>) -> Result<Record> {
    let (cx, input) = (field.cx, field.args.get("input"));
    let mutation = match field.name {
        "createPullRequest" => pull::create(cx, input),
        "updatePullRequest" => pull::update(cx, input),
        "closePullRequest" => pull::set_state(cx, input, State::Closed),
        "reopenPullRequest" => pull::set_state(cx, input, State::Open),
        "markPullRequestReadyForReview" => pull::set_draft(cx, input, false),
        "convertPullRequestToDraft" => pull::set_draft(cx, input, true),
        "updatePullRequestBranch" => pull::update_branch(cx, input),
        "requestReviews" => pull::request_reviews(cx, input, !input.flag("union")),
        "rerequestReviews" => pull::request_reviews(cx, input, false),
        "mergePullRequest" => merge::merge(cx, input),
        "enablePullRequestAutoMerge" => merge::enable_auto(cx, input),
        "disablePullRequestAutoMerge" => merge::disable_auto(cx, input),
        "revertPullRequest" => merge::revert(cx, input),
        "addPullRequestReview" => review::add(cx, input),
        "submitPullRequestReview" => review::submit(cx, input),
        "updatePullRequestReview" => review::update(cx, input),
        "dismissPullRequestReview" => review::dismiss(cx, input),
        "deletePullRequestReview" => review::delete(cx, input),
        "addPullRequestReviewThread" => review::add_thread(cx, input),
        "addPullRequestReviewThreadReply" => review::reply(cx, input),
        "updatePullRequestReviewComment" => review::update_comment(cx, input),
        "deletePullRequestReviewComment" => review::delete_comment(cx, input),
        "resolveReviewThread" => review::resolve(cx, input, true),
        "unresolveReviewThread" => review::resolve(cx, input, false),
        "enqueuePullRequest" => merge::enqueue(cx, input),
        "dequeuePullRequest" => merge::dequeue(cx, input),
        "addPullRequestReviewComment" => review::add_comment(cx, input),
        "markFileAsViewed" => review::set_viewed(cx, input, true),
        "unmarkFileAsViewed" => review::set_viewed(cx, input, false),
        _ => translated::run(field),
    };
    mutation.await
}

fn payload(name: &'static str, value: impl Into<Value>) -> Record {
    Record::new().with(name, value)
}

/// Refers to an issue or a pull request, which is read again after the mutation.
fn link(issue: &Issue) -> Value {
    Value::Link(Link::Issue, issue.id.0)
}
