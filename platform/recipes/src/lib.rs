//! Splits a gzip or zip file into its *contents*, which deduplicate, and a *recipe* that restores its exact bytes.
//!
//! The contents are the data of the archived files. The recipe has the rest: the headers of gzip, zip and tar, which
//! hold times, and the encoder's choices. A model of the encoder predicts those choices, so only its errors are stored.
//! Both are divided into *segments*, each of which restores one range of the file by itself. A recipe may use the contents
//! of a similar file, its *base*, and have a patch in each segment.
//!
//! The recipe is a storage format, and so is the output of every model: see `docs/design/recipes.md`. This crate only
//! computes. Its caller must restore a file once before it drops the original.

mod anchors;
mod container;
mod corrections;
mod deflate;
mod error;
mod index;
mod layout;
mod limits;
mod model;
mod patch;
mod segment;
mod tar;
mod unpack;

pub use anchors::{AnchorFinder, Anchors};
pub use container::{SIGNATURE_BYTES, is_archive};
pub use error::{DamagedRecipe, Unsupported};
pub use index::{Checkpoint, FOOTER_BYTES, Index};
pub use segment::{UnpackedSegment, restore};
pub use unpack::{Output, Unpacker};
