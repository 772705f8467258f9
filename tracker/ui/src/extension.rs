//! The parts of these pages that the modules of project boards and time tracking supply.

use std::sync::Arc;

use async_trait::async_trait;
use frontend_ui::error::PageError;
use maud::Markup;
use tracker_core::Issue;

use crate::Context;
use crate::parts::side_section;

/// Renders the boards or the tracked time of an issue or a pull request.
#[async_trait]
pub trait PlanningPages: Send + Sync {
    /// Renders a section of the side bar, or nothing.
    async fn side_section(
        &self,
        context: &Context,
        issue: &Issue,
    ) -> Result<OptionalSection, PageError>;
}

/// An extension of the tracker. With it, the side bar has its section, and each milestone links to
/// `milestones/{id}/burndown`, which its module must serve.
#[derive(Clone)]
pub struct Planning(pub Arc<dyn PlanningPages>);

/// An extension of the tracker. With it, the side bar has its section below the due date.
#[derive(Clone)]
pub struct TimeTracking(pub Arc<dyn PlanningPages>);

/// A section of the side bar that is folded away until it is used.
#[derive(Debug, Default)]
pub struct OptionalSection {
    pub(crate) shown: Markup,
    pub(crate) folded: Markup,
}

impl OptionalSection {
    /// Like [`side_section`]. An unused section without an editor is left out.
    pub fn new(
        title: &str,
        editor: Option<Markup>,
        content: impl maud::Render,
        is_used: bool,
    ) -> Self {
        match (is_used, editor) {
            (true, editor) => Self {
                shown: side_section(title, editor, content),
                ..Self::default()
            },
            (false, None) => Self::default(),
            (false, editor) => Self {
                folded: side_section(title, editor, content),
                ..Self::default()
            },
        }
    }
}
