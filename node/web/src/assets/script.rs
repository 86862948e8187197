//! Joins the page's modules into one script. A browser takes longer for fifty requests than for all else on the first screen.
//!
//! Each module becomes a function that returns its exports, and runs when it is first imported. This works line by line,
//! which is enough for the forms that `tests/web/eslint.config.js` allows and Prettier writes.

const LOADER: &str = include_str!("../../page/loader.js");

/// Returns a script that has all `modules`, given by name and source, and runs `entry`.
pub(super) fn join(modules: &[(&str, &str)], entry: &str) -> String {
    let mut script = LOADER.to_owned();
    for (name, source) in modules {
        script.push_str(&definition(name, source));
    }
    script.push_str(&format!("requireModule(\"{entry}\");\n"));
    script
}

fn definition(name: &str, source: &str) -> String {
    let mut body = String::new();
    let mut exports = Vec::new();
    for mut line in code_lines(source) {
        if let Some(declaration) = line.strip_prefix("export ") {
            exports.extend(declared_name(declaration));
            line = declaration;
        }
        body.push_str(rewrite_imports(line).trim_start());
        body.push('\n');
    }
    let exports = exports.join(", ");
    format!("defineModule(\"{name}\", (importNow, importLater) => {{\n{body}return {{ {exports} }};\n}});\n")
}

/// Returns the lines without the comments that stand on lines of their own. They are a third of the page.
fn code_lines(source: &str) -> Vec<&str> {
    let mut lines = Vec::new();
    let mut is_in_comment = false;
    for mut line in source.lines() {
        if is_in_comment || line.trim_start().starts_with("/*") {
            let after_comment = line.split_once("*/").map(|(_, rest)| rest);
            is_in_comment = after_comment.is_none();
            line = after_comment.unwrap_or_default();
        }
        let is_code = !line.is_empty() && !line.trim_start().starts_with("//");
        if is_code {
            lines.push(line);
        }
    }
    lines
}

/// Returns `load` for `async function load() {`.
fn declared_name(declaration: &str) -> Option<&str> {
    let is_keyword = |word: &str| matches!(word, "async" | "class" | "const" | "function" | "function*");
    declaration.split([' ', '(']).find(|word| !is_keyword(word))
}

/// Turns imports into calls of the loader. A long list of names ends on a later line, which begins with its brace.
fn rewrite_imports(line: &str) -> String {
    let is_static_import = line.starts_with("import {") || line.starts_with("} from \"");
    if !is_static_import {
        return line.replace("import(\".", "importLater(\".");
    }
    let line = line.replacen("import {", "const {", 1);
    let line = line.replacen("} from ", "} = importNow(", 1);
    line.replacen("\";", "\");", 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn module_becomes_a_function_that_returns_its_exports() {
        let source = r#"// About it.
import { a } from "./a.js";
import {
  b,
} from "../b.js";

/**
 * @type {import("./types.js").Open}
 */
export async function open(url) {
  /** @type {Dialog} */ (a).close("https://example.org/*");
  return (await import("./c.js")).c(url, b);
}
export const LIMIT = 3;
"#;
        let expected = r#"defineModule("x/y.js", (importNow, importLater) => {
const { a } = importNow("./a.js");
const {
b,
} = importNow("../b.js");
async function open(url) {
(a).close("https://example.org/*");
return (await importLater("./c.js")).c(url, b);
}
const LIMIT = 3;
return { open, LIMIT };
});
"#;
        assert_eq!(definition("x/y.js", source), expected);
    }
}
