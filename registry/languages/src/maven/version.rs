//! Maven's version order.

use std::cmp::Ordering;

pub(super) use platform_versions::maven::is_prerelease;

/// Orders versions. Those that Maven treats as equal, such as `1` and `1.0`, are in byte order.
pub(super) fn compare(a: &str, b: &str) -> Ordering {
    platform_versions::maven::compare(a, b).then_with(|| a.cmp(b))
}

/// Whether a version can be deployed more than once.
pub(super) fn is_snapshot(version: &str) -> bool {
    version.ends_with("-SNAPSHOT")
}
