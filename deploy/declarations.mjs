/**
 * Writes `package/index.d.ts`: the types of the package's public interface, and of nothing else,
 * in one file. It is committed, because a package that is installed from git without install scripts
 * has no compiler.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

const header = '// Generated from the sources by `npm run build`. Do not edit.';

/** Joins the declarations that the compiler wrote to `folder`, beginning with the files `entries`. */
export function joinDeclarations(folder, entries, target) {
  const files = new Map();
  const open = (file) => {
    if (!files.has(file)) files.set(file, parse(file, readDeclarations(folder, file)));
    return files.get(file);
  };
  /** Declarations by name, in the order of their first use. */
  const used = new Map();
  const addUsed = (file, text) => {
    const { declarations, imports } = open(file);
    const code = text.replace(/\/\*.*?\*\//gs, '');
    for (const [name] of code.matchAll(/\b\w+\b(?!\??:)/g)) {
      const declaration = declarations.get(name);
      if (declaration === undefined) {
        if (imports.has(name)) addUsed(imports.get(name), name);
      } else if (!used.has(name)) {
        used.set(name, declaration);
        addUsed(file, declaration.text);
      } else if (used.get(name) !== declaration) {
        throw new Error(`The package has two public types with the name ${name}.`);
      }
    }
  };
  for (const entry of entries) for (const text of open(entry).exports) addUsed(entry, text);
  const exports = entries.flatMap((entry) => open(entry).exports);
  const body = [...used.values()].map(({ comment, text }) => comment + text);
  const content = `${[header, ...body, exports.join('\n')].join('\n\n')}\n`;
  const [, hidden] = content.match(/ValueOf<typeof (\w+)>/) ?? [];
  if (hidden !== undefined) {
    throw new Error(`A public type is derived from the schema ${hidden}, which must be exported.`);
  }
  if (existsSync(target) && readFileSync(target, 'utf8') === content) return;
  writeFileSync(target, content);
}

/** Types that are derived from JSON Schemas are written out, with the descriptions as comments. */
function readDeclarations(folder, file) {
  const source = readFileSync(join(folder, file), 'utf8');
  const derived = [...source.matchAll(/(\w+) = ValueOf<typeof (\w+)>/g)];
  if (derived.length === 0) return source;
  const schemas = createRequire(import.meta.url)(join(folder, '..', file.replace('.d.ts', '.js')));
  const names = new Map(derived.map(([, name, constant]) => [schemas[constant], name]));
  return source.replace(/ValueOf<typeof (\w+)>/g, (type, constant) =>
    constant in schemas ? typeOf(schemas[constant], names) : type,
  );
}

/** `names`: of the types that are declared, by their schemas. */
function typeOf({ type = 'unknown', enum: values, items, properties, required }, names) {
  const inner = (schema) => names.get(schema) ?? typeOf(schema, names);
  if (values) return values.map((value) => `'${value}'`).join(' | ');
  if (items) return `readonly ${inner(items)}[]`;
  if (!properties) return [type].flat().join(' | ').replace('integer', 'number');
  const members = Object.entries(properties).map(([name, member]) => {
    const comment = member.description ? `/** ${member.description} */\n` : '';
    return `\n${comment}readonly ${name}${required.includes(name) ? '' : '?'}: ${inner(member)};`;
  });
  return `{${members.join('').replaceAll('\n', '\n    ')}\n}`;
}

function parse(file, source) {
  const declarations = new Map();
  const imports = new Map();
  const exports = [];
  for (const { comment, text } of statements(source)) {
    const [, names, from] = text.match(/\{(.*)\} from '(\..*)\.ts';$/) ?? [];
    if (from !== undefined) {
      const imported = join(file, '..', `${from}.d.ts`);
      for (const [name] of names.matchAll(/\w+/g)) imports.set(name, imported);
      if (text.startsWith('export')) exports.push(text.replace(/,? \} from .*/, ' };'));
      continue;
    }
    const [, name] = text.match(/\b(?:type|class|function|const|interface) (\w+)/) ?? [];
    // Schemas are not public, and their names are also words in other types, such as `'signature'`.
    const isSchema = text.includes('/json-schema.ts").Typed<');
    if (name && !isSchema) declarations.set(name, { comment, text: text.replace(/^export /, '') });
  }
  return { declarations, imports, exports };
}

/** Splits a declaration file into statements. After its first line, each line of one is indented or begins with `}`. */
function* statements(source) {
  const pattern = /(\/\*\*(?:(?!\*\/).)*\*\/\n)?^(\w[^\n]*(?:\n[ }][^\n]*)*)$/gms;
  for (const [, comment = '', text] of source.matchAll(pattern)) yield { comment, text };
}
