use frontend_core::limits::ARCHIVE_LEVEL;
use git_services::ArchiveOptions;

use super::parse_format;

/// A parsed `git archive` command line.
#[derive(Debug)]
pub(super) enum ArchiveRequest {
    /// List the supported formats.
    ListFormats,
    /// Create an archive.
    Archive(Arguments),
}

/// The arguments for creating an archive (git-archive(1)).
#[derive(Debug)]
pub(super) struct Arguments {
    /// The name of a ref.
    pub(super) revision: String,
    /// The subdirectory to use as the archive's root.
    pub(super) directory: Option<String>,
    pub(super) options: ArchiveOptions,
}

/// Parses the arguments. An error is a message for the user.
pub(super) fn parse(words: &[String]) -> Result<ArchiveRequest, String> {
    let mut options = ArchiveOptions::new(git_services::Format::Tar);
    options.level = ARCHIVE_LEVEL;
    let mut words = words.iter().map(String::as_str);
    let mut positional: Vec<&str> = Vec::new();
    let mut options_ended = false;
    while let Some(word) = words.next() {
        if options_ended || !word.starts_with('-') {
            positional.push(word);
            continue;
        }
        let (name, inline_value) = match word.split_once('=') {
            Some((name, value)) => (name, Some(value)),
            None => (word, None),
        };
        let mut value = || {
            let value = inline_value.or_else(|| words.next());
            value.ok_or_else(|| format!("option '{name}' takes a value"))
        };
        match name {
            "--" => options_ended = true,
            "-l" | "--list" => return Ok(ArchiveRequest::ListFormats),
            "-v" | "--verbose" => {}
            "--format" => {
                let name = value()?;
                let known =
                    parse_format(name).ok_or_else(|| format!("unknown archive format '{name}'"));
                options.format = known?;
            }
            "--prefix" => options.prefix = value()?.as_bytes().to_vec(),
            _ => match word.as_bytes() {
                [b'-', digit @ b'0'..=b'9'] => options.level = u32::from(digit - b'0'),
                _ => return Err(format!("option '{word}' is not served for remote archives")),
            },
        }
    }
    let (revision, paths) = positional
        .split_first()
        .ok_or("name a branch or a tag to archive")?;
    options.paths = paths.iter().map(|path| path.as_bytes().to_vec()).collect();
    let (revision, directory) = match revision.split_once(':') {
        Some((revision, directory)) => (revision, Some(directory.to_owned())),
        None => (*revision, None),
    };
    Ok(ArchiveRequest::Archive(Arguments {
        revision: revision.to_owned(),
        directory,
        options,
    }))
}

#[cfg(test)]
mod tests {
    use git_services::Format;

    use super::{ArchiveRequest, Arguments, parse};

    fn archive(line: &str) -> Result<Arguments, String> {
        let words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        match parse(&words)? {
            ArchiveRequest::Archive(arguments) => Ok(arguments),
            ArchiveRequest::ListFormats => Err("formats".to_owned()),
        }
    }

    #[test]
    fn parses_git_archive_arguments() {
        let parsed = archive("--format=zip --prefix=a/ -9 main:docs x y").unwrap();
        assert_eq!(parsed.revision, "main");
        assert_eq!(parsed.directory.as_deref(), Some("docs"));
        assert_eq!(parsed.options.format, Format::Zip);
        assert_eq!(
            (parsed.options.prefix, parsed.options.level),
            (b"a/".to_vec(), 9)
        );
        assert_eq!(parsed.options.paths, [b"x".to_vec(), b"y".to_vec()]);
        let parsed = archive("--format tar.gz --prefix b -- -odd").unwrap();
        assert_eq!(
            (parsed.revision.as_str(), parsed.options.format),
            ("-odd", Format::TarGz)
        );
        assert!(matches!(
            parse(&["--list".to_owned()]),
            Ok(ArchiveRequest::ListFormats)
        ));
        for (line, expected) in [
            ("", "name a branch"),
            ("--format=rar main", "unknown archive format 'rar'"),
            ("--add-file=x main", "not served"),
            ("--prefix", "takes a value"),
        ] {
            let error = archive(line).unwrap_err();
            assert!(error.contains(expected), "{line}: {error}");
        }
    }
}
