//! `devflow proxy`: creates the proxies of the common public registries, and prints each client's configuration.

use std::path::PathBuf;

use clap::Args;
use http::{Method, StatusCode};
use serde::Deserialize;
use serde_json::json;

use super::block_on;
use super::rest_client::Client;

#[derive(Debug, Args)]
pub(crate) struct ProxyArguments {
    /// Address of the forge, such as https://code.example.org
    #[arg(long, value_name = "URL")]
    url: String,
    /// File with an access token that has the scopes write:package and write:user
    #[arg(long, value_name = "FILE")]
    token_file: PathBuf,
    /// User or organisation that gets the registries [default: the token's user]
    #[arg(long, value_name = "NAME")]
    owner: Option<String>,
    /// Audience of the new registries
    #[arg(long, default_value = "private", value_parser = ["private", "internal", "public"], ignore_case = true)]
    visibility: String,
    /// PEM file with the certificate authority of the forge, if the system does not trust it
    #[arg(long, value_name = "FILE")]
    ca_file: Option<PathBuf>,
}

#[derive(Deserialize)]
struct Proxy {
    #[serde(rename = "type")]
    package_type: String,
    visibility: String,
    address: String,
    configuration: Vec<Step>,
}

#[derive(Deserialize)]
struct Step {
    title: String,
    file: String,
    text: String,
}

pub(crate) fn run(arguments: &ProxyArguments) -> anyhow::Result<()> {
    block_on(Box::pin(create(arguments)))
}

async fn create(arguments: &ProxyArguments) -> anyhow::Result<()> {
    let client = Client::new(
        &arguments.url,
        &arguments.token_file,
        arguments.ca_file.as_deref(),
    )?;
    let owner = client.owner(arguments.owner.as_deref()).await?;
    let path = format!(
        "registry/proxies/{}",
        registry_protocol::encode_segment(&owner)
    );
    let proxies: Vec<Proxy> = match client
        .send(
            Method::POST,
            &path,
            &json!({"visibility": arguments.visibility.to_lowercase()}),
        )
        .await
    {
        Err(error) if error.status == Some(StatusCode::NOT_FOUND) => {
            anyhow::bail!("the forge has no owner {owner:?} whose packages this token administers")
        }
        proxies => proxies?,
    };
    for proxy in proxies {
        println!(
            "{} ({}): {}",
            proxy.package_type, proxy.visibility, proxy.address
        );
        for Step { title, file, text } in proxy.configuration {
            println!(
                "  {title}{}{file}:",
                if file.is_empty() { "" } else { ", in " }
            );
            text.lines().for_each(|line| println!("    {line}"));
        }
        println!("");
    }
    Ok(())
}
