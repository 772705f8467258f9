//! How far an import has come, and what it has found. It is stored as JSON.

use std::collections::BTreeMap;
use std::fmt::Display;

use integrations_sources::Cursor;
use platform_db::text_enum;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::limits::EXAMPLES;
use crate::plan::Stage;

text_enum! {
    /// A kind of thing that the report counts.
    #[derive(PartialOrd, Ord)]
    pub(crate) enum Kind {
        Branches = "branches",
        Tags = "tags",
        LfsObjects = "lfs_objects",
        WikiBranches = "wiki_branches",
        Labels = "labels",
        Milestones = "milestones",
        Issues = "issues",
        Pulls = "pull_requests",
        Comments = "comments",
        Reviews = "reviews",
        ReviewComments = "review_comments",
        Attachments = "attachments",
        Releases = "releases",
        Assets = "release_assets",
        Packages = "package_versions",
    }
}

impl Kind {
    /// Whether it comes from the lists of issues, pull requests and comments.
    pub(crate) fn is_conversation(self) -> bool {
        (Self::Issues..=Self::Attachments).contains(&self)
    }

    /// Returns the kind of the items of a stage that reads a list.
    pub(crate) fn listed_in(stage: Stage) -> Option<Self> {
        Some(match stage {
            Stage::Labels => Self::Labels,
            Stage::Milestones => Self::Milestones,
            Stage::Issues => Self::Issues,
            Stage::Pulls => Self::Pulls,
            Stage::Comments => Self::Comments,
            Stage::Releases => Self::Releases,
            _ => return None,
        })
    }
}

/// The numbers of one kind.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Tally {
    /// The number that the source states.
    pub(crate) total: Option<u64>,
    /// The number that was read.
    pub(crate) listed: u64,
    /// The number of those that belong to something that was not selected.
    pub(crate) unselected: u64,
    /// The number that the repository has, counted when a stage ends.
    pub(crate) imported: u64,
}

impl Tally {
    /// Returns the number that a complete import has.
    pub(crate) fn source(self) -> u64 {
        let all = self.total.unwrap_or(self.listed);
        all.saturating_sub(self.unselected)
    }
}

/// The things that were left out or changed for one reason.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Omission {
    pub(crate) count: u64,
    pub(crate) examples: Vec<String>,
    /// Whether they make the import incomplete, until an update brings them.
    pub(crate) is_gap: bool,
}

/// The things of one kind that an update wrote.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Changes {
    pub(crate) added: u64,
    pub(crate) changed: u64,
}

/// An entry of the whole list of omissions.
#[derive(Clone, Debug)]
pub(crate) struct Omitted {
    pub(crate) reason: String,
    pub(crate) ordinal: u64,
    pub(crate) name: String,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Checkpoint {
    pub(crate) stage: Stage,
    /// The current page of the stage's list.
    pub(crate) cursor: Cursor,
    /// The number of pages before it.
    pub(crate) pages: u64,
    /// The number of its items that are stored.
    pub(crate) stored_items: usize,
    /// The offset of pull requests' numbers, if the source numbers them apart from issues.
    pub(crate) pull_offset: u64,
    /// The highest number that is taken, also by an issue that was left out.
    pub(crate) highest_number: u64,
    /// The number of timeline entries so far, which orders those of one second.
    pub(crate) entries: u64,
    /// The numbers of the pull requests that convert CI files.
    pub(crate) conversions: Vec<u64>,
    pub(crate) tallies: BTreeMap<Kind, Tally>,
    /// By a sentence that gives the reason.
    pub(crate) omissions: BTreeMap<String, Omission>,
    /// The omissions that are not stored in `import_omissions` yet.
    #[serde(skip)]
    pub(crate) unsaved: Vec<Omitted>,
    /// The run's id in that table. Earlier releases have none, and imported less.
    pub(crate) run_id: Option<i64>,
    /// It is no [`Kind`], because earlier releases refuse one that they do not know.
    pub(crate) reactions: Tally,
    /// The stage that the user asked to skip.
    pub(crate) skipped_stage: Option<Stage>,
    /// The items in a row on which the stage's list has failed.
    pub(crate) skipped_items: u32,
    /// The number of updates, with this one.
    pub(crate) updates: u64,
    pub(crate) changes: BTreeMap<Kind, Changes>,
    /// Whether this updates an import of an earlier release, which recorded nothing.
    pub(crate) lacks_records: bool,
    /// When the run began to read lists.
    pub(crate) started: Option<Timestamp>,
    /// Whether a list was too long to be read whole by each update.
    pub(crate) has_long_list: bool,
    /// The second since which changes are read, if the run does not read whole lists.
    pub(crate) changed_since: Option<u64>,
}

impl Checkpoint {
    /// Returns the checkpoint of a new import.
    pub(crate) fn first(run_id: i64) -> Self {
        Self {
            run_id: Some(run_id),
            ..Self::default()
        }
    }

    pub(crate) fn tally(&mut self, kind: Kind) -> &mut Tally {
        self.tallies.entry(kind).or_default()
    }

    /// Notes one thing that was left out or changed.
    pub(crate) fn omit(&mut self, reason: &str, example: impl Display) {
        self.omit_many(reason, 1, example);
    }

    /// Notes one thing that is missing, and that an update may bring.
    pub(crate) fn omit_gap(&mut self, reason: &str, example: impl Display) {
        self.omit(reason, example);
        self.omissions.entry(reason.to_owned()).or_default().is_gap = true;
    }

    pub(crate) fn has_gaps(&self) -> bool {
        self.omissions.values().any(|it| it.is_gap)
    }

    pub(crate) fn changes(&mut self, kind: Kind) -> &mut Changes {
        self.changes.entry(kind).or_default()
    }

    pub(crate) fn omit_many(&mut self, reason: &str, count: u64, example: impl Display) {
        if count == 0 {
            return;
        }
        let omission = self.omissions.entry(reason.to_owned()).or_default();
        let example = String::from_iter(example.to_string().chars().take(300)).replace('\0', " ");
        omission.count += count;
        self.unsaved.push(Omitted {
            reason: reason.to_owned(),
            ordinal: omission.count,
            name: example.clone(),
        });
        if omission.examples.len() < EXAMPLES && !omission.examples.contains(&example) {
            omission.examples.push(example);
        }
    }
}
