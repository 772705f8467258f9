//! The table of events and grants, as it is read from `tests/lifecycle/`.

use std::collections::{BTreeMap, BTreeSet};

use figment::providers::{Format, Toml};
use serde::Deserialize;
use serde::de::DeserializeOwned;

/// Parses a file of the table. Tests run in their crate's directory.
pub(super) fn read<T: DeserializeOwned>(name: &str) -> T {
    let path = format!("tests/lifecycle/{name}");
    Toml::from_path(path.as_ref()).unwrap_or_else(|error| panic!("{path}: {error}"))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Table {
    /// The script that creates the accounts and the repository.
    pub(super) setup: String,
    /// Sequences of events, each for a new site.
    pub(super) scenarios: Vec<Vec<String>>,
    pub(super) events: BTreeMap<String, Event>,
    grant_files: Vec<String>,
    #[serde(skip)]
    pub(super) grants: Vec<Grant>,
}

/// A column of the table.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Event {
    pub(super) script: String,
    /// Whether the repository accepts no changes afterwards, so that triggers may be refused.
    #[serde(default)]
    pub(super) is_read_only: bool,
}

/// A row of the table: a stored grant or an outbound flow.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Grant {
    pub(super) name: String,
    /// The database columns that store it.
    pub(super) columns: Vec<String>,
    /// The events after which `check` must fail. It must pass after all others.
    pub(super) ends_with: Vec<String>,
    #[serde(default)]
    pub(super) setup: String,
    #[serde(default)]
    pub(super) prepare: String,
    #[serde(default)]
    pub(super) trigger: String,
    pub(super) check: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct GrantFile {
    grant: Vec<Grant>,
}

impl Table {
    pub(super) fn load() -> Self {
        let mut table: Self = read("events.toml");
        let files = table.grant_files.iter();
        table.grants = files
            .flat_map(|name| read::<GrantFile>(name).grant)
            .collect();
        let tried = BTreeSet::from_iter(table.scenarios.iter().flatten());
        assert_eq!(
            tried,
            BTreeSet::from_iter(table.events.keys()),
            "each event needs a scenario"
        );
        for grant in &table.grants {
            assert!(
                grant.check.contains(" => "),
                "{} checks nothing",
                grant.name
            );
            for event in &grant.ends_with {
                let is_control = table.scenarios.iter().any(|it| it.first() == Some(event));
                assert!(
                    !is_control,
                    "{}: {event} is a control, and must end nothing",
                    grant.name
                );
                assert!(tried.contains(event), "{}: no event {event}", grant.name);
            }
        }
        table
    }
}
