use std::io::{BufRead, BufReader};
use std::process::{Child, Stdio};

use super::*;

struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn shell(directory: &Path, script: &str) -> String {
    execute(
        Command::new("sh")
            .args(["-ec", script])
            .current_dir(directory),
    )
    .unwrap()
}

#[test]
fn the_packages_hold_a_launcher_that_serves_with_the_sample_configuration() {
    check_packages(
        "launcher",
        r#"echo 'int main(int count, char **words) { return execv(PROGRAM, words); }' |
           cc -include unistd.h -DPROGRAM="\"$PWD/../devflow\"" -o devflow -x c -"#,
    );
}

#[test]
#[ignore = "long: compresses the whole quick binary twice"]
fn the_packages_hold_a_binary_that_serves_with_the_sample_configuration() {
    check_packages("binary", "cp ../devflow .");
}

/// Packs the program `devflow` that a script makes in a directory beside the quick binary.
fn check_packages(name: &str, make_program: &str) {
    let this = std::env::current_exe().unwrap();
    // This test is in `build/xtask/HASH/out`.
    let profile = this.ancestors().nth(5).unwrap();
    if Command::new("dpkg-shlibdeps")
        .arg("--version")
        .output()
        .is_err()
    {
        return println!("SKIPPED: needs dpkg-dev");
    }
    let out = profile.join(format!("package-test-{name}-{}", std::process::id()));
    fs::create_dir_all(&out).unwrap();
    shell(&out, make_program);
    assemble(Path::new(".."), &Binary::at(out.join("devflow")), &out).unwrap();
    shell(
        &out,
        "sha256sum --check SHA256SUMS; dpkg-deb --raw-extract *.deb deb; mkdir tar; tar -xf *.tar.gz -C tar --strip-components=1",
    );

    for (prefix, zsh) in [("tar", "site-functions"), ("deb/usr", "vendor-completions")] {
        let read = |path: &str| shell(&out.join(prefix), &format!("gzip -cdf share/{path}"));
        assert!(read("man/man1/devflow-serve.1.gz").contains("\\-\\-data"));
        assert!(read("bash-completion/completions/devflow").contains("storage-node"));
        assert!(read(&format!("zsh/{zsh}/_devflow")).starts_with("#compdef devflow"));
        let notices = read("doc/devflow/THIRD-PARTY-LICENSES");
        assert!(notices.contains("\ntokio-1.") && notices.contains("The LevelDB Authors"));
    }
    let control = shell(&out, "cat deb/DEBIAN/control deb/DEBIAN/conffiles");
    assert!(control.contains("Depends: libc6 (>= "), "{control}");
    assert!(control.contains(", bubblewrap, "), "{control}");
    assert!(control.ends_with("/etc/devflow/devflow.toml\n"));
    shell(
        &out,
        "cmp tar/bin/devflow deb/usr/bin/devflow; test -x deb/DEBIAN/postinst",
    );

    // The unit's own command, with the data directory and the ports of a test.
    let unit = shell(&out, "cat deb/usr/lib/systemd/system/devflow.service");
    let command = unit
        .lines()
        .find_map(|line| line.strip_prefix("ExecStart="));
    let command = format!(" {}", command.unwrap()).replace(" /", " deb/");
    let script = format!("exec {command} --data data --http 127.0.0.1:0 --ssh 127.0.0.1:0");
    let mut server = Server(
        Command::new("sh")
            .args(["-c", &script])
            .env("DEVFLOW_ADMIN__PASSWORD", "package-test-password")
            .current_dir(&out)
            .stdout(Stdio::piped())
            .spawn()
            .unwrap(),
    );
    let mut lines = BufReader::new(server.0.stdout.take().unwrap()).lines();
    let address =
        lines.find_map(|line| Some(line.ok()?.strip_prefix("listening on http://")?.to_owned()));
    let url = format!(
        "http://admin:package-test-password@{}/admin/hello.git",
        address.unwrap()
    );
    let cloned = shell(
        &out,
        &format!(
            "git init -q -b main work; cd work; echo hello > file; git add file
             git -c user.name=test -c user.email=test@example.com commit -qm first
             git push -q {url} main; git clone -q {url} ../clone; cat ../clone/file"
        ),
    );
    assert_eq!(cloned, "hello\n");
    drop(server);
    fs::remove_dir_all(out).unwrap();
}
