//! Short `.gitignore` templates, under the names that Gitea uses.

/// Each template's name, and its patterns separated by spaces.
const TEMPLATES: &[(&str, &str)] = &[
    (
        "Android",
        ".gradle/ build/ .cxx/ local.properties *.apk *.aab *.jks *.keystore",
    ),
    ("C", "*.o *.a *.so *.dylib *.dll *.exe"),
    ("C++", "*.o *.a *.so *.dylib *.dll *.exe *.gch *.pch"),
    ("Clojure", "target/ .cpcache/ .lein-* .nrepl-port"),
    (
        "CMake",
        "build/ CMakeCache.txt CMakeFiles/ CMakeUserPresets.json compile_commands.json",
    ),
    ("Composer", "/vendor/ composer.phar"),
    ("CSharp", "bin/ obj/ .vs/ TestResults/ *.user *.nupkg"),
    ("Dart", ".dart_tool/ build/ doc/api/ .flutter-plugins*"),
    ("Eclipse", ".metadata/ .settings/ .classpath .project"),
    ("Elixir", "/_build/ /deps/ /cover/ *.ez erl_crash.dump"),
    ("Emacs", "*~ \\#*\\# .\\#* *.elc"),
    ("Erlang", "_build/ *.beam erl_crash.dump"),
    ("Go", "*.exe *.test *.out go.work go.work.sum"),
    ("Godot", ".godot/ .import/ export_credentials.cfg"),
    ("Gradle", ".gradle/ build/"),
    (
        "Haskell",
        "dist-newstyle/ .stack-work/ cabal.project.local *.hi *.o",
    ),
    ("Java", "*.class hs_err_pid*.log"),
    ("JetBrains", ".idea/ *.iml"),
    ("Julia", "*.jl.cov *.jl.*.cov *.jl.mem docs/build/"),
    ("Kotlin", "*.class .kotlin/ .gradle/ build/"),
    (
        "Laravel",
        "/vendor/ /node_modules/ /public/build/ /public/storage /storage/*.key .env",
    ),
    ("Linux", "*~ .nfs*"),
    ("Lua", "luac.out *.rock /lua_modules/ /.luarocks/"),
    ("macOS", ".DS_Store ._*"),
    ("Maven", "target/"),
    ("Nix", "result result-* .direnv/"),
    ("Node", "node_modules/ coverage/ dist/ *.log .env"),
    ("Objective-C", "xcuserdata/ DerivedData/ Pods/ *.ipa *.dSYM"),
    ("OCaml", "_build/ _opam/ *.install"),
    ("Perl", "/blib/ /local/ /cover_db/ MYMETA.* pm_to_blib"),
    (
        "Python",
        "__pycache__/ *.pyc *.egg-info/ .venv/ build/ dist/ .env",
    ),
    ("R", ".Rhistory .RData .Renviron .Rproj.user/"),
    (
        "Rails",
        "/.bundle/ /log/ /tmp/ /storage/ /public/assets/ /config/master.key .env",
    ),
    ("Ruby", "*.gem /.bundle/ /vendor/bundle/ /coverage/ /pkg/"),
    ("Rust", "target/"),
    ("Scala", "target/ .bloop/ .bsp/ .metals/ *.class"),
    ("Swift", ".build/ .swiftpm/ xcuserdata/ DerivedData/"),
    (
        "Terraform",
        ".terraform/ *.tfstate *.tfstate.* *.tfvars crash.log",
    ),
    (
        "TeX",
        "*.aux *.bbl *.blg *.fdb_latexmk *.fls *.log *.out *.synctex.gz *.toc",
    ),
    (
        "Unity",
        "/Library/ /Temp/ /Obj/ /Build/ /Logs/ /UserSettings/ *.csproj *.sln",
    ),
    ("Vim", "*.swp *.swo *~"),
    (
        "VisualStudio",
        ".vs/ bin/ obj/ Debug/ Release/ *.user *.suo",
    ),
    ("VisualStudioCode", ".vscode/"),
    ("Windows", "Thumbs.db Desktop.ini"),
    ("Xcode", "xcuserdata/ DerivedData/"),
    ("Zig", ".zig-cache/ zig-out/"),
];

/// Returns the names of all templates.
pub fn names() -> impl Iterator<Item = &'static str> {
    TEMPLATES.iter().map(|(name, _)| *name)
}

/// Finds a template by its name in any letter case, and returns its own name and its text.
pub fn find(name: &str) -> Option<(&'static str, String)> {
    let mut templates = TEMPLATES.iter();
    let (name, patterns) = templates.find(|(known, _)| known.eq_ignore_ascii_case(name))?;
    Some((name, format!("# {name}\n{}\n", patterns.replace(' ', "\n"))))
}

/// Joins the templates whose names are given, separated by commas. The error is an unknown name.
pub fn render(names: &str) -> Result<String, &str> {
    let mut sections = Vec::new();
    for name in names
        .split(',')
        .map(str::trim)
        .filter(|name| !name.is_empty())
    {
        let (_, section) = find(name).ok_or(name)?;
        if !sections.contains(&section) {
            sections.push(section);
        }
    }
    Ok(sections.join("\n"))
}
