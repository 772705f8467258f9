//! The commands and Python code that install and publish a model.

use registry_common::file_names::is_name;
use registry_protocol::{Instruction, ReleaseFile, Setup};

use crate::report::{CARD, model_of};
use crate::{Kind, index, parse_version, pytorch, tensorflow};

const AUTHORIZED_CURL: &str = "echo \"Authorization: Bearer $DEVFLOW_TOKEN\" | curl -H @-";

/// The model file that instructions load.
pub(crate) struct Subject {
    /// The URL of its version.
    pub(crate) version_url: String,
    /// Its own URL.
    pub(crate) url: String,
    /// The directory into which it is downloaded.
    pub(crate) directory: String,
    /// Its path after the download.
    pub(crate) path: String,
    pub(crate) model: serde_json::Value,
    pub(crate) is_private: bool,
    /// The commands that download the files of its version.
    download: String,
}

impl Subject {
    /// Returns the steps that download the files, unpack the model if asked to, and run `code`.
    pub(crate) fn download(&self, unpacks: bool, code: String) -> Vec<Instruction> {
        let mut commands = self.download.clone();
        if unpacks {
            commands += &format!("\ntar -xf {} -C {}", self.path, self.directory);
        }
        vec![
            Instruction::commands("Install", commands),
            python("Load", code),
        ]
    }
}

/// Returns a step of Python code.
pub(crate) fn python(title: &'static str, code: String) -> Instruction {
    Instruction::file(title, "main.py", code)
}

pub(crate) fn steps(kind: Kind, setup: &Setup<'_>) -> Vec<Instruction> {
    let example = match kind {
        Kind::Onnx => "model.onnx",
        Kind::PyTorch => "model.pt",
        Kind::TensorFlow => "model.tar.gz",
    };
    let placeholder = [ReleaseFile {
        name: example.to_owned(),
        metadata: "{}".to_owned(),
        ..ReleaseFile::default()
    }];
    let package = setup.package.filter(|(name, release)| {
        let has_names = is_name(name) && release.files.iter().all(|it| is_name(&it.name));
        has_names && parse_version(&release.version).is_some()
    });
    let (name, version, files) = package
        .map_or(("NAME", "VERSION", &placeholder[..]), |(name, it)| {
            (name, it.version.as_str(), &it.files[..])
        });
    let file = files.iter().find(|it| !it.metadata.is_empty());
    let file = file.unwrap_or(&placeholder[0]);
    let (version_url, directory) = (
        format!("{}/{name}/{version}", setup.url),
        format!("{name}-{version}"),
    );
    let curl = if setup.is_private {
        AUTHORIZED_CURL
    } else {
        "curl"
    };
    let mut download = format!("{curl} --fail --create-dirs --output-dir {directory}");
    download.extend(
        files
            .iter()
            .map(|it| format!(" \\\n    -O {version_url}/{}", it.name)),
    );
    let subject = Subject {
        url: format!("{version_url}/{}", index::url_name(kind, file)),
        path: format!("{directory}/{}", file.name),
        model: model_of(file),
        is_private: setup.is_private,
        version_url,
        directory,
        download,
    };
    let (mut steps, prepare) = match kind {
        Kind::Onnx => {
            let code = format!("import onnx\n\nmodel = onnx.load(\"{}\")", subject.path);
            (subject.download(false, code), "")
        }
        Kind::PyTorch => (pytorch::install(&subject), ""),
        Kind::TensorFlow => (
            tensorflow::install(&subject),
            "tar -czf model.tar.gz -C saved_model .\n",
        ),
    };
    let publish = format!(
        "{prepare}{AUTHORIZED_CURL} --fail-with-body -X PUT \\\n    \
         -F file=@{example} -F file=@{CARD} {}/{name}/VERSION",
        setup.url
    );
    steps.push(Instruction::commands("Publish", publish));
    steps
}
