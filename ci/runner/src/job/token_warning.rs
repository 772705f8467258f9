//! Warns where a job appears to send its token to GitHub's hosts.
//!
//! The checks read evaluated scripts, inputs and variables. They do not see what a program does.

use std::collections::BTreeMap;

use ci_workflow::Uses;

use super::Strings;
use super::step::{Scope, Stage, StepRun};

const DOMAINS: [&str; 3] = ["github.com", "ghcr.io", "githubusercontent.com"];

/// The endings of the names of inputs that say where an action connects to.
const ADDRESS_INPUTS: [&str; 5] = ["registry", "url", "host", "server", "endpoint"];

/// The texts by which a command sends `gh` to github.com whatever `GH_HOST` is.
const GH_OVERRIDES: [&str; 5] = [
    "=github.com",
    "--hostname github.com",
    "-R github.com/",
    "--repo github.com/",
    "//api.github.com",
];

/// Returns the first of GitHub's domains that a text names, other than in an email address.
fn github_domain(text: &str) -> Option<&'static str> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && !".-".contains(c));
    words
        .filter(|word| !word.contains("noreply"))
        .find_map(|word| {
            let is_below = |rest: &str| rest.is_empty() || rest.ends_with('.');
            DOMAINS
                .into_iter()
                .find(|domain| word.strip_suffix(domain).is_some_and(is_below))
        })
}

fn warn(scope: &Scope, subject: &str, domain: &str) {
    let advice = match domain {
        "ghcr.io" => "For this forge's registry, use ${{ devflow.container_registry }}",
        _ => "For this forge, use $GITHUB_API_URL or $GITHUB_SERVER_URL",
    };
    scope.log.warn(&format!(
        "{subject} appears to send the job's token to {domain}. The token does not work there, and gives \
         access to this repository until the job ends. {advice}; for GitHub, pass a token of GitHub's or none."
    ));
}

/// Checks the credentials of a job's container or service.
pub(super) fn check_image(scope: &Scope, image: &str, password: &str) {
    let token = scope.contexts.values.get("github").get("token").to_text();
    let registry = image.split('/').next().filter(|_| password == token);
    if let Some(domain) = registry.and_then(github_domain) {
        warn(scope, &format!("Pulling {image}"), domain);
    }
}

impl StepRun<'_> {
    fn has_token(&self, text: &str) -> bool {
        !self.job.token.is_empty() && text.contains(&self.job.token)
    }

    /// Warns of the first command that has both the token and one of GitHub's hosts.
    pub(super) fn check_token_in_script(&self, script: &str) {
        let env = self.scope.env();
        let inspect = |text: &str| (self.has_token(text), github_domain(text));
        let variables = BTreeMap::from_iter(
            env.iter()
                .map(|(name, value)| (name.as_str(), inspect(value))),
        );
        let gh_token = variables.get("GH_TOKEN").or(variables.get("GITHUB_TOKEN"));
        let gh_has_token = gh_token.is_some_and(|(has_token, _)| *has_token);
        let gh_domain = match variables.get("GH_HOST") {
            Some((_, domain)) => *domain,
            None => self.job.gh.is_none().then_some("github.com"),
        };
        let script = script.replace("\\\n", " ");
        for line in script
            .lines()
            .filter(|it| !it.trim_start().starts_with('#'))
        {
            let words = || line.split(|c: char| !c.is_ascii_alphanumeric() && !"_-".contains(c));
            let used = || {
                words()
                    .filter_map(|word| variables.get(word).copied())
                    .chain([inspect(line)])
            };
            let mut domain = used()
                .find_map(|(_, domain)| domain)
                .filter(|_| used().any(|(has_token, _)| has_token));
            if gh_has_token && words().any(|word| word == "gh") {
                let is_overridden = GH_OVERRIDES.iter().any(|it| line.contains(it));
                domain = domain
                    .or(gh_domain)
                    .or(is_overridden.then_some("github.com"));
            }
            if let Some(domain) = domain {
                return warn(&self.scope, &format!("The step '{}'", self.name), domain);
            }
        }
    }

    /// Warns of an action that gets the token, and either one of GitHub's hosts or the task of
    /// installing a tool, which `setup-*` actions download from github.com.
    pub(super) fn check_token_in_inputs(&self, uses: &Uses, inputs: &Strings) {
        let holder = inputs.iter().find(|(_, value)| self.has_token(value));
        let Some((input, _)) = holder.filter(|_| self.stage == Stage::Main) else {
            return;
        };
        let is_address = |name: &str| ADDRESS_INPUTS.iter().any(|it| name.ends_with(it));
        let mut addresses = inputs.iter().filter(|(name, _)| is_address(name));
        let installs = matches!(uses, Uses::Repository { name, .. } if name.starts_with("setup-"));
        let domain = addresses.find_map(|(_, value)| github_domain(value));
        if let Some(domain) = domain.or(installs.then_some("github.com")) {
            warn(
                &self.scope,
                &format!("The input '{input}' of {uses}"),
                domain,
            );
        }
    }
}
