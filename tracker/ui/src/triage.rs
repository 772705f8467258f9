//! The assignees, labels and milestones that a writer chooses from.

use domain::accounts::Owner;
use domain::permissions::{AccessLevel, Rights, may_see_account};
use domain::{AccountId, Action};
use frontend_ui::components::Avatar;
use maud::{Markup, html};
use serde::{Deserialize, Deserializer};
use tracker_core::{
    IssueDetails, Kind, Label, LabelId, Milestone, MilestoneFilter, MilestoneId, State, authorize,
};

use crate::context::{Context, Result};
use crate::limits::MENU;
use crate::parts::{label_chip, picker, side_section};

/// The options for an issue or a pull request.
#[derive(Clone, Debug, Default)]
pub struct Triage {
    pub(crate) accounts: Vec<Owner>,
    pub(crate) labels: Vec<Label>,
    pub(crate) milestones: Vec<Milestone>,
}

/// The options that a form has selected.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Selection {
    /// The assignees.
    pub assignee: Vec<AccountId>,
    /// The labels.
    pub label: Vec<LabelId>,
    /// The milestone.
    #[serde(deserialize_with = "milestone_or_none")]
    pub milestone: Option<MilestoneId>,
}

/// Reads the milestone picker, whose option for none is empty.
pub fn milestone_or_none<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<MilestoneId>, D::Error> {
    let text = String::deserialize(deserializer)?;
    let id = (!text.is_empty()).then(|| text.parse().map(MilestoneId));
    id.transpose().map_err(serde::de::Error::custom)
}

impl Context {
    /// Loads the options, if the visitor may set them.
    #[boxed::future]
    pub async fn triage(&self, kind: Kind) -> Result<Option<Triage>> {
        match authorize(self.viewer(), &self.repo, kind, Action::Triage) {
            Ok(()) => self.options(kind).await.map(Some),
            Err(_) => Ok(None),
        }
    }

    pub(crate) async fn options(&self, kind: Kind) -> Result<Triage> {
        let Self { tracker, repo, .. } = self;
        let open = MilestoneFilter {
            state: Some(State::Open),
            ..MilestoneFilter::default()
        };
        // Those who read a repository only because it is public must not learn of concealed members.
        let is_insider = self.visitor.user().is_some_and(|user| {
            repo.grant.rights_of(user.id).level() > AccessLevel::None
                || repo.rights_of(user).contains(Rights::OWN)
        });
        let accounts = async {
            match is_insider {
                true => tracker
                    .assignable(repo, kind, MENU)
                    .await
                    .map(|page| page.items),
                false => Ok(Vec::new()),
            }
        };
        let (accounts, labels, milestones) = tokio::join!(
            accounts,
            tracker.usable_labels(repo),
            tracker.milestones(self.viewer(), repo, &open, MENU)
        );
        let (mut accounts, mut labels) = (accounts?, labels?);
        accounts.retain(|account| may_see_account(self.viewer(), account));
        labels.retain(|label| !label.is_archived);
        Ok(Triage {
            accounts,
            labels,
            milestones: milestones?.items,
        })
    }
}

impl Triage {
    /// Renders the side bar of the form for a new issue or pull request.
    pub fn fields(&self, selection: &Selection) -> Markup {
        html! { aside.issue-side { (self.sections(selection)) } }
    }

    /// Renders the content of that side bar.
    pub fn sections(&self, selection: &Selection) -> Markup {
        html! {
            (side_section("Assignees", None, self.assignee_picker(selection)))
            (side_section("Labels", None, self.label_picker(selection)))
            (side_section("Milestone", None, self.milestone_picker(selection)))
        }
    }

    /// Puts an issue's present values first, also those that are no longer on offer, and selects them.
    pub(crate) fn select(&mut self, details: &IssueDetails) -> Selection {
        fn lead<T: Clone, Id: PartialEq>(
            options: &mut Vec<T>,
            present: &[T],
            id: fn(&T) -> Id,
        ) -> Vec<Id> {
            let ids: Vec<Id> = present.iter().map(id).collect();
            options.retain(|option| !ids.contains(&id(option)));
            options.splice(0..0, present.iter().cloned());
            ids
        }
        Selection {
            assignee: lead(&mut self.accounts, &details.assignees, |it| it.id),
            label: lead(&mut self.labels, &details.labels, |it| it.id),
            milestone: lead(&mut self.milestones, details.milestone.as_slice(), |it| {
                it.id
            })
            .pop(),
        }
    }

    pub(crate) fn assignee_picker(&self, selection: &Selection) -> Markup {
        let options = self.accounts.iter().map(|account| {
            let label = html! { (Avatar::from(account)) span { (account.name) " " span.faint { (account.full_name) } } };
            (account.id.to_string(), selection.assignee.contains(&account.id), label)
        });
        picker("Assignees", "checkbox", "assignee", options)
    }

    pub(crate) fn label_picker(&self, selection: &Selection) -> Markup {
        let option = |label: &Label| {
            (
                label.id.to_string(),
                selection.label.contains(&label.id),
                label_chip(label),
            )
        };
        picker(
            "Labels",
            "checkbox",
            "label",
            self.labels.iter().map(option),
        )
    }

    pub(crate) fn milestone_picker(&self, selection: &Selection) -> Markup {
        let none = (
            String::new(),
            selection.milestone.is_none(),
            html! { "No milestone" },
        );
        let option = |it: &Milestone| {
            (
                it.id.to_string(),
                selection.milestone == Some(it.id),
                html! { (it.title) },
            )
        };
        picker(
            "Milestone",
            "radio",
            "milestone",
            std::iter::once(none).chain(self.milestones.iter().map(option)),
        )
    }
}
