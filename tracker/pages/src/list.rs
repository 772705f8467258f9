//! The routes of the lists.

use frontend_ui::visitor::{CurrentUser, Visitor};
use tracker_core::{Kind, Tracker};
use tracker_ui::{Context, Result, own_list};

/// `GET /{owner}/{repo}/issues`
pub(crate) async fn issues(context: Context) -> Result {
    context.list(Kind::Issue).await
}

/// `GET /issues`
pub(crate) async fn own_issues(visitor: Visitor, _: CurrentUser, tracker: Tracker) -> Result {
    own_list(&visitor, &tracker, Kind::Issue).await
}

/// `GET /pulls`
pub(crate) async fn own_pulls(visitor: Visitor, _: CurrentUser, tracker: Tracker) -> Result {
    own_list(&visitor, &tracker, Kind::Pull).await
}
