//! The types through their HTTP interfaces and with their real clients.

mod alpine;
mod arch;
mod conan;
mod conda;
mod debian;
mod distro;
mod generic;
mod homebrew;
mod minimum_age;
mod rotation;
mod rpm;
mod winget;

use registry_systems::ALL;
