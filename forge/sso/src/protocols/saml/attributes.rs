//! The identity in a verified assertion.

use saml_rs::{NameIdFormat, SsoSession};

use crate::config::ProviderConfig;
use crate::identity::Identity;
use crate::protocols::saml::xml;
use crate::trace::{Field, Trace};

// The attributes that are read unless the settings name one: plain, LDAP's and Microsoft's names.
const LOGIN: &[&str] = &["username", "uid", "urn:oid:0.9.2342.19200300.100.1.1"];
const EMAIL: &[&str] = &[
    "email",
    "mail",
    "urn:oid:0.9.2342.19200300.100.1.3",
    "urn:oid:1.2.840.113549.1.9.1",
    "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/emailaddress",
];
const NAME: &[&str] = &[
    "name",
    "displayName",
    "urn:oid:2.16.840.1.113730.3.1.241",
    "http://schemas.microsoft.com/identity/claims/displayname",
];
const GIVEN_NAME: &[&str] = &[
    "firstName",
    "givenName",
    "urn:oid:2.5.4.42",
    "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/givenname",
];
const FAMILY_NAME: &[&str] = &[
    "lastName",
    "sn",
    "urn:oid:2.5.4.4",
    "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/surname",
];
const GROUPS: &[&str] = &[
    "groups",
    "memberOf",
    "http://schemas.microsoft.com/ws/2008/06/identity/claims/groups",
];

const UPN: &str = "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/upn";
/// The principal name at Entra ID. Other providers use it for other names.
const ENTRA_NAME: &str = "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/name";
const ENTRA_TENANT: &str = "http://schemas.microsoft.com/identity/claims/tenantid";
const ENTRA_HOME: &str = "http://schemas.microsoft.com/identity/claims/identityprovider";
/// Entra ID sends this in place of more than 150 groups.
const ENTRA_GROUPS_LINK: &str = "http://schemas.microsoft.com/claims/groups.link";

pub(super) fn identity(config: &ProviderConfig, issuer: &str, session: &SsoSession) -> Identity {
    let mut reader = Reader::new(session);
    let name_id = session.name_id();
    let (subject, subject_problem) = reader.subject(config);
    let mut email = reader.read(Field::Email, config.email_attribute.as_deref(), EMAIL);
    if email.is_empty() && name_id.format() == Some(&NameIdFormat::EmailAddress) {
        email = name_id.value().to_owned();
        reader.trace.set_source(Field::Email, "NameID");
    }
    let mut full_name = reader.read(Field::FullName, config.name_attribute.as_deref(), NAME);
    if full_name.is_empty() && config.name_attribute.is_none() {
        let parts = [GIVEN_NAME, FAMILY_NAME].map(|names| reader.first(names));
        full_name = Vec::from_iter(parts.into_iter().flatten().map(|(_, it)| it)).join(" ");
    }
    let tenant = reader.first(&[ENTRA_TENANT]).map(|(_, tenant)| tenant);
    let principal_names: &[&str] = match tenant {
        Some(_) => &[UPN, ENTRA_NAME],
        None => &[UPN],
    };
    let mut principal_name = reader.read(Field::PrincipalName, None, principal_names);
    if principal_name.is_empty() && name_id.value().contains('@') {
        principal_name = name_id.value().to_owned();
        reader.trace.set_source(Field::PrincipalName, "NameID");
    }
    let home = tenant.zip(reader.first(&[ENTRA_HOME]));
    let is_foreign = home.is_some_and(|(tenant, (_, home))| !home.contains(tenant));
    let groups = reader.groups(config);
    let mut identity = Identity {
        issuer: issuer.to_owned(),
        subject,
        subject_problem,
        login: reader.read(Field::Login, config.login_attribute.as_deref(), LOGIN),
        full_name,
        email,
        is_guest: is_foreign || principal_name.contains("#EXT#"),
        principal_name,
        trace: reader.trace,
        ..Identity::default()
    };
    identity.set_groups(groups);
    identity
}

/// Reads attributes, and notes in the trace which ones.
struct Reader<'a> {
    session: &'a SsoSession,
    trace: Trace,
}

impl<'a> Reader<'a> {
    fn new(session: &'a SsoSession) -> Self {
        let mut trace = Trace::default();
        trace.add_claim("subject", "NameID", &[session.name_id().value()]);
        if let Some(format) = session.name_id().format() {
            trace.add_claim("subject", "NameID format", &[format.as_uri()]);
        }
        for attribute in session.attributes().as_slice() {
            let values = Vec::from_iter(attribute.values().iter().map(|it| it.as_str()));
            trace.add_claim("attributes", attribute.name(), &values);
        }
        Self { session, trace }
    }

    /// Returns each value of these attributes, after its attribute's name.
    fn values(&self, names: &[&str]) -> Vec<(&'a str, &'a str)> {
        let attributes = self.session.attributes().as_slice().iter();
        let wanted = attributes.filter(|attribute| names.contains(&attribute.name().trim()));
        let values = wanted.flat_map(|attribute| {
            let values = attribute.values().iter();
            values.map(move |value| (attribute.name(), value.as_str().trim()))
        });
        values.filter(|(_, value)| !value.is_empty()).collect()
    }

    fn first(&self, names: &[&str]) -> Option<(&'a str, &'a str)> {
        self.values(names).into_iter().next()
    }

    /// Returns the first value of the chosen attribute, or else of the defaults.
    fn read(&mut self, field: Field, chosen: Option<&str>, defaults: &[&str]) -> String {
        let names = chosen.map_or(defaults.to_vec(), |name| vec![name]);
        let Some((name, value)) = self.first(&names) else {
            return String::new();
        };
        self.trace.set_source(field, name);
        value.to_owned()
    }

    /// Returns the user's identifier, and why there is none if that needs explaining.
    fn subject(&mut self, config: &ProviderConfig) -> (String, Option<String>) {
        let name_id = self.session.name_id();
        match (config.id_attribute.as_deref(), name_id.format()) {
            (Some(name), _) => (self.read(Field::Subject, Some(name), &[]), None),
            (None, Some(NameIdFormat::Transient)) => {
                let reason = "the NameID is transient: send a persistent one, or set id_attribute";
                (String::new(), Some(reason.to_owned()))
            }
            (None, _) => {
                self.trace.set_source(Field::Subject, "NameID");
                (name_id.value().to_owned(), None)
            }
        }
    }

    /// Returns the groups, or why they are unknown. Providers send no attribute for no groups.
    fn groups(&mut self, config: &ProviderConfig) -> Result<Vec<String>, String> {
        let chosen = config.groups_attribute.as_deref();
        let groups = self.values(&chosen.map_or(GROUPS.to_vec(), |name| vec![name]));
        // An attribute of the operator's choice, such as the roles, is complete if it is there.
        let is_complete = chosen.is_some() && !groups.is_empty();
        if !is_complete && self.first(&[ENTRA_GROUPS_LINK]).is_some() {
            let reason = "the user has too many groups for an assertion: send only those that are \
                 assigned to the application";
            return Err(reason.to_owned());
        }
        match groups.first() {
            Some((name, _)) => self.trace.set_source(Field::Groups, name),
            None if self.has_encrypted_attribute() => {
                let reason = "an attribute is encrypted: encrypt the whole assertion instead";
                return Err(reason.to_owned());
            }
            None => {}
        }
        Ok(groups.into_iter().map(|(_, it)| it.to_owned()).collect())
    }

    fn has_encrypted_attribute(&self) -> bool {
        let response = xml::parse(&self.session.raw_flow().saml_content);
        response.is_ok_and(|root| !xml::descendants(&root, "EncryptedAttribute").is_empty())
    }
}
