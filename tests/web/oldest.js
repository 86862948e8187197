// Checks the page's scripts and style sheets against the oldest browsers that the guide names, with MDN's compatibility data.

import { globSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { relative } from "node:path";

import { parse, walk } from "css-tree";
import {
  NodeFlags,
  isIdentifier,
  isRegularExpressionLiteral,
  isStringLiteralLikeNode,
  isTemplateExpression,
} from "typescript/ast";
import { API } from "typescript/sync";

const data = createRequire(import.meta.url)("@mdn/browser-compat-data");
const OLDEST = { safari: 15.4, safari_ios: 15.4, chrome: 111, chrome_android: 111, firefox: 115 };
/** What the page uses only where it is there, or what does no harm where it is not. */
const OPTIONAL = [
  /^(Notification|Touch|TouchList)\b/,
  /^(cursor|resize|overflow-anchor|overscroll-behavior)\b/,
  /^(overflow: clip|:dir)$/,
];

const page = `${import.meta.dirname}/../../node/web/page`;
const faults = new Set();
let checked = 0;

function check(place, name, feature, prefixes = []) {
  const support = feature?.__compat?.support;
  if (!support || OPTIONAL.some((optional) => optional.test(name))) return;
  checked++;
  const isSupportedBy = ([browser, oldest]) =>
    [support[browser]].flat().some(({ version_added: since, version_removed: until, prefix, ...rest }) => {
      const coversOldest = parseFloat(String(since).replace("≤", "")) <= oldest && !(parseFloat(until) <= oldest);
      return coversOldest && !rest.flags && !rest.alternative_name && (!prefix || prefixes.includes(prefix));
    });
  const lacking = Object.entries(OLDEST).filter((browser) => !isSupportedBy(browser));
  if (lacking.length) faults.add(`${place}: ${name} is not in ${lacking.map((each) => each.join(" ")).join(", ")}`);
}

/** Returns the first feature of this name below one. */
function find(feature, name) {
  const below = Object.entries(feature ?? {}).filter(([key]) => key !== "__compat");
  return feature?.[name] ?? below.map(([, each]) => find(each, name)).find(Boolean);
}

function checkScripts() {
  using compiler = new API();
  const { fileNames, options } = compiler.parseConfigFile(`${import.meta.dirname}/tsconfig.json`);
  const program = compiler.createProgram(fileNames, options);
  const { checker } = program.getProject();
  const builtIn = (name) => data.api[name] ?? data.javascript.builtins[name?.replace(/^Readonly|Constructor$/, "")];
  const visit = (node) => {
    const isFromComment = node.flags & NodeFlags.JSDoc;
    if (isFromComment) return;
    const file = node.getSourceFile();
    const place = `${relative(page, file.fileName)}:${file.getLineAndCharacterOfPosition(node.getStart()).line + 1}`;
    const isText = isRegularExpressionLiteral(node) || isStringLiteralLikeNode(node) || isTemplateExpression(node);
    if (isText && /\(\?<[=!]/.test(node.getText()))
      check(place, "lookbehind", data.javascript.regular_expressions.lookbehind_assertion);
    const declaration = isIdentifier(node) && checker.getSymbolAtLocation(node)?.declarations[0]?.resolve();
    if (declaration && program.isSourceFileDefaultLibrary(declaration.getSourceFile())) {
      // The declaration may be in a mixin, which MDN lists under each interface that has it.
      const receiver = node.parent.name === node && node.parent.expression;
      const type = receiver && checker.getNonNullableType(checker.getTypeAtLocation(receiver));
      const owners = [declaration.parent.name?.text, ...(type ? lineage(type) : []), receiver?.text, "Window"];
      const member = (owner) => builtIn(owner)?.[node.text] ?? builtIn(owner)?.[`${node.text}_static`];
      const owner = owners.find(member);
      if (owner) check(place, `${owner}.${node.text}`, member(owner));
      else check(place, node.text, builtIn(node.text));
    }
    node.forEachChild(visit);
  };
  const lineage = (type) => [type.getSymbol()?.name, ...(type.getBaseTypes() ?? []).flatMap(lineage)];
  for (const name of fileNames.filter((name) => name.endsWith(".js"))) visit(program.getSourceFile(name));
}

function checkStyles(path) {
  const { css } = data;
  walk(parse(readFileSync(path, "utf8"), { positions: true, parseCustomProperty: true }), function (node) {
    const place = `${relative(page, path)}:${node.loc?.start.line}`;
    const { name, type } = node;
    const { property } = type === "Declaration" ? node : (this.declaration ?? {});
    const prefixes = this.block?.children.some((each) => each.property === `-webkit-${property}`) ? ["-webkit-"] : [];
    if (type === "Declaration") check(place, property, css.properties[property], prefixes);
    else if (type === "Identifier" && property) {
      // MDN repeats a property's prefix as the age of its values.
      if (!prefixes.length) check(place, `${property}: ${name}`, css.properties[property]?.[name]);
    } else if (type === "Function") check(place, `${name}()`, find(css.types, name));
    else if (type === "Dimension") check(place, node.unit, css.types.length[node.unit]);
    else if (type === "Atrule") check(place, `@${name}`, css["at-rules"][name]);
    else if (type.startsWith("Pseudo")) check(place, `:${name}`, css.selectors[name]);
    else if (type === "NestingSelector" || (type === "Rule" && this.rule))
      check(place, "nesting", css.selectors.nesting);
    else if (type === "Raw") faults.add(`${place}: cannot be parsed`);
  });
}

checkScripts();
for (const name of globSync("**/*.css", { cwd: page })) checkStyles(`${page}/${name}`);
console.log([...faults, `${checked} uses of features, ${faults.size} faults`].join("\n"));
process.exitCode = faults.size > 0 || checked === 0 ? 1 : 0;
