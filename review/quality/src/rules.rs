//! Patterns that are slow, untidy or almost certainly wrong.

use scan_core::{Category, ChangedFile, Finding, LineSet, Severity, TextFile, is_test_path};
use scan_syntax::{Language, Node, Source, children, line, walk};

use crate::{MAX_FILE_FINDINGS, grammar, is_ignored, is_word, words};

/// The most bytes of a loop or call that are searched for a variable.
const MAX_LOOP_BYTES: usize = 4096;

/// A name, a category, a severity, a title and a remediation.
struct Rule(&'static str, Category, Severity, &'static str, &'static str);

macro_rules! rules {
    ($($id:ident $name:literal $category:ident $severity:ident $title:literal $remedy:literal;)+) => {
        $(const $id: &Rule = &Rule($name, Category::$category, Severity::$severity, $title, $remedy);)+
    };
}

rules! {
    QUERY "query-in-loop" Performance Medium "The database is queried once for each element"
        "Read or write all rows with one statement.";
    REQUEST "request-in-loop" Performance Low "HTTP requests are sent one after another"
        "Use a batch endpoint, or send a limited number of requests concurrently.";
    REGEX "regex-in-loop" Performance Low "A constant regular expression is compiled in a loop"
        "Compile it once, before the loop.";
    CONCATENATION "concatenation-in-loop" Performance Low "Each iteration copies the whole string"
        "Collect the parts in a string builder.";
    DEFER "defer-in-loop" Performance Low "This deferred call waits for the end of the function, not of the iteration"
        "Move the loop's body into a function.";
    SPREAD "spread-in-reduce" Performance Low "Each step copies the whole accumulator"
        "Add to the accumulator in place.";
    SUM "sum-of-lists" Performance Low "sum() copies the result for each list"
        "Use itertools.chain.from_iterable().";
    COLLECT "needless-collect" Performance Low "A vector is built only to be counted" "Use count().";
    DEFAULT "mutable-default" Logic Low "All calls share this default value"
        "Use None as the default and create the value in the function.";
    EXCEPT "bare-except" Logic Low "This also catches KeyboardInterrupt and SystemExit"
        "Catch Exception or a narrower class.";
    NONE "none-comparison" Style Info "None is compared by equality" "Use \"is\" or \"is not\".";
    IDENTITY "string-identity" Logic Medium "Strings are compared by identity" "Compare their contents.";
    NAN "nan-comparison" Logic Medium "Nothing equals NaN" "Use Number.isNaN().";
    DEBUG "debug-statement" Logic Medium "A debugging aid was left in the code" "Remove it.";
    SWALLOWED "empty-handler" Logic Low "An error is silently dropped"
        "Handle it, or say in a comment why it does not matter.";
}

/// A rule, and the line that fixes it.
type Match = Option<(&'static Rule, Option<String>)>;

/// A line that matches a rule.
pub(crate) struct Hit<'a> {
    rule: &'static Rule,
    language: Language,
    file: &'a TextFile,
    line: u32,
    fix: Option<String>,
}

impl<'a> Hit<'a> {
    /// Returns a key that stays the same when the line moves.
    pub(crate) fn identity(&self) -> (&'static str, &'a str) {
        (self.rule.0, self.file.line(self.line).trim())
    }

    pub(crate) fn into_finding(self) -> Finding {
        let Rule(name, category, severity, title, remedy) = *self.rule;
        let rule = format!("{}/{name}", self.language.rule_prefix());
        let finding = Finding::new(rule, category, severity, title).remedy(remedy);
        // A fix repeats its line, and is stored.
        let has_no_secret =
            |fix: &String| scan_secrets::redact(&TextFile::new("", fix)).text() == fix;
        Finding {
            fix: self.fix.filter(has_no_secret),
            is_marked: is_ignored(self.file, self.line),
            ..finding.at(self.file, self.line)
        }
    }
}

/// Returns the matches that start on some lines, outside tests.
pub(crate) fn check<'a>(source: &Source<'a>, lines: &LineSet, tests: &LineSet) -> Vec<Hit<'a>> {
    let (mut hits, mut ancestors) = (Vec::<Hit<'a>>::new(), Vec::new());
    let (file, language) = (source.file, source.language);
    for (node, depth) in
        walk(source.root()).filter(|(node, _)| node.is_named() && !lines.is_empty())
    {
        ancestors.truncate(depth);
        let (line, site) = (
            line(node),
            Site {
                source,
                node,
                ancestors: &ancestors,
            },
        );
        if lines.contains(line)
            && !tests.contains(line)
            && hits.len() < MAX_FILE_FINDINGS
            && hits.last().is_none_or(|hit| hit.line != line)
            && let Some((rule, fix)) = site.repeated_call().or_else(|| site.pattern())
        {
            hits.push(Hit {
                rule,
                language,
                file,
                line,
                fix,
            });
        }
        ancestors.push(node);
    }
    hits
}

/// Reports the first merge conflict that a change leaves in a file, outside strings and comments.
pub(crate) fn conflict(change: &ChangedFile, source: Option<&Source<'_>>) -> Option<Finding> {
    let file = change.new.as_ref()?;
    let is_prose = [".md", ".mdx", ".rst", ".adoc", ".txt"]
        .iter()
        .any(|it| file.path.ends_with(it));
    if grammar::language(&file.path).is_none() && (is_prose || is_test_path(&file.path)) {
        return None;
    }
    let starts = change
        .added
        .lines()
        .filter(|line| file.line(*line).starts_with("<<<<<<< "));
    let starts = starts.take(MAX_FILE_FINDINGS).filter(|line| {
        let offset = file.line(*line).as_ptr().addr() - file.text().as_ptr().addr();
        let node = source.and_then(|it| it.root().descendant_for_byte_range(offset, offset + 1));
        let kind = node.map_or("", |node| node.kind());
        !kind.contains("string") && !kind.contains("comment")
    });
    let start = starts.min_by_key(|line| is_ignored(file, *line))?;
    let mut rest = (start..=file.line_count()).map(|line| file.line(line));
    let is_whole = rest.any(|it| it == "=======") && rest.any(|it| it.starts_with(">>>>>>> "));
    let mut finding = Finding::new(
        "quality/conflict-marker",
        Category::Logic,
        Severity::High,
        "A merge conflict was not resolved",
    );
    finding.is_marked = is_ignored(file, start);
    is_whole.then(|| {
        finding
            .remedy("Keep the right lines and remove the markers.")
            .at(file, start)
    })
}

/// A node and its context.
struct Site<'a> {
    source: &'a Source<'a>,
    node: Node<'a>,
    ancestors: &'a [Node<'a>],
}

impl<'a> Site<'a> {
    #[rustfmt::skip]
    fn pattern(&self) -> Match {
        use Language::{Go, Java, JavaScript, Python, Rust, TypeScript};
        let (text, field) = (self.source.text(self.node), |name| self.field(name));
        let rule = match (self.source.language, self.node.kind()) {
            (Python, "default_parameter" | "typed_default_parameter")
                if ["[]", "{}", "set()", "list()", "dict()"].contains(&field("value")) => DEFAULT,
            (Python, "except_clause") if text.starts_with("except:") && !words(text).any(|it| it == "raise") => {
                return Some((EXCEPT, self.replace(self.node.child(0)?, "except Exception")));
            }
            (Python, "call") if ["breakpoint()", "pdb.set_trace()", "ipdb.set_trace()"].contains(&text) => DEBUG,
            (Python, "call") if field("function") == "sum" && text.ends_with(", [])") => SUM,
            (Python, "comparison_operator") | (Java, "binary_expression") => return self.comparison(),
            (JavaScript | TypeScript, "debugger_statement") => {
                let is_alone = self.source.file.line(line(self.node)).trim() == text;
                return Some((DEBUG, (is_alone && self.parent() == "statement_block").then(String::new)));
            }
            (JavaScript | TypeScript, "binary_expression")
                if field("right") == "NaN" && ["==", "===", "!=", "!=="].contains(&field("operator")) => NAN,
            (JavaScript | TypeScript, "spread_element") if self.spreads_accumulator() == Some(true) => SPREAD,
            (JavaScript | TypeScript | Java, "catch_clause") if is_empty_block(field("body")) => {
                let name = words(text).skip(1).last()?;
                let is_meant = ["_", "ignore", "expected", "unused"].iter().any(|it| name.starts_with(it));
                (!is_meant).then_some(SWALLOWED)?
            }
            (Go, "if_statement") if field("condition") == "err != nil" && field("alternative").is_empty()
                && is_empty_block(field("consequence")) => SWALLOWED,
            (Go, "defer_statement") if self.enclosing_loop().is_some() => DEFER,
            (Go, "assignment_statement") | (Java, "assignment_expression")
                if field("operator") == "+=" && self.extends_string() == Some(true) => CONCATENATION,
            (Rust, "macro_invocation") if field("macro") == "dbg" => DEBUG,
            (Rust, "call_expression") if text.ends_with(".collect::<Vec<_>>().len()") => COLLECT,
            _ => return None,
        };
        Some((rule, None))
    }

    /// Matches an expensive call in a loop.
    fn repeated_call(&self) -> Match {
        let arguments = self.node.child_by_field_name("arguments")?;
        let callee = self.between(self.node, arguments);
        let grammar = grammar::of(self.source.language);
        let calls = |names: &[&str]| {
            names.iter().any(|it| {
                callee
                    .strip_suffix(it)
                    .is_some_and(|rest| !rest.ends_with(is_word))
            })
        };
        let mut rules = [
            (grammar.regexes, REGEX),
            (grammar.queries, QUERY),
            (grammar.requests, REQUEST),
        ]
        .into_iter();
        let (rule, enclosing) = (
            rules.find(|(names, _)| calls(names))?.1,
            self.enclosing_loop()?,
        );
        if rule.0 == REGEX.0 {
            let pattern = arguments.named_child(0)?;
            let is_constant = pattern.kind().contains("string")
                && !children(pattern)
                    .iter()
                    .any(|it| matches!(it.kind(), "interpolation" | "template_substitution"));
            return is_constant.then_some((rule, None));
        }
        // Loops that retry, poll or read pages do not pass an element to the call.
        let header = self.between(enclosing, enclosing.child_by_field_name("body")?);
        let header = header
            .get(..header.len().min(MAX_LOOP_BYTES))?
            .to_lowercase();
        let is_batched = [
            "batch",
            "chunk",
            "page",
            "retr",
            "attempt",
            "migrat",
            "statement",
        ]
        .iter()
        .any(|it| header.contains(it));
        let clause = enclosing
            .named_child(0)
            .filter(|it| it.kind().ends_with("_clause"))
            .unwrap_or(enclosing);
        let variables = ["left", "pattern", "name", "initializer", "init"]
            .map(|it| self.source.field_text(clause, it));
        let mut variables = variables
            .into_iter()
            .filter(|it| it.len() < MAX_LOOP_BYTES)
            .flat_map(words)
            .take(4);
        let call = Some(self.source.text(self.node)).filter(|it| it.len() < MAX_LOOP_BYTES)?;
        let uses_element = variables.any(|name| words(call).any(|it| it == name));
        // JavaScript does not wait for a call unless it says so.
        let waits = self.source.language.rule_prefix() != "javascript"
            || self.parent() == "await_expression";
        (uses_element && waits && !is_batched).then_some((rule, None))
    }

    /// Matches a comparison with `None`, or with a string by identity.
    fn comparison(&self) -> Match {
        let [left, right] = children(self.node)[..] else {
            return None;
        };
        let operator = self
            .source
            .file
            .text()
            .get(left.end_byte()..right.start_byte())?
            .trim();
        let is_negated = matches!(operator, "!=" | "is not");
        let [a, b] = [left, right].map(|it| self.source.text(it));
        // Query builders overload `==`, but their results are not conditions.
        let is_condition = [
            "if_statement",
            "elif_clause",
            "while_statement",
            "boolean_operator",
        ]
        .contains(&self.parent());
        let not = if is_negated { "!" } else { "" };
        let (rule, fixed) = match (left.kind(), operator, right.kind()) {
            (_, "==", "none") if is_condition => (NONE, format!("{a} is None")),
            (_, "!=", "none") if is_condition => (NONE, format!("{a} is not None")),
            (_, "is", "string") => (IDENTITY, format!("{a} == {b}")),
            (_, "is not", "string") => (IDENTITY, format!("{a} != {b}")),
            (_, "==" | "!=", "string_literal") => (IDENTITY, format!("{not}{b}.equals({a})")),
            ("string_literal", "==" | "!=", _) => (IDENTITY, format!("{not}{a}.equals({b})")),
            _ => return None,
        };
        Some((rule, self.replace(self.node, &fixed)))
    }

    /// Returns whether the node copies the first parameter of a callback of `reduce`.
    fn spreads_accumulator(&self) -> Option<bool> {
        let index = self.ancestors.iter().rposition(|it| self.is_function(it))?;
        let call = self.ancestors.get(index.checked_sub(2)?)?;
        let accumulator = self.ancestors[index]
            .child_by_field_name("parameters")?
            .named_child(0)?;
        let name = self.source.text(
            accumulator
                .child_by_field_name("pattern")
                .unwrap_or(accumulator),
        );
        let is_reduce = self
            .source
            .field_text(*call, "function")
            .ends_with(".reduce");
        Some(
            is_reduce
                && self.parent() != "arguments"
                && self.source.text(self.node).strip_prefix("...")? == name,
        )
    }

    /// Returns whether the node appends text to a variable from outside its loop, as the loop's first use of it.
    fn extends_string(&self) -> Option<bool> {
        let (before, name) = (
            self.between(self.enclosing_loop()?, self.node),
            self.field("left"),
        );
        let value = self.field("right");
        let is_text =
            value.starts_with('"') || value.ends_with('"') || value.starts_with("fmt.Sprint");
        Some(
            is_text
                && name.chars().all(is_word)
                && before.len() < MAX_LOOP_BYTES
                && !words(before).any(|it| it == name),
        )
    }

    /// Returns the innermost loop of the same function whose body has the node.
    fn enclosing_loop(&self) -> Option<Node<'a>> {
        let local = self
            .ancestors
            .iter()
            .rev()
            .take_while(|it| !self.is_function(it));
        let mut loops =
            local.filter(|it| grammar::of(self.source.language).loops.contains(&it.kind()));
        let start = self.node.start_byte();
        loops
            .find(|it| {
                it.child_by_field_name("body")
                    .is_some_and(|body| body.byte_range().contains(&start))
            })
            .copied()
    }

    fn is_function(&self, node: &Node<'_>) -> bool {
        grammar::of(self.source.language)
            .functions
            .contains(&node.kind())
            || matches!(
                node.kind(),
                "lambda"
                    | "lambda_expression"
                    | "closure_expression"
                    | "async_block"
                    | "static_item"
            )
    }

    fn parent(&self) -> &'a str {
        self.ancestors.last().map_or("", |it| it.kind())
    }

    fn field(&self, name: &str) -> &'a str {
        self.source.field_text(self.node, name)
    }

    /// Returns the text from the start of one node to the start of another.
    fn between(&self, first: Node<'_>, second: Node<'_>) -> &'a str {
        self.source
            .file
            .text()
            .get(first.start_byte()..second.start_byte())
            .unwrap_or_default()
    }

    /// Returns the line of a node with the node replaced, unless it has several lines.
    fn replace(&self, node: Node<'_>, text: &str) -> Option<String> {
        let (start, end) = (node.start_position(), node.end_position());
        let old = (start.row == end.row).then_some(self.source.file.line(line(node)))?;
        Some([old.get(..start.column)?, text, old.get(end.column..)?].concat())
    }
}

fn is_empty_block(text: &str) -> bool {
    text.trim_start_matches('{').trim_start() == "}"
}
