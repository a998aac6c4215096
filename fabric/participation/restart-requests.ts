/**
 * The resource `/participation/v1/channels/<name>/restart`, which Fabric's orderers do not have.
 * `verbatim fabric network restart` continues a channel with it (`docs/backup.md`):
 *
 *     GET    the state of this orderer with its readiness checks and warnings, as JSON
 *     POST   signs the restart block in the form's file `block`, or a new one if that is empty. In the
 *            fault model `hybrid`, `?counters=<key>:<instance>,…` are those that a new block lists.
 *            With `?sign=false` it only returns the block that it would sign
 *     PUT    appends the certified blocks in the file `blocks`, each preceded by its length
 *
 * and `…/restart/blocks`, with the JSON of the REST interface's `/v1/restart/blocks`:
 *
 *     GET    the blocks that follow from the journal of this orderer, and that its ledger lacks
 *     POST   checks such blocks in the file `blocks`. With `?sign=true` it signs them, too
 *
 * and `…/restart/steps`, which answers a POST with the file `step` as `/v1/restart/steps` does.
 */
import { type CounterEntry, parseCounters } from '../../ledger/counters.ts';
import { splitList } from '../../ledger/envelope.ts';
import { reportMax } from '../../orderer/restart/steps.ts';
import type { RestartSteps } from '../channels/restart-steps.ts';
import { type Answer, ApiError, answerWith, type Methods, queryOf } from './answers.ts';
import { findChannel, type ParticipationContext, readUpload } from './channel-requests.ts';

/** Fabric's limit for a message, and so for a block, with room for the form around it. */
const uploadBytesMax = 101 << 20;
const blocksMax = reportMax.blocks;
/** The servers that are reading an upload of that size. Each reads one at a time. */
const uploading = new WeakSet<ParticipationContext>();

type Step = (steps: RestartSteps) => Promise<object | string>;

function readBlocks(list: Uint8Array): Uint8Array[] {
  const blocks = splitList(list, blocksMax);
  if (blocks !== undefined) return blocks;
  throw new ApiError(400, `the file is not a list of at most ${blocksMax} blocks`);
}

function readCounters(query: URLSearchParams): CounterEntry[] | undefined {
  const text = query.get('counters');
  if (text === null) return undefined;
  const counters = parseCounters(text.split(','));
  if (counters !== undefined) return counters;
  throw new ApiError(400, 'counters must be a list of <key>:<instance>, separated by commas');
}

/** `part`: what follows `…/restart`. */
export function restartMethods(
  context: ParticipationContext,
  name: string,
  part: string | undefined,
): Methods {
  const take = async (step: Step): Promise<Answer> => {
    const channel = findChannel(context, name);
    const run = async () => step(channel.calls);
    const result = await run().catch(({ message }: Error) => message);
    if (typeof result === 'string') throw new ApiError(409, result);
    const isState = part === undefined && !(result instanceof Uint8Array);
    if (!isState) return answerWith(result);
    return answerWith({
      ...result,
      checks: channel.health.checks,
      warnings: context.readWarnings(),
    });
  };
  /** `toStep` reads the file with this name in the request's form. */
  const takeUpload =
    (file: string, toStep: (bytes: Uint8Array, query: URLSearchParams) => Step): Methods[string] =>
    async (request) => {
      findChannel(context, name);
      if (uploading.has(context))
        throw new ApiError(409, 'another request of a chain restart is under way');
      uploading.add(context);
      try {
        return await take(
          toStep(await readUpload(request, file, uploadBytesMax), queryOf(request)),
        );
      } finally {
        uploading.delete(context);
      }
    };
  if (part === '/steps') {
    const toStep =
      (bytes: Uint8Array): Step =>
      async (steps) =>
        (await steps.takeOperatorStep(bytes)) ?? 'the file is not a step of a chain restart';
    return { POST: takeUpload('step', toStep) };
  }
  if (part === '/blocks') {
    return {
      GET: () => take((steps) => steps.reportVotedBlocks()),
      POST: takeUpload('blocks', (list, query) => {
        const [blocks, signs] = [readBlocks(list), query.get('sign') === 'true'];
        return (steps) => steps.checkVotedBlocks(blocks, signs);
      }),
    };
  }
  return {
    GET: () => take((steps) => steps.restartState()),
    POST: takeUpload('block', (block, query) => {
      const [counters, signs] = [readCounters(query), query.get('sign') !== 'false'];
      return (steps) => steps.signRestart(block, counters, signs);
    }),
    PUT: takeUpload('blocks', (list) => {
      const blocks = readBlocks(list);
      return (steps) => steps.appendBlocks(blocks);
    }),
  };
}
