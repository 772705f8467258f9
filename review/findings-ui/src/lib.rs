//! The page components for security findings. Their style sheet is in `review-dashboard`.

mod frame;
mod severity;

pub use frame::{frame, sections};
pub use severity::{severity_badge, severity_tone};
