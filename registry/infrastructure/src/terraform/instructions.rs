//! The commands and files with which a client uses modules and providers.

use registry_protocol::{Instruction, Setup};

use super::provider::is_provider;

const CURL: &str = "echo \"Authorization: Bearer $DEVFLOW_TOKEN\" | curl --fail-with-body -H @-";

pub(super) fn instructions(setup: &Setup<'_>) -> Vec<Instruction> {
    let (url, label) = (setup.url, setup.label);
    let words = label.split(['-', '_', '.']).filter(|it| !it.is_empty());
    let word = Vec::from_iter(words).join("-");
    let placeholder = format!("{word}/NAME/SYSTEM");
    let (name, version) = (setup.package).map_or((&*placeholder, "VERSION"), |(name, it)| {
        (name, it.version.as_str())
    });
    let own_host = url.split('/').nth(2).unwrap_or_default();
    let namespace = name.split('/').next().unwrap_or_default();
    let discovered = format!("https://{own_host}/api/packages/{namespace}/terraform");
    let (mut host, mut settings) = (own_host.to_owned(), String::new());
    if !url.eq_ignore_ascii_case(&discovered) || !host.contains('.') {
        // With a `host` block, the name is never resolved.
        host = format!("{word}.{host}");
        settings += &format!(
            "host \"{host}\" {{\n  services = {{\n    \"modules.v1\"   = \"{url}/modules/\"\n    \
             \"providers.v1\" = \"{url}/providers/\"\n  }}\n}}\n"
        );
    }
    settings += &credentials(setup, &host);
    let mut steps = Vec::from_iter((!settings.is_empty()).then(|| configure("Set up", &settings)));
    steps.extend(match is_provider(name) {
        true => provider(url, &host, name, version),
        false => module(url, &host, name, version),
    });
    if setup.package.is_none() {
        let [mut install, mut publish] = provider(url, &host, &format!("{word}/TYPE"), version);
        (install.title, publish.title) = ("Install a provider", "Publish a provider");
        steps.extend([install, publish]);
        // An owner's own registry has no public providers to mirror.
        if !setup.is_hosted() {
            steps.push(mirror(url, &credentials(setup, own_host)));
        }
    }
    steps
}

fn credentials(setup: &Setup<'_>, host: &str) -> String {
    match setup.is_private {
        true => format!("credentials \"{host}\" {{\n  token = \"$DEVFLOW_TOKEN\"\n}}\n"),
        false => String::new(),
    }
}

fn configure(title: &'static str, settings: &str) -> Instruction {
    Instruction::commands(
        title,
        format!("cat >> ~/.terraformrc <<EOF\n\n{settings}EOF"),
    )
}

fn module(url: &str, host: &str, name: &str, version: &str) -> [Instruction; 2] {
    let block =
        format!("module \"this\" {{\n  source  = \"{host}/{name}\"\n  version = \"{version}\"\n}}");
    let publish = format!(
        "archive=$(mktemp) && tar -czf \"$archive\" --exclude=.git --exclude=.terraform --exclude='*.tfstate*' .\n\
         {CURL} --upload-file \"$archive\" \\\n    {url}/modules/{name}/{version}"
    );
    [
        Instruction::file("Install", "main.tf", block),
        Instruction::commands("Publish", publish),
    ]
}

fn provider(url: &str, host: &str, name: &str, version: &str) -> [Instruction; 2] {
    let local_name = name.rsplit('/').next().unwrap_or_default();
    let block = format!(
        "terraform {{\n  required_providers {{\n    {local_name} = {{\n      \
         source  = \"{host}/{name}\"\n      version = \"{version}\"\n    }}\n  }}\n}}"
    );
    let publish = format!(
        "for archive in terraform-provider-{local_name}_{version}_*.zip; do\n    \
         {CURL} --upload-file \"$archive\" \\\n        {url}/providers/{name}/{version}/\ndone"
    );
    [
        Instruction::file("Install", "main.tf", block),
        Instruction::commands("Publish", publish),
    ]
}

fn mirror(url: &str, credentials: &str) -> Instruction {
    let public = r#"["registry.opentofu.org/*/*", "registry.terraform.io/*/*"]"#;
    let settings = format!(
        "provider_installation {{\n  network_mirror {{\n    url     = \"{url}/mirror/\"\n    \
         include = {public}\n  }}\n  direct {{\n    exclude = {public}\n  }}\n}}\n{credentials}"
    );
    configure("Mirror public providers", &settings)
}
