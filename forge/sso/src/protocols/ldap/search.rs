//! Searches that return all entries and all values, or fail. A server may hand out both in parts.

use ldap3::controls::{Control, ControlType, PagedResults};
use ldap3::{Ldap, LdapError, Scope, SearchEntry, SearchOptions, SearchResult};

use crate::error::SsoError;
use crate::limits::{DIRECTORY_GROUPS, DIRECTORY_PAGE};

const SIZE_LIMIT_EXCEEDED: u32 = 4;
const REFERRAL: u32 = 10;

pub(super) const ANY: &str = "(objectClass=*)";

/// The attribute that requests none.
pub(super) const NO_ATTRIBUTES: &str = "1.1";

pub(super) struct Search {
    base: String,
    scope: Scope,
    filter: String,
    attributes: Vec<String>,
    limit: usize,
}

impl Search {
    /// Creates a search for at most `limit` entries below `base`.
    pub(super) fn below(base: &str, filter: &str, attributes: &[&str], limit: usize) -> Self {
        Self {
            base: base.to_owned(),
            scope: Scope::Subtree,
            filter: filter.to_owned(),
            attributes: attributes.iter().map(|it| (*it).to_owned()).collect(),
            limit,
        }
    }

    /// Creates a search for one entry.
    pub(super) fn entry(dn: &str, attributes: &[&str]) -> Self {
        Self {
            scope: Scope::Base,
            ..Self::below(dn, ANY, attributes, 1)
        }
    }

    pub(super) async fn run(&self, ldap: &mut Ldap) -> Result<Vec<SearchEntry>, SsoError> {
        self.run_unless_referred(ldap).await?.ok_or_else(|| {
            let reason = "another server has this entry: use that server, or a global catalog";
            SsoError::Provider(format!("{}: {reason}", self.base))
        })
    }

    pub(super) async fn matches_any(&self, ldap: &mut Ldap) -> Result<bool, SsoError> {
        let options = SearchOptions::new().sizelimit(1);
        let response = self.send(ldap.with_search_options(options)).await?;
        if response.1.rc == SIZE_LIMIT_EXCEEDED {
            return Ok(true);
        }
        let (entries, _) = response.success().map_err(failed(&self.base))?;
        Ok(!entries.is_empty())
    }

    /// Returns the entries, or nothing if the base is on another server. Referrals are never
    /// followed, since that would send the search account's password to wherever they lead.
    pub(super) async fn run_unless_referred(
        &self,
        ldap: &mut Ldap,
    ) -> Result<Option<Vec<SearchEntry>>, SsoError> {
        // Some servers refuse paging, so it is used only when needed.
        let options = SearchOptions::new().sizelimit(self.limit as i32 + 1);
        let response = self.send(ldap.with_search_options(options)).await?;
        let entries = match response.1.rc {
            REFERRAL => return Ok(None),
            SIZE_LIMIT_EXCEEDED if response.0.len() <= self.limit => self.read_pages(ldap).await?,
            SIZE_LIMIT_EXCEEDED => return Err(self.too_many()),
            _ => {
                let (entries, _) = response.success().map_err(failed(&self.base))?;
                entries.into_iter().map(SearchEntry::construct).collect()
            }
        };
        match entries.len() <= self.limit {
            true => Ok(Some(entries)),
            false => Err(self.too_many()),
        }
    }

    async fn read_pages(&self, ldap: &mut Ldap) -> Result<Vec<SearchEntry>, SsoError> {
        let (mut entries, mut cookie) = (Vec::new(), Vec::new());
        loop {
            let size = DIRECTORY_PAGE;
            let paged = ldap.with_controls(PagedResults { size, cookie });
            let response = self.send(paged).await?;
            let (page, result) = response.success().map_err(failed(&self.base))?;
            entries.extend(page.into_iter().map(SearchEntry::construct));
            let next = result.ctrls.iter().find_map(|Control(kind, control)| {
                let is_paging = matches!(kind, Some(ControlType::PagedResults));
                is_paging.then(|| control.parse::<PagedResults>().cookie)
            });
            cookie = next.unwrap_or_default();
            if cookie.is_empty() || entries.len() > self.limit {
                return Ok(entries);
            }
        }
    }

    async fn send(&self, ldap: &mut Ldap) -> Result<SearchResult, SsoError> {
        let attributes = self.attributes.clone();
        let search = ldap.search(&self.base, self.scope, &self.filter, attributes);
        search.await.map_err(failed(&self.base))
    }

    fn too_many(&self) -> SsoError {
        let (base, limit) = (&self.base, self.limit);
        SsoError::Provider(format!("{base}: a filter matches over {limit} entries"))
    }
}

pub(super) fn failed(step: &str) -> impl FnOnce(LdapError) -> SsoError {
    move |error| SsoError::Provider(format!("{step}: {error}"))
}

/// Returns the values of an attribute that has text.
pub(super) fn values<'a>(entry: &'a SearchEntry, attribute: &str) -> &'a [String] {
    let mut attributes = entry.attrs.iter();
    let found = attributes.find(|(name, _)| name.eq_ignore_ascii_case(attribute));
    found.map_or(&[], |(_, values)| values)
}

pub(super) fn first<'a>(entry: &'a SearchEntry, attribute: &str) -> Option<&'a str> {
    values(entry, attribute).first().map(String::as_str)
}

/// Returns a binary value, which the library lists as text if it happens to be UTF-8.
pub(super) fn bytes<'a>(entry: &'a SearchEntry, attribute: &str) -> Option<&'a [u8]> {
    let mut binary = entry.bin_attrs.iter();
    match binary.find(|(name, _)| name.eq_ignore_ascii_case(attribute)) {
        Some((_, values)) => values.first().map(Vec::as_slice),
        None => first(entry, attribute).map(str::as_bytes),
    }
}

/// Writes a binary value for a filter.
pub(super) fn escape_bytes(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("\\{byte:02x}")).collect()
}

/// Returns all values of an attribute. Active Directory sends 1,500 at a time, under a name such as
/// `memberOf;range=0-1499`.
pub(super) async fn all_values(
    ldap: &mut Ldap,
    entry: &SearchEntry,
    attribute: &str,
) -> Result<Vec<String>, SsoError> {
    let Some((mut all, mut is_last)) = range(entry, attribute) else {
        return Ok(values(entry, attribute).to_vec());
    };
    while !is_last {
        let next = format!("{attribute};range={}-*", all.len());
        let found = Search::entry(&entry.dn, &[&next]).run(ldap).await?;
        let part = found.first().and_then(|entry| range(entry, attribute));
        let part = part.filter(|(values, is_last)| *is_last || !values.is_empty());
        let Some((values, ends)) = part.filter(|_| all.len() < DIRECTORY_GROUPS) else {
            return Err(SsoError::Provider(format!("{next} cannot be read")));
        };
        all.extend(values);
        is_last = ends;
    }
    Ok(all)
}

/// Returns a part of an attribute's values, and whether it is the last.
fn range(entry: &SearchEntry, attribute: &str) -> Option<(Vec<String>, bool)> {
    let prefix = format!("{attribute};range=").to_ascii_lowercase();
    let mut attributes = entry.attrs.iter();
    let found = attributes.find(|(name, _)| name.to_ascii_lowercase().starts_with(&prefix));
    found.map(|(name, values)| (values.clone(), name.ends_with('*')))
}
