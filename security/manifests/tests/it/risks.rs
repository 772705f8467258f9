//! Risks of the supply chain.

use scan_core::TextFile;
use scan_dependencies::supply_chain_risks;

fn risks(path: &str, text: &str) -> Vec<String> {
    let found = supply_chain_risks(&TextFile::decode(path, text.as_bytes()).unwrap());
    let describe = |it: &scan_core::Finding| format!("{} {} {}", it.line, it.rule, it.anchor);
    found.iter().map(describe).collect()
}

#[test]
fn npm_lockfiles_reveal_substitutions_and_scripts() {
    let lock = r#"{"packages": {
        "": {"hasInstallScript": true},
        "node_modules/ok": {"resolved": "https://r.example/ok/-/ok-1.0.0.tgz", "integrity": "x"},
        "node_modules/@s/ok": {"resolved": "https://r.example/%40s%2Fok/-/1/ok-1.tgz", "integrity": "x"},
        "node_modules/alias": {"name": "ok", "resolved": "https://r.example/ok/-/ok-1.0.0.tgz", "integrity": "x"},
        "node_modules/pad": {"resolved": "https://r.example/bad/-/pad-1.0.0.tgz", "integrity": "x"},
        "node_modules/bare": {"resolved": "https://r.example/bare/-/bare-1.0.0.tgz"},
        "node_modules/own": {"resolved": "git+ssh://git@example.org/own.git#1", "hasInstallScript": true},
        "node_modules/linked": {"resolved": "packages/linked", "link": true}
    }}"#;
    let expected = [
        "6 dependency/substituted pad",
        "7 dependency/no-checksum bare",
        "8 dependency/git-source own",
        "8 dependency/install-script own",
    ];
    assert_eq!(risks("web/package-lock.json", lock), expected);
    let saved_on_windows = format!("\u{feff}{}", lock.replace('\n', "\r\n"));
    assert_eq!(risks("package-lock.json", &saved_on_windows), expected);
}

#[test]
fn sources_without_tls_are_reported_once_per_host_without_credentials() {
    let requirements = "# See http://docs.example\n--index-url http://me:pw@mirror.example:8080/simple\n\
        -f http://mirror.example/wheels\n-i http://localhost/simple\n--extra-index-url https://b.example\n";
    let expected = [
        "2 dependency/insecure-download mirror.example",
        "5 dependency/extra-index ",
    ];
    assert_eq!(risks("requirements.txt", requirements), expected);
    let gems = "GEM\n  remote: http://gems.example/\n";
    assert_eq!(
        risks("Gemfile.lock", gems),
        ["2 dependency/insecure-download gems.example"]
    );
    let crates = "source = \"registry+https://example.org/index\"\n";
    assert!(risks("Cargo.lock", crates).is_empty());
}
