//! Counting the commits of each author.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use frontend_content::{SizedCache, Weight, read_decoded_commit, sized_cache};
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{LogOptions, Services};
use git_store::{View, ViewError};

/// The most commits that are counted, newest first.
const MAX_COMMITS: usize = 200_000;

/// The most authors that are kept.
const MAX_AUTHORS: usize = 5_000;

/// The length at which names and addresses are cut, in bytes.
const MAX_TEXT_BYTES: usize = 256;

/// The size of the cache of results, in bytes.
const CACHE_BYTES: u64 = 16 << 20;

/// An address in the history, with the number of its commits.
#[derive(Debug)]
pub struct Author {
    /// The name in the newest commit.
    pub name: String,
    /// The address, in lower case.
    pub email: String,
    /// The number of commits.
    pub commits: u64,
}

/// The authors of a history, the one with most commits first.
#[derive(Debug)]
pub struct Authors(pub Vec<Author>);

impl Weight for Authors {
    fn weight(&self) -> usize {
        let size = |it: &Author| size_of::<Author>() + it.name.len() + it.email.len();
        self.0.iter().map(size).sum()
    }
}

impl Authors {
    /// Counts the authors of a commit of the view and of its ancestors.
    #[boxed::future]
    pub async fn load(view: &View, tip: ObjectId) -> Result<Arc<Self>, ViewError> {
        static RESULTS: LazyLock<SizedCache<ObjectId, Authors>> =
            LazyLock::new(|| sized_cache(CACHE_BYTES));
        if let Some(cached) = RESULTS.get(&tip) {
            return Ok(cached);
        }
        let authors = Arc::new(
            view.run(move |services| Self::count(services, &tip))
                .await?,
        );
        RESULTS.insert(tip, Arc::clone(&authors));
        Ok(authors)
    }

    fn count(services: &dyn Services, tip: &ObjectId) -> Result<Self, ReadError> {
        let options = LogOptions {
            limit: MAX_COMMITS,
            ..LogOptions::default()
        };
        let text = |bytes: &[u8]| {
            String::from_utf8_lossy(&bytes[..bytes.len().min(MAX_TEXT_BYTES)]).into_owned()
        };
        let mut by_email = BTreeMap::new();
        for id in services.log(tip, &options)?.commits {
            if let Some(commit) = read_decoded_commit(services.objects(), &id)? {
                let entry = by_email.entry(text(&commit.author.email).to_lowercase());
                entry.or_insert_with(|| (text(&commit.author.name), 0)).1 += 1;
            }
        }
        let author = |(email, (name, commits))| Author {
            name,
            email,
            commits,
        };
        let mut authors = Vec::from_iter(by_email.into_iter().map(author));
        authors.sort_by_key(|author| Reverse(author.commits));
        authors.truncate(MAX_AUTHORS);
        authors.shrink_to_fit();
        Ok(Self(authors))
    }
}
