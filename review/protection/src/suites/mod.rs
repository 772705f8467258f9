//! Rule suites, which record what the rules said about each ref update, and the replay of a ruleset on past pushes.
//!
//! A suite has the results of the rules only: another check can still refuse its update. Suites are written in the background
//! with the audit events of git, so a crash can lose those of the last seconds. The audit log records every bypass durably.

mod limits;
mod list;
mod model;
mod page;
mod record;
mod replay;
mod store;

pub use self::list::{RuleSuites, SuiteFilter};
pub use self::model::{RuleOutcome, RuleSuite};
pub(crate) use self::page::{navigation, page_routes};
pub use self::record::MergeOutcomes;
pub(crate) use self::record::Recorder;
pub(crate) use self::replay::{api_routes, replay_result};
pub(crate) use self::store::{ContentPurge, Purge, TABLE, schedule_expiry};
