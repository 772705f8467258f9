//! Searching the upstreams of a remote or virtual registry.
//!
//! Searches bypass the cache, so that they use no quota and their rate limit pauses no downloads.

use std::collections::HashSet;

use futures_util::future::join_all;
use registry_core::similar_key;
use registry_upstream::Remote;

use crate::{Context, Result};

/// Reads the response to a search as pairs of a package's name and its entry.
type Parser<T> = fn(&[u8]) -> Result<Vec<(String, T)>>;

impl Context {
    /// Returns the remotes' matches in order, and the number of remotes that were not searched.
    /// Names that the registry would not serve from a remote are left out. `location` has the `text`,
    /// so it is not requested if one of those words is a local or denied name.
    pub async fn search_upstreams<T>(
        &self,
        (text, location): (&str, &str),
        parse: Parser<T>,
    ) -> Result<(Vec<T>, usize)> {
        let (source, mut matches, mut failures) = (&self.source, Vec::new(), 0);
        if source.remotes.is_empty() {
            return Ok((matches, failures));
        }
        let taken = self
            .registry()
            .taken_names(&source.owners, self.format.name());
        let taken: HashSet<String> = taken.await?.into_iter().collect();
        let is_private =
            |word: &str| taken.contains(&similar_key(word)) || source.policy.denies(word);
        if text.split_whitespace().any(is_private) {
            return Ok((matches, source.remotes.len()));
        }
        let mut seen = HashSet::new();
        let searches = source
            .remotes
            .iter()
            .map(|remote| self.search_remote(remote, location, parse));
        for (found, remote) in join_all(searches).await.into_iter().zip(&source.remotes) {
            failures += usize::from(found.is_err());
            // A later remote could describe another package under one of this remote's names.
            let has_failed = found.as_ref().is_err_and(|it| it.status.is_server_error());
            let may_skip =
                remote.settings.skip_when_down && !self.server.upstreams.is_private(remote);
            if has_failed && !may_skip {
                break;
            }
            for (name, entry) in found.unwrap_or_default() {
                if source.policy.allows(&name)
                    && !taken.contains(&similar_key(&name))
                    && seen.insert(name)
                {
                    matches.push(entry);
                }
            }
        }
        Ok((matches, failures))
    }

    async fn search_remote<T>(
        &self,
        remote: &Remote,
        location: &str,
        parse: Parser<T>,
    ) -> Result<Vec<(String, T)>> {
        let found = self.server.upstreams.query(remote, location, None).await?;
        parse(&found.ok_or_else(|| self.unknown_route())?)
    }
}
