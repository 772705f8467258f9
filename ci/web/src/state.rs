//! The labels and icons of states.

use ci_engine::{Conclusion, Status};
pub(crate) use ci_runs::State;
use frontend_ui::components::Tone;
use frontend_ui::{Icon, icons};
use maud::{Markup, html};

/// The presentation of a [`State`].
pub(crate) trait Appearance: Sized {
    /// Returns the label, the icon and the colour.
    fn look(self) -> (&'static str, Icon, Tone);

    /// Renders the icon at a position in an SVG image.
    fn icon_at(self, x: u32, y: u32) -> Markup;

    /// Renders the icon.
    fn icon(self) -> Markup {
        self.icon_at(0, 0)
    }
}

impl Appearance for State {
    fn look(self) -> (&'static str, Icon, Tone) {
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

    fn icon_at(self, x: u32, y: u32) -> Markup {
        let (label, icon, tone) = self.look();
        html! {
            svg class={ "ci-state " (self.name()) " " (tone.class()) } x=(x) y=(y) width="16" height="16"
                viewBox="0 0 24 24" role="img" aria-label=(label) { g { (maud::PreEscaped(icon.data)) } }
        }
    }
}
