/** Answers the requests of an operator's restart (`restart/steps.ts`), for REST and for Fabric's admin port. */
import type { RestartAnswerJson, RestartStateJson } from '../../api/formats/json-types.ts';
import { toBase64, toHex } from '../../base/text.ts';
import { encodeBlock, parseRawDataBlock } from '../../ledger/block.ts';
import { createClaim } from '../../ledger/claim.ts';
import { countApprovers } from '../../ledger/config/operator-restart.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import type { EpochManager } from '../reconfiguration/epoch-manager.ts';
import {
  type Answer,
  headersPerAnswer,
  isOrder,
  nonceOfAnswer,
  parseRequest,
} from '../restart/steps.ts';
import { withSignatures } from '../signing/orderer-signer.ts';
import { counterStatus } from './counter-status.ts';

type Request = NonNullable<ReturnType<typeof parseRequest>>;

type StepAccess = {
  /** True if the server has authenticated the operator by something that no other orderer can have seen. */
  readonly isOperatorProved: boolean;
  /** For an orderer whose ledger is older than the config that lists it. */
  readonly readOwnKey?: () => { readonly id: number; readonly signer: Signer } | undefined;
};

const configsPerAnswerMax = 16;

/**
 * Returns the function that answers a request. Its result is undefined if the request is malformed. `isFromPeer`: the
 * caller has no role here, and has only shown the key of another orderer.
 */
export function createStepHandler(epochs: EpochManager, access: StepAccess) {
  let serial = 0;

  function findSelf() {
    const { config, signer } = epochs.channel;
    const own = config.consenters[epochs.self];
    return own ? { id: own.id, signer } : access.readOwnKey?.();
  }

  function admitOrder(request: Request): string | undefined {
    const { services, config } = epochs.channel;
    // An order to follow outlasts the epochs that the orderer copies, so its revocation holds in all of them.
    const isCurrent =
      request.kind === 'follow' && request.tip === ''
        ? request.challenge.startsWith(toHex(epochs.restart.challenge))
        : request.challenge === challengeOf(epochs);
    if (!isCurrent || request.consenter !== (findSelf()?.id ?? 0))
      return 'the request is for another orderer, epoch or start';
    if (request.serial < serial) return 'a later request has overtaken this one';
    const { approved, approvals } = request;
    if (config.consortium) {
      const ownKey = services.crypto.publicKey(findSelf()?.signer.publicKeyPem ?? '');
      if (!approvals.some((each) => ownKey?.verify(approved, each)))
        return 'in a consortium, an orderer takes only orders that are signed with its own key';
    } else if (!access.isOperatorProved) {
      const { count, quorum } = countApprovers(services.crypto, config, approved, approvals);
      if (count < quorum) return `${count} administrators have approved it, and ${quorum} must`;
    }
    serial = request.serial;
    return undefined;
  }

  function admitPeer(request: Request): string | undefined {
    if (isOrder(request)) return 'another orderer may only ask questions';
    // These are costly, so a liar could slow down a running channel with them.
    const isEarly = ['report', 'check'].includes(request.kind) && !epochs.restart.hasStopped;
    return isEarly ? 'its member has not stopped this orderer' : undefined;
  }

  return async (bytes: Uint8Array, isFromPeer = false): Promise<RestartAnswerJson | undefined> => {
    const { crypto, store, configs, genesis } = epochs.channel.services;
    const request = parseRequest(crypto, bytes);
    if (request === undefined) return undefined;
    // The restart block may have come from another orderer first, and has then ended the epoch of this order.
    // Blocks that the ledger has are only compared, which needs no approval.
    const isStored = (block: Uint8Array) =>
      (parseRawDataBlock(block)?.header.number ?? store.height) < store.height;
    const { kind, blocks } = request;
    const isDone = kind === 'append' && blocks.length > 0 && blocks.every(isStored);
    const peerRefusal = isFromPeer ? admitPeer(request) : undefined;
    const refusal = peerRefusal ?? (isOrder(request) && !isDone ? admitOrder(request) : undefined);
    const result = refusal ?? (await take(epochs, request));
    const answer: Answer = {
      genesis: toHex(genesis),
      ...(kind === 'state' && { state: describe(epochs, findSelf()?.id ?? 0, serial) }),
      ...(typeof result === 'string' ? { why: result } : result),
    };
    const { height, tip, oldest } = store;
    const chain = { height, tip, oldest, configs: configs.upTo(height - 1), address: '' };
    const nonce = nonceOfAnswer(crypto, bytes, answer);
    // A liar could relay an operator's request as its own, and pass a signed refusal off as the answer to the operator.
    const self = peerRefusal === undefined ? findSelf() : undefined;
    const signed = await withSignatures((toSigner) =>
      createClaim(crypto, nonce, chain, self && { ...self, signer: toSigner(self.signer) }),
    );
    return { ...answer, claim: signed ?? createClaim(crypto, nonce, chain, undefined) };
  };
}

/** A text says why the step is refused. */
async function take(
  epochs: EpochManager,
  { kind, number, tip, blocks }: Request,
): Promise<Answer | string | undefined> {
  const { restart, configs } = epochs;
  switch (kind) {
    case 'state':
      return undefined;
    case 'block':
      return readBlocks(epochs, [number]);
    case 'configs': {
      const numbers = configs.upTo(configs.newest.block).map(({ block }) => block);
      // A config that was decided here is in the ledger before its epoch begins.
      numbers.push(epochs.channel.state.chain.lastConfigBlock, ...configs.unreadableBlocks);
      const later = [...new Set(numbers)].filter((block) => block > number);
      return readBlocks(epochs, later.sort((a, b) => a - b).slice(0, configsPerAnswerMax));
    }
    case 'headers':
      return readHeaders(epochs, number);
    case 'report':
      return { report: await restart.keeper.report() };
    case 'check':
      return { verdict: await restart.keeper.check(blocks) };
    case 'follow':
      return void epochs.fetchGuard.follow(tip === '' ? undefined : { number, hash: tip });
    case 'abstain':
      return restart.abstain();
    case 'sign': {
      const verdict = await restart.keeper.sign(blocks);
      return verdict.why ?? { verdict };
    }
    case 'announce':
      return restart.expect(blocks[0] ?? new Uint8Array(0));
    case 'append':
      return restart.append(blocks);
  }
}

async function readBlocks({ channel }: EpochManager, numbers: readonly number[]) {
  const { store } = channel.services;
  const blocks: string[] = [];
  for (const number of numbers.filter((each) => each < store.height)) {
    const found = await store.block(number);
    if (found.kind !== 'block') return `block ${number} is ${found.kind}`;
    blocks.push(toBase64(found.bytes));
  }
  return blocks.length > 0 ? { blocks } : undefined;
}

async function readHeaders({ channel }: EpochManager, height: number): Promise<Answer> {
  const { store } = channel.services;
  const from = Math.max(store.oldest, height - headersPerAnswer);
  const records = from < height ? await store.records(from, height - from) : [];
  return {
    blocks: records.map(({ header }) => toBase64(encodeBlock({ header, data: [], metadata: [] }))),
  };
}

const challengeOf = ({ restart, channel }: EpochManager): string =>
  toHex(restart.challenge) + toHex(channel.config.hash);

function describe(epochs: EpochManager, consenter: number, serial: number): RestartStateJson {
  const { channel, configs, restart, fetchGuard } = epochs;
  const { config, consensus, services } = channel;
  const { hasStopped, namedTip } = restart;
  return {
    ...{ consenter, serial, challenge: challengeOf(epochs) },
    height: services.store.height,
    tip: toHex(services.store.tip),
    isConfigInForce: configs.newest.block === config.block,
    isRecovering: consensus.recovering,
    hasVotingQuorum: restart.hasVotingQuorum,
    seenHeight: fetchGuard.seenHeight,
    ...(config.consortium && { hasStopped, ...(namedTip && { namedTip }) }),
    ...(config.faultModel.name === 'hybrid' && { counter: counterStatus(epochs) }),
  };
}
