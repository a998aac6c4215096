/**
 * Quotas, as ZooKeeper keeps them: clients write the limits of the subtree /p to the node
 * /zookeeper/quota/p/zookeeper_limits, and the service counts in zookeeper_stats beside it. Both have
 * texts such as `count=5,bytes=-1=;countHardLimit=9`.
 */
import { JuteReader, toBuffer } from '../../ledger/coordination/jute.ts';
import { isInSubtree, parentOf, quotaRoot } from '../wire/paths.ts';
import { opcodes } from '../wire/protocol.ts';
import { copyNode, dataLength, type Node, type Tree } from './tree.ts';
import { readOpcode, readParts } from './write-requests.ts';

const limitsName = '/zookeeper_limits';
const statisticsName = '/zookeeper_stats';

export const isQuotaStatistics = (path: string): boolean =>
  isInSubtree(path, quotaRoot) && path.endsWith(statisticsName);

/** A client may fill the node of a limit with a megabyte, and each write below it reads that node. */
const parsedValues = new WeakMap<Node, Record<string, number>>();

/** −1 if the node does not have it. */
function readValue(node: Node, name: string): number {
  const values = parsedValues.get(node) ?? {};
  parsedValues.set(node, values);
  if (values[name] === undefined) {
    const pair = node.data?.split(/[,;]/).find((each) => each.startsWith(`${name}=`));
    values[name] = Number(/=(-?\d{1,15})(=|$)/.exec(pair ?? '')?.[1] ?? -1);
  }
  return values[name];
}

/** The nodes of the nearest quota that covers the path. */
function findQuota(tree: Tree, path: string): { limits: Node; statistics: Node } | undefined {
  if (tree.childrenOf(quotaRoot).size === 0) return undefined;
  for (let root = path; root !== '/'; root = parentOf(root)) {
    const limits = tree.get(quotaRoot + root + limitsName);
    const statistics = limits && tree.get(quotaRoot + root + statisticsName);
    if (limits !== undefined) return statistics && { limits, statistics };
  }
  return undefined;
}

/** True if this many more nodes and bytes at the path exceed a hard limit. */
export function exceedsQuota(tree: Tree, path: string, count: number, bytes: number): boolean {
  const quota = findQuota(tree, path);
  if (quota === undefined) return false;
  const exceeds = (name: string, limitName: string, added: number): boolean => {
    const limit = readValue(quota.limits, limitName);
    return added > 0 && limit >= 0 && readValue(quota.statistics, name) + added > limit;
  };
  return exceeds('count', 'countHardLimit', count) || exceeds('bytes', 'byteHardLimit', bytes);
}

/** The new statistics of a quota, after the path has got this many more nodes and bytes. */
export function quotaStatistics(
  tree: Tree,
  path: string,
  count: number,
  bytes: number,
): Node | undefined {
  if (count > 0 && isQuotaStatistics(path)) {
    const root = path.slice(quotaRoot.length, -statisticsName.length);
    const paths = tree.get(root) === undefined ? [] : tree.subtree(root);
    const total = paths.reduce((sum, each) => sum + dataLength(tree.get(each)), 0);
    return withUsage(tree.get(path)!, paths.length, total);
  }
  const statistics = findQuota(tree, path)?.statistics;
  if (statistics === undefined) return undefined;
  const used = (name: string): number => readValue(statistics, name);
  return withUsage(statistics, used('count') + count, used('bytes') + bytes);
}

/** ZooKeeper's own commands create one quota with each request. */
const newQuotasMax = 4;

/**
 * The request (opcode and body) that a gateway has ordered in place of this one. A new quota counts its
 * whole subtree, so that a `multi` with thousands of them would occupy every gateway for hours. The
 * rules for old blocks cannot change: such a request loses its parts here, and gets the code −5.
 */
export function limitNewQuotas(request: Uint8Array): Uint8Array {
  const { opcode, bodyAt } = readOpcode(request);
  if (opcode !== opcodes.multi || !toBuffer(request).includes(statisticsName)) return request;
  const parts = readParts(new JuteReader(request.subarray(bodyAt))) ?? [];
  const quotas = parts.filter(({ kind, path }) => kind === 'create' && isQuotaStatistics(path));
  return quotas.length > newQuotasMax ? request.subarray(0, bodyAt) : request;
}

function withUsage(statistics: Node, count: number, bytes: number): Node {
  const node = copyNode(statistics);
  node.data = `count=${count},bytes=${bytes}`;
  return node;
}
