/** The requests of a restart to a REST orderer. */
import { toBase64, toHex } from '../../base/text.ts';
import { ProblemError, readBody, request } from '../../client/transport/request.ts';
import { fetchStoredBlock } from '../../client/transport/stored-blocks.ts';
import { headerHash, parseBlockHeader } from '../../ledger/block.ts';
import { approveRestart } from '../../ledger/config/operator-restart.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { fromUtf8 } from '../../ledger/protobuf.ts';
import { approveBlocks } from '../../orderer/restart/block-keeper.ts';
import { type Line, stepTimeoutMs } from '../../orderer/restart/operator/contact.ts';
import type { Answer, Step } from '../../orderer/restart/steps.ts';
import { fetchReport } from '../client/installations.ts';
import { fetchChain, fetchCluster, fetchHealth } from '../network/health.ts';

const responseBytesMax = 150 << 20;
/** Without the role operator, a channel that is not `hardened` can still be restarted by a file. */
const unsupportedCodes = ['not-found', 'not-an-operator', 'no-credentials'];

/** `url`: the base URL of the channel there. */
export const restLine = (url: string, administrator: Signer): Line => ({
  address: url,
  send: (body, timeoutMs) =>
    send(`${url}/v1/restart/steps`, body, timeoutMs).catch((error) => {
      if (!(error instanceof ProblemError && unsupportedCodes.includes(error.code))) throw error;
    }),
  askEarlierVersion: (step) => askEarlierVersion(url, administrator, step),
});

/** A consortium has no earlier versions. Another member's orderer answers only questions. */
export const memberLine = (url: string, route: 'steps' | 'questions'): Line => ({
  address: url,
  send: (body, timeoutMs) => send(`${url}/v1/restart/${route}`, body, timeoutMs),
  askEarlierVersion: () => Promise.reject(new Error('its answer is empty')),
});

async function send(url: string, body?: Uint8Array, timeoutMs: number = stepTimeoutMs.other) {
  const response = await request(url, {
    signal: AbortSignal.timeout(timeoutMs),
    ...(body && { type: 'application/octet-stream', body }),
  });
  return JSON.parse(fromUtf8(await readBody(response, responseBytesMax)));
}

async function askEarlierVersion(
  url: string,
  administrator: Signer,
  { kind, number = 0, blocks = [] }: Step,
): Promise<Answer> {
  const route = `${url}/v1/restart`;
  const fetchBlock = (at: number) =>
    fetchStoredBlock(`${url}/v1`, at, AbortSignal.timeout(stepTimeoutMs.other));
  const fetchChallenge = async () => Buffer.from((await fetchState(url)).challenge, 'hex');
  switch (kind) {
    case 'state':
      return { state: await fetchState(url) };
    case 'block':
      return { blocks: [toBase64(await fetchBlock(number))] };
    case 'report':
      return { report: await send(`${route}/blocks`) };
    case 'check':
      return { verdict: await send(`${route}/blocks`, encodeList(blocks)) };
    case 'abstain':
    case 'sign': {
      if (kind === 'abstain' && !(await send(`${route}/blocks`)).mayVote) return {};
      const configBlock = await fetchBlock(Number((await fetchChain(url)).lastConfigBlock));
      const epoch = headerHash(nodeCrypto.sha256, parseBlockHeader(configBlock)!);
      const scope = { epoch, challenge: await fetchChallenge() };
      const approval = toHex(approveBlocks(nodeCrypto, administrator, blocks, scope));
      const verdict = await send(`${route}/blocks?approvals=${approval}`, encodeList(blocks));
      return { verdict, why: verdict.why };
    }
    case 'announce': {
      const approval = approveRestart(
        nodeCrypto,
        administrator,
        blocks[0]!,
        await fetchChallenge(),
      );
      await send(`${route}?approval=${toHex(approval)}`, blocks[0]);
      return {};
    }
    case 'append':
      for (const block of blocks) await send(route, block);
      return {};
    default:
      // These versions list no configs, and follow the longest chain by themselves.
      return {};
  }
}

/** The challenge is empty if the orderer accepts a restart block only as a file. */
async function fetchState(url: string) {
  const [health, chain, cluster, report] = await Promise.all([
    fetchHealth(url),
    fetchChain(url),
    fetchCluster(url),
    fetchReport(url),
  ]);
  if (health === undefined || report.kind === 'silent') throw new Error('it does not respond');
  const installation = report.kind === 'reported' ? report.installation : undefined;
  const { counter } = installation ?? cluster;
  return {
    ...{ consenter: cluster.self, challenge: installation?.restartChallenge ?? '', serial: 0 },
    ...{ height: Number(chain.height), tip: chain.tip, seenHeight: 0, isConfigInForce: true },
    isRecovering: health.checks['recovering']?.status !== 'pass',
    hasVotingQuorum: health.checks['quorum']?.status === 'pass',
    ...(counter && { counter }),
  };
}
