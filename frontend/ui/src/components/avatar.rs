use domain::accounts::Owner;
use domain::{Repository, User};
use maud::{Markup, Render, html};

/// The number of `.hue-N` classes.
const HUES: u32 = 8;

/// The picture of an account or a repository, 20 pixels wide by default. Without an uploaded image
/// it shows the name's first letter. It converts from `&User`, `&Owner` and `&Repository`.
#[derive(Clone, Debug)]
#[must_use]
pub struct Avatar {
    initial: char,
    hue: u32,
    image: Option<String>,
    is_square: bool,
    size: &'static str,
}

impl Avatar {
    /// Creates the picture of someone without an account, such as a commit's author.
    pub fn named(name: &str) -> Self {
        let mix = |hash: u32, byte: u8| hash.wrapping_mul(31).wrapping_add(byte.into());
        Self {
            initial: name.chars().find(|c| c.is_alphanumeric()).unwrap_or('?'),
            hue: name.bytes().fold(0, mix) % HUES,
            image: None,
            is_square: false,
            size: "",
        }
    }

    fn of_account(name: &str, hash: Option<&str>, is_organization: bool) -> Self {
        Self {
            image: hash.map(|hash| format!("/avatars/{name}?v={hash}")),
            is_square: is_organization,
            ..Self::named(name)
        }
    }

    /// Makes it 32 pixels wide.
    pub fn medium(self) -> Self {
        Self {
            size: " size-m",
            ..self
        }
    }

    /// Makes it 48 pixels wide.
    pub fn large(self) -> Self {
        Self {
            size: " size-l",
            ..self
        }
    }

    /// Makes it 128 pixels wide.
    pub fn huge(self) -> Self {
        Self {
            size: " size-xl",
            ..self
        }
    }
}

impl From<&Owner> for Avatar {
    fn from(owner: &Owner) -> Self {
        Self::of_account(&owner.name, owner.avatar.as_deref(), owner.is_organization)
    }
}

impl From<&User> for Avatar {
    fn from(user: &User) -> Self {
        Self::of_account(&user.name, user.avatar.as_deref(), user.is_organization)
    }
}

impl From<&Repository> for Avatar {
    fn from(repository: &Repository) -> Self {
        let url = |hash| format!("/repo-avatars/{}?v={hash}", repository.full_name());
        Self {
            image: repository.avatar.as_ref().map(url),
            is_square: true,
            ..Self::named(&repository.name)
        }
    }
}

impl Render for Avatar {
    fn render(&self) -> Markup {
        let shape = if self.is_square { " square" } else { "" };
        html! {
            @if let Some(image) = &self.image {
                img class={ "avatar" (self.size) (shape) } src=(image) alt="";
            } @else {
                span class={ "avatar hue-" (self.hue) (self.size) (shape) } data-initial=(self.initial)
                    aria-hidden="true" {}
            }
        }
    }
}
