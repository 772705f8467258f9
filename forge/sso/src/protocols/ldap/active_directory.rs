//! What is particular to Active Directory: its forms of a login, disabled entries, and the groups
//! that `memberOf` leaves out.

use std::collections::{BTreeMap, HashSet};

use ldap3::{Ldap, Scope, SearchEntry, SearchResult, ldap_escape};
use runtime::Timestamp;

use crate::error::SsoError;
use crate::limits::{DIRECTORY_GROUPS, GROUPS_PER_SEARCH};
use crate::protocols::ldap::search::{
    ANY, NO_ATTRIBUTES, Search, all_values, bytes, escape_bytes, failed, first, values,
};
use crate::trace::Trace;

/// The capability by which a domain controller announces itself.
const CAPABILITY: &str = "1.2.840.113556.1.4.800";

pub(super) const USERS: &str = "(&(objectCategory=person)(objectClass=user))";

/// The attributes that this file reads from a user's entry.
pub(super) const ATTRIBUTES: [&str; 7] = [
    "sAMAccountName",
    "userPrincipalName",
    "msDS-PrincipalName",
    "userAccountControl",
    "accountExpires",
    "objectSid",
    "primaryGroupID",
];

/// The result codes with which a server hides its root entry: no such object, inappropriate
/// authentication, insufficient rights and unwilling to perform. A domain controller never does.
const HIDDEN_ROOT: [u32; 4] = [32, 48, 50, 53];

/// The bit of `userAccountControl` for a disabled account.
const ACCOUNT_DISABLE: i64 = 2;

/// The seconds from 1601, where Windows starts counting, to 1970.
const WINDOWS_EPOCH: u64 = 11_644_473_600;

pub(super) struct ActiveDirectory {
    /// The entry below which the forest's domains are listed.
    partitions: String,
}

/// A way to find the user of a login.
pub(super) struct Lookup<'a> {
    pub(super) filter: String,
    /// The NetBIOS or DNS name of the domain that the user must belong to.
    pub(super) domain: Option<&'a str>,
}

impl ActiveDirectory {
    /// Asks the server what it is. An error is not taken for "another kind", whose filter would find
    /// nobody here.
    pub(super) async fn detect(ldap: &mut Ldap) -> Result<Option<Self>, SsoError> {
        const STEP: &str = "the root entry";
        let names = ["supportedCapabilities", "configurationNamingContext"].map(str::to_owned);
        let response = ldap.search("", Scope::Base, ANY, names.clone()).await;
        let SearchResult(entries, result) = response.map_err(failed(STEP))?;
        if !HIDDEN_ROOT.contains(&result.rc) {
            result.success().map_err(failed(STEP))?;
        }
        let root = entries.into_iter().next().map(SearchEntry::construct);
        let root = root.filter(|it| values(it, &names[0]).iter().any(|it| it == CAPABILITY));
        Ok(root.map(|root| {
            let configuration = first(&root, &names[1]).unwrap_or_default();
            let partitions = format!("CN=Partitions,{configuration}");
            Self { partitions }
        }))
    }

    /// Returns whether an entry belongs to the domain of a NetBIOS or DNS name.
    pub(super) async fn is_in_domain(
        &self,
        ldap: &mut Ldap,
        entry: &SearchEntry,
        domain: &str,
    ) -> Result<bool, SsoError> {
        if domain.contains('.') {
            return Ok(dns_domain(&entry.dn).eq_ignore_ascii_case(domain));
        }
        let qualified = first(entry, "msDS-PrincipalName").and_then(|it| it.split_once('\\'));
        if let Some((own, _)) = qualified {
            return Ok(own.eq_ignore_ascii_case(domain));
        }
        // Samba lacks that attribute.
        let filter = format!("(nETBIOSName={})", ldap_escape(domain));
        let search = Search::below(&self.partitions, &filter, &["nCName"], 1);
        let (found, own) = (search.run(ldap).await?, domain_dn(&entry.dn));
        let named = found.first().and_then(|it| first(it, "nCName"));
        Ok(named.is_some_and(|named| named.eq_ignore_ascii_case(&own)))
    }
}

/// Returns the lookups for `user`, `DOMAIN\user` or `user@domain`, in the order in which they count.
/// With a filter of the operator's, only the qualified forms are added to it.
pub(super) fn lookups<'a>(login: &'a str, users: &str, has_own_filter: bool) -> Vec<Lookup<'a>> {
    let by = |attribute: &str, value: &str, domain: Option<&'a str>| Lookup {
        filter: format!("(&({attribute}={}){users})", ldap_escape(value)),
        domain,
    };
    match (login.split_once('\\'), login.rsplit_once('@')) {
        (Some(("", _) | (_, "")), _) | (_, Some(("", _))) => Vec::new(),
        (Some((domain, name)), _) => vec![by("sAMAccountName", name, Some(domain))],
        (None, Some((name, domain))) => {
            let mut all = vec![by("userPrincipalName", login, None)];
            let is_dns = domain.contains('.');
            all.extend(is_dns.then(|| by("sAMAccountName", name, Some(domain))));
            all.extend((!has_own_filter).then(|| by("mail", login, None)));
            all
        }
        (None, None) if has_own_filter => Vec::new(),
        (None, None) => vec![by("sAMAccountName", login, None), by("uid", login, None)],
    }
}

/// Returns whether an account is disabled or has expired.
pub(super) fn is_disabled(entry: &SearchEntry, now: Timestamp) -> bool {
    let flags = first(entry, "userAccountControl").and_then(|it| it.parse::<i64>().ok());
    // In units of 100 ns. Zero stands for never.
    let expiry = first(entry, "accountExpires").and_then(|it| it.parse::<u64>().ok());
    flags.is_some_and(|flags| flags & ACCOUNT_DISABLE != 0)
        || expiry.is_some_and(|it| it != 0 && it / 10_000_000 <= now.seconds() + WINDOWS_EPOCH)
}

/// Returns whether a failed bind's message says that the password is right, but must be changed.
pub(super) fn needs_new_password(message: &str) -> bool {
    message.contains("data 532,") || message.contains("data 773,")
}

/// Returns the principal name. Every user has an implicit one.
pub(super) fn principal_name(entry: &SearchEntry) -> Option<String> {
    let implicit = || {
        let name = first(entry, "sAMAccountName")?;
        Some(format!("{name}@{}", dns_domain(&entry.dn)))
    };
    let explicit = first(entry, "userPrincipalName");
    explicit.map(str::to_owned).or_else(implicit)
}

/// Returns the user's primary group, usually Domain Users.
pub(super) async fn primary_group(
    ldap: &mut Ldap,
    entry: &SearchEntry,
) -> Result<Option<String>, SsoError> {
    let id = first(entry, "primaryGroupID").and_then(|it| it.parse::<u32>().ok());
    let sid = bytes(entry, "objectSid").and_then(<[u8]>::split_last_chunk::<4>);
    let Some((id, (domain, _))) = id.zip(sid) else {
        return Ok(None);
    };
    // The SIDs of a domain differ in their last four bytes.
    let sid = escape_bytes(&[domain, &id.to_le_bytes()].concat());
    let filter = format!("(objectSid={sid})");
    let search = Search::below(&domain_dn(&entry.dn), &filter, &[NO_ATTRIBUTES], 1);
    Ok(search.run(ldap).await?.pop().map(|group| group.dn))
}

/// Adds the groups that these groups are members of, at any depth.
///
/// The server's matching rule for chains can take minutes in a large domain, and `tokenGroups` needs
/// more rights and lacks distribution groups. So `memberOf` is followed, a level at a time.
pub(super) async fn add_parent_groups(
    ldap: &mut Ldap,
    groups: &mut Vec<String>,
    trace: &mut Trace,
) -> Result<(), SsoError> {
    let mut seen: HashSet<String> = groups.iter().map(|it| it.to_lowercase()).collect();
    let mut done = 0;
    while done < groups.len() {
        if groups.len() > DIRECTORY_GROUPS {
            let reason = format!("the user is in over {DIRECTORY_GROUPS} groups");
            return Err(SsoError::Provider(reason));
        }
        let searches = level_searches(&groups[done..]);
        done = groups.len();
        for (domain, search) in searches {
            let Some(entries) = search.run_unless_referred(ldap).await? else {
                trace.note(&format!(
                    "Nesting is not followed in {domain}, which is on another server. \
                     Use a global catalog for a forest with several domains."
                ));
                continue;
            };
            for entry in entries {
                let mut parents = all_values(ldap, &entry, "memberOf").await?;
                parents.retain(|parent| seen.insert(parent.to_lowercase()));
                groups.append(&mut parents);
            }
        }
    }
    Ok(())
}

/// Returns the searches that read these groups, each after its domain.
fn level_searches(groups: &[String]) -> Vec<(String, Search)> {
    let mut terms: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for group in groups {
        let term = format!("(distinguishedName={})", ldap_escape(group));
        terms.entry(domain_dn(group)).or_default().push(term);
    }
    let mut searches = Vec::new();
    for (domain, terms) in &terms {
        for terms in terms.chunks(GROUPS_PER_SEARCH) {
            let filter = format!("(|{})", terms.concat());
            let search = Search::below(domain, &filter, &["memberOf"], GROUPS_PER_SEARCH);
            searches.push((domain.clone(), search));
        }
    }
    searches
}

/// Returns the `DC=` components at the end of a DN.
fn domain_components(dn: &str) -> Vec<&str> {
    let is_domain = |it: &&str| it.get(..3).is_some_and(|it| it.eq_ignore_ascii_case("dc="));
    let mut components = Vec::from_iter(dn.rsplit(',').map(str::trim).take_while(is_domain));
    components.reverse();
    components
}

fn domain_dn(dn: &str) -> String {
    domain_components(dn).join(",")
}

fn dns_domain(dn: &str) -> String {
    Vec::from_iter(domain_components(dn).into_iter().map(|it| &it[3..])).join(".")
}
