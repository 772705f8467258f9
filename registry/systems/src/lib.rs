//! Package types of operating systems: apk, Debian, Homebrew, pacman, RPM and winget.

mod alpine;
mod arch;
mod debian;
mod homebrew;
mod rpm;
mod winget;

use registry_protocol::Format;

/// The types of this crate.
pub const ALL: &[&dyn Format] = &[
    &alpine::Alpine,
    &arch::Arch,
    &debian::Debian,
    &homebrew::Homebrew,
    &rpm::Rpm,
    &winget::Winget,
];
