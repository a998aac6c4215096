/**
 * Measures what an application of Fabric gets: transactions that a real peer has committed. Our orderers and
 * Fabric's own two kinds each get a network with one peer, and the same chaincode and clients.
 */
import { join } from 'node:path';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import type { Timing } from '../harness/measure.ts';
import { measureInTurns } from '../harness/rounds.ts';
import type { Program } from '../harness/servers.ts';
import { loadEntry, type Service, withServices } from '../harness/services.ts';
import { startInHome } from '../harness/temporary-home.ts';
import { ordererCountOf } from '../rest/network.ts';
import { type GatewayTurn, planGatewayLoad } from './gateway-load.ts';
import { createNetwork, hostOrderers } from './network.ts';
import { startPeer } from './peer.ts';
import type { FabricPrograms } from './programs.ts';

/** Our orderers come first. */
export function servicesWithPeer({ peer, orderer }: FabricPrograms): Service[] {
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
export function measureThroughPeer(
  services: readonly Service[],
  clientCounts: readonly number[],
  timing: Timing,
  rounds: number,
) {
  return withServices(services, async (targets) => {
    const loads = clientCounts.flatMap((clients) => targets.map((target) => ({ clients, target })));
    const entries = loads.map(({ clients, target }) => {
      const turn: GatewayTurn = { clients };
      const { warmUp, ...entry } = loadEntry(target, `${clients} clients`, turn, timing);
      return warmUp && clients === Math.max(...clientCounts) ? { ...entry, warmUp } : entry;
    });
    const results = await measureInTurns(entries, rounds);
    // The results have the order of the loads.
    const named = results.map((figures, index) => ({
      service: loads[index]!.target.name,
      ...figures,
    }));
    return clientCounts.map((clients, row) => ({
      clients,
      results: named.slice(row * targets.length, (row + 1) * targets.length),
    }));
  });
}
