//! The states of runs, jobs and steps as people and clients see them.

use ci_engine::{Conclusion, Job, Run, Status, Step};
use frontend_ui::components::Tone;
use frontend_ui::{Icon, icons};
use maud::{Markup, Render, html};

/// A status, with the conclusion once it is completed. It renders as an icon.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum State {
    Active(Status),
    Done(Conclusion),
}

impl State {
    pub(crate) const RUNNING: Self = Self::Active(Status::InProgress);
    pub(crate) const FAILED: Self = Self::Done(Conclusion::Failure);

    fn new(status: Status, conclusion: Option<Conclusion>) -> Self {
        let conclusion = conclusion.filter(|_| status == Status::Completed);
        conclusion.map_or(Self::Active(status), Self::Done)
    }

    pub(crate) fn of_run(run: &Run) -> Self {
        Self::new(run.status, run.conclusion)
    }

    pub(crate) fn of_job(job: &Job) -> Self {
        Self::new(job.status, job.conclusion)
    }

    /// Returns the state of a step. One whose end was never reported ends with its job.
    pub(crate) fn of_step(job: &Job, step: &Step) -> Self {
        match (step.conclusion, step.started) {
            (Some(conclusion), _) => Self::Done(conclusion),
            (None, Some(_)) => Self::of_job(job),
            (None, None) if job.is_completed() => Self::Done(Conclusion::Skipped),
            (None, None) => Self::Active(Status::Pending),
        }
    }

    /// Returns `status` of the REST API.
    pub(crate) fn status(self) -> &'static str {
        match self {
            Self::Active(Status::Blocked) => "pending",
            Self::Active(status) => status.as_str(),
            Self::Done(_) => "completed",
        }
    }

    /// Returns `conclusion` of the REST API.
    pub(crate) fn conclusion(self) -> Option<&'static str> {
        match self {
            Self::Active(_) => None,
            Self::Done(conclusion) => Some(conclusion.as_str()),
        }
    }

    /// Returns the conclusion, or else the status.
    pub(crate) fn name(self) -> &'static str {
        self.conclusion().unwrap_or(self.status())
    }

    /// Returns the label, the icon and the colour.
    pub(crate) fn look(self) -> (&'static str, Icon, Tone) {
        match self {
            Self::Active(Status::InProgress) => {
                ("In progress", icons::LuLoaderCircle, Tone::Warning)
            }
            Self::Active(Status::Queued) => ("Queued", icons::LuCircleDot, Tone::Warning),
            Self::Active(Status::Waiting) => ("Waiting", icons::LuClock, Tone::Warning),
            Self::Active(_) => ("Pending", icons::LuCircleDashed, Tone::Neutral),
            Self::Done(Conclusion::Success) => ("Success", icons::LuCircleCheck, Tone::Success),
            Self::Done(Conclusion::Failure) => ("Failure", icons::LuCircleX, Tone::Danger),
            Self::Done(Conclusion::Cancelled) => ("Cancelled", icons::LuCircleStop, Tone::Neutral),
            Self::Done(Conclusion::Skipped) => ("Skipped", icons::LuCircleSlash, Tone::Neutral),
        }
    }

    /// Renders the icon at a position in an SVG image.
    pub(crate) fn icon_at(self, x: u32, y: u32) -> Markup {
        let (label, icon, tone) = self.look();
        html! {
            svg class={ "ci-state " (self.name()) " " (tone.class()) } x=(x) y=(y) width="16" height="16"
                viewBox="0 0 24 24" role="img" aria-label=(label) { g { (maud::PreEscaped(icon.data)) } }
        }
    }
}

impl Render for State {
    fn render(&self) -> Markup {
        self.icon_at(0, 0)
    }
}
