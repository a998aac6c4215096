/**
 * Writes the nodes of a ZooKeeper into the service, with their data, ACLs, versions and zxids. The
 * importer is a gateway without clients.
 */
import { randomBytes } from 'node:crypto';
import { Follower, type FollowerOptions } from '../chain/follower.ts';
import type { Lane } from '../chain/sequencer.ts';
import { superIdentity } from '../state/acl.ts';
import type { Result } from '../state/execute.ts';
import type { Operation } from '../state/operations.ts';
import { limits } from '../state/state.ts';
import { type Node, nodeBytes, type Tree } from '../state/tree.ts';
import { JuteWriter, toBlob } from '../wire/jute.ts';
import { configPath, isInSubtree, systemPaths } from '../wire/paths.ts';
import { codes, opcodes } from '../wire/protocol.ts';
import { ImportError, type ZooKeeperState } from './read-folder.ts';

const sessionTimeoutMs = 60_000;
const nodesPerRound = 2_000;
/** The import ends when a bundle has waited for this long and no block has arrived. */
const silenceMsMax = 20_000;

/** Resolves to the number of imported nodes. An import that was interrupted can be repeated. */
export async function importZooKeeper(
  source: ZooKeeperState,
  options: FollowerOptions,
  onProgress: (imported: number, total: number) => void = () => {},
): Promise<number> {
  // Quotas count their subtrees when they are created. The config names the old servers.
  const isSystem = ({ path }: Node): boolean => isInSubtree(path, '/zookeeper');
  const nodes = [
    ...source.nodes.filter((node) => !isSystem(node)),
    ...source.nodes.filter((node) => isSystem(node) && node.path !== configPath),
  ];
  if (nodes.reduce((sum, node) => sum + nodeBytes(node), 0) > limits.treeBytes)
    throw new ImportError('the nodes take more memory than the limit of the service, 1 GiB');
  const follower = await Follower.open(options);
  const { submit, stop } = startSubmitting(follower);
  try {
    const passwordHash = toBlob(randomBytes(32));
    const connect = { passwordHash, timeoutMs: sessionTimeoutMs, identities: [superIdentity] };
    const { session } = await submit({ kind: 'connect', session: 0, ...connect });
    const close = new JuteWriter().int(opcodes.closeSession).finish();
    const foreign = findForeignNode(follower.replica.state.tree, nodes);
    for (let at = 0; foreign === undefined && at < nodes.length; at += nodesPerRound) {
      const round = nodes.slice(at, at + nodesPerRound);
      const results = await Promise.all(
        round.map((node) => submit({ kind: 'import', session, zxid: source.zxid, node })),
      );
      const failed = results.findIndex(({ code }) => code !== codes.ok);
      if (failed >= 0)
        throw new ImportError(
          `${round[failed]!.path} was not imported: code ${results[failed]!.code}`,
        );
      onProgress(at + round.length, nodes.length);
    }
    await submit({ kind: 'request', session, bytes: close });
    if (foreign !== undefined)
      throw new ImportError(
        `the service is in use: ${foreign} was written by a client. Import into a new network`,
      );
    return nodes.length;
  } finally {
    stop();
    await follower.close();
  }
}

/** The path of a node that is neither new nor from this import. */
function findForeignNode(tree: Tree, nodes: readonly Node[]): string | undefined {
  const byPath = new Map(nodes.map((node) => [node.path, node]));
  const isForeign = ({ path, czxid, mzxid, pzxid, aversion }: Node): boolean => {
    if (systemPaths.includes(path) && mzxid + pzxid === 0 && aversion <= 0) return false;
    const own = byPath.get(path);
    return (
      own?.czxid !== czxid ||
      own.mzxid !== mzxid ||
      own.pzxid !== pzxid ||
      own.aversion !== aversion
    );
  };
  return tree.nodes().findLast(isForeign)?.path;
}

/** `submit` rejects if the orderers do not respond. */
function startSubmitting(follower: Follower) {
  const lane: Lane = [];
  const rejecters = new Set<(error: Error) => void>();
  const timer = setTimeout(() => {
    const error = new ImportError(
      `the orderers confirm nothing (${follower.selector.lastFailure})`,
    );
    for (const reject of rejecters) reject(error);
  }, silenceMsMax);
  follower.start({ onEvent() {}, onConfirmed() {}, onBlockEnd: () => timer.refresh() });
  const submit = (operation: Operation): Promise<Result> =>
    new Promise((resolve, reject) => {
      rejecters.add(reject);
      follower.sequencer.submit(lane, operation, (result) => {
        rejecters.delete(reject);
        resolve(result);
      });
    });
  return { submit, stop: () => clearTimeout(timer) };
}
