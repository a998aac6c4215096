/** Finds where a stream begins, while a status can still tell the application that its position is pruned or abandoned. */
import type { HeaderJson } from '../../api/formats/json-types.ts';
import type { KnownBlock } from '../../api/formats/positions.ts';
import { type Problem, problem } from '../../api/http/errors.ts';
import type { BlockName } from '../../client/arguments.ts';
import type { Client } from '../../client/client.ts';
import { onProblem } from '../../client/transport/request.ts';
import type { Link } from './feed.ts';

export type Start = {
  /** The first block. If the chain has not reached that, the block that follows the newest one. */
  readonly link: Link;
  /** Undefined if that block does not exist yet. */
  readonly hash: string | undefined;
};

const findHeader = (client: Client, name: BlockName): Promise<HeaderJson | undefined> =>
  client.header(name).catch(onProblem({ 'no-such-block': undefined }));

/** `known`: the block of the application's position, which is the first one or the one before it. */
export async function findStart(
  client: Client,
  from: BlockName,
  known: KnownBlock | undefined,
): Promise<Start | Problem> {
  const start = await locate(client, from);
  const { number, previousHash } = start.link;
  if (known === undefined) return start;
  if (known.number === number && known.hash === start.hash) return start;
  if (known.number === number - 1 && known.hash === previousHash) return start;
  return problem('history-replaced', `The chain lacks block ${known.number} of the position.`);
}

async function locate(client: Client, from: BlockName): Promise<Start> {
  let header = await findHeader(client, from);
  if (header === undefined) {
    const latest = await client.header('latest');
    const link = { number: Number(latest.number) + 1, previousHash: latest.hash };
    // The chain may have reached the block meanwhile.
    if (typeof from !== 'number' || from < link.number) header = await findHeader(client, from);
    if (header === undefined) return { link, hash: undefined };
  }
  const { number, previousHash, hash } = header;
  return { link: { number: Number(number), previousHash }, hash };
}

/** False also if the block is pruned, because nothing then speaks for it. */
export const isInChain = (client: Client, { number, hash }: KnownBlock): Promise<boolean> =>
  findHeader(client, number).then((header) => header?.hash === hash, onProblem({ pruned: false }));
