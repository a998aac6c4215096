/**
 * A replica that forgot its votes votes again in a new epoch. A Byzantine replica can replay
 * messages that it signed in the earlier epoch. They are invalid, because signatures cover the
 * epoch. The test also shows the fork that would happen if they did not.
 */

import t from 'tap';
import { referenceBulk } from '../../../ledger/bulk/reference.ts';
import { byzantineFaultModel } from '../../../ledger/fault-model.ts';
import type { CodecContext } from '../../../orderer/consensus/interface.ts';
import type {
  Effect,
  Message,
  SignedMessage,
  ViewChange,
} from '../../../orderer/consensus/pbft/message.ts';
import { initialState } from '../../../orderer/consensus/pbft/restore.ts';
import type { Replica } from '../../../orderer/consensus/pbft/state.ts';
import { step } from '../../../orderer/consensus/pbft/step.ts';
import { MessageAuthenticator } from '../../../orderer/consensus/pbft/wire/message-authenticator.ts';
import { viewChangeDigest } from '../../../orderer/consensus/pbft/wire/signed-messages.ts';
import { proposalDigest } from '../../../orderer/consensus/shared/wire/proposals.ts';
import type { Digest, Proposal, Reference } from '../../../orderer/consensus/types.ts';
import { Keyring } from '../../simulation/keys.ts';
import { noopEquivocationDetector } from '../../support/noop-equivocation.ts';
import { signMessage } from '../../support/signing.ts';

const n = 4;
const replicas = [0, 1, 2, 3];
/** Primary of view 1. */
const byzantine = 1;
/** Forgot its votes, and votes again from the second epoch on. */
const amnesiac = 2;
const keyring = new Keyring();
const signers = replicas.map((id) => keyring.signer(`replica ${id}`));
const keys = signers.map(({ publicKeyPem }) => keyring.publicKey(publicKeyPem)!);

const hash = (byte: number): Digest => byte.toString(16).padStart(2, '0').repeat(32);
const pointOf = (sequence: number) => ({
  sequence,
  height: sequence + 1,
  tip: hash(sequence),
  state: hash(sequence),
});
/** The first epoch ended with sequence 5. */
const start = { ...pointOf(5), signatures: [] };

function authenticatorsOf(
  epoch: number,
  from: { readonly sequence: number },
): readonly MessageAuthenticator[] {
  const context = contextOf(epoch);
  const certificate = { ...pointOf(from.sequence), signatures: [] };
  return signers.map(
    () =>
      new MessageAuthenticator({
        context,
        quorum: byzantineFaultModel(n).quorum,
        keys,
        epochStart: certificate,
        equivocationDetector: noopEquivocationDetector(),
      }),
  );
}

function contextOf(epoch: number): CodecContext {
  const { sha256 } = referenceBulk;
  return { epoch: new Uint8Array(32).fill(epoch), n, window: 8, referencesMax: 1, sha256 };
}

/** The amnesiac replica's view-change for view 1 of the first epoch: it had prepared nothing. */
function earlierViewChange(authenticators: readonly MessageAuthenticator[]): ViewChange {
  const point = pointOf(4);
  const signatures = [0, 1, 2].map((replica) => {
    const { proof } = signMessage(authenticators[replica]!, signers[replica]!, {
      kind: 'checkpoint',
      ...point,
      proof: '',
    } as const);
    return { replica, proof };
  });
  return signMessage(
    authenticators[amnesiac]!,
    signers[amnesiac]!,
    emptyViewChange(amnesiac, { ...point, signatures }),
  );
}

function emptyViewChange(from: number, checkpoint: ViewChange['checkpoint']): ViewChange {
  return {
    kind: 'view-change',
    view: 1,
    from,
    checkpoint,
    prepared: [],
    prePrepared: [],
    proof: '',
  };
}

function batchOf(origin: number): Reference {
  return { origin, incarnation: 1, number: 1, digest: hash(100 + origin), count: 1, bytes: 1 };
}

/** Four replicas in the second epoch, with a network that drops messages. */
class Cluster {
  readonly decided = new Map<number, string>();
  readonly authenticators: readonly MessageAuthenticator[];
  readonly #context: CodecContext;
  readonly #cores: readonly Replica[];
  readonly #inbox: { readonly from: number; readonly to: number; readonly message: Message }[] = [];
  /** True if this message arrives. */
  isDelivered: (from: number, to: number, message: Message) => boolean = () => true;

  constructor(epoch: number) {
    this.#context = contextOf(epoch);
    this.authenticators = authenticatorsOf(epoch, start);
    const config = {
      ...byzantineFaultModel(n),
      window: 8,
      checkpointInterval: 4,
      depth: 2,
      referencesMax: 1,
      blockEnvelopesMax: 9,
      blockBytesMax: 9,
      uncertifiedBytesMax: 9,
      viewTimeoutTicks: 3,
      paceTicks: 1,
      statusTicks: 1,
      digests: {
        proposal: (proposal: Proposal) => proposalDigest(this.#context, proposal),
        viewChange: (message: ViewChange) => viewChangeDigest(this.#context, message),
      },
    };
    this.#cores = replicas.map((self) => initialState({ ...config, self }, { certificate: start }));
  }

  digestOf(message: ViewChange): Digest {
    return viewChangeDigest(this.#context, message);
  }

  /** The view-change of a correct replica, if it requested view 1. */
  viewChangeOf(replica: number): ViewChange | undefined {
    return this.#cores[replica]!.viewChanges[replica]?.message;
  }

  digestOfProposal(proposal: Proposal): Digest {
    return proposalDigest(this.#context, proposal);
  }

  /** A batch of `origin` becomes ready at these replicas. */
  ready(origin: number, at: readonly number[]): void {
    const reference = batchOf(origin);
    for (const id of at) this.#execute(id, step(this.#cores[id]!, { kind: 'ready', reference }));
    this.#settle();
  }

  tick(connected: readonly number[]): void {
    const isConnected = replicas.map((id) => connected.includes(id));
    for (const id of connected) {
      this.#execute(
        id,
        step(this.#cores[id]!, { kind: 'tick', clock: 0, missedTicks: 0, connected: isConnected }),
      );
    }
    this.#settle();
  }

  deliver(from: number, to: readonly number[], message: Message): void {
    for (const id of to) this.#inbox.push({ from, to: id, message });
    this.#settle();
  }

  #settle(): void {
    for (let next = this.#inbox.shift(); next !== undefined; next = this.#inbox.shift()) {
      const { from, to, message } = next;
      if (!this.#isAuthentic(to, message)) continue;
      this.#execute(to, step(this.#cores[to]!, { kind: 'message', from, message }));
    }
  }

  /** The same checks as in `Consenter`. */
  #isAuthentic(to: number, message: Message): boolean {
    const authenticator = this.authenticators[to]!;
    if (message.kind === 'view-change') return authenticator.verify(message.from, message);
    return message.kind !== 'new-view' || authenticator.verify(message.view % n, message);
  }

  #execute(id: number, effects: readonly Effect[]): void {
    const send = (to: number, message: Message): void => {
      if (to !== id && this.isDelivered(id, to, message))
        this.#inbox.push({ from: id, to, message });
    };
    for (const effect of effects) {
      if (effect.kind === 'send') send(effect.to, effect.message);
      else if (effect.kind === 'multicast') for (const to of replicas) send(to, effect.message);
      else if (effect.kind === 'decide') {
        const [reference] = effect.proposal.references;
        this.decided.set(id, `batch of ${reference?.origin}`);
      } else if (effect.kind === 'sign') {
        const message: SignedMessage = signMessage(
          this.authenticators[id]!,
          signers[id]!,
          effect.message,
        );
        this.#execute(id, step(this.#cores[id]!, { kind: 'message', from: id, message }));
      }
    }
  }
}

/**
 * The first decisions of the correct replicas in the second epoch, if it has this id. The first
 * epoch has id 1.
 */
function firstDecisions(epoch: number): ReadonlySet<string | undefined> {
  const cluster = new Cluster(epoch);
  const { authenticators } = cluster;
  cluster.tick(replicas);
  // The primary alone decides and is then disconnected. Replica 3 has received nothing.
  cluster.isDelivered = (_, to, { kind }) => to !== 3 && (to === 0 || kind !== 'commit');
  cluster.ready(0, [0, 1, 2]);
  cluster.isDelivered = (from, to, { kind }) =>
    from !== 0 && to !== 0 && (from !== byzantine || kind === 'status');
  cluster.ready(3, [1, 2, 3]);
  let correctViewChange: ViewChange | undefined;
  while (correctViewChange === undefined) {
    cluster.tick([1, 2, 3]);
    correctViewChange = cluster.viewChangeOf(3);
  }

  const own = signMessage(
    authenticators[byzantine]!,
    signers[byzantine]!,
    emptyViewChange(byzantine, start),
  );
  const evidence = [
    own,
    earlierViewChange(authenticatorsOf(1, { sequence: 0 })),
    correctViewChange,
  ];
  const viewChanges = evidence.map((message) => ({
    replica: message.from,
    digest: cluster.digestOf(message),
  }));
  const newView = { kind: 'new-view', view: 1, viewChanges, choices: [], proof: '' } as const;
  for (const message of [
    signMessage(authenticators[byzantine]!, signers[byzantine]!, newView),
    ...evidence,
  ])
    cluster.deliver(byzantine, [2, 3], message);
  const references = [batchOf(3)];
  const proposal = { content: 'batches', sequence: 6, time: 0, references } as const;
  const digest = cluster.digestOfProposal(proposal);
  const vote = { view: 1, sequence: 6, digest };
  cluster.deliver(byzantine, [2, 3], { kind: 'pre-prepare', view: 1, proposal, digest });
  cluster.deliver(byzantine, [2, 3], { kind: 'prepare', ...vote });
  cluster.deliver(byzantine, [2, 3], { kind: 'commit', ...vote });

  cluster.isDelivered = (from) => from !== byzantine;
  cluster.ready(0, [3]);
  const correct = [0, 2, 3];
  while (!correct.every((id) => cluster.decided.has(id))) cluster.tick(correct);
  return new Set(correct.map((id) => cluster.decided.get(id)));
}

t.test(
  'epoch: messages of an earlier epoch are invalid; without the epoch id they cause a fork (H4)',
  async (t) => {
    t.strictSame(firstDecisions(2), new Set(['batch of 0']));
    t.strictSame(firstDecisions(1), new Set(['batch of 0', 'batch of 3']));
  },
);
