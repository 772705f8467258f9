//! The optional texts of a profile.

use crate::limits::{LOCATION, PROFILE_TEXT};

/// Changes to a profile; `None` keeps a field.
#[derive(Clone, Copy, Debug, Default)]
pub struct Profile<'a> {
    /// A short text about the account.
    pub description: Option<&'a str>,
    /// The address of its website.
    pub website: Option<&'a str>,
    /// Its location.
    pub location: Option<&'a str>,
}

/// The field of a profile that breaks a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProfileError {
    /// Too long, or with control characters other than line breaks.
    #[error("a description has at most {PROFILE_TEXT} characters and no control characters")]
    Description,
    /// Too long, or no web address.
    #[error("a website is an http:// or https:// address of at most {PROFILE_TEXT} characters")]
    Website,
    /// Too long, or with control characters.
    #[error("a location has at most {LOCATION} characters and no control characters")]
    Location,
}

impl Profile<'_> {
    pub(crate) fn check(self) -> Result<(), ProfileError> {
        let fits = |text: &str, limit, controls: &str| {
            let is_allowed = |c: char| !c.is_control() || controls.contains(c);
            text.chars().count() <= limit && text.chars().all(is_allowed)
        };
        let website = self.website.unwrap_or_default();
        if !fits(self.description.unwrap_or_default(), PROFILE_TEXT, "\t\r\n") {
            Err(ProfileError::Description)
        } else if !fits(website, PROFILE_TEXT, "") || !crate::repositories::is_website(website) {
            Err(ProfileError::Website)
        } else if !fits(self.location.unwrap_or_default(), LOCATION, "") {
            Err(ProfileError::Location)
        } else {
            Ok(())
        }
    }
}
