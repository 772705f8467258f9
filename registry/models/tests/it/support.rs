//! The fixture of the shared suite, and helpers for the tests of all three types.

use platform_testkit::{Request, Response};
use registry_protocol::{Details, Release, ReleaseFile, Setup};
use registry_testkit::harness::archive::multipart;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::{Harness, base, expect};
use registry_testkit::suite::{Fixture, Sample};
use registry_upstream::VirtualSettings;
use serde_json::Value;

/// The smallest model of a type.
pub(crate) trait Model {
    const TYPE: &'static str;
    const FILE: &'static str;
    fn content(payload: &str) -> Vec<u8>;
}

pub(crate) struct Suite<M>(M);

impl<M: Model> Fixture for Suite<M> {
    const TYPE: &'static str = M::TYPE;

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let (download, content) = (
            format!("{base}/{word}/{number}/{}", M::FILE),
            M::content(&format!("{payload}{number}")),
        );
        let request =
            Request::new("PUT", &download).body("application/octet-stream", content.clone());
        Sample {
            request,
            download,
            content,
        }
    }

    fn wrong_hash(base: &str) -> Option<Request> {
        let request = Self::sample(base, "demo-lib", "1.0.0", "content").request;
        Some(request.header("X-Checksum-Sha256", &"0".repeat(64)))
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/{word}")
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let index = index.json();
        let offered = index["versions"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|it| it["state"] != "yanked");
        Vec::from_iter(offered.map(|it| it["version"].as_str().unwrap().to_owned()))
    }
}

fn varint(mut value: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while value >= 0x80 {
        bytes.push(value as u8 | 0x80);
        value >>= 7;
    }
    [bytes, vec![value as u8]].concat()
}

/// Encodes an integer field of Protocol Buffers.
pub(crate) fn integer(number: u64, value: i64) -> Vec<u8> {
    [varint(number << 3), varint(value.cast_unsigned())].concat()
}

/// Encodes a message field.
pub(crate) fn message(number: u64, fields: &[Vec<u8>]) -> Vec<u8> {
    let content = fields.concat();
    [
        varint((number << 3) | 2),
        varint(content.len() as u64),
        content,
    ]
    .concat()
}

/// Encodes a text field.
pub(crate) fn text(number: u64, text: &str) -> Vec<u8> {
    message(number, &[text.into()])
}

/// Returns the request that publishes files as `TYPE/NAME/VERSION`.
pub(crate) fn form(path: &str, files: &[(&str, &[u8])]) -> Request {
    let files = Vec::from_iter(
        files
            .iter()
            .map(|(name, content)| ("file", *name, *content)),
    );
    multipart(Request::new("PUT", &base(path)), &[], &files)
}

/// Returns the details of the version that was published last, and its properties as lines.
pub(crate) async fn details(h: &Harness) -> (Details, String) {
    let query = "SELECT d.details FROM registry_details d JOIN registry_versions v ON v.id = d.version_id \
        ORDER BY v.created DESC, v.id DESC LIMIT 1";
    let json: String = h
        .forge
        .forge
        .db
        .fetch_one(platform_db::sql!(query))
        .await
        .unwrap();
    let details: Details = serde_json::from_str(&json).unwrap();
    let lines = details
        .properties
        .iter()
        .map(|it| format!("{} | {} | {}\n", it.group, it.name, it.value));
    let lines = String::from_iter(lines);
    (details, lines)
}

/// Asserts that the version that was published last has properties with these texts.
pub(crate) async fn assert_lists(h: &Harness, expected: &[&str]) {
    let (_, lines) = details(h).await;
    assert!(
        expected.iter().all(|it| lines.contains(it)),
        "{expected:?} is not in:\n{lines}"
    );
}

/// Returns a `PATH` that starts with the first Python that has `module`. Each type installs its own.
async fn find_python(shell: &Shell, module: &str) -> Option<String> {
    let code = format!("import importlib.util as it; print(bool(it.find_spec(\"{module}\")))");
    let path = shell.run("printf %s \"$PATH\"").await;
    for directory in path.split(':') {
        let script = format!("'{directory}/python3' -c '{code}' || true");
        if shell.run(&script).await.trim() == "True" {
            return Some(format!("{directory}:{path}"));
        }
    }
    None
}

/// A Python client of a private registry, and of a public virtual registry on a second server.
pub(crate) struct Client {
    pub(crate) h: Harness,
    pub(crate) shell: Shell,
    package_type: &'static str,
}

impl Client {
    /// Returns `None` and reports the test as skipped if Python lacks `module`.
    #[expect(clippy::print_stdout, reason = "a skipped test says why")]
    pub(crate) async fn start(package_type: &'static str, module: &str) -> Option<Self> {
        let mut shell = Shell::with(&["python3", "curl", "tar"])?;
        let Some(path) = find_python(&shell, module).await else {
            println!(
                "SKIPPED: {module} is not installed; `./dev clients {package_type}` installs it"
            );
            return None;
        };
        shell.set("PATH", &path);
        let h = Harness::start(crate::registry_models::ALL).await;
        let home = shell.path("").display().to_string();
        shell.set("TMPDIR", &home);
        shell.set("DEVFLOW_TOKEN", &h.token);
        shell.set("URL", &h.url(&base(package_type)));
        shell.write("README.md", "# Card");
        Some(Self {
            h,
            shell,
            package_type,
        })
    }

    pub(crate) async fn python(&self, code: &str) {
        self.shell.write("main.py", code);
        self.shell.run("python3 main.py").await;
    }

    /// Runs the instruction that publishes, as version 1 of `name`.
    pub(crate) async fn publish(&self, name: &str) {
        let url = self.h.url(&base(self.package_type));
        let setup = Setup {
            url: &url,
            label: "alice",
            is_private: true,
            package: None,
        };
        let step = self
            .h
            .server
            .format(self.package_type)
            .unwrap()
            .instructions(&setup)
            .pop();
        self.shell
            .run(
                &step
                    .unwrap()
                    .text
                    .replace("NAME/VERSION", &format!("{name}/1")),
            )
            .await;
    }

    /// Uploads files of the shell's directory as version 1 of `name`.
    pub(crate) async fn upload(&self, name: &str, files: &str) {
        let files = String::from_iter(files.split(' ').map(|it| format!(" -F file=@{it}")));
        let curl = "curl --fail-with-body -u alice:$DEVFLOW_TOKEN -X PUT";
        self.shell
            .run(&format!("{curl}{files} $URL/{name}/1"))
            .await;
    }

    /// Runs the commands that install version 1 of `name`, and returns the code that loads it.
    pub(crate) async fn install(&self, (h, path): (&Harness, &str), name: &str) -> String {
        let version = expect(200, h.get(&format!("{path}/{name}/1")).await).json();
        let file = |it: &Value| {
            let mut file = ReleaseFile::default();
            (file.name, file.checksums.sha256) = ["name", "sha256"]
                .map(|key| it[key].as_str().unwrap().to_owned())
                .into();
            file.metadata = it["model"]
                .as_object()
                .map_or(String::new(), |_| it["model"].to_string());
            file
        };
        let files = version["files"]
            .as_array()
            .unwrap()
            .iter()
            .map(file)
            .collect();
        let release = Release {
            version: "1".to_owned(),
            files,
            ..Release::default()
        };
        let (url, is_private) = (h.url(path), std::ptr::eq(h, &self.h));
        let setup = Setup {
            url: &url,
            label: "alice",
            is_private,
            package: Some((name, &release)),
        };
        let mut steps = h
            .server
            .format(self.package_type)
            .unwrap()
            .instructions(&setup);
        steps.pop();
        let code = steps.pop().unwrap().text;
        for step in steps {
            self.shell.run(&step.text).await;
        }
        code + "\n"
    }

    /// Makes new packages public, and returns another server with a virtual registry of them.
    pub(crate) async fn mirror(&self) -> (Harness, String) {
        self.h.publish_publicly().await;
        let (other, url) = (
            Harness::start(crate::registry_models::ALL).await,
            self.h.url(&base(self.package_type)),
        );
        let path = other
            .virtual_registry(self.package_type, &url, VirtualSettings::default())
            .await;
        (other, path)
    }
}
