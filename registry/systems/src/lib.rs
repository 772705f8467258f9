//! Package types for any software: apk, Conan, conda, Debian, Homebrew, pacman, RPM, winget and generic files.

mod alpine;
mod arch;
mod conan;
mod conda;
mod debian;
mod generic;
mod homebrew;
mod rpm;
mod winget;

use registry_protocol::Format;

/// The types of this crate.
pub const ALL: &[&dyn Format] = &[
    &alpine::Alpine,
    &arch::Arch,
    &conan::Conan,
    &conda::Conda,
    &debian::Debian,
    &generic::Generic,
    &homebrew::Homebrew,
    &rpm::Rpm,
    &winget::Winget,
];
