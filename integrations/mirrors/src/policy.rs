//! Applies the ban on copies of private repositories to mirrors and imports.

use domain::audit::Actor;
use domain::permissions::Destination;
use domain::policy::PolicyError;
use domain::repositories::{RepositoryVisibility, split_wiki_name};
use domain::{AccountId, DbError, Repository, Viewer};
use frontend_core::AppState;
use platform_db::ReadPoint;
use platform_outbound::Url;

use crate::mirror::{Direction, Mirror};
use crate::settings::Settings;
use crate::{MirrorError, MirrorsModule};

/// Fails if an address names a repository of this site that may not be copied to this owner and
/// visibility. Returns that repository otherwise, unless it is public.
#[boxed::future]
pub async fn check_source(
    state: &AppState,
    viewer: &Viewer,
    address: &str,
    owner: AccountId,
    visibility: RepositoryVisibility,
) -> Result<Option<Repository>, PolicyError> {
    let (config, repositories) = (&state.config, &state.forge.repositories);
    let own_urls = config.public_url.as_deref().map(|url| {
        let ssh = config.ssh.public_url.as_deref();
        Vec::from_iter([url].into_iter().chain(ssh))
    });
    let Some((source_owner, name)) = local_name(address, own_urls.as_deref()) else {
        return Ok(None);
    };
    let found = repositories.find_as(viewer, &source_owner, &name).await?;
    let source =
        found.filter(|it| !it.is_public() && it.is_visible_to(&viewer.without_allow_lists()));
    if let Some(source) = &source {
        // The server would fetch it from its own address.
        if let Some(client) = viewer.refused_address(source.owner.id) {
            return Err(PolicyError::Source(domain::permissions::Reason::Address(
                client,
            )));
        }
        let destination = Destination::Repository(owner, visibility);
        repositories.check_copy(source, destination).await?;
    }
    Ok(source)
}

/// Returns the owner and the name in an address that may be this site's. Without `own_urls` the site
/// does not know its names, and any host may be one.
fn local_name(address: &str, own_urls: Option<&[&str]>) -> Option<(String, String)> {
    let url = match address.contains("://") {
        true => Url::parse(address),
        false => Url::parse(&format!("ssh://{}", address.replacen(':', "/", 1))),
    }
    .ok()?;
    let host = url.host_str()?.trim_end_matches('.').to_ascii_lowercase();
    let is_own = |own: &&str| Url::parse(own).is_ok_and(|it| it.host_str() == Some(host.as_str()));
    let is_literal = host.starts_with('[') || host.parse::<std::net::IpAddr>().is_ok();
    if !is_literal && host != "localhost" && own_urls.is_some_and(|urls| !urls.iter().any(is_own)) {
        return None;
    }
    let path = percent_encoding::percent_decode_str(url.path()).decode_utf8_lossy();
    let mut segments = path.rsplit('/').filter(|it| !it.is_empty());
    let (name, owner) = (segments.next()?, segments.next()?);
    let (name, _) = split_wiki_name(name.strip_suffix(".git").unwrap_or(name));
    Some((owner.to_owned(), name.to_owned()))
}

impl MirrorsModule {
    /// Fails if a new mirror, or a new address, would take content from an owner who forbids that.
    pub(crate) async fn check_policy(
        &self,
        repository: &Repository,
        old: Option<&Mirror>,
        settings: &Settings,
    ) -> Result<(), MirrorError> {
        let address = settings.remote.address();
        if old.is_some_and(|old| old.address == address) {
            return Ok(());
        }
        let (viewer, repositories) = (self.current_viewer().await?, &self.state.forge.repositories);
        if settings.direction == Direction::Push {
            let checked = repositories.check_copy(repository, Destination::Remote(&viewer));
            return Ok(checked.await?);
        }
        let (owner, visibility) = (repository.owner.id, repository.visibility);
        if let Some(source) = check_source(&self.state, &viewer, address, owner, visibility).await?
        {
            repositories.record_copy(&source, repository.key).await?;
        }
        Ok(())
    }

    /// Returns the account that makes the request, without the limits of its token.
    async fn current_viewer(&self) -> Result<Viewer, DbError> {
        let Some(account) = Actor::current().account else {
            return Ok(Viewer::Anonymous);
        };
        let accounts = &self.state.forge.accounts;
        let user = accounts.by_id(account, ReadPoint::Linearizable).await?;
        Ok(user.map_or(Viewer::Anonymous, Viewer::with_password))
    }
}

#[cfg(test)]
mod tests {
    use super::local_name;

    #[test]
    fn every_form_of_this_sites_address_names_its_repository() {
        let own = [
            "https://git.example.org/code",
            "ssh://git@ssh.example.org:2222",
        ];
        let expected = Some(("acme".to_owned(), "app".to_owned()));
        for address in [
            "https://GIT.example.org./code/acme/app",
            "https://git.example.org/code/acme/%61pp.git/",
            "https://git.example.org/code/acme/app.wiki.git",
            "ssh://git@ssh.example.org:2222/acme/app.git",
            "git@ssh.example.org:acme/app.git",
            "http://127.0.0.1:3000/acme/app.git",
        ] {
            assert_eq!(local_name(address, Some(&own)), expected, "{address}");
        }
        let other = "https://other.example.org/acme/app.git";
        assert_eq!(local_name(other, Some(&own)), None);
        assert_eq!(local_name(other, None), expected);
    }
}
