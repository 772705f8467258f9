//! Listing and deleting the tips that a remote has replaced. They outlive the pull mirror, and imports keep some too.

use domain::{Failure, Page, Repository, Slice};
use git_client::ReplacedTip;
use git_store::View;

use crate::{MirrorError, MirrorsModule};

/// A replaced tip of a repository or of its wiki.
pub(crate) struct Replaced {
    pub(crate) tip: ReplacedTip,
    pub(crate) is_wiki: bool,
}

impl MirrorsModule {
    async fn replaced_tips(&self, of: &Repository) -> Result<Vec<ReplacedTip>, MirrorError> {
        match View::open(&self.state.git, of).await {
            Ok(view) => Ok(Vec::from_iter(ReplacedTip::list(view.refs()))),
            Err(error) if of.is_wiki() && error.failure() == Failure::NotFound => Ok(Vec::new()),
            Err(error) => Err(error.into()),
        }
    }

    /// Lists the replaced tips by name, those of the wiki last.
    pub(crate) async fn list_replaced(
        &self,
        repository: &Repository,
        slice: Slice,
    ) -> Result<Page<Replaced>, MirrorError> {
        let mut all = Vec::new();
        for (part, is_wiki) in [(repository, false), (&repository.wiki(), true)] {
            let tips = self.replaced_tips(part).await?.into_iter();
            all.extend(tips.map(|tip| Replaced { tip, is_wiki }));
        }
        let total = all.len() as u64;
        let offset = usize::try_from(slice.offset).unwrap_or(usize::MAX);
        let items = Vec::from_iter(all.into_iter().skip(offset).take(slice.limit as usize));
        Ok(Page { items, total })
    }

    /// Deletes the ref that keeps a replaced tip.
    pub(crate) async fn delete_replaced(
        &self,
        repository: &Repository,
        is_wiki: bool,
        keeper: &str,
    ) -> Result<(), MirrorError> {
        let wiki = repository.wiki();
        let part = if is_wiki { &wiki } else { repository };
        let mut tips = self.replaced_tips(part).await?.into_iter();
        let tip = tips.find(|it| it.keeper.as_str() == keeper);
        let tip = tip.ok_or(MirrorError::NoReplacedTip)?;
        let deleted = self.client.delete_replaced(part, &tip).await;
        deleted.map_err(MirrorError::Git)
    }
}
