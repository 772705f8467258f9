//! Limits of the package API and pages.

use platform_db::Slice;

/// The files or dependencies that are shown with one version.
pub(crate) const VERSION_ITEMS: Slice = Slice {
    limit: 1024,
    offset: 0,
};

/// The most spellings of a package's name under which its dependents are found.
pub(crate) const MAX_SPELLINGS: u32 = 100;

/// The most packages that are considered as targets for the links of a version's dependencies.
pub(crate) const MAX_DEPENDENCY_TARGETS: u32 = 2048;
