/** Assigns the samples of V8's profiler to the stages of a transaction's way through an orderer. */

export type ProfileNode = {
  readonly id: number;
  readonly callFrame: { readonly functionName: string; readonly url: string };
  /** Samples in this function itself. */
  readonly hitCount?: number | undefined;
  readonly children?: readonly number[] | undefined;
};

/**
 * Files in other folders serve several stages, as
 * those for formats and hashes do: their samples belong to the caller.
 */
const foldersByStage = {
  'HTTP and REST': ['api/', 'fabric/', 'orderer/api-adapter/'],
  admission: ['orderer/admission/'],
  payload: ['orderer/payload/'],
  consensus: ['orderer/consensus/', 'orderer/replica/'],
  journal: ['orderer/journal/'],
  blocks: ['orderer/blocks/'],
  ledger: ['ledger/store/'],
  'transparency log': ['proofs/'],
  transport: ['orderer/transport/', 'rdma-binding/'],
  signatures: ['orderer/verification/'],
};
type Stage = keyof typeof foldersByStage | 'other JavaScript' | 'garbage collection' | 'event loop';

const sharedFiles = /^(ledger|orderer\/(encoding|runtime))\//;
const signatureFunctions = /^#?(sign|verify)/i;

/** The stage of a function of the project; undefined if that of the caller counts. */
function stageOf({ functionName, url }: ProfileNode['callFrame']): Stage | undefined {
  const [, path] = /\/out\/((?:api|fabric|ledger|orderer|proofs|rdma-binding)\/.*)/.exec(url) ?? [];
  if (path === undefined) return undefined;
  if (path.startsWith('ledger/crypto/') && signatureFunctions.test(functionName))
    return 'signatures';
  const [stage] =
    Object.entries(foldersByStage).find(([, folders]) =>
      folders.some((each) => path.startsWith(each)),
    ) ?? [];
  return (stage as Stage | undefined) ?? (sharedFiles.test(path) ? undefined : 'other JavaScript');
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
  // V8 records at most 255 frames of a stack, which bounds the recursion.
  const visit = (node: ProfileNode, caller?: Stage): void => {
    const { callFrame, hitCount = 0, children = [] } = node;
    const isHttp = /^node:(_http|internal\/http)/.test(callFrame.url);
    const stage = stageOf(callFrame) ?? caller ?? (isHttp ? 'HTTP and REST' : undefined);
    const counted = stageByState.get(callFrame.functionName) ?? stage ?? 'other JavaScript';
    if (counted !== 'idle') counts.set(counted, (counts.get(counted) ?? 0) + hitCount);
    for (const id of children) visit(byId.get(id)!, stage);
  };
  if (nodes[0] !== undefined) visit(nodes[0]);
  return counts;
}
