/** The core verifies the reports of counters itself. Its authenticator has the checkpoints. */
import t from 'tap';
import type { CounterEpoch, Report } from '../../../counter/interface.ts';
import { generateSigner, nodeCrypto } from '../../../ledger/crypto/node.ts';
import type { Message } from '../../../orderer/consensus/two-phase/message.ts';
import { twoPhase } from '../../../orderer/consensus/two-phase/two-phase.ts';
import { noopEquivocationDetector } from '../../support/noop-equivocation.ts';
import { signMessage } from '../../support/signing.ts';
import { digestOfText, genesisCertificate } from '../core-simulation/simulated-chain.ts';
import { epochOf } from '../core-simulation/simulated-counters.ts';
import { reportedFaults } from '../fixtures.ts';
import { config, context, Host, TestedCore } from './fixtures.ts';

const epoch = epochOf(config.n);
const [first, second, third] = epoch.members;
const otherHead = digestOfText('other');

const otherEpochs: Readonly<Record<string, Partial<CounterEpoch>>> = {
  'another channel': { channel: 'other' },
  'another epoch number': { number: 1 },
  'another epoch id': { id: otherHead },
  'another start': { sequence: 1 },
  'another key of a member': { members: [first!, second!, { ...third!, key: otherHead }] },
  'another instance of a member': {
    members: [first!, second!, { ...third!, instance: '03'.repeat(24) }],
  },
};

const genuine = new Host(0).propose().report;
const forgeries: Readonly<Record<string, Report>> = {
  ...Object.fromEntries(
    Object.entries(otherEpochs).map(([name, changes]) => [
      name,
      new Host(0, { ...epoch, ...changes }).propose().report,
    ]),
  ),
  'another replica': { ...genuine, replica: 2 },
  'another view': { ...genuine, view: 1 },
  'another voted view': { ...genuine, view: 1, votedView: 1 },
  'another sequence': { ...genuine, sequence: 2 },
  'another head': { ...genuine, head: otherHead },
  'another signature': { ...genuine, signature: '00'.repeat(64) },
  'no signature': { ...genuine, signature: '' },
};

t.test(
  'reports: one that is not of this epoch and counter is reported, and changes nothing (R64)',
  async (t) => {
    for (const [name, report] of Object.entries(forgeries)) {
      const core = new TestedCore();
      const before = structuredClone(core.state.reports);
      t.strictSame(
        reportedFaults(core.receive(0, { kind: 'report', report })),
        ['bad-report'],
        name,
      );
      t.strictSame(core.state.reports, before);
    }
    const core = new TestedCore();
    t.strictSame(reportedFaults(core.receive(2, { kind: 'report', report: genuine })), []);
    t.strictSame(core.state.reports[0], genuine, 'any replica may forward a genuine one');
  },
);

t.test('proofs: each report must be genuine', async (t) => {
  const accepted = new Host(2).call({ kind: 'accept', report: genuine });
  const decidedBy = (reports: Report[]): [number, string[]] => {
    const core = new TestedCore();
    const faults = reportedFaults(core.receive(0, { kind: 'proof', reports }));
    return [core.state.proof.sequence, faults];
  };
  t.strictSame(decidedBy([genuine, accepted]), [1, []]);
  t.strictSame(decidedBy([genuine, { ...genuine, replica: 2 }]), [0, ['bad-report']]);
  t.strictSame(decidedBy([forgeries['another epoch number']!, accepted]), [0, ['bad-report']]);
  t.strictSame(
    decidedBy([genuine, { ...genuine, replica: 1 }]),
    [0, ['bad-report']],
    'even the own one',
  );
  t.strictSame(decidedBy([genuine, genuine]), [0, ['bad-proof']]);
  t.strictSame(decidedBy([genuine]), [0, ['bad-proof']]);
});

t.test('reports: a peer causes a limited number of verifications in a tick', async (t) => {
  const core = new TestedCore();
  const [primary, byzantine] = [new Host(0), new Host(2)];
  const countVerifications = (from: number, messageOf: (round: number) => Message): number => {
    const before = core.verifications;
    for (let round = 1; round <= 100; round++) core.receive(from, messageOf(round));
    return core.verifications - before;
  };
  t.equal(
    countVerifications(2, () => ({ kind: 'report', report: forgeries['another head']! })),
    1,
    'one invalid signature',
  );
  core.tick();
  const leave = (view: number): Message => ({
    kind: 'report',
    report: byzantine.call({ kind: 'leave', view }),
  });
  t.equal(countVerifications(2, leave), 16);
  t.equal(core.state.reports[2]?.view, 16);
  const propose = (): Message => ({ kind: 'report', report: primary.propose().report });
  t.equal(countVerifications(0, propose), config.window + 16, 'votes in the window are free');
  core.tick();
  t.equal(
    countVerifications(2, (round) => leave(100 + round)),
    16,
    'again in the next tick',
  );
});

t.test('reports: a vote that comes after the decision is not verified', async (t) => {
  const core = new TestedCore();
  core.follow(new Host(0));
  t.match(core, { state: { decided: 1 }, verifications: 1 });
  core.receive(2, {
    kind: 'report',
    report: new Host(2).call({ kind: 'accept', report: genuine }),
  });
  t.equal(core.verifications, 1);
});

t.test(
  'authenticator: a majority signs a checkpoint, each with its own key and in this epoch',
  async (t) => {
    const signers = Array.from({ length: config.n }, () => generateSigner('ed25519').signer);
    const keys = signers.map(({ publicKeyPem }) => nodeCrypto.publicKey(publicKeyPem)!);
    const authenticatorOf = (epoch = context.epoch) =>
      twoPhase.createAuthenticator({
        context: { ...context, epoch },
        quorum: config.quorum,
        keys,
        epochStart: genesisCertificate,
        equivocationDetector: noopEquivocationDetector(),
      });
    const point = { sequence: 4, height: 2, tip: otherHead, state: otherHead };
    const checkpointOf = (replica: number, epoch?: Uint8Array) =>
      signMessage(authenticatorOf(epoch), signers[replica]!, {
        kind: 'checkpoint',
        ...point,
        proof: '',
      }) as Extract<Message, { kind: 'checkpoint' }>;
    const authenticator = authenticatorOf();
    t.ok(authenticator.isAuthentic(0, checkpointOf(0)));
    t.notOk(authenticator.isAuthentic(2, checkpointOf(0)));
    t.notOk(authenticator.isAuthentic(0, checkpointOf(0, new Uint8Array(32))));
    const stable = (...replicas: number[]): Message => {
      const signatures = replicas.map((replica) => ({
        replica,
        proof: checkpointOf(replica).proof,
      }));
      return { kind: 'stable-checkpoint', certificate: { ...point, signatures } };
    };
    const proof: Message = { kind: 'proof', reports: [genuine] };
    t.strictSame(
      [checkpointOf(0), stable(0, 2), proof].map((message) =>
        authenticator.countSignatures(message),
      ),
      [1, 2, 0],
    );
    t.ok(authenticator.isAuthentic(0, stable(0, 2)));
    t.equal(authenticator.countSignatures(stable(0, 2)), 1, 'its signatures are remembered');
    t.notOk(authenticator.isAuthentic(0, stable(0)));
    t.notOk(authenticator.isAuthentic(0, stable(0, 0)));
    t.ok(authenticator.isAuthentic(0, proof), 'the core verifies it');
  },
);
