//! The input and output of all scanners: text files, changes and findings. No I/O.

mod finding;
mod kinds;
mod paths;
mod secret_pattern;
mod text;

pub use finding::{Finding, excerpt};
pub use kinds::{Category, Level, Severity};
pub use paths::{is_test_path, is_vendored_path};
pub use secret_pattern::SecretPattern;
pub use text::{ChangedFile, LineSet, MAX_SOURCE_BYTES, SkipReason, Skipped, TextFile};
