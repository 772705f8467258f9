//! The rows of issues and comments.

use domain::AccountId;
use integrations_sources::count_linked_files;
use integrations_sources::model::{Comment, Issue, Item, Person, Reactions, Resolution};
use runtime::Timestamp;
use tracker_core::limits::{ASSIGNEES, BODY_CHARS, LABELS_PER_ISSUE, TITLE_CHARS};
use tracker_core::{Change, CloseReason};

use super::details::Ready;
use super::rows::{Members, Subject};
use super::tables::{Set, Table};
use super::text::{cut_chars, line};
use super::{Result, Run};
use crate::checkpoint::Kind;
use crate::import::to_json;

pub(super) const SHORTENED: &str = "Texts and names above this forge's limits were shortened.";
pub(super) const LINKED_FILES: &str =
    "These texts link to attached files that remain at the source.";

/// The positions in a timeline that one second has.
const ENTRIES_PER_SECOND: u64 = 1_000_000;

fn reacting(reactions: &Reactions) -> impl Iterator<Item = &Person> {
    reactions
        .list
        .iter()
        .flatten()
        .filter_map(|it| it.author.as_ref())
}

fn people_of_comment(comment: &Comment) -> impl Iterator<Item = &Person> {
    comment.author.iter().chain(reacting(&comment.reactions))
}

/// Returns everyone whom an issue names.
fn people(issue: &Issue) -> impl Iterator<Item = &Person> {
    let reviews = issue.pull.iter().flat_map(|pull| &pull.reviews);
    let inline = reviews.clone().flat_map(|review| &review.comments);
    let others = [&issue.author, &issue.closed_by].into_iter();
    let others = others.chain(reviews.map(|review| &review.author));
    let others = others.chain(inline.map(|comment| &comment.place.resolver));
    let others = others
        .flatten()
        .chain(&issue.assignees)
        .chain(reacting(&issue.reactions));
    others.chain(issue.comments.iter().flat_map(people_of_comment))
}

fn close_reason(issue: &Issue) -> CloseReason {
    match (issue.resolution, &issue.pull) {
        (_, Some(pull)) if !pull.is_merged => CloseReason::NotPlanned,
        (Resolution::Completed, _) => CloseReason::Completed,
        (Resolution::NotPlanned, _) => CloseReason::NotPlanned,
        (Resolution::Duplicate, _) => CloseReason::Duplicate,
    }
}

impl Run<'_> {
    /// Returns the id of the issue with a key, or of one of its comments.
    pub(super) fn post_id(&self, key: u64, comment: Option<u64>) -> i64 {
        match comment {
            Some(id) => self.id(format_args!("comment {key} {id}")),
            None => self.id(format_args!("issue {key}")),
        }
    }

    pub(super) fn issue_id(&self, number: u64) -> i64 {
        self.post_id(self.key(number), None)
    }

    pub(super) fn comment_id(&self, number: u64, comment: &Comment) -> i64 {
        self.post_id(self.key(number), Some(comment.id))
    }

    pub(super) fn subject(&self, number: u64) -> Subject {
        Subject {
            issue: self.issue_id(number),
            ..Subject::named(format!("#{number}"))
        }
    }

    /// Returns the text of a post within the limit.
    pub(super) fn body(&mut self, text: &str, number: u64) -> String {
        let links = count_linked_files(text, &self.import.plan.project.address);
        self.omit_in(number, LINKED_FILES, links);
        let mut body = text.to_owned();
        if text.len() > BODY_CHARS {
            // The limit counts a line ending as one character.
            let text = text.replace("\r\n", "\n");
            body = cut_chars(&text, BODY_CHARS).to_owned();
            let is_cut = body.len() < text.len();
            self.omit_in(number, SHORTENED, is_cut.into());
        }
        body
    }

    /// Returns a name as one line within a limit.
    pub(super) fn name(&mut self, text: &str, limit: usize) -> String {
        let name = line(text, limit);
        let is_cut = text.trim().chars().count() > limit;
        self.progress
            .omit_many(SHORTENED, is_cut.into(), cut_chars(&name, 40));
        name
    }

    /// Finds the accounts of everyone whom some issues and comments name.
    pub(super) async fn load_people(&mut self, items: &[Ready]) -> Result {
        let mut everyone = Vec::new();
        for it in items {
            match &it.item {
                Item::Issue(issue) => everyone.extend(people(issue)),
                Item::Comment { comment, .. } => everyone.extend(people_of_comment(comment)),
                _ => {}
            }
        }
        Ok(self.authors.load(&self.module.db, everyone).await?)
    }

    /// Adds issues or pull requests that have their numbers here, with their comments.
    pub(super) async fn add_issues(&mut self, issues: Vec<Issue>) -> Result {
        let (pulls, issues): (Vec<_>, Vec<_>) =
            issues.into_iter().partition(|it| it.pull.is_some());
        for issue in &issues {
            self.add_issue(issue, None)?;
        }
        match pulls.is_empty() {
            true => Ok(()),
            false => Box::pin(self.add_pulls(pulls)).await,
        }
    }

    /// Adds what issues and pull requests share. `pull_key` identifies the branches of a pull request.
    pub(super) fn add_issue(&mut self, issue: &Issue, pull_key: Option<String>) -> Result {
        let (number, pull) = (issue.number, issue.pull.as_ref());
        let (id, repository) = (self.issue_id(number), self.repository.key);
        let title = Some(self.name(&issue.title, TITLE_CHARS)).filter(|it| !it.is_empty());
        let (title, body) = (
            title.unwrap_or_else(|| format!("#{number}")),
            self.body(&issue.body, number),
        );
        let author = self.authors.get(issue.author.as_ref());
        self.add_triage(issue);
        let milestone = issue
            .milestone
            .as_ref()
            .filter(|_| self.import.plan.options.milestones);
        let milestone = milestone.and_then(|it| self.add_milestone(Table::UsedMilestones, it));
        let merged = issue
            .closed
            .filter(|_| pull.is_some_and(|pull| pull.is_merged));
        let is_draft = pull.is_some_and(|pull| pull.is_draft && !pull.is_merged);
        let (is_pull, reason) = (pull.is_some(), close_reason(issue));
        let subject = self.subject(number);
        self.rows.add(
            Table::Issues,
            id,
            subject.clone(),
            &[
                &repository,
                &number,
                &is_pull,
                &issue.closed.is_some(),
                &author,
                &issue.created,
                &issue.updated,
                &issue.closed,
                &merged,
                &issue.due,
                &milestone,
                &is_draft,
                &issue.closed.map(|_| reason),
                &issue.is_locked.then_some(""),
                &title,
                &"",
                &pull_key,
            ],
        );
        self.add_body(issue, subject, &body);
        self.rows.issues.insert(id);
        self.add_reactions(id, id, &issue.reactions);
        for comment in &issue.comments {
            self.progress.tally(Kind::Comments).listed += 1;
            self.add_comment(number, is_pull, comment)?;
        }
        match merged {
            Some(_) => Ok(()),
            None => self.add_closing(issue),
        }
    }

    fn add_body(&mut self, issue: &Issue, subject: Subject, body: &str) {
        let (id, repository, time) = (subject.issue, self.repository.key, issue.created);
        let (author, is_pull) = (
            self.authors.get(issue.author.as_ref()),
            issue.pull.is_some(),
        );
        self.rows.add(
            Table::Bodies,
            id,
            subject,
            &[
                &id,
                &repository,
                &false,
                &is_pull,
                &author,
                &time,
                &time,
                &0,
                &body,
            ],
        );
    }

    fn add_closing(&mut self, issue: &Issue) -> Result {
        // An entry needs an actor, and some services do not say who closed an issue.
        let (Some(time), Some(actor)) = (issue.closed, &issue.closed_by) else {
            return Ok(());
        };
        let (reason, source) = (close_reason(issue), None);
        let actor = self.authors.get(Some(actor));
        self.add_end(
            issue.number,
            actor,
            time,
            &Change::Closed { reason, source },
        )
    }

    /// Adds the timeline entry of closing or merging.
    pub(super) fn add_end(
        &mut self,
        number: u64,
        actor: AccountId,
        time: Timestamp,
        change: &Change,
    ) -> Result {
        let id = self.id(format_args!("closing {}", self.key(number)));
        self.add_entry(id, self.subject(number), actor, time, change)
            .map(drop)
    }

    fn add_set(&mut self, set: Set, issue: i64, ids: Vec<i64>) {
        let members = ids
            .into_iter()
            .map(|id| ((id, String::new()), Timestamp(0)));
        self.rows.sets.push(Members {
            set,
            issue,
            post: issue,
            members: members.collect(),
        });
    }

    /// Adds an issue's labels and assignees.
    fn add_triage(&mut self, issue: &Issue) {
        let id = self.issue_id(issue.number);
        if self.import.plan.options.labels {
            let labels = issue.labels.iter().take(LABELS_PER_ISSUE);
            let labels = labels
                .filter_map(|it| self.add_label(Table::UsedLabels, it))
                .collect();
            self.add_set(Set::Labels, id, labels);
        }
        let assignees = issue.assignees.iter().take(ASSIGNEES);
        let assignees = assignees.map(|it| self.authors.get(Some(it)).0).collect();
        self.add_set(Set::Assignees, id, assignees);
        let excess = issue.labels.len().saturating_sub(LABELS_PER_ISSUE)
            + issue.assignees.len().saturating_sub(ASSIGNEES);
        let reason = "Labels and assignees beyond the limit of an issue were left out.";
        self.omit_in(issue.number, reason, excess as u64);
    }

    fn add_reactions(&mut self, issue: i64, post: i64, reactions: &Reactions) {
        let Some(list) = &reactions.list else {
            return;
        };
        let account = |it: Option<&Person>| self.authors.get(it).0;
        let members = list.iter().map(|it| {
            (
                (account(it.author.as_ref()), it.content.clone()),
                it.created,
            )
        });
        let members = members.collect();
        self.rows.sets.push(Members {
            set: Set::Reactions,
            issue,
            post,
            members,
        });
    }

    pub(super) fn add_comment(&mut self, number: u64, is_pull: bool, comment: &Comment) -> Result {
        if comment.is_confidential {
            let reason =
                "Internal comments were left out, because every reader would see them here.";
            self.omit_counted(number, reason);
            return Ok(());
        }
        let (id, subject) = (self.comment_id(number, comment), self.subject(number));
        let (issue, author) = (subject.issue, self.authors.get(comment.author.as_ref()));
        let (body, created) = (self.body(&comment.body, number), comment.created);
        let entry = subject.part("comment", &[id]);
        let sequence = self.add_entry(id, entry, author, created, &Change::Commented)?;
        self.rows.add(
            Table::Comments,
            id,
            subject.part(&format!("comment {}", comment.id), &[]),
            &[
                &issue,
                &self.repository.key,
                &true,
                &is_pull,
                &author,
                &created,
                &comment.updated,
                &sequence,
                &body,
            ],
        );
        self.rows.issues.insert(issue);
        self.add_reactions(issue, id, &comment.reactions);
        Ok(())
    }

    /// Adds a timeline entry and returns its position. Entries arrive in any order, so the position is
    /// made from the time. Within a second, closing comes last.
    pub(super) fn add_entry(
        &mut self,
        id: i64,
        subject: Subject,
        actor: AccountId,
        time: Timestamp,
        change: &Change,
    ) -> Result<u64> {
        self.progress.entries += 1;
        let last = ENTRIES_PER_SECOND - 1;
        let is_end = matches!(change, Change::Closed { .. } | Change::Merged { .. });
        let within = if is_end {
            last
        } else {
            self.progress.entries % last
        };
        let sequence = time.seconds() * ENTRIES_PER_SECOND + within;
        let table = if is_end {
            Table::Closings
        } else {
            Table::Entries
        };
        let (issue, change) = (subject.issue, to_json(change)?);
        self.rows.add(
            table,
            id,
            subject,
            &[&issue, &sequence, &actor, &time, &time, &change],
        );
        Ok(sequence)
    }
}
