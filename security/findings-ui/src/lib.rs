//! The page components for security findings. Their style sheet is in `review-dashboard`.

mod frame;

pub use frame::{frame, sections};
pub use frontend_code_ui::{rating_badge, severity_badge, severity_tone};
