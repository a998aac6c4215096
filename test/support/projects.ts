/** Reads the TypeScript projects in `projects/`. A project's name is its path there, such as `core` or `tests/core`. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { root } from './sources.ts';

export type Project = {
  readonly name: string;
  /** `path`: of a file, from the root of the repository. */
  has(path: string): boolean;
};

function readProject(name: string): Project {
  const file = join(root, 'projects', `${name}.json`);
  const { include, exclude = [] } = JSON.parse(readFileSync(file, 'utf8'));
  const patternOf = (entry: string): RegExp => {
    const path = relative(root, join(dirname(file), entry));
    return new RegExp(`^${path.replaceAll('.', '\\.').replace('*', '[^/]*')}(/|$)`);
  };
  const [included, excluded]: RegExp[][] = [include.map(patternOf), exclude.map(patternOf)];
  const has = (path: string) =>
    included!.some((each) => each.test(path)) && !excluded!.some((each) => each.test(path));
  return { name, has };
}

function readProjects(folder: string): Project[] {
  return readdirSync(join(root, 'projects', folder))
    .filter((file) => file.endsWith('.json') && file !== 'options.json')
    .map((file) => readProject(join(folder, file.replace('.json', ''))));
}

export const sourceProjects = readProjects('');
export const testProjects = readProjects('tests');
