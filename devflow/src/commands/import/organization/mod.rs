//! Copies the settings of a GitHub organisation. Both sides speak GitHub's API, so the forge checks each change as usual.
//!
//! A run adds what is missing and changes nothing that exists, so it can be repeated when more accounts are mapped.

mod access;
mod parts;
mod properties;
mod protection;
mod rulesets;
mod settings;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http::{Method, StatusCode};
use platform_outbound::Url;
use serde_json::Value;

use super::ImportArguments;
use super::display::{Report, printable};
use crate::commands::rest_client::{Client, RequestError};
use crate::config::read_text;

const PAGE: usize = 100;
/// The most pages of one list.
const PAGES: usize = 2000;
/// The minutes that a request waits for a rate limit, which GitHub resets hourly.
const LIMIT_MINUTES: u32 = 65;

/// The paths of one object at the source and here.
struct Pair {
    from: String,
    to: String,
}

impl Pair {
    fn join(&self, rest: &str) -> Self {
        Self {
            from: format!("{}/{rest}", self.from),
            to: format!("{}/{rest}", self.to),
        }
    }
}

pub(super) struct Migration {
    source: Client,
    forge: Client,
    /// The source's address with a final slash, in lower case.
    address: String,
    organization: Pair,
    /// The account of each login, in lower case.
    accounts: BTreeMap<String, String>,
    /// The teams here, by their slugs at the source.
    teams: BTreeMap<String, Value>,
    /// The slugs of all of the source's teams, by their ids there.
    team_slugs: BTreeMap<i64, String>,
    added: BTreeMap<&'static str, u64>,
    notes: BTreeSet<String>,
    failures: Vec<String>,
}

fn text<'a>(value: &'a Value, field: &str) -> &'a str {
    value[field].as_str().unwrap_or_default()
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn segment(value: &Value, field: &str) -> String {
    github_core::encode_segment(text(value, field))
}

/// Sends a request, and repeats it after a rate limit. A read is also repeated after a temporary failure.
fn request<'a>(
    client: &'a Client,
    method: Method,
    path: &'a str,
    body: &'a Value,
) -> BoxFuture<'a, Result<Value, RequestError>> {
    async move {
        let (clock, mut attempt) = (runtime::Runtime::real().clock, 0);
        loop {
            attempt += 1;
            let seconds = match client.send(method.clone(), path, body).await {
                Err(error)
                    if attempt <= LIMIT_MINUTES
                        && (error.status == Some(StatusCode::TOO_MANY_REQUESTS)
                            || error.to_string().contains("rate limit")) =>
                {
                    eprintln!("waiting for a rate limit");
                    60
                }
                Err(error) if attempt <= 3 && method == Method::GET && error.is_temporary() => 2,
                result => return result,
            };
            clock.sleep(Duration::from_secs(seconds)).await;
        }
    }
    .boxed()
}

async fn get(client: &Client, path: &str) -> anyhow::Result<Value> {
    let body = request(client, Method::GET, path, &Value::Null).await;
    body.with_context(|| format!("read {path}"))
}

/// Returns whether a read failed because the source's release or plan lacks the feature, or hides it from the token.
fn is_unavailable(error: &anyhow::Error) -> bool {
    error.downcast_ref::<RequestError>().is_some_and(|it| {
        it.status == Some(StatusCode::NOT_FOUND) || it.to_string().starts_with("Upgrade")
    })
}

/// Reads a whole list, which may be the one list in an object.
async fn list(client: &Client, path: &str) -> anyhow::Result<Vec<Value>> {
    let (mut all, separator) = (Vec::new(), if path.contains('?') { '&' } else { '?' });
    for page in 1..PAGES {
        let body = request(
            client,
            Method::GET,
            &format!("{path}{separator}per_page={PAGE}&page={page}"),
            &Value::Null,
        )
        .await
        .with_context(|| format!("read {path}"))?;
        let page = items(
            body.as_object()
                .and_then(|it| it.values().find(|it| it.is_array()))
                .unwrap_or(&body),
        );
        all.extend_from_slice(page);
        // GitHub's pages of variables have at most 30 items, whatever is requested.
        if page.is_empty()
            || body["total_count"]
                .as_u64()
                .map_or(page.len() < PAGE, |total| all.len() as u64 >= total)
        {
            return Ok(all);
        }
    }
    bail!("{path} has more than {PAGES} pages")
}

fn parse_accounts(file: &str) -> anyhow::Result<BTreeMap<String, String>> {
    let mut accounts = BTreeMap::new();
    for (line, number) in file.lines().flat_map(|it| it.split('\r')).zip(1..) {
        let line = line.split('#').next().unwrap_or_default().to_lowercase();
        match Vec::from_iter(
            line.split(|it: char| it.is_whitespace() || ",;\"@".contains(it))
                .filter(|it| !it.is_empty()),
        )[..]
        {
            [] | ["login", "account"] => {}
            [login, account] => ensure!(
                accounts
                    .insert(login.to_owned(), account.to_owned())
                    .is_none_or(|it| it == account),
                "--accounts: line {number} maps {login} a second time"
            ),
            _ => bail!("--accounts: line {number} must have a GitHub login and an account"),
        }
    }
    Ok(accounts)
}

async fn add_mapped_authors(
    client: &Client,
    owner: &str,
    origin: &str,
    accounts: &mut BTreeMap<String, String>,
) -> anyhow::Result<()> {
    for page in 1..PAGES {
        let authors = request(
            client,
            Method::GET,
            &format!("imports/authors/{owner}?limit=50&page={page}"),
            &Value::Null,
        )
        .await?;
        if items(&authors).is_empty() {
            break;
        }
        let is_mapped = |it: &&Value| {
            it["username"].is_string()
                && text(it, "source").trim_end_matches('/').rsplit("//").next()
                    == origin.rsplit("//").next()
        };
        for author in items(&authors).iter().filter(is_mapped) {
            accounts
                .entry(text(author, "name").to_lowercase())
                .or_insert(text(author, "username").to_lowercase());
        }
    }
    Ok(())
}

impl Migration {
    /// Checks the arguments and reads the mapping, before anything is imported.
    pub(super) async fn prepare(
        client: &Client,
        arguments: &ImportArguments,
    ) -> anyhow::Result<Self> {
        const NEEDS_GITHUB: &str = "--organization needs the address of an organisation on github.com, or --service github";
        let mut accounts = parse_accounts(
            &arguments
                .accounts
                .as_deref()
                .map(read_text)
                .transpose()?
                .unwrap_or_default(),
        )?;
        let url = Url::parse(arguments.source.trim()).context(NEEDS_GITHUB)?;
        let (origin, name, is_cloud) = (
            url.origin().ascii_serialization(),
            url.path().trim_matches('/'),
            url.host_str() == Some("github.com"),
        );
        ensure!(
            !name.is_empty()
                && !name.contains('/')
                && arguments
                    .service
                    .as_ref()
                    .map_or(is_cloud, |it| it.eq_ignore_ascii_case("github")),
            NEEDS_GITHUB
        );
        let source = Client::new(
            &origin,
            arguments
                .source_token_file
                .as_deref()
                .context("give --source-token-file")?,
            arguments.ca_file.as_deref(),
        )?;
        let (forge, owner) = (
            client.at("../v3/")?,
            github_core::encode_segment(&client.owner(arguments.owner.as_deref()).await?),
        );
        list(&forge, &format!("orgs/{owner}/hooks"))
            .await
            .context("--owner must be an organisation that the token administers")?;
        add_mapped_authors(client, &owner, &origin, &mut accounts).await?;
        Ok(Self {
            source: source.at(if is_cloud {
                "https://api.github.com/"
            } else {
                "../v3/"
            })?,
            forge,
            accounts,
            address: format!("{origin}/{name}/").to_lowercase(),
            organization: Pair {
                from: format!("orgs/{name}"),
                to: format!("orgs/{owner}"),
            },
            teams: BTreeMap::new(),
            team_slugs: BTreeMap::new(),
            added: BTreeMap::new(),
            notes: BTreeSet::new(),
            failures: Vec::new(),
        })
    }

    /// Copies the settings of the organisation and of the repositories that were imported from it, and prints the report.
    pub(super) async fn run(
        mut self,
        imports: &[Report],
        arguments: &ImportArguments,
    ) -> anyhow::Result<()> {
        let repositories = Vec::from_iter(
            imports
                .iter()
                .filter(|it| it.is_of(&it.source, arguments.owner.as_deref()))
                .filter_map(|it| {
                    let name = it
                        .source
                        .to_lowercase()
                        .strip_prefix(&self.address)?
                        .trim_end_matches(".git")
                        .to_owned();
                    Some(Pair {
                        from: format!(
                            "{}/{name}",
                            self.organization.from.replacen("orgs", "repos", 1)
                        ),
                        to: format!("repos/{}", it.full_name),
                    })
                }),
        );
        // Rules name teams, and may name only users who have access.
        let result = self.copy_members().await;
        self.check(result);
        let result = self.copy_teams(&repositories).await;
        self.check(result);
        for holder in repositories.iter().chain([&Pair {
            from: self.organization.from.clone(),
            to: self.organization.to.clone(),
        }]) {
            let mut results = vec![
                self.copy_variables(&holder.join("actions"), &repositories)
                    .await,
                self.copy_hooks(holder).await,
            ];
            if holder.to.starts_with("repos/") {
                results.extend([
                    self.copy_collaborators(holder).await,
                    Box::pin(self.copy_protection(holder)).await,
                    self.note_environments(holder).await,
                ]);
            }
            results.into_iter().for_each(|it| self.check(it));
        }
        let result = Box::pin(self.copy_properties(&repositories)).await;
        self.check(result);
        let result = Box::pin(self.copy_rulesets(&repositories)).await;
        self.check(result);
        println!("organisation: {} added", self.added.values().sum::<u64>());
        let counts = self
            .added
            .iter()
            .map(|(kind, count)| format!("{kind}: {count}"));
        for line in counts
            .chain(self.notes)
            .chain(self.failures.iter().map(|it| format!("failed: {it}")))
        {
            println!("  {}", printable(&line));
        }
        ensure!(
            self.failures.is_empty(),
            "{} settings were not copied; run this command again to continue",
            self.failures.len()
        );
        Ok(())
    }

    fn check(&mut self, result: anyhow::Result<()>) {
        self.failures
            .extend(result.err().map(|it| format!("{it:#}")));
    }

    /// Makes one change here. A refusal goes into the report, and stops nothing else.
    async fn add(
        &mut self,
        kind: &'static str,
        method: Method,
        path: &str,
        body: Value,
    ) -> Option<Value> {
        let reason = match request(&self.forge, method, path, &body).await {
            Ok(reply) if reply.get("errors").is_none() => {
                *self.added.entry(kind).or_default() += 1;
                return Some(reply);
            }
            Ok(reply) => text(&reply["errors"][0], "message").to_owned(),
            Err(error) => error.to_string(),
        };
        let line = format!("{kind}: {path} {}: {reason}", text(&body, "name"));
        match reason.contains("archived") {
            true => drop(self.notes.insert(line)),
            false => self.failures.push(line),
        }
        None
    }

    /// Returns the account to which a user of the source is mapped. An equal name is no mapping.
    fn account(&mut self, user: &Value) -> Option<String> {
        let account = self
            .accounts
            .get(&text(user, "login").to_lowercase())
            .map(|it| github_core::encode_segment(it));
        if account.is_none() {
            self.notes.insert(format!(
                "not mapped, and without access: {}",
                text(user, "login")
            ));
        }
        account
    }
}
