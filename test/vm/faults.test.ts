/**
 * Two transports, each with a NIC of its own, under load while the NICs and the link between them
 * fail.
 */
import { constants } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { SeededRandom } from '../support/seeded-random.ts';
import { root } from '../support/sources.ts';
import { createTransportGroup } from '../support/transport-group.ts';
import { TransportSequence } from '../support/transport-sequence.ts';
import { nicScript, runShell, withHosts } from './soft-roce.ts';

const hosts = ['10.9.7.1', '10.9.7.2'];
/**
 * Two network interfaces of one machine. Routes force their traffic through the virtual cable
 * instead of the loopback device.
 */
const networkScript = `
  ip link add west type veth peer name east
  ip address add ${hosts[0]}/32 dev west
  ip address add ${hosts[1]}/32 dev east
  for end in west east; do
    echo 1 > /proc/sys/net/ipv4/conf/$end/accept_local
    ip link set $end up
  done
  ip route add ${hosts[1]} dev west src ${hosts[0]} table 101
  ip route add ${hosts[0]} dev east src ${hosts[1]} table 102
  for from in 'iif lo' 'oif west'; do ip rule add pref 1 to ${hosts[1]} $from lookup 101; done
  for from in 'iif lo' 'oif east'; do ip rule add pref 1 to ${hosts[0]} $from lookup 102; done
  ip rule add pref 2 lookup local
  ip rule delete pref 0
  ${nicScript('west', 'west')}
  ${nicScript('east', 'east')}`;

/** Configures packet loss and delay on the link, in both directions. */
const degradeLink = (netem: string): void =>
  runShell(`for end in west east; do tc qdisc replace dev $end root netem ${netem}; done`);
/** One packet in a hundred is delayed and arrives after later ones. */
const lossyLink = 'loss 0.2% duplicate 1% delay 1ms reorder 99%';
/** If more proposals arrive, a fault has not hit the connection. */
const proposalsAfterFaultMax = 2_000;

/** `faults.cc`. It must be loaded before libibverbs. */
const addon = { exports: (_fault: string, _which: number): boolean => false };
const { RTLD_NOW, RTLD_GLOBAL } = constants.dlopen;
process.dlopen(addon, join(root, 'test/vm/build/faults.node'), RTLD_NOW | RTLD_GLOBAL);
const injectFault = addon.exports;

t.test(
  'verbs: NIC faults and lost packets neither lose nor duplicate messages (X10 X18)',
  async (t) => {
    const seed = process.hrtime.bigint();
    t.comment(`seed ${seed}`);
    const random = new SeededRandom(seed, 'faults');
    runShell(networkScript);
    const { options, close } = createTransportGroup('verbs', 2, 64);
    t.teardown(close);
    const [initiator, acceptor] = options.map((option) => withHosts(option, hosts));
    const sequence = await TransportSequence.start(t, [initiator!, acceptor!], 1000);

    const count = (): number => sequence.received.flat().length;
    const continueTraffic = (): Promise<void> => {
      const target = count() + 10 + random.below(100);
      return sequence.sendUntil(() => count() > target);
    };

    degradeLink(lossyLink);
    for (const fault of ['error', 'drop-receives', 'overrun']) {
      await continueTraffic();
      const before = sequence.received.length;
      const hasReconnected = (): boolean => sequence.received.length > before;
      // A fault can hit the queue pair of an abandoned handshake. The traffic then goes on, and the fault is repeated.
      while (!hasReconnected()) {
        await sequence.sendUntil(() => injectFault(fault, random.below(100)));
        const countMax = count() + proposalsAfterFaultMax;
        await sequence.sendUntil(() => hasReconnected() || count() > countMax);
      }
      t.pass(`a new connection after the fault ${fault}`);
    }
    await continueTraffic();
    degradeLink('loss 100%');
    await sequence.sendUntil(() => !sequence.sender.isConnected(1));
    degradeLink(lossyLink);
    await sequence.waitUntilReceived();
    sequence.verify(t);
  },
);
