/**
 * Measures what an application of Fabric gets: transactions that a real peer has committed. Our orderers and
 * Fabric's own two kinds each get a network with one peer, and the same chaincode and clients.
 */
import { join } from 'node:path';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { loadPart, measureContest, type Service, withServices } from '../harness/contest.ts';
import type { Timing } from '../harness/measure.ts';
import type { Program } from '../harness/servers.ts';
import { startInHome } from '../harness/temporary-home.ts';
import { ordererCountOf } from '../rest/network.ts';
import { planGatewayLoad } from './gateway-load.ts';
import { createNetwork, hostOrderers } from './network.ts';
import { startPeer } from './peer.ts';
import type { FabricPrograms } from './programs.ts';

/** Our orderers come first. */
function servicesWithPeer({ peer, orderer }: FabricPrograms): Service[] {
  return [
    withPeer('verbatim', peer, 'byzantine'),
    withPeer(`Fabric ${orderer.version}, BFT`, peer, 'byzantine', orderer.file),
    withPeer(`Fabric ${orderer.version}, Raft`, peer, 'crash', orderer.file),
  ];
}

/** Without `orderer`, the orderers are ours. */
function withPeer(
  name: string,
  peer: Program,
  faultModel: FaultModelName,
  orderer?: string,
): Service {
  const start: Service['start'] = () =>
    startInHome(async (home) => {
      const network = await createNetwork(home.path, ordererCountOf({ faultModel }), faultModel);
      const folder = join(home.path, 'orderers');
      const host = await hostOrderers(home, network, folder, { executable: orderer });
      await host.start();
      const { pids, plan } = await startPeer(home, network, peer.file);
      const ignoresSubmitErrors = orderer !== undefined && faultModel === 'byzantine';
      const plans = planGatewayLoad({ ...plan, ignoresSubmitErrors });
      return { pids: [...host.pids(), ...pids], plans, close: home.close };
    });
  return { name, start };
}

/** The medians of each service, for each number of clients. The warm-up has the most clients. */
export async function measureThroughPeer(
  programs: FabricPrograms,
  clientCounts: readonly number[],
  timing: Timing,
  rounds: number,
) {
  const results = await withServices(servicesWithPeer(programs), (targets) => {
    const parts = clientCounts.map((clients) => {
      const part = loadPart(targets, `${clients} clients`, { clients }, timing.seconds);
      return clients === Math.max(...clientCounts) ? part : { ...part, warmUp: undefined };
    });
    return measureContest(parts, rounds, timing.warmupSeconds);
  });
  return clientCounts.map((clients, part) => ({ clients, results: results[part]! }));
}
