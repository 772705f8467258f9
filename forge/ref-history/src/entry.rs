//! One change of a ref.

use domain::AccountId;
use git_id::ObjectId;
use platform_db::text_enum;
use runtime::Timestamp;
use serde::Deserialize;

text_enum! {
    /// The effect of a change.
    pub enum Kind {
        /// The ref gained commits and lost none.
        Push = "push",
        /// The ref lost commits, or a tag was moved.
        ForcePush = "force_push",
        /// The ref was created.
        Creation = "creation",
        /// The ref was deleted.
        Deletion = "deletion",
        /// A pull request was merged.
        Merge = "merge",
    }
}

text_enum! {
    /// The feature that made a change.
    pub enum Via {
        /// Files were changed in the browser or through an API.
        Edit = "edit",
        /// A pull mirror followed its source.
        Mirror = "mirror",
        /// A ref was restored, or a push was undone.
        Restore = "restore",
    }
}

/// The value of a ref before or after a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(from = "Option<String>")]
pub enum Tip {
    /// The ref did not exist. It is stored as `NULL`.
    Absent,
    /// The ref named an object that was purged. It is stored as empty text.
    Purged,
    /// The ref named this object.
    Object(ObjectId),
}

impl Tip {
    /// Returns the object, if it is known.
    pub fn id(self) -> Option<ObjectId> {
        match self {
            Self::Object(id) => Some(id),
            Self::Absent | Self::Purged => None,
        }
    }

    /// Returns whether it equals the present value of a ref.
    pub(crate) fn is(self, current: Option<ObjectId>) -> bool {
        self == current.map_or(Self::Absent, Self::Object)
    }
}

impl From<Option<String>> for Tip {
    fn from(stored: Option<String>) -> Self {
        stored.map_or(Self::Absent, |hex| {
            hex.parse().map_or(Self::Purged, Self::Object)
        })
    }
}

/// One change of one ref.
#[derive(Clone, Debug, Deserialize)]
pub struct Entry {
    /// Its id within the repository. Later changes have greater ids.
    pub id: i64,
    /// The id that the entries of one push share.
    pub push_id: i64,
    /// The ref's full name.
    pub ref_name: String,
    /// The value before the change.
    #[serde(rename = "old_sha")]
    pub old: Tip,
    /// The value after the change.
    #[serde(rename = "new_sha")]
    pub new: Tip,
    /// The account that made it. A deploy key and the server have none.
    pub actor_id: Option<AccountId>,
    /// The name of that account, unless it was deleted.
    pub actor_name: Option<String>,
    /// When it took effect.
    pub created: Timestamp,
    /// Its effect.
    pub kind: Kind,
    /// The feature that made it, if it is one of these.
    pub via: Option<Via>,
    /// Whether a further event of the same push follows the one that it came from.
    pub(crate) is_continued: bool,
}
