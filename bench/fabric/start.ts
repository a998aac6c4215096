/** Measures how long our orderers with many channels need when all of them are started together. */
import { join } from 'node:path';
import { operationsPort } from '../../cli/fabric/home.ts';
import { showProgress } from '../harness/report.ts';
import { waitUntil } from '../harness/servers.ts';
import { withHome } from '../harness/temporary-home.ts';
import { startClock } from '../harness/usage.ts';
import { createNetwork, hostOrderers } from './network.ts';

async function isReady(port: number): Promise<boolean> {
  const response = await fetch(`http://127.0.0.1:${port}/readyz`).catch(() => undefined);
  await response?.body?.cancel();
  return response?.ok === true;
}

/** The time from the launch until each orderer has answered `/readyz` with 200. The chains are empty. */
export function measureStartSeconds(channelCount: number): Promise<number> {
  return withHome(async (home) => {
    const network = await createNetwork(home.path);
    const host = await hostOrderers(home, network, join(home.path, 'orderers'), {});
    await host.start();
    for (let number = 2; number <= channelCount; number++) {
      showProgress(`Adding channel ${number} of ${channelCount} …`);
      await host.addChannel(`idle${number}`);
    }
    showProgress(`Starting ${channelCount} channels …`);
    await host.stop();
    const readClock = startClock([]);
    await host.launch();
    for (const id of network.orderers) {
      // `pids` throws if an orderer has exited.
      const isDone = () => host.pids() && isReady(operationsPort(network, id));
      await waitUntil(`Orderer ${id} is not ready`, isDone);
    }
    return readClock().seconds;
  });
}
