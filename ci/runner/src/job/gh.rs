//! The variables that point GitHub's command line, `gh`, at the server.
//!
//! `gh` sends `GH_TOKEN` only to github.com, and knows other servers only as `https://HOST`. For any
//! other form of address, its requests go through a [`Relay`].

use std::path::Path;

use ci_workflow::Value;
use reqwest::Url;

use super::directory::{JobDirectory, normalize};
use super::gh_relay::Relay;
use super::step::StepRun;
use super::{Result, Setup, Strings};

/// The configuration of `gh`, below the job's directory.
const CONFIG_DIRECTORY: &str = "runner/gh";

/// The largest `.git/config` that is searched for a remote.
const MAX_GIT_CONFIG_BYTES: usize = 1 << 20;

/// The variables that can hold a token, in the order of their precedence.
const TOKEN_NAMES: [&str; 4] = [
    "GH_ENTERPRISE_TOKEN",
    "GITHUB_ENTERPRISE_TOKEN",
    "GH_TOKEN",
    "GITHUB_TOKEN",
];

const CREDENTIAL_HELPER: &str =
    r#"!f() { echo username=x-access-token; echo "password=$GH_ENTERPRISE_TOKEN"; }; f"#;

/// A job's settings for `gh`.
pub(super) struct GhSetup {
    server_url: String,
    /// The server's name without a port, which is how `gh` reads it from a git remote.
    host: String,
    has_sub_path: bool,
    repository: String,
    config_directory: String,
    relay: Option<Relay>,
}

impl GhSetup {
    /// Starts the relay if the server's address needs one. No step may have run yet.
    pub(super) fn start(setup: &Setup, directory: &JobDirectory, github: &Value) -> Result<Self> {
        let url = Url::parse(&setup.server_url)?;
        let host = url.host_str().unwrap_or_default().to_owned();
        let repository = github.get("repository").to_text();
        let config = directory.path().join(CONFIG_DIRECTORY);
        let mut relay = None;
        if url.as_str() != format!("https://{host}/") {
            // Links in events and responses have the public address, which may not be the runner's.
            let page = github
                .get("event")
                .get("repository")
                .get("html_url")
                .to_text();
            let public = page
                .rsplitn(3, '/')
                .nth(2)
                .and_then(|it| Url::parse(it).ok());
            let addresses = public.into_iter().chain([url.clone()]).collect();
            let started = Relay::start(setup, addresses, &directory.path().join("gh.sock"))?;
            let socket = serde_json::to_string(&started.address)?;
            let text = format!("version: \"1\"\nhttp_unix_socket: {socket}\n");
            directory.write(&config.join("config.yml"), text.as_bytes())?;
            relay = Some(started);
        }
        Ok(Self {
            server_url: setup.server_url.clone(),
            host,
            has_sub_path: url.path() != "/",
            repository,
            config_directory: config.display().to_string(),
            relay,
        })
    }

    /// Returns whether a workflow's variables leave `gh` with this server.
    fn applies(&self, env: &Strings) -> bool {
        let authority = self.server_url.split('/').nth(2).unwrap_or_default();
        let own = ["", self.host.as_str(), authority];
        env.get("GH_HOST")
            .is_none_or(|host| own.contains(&host.as_str()))
    }

    /// Completes the variables of a process. Those that the workflow has set keep their values.
    pub(super) fn configure(&self, env: &mut Strings) {
        if !self.applies(env) {
            return;
        }
        let mut tokens = TOKEN_NAMES.iter().filter_map(|name| env.get(*name));
        let token = tokens.find(|token| !token.is_empty()).cloned();
        if self.relay.is_some() && token.is_some() {
            self.configure_git(env);
        }
        let config = self.relay.as_ref().map(|_| self.config_directory.clone());
        for (name, value) in [
            ("GH_HOST", Some(self.host.clone())),
            ("GH_ENTERPRISE_TOKEN", token),
            ("GH_CONFIG_DIR", config),
            ("GH_NO_UPDATE_NOTIFIER", Some("1".to_owned())),
            ("GH_TELEMETRY", Some("false".to_owned())),
        ] {
            if let Some(value) = value.filter(|_| env.get(name).is_none_or(String::is_empty)) {
                env.insert(name.to_owned(), value);
            }
        }
    }

    /// Leads git from the URLs that `gh repo clone` makes to the server, with the step's token.
    fn configure_git(&self, env: &mut Strings) {
        let (server, count) = (&self.server_url, env.get("GIT_CONFIG_COUNT"));
        let mut count = u32::from(count.and_then(|it| it.parse::<u16>().ok()).unwrap_or(0));
        let rewrite = format!("url.{server}/.insteadOf");
        for (key, value) in [
            (rewrite.clone(), format!("https://{}/", self.host)),
            // The longest match wins, so a URL that has the sub-path does not get it twice.
            (rewrite, format!("{server}/")),
            (
                format!("credential.{server}.helper"),
                CREDENTIAL_HELPER.to_owned(),
            ),
        ] {
            env.insert(format!("GIT_CONFIG_KEY_{count}"), key);
            env.insert(format!("GIT_CONFIG_VALUE_{count}"), value);
            count += 1;
        }
        env.insert("GIT_CONFIG_COUNT".to_owned(), count.to_string());
    }

    /// Returns `GH_REPO` for a script in which `gh` could not find the repository by itself.
    pub(super) fn script_env(&self, step: &StepRun<'_>, script: &str, start: &Path) -> Strings {
        let env = step.scope.env();
        let words = || script.split(|c: char| !c.is_ascii_alphanumeric());
        // The variable overrides every checkout, so the script must not enter another one.
        let may_move = words().any(|word| ["cd", "pushd", "chdir", "clone"].contains(&word));
        let is_wanted = words().any(|word| word == "gh") && !may_move;
        if !is_wanted || env.contains_key("GH_REPO") || !self.applies(&env) {
            return Strings::new();
        }
        let name = self.repository_at(&step.job.directory, &normalize(start));
        Strings::from_iter(name.map(|name| ("GH_REPO".to_owned(), name)))
    }

    /// Returns the job's repository outside a checkout, and the checkout's below a sub-path.
    fn repository_at(&self, directory: &JobDirectory, start: &Path) -> Option<String> {
        let ancestors = start.strip_prefix(directory.path()).ok()?.ancestors();
        let mut candidates = ancestors.map(|it| directory.path().join(it).join(".git"));
        let Some(git) = candidates.find(|it| !directory.is_missing(it)) else {
            return Some(self.repository.clone());
        };
        let path = self.has_sub_path.then(|| git.join("config"))?;
        let config = directory.read_text(&path, MAX_GIT_CONFIG_BYTES).ok()?;
        let prefix = format!("url = {}/", self.server_url);
        let name = config
            .lines()
            .find_map(|line| line.trim().strip_prefix(&prefix))?;
        Some(name.trim_end_matches(".git").to_owned())
    }
}
