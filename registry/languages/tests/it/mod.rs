//! The types through their HTTP interfaces and with their real clients.

mod cargo;
mod chocolatey;
mod composer;
mod cran;
mod dart;
mod go;
mod hex;
mod luarocks;
mod maven;
mod npm;
mod nuget;
mod outages;
mod parse;
mod pypi;
mod removed_versions;
mod rubygems;
mod transfers;
mod upstreams;

use registry_languages::ALL;
