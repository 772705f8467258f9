//! The home pages, social features and activity of a whole forge in memory.

mod activity;
mod design_system;
mod harness;
mod in_place;
mod pages;
mod social;
