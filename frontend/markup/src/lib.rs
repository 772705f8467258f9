//! Turns users' text into HTML that is safe to put into a page: Markdown, formulas, highlighted
//! code, diffs and tables.
//!
//! Every function is CPU-bound, and its work is bounded by [`limits`]. Call it on a blocking thread, and
//! cache the result by the object id of its input. The texts of one request also share a [`budget`].
//!
//! All output has double-quoted attributes, escapes `<` and `>` in text and in attribute values, and
//! has no inline styles or scripts. A page that shows it links [`STYLE`].

pub mod budget;
pub mod diff;
pub mod highlight;
pub mod limits;
pub mod markdown;
mod math;
mod media_type;
pub mod table;
pub mod text;

pub use media_type::media_type;

/// The style sheet for everything that this crate renders. It builds on the design system's tokens.
pub const STYLE: &str = concat!(
    include_str!("highlight/style.css"),
    include_str!("markdown/style.css"),
    include_str!("math/style.css"),
    include_str!("diff/style.css"),
);
