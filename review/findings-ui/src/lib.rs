//! The page components for security findings. Their style sheet is in `review-dashboard`.

mod frame;
mod severity;

pub use frame::{frame, sections};
pub use severity::{rating_badge, severity_badge, severity_tone};
