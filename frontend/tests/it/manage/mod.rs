//! Creating and configuring repositories, over REST and in the browser.

mod creation;
mod pages;
mod topics;
