//! Reads lcov and Cobertura reports.

use std::collections::{BTreeMap, HashMap, HashSet};

use quick_xml::events::{BytesStart, Event};
use scan_core::{TextFile, excerpt, is_vendored_path};

use crate::coverage::FileCoverage;

/// The largest coverage report.
pub const MAX_REPORT_BYTES: usize = 64 << 20;

/// The most files and source roots in a report.
const MAX_FILES: usize = 200_000;

/// The deepest nesting of elements, and the most parts of a path that are compared.
const MAX_DEPTH: usize = 32;

/// The reason why a coverage report was refused. It names the line.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct CoverageError(String);

#[derive(Default)]
struct Report {
    roots: Vec<String>,
    files: BTreeMap<String, FileCoverage>,
    /// The file whose lines are being read.
    open: Option<(String, FileCoverage)>,
}

/// Returns the files of a report that are among `paths`, under those paths.
pub(crate) fn parse(
    bytes: &[u8],
    paths: &[String],
) -> Result<Vec<(String, FileCoverage)>, CoverageError> {
    let refuse = |problem: &str| CoverageError(format!("the coverage report {problem}"));
    if bytes.len() > MAX_REPORT_BYTES {
        return Err(refuse(&format!(
            "is larger than {} MiB",
            MAX_REPORT_BYTES >> 20
        )));
    }
    let file = TextFile::decode("", bytes)
        .map_err(|_| refuse("is not text; send lcov or Cobertura XML, uncompressed"))?;
    let (mut report, mut line) = (Report::default(), 0);
    let result = match file.text().trim_start().starts_with('<') {
        true => report.read_cobertura(&file, &mut line),
        false => report.read_lcov(&file, &mut line),
    };
    result.map_err(|problem| CoverageError(format!("line {line}: {}", excerpt(&problem, 200))))?;
    report.files.retain(|_, file| !file.lines.is_empty());
    let first = report
        .files
        .keys()
        .next()
        .ok_or_else(|| refuse("has no lines; send lcov or Cobertura XML"))?;
    let unknown = refuse(&format!(
        "names no file of this commit; its first is {:?}",
        excerpt(first, 200)
    ));
    Some(report.resolve(paths))
        .filter(|files| !files.is_empty())
        .ok_or(unknown)
}

impl Report {
    fn read_lcov(&mut self, file: &TextFile, line: &mut u32) -> Result<(), String> {
        for text in file
            .text()
            .split_terminator(['\n', '\r'])
            .map(|it| it.trim().trim_start_matches('\u{feff}'))
        {
            *line += 1;
            match text.split_once(':') {
                Some(("SF", path)) => self.start(path)?,
                Some(("DA", data)) => {
                    let mut fields = data.split(',');
                    self.record(
                        fields.next().unwrap_or_default(),
                        fields.next().unwrap_or_default(),
                    )?;
                }
                Some((key, _))
                    if (2..=4).contains(&key.len())
                        && key.bytes().all(|it| it.is_ascii_uppercase()) => {}
                _ if text == "end_of_record" => self.finish(),
                _ if text.is_empty() || text.starts_with('#') => {}
                _ => {
                    return Err(
                        "expected an lcov record such as SF: or DA:, or Cobertura XML".into(),
                    );
                }
            }
        }
        self.open.as_ref().map_or(Ok(()), |_| {
            Err("the report ends before end_of_record".into())
        })
    }

    fn read_cobertura(&mut self, file: &TextFile, line: &mut u32) -> Result<(), String> {
        let (mut reader, mut depth) = (quick_xml::Reader::from_str(file.text()), 0);
        reader.config_mut().expand_empty_elements = true;
        loop {
            *line = file.line_at(reader.buffer_position() as usize);
            match reader.read_event().map_err(|error| error.to_string())? {
                Event::DocType(text) if text.contains('[') => {
                    return Err("a DOCTYPE must not declare entities".into());
                }
                Event::Start(_) if depth == MAX_DEPTH => {
                    return Err("elements are nested too deeply".into());
                }
                Event::Start(element) => {
                    depth += 1;
                    match element.name().as_ref() {
                        "coverage" => {}
                        _ if depth == 1 => {
                            return Err("expected Cobertura's <coverage> element".into());
                        }
                        "class" => self.start(&attribute(&element, "filename")?)?,
                        "line" => self.record(
                            &attribute(&element, "number")?,
                            &attribute(&element, "hits")?,
                        )?,
                        "source" if self.roots.len() < MAX_FILES => {
                            let rest = file
                                .text()
                                .get(reader.buffer_position() as usize..)
                                .unwrap_or_default();
                            let root = rest.split('<').next().unwrap_or_default();
                            self.roots.push(normalize(
                                &quick_xml::escape::unescape(root).unwrap_or_default(),
                            ));
                        }
                        _ => {}
                    }
                }
                Event::End(element) => {
                    depth = depth.saturating_sub(1);
                    if element.name().as_ref() == "class" {
                        self.finish();
                    }
                }
                Event::Eof if depth > 0 => return Err("the report ends before </coverage>".into()),
                Event::Eof => return Ok(()),
                _ => {}
            }
        }
    }

    fn start(&mut self, path: &str) -> Result<(), String> {
        self.finish();
        if self.files.len() == MAX_FILES {
            return Err(format!("the report has more than {MAX_FILES} files"));
        }
        let path = normalize(path);
        let file = self.files.remove(&path).unwrap_or_default();
        self.open = Some((path, file));
        Ok(())
    }

    fn finish(&mut self) {
        self.files.extend(self.open.take());
    }

    fn record(&mut self, number: &str, hits: &str) -> Result<(), String> {
        let (_, file) = self
            .open
            .as_mut()
            .ok_or("a line comes before the name of its file")?;
        let number: u32 = number
            .trim()
            .parse()
            .map_err(|_| format!("{number:?} is not a line number"))?;
        // Some tools write large counts with an exponent.
        let count = hits.trim().parse().ok().filter(|it: &f64| it.is_finite());
        let count = count.ok_or_else(|| format!("{hits:?} is not a number of hits"))?;
        file.lines.extend((number > 0).then_some([number; 2]));
        file.covered
            .extend((number > 0 && count > 0.0).then_some([number; 2]));
        Ok(())
    }

    /// Renames the files to the paths of the commit, and drops those that are missing or ambiguous.
    fn resolve(self, paths: &[String]) -> Vec<(String, FileCoverage)> {
        let known: HashSet<_> = paths.iter().map(String::as_str).collect();
        let roots: HashSet<_> = self.roots.iter().flat_map(|root| endings(root)).collect();
        let mut by_ending = HashMap::<_, Vec<&str>>::new();
        for path in paths {
            endings(path).for_each(|ending| by_ending.entry(ending).or_default().push(path));
        }
        let resolve = |name: &str| match by_ending.get(name).map(Vec::as_slice) {
            Some([only]) => Some(*only),
            Some(several) => {
                let is_below_root = |path: &&str| {
                    roots.contains(path[..path.len() - name.len()].trim_end_matches('/'))
                };
                let rooted = Vec::from_iter(several.iter().copied().filter(is_below_root));
                if let [only] = rooted[..] {
                    Some(only)
                } else {
                    known.get(name).copied()
                }
            }
            None => {
                let longest = endings(name)
                    .filter_map(|ending| known.get(ending).copied())
                    .last();
                longest.filter(|path| is_vendored_path(path) || !is_vendored_path(name))
            }
        };
        self.files
            .into_iter()
            .filter_map(|(name, file)| Some((resolve(&name)?.to_owned(), file)))
            .collect()
    }
}

fn attribute(element: &BytesStart<'_>, name: &str) -> Result<String, String> {
    let found = element
        .try_get_attribute(name)
        .map_err(|error| error.to_string())?;
    let found = found.ok_or_else(|| format!("the attribute {name} is missing"))?;
    let value = found.normalized_value(quick_xml::XmlVersion::Implicit1_0);
    value.map(String::from).map_err(|error| error.to_string())
}

/// Returns a relative path with forward slashes, without `.` and `..`.
fn normalize(path: &str) -> String {
    let mut parts = Vec::new();
    for part in path.trim().split(['/', '\\']) {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            part => parts.push(part),
        }
    }
    parts.join("/")
}

/// Returns a path's endings that consist of whole parts, the shortest first.
fn endings(path: &str) -> impl Iterator<Item = &str> {
    let parts = path
        .rmatch_indices('/')
        .map(|(index, _)| &path[index + 1..]);
    parts.take(MAX_DEPTH).chain([path])
}
