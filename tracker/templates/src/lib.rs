//! Issue and pull request templates.
