/** Assigns the samples of V8's profiler to the stages of a transaction's way through an orderer. */

export type ProfileNode = {
  readonly id: number;
  readonly callFrame: { readonly functionName: string; readonly url: string };
  /** Samples in this function itself. */
  readonly hitCount?: number | undefined;
  readonly children?: readonly number[] | undefined;
};

export type Stage =
  | 'HTTP and REST'
  | 'admission'
  | 'payload'
  | 'consensus'
  | 'journal'
  | 'blocks'
  | 'ledger'
  | 'transparency log'
  | 'transport'
  | 'signatures'
  | 'other JavaScript'
  | 'garbage collection'
  | 'event loop';

/**
 * Stages by the path of a file in the project. Files that are not listed serve several stages, as
 * those for formats and hashes do: their samples belong to the caller.
 */
const stageByPath: readonly (readonly [prefix: string, stage: Stage])[] = [
  ['api/', 'HTTP and REST'],
  ['fabric/', 'HTTP and REST'],
  ['orderer/api-adapter/', 'HTTP and REST'],
  ['orderer/admission/', 'admission'],
  ['orderer/payload/', 'payload'],
  ['orderer/consensus/', 'consensus'],
  ['orderer/replica/', 'consensus'],
  ['orderer/journal/', 'journal'],
  ['orderer/blocks/', 'blocks'],
  ['ledger/store/', 'ledger'],
  ['proofs/', 'transparency log'],
  ['orderer/transport/', 'transport'],
  ['rdma-binding/', 'transport'],
  ['orderer/verification/', 'signatures'],
];
const sharedFiles = /^(ledger|orderer\/(encoding|runtime))\//;
const signatureFunctions = /^#?(sign|verify)/i;

/** The stage of a function of the project; undefined if that of the caller counts. */
function stageOf({ functionName, url }: ProfileNode['callFrame']): Stage | undefined {
  const [, path] = /\/out\/((?:api|fabric|ledger|orderer|proofs|rdma-binding)\/.*)/.exec(url) ?? [];
  if (path === undefined) return undefined;
  if (path.startsWith('ledger/crypto/') && signatureFunctions.test(functionName))
    return 'signatures';
  const stage = stageByPath.find(([prefix]) => path.startsWith(prefix))?.[1];
  return stage ?? (sharedFiles.test(path) ? undefined : 'other JavaScript');
}

/** What V8 did instead of running a function. */
const stageByState: ReadonlyMap<string, Stage | 'idle'> = new Map([
  ['(idle)', 'idle'],
  ['(garbage collector)', 'garbage collection'],
  ['(program)', 'event loop'],
]);

/** Number of samples by stage. Each belongs to the innermost function that has a stage. */
export function countSamples(nodes: readonly ProfileNode[]): Map<Stage, number> {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const counts = new Map<Stage, number>();
  const pending: { readonly node: ProfileNode; readonly caller: Stage | undefined }[] = [];
  const [root] = nodes;
  if (root !== undefined) pending.push({ node: root, caller: undefined });
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    const { callFrame, hitCount = 0, children = [] } = next.node;
    const ownStage = stageOf(callFrame) ?? next.caller;
    const isHttp = ownStage === undefined && /^node:(_http|internal\/http)/.test(callFrame.url);
    const stage = isHttp ? 'HTTP and REST' : ownStage;
    const counted = stageByState.get(callFrame.functionName) ?? stage ?? 'other JavaScript';
    if (counted !== 'idle') counts.set(counted, (counts.get(counted) ?? 0) + hitCount);
    for (const id of children) pending.push({ node: byId.get(id)!, caller: stage });
  }
  return counts;
}
