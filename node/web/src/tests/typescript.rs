//! Generates the page's `types.d.ts` from the declarations of the operations, and from the source of the types that they name.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use syn::{Attribute, Fields, FnArg, GenericArgument, Item, LitStr, Pat, PathArguments, ReturnType, Signature, Type};

/// Where types are looked up, in this order.
const FOLDERS: [&str; 13] = [
    "src",
    "src/desktop",
    "src/guests",
    "src/remote",
    "src/teams",
    "src/lists",
    "src/submit",
    "../src/model",
    "../src/model/inbox",
    "../../crdt/src/sync/replica",
    "../client/src/base",
    "../client/src/base/markup",
    "../client/src/rpc/hooks",
];
const STRINGS: [&str; 10] =
    ["str", "String", "Key", "HexKey", "AuthorId", "RoomName", "Fingerprint", "Multiaddr", "PostToken", "Code"];
const NUMBERS: [&str; 5] = ["u8", "u16", "u32", "u64", "usize"];

struct Generator {
    sources: BTreeMap<String, Item>,
    /// The types that are named, and not yet defined.
    wanted: BTreeSet<String>,
    defined: BTreeMap<String, String>,
}

/// Returns the file for these verbs and their signatures.
pub(super) fn generate(web: &Path, operations: &BTreeMap<&str, &str>) -> String {
    let mut generator = Generator { sources: sources(web), wanted: ["Push".into()].into(), defined: BTreeMap::new() };
    let mut text =
        "// Generated from the declarations in Rust, where they are documented. Keys are hex, and sort as strings.\n\
                    // To update it: INSTA_UPDATE=always cargo test --lib page_types\n\nexport interface Operations {\n"
            .to_owned();
    for (verb, signature) in operations {
        text += &format!("  \"{verb}\": {};\n", generator.operation(&syn::parse_str(signature).unwrap()));
    }
    while let Some(name) = generator.wanted.pop_first() {
        if !generator.defined.contains_key(&name) {
            let definition = generator.definition(&name);
            generator.defined.insert(name, definition);
        }
    }
    let types = generator.defined.iter().map(|(name, definition)| format!("export type {name} = {definition};\n"));
    text + "}\n\n" + &types.collect::<String>()
}

fn sources(web: &Path) -> BTreeMap<String, Item> {
    let mut sources = BTreeMap::new();
    let entries = FOLDERS.iter().flat_map(|folder| fs::read_dir(web.join(folder)).unwrap());
    let paths = entries.map(|entry| entry.unwrap().path());
    for path in paths.filter(|path| path.extension().is_some_and(|extension| extension == "rs")) {
        for item in syn::parse_file(&fs::read_to_string(path).unwrap()).unwrap().items {
            if let Item::Struct(syn::ItemStruct { ident, .. }) | Item::Enum(syn::ItemEnum { ident, .. }) = &item {
                sources.entry(ident.to_string()).or_insert(item);
            }
        }
    }
    sources
}

/// Returns the options in `#[serde(…)]`, with their values.
fn serde_options(attributes: &[Attribute]) -> BTreeMap<String, String> {
    let mut options = BTreeMap::new();
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("serde")) {
        let parsed = attribute.parse_nested_meta(|option| {
            let value = option.value().and_then(|value| value.parse::<LitStr>()).map(|text| text.value());
            options.insert(option.path.require_ident()?.to_string(), value.unwrap_or_default());
            Ok(())
        });
        parsed.unwrap();
    }
    options
}

fn snake_case(name: &str) -> String {
    let part = |c: char| if c.is_uppercase() { format!("_{}", c.to_lowercase()) } else { c.to_string() };
    name.chars().map(part).collect::<String>().trim_start_matches('_').to_owned()
}

fn object(fields: &[String]) -> String {
    if fields.is_empty() { "{}".to_owned() } else { format!("{{ {} }}", fields.join("; ")) }
}

impl Generator {
    fn operation(&mut self, signature: &Signature) -> String {
        let mut arguments = Vec::new();
        for argument in &signature.inputs {
            let FnArg::Typed(argument) = argument else { continue };
            let of = self.type_of(&argument.ty);
            let Pat::Ident(name) = &*argument.pat else { continue };
            let is_optional = of.ends_with("| null") || serde_options(&argument.attrs).contains_key("default");
            arguments.push(format!("{}{}: {of}", name.ident, if is_optional { "?" } else { "" }));
        }
        let result =
            if let ReturnType::Type(_, result) = &signature.output { self.type_of(result) } else { "null".into() };
        format!("{{ takes: {}; returns: {result} }}", object(&arguments))
    }

    fn type_of(&mut self, of: &Type) -> String {
        let last = match of {
            Type::Reference(reference) => return self.type_of(&reference.elem),
            Type::Tuple(tuple) => {
                let mut elements = Vec::new();
                for element in &tuple.elems {
                    elements.push(self.type_of(element));
                }
                return format!("[{}]", elements.join(", "));
            }
            Type::Path(path) => path.path.segments.last().unwrap(),
            _ => panic!("this generator does not know a type of this form"),
        };
        let inner = if let PathArguments::AngleBracketed(list) = &last.arguments
            && let GenericArgument::Type(inner) = &list.args[0]
        {
            self.type_of(inner)
        } else {
            String::new()
        };
        match &*last.ident.to_string() {
            "Option" => format!("{inner} | null"),
            "Vec" if inner.contains('|') => format!("({inner})[]"),
            "Vec" => format!("{inner}[]"),
            "Box" | "Secret" => inner,
            "bool" => "boolean".to_owned(),
            name if STRINGS.contains(&name) => "string".to_owned(),
            name if NUMBERS.contains(&name) => "number".to_owned(),
            name => {
                self.wanted.insert(name.to_owned());
                name.to_owned()
            }
        }
    }

    fn definition(&mut self, name: &str) -> String {
        let item = match self.sources.get(name).cloned() {
            Some(Item::Struct(item)) => return self.fields(&item.fields, None),
            Some(Item::Enum(item)) => item,
            _ => panic!("{name} is not defined in {FOLDERS:?}"),
        };
        let options = serde_options(&item.attrs);
        let rename_all = options.get("rename_all").map(String::as_str);
        let mut variants = Vec::new();
        for variant in &item.variants {
            let rename = serde_options(&variant.attrs).remove("rename");
            let name = match (rename, rename_all) {
                (Some(name), _) => name,
                (None, None) => variant.ident.to_string(),
                (None, Some("snake_case")) => snake_case(&variant.ident.to_string()),
                (None, Some(case)) => panic!("this generator does not know {case}"),
            };
            let definition = match (options.get("tag"), &variant.fields) {
                (Some(tag), fields) => self.fields(fields, Some(format!("{tag}: \"{name}\""))),
                (None, fields) if options.contains_key("untagged") => self.fields(fields, None),
                (None, Fields::Unit) => format!("\"{name}\""),
                (None, fields) => format!("{{ {name}: {} }}", self.fields(fields, None)),
            };
            variants.push(definition);
        }
        variants.join(" | ")
    }

    fn fields(&mut self, fields: &Fields, tag: Option<String>) -> String {
        let mut own: Vec<String> = tag.into_iter().collect();
        let mut parts = Vec::new();
        for field in fields {
            let options = serde_options(&field.attrs);
            if options.contains_key("skip") {
                continue;
            }
            let of = self.type_of(&field.ty);
            match &field.ident {
                Some(name) if !options.contains_key("flatten") => {
                    let mark = if options.contains_key("skip_serializing_if") { "?" } else { "" };
                    own.push(format!("{}{mark}: {of}", name.to_string().trim_start_matches("r#")));
                }
                _ => parts.push(of),
            }
        }
        if !own.is_empty() {
            parts.push(object(&own));
        }
        parts.join(" & ")
    }
}
