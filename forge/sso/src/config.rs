//! The `[sso.NAME]` settings.

use std::collections::BTreeMap;
use std::path::PathBuf;

use platform_outbound::Password;
use serde::Deserialize;

/// The identity providers by name.
pub type Config = BTreeMap<String, ProviderConfig>;

/// A provider's protocol or service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ProviderType {
    /// Any OpenID Connect issuer.
    Oidc,
    /// GitHub or GitHub Enterprise Server.
    Github,
    /// GitLab, hosted or self-managed.
    Gitlab,
    /// Google.
    Google,
    /// A SAML 2.0 identity provider.
    Saml,
    /// An LDAP directory, such as Active Directory.
    Ldap,
}

impl ProviderType {
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Oidc => "OpenID Connect",
            Self::Github => "GitHub",
            Self::Gitlab => "GitLab",
            Self::Google => "Google",
            Self::Saml => "SAML",
            Self::Ldap => "LDAP",
        }
    }
}

/// How the client's secret is sent to the token endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClientAuthMethod {
    /// In the `Authorization` header.
    ClientSecretBasic,
    /// In the form.
    ClientSecretPost,
}

/// The parameters of an authorization request that the protocol depends on.
const RESERVED_PARAMETERS: &str = "client_id code_challenge code_challenge_method nonce \
     redirect_uri response_type scope state";

/// The settings of one provider. The binary reads each `*_file` into the field before it.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProviderConfig {
    /// The protocol or service.
    #[serde(rename = "type")]
    pub kind: ProviderType,
    /// The name on pages.
    pub label: Option<String>,
    /// The issuer, the server, the SAML metadata or the directory.
    pub url: Option<String>,
    /// The private networks in which a directory may be. It is set for a `url` that comes from the stored settings.
    #[serde(skip)]
    pub allow: Option<platform_outbound::Networks>,

    /// Whether a first sign-in creates an account.
    pub create_accounts: Option<bool>,
    /// Whether a first sign-in links to the account that has verified the same address.
    pub link_by_email: Option<bool>,
    /// Whether every address from this provider counts as verified.
    #[serde(default)]
    pub trust_email: bool,
    /// The domains of the verified addresses that may sign in; empty for all.
    #[serde(default)]
    pub allowed_domains: Vec<String>,
    /// The groups of which a user needs one; empty for none.
    #[serde(default)]
    pub required_groups: Vec<String>,
    /// The groups whose members are site administrators.
    #[serde(default)]
    pub admin_groups: Vec<String>,
    /// For each group, its teams as `organisation/team`.
    #[serde(default)]
    pub teams: BTreeMap<String, Vec<String>>,

    /// The claim or attribute that identifies a user and never changes.
    pub id_attribute: Option<String>,
    /// The claim or attribute with the user name.
    pub login_attribute: Option<String>,
    /// The claim or attribute with the email address.
    pub email_attribute: Option<String>,
    /// The claim or attribute with the full name.
    pub name_attribute: Option<String>,
    /// The claim or attribute with the groups.
    pub groups_attribute: Option<String>,

    /// The OAuth client's id.
    pub client_id: Option<String>,
    /// The OAuth client's secret.
    pub client_secret: Option<Password>,
    /// A file with that secret.
    pub client_secret_file: Option<PathBuf>,
    /// Scopes to request besides the standard ones.
    pub scopes: Option<Vec<String>>,
    /// How the secret is sent. By default, each method that the provider offers is tried.
    pub client_auth_method: Option<ClientAuthMethod>,
    /// Further parameters of the authorization request, such as ADFS's `resource`.
    pub authorization_parameters: Option<BTreeMap<String, String>>,

    /// The SAML provider's metadata.
    pub metadata: Option<String>,
    /// A file with that metadata, instead of `url`.
    pub metadata_file: Option<PathBuf>,
    /// The RSA key that signs SAML requests and decrypts assertions, in PEM.
    pub key: Option<Password>,
    /// A file with that key.
    pub key_file: Option<PathBuf>,
    /// The key's certificate, in PEM.
    pub certificate: Option<String>,
    /// A file with that certificate.
    pub certificate_file: Option<PathBuf>,
    /// Whether the metadata asks for encrypted assertions, and others are refused.
    pub require_encryption: Option<bool>,
    /// Whether SAML signatures may use SHA-1.
    pub allow_sha1: Option<bool>,

    /// Whether an `ldap://` connection is upgraded to TLS. Default: true.
    pub start_tls: Option<bool>,
    /// The authorities that replace the system's for the directory, in PEM.
    pub ca: Option<String>,
    /// A file with those authorities.
    pub ca_file: Option<PathBuf>,
    /// The entry that searches the directory; anonymous if absent.
    pub bind_dn: Option<String>,
    /// That entry's password.
    pub bind_password: Option<Password>,
    /// A file with that password.
    pub bind_password_file: Option<PathBuf>,
    /// The entry below which users are searched.
    pub user_base: Option<String>,
    /// The filter that finds a user by `{login}`.
    pub user_filter: Option<String>,
    /// The entry below which groups are searched.
    pub group_base: Option<String>,
    /// The filter that finds a user's groups by `{dn}` or `{login}`.
    pub group_filter: Option<String>,
    /// Whether a member of an Active Directory group is in the groups that contain it. Default: false.
    pub nested_groups: Option<bool>,
    /// Whether an account is disabled once the provider stops admitting its user. Default: true.
    pub disable_missing: Option<bool>,
}

impl ProviderConfig {
    /// Refuses settings that belong to another type of provider, and malformed teams.
    pub(crate) fn validate(&self) -> Result<(), String> {
        use ProviderType::{Github, Gitlab, Google, Ldap, Oidc, Saml};
        const OAUTH: &[ProviderType] = &[Oidc, Github, Gitlab, Google];
        const MAPPED: &[ProviderType] = &[Oidc, Gitlab, Saml, Ldap];
        const IDENTIFIED: &[ProviderType] = &[Oidc, Saml, Ldap];
        let (method, parameters) = (&self.client_auth_method, &self.authorization_parameters);
        let encryption = self.require_encryption;
        let settings: [(&str, bool, &[ProviderType]); 24] = [
            ("id_attribute", self.id_attribute.is_some(), IDENTIFIED),
            ("login_attribute", self.login_attribute.is_some(), MAPPED),
            ("email_attribute", self.email_attribute.is_some(), MAPPED),
            ("name_attribute", self.name_attribute.is_some(), MAPPED),
            ("groups_attribute", self.groups_attribute.is_some(), MAPPED),
            ("client_id", self.client_id.is_some(), OAUTH),
            ("client_secret", self.client_secret.is_some(), OAUTH),
            ("scopes", self.scopes.is_some(), OAUTH),
            ("client_auth_method", method.is_some(), OAUTH),
            ("authorization_parameters", parameters.is_some(), OAUTH),
            ("require_encryption", encryption.is_some(), &[Saml]),
            ("allow_sha1", self.allow_sha1.is_some(), &[Saml]),
            ("metadata_file", self.metadata.is_some(), &[Saml]),
            ("key_file", self.key.is_some(), &[Saml]),
            ("certificate_file", self.certificate.is_some(), &[Saml]),
            ("start_tls", self.start_tls.is_some(), &[Ldap]),
            ("ca_file", self.ca.is_some(), &[Ldap]),
            ("bind_dn", self.bind_dn.is_some(), &[Ldap]),
            ("bind_password", self.bind_password.is_some(), &[Ldap]),
            ("user_base", self.user_base.is_some(), &[Ldap]),
            ("user_filter", self.user_filter.is_some(), &[Ldap]),
            ("group_base", self.group_base.is_some(), &[Ldap]),
            ("group_filter", self.group_filter.is_some(), &[Ldap]),
            ("nested_groups", self.nested_groups.is_some(), &[Ldap]),
        ];
        for (name, is_set, types) in settings {
            if is_set && !types.contains(&self.kind) {
                return Err(format!("{name} does not apply to {}", self.kind.label()));
            }
        }
        if self.kind == Google && self.uses_groups() {
            return Err("Google reports no groups: use allowed_domains, or SAML".to_owned());
        }
        let is_set = |name: &&str| parameters.as_ref().is_some_and(|it| it.contains_key(*name));
        if let Some(name) = RESERVED_PARAMETERS.split(' ').find(is_set) {
            return Err(format!("authorization_parameters cannot replace {name}"));
        }
        let is_team = |team: &&String| {
            let parts: Vec<_> = team.split('/').collect();
            parts.len() == 2 && !parts.contains(&"")
        };
        match self.teams.values().flatten().find(|team| !is_team(team)) {
            Some(team) => Err(format!("teams: write {team:?} as \"organisation/team\"")),
            None => Ok(()),
        }
    }

    pub(crate) fn uses_groups(&self) -> bool {
        !(self.required_groups.is_empty() && self.admin_groups.is_empty() && self.teams.is_empty())
    }

    /// Returns every group that the settings name.
    pub(crate) fn named_groups(&self) -> impl Iterator<Item = &String> {
        let listed = self.required_groups.iter().chain(&self.admin_groups);
        listed.chain(self.teams.keys())
    }

    pub(crate) fn requires_encryption(&self) -> bool {
        self.require_encryption == Some(true)
    }

    pub(crate) fn allows_sha1(&self) -> bool {
        self.allow_sha1 == Some(true)
    }

    /// Anyone can get an identity at a public service, so that needs a restriction or an explicit yes.
    pub(crate) fn creates_accounts(&self) -> bool {
        let is_restricted = !(self.allowed_domains.is_empty() && self.required_groups.is_empty());
        self.create_accounts
            .unwrap_or(is_restricted || !self.is_public_service())
    }

    /// At a public service, an address stays verified after its user has lost the mailbox.
    pub(crate) fn links_by_email(&self) -> bool {
        self.link_by_email.unwrap_or(!self.is_public_service())
    }

    fn is_public_service(&self) -> bool {
        use ProviderType::{Github, Gitlab, Google};
        matches!(self.kind, Github | Gitlab | Google)
    }
}

/// Returns a setting that the provider's type needs.
pub(crate) fn required<'a>(name: &str, value: Option<&'a str>) -> Result<&'a str, String> {
    let value = value.map(str::trim).filter(|value| !value.is_empty());
    value.ok_or_else(|| format!("{name} is missing"))
}
