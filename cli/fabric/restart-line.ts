/** The requests of a restart to Fabric's admin ports, and the config from which their chains are verified. */
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { toBase64, toHex } from '../../base/text.ts';
import { lastConfigOf } from '../../client/light/configs.ts';
import { headerHash, parseBlockHeader } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { empty } from '../../ledger/protobuf.ts';
import type { AcceptedLosses } from '../../orderer/restart/choose-blocks.ts';
import { Contact, thisMachine } from '../../orderer/restart/operator/contact.ts';
import { Surveyor } from '../../orderer/restart/operator/survey.ts';
import type { Answer, Step } from '../../orderer/restart/steps.ts';
import { repeatUntil } from '../terminal/progress.ts';
import type { ParticipationClient } from './participation.ts';
import { isSameBlock, toRoot } from './witnesses.ts';

type Ports = {
  readonly channel: string;
  readonly orderers: readonly ParticipationClient[];
  readonly acceptedLosses: AcceptedLosses;
};

/** An orderer refuses while it opens the channel. */
const openingTimeoutMs = 60_000;
/** For the way back to a config that all have. A liar could delay each step of it. */
const searchTimeoutMs = 30_000;

export async function openSurveyor(ports: Ports): Promise<Surveyor> {
  const { channel, orderers, acceptedLosses } = ports;
  const trust = await repeatUntil(performance.now() + openingTimeoutMs, () => findRoot(ports));
  const contacts = orderers.map((client) => {
    const send = (request: Uint8Array) => client.takeRestartStep(channel, request);
    const askEarlierVersion = (step: Step) => askByEarlierRoutes(client, channel, step);
    return new Contact({ address: client.address, send, askEarlierVersion }, thisMachine, []);
  });
  return new Surveyor({ ...thisMachine, ...trust, lost: [], acceptedLosses }, contacts);
}

/**
 * The commands for Fabric have no block 0. So they trust the newest config that more than half of the orderers have
 * which the operator has named. A single one could forge it, and list its own key as that of its counter.
 *
 * But those may have been restored from a backup of an abandoned chain, and the intact orderer could then show no
 * chain at all. With `hardened` the restart would go on without it, so the root goes back to a config that all have.
 */
async function findRoot({ channel, orderers }: Ports) {
  const askAll = (fetch: (client: ParticipationClient) => Promise<Uint8Array>) =>
    Promise.all(orderers.map((client) => fetch(client).catch(() => empty)));
  const fetchCommon = async (number: number) => {
    const blocks = await askAll((client) => client.block(channel, number));
    const count = (block: Uint8Array) => blocks.filter((each) => isSameBlock(each, block)).length;
    const bytes = blocks.find((block) => 2 * count(block) > orderers.length);
    return bytes && { bytes, isUnanimous: count(bytes) === orderers.length };
  };
  const fetchConfig = async (number: number) => {
    const found = await fetchCommon(number);
    return found && attempt(() => ({ ...toRoot(found.bytes), ...found }));
  };
  const newest = await askAll((client) => client.configBlock(channel));
  const first = await fetchCommon(0);
  const numbers = newest.flatMap((block) => parseBlockHeader(block)?.number ?? []);
  for (const number of new Set([...numbers.sort((a, b) => b - a), 0])) {
    let config = await fetchConfig(number);
    if (first === undefined || config === undefined) continue;
    const deadlineMs = performance.now() + searchTimeoutMs;
    while (!config.isUnanimous && config.block > 0 && performance.now() < deadlineMs) {
      const before = await fetchCommon(config.block - 1);
      const earlier = await fetchConfig(lastConfigOf(before?.bytes ?? empty) ?? 0);
      if (!earlier?.settings.hardened || earlier.block >= config.block) break;
      config = earlier;
    }
    return {
      root: config,
      genesis: toHex(headerHash(nodeCrypto.sha256, parseBlockHeader(first.bytes)!)),
    };
  }
  throw new Failure(
    newest.some((block) => block.length === 0) ? 'rejected' : 'unverified',
    `No more than half of the named orderers serve the same config of "${channel}".`,
  );
}

async function askByEarlierRoutes(
  client: ParticipationClient,
  channel: string,
  { kind, number = 0, blocks = [] }: Step,
): Promise<Answer> {
  switch (kind) {
    case 'state': {
      const found = await client.state(channel);
      if (found === undefined)
        throw new Error('it has not joined the channel, or its version cannot restart one');
      const { counter, ...state } = found;
      return {
        state: { ...state, challenge: '', serial: 0, seenHeight: 0, ...(counter && { counter }) },
      };
    }
    case 'block':
      return { blocks: [toBase64(await client.block(channel, number))] };
    case 'report':
      return { report: await client.votedBlocks(channel) };
    case 'check':
      return { verdict: await client.checkVotedBlocks(channel, blocks, false) };
    case 'abstain':
    case 'sign': {
      if (kind === 'abstain' && !(await client.votedBlocks(channel)).mayVote) return {};
      const verdict = await client.checkVotedBlocks(channel, blocks, true);
      return verdict.why === undefined ? { verdict } : { why: verdict.why };
    }
    case 'append':
      await client.append(channel, blocks);
      return {};
    default:
      // These versions list no configs, and follow the longest chain by themselves.
      return {};
  }
}
