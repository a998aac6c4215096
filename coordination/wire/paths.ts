/** Paths of nodes, by ZooKeeper's rules. */

export const quotaRoot = '/zookeeper/quota';
export const configPath = '/zookeeper/config';
/** These always exist. */
export const systemPaths: readonly string[] = ['/', '/zookeeper', quotaRoot, configPath];

/** ZooKeeper has no limit but that of a frame. This one bounds the depth of the tree. */
export const pathLengthMax = 8_192;

/** Control characters, characters beyond U+FFFF or for private use, and special ones. */
const forbiddenCharacter = /[^\u0020-\u007e\u00a0-\ud7ff\uf900-\uffef]/;
/** A name that is empty, `.` or `..`. */
const forbiddenName = /\/\.{0,2}(\/|$)/;

export function isValidPath(path: string): boolean {
  if (path === '/') return true;
  if (path[0] !== '/' || path.length > pathLengthMax) return false;
  return !forbiddenCharacter.test(path) && !forbiddenName.test(path);
}

/** The root is its own parent. */
export const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/')) || '/';

export const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);

export const childPath = (parent: string, name: string): string =>
  parent === '/' ? `/${name}` : `${parent}/${name}`;

/** True for `root` and for all paths below it. */
export function isInSubtree(path: string, root: string): boolean {
  if (!path.startsWith(root)) return false;
  return root === '/' || path.length === root.length || path[root.length] === '/';
}

/** By UTF-16 code units, which is the order of the bytes for valid paths. */
export function compareText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

/** The number at the end of a sequential node; undefined for other names. */
export function sequenceOf(name: string): number | undefined {
  return /\d{10}$/.test(name) ? Number(name.slice(-10)) : undefined;
}
