//! Store options from environment variables.

use std::path::Path;

use object_store::aws::AmazonS3ConfigKey;
use object_store::azure::AzureConfigKey;
use object_store::gcp::GoogleConfigKey;

/// Returns the options for [`Location::open`](crate::Location::open) that these variables set: all
/// that the `from_env` builders of object_store read, except bucket names, which the location gives.
/// Empty variables count as unset. Options appended to the result take precedence.
pub fn options_from_environment(
    variables: impl IntoIterator<Item = (String, String)>,
) -> Vec<(String, String)> {
    // Later options win, so the more specific variable comes last.
    let (mut fallbacks, mut options, mut overrides) = (Vec::new(), Vec::new(), Vec::new());
    for (name, value) in variables {
        match name.as_str() {
            _ if value.is_empty() => {}
            // Under its own key it would also override an `endpoint` option.
            "AWS_ENDPOINT_URL_S3" => overrides.push(("aws_endpoint".to_owned(), value)),
            "IDENTITY_ENDPOINT" => overrides.push(("azure_msi_endpoint".to_owned(), value)),
            // Pods often have their Kubernetes account's name in this variable.
            "SERVICE_ACCOUNT" if Path::new(&value).is_file() => {
                fallbacks.push(("google_service_account".to_owned(), value));
            }
            _ if is_option(&name) => options.push((name.to_ascii_lowercase(), value)),
            _ => {}
        }
    }
    [fallbacks, options, overrides].concat()
}

fn is_option(variable: &str) -> bool {
    let key = variable.to_ascii_lowercase();
    match variable.split_once('_') {
        Some(("AWS", _)) => key
            .parse()
            .is_ok_and(|key: AmazonS3ConfigKey| key != AmazonS3ConfigKey::Bucket),
        Some(("AZURE", _)) => key
            .parse()
            .is_ok_and(|key: AzureConfigKey| key != AzureConfigKey::ContainerName),
        Some(("GOOGLE", _)) => key
            .parse()
            .is_ok_and(|key: GoogleConfigKey| key != GoogleConfigKey::Bucket),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::options_from_environment;

    fn options(name: &str, value: &str) -> Vec<(String, String)> {
        options_from_environment([(name.to_owned(), value.to_owned())])
    }

    #[test]
    fn credential_variables_become_options() {
        for name in [
            "AWS_ACCESS_KEY_ID",
            "AWS_WEB_IDENTITY_TOKEN_FILE",
            "AWS_ROLE_ARN",
            "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
            "AZURE_CLIENT_SECRET",
            "AZURE_STORAGE_SAS_KEY",
            "GOOGLE_APPLICATION_CREDENTIALS",
        ] {
            assert_eq!(options(name, "x"), [(name.to_lowercase(), "x".to_owned())]);
            assert_eq!(options(name, ""), []);
        }
        assert_eq!(options("IDENTITY_ENDPOINT", "x")[0].0, "azure_msi_endpoint");
        let key_file = options("SERVICE_ACCOUNT", "Cargo.toml");
        assert_eq!(key_file[0].0, "google_service_account");
    }

    #[test]
    fn unrelated_variables_and_bucket_names_are_skipped() {
        for name in [
            "AWS_PROFILE",
            "AWS_BUCKET",
            "AZURE_CONTAINER_NAME",
            "GOOGLE_BUCKET_NAME",
            "SERVICE_ACCOUNT",
            "REGION",
        ] {
            assert_eq!(options(name, "default"), [], "{name}");
        }
    }
}
