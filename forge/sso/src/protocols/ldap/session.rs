//! Finding a user's entry on an open connection, and reading their identity from it.

use ldap3::{SearchEntry, ldap_escape};
use runtime::Timestamp;

use crate::config::ProviderConfig;
use crate::error::SsoError;
use crate::identity::Identity;
use crate::limits::{DIRECTORY_GROUPS, DIRECTORY_NAMESAKES};
use crate::protocols::ldap::active_directory::{self, ActiveDirectory, Lookup};
use crate::protocols::ldap::search::{
    NO_ATTRIBUTES, Search, all_values, bytes, escape_bytes, failed, first,
};
use crate::trace::{Field, Trace};

const USER_FILTER: &str = "(&(objectClass=person)(|(uid={login})(mail={login})))";
const GROUP_FILTER: &str = "(|(member={dn})(uniqueMember={dn})(memberUid={login}))";

/// The result code of a bind with a wrong password, or of a locked entry.
const INVALID_CREDENTIALS: u32 = 49;

/// A connection that is bound as the search account.
pub(super) struct Session<'a> {
    ldap: ldap3::Ldap,
    config: &'a ProviderConfig,
    active_directory: Option<ActiveDirectory>,
}

impl<'a> Session<'a> {
    pub(super) async fn new(
        mut ldap: ldap3::Ldap,
        config: &'a ProviderConfig,
    ) -> Result<Self, SsoError> {
        let active_directory = ActiveDirectory::detect(&mut ldap).await?;
        Ok(Self {
            ldap,
            config,
            active_directory,
        })
    }

    fn user_base(&self) -> &'a str {
        self.config.user_base.as_deref().unwrap_or_default().trim()
    }

    /// Returns the filter for a login that is already escaped.
    fn user_filter(&self, login: &str) -> String {
        let default = match self.active_directory {
            Some(_) => active_directory::USERS,
            None => USER_FILTER,
        };
        let filter = self.config.user_filter.as_deref().unwrap_or(default);
        filter.replace("{login}", login)
    }

    /// Returns the attributes that a field is read from, of which the first with a value counts.
    fn attributes(&self, field: Field) -> Vec<&'a str> {
        let (config, is_active_directory) = (self.config, self.active_directory.is_some());
        let (chosen, defaults): (&'a Option<String>, &[&'a str]) = match field {
            Field::Subject if is_active_directory => (&config.id_attribute, &["objectGUID"]),
            Field::Subject => (&config.id_attribute, &["entryUUID"]),
            Field::Login if is_active_directory => {
                (&config.login_attribute, &["uid", "sAMAccountName"])
            }
            Field::Login => (&config.login_attribute, &["uid"]),
            Field::FullName if is_active_directory => {
                (&config.name_attribute, &["displayName", "cn"])
            }
            Field::FullName => (&config.name_attribute, &["cn"]),
            Field::Email => (&config.email_attribute, &["mail"]),
            Field::Groups => (&config.groups_attribute, &["memberOf"]),
            Field::PrincipalName => (&None, &[]),
        };
        chosen.as_deref().map_or(defaults.to_vec(), |it| vec![it])
    }

    pub(super) async fn check_user_base(&mut self) -> Result<(), SsoError> {
        let search = Search::entry(self.user_base(), &[NO_ATTRIBUTES]);
        let found = search.run(&mut self.ldap).await;
        let named = |error| SsoError::Provider(format!("user_base: {error}"));
        found.map(drop).map_err(named)
    }

    pub(super) async fn find_by_login(
        &mut self,
        login: &str,
    ) -> Result<Option<SearchEntry>, SsoError> {
        let (mut lookups, has_own_filter) = (Vec::new(), self.config.user_filter.is_some());
        if has_own_filter || self.active_directory.is_none() {
            let (filter, domain) = (self.user_filter(&ldap_escape(login)), None);
            lookups.push(Lookup { filter, domain });
        }
        if self.active_directory.is_some() {
            let users = self.user_filter("*");
            lookups.extend(active_directory::lookups(login, &users, has_own_filter));
        }
        for lookup in lookups {
            if let Some(entry) = self.find(&lookup).await? {
                return Ok(Some(entry));
            }
        }
        Ok(None)
    }

    pub(super) async fn find_by_subject(
        &mut self,
        subject: &str,
    ) -> Result<Option<SearchEntry>, SsoError> {
        let (id, users) = (self.attributes(Field::Subject)[0], self.user_filter("*"));
        let (filter, domain) = (format!("(&({id}={subject}){users})"), None);
        self.find(&Lookup { filter, domain }).await
    }

    pub(super) async fn has_users(&mut self) -> Result<bool, SsoError> {
        let (id, users) = (self.attributes(Field::Subject)[0], self.user_filter("*"));
        let filter = format!("(&({id}=*){users})");
        let search = Search::below(self.user_base(), &filter, &[NO_ATTRIBUTES], 1);
        search.matches_any(&mut self.ldap).await
    }

    /// Returns the one user that a lookup matches.
    async fn find(&mut self, lookup: &Lookup<'_>) -> Result<Option<SearchEntry>, SsoError> {
        use Field::{Email, FullName, Groups, Login, Subject};
        let fields = [Subject, Login, FullName, Email, Groups];
        let mut attributes = fields.map(|field| self.attributes(field)).concat();
        if self.active_directory.is_some() {
            attributes.extend(active_directory::ATTRIBUTES);
        }
        attributes.sort_unstable();
        attributes.dedup();
        let (base, filter) = (self.user_base(), &lookup.filter);
        let search = Search::below(base, filter, &attributes, DIRECTORY_NAMESAKES);
        let mut found = None;
        for entry in search.run(&mut self.ldap).await? {
            if let Some((server, domain)) = self.active_directory.as_ref().zip(lookup.domain)
                && !server.is_in_domain(&mut self.ldap, &entry, domain).await?
            {
                continue;
            }
            if found.replace(entry).is_some() {
                let reason = "user_filter matches more than one entry";
                return Err(SsoError::Provider(reason.to_owned()));
            }
        }
        Ok(found)
    }

    pub(super) fn is_disabled(&self, entry: &SearchEntry, now: Timestamp) -> bool {
        self.active_directory.is_some() && active_directory::is_disabled(entry, now)
    }

    /// Binds as a user, and returns whether the password is right.
    pub(super) async fn check_password(
        mut self,
        dn: &str,
        password: &str,
    ) -> Result<bool, SsoError> {
        let result = self.ldap.simple_bind(dn, password).await;
        let result = result.map_err(failed("bind"))?;
        match result.rc {
            INVALID_CREDENTIALS if active_directory::needs_new_password(&result.text) => {
                let reason = "your directory password has expired: change it there first";
                Err(SsoError::Refused(reason.to_owned()))
            }
            INVALID_CREDENTIALS => Ok(false),
            _ => result.success().map(|_| true).map_err(failed("bind")),
        }
    }

    pub(super) async fn identity(&mut self, entry: &SearchEntry) -> Result<Identity, SsoError> {
        let mut trace = trace_of(entry);
        let mut read = |field: Field| {
            let mut names = self.attributes(field).into_iter();
            let (name, value) = names.find_map(|name| Some((name, first(entry, name)?)))?;
            trace.set_source(field, name);
            Some(value.to_owned())
        };
        let id = self.attributes(Field::Subject)[0];
        let principal_name = self.active_directory.as_ref();
        let principal_name = principal_name.and_then(|_| active_directory::principal_name(entry));
        let mut identity = Identity {
            subject: subject(entry, id)?,
            login: read(Field::Login).unwrap_or_default(),
            email: read(Field::Email).unwrap_or_default(),
            full_name: read(Field::FullName).unwrap_or_default(),
            principal_name: principal_name.unwrap_or_default(),
            ..Identity::default()
        };
        trace.set_source(Field::Subject, id);
        let groups = self.groups(entry, &identity.login, &mut trace).await;
        if let Ok(groups) = &groups
            && !groups.is_empty()
        {
            trace.add_claim("searches", "all groups", groups);
            trace.set_source(Field::Groups, "all groups");
        }
        identity.set_groups(groups.map_err(|error| error.to_string()));
        Ok(Identity { trace, ..identity })
    }

    async fn groups(
        &mut self,
        entry: &SearchEntry,
        login: &str,
        trace: &mut Trace,
    ) -> Result<Vec<String>, SsoError> {
        let (config, attribute) = (self.config, self.attributes(Field::Groups)[0]);
        let ldap = &mut self.ldap;
        let mut groups = all_values(ldap, entry, attribute).await?;
        let is_membership = attribute.eq_ignore_ascii_case("memberOf");
        if self.active_directory.is_some() && is_membership && config.uses_groups() {
            // Every user has a primary group, so an entry without any is one that we may not read.
            let is_hidden = groups.is_empty() && first(entry, "primaryGroupID").is_none();
            if is_hidden && config.group_base.is_none() {
                let reason = "bind_dn may not read memberOf and primaryGroupID";
                return Err(SsoError::Provider(reason.to_owned()));
            }
            groups.extend(active_directory::primary_group(ldap, entry).await?);
            if config.nested_groups == Some(true) {
                active_directory::add_parent_groups(ldap, &mut groups, trace).await?;
            }
        }
        if let Some(base) = &config.group_base {
            let (dn, login) = (ldap_escape(&entry.dn), ldap_escape(login));
            let filter = config.group_filter.as_deref().unwrap_or(GROUP_FILTER);
            let parts =
                Vec::from_iter(filter.split("{dn}").map(|it| it.replace("{login}", &login)));
            let search = Search::below(base, &parts.join(&dn), &[NO_ATTRIBUTES], DIRECTORY_GROUPS);
            groups.extend(search.run(ldap).await?.into_iter().map(|group| group.dn));
        }
        groups.sort_unstable();
        groups.dedup();
        Ok(groups)
    }
}

/// Returns an entry's id as a filter writes it. Active Directory's is binary.
fn subject(entry: &SearchEntry, attribute: &str) -> Result<String, SsoError> {
    let text = first(entry, attribute).map(|text| ldap_escape(text).into_owned());
    let subject = text.or_else(|| bytes(entry, attribute).map(escape_bytes));
    let missing = || SsoError::Provider(format!("an entry has no {attribute}: set id_attribute"));
    subject.ok_or_else(missing)
}

fn trace_of(entry: &SearchEntry) -> Trace {
    let mut trace = Trace::default();
    trace.add_claim("entry", "dn", &[&entry.dn]);
    let binary = entry.bin_attrs.iter().map(|(name, values)| {
        let escaped = values.iter().map(|value| escape_bytes(value));
        (name.clone(), escaped.collect())
    });
    let mut attributes = Vec::from_iter(entry.attrs.clone().into_iter().chain(binary));
    // The long lists come last, so that they do not use up the trace.
    attributes.sort_by_key(|(name, values)| (values.len(), name.clone()));
    for (name, values) in attributes {
        trace.add_claim("entry", &name, &values);
    }
    trace
}
