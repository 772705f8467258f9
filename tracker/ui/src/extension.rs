//! The parts of these pages that the modules of project boards and time tracking supply.

use std::sync::Arc;

use async_trait::async_trait;
use frontend_ui::error::PageError;
use maud::Markup;
use tracker_core::Issue;

use crate::Context;

/// Renders the boards or the tracked time of an issue or a pull request.
#[async_trait]
pub trait PlanningPages: Send + Sync {
    /// Renders a section of the side bar, or nothing.
    async fn side_section(&self, context: &Context, issue: &Issue) -> Result<Markup, PageError>;
}

/// An extension of the tracker. With it, the side bar has its section, and each milestone links to
/// `milestones/{id}/burndown`, which its module must serve.
#[derive(Clone)]
pub struct Planning(pub Arc<dyn PlanningPages>);

/// An extension of the tracker. With it, the side bar has its section below the due date.
#[derive(Clone)]
pub struct TimeTracking(pub Arc<dyn PlanningPages>);
