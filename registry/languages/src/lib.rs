//! Package types that distribute the libraries of a programming language, one directory each.
//! Chocolatey is here too, because it uses NuGet's packages and protocol.
//!
//! A type has names and a version order, a parser for its packages, pure renderers for its indexes,
//! routes, a parser for an upstream's indexes, and instructions. `registry-protocol` does the I/O.

mod cargo;
mod composer;
mod cran;
mod dart;
mod go;
mod hex;
mod luarocks;
mod maven;
mod npm;
mod nuget;
mod pypi;
mod rubygems;

use registry_protocol::Format;

/// The types of this crate.
pub const ALL: &[&dyn Format] = &[
    &cargo::Cargo,
    &composer::Composer,
    &cran::Cran,
    &dart::Pub,
    &go::Go,
    &hex::Hex,
    &luarocks::LuaRocks,
    &maven::Maven,
    &npm::Npm,
    &nuget::Chocolatey,
    &nuget::NuGet,
    &pypi::PyPi,
    &rubygems::RubyGems,
];
