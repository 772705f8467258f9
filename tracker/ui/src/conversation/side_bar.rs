//! The side bar of an issue or a pull request.

use frontend_ui::components::{Avatar, Button};
use frontend_ui::form::{Confirm, Field, Form};
use frontend_ui::{Icon, icons};
use futures_util::future::try_join_all;
use maud::{Markup, Render, html};
use tracker_core::{IssueDetails, Relation};

use super::Conversation;
use super::events::issue_link;
use crate::context::Result;
use crate::extension::OptionalSection;
use crate::extension::{Planning, TimeTracking};
use crate::limits::RELATED;
use crate::parts::{
    avatars, due_date, format_day, label_chip, open_with, progress, side_section, user_link,
};
use crate::triage::Triage;

const RELATIONS: [(Relation, &str); 3] = [
    (Relation::BlockedBy, "Blocked by"),
    (Relation::Blocks, "Blocks"),
    (Relation::Related, "Related to"),
];
const LOCK_REASONS: [&str; 4] = ["Off-topic", "Too heated", "Resolved", "Spam"];

impl Conversation {
    /// Renders the side bar, which begins with the caller's own sections.
    pub async fn side_bar(&self, before: impl Render) -> Result<Markup> {
        let (tracker, viewer, repo, issue) = self.parts();
        let before = before.render();
        let mut related = Vec::new();
        if self.present.has_relations {
            related.extend(RELATIONS.map(|it| tracker.related(viewer, repo, issue, it.0, RELATED)));
        }
        let (triage, related, participants, subscription, planning, time) = tokio::join!(
            Box::pin(self.context.triage(issue.kind())),
            try_join_all(related),
            Box::pin(tracker.participants(issue)),
            Box::pin(self.subscription()),
            Box::pin(self.planning_section()),
            Box::pin(self.time_section())
        );
        let parent = Box::pin(self.parent_section()).await?;
        let related: Vec<_> = related?.into_iter().map(|page| page.items).collect();
        let closing = Box::pin(self.closing_section()).await?;
        let optional = [
            planning?,
            self.due_section(),
            time?,
            self.relations_section(&related),
        ];
        Ok(html! {
            aside.issue-side id="issue-side" aria-label="Details" {
                (before)
                (self.triage_sections(triage?))
                (closing)
                @for section in &optional { (section.shown) }
                @if !issue.git_ref.is_empty() { (side_section("Branch or tag", None, html! { code { (issue.git_ref) } })) }
                (parent)
                @if optional.iter().any(|it| !it.folded.0.is_empty()) {
                    details #issue-more { summary { "More fields" } @for section in &optional { (section.folded) } }
                }
                (subscription?)
                (side_section("Participants", None, avatars(&participants?)))
                (self.moderation())
            }
        })
    }

    /// Lists the issues of its repository that a pull request closes.
    async fn closing_section(&self) -> Result<Markup> {
        let (tracker, viewer, repo, pull) = self.parts();
        if !pull.is_pull {
            return Ok(html! {});
        }
        let numbers = tracker.closing_numbers(repo, pull).await?;
        let found = futures_util::future::join_all(
            numbers
                .into_iter()
                .map(|it| tracker.issue(viewer, repo, it)),
        )
        .await;
        let issues = Vec::from_iter(found.into_iter().flatten().filter(|it| !it.is_pull));
        let list = html! { ul.issue-files { @for issue in &issues {
            li { (crate::parts::state_icon(issue)) a.issue-link href=(issue.path(repo)) { (issue.title) " " span.faint { "#" (issue.number) } } }
        } } };
        Ok(OptionalSection::new("Closes", None, list, !issues.is_empty()).shown)
    }

    async fn planning_section(&self) -> Result<OptionalSection> {
        match self.context.tracker.extension::<Planning>() {
            Some(Planning(pages)) => pages.side_section(&self.context, self.issue()).await,
            None => Ok(OptionalSection::default()),
        }
    }

    async fn time_section(&self) -> Result<OptionalSection> {
        match self.context.tracker.extension::<TimeTracking>() {
            Some(TimeTracking(pages)) => pages.side_section(&self.context, self.issue()).await,
            None => Ok(OptionalSection::default()),
        }
    }

    fn triage_sections(&self, triage: Option<Triage>) -> Markup {
        let IssueDetails {
            issue,
            assignees,
            labels,
            milestone,
            ..
        } = &self.details;
        let list = self.context.list_path(issue.kind());
        let save = |action: &str, old: Vec<i64>, picker: Markup| {
            let form = self
                .form(action)
                .id(format!("issue-{action}-form"))
                .hidden("relative", true);
            // Labels and assignees are added and removed one by one, so they cannot conflict.
            let form = match action {
                "milestone" => old
                    .iter()
                    .fold(form.edit_on(self.path()), |form, id| form.stored("old", id)),
                _ => old.iter().fold(form, |form, id| form.hidden("old", id)),
            };
            form.markup(picker).submit("Save").render()
        };
        let [assign, label, plan] = triage.map_or([None, None, None], |mut triage| {
            let selection = triage.select(&self.details);
            let manage =
                |page: &str| html! { a href=(self.context.path(page)) { "Manage " (page) } };
            [
                Some(save(
                    "assignees",
                    assignees.iter().map(|it| it.id.0).collect(),
                    triage.assignee_picker(&selection),
                )),
                Some(save(
                    "labels",
                    labels.iter().map(|it| it.id.0).collect(),
                    html! { (triage.label_picker(&selection)) (manage("labels")) },
                )),
                Some(save(
                    "milestone",
                    milestone.iter().map(|it| it.id.0).collect(),
                    html! { (triage.milestone_picker(&selection)) (manage("milestones")) },
                )),
            ]
        });
        let people = html! {
            @if !assignees.is_empty() {
                ul.issue-files { @for account in assignees { li { (Avatar::from(account)) (user_link(account)) } } }
            } @else if self.permissions.triage {
                (self.form("assign-self").inline(html! { "No one" (Button::submit("Assign yourself").small()) }))
            } @else { "No one" }
        };
        let chips = html! {
            div.issue-labels { @for label in labels { a href=(open_with(&list, "label", &label.name)) { (label_chip(label)) } } }
            @if labels.is_empty() { "None" }
        };
        let goal = html! {
            @match milestone {
                Some(milestone) => { (progress(milestone)) a.issue-user href=(open_with(&list, "milestone", &milestone.title)) { (milestone.title) } },
                None => "None",
            }
        };
        html! { (side_section("Assignees", assign, people)) (side_section("Labels", label, chips)) (side_section("Milestone", plan, goal)) }
    }

    /// Creates the form that sets the due date.
    pub fn due_form(&self, day: &str) -> Form {
        let field = Field::input("date", "due", "Due date")
            .value(day)
            .hint("Leave it empty for none.");
        self.form("due")
            .edit_on(self.path())
            .field(field)
            .submit("Save")
    }

    fn due_section(&self) -> OptionalSection {
        let issue = self.issue();
        let form = self
            .permissions
            .triage
            .then(|| self.due_form(&format_day(issue.due)).render());
        let date = issue
            .due
            .map(|due| due_date(&self.context.visitor, due, !issue.is_closed));
        OptionalSection::new(
            "Due date",
            form,
            date.unwrap_or_else(|| html! { "None" }),
            issue.due.is_some(),
        )
    }

    /// Creates the form that adds a relation to another issue.
    pub fn relation_form(&self, relation: Relation, other: &str) -> Form {
        let choices = RELATIONS.map(|(relation, label)| (relation.as_str(), label));
        self.form("relate")
            .field(Field::select("relation", "Relation", choices).value(relation.as_str()))
            .field(
                Field::text("other", "Issue or pull request")
                    .value(other)
                    .placeholder("#12 or owner/name#12")
                    .required(),
            )
            .submit("Add")
    }

    fn relations_section(&self, related: &[Vec<IssueDetails>]) -> OptionalSection {
        let remove = |relation: Relation, other: &IssueDetails| {
            let name = format!("{}#{}", other.repository.full_name(), other.issue.number);
            let button = Button::submit(format!("Remove {name}"))
                .icon_only(icons::LuX)
                .quiet()
                .small();
            self.form("unrelate")
                .hidden("relation", relation.as_str())
                .hidden("other", name)
                .inline(button)
        };
        let content = html! {
            @for ((relation, title), others) in RELATIONS.iter().zip(related).filter(|(_, others)| !others.is_empty()) {
                p.faint { (title) }
                ul.issue-files {
                    @for other in others {
                        li {
                            span.grow { (issue_link(other, other.repository.key != self.context.repo.key)) }
                            @if self.permissions.manage { (remove(*relation, other)) }
                        }
                    }
                }
            }
            @if related.iter().all(Vec::is_empty) { "None" }
        };
        OptionalSection::new(
            "Relations",
            self.permissions
                .manage
                .then(|| self.relation_form(Relation::BlockedBy, "").render()),
            content,
            related.iter().any(|it| !it.is_empty()),
        )
    }

    async fn subscription(&self) -> Result<Markup> {
        let (tracker, viewer, repo, issue) = self.parts();
        let Some(account) = viewer.account() else {
            return Ok(html! {});
        };
        let (action, label, symbol, note) = match tracker
            .subscription(repo, issue, account)
            .await?
            .is_subscribed
        {
            true => (
                "unsubscribe",
                "Unsubscribe",
                icons::LuBellOff,
                "You are notified of new activity.",
            ),
            false => (
                "subscribe",
                "Subscribe",
                icons::LuBell,
                "You are not subscribed.",
            ),
        };
        let button = self
            .form(action)
            .inline(Button::submit(label).icon(symbol).small());
        Ok(side_section(
            "Notifications",
            None,
            html! { (button) p.faint { (note) } },
        ))
    }

    fn moderation(&self) -> Markup {
        let (issue, visitor, noun) = (self.issue(), &self.context.visitor, self.noun());
        let button = |label: &str, symbol: Icon| Button::submit(label).icon(symbol).quiet().small();
        let reasons =
            std::iter::once(("", "None")).chain(LOCK_REASONS.map(|reason| (reason, reason)));
        html! {
            div.issue-actions {
                @if self.permissions.manage {
                    @if issue.is_locked() {
                        (self.form("unlock").inline(button("Unlock conversation", icons::LuLockOpen)))
                    } @else {
                        (Confirm::new(visitor, self.action_path("lock"), "Lock conversation")
                            .message("Only those with write access can then comment and react.")
                            .field(Field::select("reason", "Reason", reasons))
                            .trigger(button("Lock conversation", icons::LuLock)))
                    }
                    @if issue.pin_order > 0 { (self.form("unpin").inline(button(&format!("Unpin {noun}"), icons::LuPinOff))) }
                    @else { (self.form("pin").inline(button(&format!("Pin {noun}"), icons::LuPin))) }
                    @if !issue.is_pull { (Button::link("Transfer issue", self.action_path("transfer")).icon(icons::LuArrowRight).quiet().small()) }
                }
                @if self.permissions.delete {
                    (Confirm::new(visitor, self.action_path("delete"), format!("Delete {noun}"))
                        .message(match issue.is_pull {
                            true => "The pull request, its refs, reviews, comments and attachments are deleted for good. Its branch stays.",
                            false => "The issue, its comments and its attachments are deleted for good.",
                        })
                        .trigger(button(&format!("Delete {noun}"), icons::LuTrash2).danger()))
                }
            }
        }
    }
}
