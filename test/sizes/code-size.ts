/** Measures the projects in characters of code. White space and comments do not count, so that explaining costs nothing. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sourceProjects } from '../support/projects.ts';
import { productFolders, root } from '../support/sources.ts';

export type Ceilings = {
  readonly projects: Readonly<Record<string, number>>;
  /** The sum of all projects in version 0.5.0, which later versions are not to exceed. */
  readonly sumOfRelease: number;
};

export const ceilings: Ceilings = JSON.parse(
  readFileSync(join(root, 'projects/ceilings.json'), 'utf8'),
);

/** Literals come before comments, because a `//` or `/*` in one begins no comment. */
const literalOrComment = new RegExp(
  [
    /('(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"|`(?:[^`\\]|\\.)*`)/,
    // A slash begins a regular expression only where no value precedes it.
    /((?<=(?:[=(,:[!&|?]|=>|return)\s*)\/(?![/*])(?:[^/[\\\n]|\\.|\[(?:[^\]\\\n]|\\.)*\])+\/)/,
    /\/\/.*|\/\*[\s\S]*?\*\//,
  ]
    .map(({ source }) => source)
    .join('|'),
  'g',
);

export function sizeOf(path: string, text: string): number {
  const code = path.endsWith('.sh')
    ? text.replace(/^\s*#.*/gm, '')
    : text.replace(literalOrComment, '$1$2');
  return code.replace(/\s/g, '').length;
}

/** The product's files with code, except the generated types. */
export const codeFiles = productFolders
  .flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((file) =>
      join(folder, file),
    ),
  )
  .filter((path) => /(?<!\.d)\.(ts|mjs|cjs|cc|h|css|sh)$/.test(path));

/** By the name of the project. */
export function measureProjects(): Map<string, number> {
  const sizeOfFile = (path: string) => sizeOf(path, readFileSync(join(root, path), 'utf8'));
  return new Map(
    sourceProjects.map(({ name, has }) => [
      name,
      codeFiles.filter(has).reduce((sum, path) => sum + sizeOfFile(path), 0),
    ]),
  );
}
