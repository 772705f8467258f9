use std::fmt;

/// How serious a [`FsckProblem`] is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    /// It cannot harm a client.
    Harmless,
    /// It can mislead or attack a client.
    Harmful,
    /// The object cannot be parsed or a link is broken, so no ref may reach it.
    Broken,
}

macro_rules! problems {
    ($($variant:ident, $id:literal, $severity:ident, $description:literal;)*) => {
        /// A fault of an object, as git-fsck(1) names it.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum FsckProblem {
            $(#[doc = $description] $variant,)*
        }

        impl FsckProblem {
            /// All problems.
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            /// Returns git's message id, such as `treeNotSorted`.
            pub const fn id(self) -> &'static str {
                match self { $(Self::$variant => $id,)* }
            }

            /// Returns how serious it is.
            pub const fn severity(self) -> Severity {
                match self { $(Self::$variant => Severity::$severity,)* }
            }

            const fn description(self) -> &'static str {
                match self { $(Self::$variant => $description,)* }
            }
        }
    };
}

problems! {
    BadDate, "badDate", Harmless, "an author, committer or tagger line has a bad date";
    BadDateOverflow, "badDateOverflow", Harmless, "a date is too large";
    BadEmail, "badEmail", Harmless, "an author, committer or tagger line has a bad email";
    BadFilemode, "badFilemode", Harmless, "it contains unusual file modes";
    BadName, "badName", Harmless, "an author, committer or tagger line has a bad name";
    BadTimezone, "badTimezone", Harmless, "an author, committer or tagger line has a bad time zone";
    GitattributesBlob, "gitattributesBlob", Harmless, "a .gitattributes is not a blob";
    MissingAuthor, "missingAuthor", Harmless, "the 'author' line is missing";
    MissingCommitter, "missingCommitter", Harmless, "the 'committer' line is missing";
    MissingEmail, "missingEmail", Harmless, "an author, committer or tagger line has no email";
    MissingNameBeforeEmail, "missingNameBeforeEmail", Harmless, "an author, committer or tagger line has no name before the email";
    MissingSpaceBeforeDate, "missingSpaceBeforeDate", Harmless, "an author, committer or tagger line has no date, or no space before it";
    MissingSpaceBeforeEmail, "missingSpaceBeforeEmail", Harmless, "an author, committer or tagger line has no space before the email";
    MultipleAuthors, "multipleAuthors", Harmless, "there are several 'author' lines";
    NulInCommit, "nulInCommit", Harmless, "a NUL byte in the message";
    NullSha1, "nullSha1", Harmless, "it contains entries pointing to the null id";
    TreeNotSorted, "treeNotSorted", Harmless, "it is not properly sorted";
    ZeroPaddedDate, "zeroPaddedDate", Harmless, "a date is padded with zeroes";
    ZeroPaddedFilemode, "zeroPaddedFilemode", Harmless, "it contains zero-padded file modes";
    BadGpgsig, "badGpgsig", Harmful, "a signature header does not end";
    BadHeaderContinuation, "badHeaderContinuation", Harmful, "a continued header line does not end";
    DuplicateEntries, "duplicateEntries", Harmful, "it contains duplicate file entries";
    FullPathname, "fullPathname", Harmful, "it contains full pathnames";
    GitattributesLarge, "gitattributesLarge", Harmful, ".gitattributes is too large to parse";
    GitattributesLineLength, "gitattributesLineLength", Harmful, ".gitattributes has too long lines to parse";
    GitmodulesBlob, "gitmodulesBlob", Harmful, "a .gitmodules is not a blob";
    GitmodulesLarge, "gitmodulesLarge", Harmful, ".gitmodules is too large to parse";
    GitmodulesName, "gitmodulesName", Harmful, "a disallowed submodule name";
    GitmodulesPath, "gitmodulesPath", Harmful, "a disallowed submodule path";
    GitmodulesSymlink, "gitmodulesSymlink", Harmful, ".gitmodules is a symbolic link";
    GitmodulesUpdate, "gitmodulesUpdate", Harmful, "a disallowed submodule update setting";
    GitmodulesUrl, "gitmodulesUrl", Harmful, "a disallowed submodule url";
    HasDot, "hasDot", Harmful, "it contains '.'";
    HasDotdot, "hasDotdot", Harmful, "it contains '..'";
    HasDotgit, "hasDotgit", Harmful, "it contains '.git'";
    LargePathname, "largePathname", Harmful, "it contains an excessively large pathname";
    NulInHeader, "nulInHeader", Harmful, "a NUL byte in the header";
    UnterminatedHeader, "unterminatedHeader", Harmful, "the header does not end in a newline";
    BadObjectSha1, "badObjectSha1", Broken, "the 'object' line names no object";
    BadParentSha1, "badParentSha1", Broken, "a 'parent' line names no object";
    BadTree, "badTree", Broken, "it cannot be parsed as a tree";
    BadTreeSha1, "badTreeSha1", Broken, "the 'tree' line names no object";
    BadType, "badType", Broken, "the 'type' line names no kind of object";
    GitattributesMissing, "gitattributesMissing", Broken, "the .gitattributes blob is missing";
    GitmodulesMissing, "gitmodulesMissing", Broken, "the .gitmodules blob is missing";
    MissingObject, "missingObject", Broken, "the 'object' line is missing";
    MissingTag, "missingTag", Broken, "the 'tag' line does not end";
    MissingTagEntry, "missingTagEntry", Broken, "the 'tag' line is missing";
    MissingTree, "missingTree", Broken, "the 'tree' line is missing";
    MissingType, "missingType", Broken, "the 'type' line does not end";
    MissingTypeEntry, "missingTypeEntry", Broken, "the 'type' line is missing";
}

impl fmt::Display for FsckProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.id(), self.description())
    }
}

/// The distinct problems of one object, in the order in which they were found.
#[derive(Debug, Default)]
pub(crate) struct Problems(Vec<FsckProblem>);

impl Problems {
    pub(crate) fn add(&mut self, problem: FsckProblem) {
        if !self.0.contains(&problem) {
            self.0.push(problem);
        }
    }

    pub(crate) fn add_if(&mut self, is_found: bool, problem: FsckProblem) {
        if is_found {
            self.add(problem);
        }
    }

    pub(crate) fn add_error(&mut self, result: Result<(), FsckProblem>) {
        if let Err(problem) = result {
            self.add(problem);
        }
    }

    pub(crate) fn as_slice(&self) -> &[FsckProblem] {
        &self.0
    }
}
