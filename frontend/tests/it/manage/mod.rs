//! Creating and configuring repositories, over REST and in the browser.

mod creation;
mod merge_settings;
mod pages;
mod topics;
