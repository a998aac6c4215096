/**
 * Detects equivocation: two contradicting statements with valid signatures of one orderer. Such a
 * pair is evidence, which is stored, published (`ledger/verify/evidence.ts`) and broadcast. A Byzantine
 * orderer can send a consistent set of statements to each peer. Therefore statements are also
 * broadcast when different orderers contradict each other: a third one may have the conflicting
 * statement.
 *
 * For this a block signature carries the header that it signs, which costs a hundred bytes.
 */

import type { PublicKey } from '../../ledger/crypto-interface.ts';
import {
  locateStatement,
  type ParsedStatement,
  parseStatement,
  type SignedStatement,
  type StatementKind,
} from '../../ledger/verify/evidence.ts';
import type { Protocol } from '../consensus/interface.ts';
import type { ReplicaId } from '../consensus/types.ts';
import { ByteReader, ByteWriter } from '../encoding/bytes.ts';
import { RecentStatements, type Statement } from './recent-statements.ts';

/** Statements to keep for each orderer, of the kinds that the stages sign. */
const stageStatementsMax = { batch: 256, block: 64 };
/**
 * Limits between two ticks: statement frames from one orderer, and signature verifications in
 * total. Invalid statements cost their sender nothing.
 */
const framesPerTickMax = 4;
const signatureChecksPerTickMax = 32;
const statementBytesMax = 2 ** 20;
const signatureBytesMax = 128;

export type Equivocation = {
  readonly orderer: ReplicaId;
  readonly kind: StatementKind;
  readonly statements: readonly [SignedStatement, SignedStatement];
};

interface EquivocationPort {
  /** False for statements of another chain or epoch, which a Byzantine orderer can forward. */
  areOfEpoch(statements: readonly [ParsedStatement, ParsedStatement]): boolean;
  /** The first evidence of this kind against this orderer. */
  onEquivocation(equivocation: Equivocation): void;
  /** Sends a statement frame to all other orderers. */
  broadcast(frame: Uint8Array): void;
}

export class EquivocationDetector {
  readonly #keys: readonly PublicKey[];
  readonly #counterKeys: readonly (PublicKey | undefined)[];
  readonly #port: EquivocationPort;
  /** By orderer and kind. */
  readonly #known: { [Kind in StatementKind]?: RecentStatements }[];
  /** The members of `#known` from which evidence was made. */
  readonly #reported = new Set<RecentStatements>();
  /** Orderers of which a contested statement was broadcast since the last tick. */
  readonly #contested = new Set<ReplicaId>();
  /** Statement frames by sender, since the last tick. */
  readonly #framesReceived: number[];
  #signatureChecks = 0;

  /** `statementsMax`: the kinds of statements that the protocol signs. `counterKeys` verify reports. */
  constructor(
    keys: readonly PublicKey[],
    statementsMax: Protocol['statementsMax'],
    port: EquivocationPort,
    counterKeys: readonly (PublicKey | undefined)[] = [],
  ) {
    this.#counterKeys = counterKeys;
    this.#keys = keys;
    this.#port = port;
    const kinds = Object.entries({ ...statementsMax, ...stageStatementsMax });
    this.#known = keys.map(() =>
      Object.fromEntries(kinds.map(([kind, countMax]) => [kind, new RecentStatements(countMax)])),
    );
    this.#framesReceived = keys.map(() => 0);
  }

  tick(): void {
    this.#framesReceived.fill(0);
    this.#contested.clear();
    this.#signatureChecks = 0;
  }

  /**
   * Compares a statement of `signer` with its earlier ones. Form and signatures are verified only if
   * two statements conflict.
   */
  observe(signer: ReplicaId, signed: Uint8Array, signature: Uint8Array): void {
    const layout = locateStatement(signed);
    if (layout === undefined) return;
    const { kind } = layout;
    const known = this.#known[signer]?.[kind];
    if (known === undefined || this.#reported.has(known)) return;
    const statement = { signed, signature, layout };
    const index = known.indexOf(statement);
    if (index < 0) {
      known.add(statement);
      if (kind === 'block' || kind === 'checkpoint' || kind === 'report')
        this.#compare(signer, statement);
      return;
    }
    if (known.hasSameContent(index, statement) || !this.#isAuthentic(signer, statement)) return;
    const previous = known.get(index);
    // The previous statement may be a forgery: its signature has not been verified yet.
    known.set(index, statement);
    if (!this.#isAuthentic(signer, previous)) return;
    if (!this.#port.areOfEpoch([parseStatement(previous.signed)!, parseStatement(signed)!])) return;
    this.#reported.add(known);
    this.#broadcast(signer, previous);
    this.#broadcast(signer, statement);
    const statements = [previous, known.get(index)] as const;
    this.#port.onEquivocation({ orderer: signer, kind, statements });
  }

  /**
   * Compares a block, checkpoint or report with those of other signers. All correct signers have the
   * same content for a subject, so conflicting statements are broadcast: another orderer may have a
   * statement that contradicts one of them.
   */
  #compare(signer: ReplicaId, statement: Statement): void {
    for (let other = 0; other < this.#keys.length; other++) {
      const known = this.#known[other]?.[statement.layout.kind];
      if (known === undefined || other === signer) continue;
      const index = known.indexOf(statement);
      if (index < 0 || known.hasSameContent(index, statement)) continue;
      // Do not broadcast the others' statements because of a forged one.
      if (!this.#broadcastContested(signer, statement)) return;
      this.#broadcastContested(other, known.get(index));
    }
  }

  /** Broadcasts a statement, at most one per signer and tick. False if it is not authentic. */
  #broadcastContested(signer: ReplicaId, statement: SignedStatement): boolean {
    if (this.#contested.has(signer)) return true;
    if (!this.#isAuthentic(signer, statement)) return false;
    this.#contested.add(signer);
    this.#broadcast(signer, statement);
    return true;
  }

  #isAuthentic(signer: ReplicaId, { signed, signature }: SignedStatement): boolean {
    if (this.#signatureChecks >= signatureChecksPerTickMax) return false;
    this.#signatureChecks++;
    const kind = parseStatement(signed)?.kind;
    if (kind === undefined) return false;
    const keys = kind === 'report' ? this.#counterKeys : this.#keys;
    return keys[signer]?.verify(signed, signature) === true;
  }

  #broadcast(signer: ReplicaId, { signed, signature }: SignedStatement): void {
    // Receivers reject longer frames as a violation of the protocol.
    if (signed.length > statementBytesMax) return;
    const frame = new ByteWriter(signed.length + 256)
      .u32(signer)
      .lengthPrefixed(signed)
      .lengthPrefixed(signature);
    this.#port.broadcast(frame.finish());
  }

  /** Receives a broadcast statement. False if no correct orderer would send it. */
  onStatementFrame(from: ReplicaId, frame: Uint8Array): boolean {
    const reader = new ByteReader(frame);
    const signer = reader.u32();
    const signed = reader.lengthPrefixed(statementBytesMax);
    const signature = reader.lengthPrefixed(signatureBytesMax);
    if (!reader.isComplete() || signer >= this.#keys.length) return false;
    const received = this.#framesReceived[from]! + 1;
    this.#framesReceived[from] = received;
    if (received <= framesPerTickMax) this.observe(signer, signed, signature);
    return true;
  }
}
