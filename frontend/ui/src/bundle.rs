//! Joins the scripts into one file, so that a page loads them with one request.
//!
//! Each script becomes a function that returns its exports. This covers the forms that `docs/design/scripts.md` allows;
//! any other import or export stays as it is, and is a syntax error in the browser.

use std::fmt::Write;

const START: &str = "const [$scripts, $exports] = [{}, {}];\nconst $import = (name) => ($exports[name] ??= $scripts[name]());\n";
/// A script that fails does not stop the others.
const END: &str =
    "for (const name in $scripts) try { $import(name); } catch (error) { reportError(error); }\n";

/// Returns a module that runs the scripts in order, each after those that it imports.
pub(crate) fn bundle(scripts: &[(&str, &str)]) -> String {
    let mut text = START.to_owned();
    for (name, source) in scripts {
        let _ = writeln!(text, "$scripts[\"./{name}\"] = () => {{");
        let mut exports = Vec::new();
        for line in source.lines() {
            let exported = line.strip_prefix("export ");
            if let Some((names, path)) = exported
                .or(line.strip_prefix("import "))
                .and_then(parse_list)
            {
                exports.extend(exported.map(|_| names));
                let _ = writeln!(text, "const {{ {names} }} = $import({path});");
            } else if let Some((declaration, name)) = exported.zip(exported.and_then(declared_name))
            {
                exports.push(name);
                text.extend([declaration, "\n"]);
            } else {
                text.extend([line, "\n"]);
            }
        }
        let _ = writeln!(text, "return {{ {} }};\n}};", exports.join(", "));
    }
    text + END
}

/// Splits `{ a, b } from "./c.js";` into the names and the quoted path.
fn parse_list(text: &str) -> Option<(&str, &str)> {
    text.strip_prefix("{ ")?
        .strip_suffix(';')?
        .split_once(" } from ")
}

fn declared_name(text: &str) -> Option<&str> {
    let rest = ["const ", "class ", "function ", "async function "]
        .iter()
        .find_map(|it| text.strip_prefix(it))?;
    rest.split([' ', '(']).next()
}
