/**
 * The mark of an unfinished import. The first write of an import replaces the node /zookeeper with
 * the mark, and its last write puts the real node there. The mark is a negative `czxid`, which no
 * client can cause.
 */
import { type Node, newNode, type Tree } from './tree.ts';

export const importMarkPath = '/zookeeper';

/** `zxid`: no imported node has a higher one. */
export function createImportMark(zxid: number): Node {
  const mark = newNode(importMarkPath, 'An import is unfinished.', 0, 0);
  mark.czxid = -1 - zxid;
  return mark;
}

/** The zxid of the mark; undefined if no import is unfinished. */
export function unfinishedImportZxid(tree: Tree): number | undefined {
  const czxid = tree.get(importMarkPath)?.czxid ?? 0;
  return czxid < 0 ? -1 - czxid : undefined;
}
