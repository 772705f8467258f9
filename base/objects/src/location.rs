use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;

use object_store::aws::AmazonS3Builder;
use object_store::azure::MicrosoftAzureBuilder;
use object_store::gcp::GoogleCloudStorageBuilder;
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{ClientOptions, ObjectStore, RetryConfig};
use retry::RetryPolicy;

use crate::limits;

/// What a person writes to name where objects are kept: the path of a directory,
/// `file:///path`, or `s3://bucket/prefix`, with `gs` for Google Cloud Storage and `az` for Azure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Location {
    /// A directory of this machine.
    Directory(PathBuf),
    /// A bucket or container, and a prefix of names.
    Bucket {
        /// Whose it is.
        provider: Provider,
        /// Its name.
        bucket: String,
        /// What names begin with; may be empty.
        prefix: String,
    },
}

/// Whose protocol a store speaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Provider {
    /// Amazon's, and all that are compatible.
    S3,
    /// Google Cloud Storage.
    Google,
    /// Azure Blob Storage.
    Azure,
}

impl Provider {
    const ALL: [Self; 3] = [Self::S3, Self::Google, Self::Azure];

    /// Before `://`.
    fn scheme(self) -> &'static str {
        match self {
            Self::S3 => "s3",
            Self::Google => "gs",
            Self::Azure => "az",
        }
    }

    /// What its options begin with, and in capitals its variables of the environment.
    fn options(self) -> &'static str {
        match self {
            Self::S3 => "aws_",
            Self::Google => "google_",
            Self::Azure => "azure_",
        }
    }
}

/// A location whose client is ready; for those inside the wall around object_store.
#[derive(Debug)]
pub struct Opened {
    /// The store.
    pub store: Arc<dyn ObjectStore>,
    /// What every name in it begins with.
    pub prefix: Path,
}

/// How long a request is tried again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Patience {
    /// As [`limits`] says: somebody waits for the answer.
    Short,
    /// For minutes: work in the background that had better end.
    Long,
}

/// Why a location cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum LocationError {
    /// Neither a path nor an URL of a known kind.
    #[error(
        "{0:?} is not an object store: give a directory, file:///path, s3://bucket/prefix, gs://bucket/prefix or az://container/prefix"
    )]
    Unknown(String),
    /// An option that the store does not have.
    #[error("the store has no option {0:?}")]
    Option(String),
    /// The directory is not there and was not to be made, or cannot be made.
    #[error("open the directory {0}")]
    Directory(PathBuf, #[source] std::io::Error),
    /// The store refuses its configuration.
    #[error("open the object store")]
    Store(#[from] object_store::Error),
    /// A prefix that cannot begin the name of an object.
    #[error("{0:?} is not a valid object name prefix")]
    Prefix(String),
    /// The client's thread could not be started.
    #[error("start the client of the object store")]
    Driver(#[source] std::io::Error),
}

impl FromStr for Location {
    type Err = LocationError;

    fn from_str(text: &str) -> Result<Self, LocationError> {
        let unknown = || LocationError::Unknown(text.to_owned());
        match text.split_once("://") {
            None if text.is_empty() => Err(unknown()),
            None => Ok(Self::Directory(text.into())),
            Some(("file", path)) if path.starts_with('/') => Ok(Self::Directory(path.into())),
            Some((scheme, rest)) => {
                let mut providers = Provider::ALL.into_iter();
                let provider = providers.find(|provider| provider.scheme() == scheme);
                let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
                Ok(Self::Bucket {
                    provider: provider
                        .filter(|_| !bucket.is_empty())
                        .ok_or_else(unknown)?,
                    bucket: bucket.to_owned(),
                    prefix: prefix.trim_matches('/').to_owned(),
                })
            }
        }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Directory(path) => write!(f, "{}", path.display()),
            Self::Bucket {
                provider,
                bucket,
                prefix,
            } => {
                write!(f, "{}://{bucket}", provider.scheme())?;
                match prefix.as_str() {
                    "" => Ok(()),
                    prefix => write!(f, "/{prefix}"),
                }
            }
        }
    }
}

impl Location {
    /// Makes a client of the store. `options` are those of a bucket's provider (`aws_access_key_id`,
    /// `aws_secret_access_key`, `aws_endpoint`, `aws_region`, `aws_allow_http` and so on); a directory has
    /// none, and those of other providers are passed over. With `make`, a directory that is not there is
    /// made. Nothing is asked of a bucket yet.
    pub fn open(
        &self,
        options: &[(String, String)],
        make: bool,
        patience: Patience,
    ) -> Result<Opened, LocationError> {
        match self {
            Self::Directory(path) => {
                let failed = |error| LocationError::Directory(path.clone(), error);
                if make {
                    std::fs::create_dir_all(path).map_err(failed)?;
                }
                let path = path.canonicalize().map_err(failed)?;
                let store = LocalFileSystem::new_with_prefix(path)?.with_fsync(true);
                Ok(Opened {
                    store: Arc::new(store),
                    prefix: Path::default(),
                })
            }
            Self::Bucket {
                provider,
                bucket,
                prefix,
            } => {
                tls_provider::install();
                let bad = |_| LocationError::Prefix(prefix.clone());
                let prefix = Path::parse(prefix).map_err(bad)?;
                let store = client(*provider, bucket, options, patience)?;
                Ok(Opened { store, prefix })
            }
        }
    }
}

/// Translates a policy for the library, which would otherwise stop after ten attempts.
fn retry_config(policy: RetryPolicy) -> RetryConfig {
    RetryConfig {
        backoff: object_store::BackoffConfig {
            init_backoff: policy.first_delay,
            max_backoff: policy.max_delay,
            base: 2.0,
        },
        max_retries: (policy.limit.as_millis() / policy.first_delay.as_millis()) as usize,
        retry_timeout: policy.limit,
    }
}

/// The client of a bucket.
fn client(
    provider: Provider,
    bucket: &str,
    options: &[(String, String)],
    patience: Patience,
) -> Result<Arc<dyn ObjectStore>, LocationError> {
    let (client, retry) = match patience {
        Patience::Long => (
            ClientOptions::new().with_timeout(limits::LONG_REQUEST),
            retry_config(RetryPolicy::TRANSFER),
        ),
        Patience::Short => (
            ClientOptions::new()
                .with_connect_timeout(limits::CONNECT)
                .with_timeout(limits::REQUEST),
            retry_config(RetryPolicy::INTERACTIVE),
        ),
    };
    let is_of_another = |option: &str| {
        let mut others = Provider::ALL.iter().filter(|other| **other != provider);
        others.any(|other| option.starts_with(other.options()))
    };
    let options = options.iter().filter(|(key, _)| !is_of_another(key));
    // The builders are alike, but of different types.
    macro_rules! built {
        ($builder:expr) => {{
            let mut builder = $builder.with_retry(retry).with_client_options(client);
            for (key, value) in options {
                builder = builder.with_config(option(key)?, value);
            }
            Ok(Arc::new(builder.build()?))
        }};
    }
    match provider {
        // Objects are deleted one by one: not every compatible store has DeleteObjects.
        Provider::S3 => built!(
            AmazonS3Builder::new()
                .with_bucket_name(bucket)
                .with_disable_bulk_delete(true)
        ),
        Provider::Google => built!(GoogleCloudStorageBuilder::new().with_bucket_name(bucket)),
        Provider::Azure => built!(MicrosoftAzureBuilder::new().with_container_name(bucket)),
    }
}

fn option<K: FromStr>(key: &str) -> Result<K, LocationError> {
    key.parse()
        .map_err(|_| LocationError::Option(key.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::{Location, Patience, Provider};

    #[test]
    fn locations_are_paths_or_urls() {
        let bucket = |provider, prefix: &str| Location::Bucket {
            provider,
            bucket: "bucket".to_owned(),
            prefix: prefix.to_owned(),
        };
        for (text, location) in [
            ("backups", Location::Directory("backups".into())),
            ("/var/b", Location::Directory("/var/b".into())),
            ("file:///var/b", Location::Directory("/var/b".into())),
            ("s3://bucket", bucket(Provider::S3, "")),
            ("s3://bucket/a/b/", bucket(Provider::S3, "a/b")),
            ("gs://bucket/a", bucket(Provider::Google, "a")),
            ("az://bucket", bucket(Provider::Azure, "")),
        ] {
            assert_eq!(text.parse::<Location>().unwrap(), location, "{text}");
        }
        for bad in ["", "file://host/path", "s3:///prefix", "ftp://host/path"] {
            assert!(bad.parse::<Location>().is_err(), "{bad}");
        }
    }

    #[test]
    fn an_option_that_no_store_has_is_refused_by_name() {
        let options = [("aws_colour".to_owned(), "blue".to_owned())];
        let location: Location = "s3://bucket".parse().unwrap();
        let error = location
            .open(&options, false, Patience::Short)
            .map(drop)
            .unwrap_err()
            .to_string();
        assert!(error.contains("aws_colour"), "{error}");
        // The environment may have those of another store.
        let elsewhere: Location = "az://container".parse().unwrap();
        let mut options = options.to_vec();
        options.push((
            "azure_storage_account_name".to_owned(),
            "somebody".to_owned(),
        ));
        elsewhere.open(&options, false, Patience::Short).unwrap();
    }
}
