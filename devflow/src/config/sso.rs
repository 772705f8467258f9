//! The `[sso.NAME]` settings.

use std::path::PathBuf;

use anyhow::Context;
use frontend_sso::ProviderConfig;
use platform_outbound::Password;

use super::Config;
use super::text::{read_password, read_text};

impl Config {
    /// Returns the identity providers, with the contents of their files.
    pub(crate) fn read_sso(&self) -> anyhow::Result<frontend_sso::Config> {
        let mut providers = self.sso.clone();
        for (name, provider) in &mut providers {
            read_files(provider).with_context(|| format!("sso.{name}"))?;
        }
        Ok(providers)
    }
}

fn read_files(provider: &mut ProviderConfig) -> anyhow::Result<()> {
    let read = |path: &Option<PathBuf>| path.as_deref().map(read_text).transpose();
    let (secret, file) = (provider.client_secret.take(), &provider.client_secret_file);
    provider.client_secret = read_password("client_secret", secret, file.as_deref())?;
    let (password, file) = (provider.bind_password.take(), &provider.bind_password_file);
    provider.bind_password = read_password("bind_password", password, file.as_deref())?;
    provider.metadata = read(&provider.metadata_file)?.or(provider.metadata.take());
    provider.key = read(&provider.key_file)?
        .map(Password)
        .or(provider.key.take());
    provider.certificate = read(&provider.certificate_file)?.or(provider.certificate.take());
    provider.ca = read(&provider.ca_file)?.or(provider.ca.take());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::Config;

    #[test]
    fn a_provider_comes_from_variables_and_files_and_its_secret_is_not_printed() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "\u{feff}[hunter2\r\n").unwrap();
        let path = file.path().to_str().unwrap();
        for source in [("CLIENT_SECRET", "[hunter2"), ("CLIENT_SECRET_FILE", path)] {
            let groups = ("ADMIN_GROUPS", r#"["operations"]"#);
            let others = [
                ("TYPE", "oidc"),
                ("CLIENT_ID", "0123"),
                ("TRUST_EMAIL", "true"),
            ];
            let variables = others.into_iter().chain([source, groups]);
            let variables =
                variables.map(|(key, value)| (format!("DEVFLOW_SSO__CORP__{key}"), value.into()));
            let providers = Config::from_layers(None, variables)
                .unwrap()
                .read_sso()
                .unwrap();
            assert!(!format!("{providers:?}").contains("hunter2"));
            let provider = &providers["corp"];
            assert_eq!(provider.client_secret.as_ref().unwrap().0, "[hunter2");
            assert_eq!(provider.client_id.as_deref(), Some("0123"));
            assert!(provider.trust_email && provider.admin_groups == ["operations"]);
        }
    }
}
