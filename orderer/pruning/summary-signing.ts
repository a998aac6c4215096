/**
 * How the consenters of one epoch sign a summary. One that wants to prune names a height. Each other one computes the
 * summary from its own ledger, so a liar can have nothing signed that is not true of the chain. All get the
 * certificate and keep the summary, so that the next one takes only the blocks since then.
 *
 *     1  request      height u64
 *     2  signature    height u64 · length u32 · signature of the statement
 *     3  certificate  as in `summary.ts`
 */

import { equalBytes } from '../../ledger/protobuf.ts';
import type { ChainHead } from '../../ledger/verify/audit.ts';
import type { Membership } from '../../proofs/log/services.ts';
import { Waits } from '../../proofs/log/waits.ts';
import { settledHeight } from '../blocks/horizon.ts';
import { ByteReader, ByteWriter } from '../encoding/bytes.ts';
import type { Services } from '../services/services.ts';

import {
  certificateBytesMax,
  checkCertificate,
  completeDraft,
  type Draft,
  decodeCertificate,
  encodeCertificate,
  encodeStatement,
  type Summary,
  type SummaryCertificate,
  signatureBytesMax,
} from './summary.ts';

/** What makes its receiver compute a summary. */
type Task =
  | { readonly kind: 'request'; readonly height: number }
  | ({ readonly kind: 'certificate' } & SummaryCertificate);

export type SummaryMessage =
  Task | { readonly kind: 'signature'; readonly height: number; readonly signature: Uint8Array };

const kinds = [undefined, 'request', 'signature', 'certificate'] as const;

export function encodeSummaryMessage(message: SummaryMessage): Uint8Array {
  const writer = new ByteWriter().u8(kinds.indexOf(message.kind));
  if (message.kind === 'certificate') return writer.raw(encodeCertificate(message)).finish();
  writer.u64(message.height);
  return (
    message.kind === 'signature' ? writer.lengthPrefixed(message.signature) : writer
  ).finish();
}

/** Undefined if the frame is malformed. The result shares no memory with it. */
export function decodeSummaryMessage(frame: Uint8Array): SummaryMessage | undefined {
  const kind = kinds[frame[0] ?? 0];
  if (kind === undefined || frame.length > certificateBytesMax) return undefined;
  const bytes = new Uint8Array(frame.subarray(1));
  if (kind === 'certificate') {
    const certificate = decodeCertificate(bytes);
    return certificate && { kind, ...certificate };
  }
  const reader = new ByteReader(bytes);
  const height = reader.u64();
  const message =
    kind === 'request'
      ? { kind, height }
      : { kind, height, signature: reader.lengthPrefixed(signatureBytesMax) };
  return reader.isComplete() ? message : undefined;
}

/** `Summaries` explains these. */
export interface SigningPort {
  readonly current: Summary | undefined;
  headAt(height: number): Promise<ChainHead | string>;
  draft(height: number): Promise<Draft>;
  keep(summary: Summary): Promise<void>;
  want(height: number): void;
  report(error: Error): void;
}

/** The collection for one summary. */
type Round = {
  readonly draft: Draft;
  readonly signatures: Map<number, Uint8Array>;
  /** The peers whose answer to the last request is still open. Each request costs at most one verification. */
  readonly asked: Set<number>;
  readonly endMs: number;
};

/** A peer may lack what it needs for one height, so rounds end. Each lasts twice as long, because peers may be slow. */
const roundMs = { first: 2_000, max: 600_000 } as const;
/** The pause after each task of a peer, for each orderer that may lie. So liars take at most a fifth of the time. */
const pause = { msMin: 10, perMsOfWork: 4 } as const;

export class SummarySigning {
  readonly #membership: Membership;
  readonly #services: Pick<Services, 'store' | 'timers'>;
  readonly #port: SigningPort;
  readonly #waits: Waits;
  readonly #onTask: (peer: number, task: Task) => void;
  #round: Round | undefined;
  #roundMs: number = roundMs.first;

  constructor(
    membership: Membership,
    services: Pick<Services, 'store' | 'timers'>,
    port: SigningPort,
  ) {
    this.#membership = membership;
    this.#services = services;
    this.#port = port;
    this.#waits = new Waits(services.timers);
    this.#onTask = this.#waits.serveEachPeer((peer, task) => this.#serve(peer, task));
  }

  /** Asks those that have not signed yet. A new round is for this height. One call at a time. */
  async ask(height: number): Promise<void> {
    const { config, self, signer } = this.#membership;
    const { timers } = this.#services;
    const keptHeight = this.#port.current?.height ?? 0;
    let round = this.#round && this.#round.draft.height > keptHeight ? this.#round : undefined;
    if (round === undefined || timers.nowMs() >= round.endMs) {
      if (height <= keptHeight || !this.#maySign(height)) return;
      const draft = await this.#port.draft(height);
      const own = await signer.sign(encodeStatement(draft));
      if (own === undefined || this.#waits.isClosed) return;
      const signatures = new Map([[self, own]]);
      this.#roundMs = round ? Math.min(2 * this.#roundMs, roundMs.max) : roundMs.first;
      round = { draft, signatures, asked: new Set(), endMs: timers.nowMs() + this.#roundMs };
      this.#round = round;
    }
    for (const peer of config.consenters.keys()) {
      if (round.signatures.has(peer)) continue;
      round.asked.add(peer);
      this.#send(peer, { kind: 'request', height: round.draft.height });
    }
    await this.#finish(round);
  }

  /** False if no correct orderer sends this frame. */
  onFrame(peer: number, frame: Uint8Array): boolean {
    const message = decodeSummaryMessage(frame);
    if (message === undefined) return false;
    if (message.kind === 'signature') this.#onSignature(peer, message.height, message.signature);
    else this.#onTask(peer, message);
    return true;
  }

  close(): void {
    this.#waits.close();
  }

  /** Whoever begins at a summary cannot assemble the blocks below it. So no checkpoint that it needs may lie there. */
  #maySign(height: number): boolean {
    const { config } = this.#membership;
    return height > config.block && height <= settledHeight(config, this.#services.store.height);
  }

  #onSignature(peer: number, height: number, signature: Uint8Array): void {
    const round = this.#round;
    if (round?.draft.height !== height || !round.asked.delete(peer)) return;
    const { key } = this.#membership.config.consenters[peer]!;
    if (!key.verify(encodeStatement(round.draft), signature)) return;
    round.signatures.set(peer, signature);
    this.#finish(round).catch((error) => this.#port.report(error));
  }

  async #finish({ draft, signatures }: Round): Promise<void> {
    const { config, self } = this.#membership;
    if (signatures.size < config.faultModel.quorum) return;
    this.#round = undefined;
    const summary = completeDraft(draft, signatures);
    for (const peer of config.consenters.keys())
      if (peer !== self) this.#send(peer, { kind: 'certificate', ...summary });
    await this.#port.keep(summary);
  }

  async #serve(peer: number, task: Task): Promise<void> {
    const { timers } = this.#services;
    const { b } = this.#membership.config.faultModel;

    const startMs = timers.nowMs();
    const work = task.kind === 'request' ? this.#answer(peer, task.height) : this.#adopt(task);
    await work.catch((error) => this.#port.report(error));
    await this.#waits.wait(
      b * Math.max(pause.msMin, pause.perMsOfWork * (timers.nowMs() - startMs)),
    );
  }

  async #answer(peer: number, height: number): Promise<void> {
    const { signer } = this.#membership;
    const { current } = this.#port;
    if (current !== undefined && current.height >= height)
      return this.#send(peer, { kind: 'certificate', ...current });
    if (!this.#maySign(height)) return;
    const draft = await this.#port.draft(height);
    const signature = await signer.sign(encodeStatement(draft));
    if (signature !== undefined) this.#send(peer, { kind: 'signature', height, signature });
  }

  /** Keeps a summary that a quorum has signed. One that this orderer cannot compute is fetched. */
  async #adopt(certificate: SummaryCertificate): Promise<void> {
    const port = this.#port;
    const { height, digest, signatures } = certificate;
    if (height <= (port.current?.height ?? 0)) return;
    const head = await port.headAt(height);
    if (typeof head === 'string' || checkCertificate(certificate, head) !== undefined) return;
    const draft = await port.draft(height).catch(() => undefined);
    if (draft && equalBytes(draft.digest, digest))
      await port.keep(completeDraft(draft, signatures));
    else port.want(height);
  }

  #send(peer: number, message: SummaryMessage): void {
    if (!this.#waits.isClosed) this.#membership.send(peer, encodeSummaryMessage(message));
  }
}
