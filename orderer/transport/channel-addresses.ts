/**
 * The addresses of a channel on `shm` and `verbs`. These providers cannot hand a connection to another
 * thread, so each channel listens for itself. Its address follows from its name and from the address
 * of the orderer, so that no operator lists it and no peer can choose it.
 */
import { hash } from 'node:crypto';
import { lstatSync, mkdirSync } from 'node:fs';
import { BlockList, isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { formatAddress } from '../../base/text.ts';

/** The dynamic ports. RDMA has port numbers of its own: they take none from TCP. */
const firstPort = 49_152;
const portCount = 16_384;
/** Two channels of a machine may get the same port, so each has several to choose from. */
const portsPerChannel = 4;

/** `orderer`: a text that names the orderer, and is the same at all its peers. */
function digestOf(channel: string, orderer: string): Buffer {
  return hash('sha256', `verbatim/address/1\n${channel}\n${orderer}`, 'buffer');
}

export function channelSocket(folder: string, channel: string, orderer: string): string {
  return join(folder, digestOf(channel, orderer).toString('hex', 0, 8));
}

/** The channel listens at the first of these addresses that is free. */
export function channelNicAddresses(host: string, channel: string, orderer: string): string[] {
  const digest = digestOf(channel, orderer);
  return Array.from({ length: portsPerChannel }, (_, index) =>
    formatAddress({ host, port: firstPort + (digest.readUInt16LE(2 * index) % portCount) }),
  );
}

/** Containers that share memory (`ipc: host`) share this folder, too. */
export const defaultSocketFolder = `/dev/shm/verbatim-${process.geteuid?.()}`;

/**
 * Creates a folder for sockets that only this user can enter. Throws if another user has created it
 * first: that user could replace the sockets, relay the handshakes and read the shared memory.
 */
export function claimSocketFolder(folder: string): void {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const status = lstatSync(folder);
  if (!status.isDirectory() || status.uid !== process.geteuid?.() || (status.mode & 0o022) !== 0)
    throw new Error(`other users can change ${folder}: remove it, or set another socket folder`);
}

/**
 * True if `address` is in the subnet of the interface that has `ownAddress`. Only such an address is
 * accepted from a peer, so that a Byzantine one cannot direct connections to other networks.
 */
export function isInOwnSubnet(
  address: string,
  ownAddress: string,
  interfaces = networkInterfaces(),
): boolean {
  const version = isIP(address);
  if (version === 0 || version !== isIP(ownAddress)) return false;
  const family = version === 4 ? 'ipv4' : 'ipv6';
  return Object.values(interfaces)
    .flatMap((addresses) => addresses ?? [])
    .some(({ address: local, cidr }) => {
      if (cidr === null || isIP(local) !== version) return false;
      const [own, subnet] = [new BlockList(), new BlockList()];
      // A comparison of texts would miss other spellings of an IPv6 address.
      own.addAddress(local, family);
      subnet.addSubnet(local, Number(cidr.split('/')[1]), family);
      return own.check(ownAddress, family) && subnet.check(address, family);
    });
}
