/** Reads the project's source files and their imports. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export type Import = {
  /** A path relative to the project's root, or the name of a package. */
  readonly to: string;
  /** `type`: an import of types only. `start`: the path of a program or worker to start. */
  readonly kind: 'value' | 'type' | 'start';
};

export type Source = {
  readonly path: string;
  readonly text: string;
  readonly imports: readonly Import[];
};

let folder = import.meta.dirname;
while (!existsSync(join(folder, 'package.json'))) folder = dirname(folder);
export const root = folder;

export const productFolders = [
  'api',
  'base',
  'bench',
  'cli',
  'client',
  'coordination',
  'counter',
  'dashboard',
  'deploy',
  'fabric',
  'ledger',
  'proofs',
  'native',
  'orderer',
  'package',
  'rdma-binding',
];

/** All TypeScript and JavaScript files in these folders. A checkout may lack those of the outer projects. */
export function sources(folders: readonly string[]): Source[] {
  return folders
    .filter((name) => existsSync(join(root, name)))
    .flatMap((name) =>
      readdirSync(join(root, name), { recursive: true, encoding: 'utf8' })
        .filter((file) => /\.(ts|mjs)$/.test(file))
        .sort()
        .map((file) => {
          const path = join(name, file);
          const text = readFileSync(join(root, path), 'utf8');
          return { path, text, imports: importsOf(path, text) };
        }),
    );
}

function importsOf(path: string, text: string): Import[] {
  const found = (pattern: RegExp, kind: Import['kind']): Import[] =>
    [...text.matchAll(pattern)].map(([, from = '']) => ({ to: resolve(path, from, kind), kind }));
  return [
    ...found(/^import type [^;'"]* from '([^']+)';$/gm, 'type'),
    ...found(/^(?:import|export) (?!type )(?:[^;'"]* from )?'([^']+)';$/gm, 'value'),
    ...found(/\bimport\('([^']+)'\)/g, 'value'),
    ...found(/\b(?:new URL\(|import\.meta\.dirname, )'([^']+\.js)'/g, 'start'),
  ];
}

function resolve(path: string, from: string, kind: Import['kind']): string {
  if (kind !== 'start') return from.startsWith('.') ? join(dirname(path), from) : from;
  return join(dirname(path), from)
    .replace(/^out\//, '')
    .replace(/\.js$/, '.ts');
}

/** The code with comments and strings replaced by spaces. */
export function codeOf({ text }: Source): string {
  const other = /\/\*[\s\S]*?\*\/|\/\/.*|'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"/g;
  return text.replace(other, (match) => match.replace(/[^\n]/g, ' '));
}
