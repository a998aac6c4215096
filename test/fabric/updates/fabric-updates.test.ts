/**
 * No accepted update ends a channel under Fabric's rules. `UPDATE_SEEDS=1000` tries more channels, and
 * `UPDATE_FIRST_SEED` repeats one.
 */

import t from 'tap';
import { byzantineFaultModel } from '../../../ledger/fault-model.ts';
import { seeds } from '../../reconfiguration/updates/seeds.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { changes } from './fabric-changes.ts';
import { FabricCluster } from './fabric-cluster.ts';
import { machines, type Plan, planOf } from './fabric-plans.ts';

const attemptsPerChannel = 8;
const counts = { accepted: 0, refused: 0 };

async function play(random: SeededRandom, story: string[]): Promise<void> {
  const kind = random.pick(['BFT', 'raft', 'raft with identities'] as const);
  const n = random.pick([1, 3, 4, 4, 5]);
  let plan: Plan = { ...planOf(kind, n), isInMaintenance: random.chance(0.3) };
  const down = n > 1 && random.chance(0.4) ? random.below(n) : undefined;
  story.push(`${kind}, ${n} consenters, maintenance ${plan.isInMaintenance}, down ${down}`);
  const network = new FabricCluster(plan);
  try {
    for (const self of machines.keys()) if (self !== down) await network.cluster.start(self);
    for (let attempt = 0; attempt < attemptsPerChannel; attempt++) {
      const names = Array.from({ length: random.pick([1, 1, 2]) }, () =>
        random.pick(Object.keys(changes)),
      );
      const next = names.reduce((changed, name) => changes[name]!(changed, random), plan);
      // Such a change pauses the channel until the orderer follows it.
      const isPause =
        next.consenters.length <= 2 &&
        next.consenters.some(
          (entry) =>
            !plan.consenters.includes(entry) &&
            (entry.id === (down ?? -1) + 1 || !machines.some((machine) => machine.entry === entry)),
        );
      if (isPause) continue;
      const receiver = random.pick(network.voters);
      const { status, info } = await network.update(receiver, next);
      story.push(`${names.join(' and ')} at ${receiver}: ${status} ${info.slice(-160)}`);
      if (info === 'config-invalid') throw new Error('only the channel has found the fault');
      counts[status === 200 ? 'accepted' : 'refused']++;
      if (status === 200) plan = await checkChannel(network, receiver, next, plan);
    }
  } finally {
    network.cluster.close();
  }
}

/**
 * Throws unless the channel orders a transaction of a client, or else another config, in blocks that
 * peers accept. Returns the plan that is then in force.
 */
async function checkChannel(
  network: FabricCluster,
  receiver: number,
  plan: Plan,
  previous: Plan,
): Promise<Plan> {
  const { voters } = network;
  const { consenters, consensus } = network.configAt(receiver);
  if (voters.length < byzantineFaultModel(consenters.length).quorum)
    throw new Error(`only ${voters} can vote`);
  const first = network.orderer(receiver).store.height;
  const self = voters.includes(receiver) ? receiver : (voters[0] as number);
  // Peers may use the receiver: it is the one orderer whose identity a Raft channel is known to accept.
  const verify = () => network.verify(receiver, first);
  const refusal = consensus.state === 'normal' ? await network.transact(self) : 'maintenance';
  if (refusal === undefined) return verify().then(() => plan);
  const answers: string[] = [];
  // The type of consensus cannot be changed back, but the channel can leave maintenance mode.
  for (const remedy of [previous, { ...plan, isInMaintenance: false }]) {
    const { status, info } = await network.update(self, remedy);
    if (status === 200) return verify().then(() => remedy);
    answers.push(info);
  }
  // The administrators have given up their rights, and an orderer's identity can still write.
  if (
    consensus.state === 'normal' &&
    (await network.transact(self, machines[self]?.identity)) === undefined
  )
    return verify().then(() => plan);
  throw new Error(`no transaction (${refusal}), and no config (${answers.join('; ')})`);
}

t.test('config updates: after each accepted one, a Fabric channel orders on', async (t) => {
  for (const seed of seeds(10)) {
    const story: string[] = [];
    await play(new SeededRandom(BigInt(seed), 'updates'), story).catch((error) =>
      t.fail(`seed ${seed}: ${error.message}`, { story }),
    );
    t.comment(`seed ${seed}`);
  }
  t.ok(counts.accepted >= 10 && counts.refused >= 10, JSON.stringify(counts));
});
