//! Cards: the issues and pull requests of a board.

mod read;
mod write;

use std::collections::HashMap;
use std::sync::Arc;

use domain::accounts::Owner;
use domain::{AccountId, Repository, RepositoryKey};
use platform_db::id_type;
use runtime::Timestamp;
use tracker_core::{IssueId, Label, LabelId, MilestoneId};
use tracker_ui::IssueState;

use crate::layout::{PartId, Values};

pub(crate) use read::for_rules;
pub(crate) use write::{CardEdit, Place, encode_values, insert, place};

id_type! {
    /// The id of a card.
    #[derive(utoipa::ToSchema)]
    #[schema(as = ProjectCardId)]
    pub(crate) struct CardId;
}

/// A card, with the properties of its issue that boards show.
#[derive(Clone, Debug)]
pub(crate) struct Card {
    pub(crate) id: CardId,
    pub(crate) column: PartId,
    /// Orders the cards of a column. Never shown, because its gaps would reveal hidden cards.
    sort_order: i64,
    pub(crate) values: Values,
    pub(crate) issue: IssueId,
    pub(crate) repository: Arc<Repository>,
    pub(crate) number: u64,
    pub(crate) title: String,
    pub(crate) state: IssueState,
    pub(crate) created: Timestamp,
    pub(crate) due: Option<Timestamp>,
    milestone: Option<MilestoneId>,
    labels: Vec<LabelId>,
    assignees: Vec<AccountId>,
}

impl Card {
    /// Returns the path of the issue's page.
    pub(crate) fn issue_path(&self) -> String {
        let kind = if self.state.is_pull {
            "pulls"
        } else {
            "issues"
        };
        format!("/{}/{kind}/{}", self.repository.full_name(), self.number)
    }

    /// Returns `issue` or `pull_request`.
    pub(crate) fn kind(&self) -> &'static str {
        if self.state.is_pull {
            "pull_request"
        } else {
            "issue"
        }
    }

    /// Returns `open`, `closed` or `merged`.
    pub(crate) fn state_name(&self) -> &'static str {
        match (self.state.is_merged, self.state.is_closed) {
            (true, _) => "merged",
            (_, true) => "closed",
            _ => "open",
        }
    }
}

/// The labels, accounts and milestones that some cards refer to.
#[derive(Debug, Default)]
pub(crate) struct Related {
    labels: HashMap<LabelId, Label>,
    accounts: HashMap<AccountId, Owner>,
    /// The title and the due date.
    milestones: HashMap<MilestoneId, (String, Option<Timestamp>)>,
}

impl Related {
    pub(crate) fn labels(&self, card: &Card) -> Vec<&Label> {
        let mut labels = Vec::from_iter(card.labels.iter().filter_map(|id| self.labels.get(id)));
        labels.sort_by_key(|label| &label.name);
        labels
    }

    pub(crate) fn assignees(&self, card: &Card) -> Vec<&Owner> {
        let accounts = card.assignees.iter().filter_map(|id| self.accounts.get(id));
        let mut accounts = Vec::from_iter(accounts);
        accounts.sort_by_key(|account| &account.name);
        accounts
    }

    pub(crate) fn label_names(&self, card: &Card) -> Vec<&str> {
        Vec::from_iter(self.labels(card).into_iter().map(|it| it.name.as_str()))
    }

    pub(crate) fn assignee_names(&self, card: &Card) -> Vec<&str> {
        Vec::from_iter(self.assignees(card).into_iter().map(|it| it.name.as_str()))
    }

    pub(crate) fn milestone(&self, card: &Card) -> Option<&str> {
        Some(&self.milestones.get(&card.milestone?)?.0)
    }

    /// Returns the issue's due date, or else that of its milestone.
    pub(crate) fn due(&self, card: &Card) -> Option<Timestamp> {
        card.due
            .or_else(|| self.milestones.get(&card.milestone?)?.1)
    }
}

/// Cards that a viewer may read.
#[derive(Debug, Default)]
pub(crate) struct Cards {
    pub(crate) items: Vec<Card>,
    pub(crate) related: Related,
}

/// The repositories whose issues (`false`) or pull requests (`true`) may be shown.
type Readable = HashMap<(RepositoryKey, bool), Arc<Repository>>;
