/**
 * Writes the nodes of a ZooKeeper into the service, with their data, ACLs, versions and zxids. From the
 * first write to the last, the tree has a mark (`state/import-mark.ts`), and gateways do not serve it.
 */

import { JuteWriter } from '../../ledger/coordination/jute.ts';
import type { FollowerOptions } from '../chain/follower.ts';
import { OperatorError } from '../chain/operator-error.ts';
import { OperatorLink } from '../chain/operator-link.ts';
import { isSuper, superIdentity } from '../state/acl.ts';
import { createImportMark, importMarkPath, unfinishedImportZxid } from '../state/import-mark.ts';
import type { Operation } from '../state/operations.ts';
import { isQuotaStatistics } from '../state/quota.ts';
import { expiryOf } from '../state/sessions.ts';
import { type Node, newNode, Tree } from '../state/tree.ts';
import { configPath, isInSubtree, parentOf, quotaRoot, systemPaths } from '../wire/paths.ts';
import { anyVersion, codes, opcodes } from '../wire/protocol.ts';
import { checkSource, type Finding } from './check.ts';
import type { ZooKeeperState } from './read-folder.ts';

export type ImportOptions = {
  /** Accepts findings of the severity `risk`. */
  readonly isForced?: boolean | undefined;
  /** Ends after the checks. */
  readonly isCheckOnly?: boolean | undefined;
  readonly onWarning?: (text: string) => void;
  readonly onProgress?: (written: number, total: number) => void;
};

const sessionTimeoutMs = 60_000;
const nodesPerRound = 2_000;

/**
 * Resolves to the number of imported nodes. An import that was interrupted can be repeated, also from
 * other files: it writes only what differs.
 */
export function importZooKeeper(
  source: ZooKeeperState,
  follower: FollowerOptions,
  options: ImportOptions = {},
): Promise<number> {
  // The config names the old servers. Quotas come last: they count their subtrees when they are created.
  const isQuota = ({ path }: Node): boolean => isInSubtree(path, quotaRoot);
  const kept = source.nodes.filter(({ path }) => path !== configPath);
  const ordered = [...kept.filter((node) => !isQuota(node)), ...kept.filter(isQuota)];
  const nodes = new Map(ordered.map((node) => [node.path, node]));
  return OperatorLink.use(follower, async (link) => {
    const { tree, limits } = link.state;
    judge(checkSource(source, limits), options);
    refuseUsedService(findForeignNode(tree, nodes, unfinishedImportZxid(tree)));
    const isComplete = findDifference(tree, nodes) === undefined;
    if (!options.isCheckOnly && !isComplete) await writeNodes(link, source.zxid, nodes, options);
    return nodes.size;
  });
}

function judge(findings: readonly Finding[], { isForced, onWarning }: ImportOptions): void {
  const isFatal = ({ severity }: Finding): boolean =>
    severity === 'error' || (severity === 'risk' && !isForced);
  for (const finding of findings) if (!isFatal(finding)) onWarning?.(finding.text);
  const lines = findings
    .filter(isFatal)
    .map(
      ({ severity, text }) =>
        `\n- ${text}${severity === 'risk' ? '; or accept this with --force' : ''}`,
    );
  if (lines.length > 0)
    throw new OperatorError(`nothing was written, because of:${lines.join('.')}`);
}

const comparedFields = Object.keys(newNode('', null, 0, 0)) as (keyof Node)[];

/** The service computes the data of a quota's statistics itself. */
const isSameNode = (own: Node | undefined, node: Node): boolean =>
  comparedFields.every(
    (field) => own?.[field] === node[field] || (field === 'data' && isQuotaStatistics(node.path)),
  );

/** A path at which the tree is not that of the ZooKeeper. */
function findDifference(tree: Tree, nodes: ReadonlyMap<string, Node>): string | undefined {
  const isDifferent = (node: Node): boolean => !isSameNode(tree.get(node.path), node);
  const isExtra = ({ path }: Node): boolean => !nodes.has(path) && !systemPaths.includes(path);
  return (tree.nodes().find(isExtra) ?? [...nodes.values()].find(isDifferent))?.path;
}

/**
 * A node that a client has written, and that the import would overwrite or delete. `markZxid`: of an
 * earlier import that is unfinished.
 */
function findForeignNode(
  tree: Tree,
  nodes: ReadonlyMap<string, Node>,
  markZxid: number | undefined,
): Node | undefined {
  const initial = Tree.initial();
  const isForeign = (node: Node): boolean => {
    // Gateways of version 0.2 do not know the mark, and take writes during an import.
    if (markZxid !== undefined) return node.mzxid > markZxid;
    if (node.czxid < 0 || isSameNode(initial.get(node.path), node)) return false;
    const own = nodes.get(node.path);
    const fields = ['czxid', 'mzxid', 'pzxid', 'aversion'] as const;
    return fields.some((field) => own?.[field] !== node[field]);
  };
  return tree.nodes().findLast(isForeign);
}

function refuseUsedService(foreign: Node | undefined): void {
  if (foreign === undefined) return;
  throw new OperatorError(
    `the service is in use: ${foreign.path} was written by a client, or by an import of other files. Import into a new network`,
  );
}

async function writeNodes(
  link: OperatorLink,
  sourceZxid: number,
  nodes: ReadonlyMap<string, Node>,
  { onProgress }: ImportOptions,
): Promise<void> {
  const { tree } = link.state;
  const session = await link.openSession(sessionTimeoutMs, [superIdentity]);
  await endOtherImports(link, session);
  const earlierZxid = unfinishedImportZxid(tree);
  const zxid = Math.max(sourceZxid, earlierZxid ?? 0);
  const store = (node: Node): Operation => ({ kind: 'import', session, zxid, node });
  const remove = ({ path }: Node): Operation => {
    const bytes = new JuteWriter().int(opcodes.delete).text(path).int(anyVersion).finish();
    return { kind: 'request', session, bytes };
  };
  const unmarked = tree.get(importMarkPath)!;
  await submitAll(link, [createImportMark(zxid)], store);
  // Clients could write until the mark was there.
  const foreign = findForeignNode(tree, nodes, earlierZxid);
  if (foreign !== undefined) await submitAll(link, [unmarked], store);
  refuseUsedService(foreign);
  await submitAll(link, findLeftovers(tree, nodes), remove);
  const isMissing = (node: Node): boolean =>
    node.path !== importMarkPath && !isSameNode(tree.get(node.path), node);
  await submitAll(link, [...nodes.values()].filter(isMissing), store, onProgress);
  const changed = findDifference(
    tree,
    new Map(nodes).set(importMarkPath, tree.get(importMarkPath)!),
  );
  if (changed !== undefined)
    throw new OperatorError(
      `${changed} was changed during the import. Stop all gateways of version 0.2, and repeat it`,
    );
  await submitAll(link, [nodes.get(importMarkPath) ?? Tree.initial().get(importMarkPath)!], store);
  await link.closeSession(session);
}

/**
 * What an interrupted import of other files has left that cannot be overwritten, children first. Quotas
 * are among it, so that they count their subtrees again.
 */
function findLeftovers(tree: Tree, nodes: ReadonlyMap<string, Node>): Node[] {
  const paths = new Set<string>();
  for (const path of tree.subtree('/')) {
    const isLeft =
      nodes.get(path)?.ttlMs !== tree.get(path)!.ttlMs ||
      isInSubtree(path, quotaRoot) ||
      paths.has(parentOf(path));
    if (isLeft && !systemPaths.includes(path)) paths.add(path);
  }
  return Array.from(paths, (path) => tree.get(path)!).reverse();
}

/** An earlier import that still runs would overwrite nodes after this one has ended. */
async function endOtherImports(link: OperatorLink, own: number): Promise<void> {
  for (const session of [...link.state.sessions.values()]) {
    const { id, identities } = session;
    // A client with all permissions has its address as another identity.
    if (id >= own || identities.length !== 1 || !isSuper(identities)) continue;
    const { code } = await link.submit(expiryOf(link.state, session));
    if (code === codes.badVersion) throw new OperatorError('another import is running');
  }
}

async function submitAll(
  link: OperatorLink,
  nodes: readonly Node[],
  operationOf: (node: Node) => Operation,
  onProgress?: ImportOptions['onProgress'],
): Promise<void> {
  for (let at = 0; at < nodes.length; at += nodesPerRound) {
    const round = nodes.slice(at, at + nodesPerRound);
    const results = await Promise.all(round.map((node) => link.submit(operationOf(node))));
    const failed = results.findIndex(({ code }) => code !== codes.ok);
    const code = results[failed]?.code;
    if (code === codes.sessionExpired)
      throw new OperatorError('another import has taken over, or this one has paused for a minute');
    if (code !== undefined)
      throw new OperatorError(`${round[failed]!.path} was not imported: code ${code}`);
    onProgress?.(at + round.length, nodes.length);
  }
}
