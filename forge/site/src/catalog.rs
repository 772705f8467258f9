//! The settings that can be stored. Nothing here names a file, a program or an allowed network.

use Kind::{Choice, Flag, List, LongText, Number, Secret, SecretText, Teams, Text};

/// The start of the ids of identity providers.
pub(crate) const PROVIDER_PREFIX: &str = "sso.";

const MAX_PROVIDER_NAME_BYTES: usize = 40;

pub(crate) const PROVIDER_TYPES: &[(&str, &str)] = &[
    ("oidc", "OpenID Connect"),
    ("saml", "SAML"),
    ("ldap", "LDAP"),
    ("github", "GitHub"),
    ("gitlab", "GitLab"),
    ("google", "Google"),
];
const PASSWORDS: &[(&str, &str)] = &[("", "Everyone"), ("administrators", "Only administrators")];
const ENCRYPTIONS: &[(&str, &str)] = &[("", "STARTTLS"), ("tls", "TLS"), ("none", "None")];
const OPTIONAL: &[(&str, &str)] = &[
    ("", "The default of this type"),
    ("true", "Yes"),
    ("false", "No"),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Text,
    LongText,
    Secret,
    SecretText,
    Number,
    /// Off unless it is set.
    Flag,
    /// Values with their labels. The empty value leaves the setting at its default.
    Choice(&'static [(&'static str, &'static str)]),
    List,
    /// The teams of each group.
    Teams,
}

#[derive(Debug)]
pub(crate) struct Setting {
    /// Its key in the configuration; for a provider, within that provider's table.
    key: &'static str,
    pub(crate) kind: Kind,
    pub(crate) label: &'static str,
    pub(crate) hint: &'static str,
}

/// Settings that are saved together.
#[derive(Clone, Debug)]
pub(crate) struct Section {
    pub(crate) id: String,
    pub(crate) title: String,
    pub(crate) description: &'static str,
    pub(crate) settings: Vec<&'static Setting>,
}

const fn setting(
    key: &'static str,
    kind: Kind,
    label: &'static str,
    hint: &'static str,
) -> Setting {
    Setting {
        key,
        kind,
        label,
        hint,
    }
}

#[rustfmt::skip]
const GENERAL: &[Setting] = &[
    setting("frontend.link_url", Text, "Address", "Links in mail and SAML use it, as in https://git.example.org."),
    setting("frontend.announcement", LongText, "Announcement", "Every page shows this text at its top."),
];

#[rustfmt::skip]
const POLICY: &[Setting] = &[
    setting("frontend.sign_in.required", Flag, "Require signing in for everything", "Anonymous clients get no page, repository or package."),
    setting("frontend.policy.forbid_public_repositories", Flag, "Forbid public repositories", "Those that are public stay so."),
    setting("frontend.policy.forbid_private_forks", Flag, "Forbid forks of private and internal repositories", "Existing forks stay."),
    setting("frontend.policy.lock_security_settings", Flag, "Lock the security settings", "Owners and repositories can only tighten them."),
    setting("frontend.policy.max_token_days", Number, "Longest life of an access token, in days", "Older tokens stop working at once."),
];

#[rustfmt::skip]
const MAIL: &[Setting] = &[
    setting("mail.host", Text, "SMTP server", "For example, smtp.example.org."),
    setting("mail.port", Number, "Port", "The default is 587, 465 or 25, by the encryption."),
    setting("mail.encryption", Choice(ENCRYPTIONS), "Encryption", ""),
    setting("mail.user", Text, "User name", ""),
    setting("mail.password", Secret, "Password", ""),
    setting("mail.from", Text, "Sender", "For example, DevFlow Code <code@example.org>."),
];

#[rustfmt::skip]
const SIGN_UP: &[Setting] = &[
    setting("frontend.sign_up.enabled", Flag, "Let visitors create accounts", ""),
    setting("frontend.sign_up.confirm_email", Flag, "Confirm their email addresses", "This needs mail."),
    setting("frontend.sign_up.allowed_domains", List, "Allowed email domains", "One per line. Without any, all are allowed. With any, addresses are always confirmed, so sign-up is closed until mail is set up."),
    setting("frontend.sign_in.passwords", Choice(PASSWORDS), "Who may sign in with a password", ""),
];

#[rustfmt::skip]
const QUOTAS: &[Setting] = &[
    setting("frontend.quotas.git_bytes", Text, "Git", "A size such as 10 GiB. Empty means unlimited."),
    setting("frontend.quotas.lfs_bytes", Text, "LFS", ""),
    setting("frontend.quotas.packages_bytes", Text, "Packages", ""),
];

#[rustfmt::skip]
const MODEL: &[Setting] = &[
    setting("review.url", Text, "Endpoint", "An OpenAI-compatible address, usually ending in /v1."),
    setting("review.model", Text, "Model", ""),
    setting("review.api_key", Secret, "API key", ""),
    setting("review.api_key_header", Text, "Header of the key", "Azure needs api-key. Empty sends a bearer token."),
];

#[rustfmt::skip]
const PROVIDER: &[Setting] = &[
    setting("type", Choice(PROVIDER_TYPES), "Type", ""),
    setting("label", Text, "Label", "The name on the sign-in page."),
    setting("url", Text, "URL", "The issuer, the SAML metadata or the LDAP server. Public services need none."),
];

#[rustfmt::skip]
const OAUTH: &[Setting] = &[
    setting("client_id", Text, "Client ID", ""),
    setting("client_secret", Secret, "Client secret", ""),
    setting("scopes", List, "Scopes", "One per line. Empty requests the usual ones."),
];

#[rustfmt::skip]
const SAML: &[Setting] = &[
    setting("metadata", LongText, "Metadata", "The provider's XML, if it has no URL."),
    setting("certificate", LongText, "Certificate of this site", "In PEM, for signed requests and encrypted assertions."),
    setting("key", SecretText, "Its private key", ""),
    setting("require_encryption", Flag, "Require encrypted assertions", ""),
];

#[rustfmt::skip]
const LDAP: &[Setting] = &[
    setting("start_tls", Choice(OPTIONAL), "Use StartTLS", ""),
    setting("ca", LongText, "Certificate authority", "In PEM, if the system does not trust the server."),
    setting("bind_dn", Text, "Bind DN", ""),
    setting("bind_password", Secret, "Bind password", ""),
    setting("user_base", Text, "Base of users", ""),
    setting("user_filter", Text, "Filter of users", ""),
    setting("group_base", Text, "Base of groups", ""),
    setting("group_filter", Text, "Filter of groups", ""),
    setting("nested_groups", Choice(OPTIONAL), "Follow nested groups", ""),
];

#[rustfmt::skip]
const ACCOUNTS: &[Setting] = &[
    setting("create_accounts", Choice(OPTIONAL), "Create an account at the first sign-in", ""),
    setting("link_by_email", Choice(OPTIONAL), "Link accounts by a verified address", ""),
    setting("trust_email", Flag, "Treat all its addresses as verified", ""),
    setting("allowed_domains", List, "Allowed email domains", "One per line. Without any, all are allowed."),
    setting("required_groups", List, "Required groups", "One per line. A user needs one of them."),
    setting("disable_missing", Choice(OPTIONAL), "Disable the accounts of leavers", "On by default. An account is enabled again when its user returns."),
    setting("admin_groups", List, "Groups of site administrators", "One per line."),
    setting("teams", Teams, "Teams of groups", "One per line, as GROUP = ORGANISATION/TEAM."),
];

#[rustfmt::skip]
const ATTRIBUTES: &[Setting] = &[
    setting("id_attribute", Text, "Attribute of the id", "Empty attributes use the usual names."),
    setting("login_attribute", Text, "Attribute of the user name", ""),
    setting("email_attribute", Text, "Attribute of the email address", ""),
    setting("name_attribute", Text, "Attribute of the full name", ""),
    setting("groups_attribute", Text, "Attribute of the groups", ""),
];

impl Setting {
    /// Returns its name in forms and REST.
    pub(crate) fn name(&self) -> &'static str {
        match self.key {
            "frontend.sign_in.required" => "require_sign_in",
            key => key.rsplit('.').next().unwrap_or(key),
        }
    }

    pub(crate) fn is_secret(&self) -> bool {
        matches!(self.kind, Secret | SecretText)
    }
}

impl Section {
    /// Returns the sections that every site has. Each depends only on earlier ones.
    pub(crate) fn fixed() -> [Self; 6] {
        [
            (
                "general",
                "General",
                "The site's address, and an announcement.",
                GENERAL,
            ),
            (
                "policy",
                "Policy",
                "Restrictions that no organisation or repository can lift.",
                POLICY,
            ),
            (
                "mail",
                "Mail",
                "The server for notifications, invitations and password resets.",
                MAIL,
            ),
            (
                "sign_up",
                "Sign-up and passwords",
                "Who may create an account, and who may use a password.",
                SIGN_UP,
            ),
            (
                "quotas",
                "Default quotas",
                "The storage of each account that has no limits of its own.",
                QUOTAS,
            ),
            (
                "model",
                "Model",
                "The language model that reviews pull requests.",
                MODEL,
            ),
        ]
        .map(|(id, title, description, settings)| Self {
            id: id.into(),
            title: title.into(),
            description,
            settings: settings.iter().collect(),
        })
    }

    /// Finds a section. A provider has the settings of its type, or of all types if that is unknown.
    pub(crate) fn find(id: &str, provider_type: &str) -> Option<Self> {
        let Some(name) = id.strip_prefix(PROVIDER_PREFIX) else {
            return Self::fixed().into_iter().find(|it| it.id == id);
        };
        let parts: &[&[Setting]] = match provider_type {
            "github" | "google" | "gitlab" => &[PROVIDER, OAUTH, ACCOUNTS],
            "oidc" => &[PROVIDER, OAUTH, ACCOUNTS, ATTRIBUTES],
            "saml" => &[PROVIDER, SAML, ACCOUNTS, ATTRIBUTES],
            "ldap" => &[PROVIDER, LDAP, ACCOUNTS, ATTRIBUTES],
            _ => &[PROVIDER, OAUTH, SAML, LDAP, ACCOUNTS, ATTRIBUTES],
        };
        let is_plain =
            |it: char| it.is_ascii_lowercase() || it.is_ascii_digit() || "-_".contains(it);
        ((1..=MAX_PROVIDER_NAME_BYTES).contains(&name.len()) && name.chars().all(is_plain)).then(
            || Self {
                id: id.into(),
                title: format!("Identity provider {name}"),
                description: "Single sign-on for this site's accounts.",
                settings: parts.iter().copied().flatten().collect(),
            },
        )
    }

    pub(crate) fn is_provider(&self) -> bool {
        self.id.starts_with(PROVIDER_PREFIX)
    }

    /// Returns whether it describes another server. Such a section can be tested, and is pinned as a whole.
    pub(crate) fn is_connection(&self) -> bool {
        self.settings.iter().any(|it| it.is_secret())
    }

    /// Returns a setting's full key in the configuration.
    pub(crate) fn key(&self, setting: &Setting) -> String {
        match self.is_provider() {
            true => format!("{}.{}", self.id, setting.key),
            false => setting.key.to_owned(),
        }
    }
}
