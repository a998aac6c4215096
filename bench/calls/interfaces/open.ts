/** Opens an interface. It loads only that one, because the start of a process may be what is measured. */
import type { Calls, Place } from './calls.ts';

export async function openCalls(place: Place): Promise<Calls> {
  switch (place.kind) {
    case 'library':
      return (await import('./library.ts')).openLibrary(place);
    case 'sidecar':
    case 'orderer':
      return (await import('./http.ts')).openHttp(place);
    case 'command':
      return (await import('./commands.ts')).openCommands(place);
    case 'gateway':
      return (await import('./gateway.ts')).openGateway(place);
    case 'etcd':
      return (await import('./etcd.ts')).openEtcd(place);
  }
}
