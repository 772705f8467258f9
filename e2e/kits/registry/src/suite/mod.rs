//! The tests that every package type passes. A type implements [`Fixture`] and calls [`shared_suite!`].

pub mod local;
pub mod misbehaving;
mod outage;
pub mod regions;
pub mod remote;
pub mod space;
mod steering;
pub mod versions;

use platform_testkit::{Request, Response};

pub use crate::fuzz;

/// A minimal package, ready to publish.
pub struct Sample {
    /// The one request that publishes it, without credentials.
    pub request: Request,
    /// The path from which a client downloads its main file.
    pub download: String,
    /// That file's content.
    pub content: Vec<u8>,
}

/// The protocol of a package type, as far as the shared tests need it. `base` is a registry's path.
#[expect(async_fn_in_trait, reason = "tests do not send these futures")]
pub trait Fixture {
    /// The stored type.
    const TYPE: &'static str;

    /// The path of the key that signs a registry's indexes, if a remote needs it.
    const KEY_PATH: Option<&'static str> = None;

    /// Whether an address can get other content, by an overwrite or after a deletion.
    const HAS_REPLACEABLE_FILES: bool = false;

    /// Whether an upstream's index has the digests of its files.
    const LISTS_DIGESTS: bool = true;

    /// Returns the stored package name for a word such as `demo-lib`.
    fn name(word: &str) -> String {
        word.to_owned()
    }

    /// Returns the stored version for a number such as `1.10.0`.
    fn version(number: &str) -> String {
        number.to_owned()
    }

    /// Returns the version as a remote lists it.
    fn upstream_version(number: &str) -> String {
        Self::version(number)
    }

    /// Returns a word whose name is easily confused with that of `demo-lib`, unless the type treats
    /// all such names as one package.
    fn similar_word() -> Option<&'static str> {
        Some("demo_lib")
    }

    /// Returns the address that a remote needs for the registry at `url`.
    fn upstream_url(url: &str) -> String {
        url.to_owned()
    }

    /// Builds a package whose content depends only on `word`, `number` and `payload`, which it contains.
    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample;

    /// Builds a publish of `demo-lib` 1.0.0 that announces a wrong hash, if the protocol announces any.
    fn wrong_hash(base: &str) -> Option<Request>;

    /// Returns the path of the index that lists a package's versions.
    fn index(base: &str, word: &str) -> String;

    /// Returns the numbers that a client may choose from, lowest first, given a 200 response to
    /// [`index`](Self::index). `get` reads other paths with the same credentials.
    async fn offered(
        base: &str,
        word: &str,
        index: &Response,
        get: impl AsyncFn(&str) -> Response,
    ) -> Vec<String>;
}

/// Declares the shared tests for a [`Fixture`], on a forge that serves `$formats`. For a type without
/// upstreams, add `local`.
#[macro_export]
macro_rules! shared_suite {
    ($fixture:ty, $formats:expr, local) => {
        $crate::shared_suite!($fixture, $formats, local:
            versions_are_listed_in_order_and_fetched_whole_or_by_range
            yanked_versions_are_not_offered_but_stay_downloadable
            deleted_versions_disappear_and_can_be_restored
            a_version_is_published_once
            a_lost_file_says_so_and_is_repaired_by_publishing_it_again
            a_wrong_hash_or_a_similar_name_stores_nothing
            publishing_needs_the_right_token
            addresses_and_tokens_follow_a_rename
            private_packages_are_hidden_and_public_files_are_cacheable
            a_frontend_that_dies_while_publishing_leaves_all_or_nothing
        );
        $crate::shared_suite!($fixture, $formats, regions: a_region_that_is_cut_off_serves_packages);
        $crate::shared_suite!($fixture, $formats, space: other_checksums_are_computed_on_first_request);
        $crate::shared_suite!($fixture, $formats, fuzz: mutated_uploads_are_refused_or_served);
    };
    ($fixture:ty, $formats:expr, mutated_upstreams) => {
        #[tokio::test(flavor = "multi_thread")]
        #[ignore = "long: fuzzes documents that differ in each run"]
        async fn mutated_upstream_documents_are_refused_or_served() {
            Box::pin($crate::fuzz::mutated_upstream_documents_are_refused_or_served::<$fixture>($formats)).await;
        }
    };
    ($fixture:ty, $formats:expr, local_names) => {
        $crate::shared_suite!($fixture, $formats, versions:
            versions_survive_removal_and_can_be_denied_purged_and_merged
        );
        #[tokio::test(flavor = "multi_thread")]
        async fn a_virtual_registry_never_merges_a_local_name_with_an_upstream() {
            let test = $crate::suite::remote::a_virtual_registry_never_merges_a_local_name_with_an_upstream::<$fixture>;
            Box::pin(test($formats, || vec![Box::new(frontend_code::CodeModule)])).await;
        }
    };
    ($fixture:ty, $formats:expr) => {
        $crate::shared_suite!($fixture, $formats, local);
        $crate::shared_suite!($fixture, $formats, remote:
            a_remote_serves_from_its_cache_while_the_upstream_is_down
            a_virtual_registry_applies_patterns_and_the_minimum_age
        );
        $crate::shared_suite!($fixture, $formats, space: a_remote_without_room_relays);
        $crate::shared_suite!($fixture, $formats, regions: a_region_serves_a_miss_before_recording_it_and_its_cache_offline);
        $crate::shared_suite!($fixture, $formats, local_names);
        $crate::shared_suite!($fixture, $formats, mutated_upstreams);
    };
    ($fixture:ty, $formats:expr, $module:ident: $($test:ident)*) => {
        $(#[tokio::test(flavor = "multi_thread")]
        async fn $test() {
            Box::pin($crate::suite::$module::$test::<$fixture>($formats)).await;
        })*
    };
}

pub use shared_suite;
