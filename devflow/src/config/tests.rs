use std::time::Duration;

use super::Config;

fn load(file: &str, variables: &[(&str, &str)]) -> Result<Config, String> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("devflow.toml");
    std::fs::write(&path, file).unwrap();
    let variables = variables
        .iter()
        .map(|&(name, value)| (name.into(), value.into()));
    Config::from_layers(Some(&path), variables).map_err(|error| format!("{error:#}"))
}

#[test]
fn the_defaults_are_valid() {
    let config = Config::default();
    config.node.validate().unwrap();
    config.frontend.validate().unwrap();
}

#[test]
fn durations_take_units() {
    let text =
        "node.raft.hibernate_after = \"0s\"\nstorage.hedge = \"250 ms\"\nfrontend.domains.acme = 7";
    let config = load(text, &[]).unwrap();
    assert_eq!(config.node.raft.hibernate_after, Duration::ZERO);
    assert_eq!(config.storage.hedge, Duration::from_millis(250));
    assert_eq!(config.frontend.domains["acme"], 7);
}

#[test]
fn sizes_take_units_and_plain_numbers_stay_bytes() {
    let file = r#"
        frontend.cache_bytes = "20GiB"
        frontend.max_push_bytes = 1234
        frontend.blobs.memory_bytes = "1.5 mib"
        node.fill_bytes_per_second = "20 MiB/s"
    "#;
    let variables = [
        ("DEVFLOW_REGISTRY__MAX_FILE_BYTES", "500 MB"),
        ("DEVFLOW_NODE__RESERVE_BYTES", "18446744073709551615"),
    ];
    let config = load(file, &variables).unwrap();
    assert_eq!(config.frontend.cache_bytes, 20 << 30);
    assert_eq!(config.frontend.max_push_bytes, 1234);
    assert_eq!(config.frontend.blobs.memory_bytes, 3 << 19);
    assert_eq!(config.node.fill_bytes_per_second.get(), 20 << 20);
    assert_eq!(config.registry.max_file_bytes, 500_000_000);
    assert_eq!(config.node.reserve_bytes, u64::MAX);
}

#[test]
fn booleans_take_the_usual_spellings() {
    let yes = ["true", "True", "YES", "on", "1"].map(|text| (text, true));
    let no = ["false", "FALSE", "no", "Off", "0"].map(|text| (text, false));
    for (text, expected) in yes.into_iter().chain(no) {
        let file = format!("ssh.enabled = {text:?}");
        let config = load(&file, &[("DEVFLOW_NODE__COLD__SCRUB", text)]).unwrap();
        assert_eq!(config.ssh.enabled, expected, "{text}");
        assert_eq!(config.node.cold.scrub, expected, "{text}");
    }
    let config = load("ssh.enabled = 0\nnode.cold.options.allow_http = true", &[]).unwrap();
    assert!(!config.ssh.enabled);
    assert_eq!(config.node.cold.options["allow_http"], "true");
}

#[test]
fn variables_take_the_type_of_their_setting_and_override_the_file() {
    let variables = [
        ("DEVFLOW_NODE__ZONE", "01"),
        ("DEVFLOW_NODE__REGION", "\"2\""),
        ("DEVFLOW_NODE__GROUPS", "8"),
        ("DEVFLOW_STORAGE__NEAR", "3"),
        ("DEVFLOW_ADMIN__PASSWORD", "[0012]"),
        ("DEVFLOW_HTTP__ADDRESS", "[::1]:80"),
        ("DEVFLOW_FRONTEND__DOMAINS", "{acme=7}"),
        ("DEVFLOW_FRONTEND__SSH__USER_AUTHORITIES", "[a b, c d]"),
    ];
    let config = load("node.groups = 2\nnode.capacity = 5", &variables).unwrap();
    assert_eq!((&*config.node.zone, &*config.node.region), ("01", "2"));
    assert_eq!((config.node.groups, config.node.capacity), (8, 5));
    assert_eq!(config.storage.near.unwrap().0, 3);
    assert_eq!(config.admin.password.unwrap(), "[0012]");
    assert_eq!(config.http.address.to_string(), "[::1]:80");
    assert_eq!(config.frontend.domains["acme"], 7);
    assert_eq!(config.frontend.ssh.user_authorities, ["a b", "c d"]);
}

#[test]
fn allowed_networks_are_text_or_a_list() {
    let expected = "127.0.0.1/32,fd00::/8".parse().unwrap();
    let variable = |text| load("", &[("DEVFLOW_OUTBOUND__ALLOW", text)]);
    for config in [
        variable("127.0.0.1/32, fd00::/8"),
        variable("[127.0.0.1, fd00::/8]"),
        load("outbound.allow = ['127.0.0.1', 'fd00::/8']", &[]),
    ] {
        assert_eq!(config.unwrap().outbound.allow, expected);
    }
    let error = variable("10.0.0.0/8,loopback").unwrap_err();
    assert!(error.contains("\"loopback\" is not a network"), "{error}");
}

#[test]
fn variables_of_kubernetes_services_and_docker_links_are_ignored() {
    let variables = [
        ("DEVFLOW_PORT", "tcp://10.0.0.11:3000"),
        ("DEVFLOW_SERVICE_HOST", "10.0.0.11"),
        ("DEVFLOW_SERVICE_PORT_HTTP", "3000"),
        ("DEVFLOW_PORT_3000_TCP", "tcp://10.0.0.11:3000"),
        ("DEVFLOW_PORT_3000_TCP_ADDR", "10.0.0.11"),
        ("DEVFLOW_PORT_3000_TCP_PORT", "3000"),
        ("DEVFLOW_STORAGE_SERVICE_PORT", "7000"),
        ("DEVFLOW_NODE_0_PORT_7001_UDP_PROTO", "udp"),
        ("DEVFLOW_NAME", "/web/devflow"),
        ("DEVFLOW_ENV_DEVFLOW_HTTP__ADDRESS", ":3000"),
    ];
    assert!(load("", &variables).unwrap().ignored_variables.is_empty());
    let config = load("", &[("DEVFLOW_PORT", "8080")]).unwrap();
    assert_eq!(config.ignored_variables, ["DEVFLOW_PORT"]);
}

#[test]
fn the_token_of_package_clients_is_no_setting() {
    let config = load("", &[("DEVFLOW_TOKEN", "dft_0")]).unwrap();
    assert!(config.ignored_variables.is_empty());
}

#[test]
fn no_variable_of_a_ci_job_is_taken_for_a_setting() {
    let mut names = std::collections::BTreeSet::new();
    let mut pending = vec![
        std::path::PathBuf::from("../ci"),
        "../deploy/runner.Containerfile".into(),
    ];
    while let Some(path) = pending.pop() {
        if path.is_file() {
            let text = std::fs::read_to_string(&path).unwrap_or_default();
            let words = text.split(|it: char| !it.is_ascii_uppercase() && it != '_');
            let variables = words.filter(|it| it.starts_with("DEVFLOW_") && !it.contains("__"));
            names.extend(variables.map(str::to_owned));
        } else if !path.ends_with("tests") {
            pending.extend(path.read_dir().unwrap().map(|it| it.unwrap().path()));
        }
    }
    // Comments abbreviate, as in `DEVFLOW_GH_*`.
    names.retain(|it| !it.ends_with('_'));
    assert!(names.contains("DEVFLOW_API_URL"), "{names:?}");
    for name in names {
        let config = load("", &[(&name, "true")]).unwrap();
        assert!(config.ignored_variables.is_empty(), "{name}");
    }
}

#[test]
fn errors_name_the_setting_and_its_source() {
    for (name, value) in [
        ("DEVFLOW_HTTP__ADRESS", ":3000"),
        ("DEVFLOW_HTTP__PORT", "3000"),
        ("DEVFLOW_HTTP_ADDRESS", ":3000"),
        ("DEVFLOW_HTTP__ADDRESS", "3000"),
        ("DEVFLOW_ADMIN_NAME", "root"),
        ("DEVFLOW_SSH__ENABLED", "maybe"),
        ("DEVFLOW_FRONTEND__CACHE_BYTES", "1,5 GB"),
        ("DEVFLOW_NODE__GROUPS", "4k"),
    ] {
        let error = load("", &[(name, value)]).unwrap_err();
        assert!(error.contains(&format!("{name:?} in the env")), "{error}");
    }
    for key in ["node.cold.cache_bytes", "ssh.enabled", "http.adress"] {
        let error = load(&format!("{key} = 'lots'"), &[]).unwrap_err();
        assert!(error.contains(&format!("{key:?} in /")), "{error}");
    }
}

#[test]
fn choices_take_any_letter_case_and_other_text_keeps_its_own() {
    let choices = [
        ("sso.corp.type", "OIDC"),
        ("sso.corp.client_auth_method", "Client_Secret_Post"),
        ("log.format", "JSON"),
        ("frontend.sign_in.passwords", "Administrators"),
        ("runner.sandbox_system", "Read-Only"),
        ("storage.bulk", "QUIC"),
        ("mail.encryption", "TLS"),
    ];
    let file = choices
        .map(|(key, word)| format!("{key} = {word:?}\n"))
        .concat();
    let variables = [
        ("DEVFLOW_SSO__CORP__CLIENT_ID", "OIDC"),
        ("DEVFLOW_SSO__OTHER__TYPE", "GitLab"),
    ];
    // Each is loaded from a file of its own, which it lists.
    let [config, lower] = [&file, &file.to_lowercase()].map(|text| Config {
        secret_files: Vec::new(),
        ..load(text, &variables).unwrap()
    });
    assert_eq!(format!("{config:?}"), format!("{lower:?}"));
    assert_eq!(config.sso["corp"].client_id.as_deref(), Some("OIDC"));
    let error = load(&file.replace("QUIC", "UDP"), &[]).unwrap_err();
    assert!(
        error.contains("UDP") && error.contains("devflow.toml"),
        "{error}"
    );
}
