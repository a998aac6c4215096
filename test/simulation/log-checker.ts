/**
 * Reads the transparency log during a run and after it. Each checkpoint that a quorum has cosigned must have the
 * root of the one chain, and times from its last block to the present. In the end each correct consenter must prove
 * the newest envelope, whatever the liars do.
 */
import { parseBlock } from '../../ledger/block.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { formatPolicy, identifyLog } from '../../proofs/chain-policy.ts';
import { parseCheckpoint, verifyCheckpoint } from '../../proofs/checkpoint.ts';
import { parseEntry } from '../../proofs/entry.ts';
import { treeFolderName } from '../../proofs/log/tree-files.ts';
import { isRefusal } from '../../proofs/log-reads.ts';
import { formatProof, verifyProof } from '../../proofs/proof.ts';
import { entriesOf, rootOf } from '../proofs/model-log.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';

/** `configs` and `clockMs`: those of its orderer when it answered. */
type Answer = {
  readonly note: string;
  readonly configs: readonly ChannelConfig[];
  readonly clockMs: number;
};

type Which = 'newest' | 'oldest';

const timeoutMs = 20_000;

export class LogChecker {
  readonly #cluster: SimulatedCluster;
  readonly #answers: Answer[] = [];

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
  }

  /** Until the faults end, it asks random orderers for checkpoints, and damages the tree of one of them. */
  startReading(): void {
    const { eventQueue, orderers, profile } = this.#cluster;
    const random = this.#cluster.random.clients;
    // In `hybrid` without `hardened`, a liar can withhold the start of a pruned tree (docs/compatibility.md).
    const mayLoseTree =
      profile.faultModel !== 'hybrid' ||
      profile.settings.hardened ||
      profile.retentionBytes === undefined;
    const victim = mayLoseTree ? random.pick(orderers) : undefined;
    const read = (): void => {
      if (this.#cluster.areFaultsOver) return;
      void this.#readCheckpoint(random.pick(orderers));
      if (random.chance(0.1) && victim?.storage.disk.corrupt(treeFolderName))
        this.#cluster.countEvent('Merkle tree damaged');
      eventQueue.schedule(random.between(0, 200), read);
    };
    eventQueue.schedule(200, read);
  }

  async #readCheckpoint({ id, epochs, isCorrect }: SimulatedOrderer): Promise<void> {
    const note = await epochs?.transparencyLog.readCheckpoint();
    if (typeof note === 'string' && epochs !== undefined && isCorrect)
      this.#addAnswer(id, note, epochs.configs.upTo(Number.POSITIVE_INFINITY));
  }

  #addAnswer(id: number, note: string, configs: readonly ChannelConfig[]): void {
    const { trueTimeMs, profile } = this.#cluster;
    this.#answers.push({
      note,
      configs,
      clockMs: Math.ceil(trueTimeMs + (profile.clocks[id] ?? 0)),
    });
  }

  /**
   * Call it when the cluster has recovered. `oldest` asks for the first block that all correct orderers have. That is
   * due only if no tree was damaged, because the search for an earlier start may then pause for an hour.
   */
  async finish(which: Which = 'newest'): Promise<void> {
    const cluster = this.#cluster;
    const { orderers, checker } = cluster;
    const unproven = new Map(
      orderers
        .filter(({ id, mustRecover }) => mustRecover && checker.members.includes(id))
        .map((orderer) => [orderer, 'it did not answer']),
    );
    const prove = async (orderer: SimulatedOrderer): Promise<void> => {
      const why = await this.#prove(orderer, which);
      if (why === undefined) unproven.delete(orderer);
      else if (unproven.has(orderer)) {
        unproven.set(orderer, why);
        cluster.eventQueue.schedule(100, () => void prove(orderer));
      }
    };
    for (const orderer of unproven.keys())
      cluster.eventQueue.schedule(0, () => void prove(orderer));
    await cluster.run(timeoutMs, () => unproven.size === 0);
    // Another failure ends the run before the answers come.
    if (cluster.failures.length > 0) return;
    for (const [{ id }, why] of unproven)
      cluster.addFailure(`orderer ${id} gives no proof: ${why}`);
    unproven.clear();
    for (const answer of this.#answers) this.#checkAnswer(answer);
  }

  /** The orderers' signatures are simulated, and that of the shared key is real. */
  get #crypto(): Crypto {
    const { keys } = this.#cluster;
    return { ...nodeCrypto, publicKey: (pem) => keys.publicKey(pem) ?? nodeCrypto.publicKey(pem) };
  }

  get #blocks(): Uint8Array[] {
    const { genesisBlock, checker } = this.#cluster;
    return [genesisBlock, ...checker.blocksByEpoch().flatMap(({ blocks }) => blocks)];
  }

  /** Returns why there is no valid proof yet. */
  async #prove(
    { id, epochs, servedStore }: SimulatedOrderer,
    which: Which,
  ): Promise<string | undefined> {
    if (!epochs?.isRunning || servedStore === undefined) return 'it is down';
    const { keys, orderers } = this.#cluster;
    const oldest = orderers.map((each) => (each.isCorrect && each.servedStore?.oldest) || 0);
    const block = which === 'newest' ? servedStore.height - 1 : Math.max(...oldest);
    const { data } = parseBlock(this.#blocks[block]!)!;
    const proof = await epochs.transparencyLog.proveEntry({ block, index: data.length - 1 });
    const configs = epochs.configs.upTo(epochs.channel.config.block);
    const policy = formatPolicy(keys.sha256, configs);
    if (policy === undefined) return undefined;
    if (isRefusal(proof)) return proof.why;
    const verdict = verifyProof(this.#crypto, formatProof(proof, data.at(-1)!), policy);
    if (!verdict.ok) return verdict.why;
    if (verdict.block !== block) this.#cluster.addFailure(`orderer ${id} proves another block`);
    this.#addAnswer(id, proof.checkpoint, configs);
    this.#cluster.countEvent('proof verified');
    return undefined;
  }

  #checkAnswer({ note, configs, clockMs }: Answer): void {
    const cluster = this.#cluster;
    const { keys } = cluster;
    for (let count = configs.length; count > 0; count--) {
      const inForce = configs.slice(0, count);
      const verdict = verifyCheckpoint(
        this.#crypto,
        note,
        formatPolicy(keys.sha256, inForce) ?? '',
      );
      if (!verdict.ok) continue;
      const entries = this.#blocks.slice(identifyLog(inForce)!.block).flatMap(entriesOf);
      if (
        verdict.size > entries.length ||
        !rootOf(entries.slice(0, verdict.size)).equals(verdict.root)
      )
        cluster.addFailure(`a quorum has cosigned a false checkpoint:\n${note}`);
      else if (!hasTimesBetween(note, parseEntry(entries[verdict.size - 1]!).timeMs, clockMs))
        cluster.addFailure(
          `a correct orderer has served a cosignature with a false time:\n${note}`,
        );
      cluster.countEvent('checkpoint verified');
      return;
    }
    cluster.addFailure(`a correct orderer has served an invalid checkpoint:\n${note}`);
  }
}

/** A clock may be behind the agreed time of the block. */
function hasTimesBetween(text: string, blockMs: number, clockMs: number): boolean {
  const { origin, note } = parseCheckpoint(text);
  return note.signatures
    .filter(({ name }) => name !== origin)
    .map(({ bytes }) => 1000 * Number(Buffer.from(bytes).readBigUInt64BE()))
    .every((ms) => ms > blockMs - 1000 && ms <= Math.max(blockMs, clockMs));
}
