//! The JSON of the REST routes.

use domain::Repository;
use domain::automations::Pause;
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::held::Held;
use crate::mirror::Mirror;
use crate::replaced::Replaced;
use crate::settings::Input;
use crate::webhook;

/// Options for adding a push mirror. Gitea has no `host_keys`, `lfs` and `wiki`.
#[derive(Deserialize, ToSchema)]
pub(super) struct CreatePushMirrorOption {
    /// An HTTP or SSH address.
    remote_address: String,
    remote_username: Option<String>,
    /// A password or an access token.
    remote_password: Option<String>,
    /// The time between syncs, `8h` by default, or `0` for no schedule.
    interval: Option<String>,
    /// Whether each push starts a sync.
    sync_on_commit: Option<bool>,
    /// For SSH, the server's SHA256 fingerprints or public keys, one on each line.
    host_keys: Option<String>,
    /// Whether LFS objects are uploaded; true by default.
    lfs: Option<bool>,
    /// Whether the wiki is pushed too; true by default.
    wiki: Option<bool>,
}

impl From<CreatePushMirrorOption> for Input {
    fn from(option: CreatePushMirrorOption) -> Self {
        Self {
            remote_address: option.remote_address,
            remote_username: option.remote_username.unwrap_or_default(),
            remote_password: option.remote_password.unwrap_or_default(),
            interval: option.interval.unwrap_or_default(),
            sync_on_commit: option.sync_on_commit.unwrap_or(false),
            host_keys: option.host_keys.unwrap_or_default(),
            lfs: option.lfs.unwrap_or(true),
            wiki: option.wiki.unwrap_or(true),
            ..Self::default()
        }
    }
}

/// The settings of a pull mirror. Absent fields keep their value.
#[derive(Default, Deserialize, ToSchema)]
#[serde(default)]
pub(super) struct SetPullMirrorOption {
    /// An HTTP or SSH address; required for a new mirror. Changing it resets the credentials.
    remote_address: Option<String>,
    remote_username: Option<String>,
    /// A password or an access token.
    remote_password: Option<String>,
    /// Whether to forget the stored user name and password, and to replace the SSH key.
    reset_credentials: Option<bool>,
    /// The time between syncs, at first `8h`, or `0` for no schedule.
    interval: Option<String>,
    /// For SSH, the server's SHA256 fingerprints or public keys, one on each line.
    host_keys: Option<String>,
    /// Whether branches and tags that the remote no longer has are deleted; at first true.
    enable_prune: Option<bool>,
    /// Whether LFS objects are fetched; at first true.
    lfs: Option<bool>,
    /// An LFS server to use in place of the remote's own.
    lfs_endpoint: Option<String>,
    /// Whether the wiki is mirrored too; at first false.
    wiki: Option<bool>,
}

impl SetPullMirrorOption {
    pub(super) fn apply_to(self, old: Input) -> Input {
        Input {
            remote_address: self.remote_address.unwrap_or(old.remote_address),
            remote_username: self.remote_username.unwrap_or_default(),
            remote_password: self.remote_password.unwrap_or_default(),
            reset_credentials: self.reset_credentials.unwrap_or(false),
            interval: self.interval.unwrap_or(old.interval),
            host_keys: self.host_keys.unwrap_or(old.host_keys),
            enable_prune: self.enable_prune.unwrap_or(old.enable_prune),
            lfs: self.lfs.unwrap_or(old.lfs),
            lfs_endpoint: self.lfs_endpoint.unwrap_or(old.lfs_endpoint),
            wiki: self.wiki.unwrap_or(old.wiki),
            sync_on_commit: false,
        }
    }
}

/// The fields of both kinds of mirror.
#[derive(Serialize, ToSchema)]
struct Common {
    repo_name: String,
    /// The remote's address, without credentials.
    remote_address: String,
    created: String,
    /// When the last sync ended; the start of 1970 before that, as in Gitea.
    last_update: String,
    /// Why the last sync failed; empty if it did not.
    last_error: String,
    /// The warning of the last sync.
    last_warning: String,
    /// `queued`, `running`, `succeeded`, `failed` or `paused`.
    status: &'static str,
    /// Why it is paused until an administrator takes it over or resumes it, as in `Automation`.
    paused_reason: Option<&'static str>,
    interval: String,
    /// For SSH, the key that the remote must accept.
    public_key: String,
    /// For SSH, the trusted fingerprints, one on each line.
    host_keys: String,
    lfs: bool,
    wiki: bool,
}

impl Common {
    fn new(mirror: &Mirror, repository: &Repository, now: Timestamp) -> Self {
        Self {
            repo_name: repository.name.clone(),
            remote_address: mirror.address.clone(),
            created: rfc3339(mirror.created),
            last_update: rfc3339(mirror.attempted.unwrap_or_default()),
            last_error: mirror.last_error.clone(),
            last_warning: mirror.last_warning.clone(),
            status: mirror.status(now).as_str(),
            paused_reason: mirror.pause.map(Pause::as_str),
            interval: mirror.interval(repository).to_string(),
            public_key: mirror.public_key.clone(),
            host_keys: mirror.host_keys.clone(),
            lfs: mirror.has_lfs,
            wiki: mirror.has_wiki,
        }
    }
}

/// A remote to which the repository is pushed.
#[derive(Serialize, ToSchema)]
pub(super) struct PushMirror {
    remote_name: String,
    sync_on_commit: bool,
    /// The updates that stopped the last sync; null if none did.
    held: Option<Held>,
    /// The text that confirms exactly these updates.
    confirmation: Option<String>,
    #[serde(flatten)]
    #[schema(inline)]
    common: Common,
}

impl PushMirror {
    pub(super) fn new(mirror: &Mirror, repository: &Repository, now: Timestamp) -> Self {
        let held = mirror.held();
        Self {
            confirmation: held.as_ref().map(|it| it.confirmation(mirror)),
            held,
            remote_name: mirror.name.clone(),
            sync_on_commit: mirror.syncs_on_push,
            common: Common::new(mirror, repository, now),
        }
    }
}

/// The remote of which the repository is a copy.
#[derive(Serialize, ToSchema)]
pub(super) struct PullMirror {
    enable_prune: bool,
    lfs_endpoint: String,
    /// The secret URL to which the remote can post in order to request a sync.
    webhook_url: String,
    #[serde(flatten)]
    #[schema(inline)]
    common: Common,
}

impl PullMirror {
    pub(super) fn new(mirror: &Mirror, of: &Repository, now: Timestamp, base: &BaseUrl) -> Self {
        Self {
            enable_prune: of.mirror.is_some_and(|it| it.prunes),
            lfs_endpoint: mirror.lfs_endpoint.clone(),
            webhook_url: webhook::url(base, mirror),
            common: Common::new(mirror, of, now),
        }
    }
}

/// Confirms the held updates of a push mirror.
#[derive(Deserialize, ToSchema)]
pub(super) struct ConfirmPushMirrorOption {
    /// The mirror's `confirmation`.
    pub(super) confirmation: String,
}

/// A former value of a branch or tag that the remote has replaced or deleted.
#[derive(Serialize, ToSchema)]
pub(super) struct ReplacedTip {
    /// The ref that keeps it.
    #[serde(rename = "ref")]
    keeper: String,
    /// The full name of the branch or tag.
    former_ref: String,
    sha: String,
    /// Whether it is in the wiki's repository.
    wiki: bool,
}

impl From<&Replaced> for ReplacedTip {
    fn from(replaced: &Replaced) -> Self {
        Self {
            keeper: replaced.tip.keeper.to_string(),
            former_ref: replaced.tip.former_name(),
            sha: replaced.tip.id.to_string(),
            wiki: replaced.is_wiki,
        }
    }
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ReplacedTipQuery {
    /// The ref that keeps the tip.
    #[serde(rename = "ref")]
    pub(super) keeper: String,
    /// Whether it is in the wiki's repository.
    pub(super) wiki: Option<bool>,
}
