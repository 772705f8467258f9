//! The memory of answered requests, so that a retry answers the first result.
//!
//! Answers are kept in the order in which they were given, [`PAGE`] of them under one key: one by one,
//! remembering and forgetting them would cost more than what most requests do. Each group remembers at
//! least the last [`REMEMBERED_REQUESTS`].

mod ids;
mod singly;

use std::collections::{BTreeMap, BTreeSet};

use storage_node_api::RequestId;
use storage_node_api::limits::REMEMBERED_REQUESTS;
use storage_node_api::map::{ANSWERS_VERSION, ClusterMap, SHORT_ANSWERS_VERSION};
use storage_node_api::order::Reply;
use storage_node_api::refs::RefOutcome;

use crate::fault::Fault;
use crate::keys::{AnswersKey, HeadKey, MapKey};
use crate::reader::{Reader, load};
use crate::txn::Txn;
use ids::Ids;

/// Answers under one key.
const PAGE: u64 = 32;

/// Of a push of more refs it is only remembered which of them moved: thousands of answers with a name or
/// an id for each of a hundred thousand refs would be gigabytes.
const DETAILED: usize = 64;

/// What is at hand of a group's answers. It follows from the state.
#[derive(Debug, Default)]
pub(crate) struct Answers {
    /// The answers of the newest page, which is not full.
    newest: Vec<(RequestId, Reply)>,
    /// Whether there are some among them that are not under the page's key.
    is_ahead: bool,
    ids: Ids,
}

/// Whether the answers are kept in pages.
fn in_pages(map: Option<&ClusterMap>) -> bool {
    map.is_some_and(|map| map.machine_version >= ANSWERS_VERSION)
}

/// The answer of an earlier request with this id, if it is remembered.
pub(crate) fn recall(txn: &mut Txn<'_>, id: RequestId) -> Result<Option<Reply>, Fault> {
    if !in_pages(txn.map.as_deref()) {
        return singly::recall(txn, id);
    }
    let (first, newest) = pages(txn);
    let answers = at_hand(txn)?;
    if !answers.ids.may_have(id) {
        return Ok(None);
    }
    if let Some(reply) = find(&answers.newest, id) {
        return Ok(Some(reply));
    }
    for page in (first..newest).rev() {
        let answers = load(txn, &AnswersKey(page))?.unwrap_or_default();
        if let Some(reply) = find(&answers, id) {
            return Ok(Some(reply));
        }
    }
    Ok(None)
}

fn find(answers: &[(RequestId, Reply)], id: RequestId) -> Option<Reply> {
    let found = answers.iter().find(|(known, _)| *known == id)?;
    Some(found.1.clone())
}

/// An answer as it is remembered.
fn remembered(map: Option<&ClusterMap>, reply: &Reply) -> Reply {
    let is_short = map.is_some_and(|map| map.machine_version >= SHORT_ANSWERS_VERSION);
    let mut reply = reply.clone();
    if let Reply::Pushed(pushed) = &mut reply
        && is_short
        && pushed.outcomes.len() > DETAILED
    {
        let refused = |outcome: &&mut RefOutcome| **outcome != RefOutcome::Updated;
        let refused = pushed.outcomes.iter_mut().filter(refused);
        refused.for_each(|outcome| *outcome = RefOutcome::Aborted);
    }
    reply
}

/// Remembers the answer to a request that is not [recalled](recall), and forgets the oldest ones if there
/// are too many.
pub(crate) fn remember(txn: &mut Txn<'_>, id: RequestId, reply: &Reply) -> Result<(), Fault> {
    if !in_pages(txn.map.as_deref()) {
        return singly::remember(txn, id, reply);
    }
    let (oldest, page) = pages(txn);
    let reply = remembered(txn.map.as_deref(), reply);
    let answers = at_hand(txn)?;
    answers.ids.insert(id);
    answers.newest.push((id, reply));
    answers.is_ahead = true;
    txn.head.next_request += 1;
    if txn.head.next_request.is_multiple_of(PAGE) {
        settle(txn, page)?;
        at_hand(txn)?.newest.clear();
    }
    if txn.head.next_request - txn.head.first_request >= REMEMBERED_REQUESTS + PAGE {
        txn.take(&AnswersKey(oldest))?;
        txn.head.first_request += PAGE;
        at_hand(txn)?.ids.forget(PAGE);
    }
    Ok(())
}

/// Remembers, in order, those replies that are not remembered yet.
///
/// The result equals [`recall`] and [`remember`] for each, but the pages are read once. After an earlier move between
/// two groups, the receiver knows most of the replies that come with the next one.
pub(crate) fn remember_missing(
    txn: &mut Txn<'_>,
    replies: Vec<(RequestId, Reply)>,
) -> Result<(), Fault> {
    if !in_pages(txn.map.as_deref()) {
        for (id, reply) in replies {
            if singly::recall(txn, id)?.is_none() {
                singly::remember(txn, id, &reply)?;
            }
        }
        return Ok(());
    }
    let mut known = locate(txn, replies.iter().map(|(id, _)| *id))?;
    for (id, reply) in replies {
        // Remembering the earlier ones may have dropped the oldest page.
        let (oldest, newest) = pages(txn);
        if known.get(&id).is_none_or(|page| *page < oldest) {
            remember(txn, id, &reply)?;
            known.insert(id, newest);
        }
    }
    Ok(())
}

/// Returns the newest page that holds each of `ids`, for those that are remembered.
fn locate(
    txn: &mut Txn<'_>,
    ids: impl Iterator<Item = RequestId>,
) -> Result<BTreeMap<RequestId, u64>, Fault> {
    let (first, newest) = pages(txn);
    let answers = at_hand(txn)?;
    let mut wanted: BTreeSet<_> = ids.filter(|id| answers.ids.may_have(*id)).collect();
    let in_newest = answers.newest.iter().filter(|(id, _)| wanted.remove(id));
    let mut found: BTreeMap<_, _> = in_newest.map(|(id, _)| (*id, newest)).collect();
    for page in (first..newest).rev() {
        if wanted.is_empty() {
            break;
        }
        let answers = load(txn, &AnswersKey(page))?.unwrap_or_default();
        let matching = answers.iter().filter(|(id, _)| wanted.remove(id));
        found.extend(matching.map(|(id, _)| (*id, page)));
    }
    Ok(found)
}

/// Puts what is at hand under its key, before the state is written down.
pub(crate) fn write(txn: &mut Txn<'_>) -> Result<(), Fault> {
    let (_, page) = pages(txn);
    settle(txn, page)
}

fn settle(txn: &mut Txn<'_>, page: u64) -> Result<(), Fault> {
    if let Some(mut answers) = txn.answers.take() {
        if answers.is_ahead {
            txn.put(&AnswersKey(page), &answers.newest)?;
            answers.is_ahead = false;
        }
        txn.answers = Some(answers);
    }
    Ok(())
}

/// The oldest page, and the one that is being filled.
fn pages(txn: &Txn<'_>) -> (u64, u64) {
    let head = &txn.head;
    (head.first_request / PAGE, head.next_request / PAGE)
}

/// What is at hand; read from the state when it is first asked for.
fn at_hand<'a>(txn: &'a mut Txn<'_>) -> Result<&'a mut Answers, Fault> {
    if txn.answers.is_none() {
        let mut answers = Answers::default();
        let (first, newest) = pages(txn);
        for page in first..=newest {
            answers.newest = load(txn, &AnswersKey(page))?.unwrap_or_default();
            for (id, _) in &answers.newest {
                answers.ids.insert(*id);
            }
        }
        txn.answers = Some(Box::new(answers));
    }
    Ok(txn.answers.get_or_insert_default())
}

/// Called when a group takes a map. From the first on that speaks of pages, answers are in them: those
/// that are there one by one are put together. Up to a page of the oldest is forgotten.
pub(crate) fn follow(txn: &mut Txn<'_>, before: Option<&ClusterMap>) -> Result<(), Fault> {
    if in_pages(before) || !in_pages(txn.map.as_deref()) {
        return Ok(());
    }
    let orders = txn.head.first_request..txn.head.next_request;
    let first = orders.start.next_multiple_of(PAGE);
    txn.head.first_request = first;
    txn.head.next_request = first;
    txn.answers = None;
    for order in orders {
        let taken = singly::take(txn, order)?;
        if let Some((id, reply)) = taken.filter(|_| order >= first) {
            remember(txn, id, &reply)?;
        }
    }
    Ok(())
}

/// Remembered answers with their places, from a place on: at most `limit`, in order.
pub(crate) fn listed(
    state: &dyn Reader,
    from: u64,
    limit: usize,
) -> Result<Vec<(u64, RequestId, Reply)>, Fault> {
    if !in_pages(load(state, &MapKey)?.as_ref()) {
        return singly::listed(state, from, limit);
    }
    let head = load(state, &HeadKey)?.unwrap_or_default();
    let from = from.max(head.first_request);
    let mut listed = Vec::new();
    for page in from / PAGE..head.next_request.div_ceil(PAGE) {
        let answers = load(state, &AnswersKey(page))?.unwrap_or_default();
        let answers = (page * PAGE..).zip(answers);
        let answers = answers.skip_while(|(order, _)| *order < from);
        listed.extend(answers.map(|(order, (id, reply))| (order, id, reply)));
        if listed.len() >= limit {
            listed.truncate(limit);
            break;
        }
    }
    Ok(listed)
}
