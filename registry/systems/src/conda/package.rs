//! Reading an uploaded `.conda` or `.tar.bz2` package.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read};

use registry_common::parse::{self, Files, MAX_MANIFEST_BYTES};
use registry_protocol::{
    Dependency, Details, Error, OrInvalid, Publication, PublishedFile, Result, Upload,
};
use serde::Deserialize;
use serde_json::Value;

use super::names;

const INDEX: &str = "info/index.json";
const ABOUT: &str = "info/about.json";

type IsValid = fn(&Value) -> bool;

/// The optional fields that `repodata.json` repeats. Clients refuse a whole channel if one has another type.
const OPTIONAL_FIELDS: [(&str, IsValid); 10] = [
    ("arch", Value::is_string),
    ("constrains", is_list),
    ("features", Value::is_string),
    ("license", Value::is_string),
    ("license_family", Value::is_string),
    ("noarch", |it| {
        it.is_boolean() || matches!(it.as_str(), Some("python" | "generic"))
    }),
    ("platform", Value::is_string),
    ("python_site_packages_path", Value::is_string),
    ("timestamp", |it| {
        it.as_u64().is_some_and(|millis| millis < 1 << 47)
    }),
    ("track_features", |it| it.is_string() || is_list(it)),
];

fn is_list(value: &Value) -> bool {
    value
        .as_array()
        .is_some_and(|items| items.iter().all(Value::is_string))
}

#[derive(Deserialize)]
struct Index {
    name: String,
    version: String,
    build: String,
    #[serde(default)]
    build_number: u64,
    subdir: String,
    #[serde(default)]
    depends: Vec<String>,
    #[serde(flatten)]
    other: BTreeMap<String, Value>,
}

impl Index {
    /// Checks the fields and returns those for `repodata.json`.
    fn record(&self) -> Result<Value> {
        names::check_name(&self.name)?;
        const WORD: &str = "use letters, digits, '_', '.', '+' and '!'";
        for (field, is_valid, rule) in [
            (
                "name",
                self.name == self.name.to_lowercase(),
                "use lower case",
            ),
            ("version", names::is_version(&self.version), WORD),
            (
                "version",
                !self.version.split(['.', '+', '!']).any(str::is_empty),
                "a component is empty",
            ),
            ("build", names::is_version(&self.build), WORD),
            (
                "subdir",
                names::is_subdir(&self.subdir),
                "use noarch or a platform such as linux-64",
            ),
        ] {
            is_valid
                .then_some(())
                .or_invalid(&format!("the {field} in {INDEX} is invalid: {rule}"))?;
        }
        let mut record = serde_json::json!({"name": self.name, "version": self.version, "build": self.build,
            "build_number": self.build_number, "subdir": self.subdir, "depends": self.depends});
        for (field, is_valid) in OPTIONAL_FIELDS {
            match self.other.get(field) {
                None | Some(Value::Null) => {}
                Some(value) if is_valid(value) => record[field] = value.clone(),
                Some(value) => {
                    return Err(Error::invalid(format!(
                        "the {field} in {INDEX} cannot be {value}"
                    )));
                }
            }
        }
        Ok(record)
    }
}

/// Checks a tar archive and adds its manifests to `files`.
fn read_tar(input: &mut dyn BufRead, limit: u64, files: &mut Files) -> Result<()> {
    parse::visit_tar(input, limit, |path, _, content| {
        let path = path.trim_start_matches("./");
        if matches!(path, INDEX | ABOUT) {
            let mut bytes = Vec::new();
            let read = content.take(MAX_MANIFEST_BYTES + 1).read_to_end(&mut bytes);
            if read.or_invalid("the archive is damaged")? as u64 > MAX_MANIFEST_BYTES {
                return Err(Error::too_large(path, MAX_MANIFEST_BYTES));
            }
            if files.insert(path.to_owned(), bytes).is_some() {
                return Err(Error::invalid(format!("the package has {path} twice")));
            }
        }
        Ok(())
    })
}

fn manifests(upload: &Upload, extension: &str) -> Result<Files> {
    const DAMAGED: &str = "a .conda package must be a zip archive";
    let (mut input, limit, mut files) = (
        upload.reader(),
        parse::unpack_limit(upload.size()),
        Files::new(),
    );
    if extension != ".conda" {
        if !input
            .fill_buf()
            .map_err(Error::internal)?
            .starts_with(b"BZh")
        {
            return Err(Error::invalid(
                "a .tar.bz2 package must be compressed with bzip2",
            ));
        }
        read_tar(&mut input, limit, &mut files)?;
        return Ok(files);
    }
    let mut archive = zip::ZipArchive::new(input).or_invalid(DAMAGED)?;
    let mut missing = vec!["info-", "pkg-"];
    for index in 0..archive.len() {
        let entry = archive.by_index(index).or_invalid(DAMAGED)?;
        if entry.name_raw().ends_with(b".tar.zst") {
            let part = missing
                .iter()
                .position(|it| entry.name_raw().starts_with(it.as_bytes()));
            missing.remove(part.or_invalid(
                "the package has more archives than info-*.tar.zst and pkg-*.tar.zst",
            )?);
            let tar = zstd::Decoder::new(entry).map_err(Error::internal)?;
            read_tar(&mut BufReader::new(tar), limit, &mut files)?;
        }
    }
    match missing.first() {
        Some(part) => Err(Error::invalid(format!(
            "the package has no {part}*.tar.zst"
        ))),
        None => Ok(files),
    }
}

/// Reads a package that was sent to `directory`: a channel, which the package's subdir may follow.
pub(super) fn read(upload: Upload, directory: &str, extension: &str) -> Result<Publication> {
    let files = manifests(&upload, extension)?;
    let index = files
        .get(INDEX)
        .or_invalid("the package has no info/index.json")?;
    let index: Index = parse::json(INDEX, index)?;
    let record = index.record()?;
    let about: Value = files
        .get(ABOUT)
        .and_then(|it| parse::json(ABOUT, it).ok())
        .unwrap_or_default();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let Index {
        name,
        version,
        build,
        subdir,
        depends,
        ..
    } = index;
    let channel = directory
        .strip_suffix(&format!("{subdir}/"))
        .filter(|it| it.is_empty() || it.ends_with('/'));
    let file = PublishedFile::new(
        format!("{subdir}/{name}-{version}-{build}{extension}"),
        upload,
    );
    Ok(Publication {
        name: format!("{}{name}", channel.unwrap_or(directory)),
        version,
        extends: true,
        details: Some(Details {
            description: text(&about["summary"]),
            license: text(&record["license"]),
            homepage: text(&about["home"]),
            repository_url: text(&about["dev_url"]),
            readme: text(&about["description"]),
            ..Details::default()
        }),
        dependencies: depends.iter().map(|spec| dependency(spec)).collect(),
        files: vec![file.metadata(record.to_string())],
        ..Publication::default()
    })
}

fn dependency(spec: &str) -> Dependency {
    let (name, requirement) = spec.split_at(
        spec.find([' ', '<', '>', '=', '!', '~', '['])
            .unwrap_or(spec.len()),
    );
    Dependency {
        kind: "runtime".to_owned(),
        name: name.to_owned(),
        requirement: requirement.trim().to_owned(),
    }
}
