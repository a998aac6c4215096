/**
 * Runs the commands of a transcript on simulated replicas and returns what they do, as text. A
 * transcript has blocks of commands, a line `----`, and the expected output. Messages arrive in the
 * order in which they were sent, so the output is always the same.
 *
 *   cluster n=4 window=8       begins a run with new replicas. Defaults are below; `fastPath=1`, `model=crash`
 *   ready 1 2 b/3              batch b/3 becomes ready at replicas 1 and 2
 *   config all c/1             the same for a batch that contains a config
 *   reject c/1                 this config will not take effect
 *   settle                     delivers messages until none are left
 *   tick 5                     five ticks at all replicas; settles after each
 *   drop commit 0 → 1 2        drops these messages from now on; `drop all 0 → all`
 *   heal                       ends all drops
 *   stop 0                     stops a replica
 *   subvert 0                  stops its core, but it stays connected, and the script acts for it
 *   start 0                    restarts it from its journal
 *   stall 0                    its disk hangs: what follows a record waits, and `start` loses both
 *   stall 0 counter            its calls do not reach the counter, and `start` loses them
 *   stall 0 key                its signatures wait, and `start` loses them
 *   sign 0                     they arrive
 *   leave 1 2                  these replicas request the next view, as if a quorum suspected
 *   forget 0                   restarts it without its journal
 *   rollback 0 3               restarts it from the first three records of its journal
 *   send 0 → 2: MESSAGE        sends a forged message. The dialects have its syntax, and further commands
 *   show decide by             from now on, shows only lines with one of these words; `show all`
 */
import { type FaultModelName, faultModelOf } from '../../ledger/fault-model.ts';
import type { Effect as ProtocolEffect } from '../../orderer/consensus/effect.ts';
import type { Input as ProtocolInput } from '../../orderer/consensus/input.ts';
import type { Tagged } from '../../orderer/consensus/interface.ts';
import type { SharedState } from '../../orderer/consensus/shared/state.ts';
import type { Decision, Reference, ReplicaId, Sequence } from '../../orderer/consensus/types.ts';
import { type ChainPoint, SimulatedChain } from './core-simulation/simulated-chain.ts';
import { PbftDialect } from './pbft-dialect.ts';
import { batchName, proposalText } from './readable-digests.ts';
import type { Dialect } from './transcript-dialect.ts';
import { TwoPhaseDialect } from './two-phase-dialect.ts';

type Effect = ProtocolEffect<Tagged, Tagged>;
type Input = ProtocolInput<Tagged>;

const defaultSettings = {
  model: 'byzantine' as FaultModelName,
  n: 4,
  window: 8,
  checkpointInterval: 4,
  depth: 2,
  referencesMax: 2,
  viewTimeoutTicks: 3,
  paceTicks: 2,
  statusTicks: 2,
  fastPath: 0,
};

type PlayedReplica = {
  core: SharedState | undefined;
  records: Tagged[];
  /** `writing`: the disk hangs, and a record waits for it. Not even a proposal overtakes that of a view. */
  disk: 'working' | 'stalled' | 'writing' | 'writing a view';
  isCounterStalled: boolean;
  /** The requests for signatures that wait; undefined unless the key is stalled. */
  unsigned?: Effect[] | undefined;
  isSubverted: boolean;
  point: ChainPoint;
  /** By name. */
  readonly ready: Map<string, Reference>;
};

export class TranscriptPlayer<State extends SharedState = SharedState> {
  #settings = defaultSettings;
  #dialect: Dialect = new PbftDialect();
  readonly #chain = new SimulatedChain();
  #replicas: PlayedReplica[] = [];
  #inbox: { readonly to: ReplicaId; readonly input: Input }[] = [];
  /** As `kind from to`. */
  readonly #droppedMessages = new Set<string>();
  /** The names of batches that contain a config; and of those that will not take effect. */
  readonly #configs = new Set<string>();
  readonly #rejectedConfigs = new Set<string>();
  #output: string[] = [];
  #outputFilter: readonly string[] = ['all'];
  /** To detect a fork. */
  readonly #decided = new Map<Sequence, string>();

  /** Runs one command; returns the output lines. */
  run(command: string): readonly string[] {
    this.#output = [];
    this.#runCommand(command);
    if (this.#outputFilter.includes('all')) return this.#output;
    return this.#output.filter((line) =>
      line.split(' ').some((word) => this.#outputFilter.includes(word)),
    );
  }

  coreOf(id: ReplicaId): State {
    const { core } = this.#replica(id);
    if (core === undefined) throw new Error(`replica ${id} is stopped`);
    return core as State;
  }

  #runCommand(command: string): void {
    const [verb = '', ...words] = command.split(' ');
    const rest = command.slice(verb.length + 1);
    switch (verb) {
      case 'cluster':
        this.#cluster(words);
        break;
      case 'ready':
        this.#ready(words);
        break;
      case 'config':
        for (const name of words) if (name.includes('/')) this.#configs.add(name);
        this.#ready(words);
        break;
      case 'reject':
        for (const name of words) this.#rejectedConfigs.add(name);
        break;
      case 'settle':
        this.#settle();
        break;
      case 'tick':
        for (let i = Number(words[0] ?? 1); i > 0; i--) this.#tick();
        break;
      case 'drop':
        for (const link of this.#links(words.slice(1)))
          this.#droppedMessages.add(`${words[0]} ${link}`);
        break;
      case 'heal':
        this.#droppedMessages.clear();
        break;
      case 'stop':
        this.#replica(words[0]).core = undefined;
        break;
      case 'subvert':
        Object.assign(this.#replica(words[0]), { core: undefined, isSubverted: true });
        break;
      case 'stall':
        if (words[1] === 'counter') this.#replica(words[0]).isCounterStalled = true;
        else if (words[1] === 'key') this.#replica(words[0]).unsigned = [];
        else this.#replica(words[0]).disk = 'stalled';
        break;
      case 'sign': {
        const replica = this.#replica(words[0]);
        const { unsigned = [] } = replica;
        replica.unsigned = undefined;
        for (const effect of unsigned) this.#effect(Number(words[0]), effect);
        break;
      }
      case 'leave':
        for (const id of this.#ids(words))
          for (const effect of this.#dialect.leave(this.coreOf(id))) this.#effect(id, effect);
        break;
      case 'forget':
        this.#replica(words[0]).records = [{ kind: 'recovering' }];
        this.#start(Number(words[0]));
        break;
      case 'rollback': {
        const replica = this.#replica(words[0]);
        replica.records = replica.records.slice(0, Number(words[1]));
        this.#start(Number(words[0]));
        break;
      }
      case 'start':
        this.#start(Number(words[0]));
        break;
      case 'send':
        this.#sendForged(rest);
        break;
      case 'show':
        this.#outputFilter = words;
        break;
      default: {
        const output = this.#dialect.run(verb, words);
        if (output === undefined) throw new Error(`unknown command: ${command}`);
        this.#output.push(...output);
      }
    }
  }

  #replica(id: string | number | undefined): PlayedReplica {
    const replica = this.#replicas[Number(id)];
    if (replica === undefined) throw new Error(`no replica ${id}`);
    return replica;
  }

  #cluster(words: readonly string[]): void {
    const overrides = words
      .map((word) => word.split('='))
      .map(([name, value]) => [name, name === 'model' ? value : Number(value)]);
    this.#settings = { ...defaultSettings, ...Object.fromEntries(overrides) };
    const isPbft = this.#settings.model === 'byzantine';
    this.#dialect = isPbft ? new PbftDialect() : new TwoPhaseDialect(this.#settings);
    this.#inbox = [];
    this.#droppedMessages.clear();
    this.#decided.clear();
    this.#replicas = Array.from({ length: this.#settings.n }, () => ({
      core: undefined,
      records: [],
      disk: 'working',
      isCounterStalled: false,
      isSubverted: false,
      point: this.#chain.genesis,
      ready: new Map(),
    }));
    this.#replicas.forEach((_, id) => {
      this.#start(id);
    });
    // All replicas see each other connected, and read their counters.
    this.#tick();
    this.#output = [];
  }

  #start(self: ReplicaId): void {
    const replica = this.#replica(self);
    const config = {
      ...this.#settings,
      ...faultModelOf(this.#settings.model, this.#settings.n),
      self,
      fastPath: this.#settings.fastPath === 1,
      blockEnvelopesMax: 100,
      blockBytesMax: 100,
      uncertifiedBytesMax: 100,
    };
    replica.disk = 'working';
    replica.isCounterStalled = false;
    replica.unsigned = undefined;
    replica.core = this.#dialect.restore(config, replica.records);
    replica.point = this.#chain.at(replica.core.stableCheckpoint.state) ?? this.#chain.genesis;
    for (const reference of replica.ready.values()) this.#notifyReady(self, reference);
  }

  /** `all a/1 b/1` or `0 2 a/1`. */
  #ready(words: readonly string[]): void {
    const names = words.filter((word) => word.includes('/'));
    const ids = words.filter((word) => !word.includes('/'));
    for (const name of names) {
      for (const id of this.#ids(ids)) {
        const reference = this.#dialect.reference(name);
        this.#replica(id).ready.set(name, reference);
        this.#notifyReady(id, reference);
      }
    }
  }

  #notifyReady(id: ReplicaId, reference: Reference): void {
    const isConfig = this.#configs.has(batchName(reference));
    this.#input(id, { kind: 'ready', reference, isConfig });
  }

  #ids(words: readonly string[]): ReplicaId[] {
    return words[0] === 'all' ? this.#replicas.map((_, id) => id) : words.map(Number);
  }

  /** `0 → 1 2` as `0 1`, `0 2`. */
  #links(words: readonly string[]): string[] {
    const arrow = words.indexOf('→');
    const [from, to] = [this.#ids(words.slice(0, arrow)), this.#ids(words.slice(arrow + 1))];
    return from.flatMap((a) => to.map((b) => `${a} ${b}`));
  }

  #settle(): void {
    for (let next = this.#inbox.shift(); next !== undefined; next = this.#inbox.shift()) {
      this.#input(next.to, next.input);
    }
  }

  #tick(): void {
    const connected = this.#replicas.map(
      ({ core, isSubverted }) => isSubverted || core !== undefined,
    );
    this.#replicas.forEach((_, id) => {
      this.#input(id, { kind: 'tick', clock: 0, missedTicks: 0, connected });
    });
    this.#settle();
  }

  #input(id: ReplicaId, input: Input): void {
    const { core } = this.#replica(id);
    if (core === undefined) return;
    for (const effect of this.#dialect.step(core, input)) this.#effect(id, effect);
  }

  #effect(id: ReplicaId, effect: Effect): void {
    const { disk } = this.#replica(id);
    if (disk === 'writing a view') return;
    if (disk === 'writing' && !(effect.kind === 'multicast' && effect.early)) return;
    if (disk === 'stalled' && effect.kind === 'persist') {
      const changesView = this.#dialect.records.changesView(effect.record);
      this.#replica(id).disk = changesView ? 'writing a view' : 'writing';
      this.#output.push(`${id}: begin to persist ${this.#dialect.describeRecord(effect.record)}`);
      return;
    }
    switch (effect.kind) {
      case 'persist':
        this.#replica(id).records.push(effect.record);
        this.#output.push(`${id}: persist ${this.#dialect.describeRecord(effect.record)}`);
        return;
      case 'send':
        this.#send(id, [effect.to], effect.message, `${effect.to}`);
        return;
      case 'multicast':
        this.#send(id, this.#others(id), effect.message, 'all');
        return;
      case 'sign': {
        if (this.#replica(id).unsigned?.push(effect)) return;
        const { message, isForged } = this.#dialect.sign(id, effect.message);
        if (isForged) this.#send(id, this.#others(id), message, 'all');
        else this.#input(id, { kind: 'message', from: id, message });
        return;
      }
      case 'call-counter': {
        if (this.#replica(id).isCounterStalled) return;
        const { answer, text } = this.#dialect.callCounter!(id, effect.call);
        this.#output.push(`${id}: call ${text}`);
        this.#inbox.push({ to: id, input: { kind: 'counter-answered', answer } });
        return;
      }
      case 'decide':
        this.#decide(id, effect);
        return;
      case 'fetch': {
        const names = effect.references.map(batchName).join(' ');
        this.#output.push(`${id}: fetch ${names} from ${effect.voters.join(' ') || 'any'}`);
        for (const reference of effect.references)
          if (this.#replica(id).ready.has(batchName(reference)))
            this.#inbox.push({ to: id, input: { kind: 'ready', reference } });
        return;
      }
      case 'catch-up': {
        const { certificate } = effect;
        this.#output.push(`${id}: catch up to ${certificate.sequence}`);
        const replica = this.#replica(id);
        replica.point = this.#chain.at(certificate.state) ?? this.#chain.genesis;
        const { ordered } = replica.point;
        const obsolete = [...replica.ready.values()].filter(({ digest }) => ordered.has(digest));
        this.#inbox.push({ to: id, input: { kind: 'caught-up', certificate, obsolete } });
        return;
      }
      case 'report': {
        const { code, replica } = effect.fault;
        this.#output.push(`${id}: report ${code}${replica === undefined ? '' : ` by ${replica}`}`);
      }
    }
  }

  #decide(id: ReplicaId, { sequence, digest, proposal }: Decision): void {
    const text = proposalText(proposal);
    this.#output.push(`${id}: decide ${text}`);
    const previous = this.#decided.get(sequence) ?? text;
    if (previous !== text) throw new Error(`fork: decided ${text} and ${previous}`);
    this.#decided.set(sequence, text);
    const replica = this.#replica(id);
    const { point, effective, obsolete } = this.#chain.append(replica.point, digest, proposal);
    replica.point = point;
    const { height, tip, state } = point;
    const isEpochEnd =
      proposal.content === 'config' &&
      !effective.some((configBatch) => this.#rejectedConfigs.has(batchName(configBatch)));
    if (isEpochEnd) this.#output.push(`${id}: the epoch ends`);
    const result = { sequence, height, tip, state, effective, obsolete };
    this.#inbox.push({ to: id, input: { kind: 'assembled', ...result, isEpochEnd } });
    this.#inbox.push({ to: id, input: { kind: 'certified', sequence } });
  }

  #others(id: ReplicaId): ReplicaId[] {
    return this.#replicas.map((_, other) => other).filter((other) => other !== id);
  }

  #send(from: ReplicaId, to: readonly ReplicaId[], message: Tagged, name: string): void {
    const text = this.#dialect.describe(message, from);
    const why = message.kind === 'status' ? ` (${this.#replicas[from]?.core?.suspicionCause})` : '';
    if (text !== undefined) this.#output.push(`${from} → ${name}: ${text}${why}`);
    for (const other of to) {
      const isDropped = [message.kind, 'all'].some((kind) =>
        this.#droppedMessages.has(`${kind} ${from} ${other}`),
      );
      if (!isDropped) this.#inbox.push({ to: other, input: { kind: 'message', from, message } });
    }
  }

  /** `0 → 2: prepare 0/1 [b/1]`. */
  #sendForged(words: string): void {
    const [, from, to, text = ''] = /^(\d) → ([^:]*): (.*)$/.exec(words) ?? [];
    const message = this.#dialect.parseMessage(text, Number(from));
    this.#send(Number(from), this.#ids((to ?? '').split(' ')), message, to ?? '');
  }
}
