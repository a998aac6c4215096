/**
 * From a decision to a certified block at every orderer, with crashes, slow signatures and lost
 * certificates in between.
 */

import t from 'tap';
import { parseBlock } from '../../ledger/block.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { ByteReader } from '../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { pushBatch } from './byzantine/hidden-batches.ts';
import type { Attack, WireMessage } from './byzantine/interceptor.ts';
import type { AttackSetup } from './byzantine/messages.ts';
import { forwardAll, type InjectedBug, injectedBugs } from './injected-bugs.ts';
import { Scenario } from './scenario.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';

const isSignature = (message: WireMessage): boolean =>
  message.lane === 'frame' && message.kind === frameKinds.blockSignature;

t.test(
  'blocks: an orderer that is killed at any moment of a decision recovers (S20, R33, R42)',
  async (t) => {
    for (const victim of [0, 1]) {
      for (let atMs = 0; atMs < 12; atMs += 3) {
        const scenario = await Scenario.start();
        scenario.submit(2, 3);
        await scenario.advance(atMs);
        scenario.orderers[victim]!.kill();
        await scenario.advance(50);
        scenario.orderers[victim]!.start();
        await scenario.recover();
        t.ok(scenario.height > 1);
      }
    }
  },
);

t.test(
  'blocks: certified transactions survive a power loss of all orderers at any moment (H5, R43)',
  async (t) => {
    for (let atMs = 0; atMs < 16; atMs += 3) {
      const scenario = await Scenario.start();
      for (const ordererId of [0, 1, 2, 3]) scenario.submit(ordererId, 3);
      await scenario.advance(atMs);
      for (const orderer of scenario.orderers) orderer.kill();
      await scenario.advance(10);
      await scenario.recover();
      t.ok(scenario.height > 1);
    }
  },
);

t.test(
  'blocks: an orderer that builds a different block never delivers it, and fetches the certified one (S21)',
  async (t) => {
    const injectedBug: InjectedBug = {
      environment: (environment) =>
        environment.isSelf({ id: 4 } as Consenter)
          ? (injectedBugs.noDuplicateWindow.environment?.(environment) ?? environment)
          : environment,
    };
    // This orderer has a bug, but attacks nobody.
    const scenario = await Scenario.start({ injectedBug, attacks: new Map([[3, () => ({})]]) });
    scenario.submitToAll(0, 1);
    await scenario.waitUntilCertified();
    for (let i = 0; i < 40; i++) {
      scenario.submitToAll(i % 3);
      await scenario.advance(10);
    }
    await scenario.waitUntil(
      'orderer 3 has all blocks',
      () => scenario.heightOf(3) === scenario.height,
    );
    t.notOk(scenario.cluster.eventCounts.get('ban'), 'no orderer is banned');
    await scenario.recover();
  },
);

t.test(
  'blocks: orderers hold different valid certificates, and a restarted orderer fetches blocks from all (S24)',
  async (t) => {
    const scenario = await Scenario.start();
    // Each of these orderers gets its signatures from another quorum.
    for (const id of [0, 1, 2]) scenario.cluster.stallLink((id + 1) % 3, id, 400);
    for (let i = 0; i < 12; i++) {
      scenario.submit(i % 3, 2);
      await scenario.advance(30);
    }
    await scenario.waitUntilCertified();
    const { storage } = scenario.orderers[3]!;
    scenario.orderers[3]!.kill();
    storage.blockTable.truncate(1);
    const signers = await Promise.all([0, 1, 2].map((id) => signersOf(scenario.orderers[id]!, 1)));
    t.equal(new Set(signers).size, 3, 'three different certificates of one block');
    scenario.orderers[3]!.start();
    await scenario.waitUntil(
      'orderer 3 has all blocks',
      () => scenario.heightOf(3) === scenario.height,
    );
    await scenario.recover();
  },
);

async function signersOf({ storage }: SimulatedOrderer, number: number): Promise<string> {
  const bytes = storage.blockTable.entry(number)?.bytes;
  const { signatures } = parseCertificate(parseBlock(bytes!)!.metadata)!;
  return String(signatures.map(({ consenter }) => consenter).sort());
}

t.test(
  'blocks: a signature that reached one orderer only is forwarded to the others (S22)',
  async (t) => {
    const attack: Attack = () => ({
      transformSent: (ordererId, message) =>
        ordererId !== 0 && isSignature(message) ? [] : [message],
    });
    const scenario = await Scenario.start({ attacks: new Map([[3, attack]]) });
    scenario.orderers[2]!.kill();
    scenario.submit(1, 3);
    await scenario.advance(1000);
    t.equal(scenario.heightOf(0), 2);
    t.equal(scenario.heightOf(1), 2);
    await scenario.recover();
  },
);

t.test(
  'blocks: an invalid last signature is ignored, and another one completes the certificate (S23)',
  async (t) => {
    const attack: Attack = () => ({
      transformSent: (_to, message) => [isSignature(message) ? corruptSignature(message) : message],
    });
    const scenario = await Scenario.start({ attacks: new Map([[3, attack]]) });
    scenario.orderers[2]!.kill();
    scenario.submit(1, 3);
    await scenario.waitUntil('the block is decided', () => scenario.replicaOf(0).decided > 0);
    await scenario.advance(500);
    t.equal(scenario.height, 1, 'two valid signatures are not a quorum');
    scenario.orderers[2]!.start();
    await scenario.waitUntilCertified();
    await scenario.recover();
  },
);

/** The same frame with one wrong bit at the end of the signature. */
function corruptSignature(message: WireMessage): WireMessage {
  const reader = new ByteReader(message.bytes);
  reader.raw(9);
  reader.lengthPrefixed(message.bytes.length);
  const signature = reader.lengthPrefixed(message.bytes.length);
  const bytes = message.bytes.slice();
  const lastIndex = signature.byteOffset - message.bytes.byteOffset + signature.length - 1;
  bytes[lastIndex] = (bytes[lastIndex] as number) ^ 1;
  return { ...message, bytes };
}

t.test(
  'blocks: when signatures are slow, decisions continue up to the window and then wait (S25, H9, R18)',
  async (t) => {
    let scenario: Scenario | undefined;
    const injectedBug: InjectedBug = {
      wrapReceiver: (channel) => ({
        ...forwardAll(channel),
        onFrame(peer, kind, bytes) {
          if (kind !== frameKinds.blockSignature) {
            channel.onFrame(peer, kind, bytes);
            return;
          }
          const delayedBytes = Uint8Array.from(bytes);
          scenario?.cluster.eventQueue.schedule(200, () => {
            channel.onFrame(peer, kind, delayedBytes);
            channel.turn();
          });
        },
      }),
    };
    scenario = await Scenario.start({ injectedBug });
    let uncertifiedMax = 0;
    for (let i = 0; i < 100; i++) {
      scenario.submit(i % 4, 3);
      await scenario.advance(3);
      uncertifiedMax = Math.max(
        uncertifiedMax,
        ...[0, 1, 2, 3].map((id) => {
          const { decided, certified } = scenario!.replicaOf(id);
          return decided - certified;
        }),
      );
    }
    t.ok(
      uncertifiedMax > 8 && uncertifiedMax <= 16,
      `${uncertifiedMax} sequences decided and not certified`,
    );
    await scenario.waitUntilCertified();
    t.equal(scenario.view, 0);
    await scenario.recover();
  },
);

t.test(
  'blocks: sequences without a block do not leave the window full for the delay of the ledger',
  async (t) => {
    const setups: AttackSetup[] = [];
    const attack = (setup: AttackSetup) => {
      setups.push(setup);
      return {};
    };
    const scenario = await Scenario.start({ attacks: new Map([[3, attack]]) });
    const envelope = scenario.clients.createEnvelope();
    // All batches but the first repeat its envelope. The window has 16 sequences.
    for (let number = 1; number <= 16; number++) {
      pushBatch(setups[0]!, [0, 1, 2], { incarnation: 9, number }, envelope);
      await scenario.waitUntil('it is decided', () => scenario.replicaOf(0).decided === number, 1);
    }
    t.equal(scenario.height, 2);
    t.ok(scenario.replicaOf(0).lowWatermark >= 8);
  },
);
