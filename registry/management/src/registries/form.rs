//! The form that creates or edits a registry.

use frontend_ui::form::{Field, Form};
use registry_core::Visibility;
use registry_upstream::{NamedRegistry, RemoteSettings, RemovedVersions, Settings, UpstreamError};
use serde::Deserialize;

use super::change::invalid;
use super::model::{Kind, RegistryOptions};
use super::types::PackageType;

pub(super) const VISIBILITIES: [(&str, &str); 3] = [
    (
        "private",
        "Private: those with access to the owner’s packages",
    ),
    ("internal", "Internal: everyone who is signed in"),
    ("public", "Public: everyone"),
];

const REMOVED_VERSIONS: [(&str, &str); 3] = [
    ("keep", "Serve them by exact version or tag"),
    ("list", "Serve them, and keep them in every index"),
    ("drop", "Drop them from indexes and tags"),
];

/// The fields as they were typed. Those that the form lacks are `None`.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct RegistryForm {
    name: Option<String>,
    visibility: Option<Visibility>,
    url: Option<String>,
    username: Option<String>,
    password: String,
    remove_password: bool,
    max_age_seconds: Option<String>,
    keep_unused_days: Option<String>,
    response_timeout_seconds: Option<String>,
    idle_timeout_seconds: Option<String>,
    denied_means_missing: bool,
    access_check_path: Option<String>,
    skip_when_down: bool,
    offline: bool,
    signing_key: Option<String>,
    removed_versions: Option<RemovedVersions>,
    owners: Option<String>,
    remotes: Option<String>,
    allow: Option<String>,
    deny: Option<String>,
    merge: Option<String>,
    minimum_age_hours: Option<String>,
    minimum_age_exempt: Option<String>,
}

/// The subject of a form.
#[derive(Clone, Copy)]
pub(super) struct Subject<'a> {
    pub(super) kind: Kind,
    pub(super) package_type: PackageType,
    pub(super) existing: Option<&'a NamedRegistry>,
}

fn filled(field: Field, value: &Option<String>) -> Field {
    field.value(value.as_deref().unwrap_or_default())
}

impl From<RegistryOptions> for RegistryForm {
    fn from(options: RegistryOptions) -> Self {
        let number = |value: Option<u32>| value.map(|it| it.to_string());
        let list =
            |value: Option<Vec<String>>, separator| value.map(|it| it.join::<&str>(separator));
        Self {
            name: options.name,
            visibility: options.visibility,
            url: options.url,
            username: options.username,
            max_age_seconds: number(options.max_age_seconds),
            keep_unused_days: number(options.keep_unused_days),
            response_timeout_seconds: number(options.response_timeout_seconds.filter(|it| *it > 0)),
            idle_timeout_seconds: number(options.idle_timeout_seconds.filter(|it| *it > 0)),
            denied_means_missing: options.denied_means_missing.unwrap_or_default(),
            access_check_path: options.access_check_path,
            skip_when_down: options.skip_when_down.unwrap_or_default(),
            offline: options.offline.unwrap_or_default(),
            signing_key: options.signing_key,
            removed_versions: options.removed_versions,
            owners: list(options.owners, " "),
            remotes: list(options.remotes, " "),
            allow: list(options.allow, "\n"),
            deny: list(options.deny, "\n"),
            merge: list(options.merge, "\n"),
            minimum_age_hours: number(options.minimum_age_hours),
            minimum_age_exempt: list(options.minimum_age_exempt, "\n"),
            ..Self::default()
        }
    }
}

impl RegistryForm {
    /// Suggests the type's public registry, or the owner's packages and all its remotes of the type.
    pub(super) fn suggested(package_type: PackageType, owner: &str, all: &[NamedRegistry]) -> Self {
        let defaults = RemoteSettings::default();
        let remotes = (all.iter()).filter(|it| {
            it.package_type == package_type.name() && Kind::of(&it.settings) == Kind::Remote
        });
        Self::from(RegistryOptions {
            url: package_type.public_upstream().map(str::to_owned),
            max_age_seconds: Some(defaults.max_age_seconds),
            keep_unused_days: Some(defaults.keep_unused_days),
            denied_means_missing: Some(defaults.denied_means_missing),
            owners: Some(vec![owner.to_owned()]),
            remotes: Some(remotes.map(|it| it.name.clone()).collect()),
            minimum_age_hours: Some(0),
            ..RegistryOptions::default()
        })
    }

    /// Converts the fields. An emptied one arrives like a missing one, so those of the form are all set.
    pub(super) fn options(&self, subject: Subject<'_>) -> Result<RegistryOptions, UpstreamError> {
        let text = |value: &Option<String>| value.as_deref().unwrap_or_default().trim().to_owned();
        let list = |value: &Option<String>| {
            let words = text(value).replace(',', " ");
            Some(words.split_whitespace().map(str::to_owned).collect())
        };
        let number = |field, value: &Option<String>| {
            let parsed = text(value).parse::<u32>();
            parsed
                .map(Some)
                .map_err(|_| invalid(field, "use a whole number"))
        };
        let limit = |field, value: &Option<String>| match text(value).is_empty() {
            true => Ok(Some(0)),
            false => number(field, value),
        };
        let common = RegistryOptions {
            name: subject.existing.is_none().then(|| text(&self.name)),
            package_type: Some(subject.package_type.name().to_owned()),
            kind: Some(subject.kind),
            visibility: self.visibility,
            ..RegistryOptions::default()
        };
        let changes_password = self.remove_password || !self.password.is_empty();
        Ok(match subject.kind {
            Kind::Remote => RegistryOptions {
                url: Some(text(&self.url)),
                username: Some(text(&self.username)),
                password: changes_password.then(|| self.password.clone()),
                max_age_seconds: number("max_age_seconds", &self.max_age_seconds)?,
                keep_unused_days: number("keep_unused_days", &self.keep_unused_days)?,
                response_timeout_seconds: limit(
                    "response_timeout_seconds",
                    &self.response_timeout_seconds,
                )?,
                idle_timeout_seconds: limit("idle_timeout_seconds", &self.idle_timeout_seconds)?,
                denied_means_missing: Some(self.denied_means_missing),
                access_check_path: Some(text(&self.access_check_path)),
                skip_when_down: Some(self.skip_when_down),
                offline: Some(self.offline),
                signing_key: Some(text(&self.signing_key)),
                removed_versions: self.removed_versions,
                ..common
            },
            Kind::Virtual => RegistryOptions {
                owners: list(&self.owners),
                remotes: list(&self.remotes),
                allow: list(&self.allow),
                deny: list(&self.deny),
                merge: list(&self.merge),
                minimum_age_hours: number("minimum_age_hours", &self.minimum_age_hours)?,
                minimum_age_exempt: list(&self.minimum_age_exempt),
                ..common
            },
        })
    }

    /// Adds the fields to a form.
    pub(super) fn render(&self, form: Form, subject: Subject<'_>) -> Form {
        let name = filled(Field::text("name", "Name"), &self.name).required();
        let visibility = Field::select("visibility", "Visibility", VISIBILITIES)
            .value(self.visibility.unwrap_or(Visibility::Private).as_str())
            .hint("Everyone who may use it reads the upstream with its credentials and fills the owner’s quota.");
        let form = form
            .field_if(
                subject.existing.is_none(),
                name.hint("A part of its address. It cannot change."),
            )
            .field(visibility);
        match subject.kind {
            Kind::Remote => self.failure_fields(self.remote_fields(form, subject)),
            Kind::Virtual => self.virtual_fields(form, subject),
        }
    }

    fn remote_fields(&self, form: Form, subject: Subject<'_>) -> Form {
        let settings = subject.existing.map(|named| &named.settings);
        let has_password = matches!(settings, Some(Settings::Remote(it)) if it.has_password);
        let url = Field::input("url", "url", "Upstream URL").required();
        let username = Field::text("username", "User name").autocomplete("off");
        let password =
            Field::password("password", "Password or token").autocomplete("new-password");
        let password = password.hint(match has_password {
            true => "Leave it empty to keep the stored one. Changing the upstream’s host removes that.",
            false => "Only for an upstream that needs it. Without a user name, it is sent as a bearer token.",
        });
        let remove = Field::checkbox(
            "remove_password",
            "Remove the stored password",
            self.remove_password,
        );
        let max_age = Field::input(
            "number",
            "max_age_seconds",
            "Revalidate indexes after (seconds)",
        );
        let keep = Field::input(
            "number",
            "keep_unused_days",
            "Remove unused content after (days)",
        );
        let key = Field::textarea("signing_key", "Signing key").monospace();
        let key =
            key.hint("The upstream’s public key, as text. Without it, indexes are not verified.");
        let removed = Field::select(
            "removed_versions",
            "Cached versions that the upstream removes",
            REMOVED_VERSIONS,
        )
        .value(
            self.removed_versions
                .unwrap_or(RemovedVersions::Keep)
                .as_str(),
        );
        form.field(filled(url, &self.url))
            .field(filled(username, &self.username))
            .field(password)
            .field_if(has_password, remove)
            .field(filled(max_age.required(), &self.max_age_seconds))
            .field(filled(keep.required(), &self.keep_unused_days))
            .field(removed)
            .field_if(
                subject.package_type.verifies_signatures(),
                filled(key, &self.signing_key),
            )
    }

    fn failure_fields(&self, form: Form) -> Form {
        let response = Field::input(
            "number",
            "response_timeout_seconds",
            "Wait for a response (seconds)",
        );
        let response =
            response.hint("120 if empty. Raise it for an upstream that builds on demand.");
        let idle = Field::input(
            "number",
            "idle_timeout_seconds",
            "Resume a stalled download after (seconds)",
        );
        let denied = Field::checkbox(
            "denied_means_missing",
            "Status 401 or 403 can mean “not found”",
            self.denied_means_missing,
        );
        let denied = denied.hint("With credentials, this needs a file that proves access.");
        let check = Field::text("access_check_path", "File that proves access");
        let hint = "The path of a private file below the upstream URL. While it cannot be read, no name counts as missing.";
        let skip = Field::checkbox(
            "skip_when_down",
            "Skip this remote while it is down",
            self.skip_when_down,
        );
        let skip = skip.hint(
            "Only for a public upstream: a later remote may then serve merged names in its place.",
        );
        let offline = Field::checkbox("offline", "Offline", self.offline);
        let offline =
            offline.hint("Send no requests, keep all cached content, and list only that.");
        form.field(filled(response, &self.response_timeout_seconds))
            .field(filled(
                idle.hint("20 if empty."),
                &self.idle_timeout_seconds,
            ))
            .field(denied)
            .field(filled(check.hint(hint), &self.access_check_path))
            .field(skip)
            .field(offline)
    }

    fn virtual_fields(&self, form: Form, subject: Subject<'_>) -> Form {
        let patterns = |name, label| Field::textarea(name, label).rows(2).monospace();
        let owners = Field::text("owners", "Owners");
        let owners = owners.hint(
            "Accounts whose packages come first, in order. Their names come from no remote unless merged.",
        );
        let remotes =
            Field::text("remotes", "Remotes").hint("Remotes of this owner and type, in order.");
        let allow = patterns("allow", "Allow from remotes");
        let allow = allow.hint("Patterns with * and ?, one to a line. Empty allows all names.");
        let deny =
            patterns("deny", "Deny from remotes").hint("These win over the allowed patterns.");
        let age = Field::input("number", "minimum_age_hours", "Minimum age (hours)").required();
        let age = age.hint("New upstream versions are withheld for this long.");
        let exempt = patterns("minimum_age_exempt", "Exempt from the minimum age");
        let merge = patterns("merge", "Merge versions").hint(
            "These names get the versions of all owners and remotes. Anyone who can publish \
             such a name upstream can add a version, so list only public names.",
        );
        form.field(filled(owners, &self.owners))
            .field(filled(remotes, &self.remotes))
            .field(filled(allow, &self.allow))
            .field(filled(deny, &self.deny))
            .field_if(subject.package_type.can_merge(), filled(merge, &self.merge))
            .field(filled(age, &self.minimum_age_hours))
            .field(filled(exempt, &self.minimum_age_exempt))
    }
}
