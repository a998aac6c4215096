/** Keeps the blocks that only the journals of stopped REST channels have (`restart-plan.ts`). */
import { readBody, request } from '../../api/client/request.ts';
import { toHex } from '../../base/text.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { fromUtf8 } from '../../ledger/protobuf.ts';
import { approveBlocks } from '../../orderer/restart/block-keeper.ts';
import { certifyBlocks } from '../../orderer/restart/certify-blocks.ts';
import {
  endVotes,
  type PlanOptions,
  planRestart,
  type RestartPeer,
  type RestartPlan,
} from '../../orderer/restart/restart-plan.ts';
import type { Administration } from '../channel/administration.ts';
import { fetchConfig, findAdministrator } from '../channel/config-change.ts';
import { repeatUntil } from '../terminal/progress.ts';
import { fetchChallenge, postBlock, type Survivor, statusTimeoutMs } from './rest-block.ts';
import { describePlan, lossFailure, refusalFailure } from './losses.ts';

/** An orderer verifies the signature of each transaction in the blocks. */
const requestTimeoutMs = 120_000;
const responseBytesMax = 100 << 20;

/**
 * Carries out one plan for each channel, and returns them. Throws a Failure at a loss that is not accepted, before
 * it has changed any channel. `isSigned`: an interrupted command has signed the restart block, so nothing is kept in its place.
 */
export async function keepVotedBlocks(
  channels: readonly { readonly survivors: readonly Survivor[]; readonly isSigned: boolean }[],
  adminKey: Administration['adminKey'],
  options: PlanOptions & { readonly isDryRun: boolean },
): Promise<RestartPlan[]> {
  const planned = [];
  for (const { survivors, isSigned } of channels) {
    const config = await fetchConfig(survivors.map(({ url }) => url));
    const { signer } = findAdministrator(config, adminKey);
    const peers = isSigned
      ? []
      : survivors.map((survivor) => restartPeerOf(survivor, signer, config.hash));
    const stopped = { config, peers };
    const plan = await planRestart(stopped, options);
    // The plan after `abstain` says the same again.
    if (options.isDryRun || plan.next !== 'abstain')
      for (const line of describePlan(config.channel, plan, options.isDryRun)) console.error(line);
    planned.push({ stopped, ...plan });
  }
  if (options.isDryRun) return planned;
  const losses = planned.flatMap((plan) => plan.losses);
  if (planned.some(({ next }) => next === 'stop')) throw lossFailure(losses, options.round > 0);
  const advice =
    'Run the same command again. Only if an orderer keeps refusing because it is faulty, name it with --replace: that gives up what only it has.';
  for (const plan of planned) {
    const { stopped, next, kept } = plan;
    if (next === 'abstain') {
      // After a config among the voted blocks, the orderers need a moment to begin its epoch.
      await repeatUntil(performance.now() + (options.round > 0 ? statusTimeoutMs : 0), async () => {
        const refusals = await endVotes(plan);
        if (refusals.length > 0) throw refusalFailure(stopped.config.channel, refusals, advice);
      });
    } else if (next === 'keep') {
      const { certified, refusals } = await certifyBlocks(stopped, kept);
      if (certified < kept.length) throw refusalFailure(stopped.config.channel, refusals, advice);
    }
  }
  return planned;
}

/** `administrator` approves the blocks that the orderer is to sign in `epoch`. */
function restartPeerOf(survivor: Survivor, administrator: Signer, epoch: Uint8Array): RestartPeer {
  const send = async (query: string, blocks?: readonly Uint8Array[]) => {
    const response = await request(`${survivor.url}/v1/restart/blocks${query}`, {
      signal: AbortSignal.timeout(requestTimeoutMs),
      ...(blocks && { type: 'application/octet-stream', body: encodeList(blocks) }),
    });
    return JSON.parse(fromUtf8(await readBody(response, responseBytesMax)));
  };
  return {
    id: survivor.id,
    report: () => send(''),
    check: (blocks) => send('', blocks),
    async sign(blocks) {
      const challenge = await fetchChallenge(survivor);
      if (challenge === undefined) throw new Error('it does not report its installation');
      const approval = approveBlocks(nodeCrypto, administrator, blocks, { epoch, challenge });
      return send(`?approvals=${toHex(approval)}`, blocks);
    },
    async append(blocks) {
      for (const block of blocks) await postBlock(survivor, '', block);
    },
  };
}
