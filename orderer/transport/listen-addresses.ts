/**
 * The addresses at which an orderer listens, given the one at which its peers reach it. On the
 * machine itself, its name often stands for a loopback address (Debian's installer writes
 * 127.0.1.1 into /etc/hosts), and the address of a name may change while the orderer runs. So for a
 * name it listens at all addresses of the machine.
 *
 * Returns them in the order in which to try them: the machine may have no IPv6, or another program
 * may use the port at some other address.
 */
export function listenAddresses(address: string): readonly [string, ...string[]] {
  const [host = '', port = ''] = address.split(/:(?=\d+$)/);
  const isFixed = /^(\[.*\]|[\d.]+|(.+\.)?localhost)$/i.test(host);
  return isFixed ? [address] : [`[::]:${port}`, `0.0.0.0:${port}`, address];
}

/** The parts of `host:port` or `[v6]:port`. */
export function splitAddress(address: string): { readonly host: string; readonly port: number } {
  const colon = address.lastIndexOf(':');
  const host = address.slice(0, colon);
  return {
    host: host.startsWith('[') ? host.slice(1, -1) : host,
    port: Number(address.slice(colon + 1)),
  };
}
