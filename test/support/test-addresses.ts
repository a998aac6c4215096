/**
 * Unused addresses for tests that run at the same time. For TCP, each process has its own host in
 * 127.0.0.0/8. For `verbs` there is only the address of the virtual machine's NIC, and each process
 * has a hundred ports.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';

const { pid } = process;
const host = `127.${(pid >> 16) & 255}.${(pid >> 8) & 255}.${pid & 255}`;
let port = 7000;
let nicPort = 10_000 + (pid % 500) * 100;

export function loopbackAddress(): string {
  port += 1;
  return `${host}:${port}`;
}

export function nicAddress(): string {
  nicPort += 1;
  return `10.9.9.1:${nicPort}`;
}

/** A port of 127.0.0.1 that is free at the moment. */
export async function findFreePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return address.port;
}
