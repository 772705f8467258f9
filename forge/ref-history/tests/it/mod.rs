//! The ref history through git, REST and its page.

mod harness;
mod pages;
mod recording;
mod removal;
mod restoring;
mod upgrade;
mod wikis;
