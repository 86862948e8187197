// The start of the one script into which the program joins all other modules. See `src/assets/script.rs`.

/** @typedef {(importNow: (path: string) => object, importLater: (path: string) => Promise<object>) => object} Definition */

/** @type {Map<string, Definition>} The modules that have not begun to run. */
const moduleDefinitions = new Map();
/** @type {Map<string, object>} */
const moduleExports = new Map();

/** @type {(name: string, definition: Definition) => void} */
export function defineModule(name, definition) {
  moduleDefinitions.set(name, definition);
}

/**
 * Returns a module's exports. The first call runs the module.
 * @type {(name: string) => object}
 */
export function requireModule(name) {
  const known = moduleExports.get(name);
  if (known) return known;
  const definition = moduleDefinitions.get(name);
  if (!definition) throw new Error(`${name} is missing, has failed, or is part of an import cycle`);
  moduleDefinitions.delete(name);
  const importNow = (/** @type {string} */ path) => requireModule(resolveModule(name, path));
  const exported = definition(importNow, (path) => Promise.resolve(path).then(importNow));
  moduleExports.set(name, exported);
  return exported;
}

/** @type {(importer: string, path: string) => string} */
function resolveModule(importer, path) {
  const segments = importer.split("/").slice(0, -1);
  for (const segment of path.split("/")) {
    if (segment === "..") segments.pop();
    else if (segment !== ".") segments.push(segment);
  }
  return segments.join("/");
}
