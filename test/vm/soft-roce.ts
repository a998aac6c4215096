/**
 * Creates soft-RoCE devices for tests that need NICs of their own, so that faults do not affect
 * other tests.
 */
import { spawnSync } from 'node:child_process';
import type { RdmaOptions } from '../../orderer/transport/rdma-options.ts';

export function runShell(script: string): void {
  const { status, stderr } = spawnSync('sh', ['-ec', script], { encoding: 'utf8' });
  if (status !== 0) throw new Error(stderr);
}

/**
 * A shell script that creates a NIC on a network interface, and waits until its address is in the
 * GID table.
 */
export const nicScript = (nic: string, netdev: string): string => `
  rdma link add ${nic} type rxe netdev ${netdev}
  until grep -qs ':ffff:' /sys/class/infiniband/${nic}/ports/1/gids/*; do sleep 0.1; done`;

/** Replaces the hosts of all peers, in their order. */
export function withHosts(options: RdmaOptions, hosts: readonly string[]): RdmaOptions {
  const peers = options.peers.map((peer, id) => {
    return { ...peer, address: peer.address.replace(/^[\d.]+/, hosts[id]!) };
  });
  return { ...options, peers };
}
