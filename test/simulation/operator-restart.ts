/**
 * Runs the procedure of `verbatim network restart` in a simulated channel. The command gets block 0, the key of the
 * administrator and one line to each orderer, and has to find out all else from the answers.
 */
import { toBase64, toHex } from '../../base/text.ts';
import { rootOf } from '../../client/light/configs.ts';
import { parseBlock } from '../../ledger/block.ts';
import { claimMessage } from '../../ledger/claim.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { createStepHandler } from '../../orderer/api-adapter/restart-steps.ts';
import type { EpochManager } from '../../orderer/reconfiguration/epoch-manager.ts';
import type { AcceptedLosses } from '../../orderer/restart/choose-blocks.ts';
import { ChannelRestart } from '../../orderer/restart/operator/channel-restart.ts';
import type { CommonChain } from '../../orderer/restart/operator/common-chain.ts';
import { Contact, type Line, type Machine, pause } from '../../orderer/restart/operator/contact.ts';
import { type PreparedChannel, prepareChannels } from '../../orderer/restart/operator/procedure.ts';
import { Surveyor } from '../../orderer/restart/operator/survey.ts';
import type { SignedRecord } from '../../orderer/restart/operator/survey-types.ts';
import type { RestartPlan } from '../../orderer/restart/restart-plan.ts';
import {
  type Answer,
  nonceOfAnswer,
  parseRequest,
  type Step,
} from '../../orderer/restart/steps.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';

/** What an orderer answers and signs. It takes the step only if it calls `truthful`, and is silent if it throws. */
export type Lie = (step: Step, truthful: () => Promise<Answer>) => Promise<Answer>;

/** A liar between the command and a correct orderer, which cannot sign for that one. */
export type Relay = (request: Uint8Array, step: Step) => ReturnType<Line['send']>;

/** The last plan that read the journals, and how the command has ended. It throws at other ends. */
export type RestartOutcome = RestartPlan & { readonly next: 'restart' | 'stop' | 'nothing' };

const timeoutMs = 600_000;
const emptyPlan = {
  kept: [],
  losses: [],
  disregarded: [],
  repairing: [],
  hasMore: false,
  mayGoOn: true,
};
const handlers = new WeakMap<EpochManager, ReturnType<typeof createStepHandler>>();

export class SimulatedAdministrator {
  /** Both by orderer. */
  readonly lies = new Map<number, Lie>();
  readonly relays = new Map<number, Relay>();
  readonly printed: string[] = [];
  /** The restart block of an interrupted restart, which the command keeps in a file. */
  signed: Uint8Array | undefined;
  readonly #cluster: SimulatedCluster;
  readonly #survivors: readonly SimulatedOrderer[];
  readonly machine: Machine;

  /** The other orderers are named as lost. */
  constructor(cluster: SimulatedCluster, survivors = cluster.orderers) {
    const { keys, eventQueue, random } = cluster;
    this.#cluster = cluster;
    this.#survivors = survivors;
    const now = () => eventQueue.now;
    const after = (ms: number, onTime: () => void) => {
      let isCancelled = false;
      eventQueue.schedule(ms, () => isCancelled || onTime());
      return () => {
        isCancelled = true;
      };
    };
    const nonce = () => toHex(random.nonces.bytes(32));
    this.machine = { crypto: keys, runtime: { now, after, nonce }, clock: now };
  }

  async restart(acceptedLosses: AcceptedLosses = []): Promise<RestartOutcome> {
    const restart = this.open(acceptedLosses);
    let last: RestartPlan = emptyPlan;
    const plan = restart.plan.bind(restart);
    restart.plan = async (chain, round) => {
      const planned = await plan(chain, round);
      if (chain.peers.length > 0 || !planned.mayGoOn) last = planned;
      return planned;
    };
    const next = await this.during(this.#run(restart, acceptedLosses)).catch((error) => {
      if (!last.mayGoOn) return 'stop' as const;
      throw error;
    });
    return { ...last, next };
  }

  async #run(restart: ChannelRestart, acceptedLosses: AcceptedLosses) {
    const first = await this.#findChain(restart);
    if (first === undefined) return 'nothing';
    const print = (text: string) => this.printed.push(text);
    const prepared = await prepareChannels(
      { acceptedLosses, isDryRun: false, lostOption: '--replace', print, risks: [] },
      [{ restart, chain: first }],
    );
    const { chain, checkPlan } = prepared[0] as PreparedChannel;
    if (typeof chain !== 'object') return 'nothing';
    await restart.finish(chain, checkPlan, (end) => this.#createBlock(restart, end));
    return 'restart';
  }

  /** A command takes longer to start than orderers take to connect. */
  async #findChain(restart: ChannelRestart) {
    await pause(this.machine.runtime, 300);
    return restart.findChain();
  }

  /** Waits until the survivors have the same chain. */
  async findStoppedChannel(): Promise<CommonChain> {
    return (await this.during(this.#findChain(this.open())))!;
  }

  /** As with `--counter`: the operator has read the instances on the machines of the counters. */
  async #createBlock(restart: ChannelRestart, chain: CommonChain): Promise<Uint8Array> {
    const { client, checker, counters } = this.#cluster;
    while (this.#survivors.some(({ epochs }) => epochs?.isCounterPending))
      await pause(this.machine.runtime, 10);
    const consenters = chain.config.consenters.map((consenter) => ({
      ...consenter,
      counter: consenter.counter && counters[consenter.id - 1]!.entry,
    }));
    const block = restart.signBlock(chain, { id: 1, signer: client }, { consenters });
    checker.onRestartBlock(block);
    return block;
  }

  /** One run of the command. */
  open(acceptedLosses: AcceptedLosses = []): ChannelRestart {
    const { keys, genesisBlock, client, orderers } = this.#cluster;
    const root = rootOf(keys, genesisBlock);
    const lost = orderers.filter((each) => !this.#survivors.includes(each)).map(({ id }) => id + 1);
    const contacts = orderers.map(({ id }) => new Contact(this.lineTo(id), this.machine, [client]));
    const record: SignedRecord = {
      file: 'signed-restart.block',
      find: (tip) =>
        this.signed && toHex(parseBlock(this.signed)!.header.previousHash) === tip
          ? this.signed
          : undefined,
      remember: async (block) => {
        this.signed = block;
      },
      forget: async () => {
        this.signed = undefined;
      },
    };
    const options = { ...this.machine, root, genesis: toHex(root.hash), lost, acceptedLosses };
    const print = (text: string) => this.printed.push(text);
    return new ChannelRestart(new Surveyor({ ...options, record }, contacts), { print });
  }

  lineTo(id: number, isFromPeer = false): Line {
    const send: Line['send'] = (request, limitMs) =>
      new Promise((resolve, reject) => {
        this.machine.runtime.after(limitMs, () => reject(new Error('no response')));
        const step = parseRequest(this.#cluster.keys, request)!;
        (this.relays.get(id)?.(request, step) ?? this.send(id, request, isFromPeer)).then(
          resolve,
          reject,
        );
      });
    return { address: `${id}`, send, askEarlierVersion: () => Promise.reject(new Error('404')) };
  }

  /** The answer of this orderer to a request, with its lie if it has one. */
  async send(id: number, request: Uint8Array, isFromPeer = false) {
    const { keys, signers } = this.#cluster;
    await pause(this.machine.runtime, 1);
    const lie = this.lies.get(id);
    if (lie === undefined) return this.#handle(id, request, isFromPeer);
    const truthful = () =>
      this.#handle(id, request, isFromPeer).then(({ claim: _, ...answer }) => answer);
    const answer = await lie(parseRequest(keys, request)!, truthful);
    const chain = {
      height: '1',
      tip: '',
      oldest: '0',
      lastConfigBlock: '0',
      history: '',
      address: '',
    };
    const claim = { ...chain, id: answer.state?.consenter ?? id + 1 };
    const signature = signers[id]!.sign(claimMessage(nonceOfAnswer(keys, request, answer), claim));
    return { ...answer, claim: { ...claim, signature: toBase64(signature) } };
  }

  async #handle(id: number, request: Uint8Array, isFromPeer: boolean) {
    const { keys, orderers, checker } = this.#cluster;
    const orderer = orderers[id]!;
    const { epochs } = orderer;
    if (!epochs?.isRunning) throw new Error('the orderer is down');
    const { kind, blocks } = parseRequest(keys, request)!;
    orderer.isAbstaining ||= kind === 'abstain' || kind === 'announce';
    if (kind === 'sign') {
      checker.onVotedBlockKept(blocks.at(-1)!);
      this.#cluster.countEvent('voted blocks kept');
    }
    if (!handlers.has(epochs))
      handlers.set(epochs, createStepHandler(epochs, { isOperatorProved: false }));
    return (await handlers.get(epochs)!(Uint8Array.from(request), isFromPeer))!;
  }

  /** Lets virtual time run until the task has ended. */
  async during<T>(task: Promise<T>): Promise<T> {
    let isDone = false;
    const ended = task.finally(() => {
      isDone = true;
    });
    ended.catch(() => {});
    if (await this.#cluster.run(timeoutMs, () => isDone, 5)) return ended;
    throw new Error(this.#cluster.failures.join('\n') || 'timeout: the command has not ended');
  }
}

/** The IDs of all transactions that the plan keeps, or names as lost or unverified. */
export function transactionsIn(
  { keys }: SimulatedCluster,
  { kept, losses }: RestartPlan,
): Set<string> {
  const blocks = [...kept, ...losses.flatMap((loss) => loss.blocks)];
  const envelopes = blocks.flatMap((block) => parseBlock(block)?.data ?? []);
  return new Set([
    ...envelopes.map((envelope) => toHex(computeEnvelopeId(keys.sha256, envelope))),
    ...losses.flatMap(({ transactions }) => transactions),
  ]);
}
