/**
 * The requests of an operator's restart, and how both sides know that nobody between them has changed or replayed
 * one. A liar has seen the operator's token, and may even relay all requests to another orderer.
 *
 *     request: a list of  the list of approvals · the head, as JSON · the blocks
 */
import type { RestartAnswerJson } from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { toHex } from '../../base/text.ts';
import { approvalsMax } from '../../ledger/config/approval.ts';
import type { Crypto, Signer } from '../../ledger/crypto-interface.ts';
import { encodeList, splitList } from '../../ledger/envelope.ts';
import { empty, fromUtf8, toUtf8 } from '../../ledger/protobuf.ts';

/** The rank of a voted block that is known to be decided. It is above every view. */
export const decidedRank = 2 ** 32;
/** A report has no more than one request can carry. The next report has the rest. */
export const reportMax = { blocks: 1_000, bytes: 24 << 20 } as const;

export const headersPerAnswer = 1_000;

/**
 * These change nothing. `block` asks for the block `number`, `configs` for the config blocks after it, and `headers`
 * for the blocks before it, without their content.
 */
const questions = ['state', 'block', 'configs', 'headers', 'report', 'check'] as const;
/**
 * These need the administrators, or in a consortium the orderer's own key.
 * `follow` lets the orderer copy the chain up to the block `number` with the hash
 * `tip`. Without a tip, it revokes that order.
 */
const orders = ['follow', 'abstain', 'sign', 'announce', 'append'] as const;
export const stepKinds = [...questions, ...orders];

export type Step = {
  readonly kind: (typeof stepKinds)[number];
  readonly number?: number;
  readonly tip?: string;
  readonly blocks?: readonly Uint8Array[];
};

export type StepRequest = Step & {
  readonly nonce: string;
  /** An order holds for this consenter, and for the process and the epoch that its challenge names. */
  readonly consenter: number;
  readonly challenge: string;
  /** An orderer refuses an order after a later one. A liar could have held it back in an earlier run. */
  readonly serial: number;
};

export type Answer = Omit<RestartAnswerJson, 'claim'>;

const headBytesMax = 1_000;

export const isOrder = ({ kind }: Step): boolean => orders.some((each) => each === kind);

const approvedBytes = ({ sha256 }: Crypto, parts: readonly Uint8Array[]): Uint8Array =>
  toUtf8(`verbatim/restart-step/1 ${toHex(sha256(encodeList(parts)))}`);

export function encodeRequest(
  crypto: Crypto,
  { blocks = [], ...head }: StepRequest,
  administrators: readonly Signer[],
): Uint8Array {
  const parts = [toUtf8(JSON.stringify(head)), ...blocks];
  const approvers = isOrder(head) ? administrators : [];
  const approvals = approvers.map((signer) => signer.sign(approvedBytes(crypto, parts)));
  return encodeList([encodeList(approvals), ...parts]);
}

/** Undefined if it is malformed. `approved`: the bytes that the approvals must have signed. */
export function parseRequest(crypto: Crypto, bytes: Uint8Array) {
  const [list = empty, head = empty, ...blocks] = splitList(bytes, reportMax.blocks + 2) ?? [];
  const approvals = splitList(list, approvalsMax);
  if (approvals === undefined || head.length > headBytesMax) return undefined;
  const json: StepRequest = Object(attempt(() => JSON.parse(fromUtf8(head))));
  const { kind, number = 0, tip = '', nonce, consenter, challenge, serial } = json;
  const isValid =
    stepKinds.includes(kind) &&
    [number, consenter, serial].every((each) => Number.isSafeInteger(each) && each >= 0) &&
    [tip, nonce, challenge].every((each) => typeof each === 'string');
  if (!isValid) return undefined;
  const request = { kind, number, tip, nonce, consenter, challenge, serial, blocks };
  return { ...request, approvals, approved: approvedBytes(crypto, [head, ...blocks]) };
}

/**
 * Each answer comes with a claim of the orderer (`ledger/claim.ts`) for this nonce. Any reader can get a claim for a
 * nonce in hex, so this one has a prefix.
 */
export const nonceOfAnswer = ({ sha256 }: Crypto, request: Uint8Array, answer: Answer): string =>
  `restart:${toHex(sha256(sha256(request), toUtf8(JSON.stringify(answer))))}`;
