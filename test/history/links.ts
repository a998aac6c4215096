/**
 * Proxies between the orderers, which can be cut without root. Each orderer reaches each other one through
 * two proxies of its own: one for the transport, and one for the REST interface.
 *
 * An orderer also tries the addresses in the channel config, which no setting replaces. So the orderers
 * have no token for each other, and only the proxies add one.
 */
import { once } from 'node:events';
import { createServer as createHttpServer, request } from 'node:http';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

/** `reset`: connections end, and new ones fail. `silent`: they stay, and their bytes wait until the healing. */
export type Cut = 'reset' | 'silent';

export type Target = { readonly host: string; readonly port: number };
export type LinkOptions = {
  readonly ids: readonly number[];
  readonly token: string;
  readonly apiOf: (id: number) => Target;
  readonly transportOf: (id: number) => Target;
};

/** The bytes that flow in one direction of a connection. */
type Flow = { readonly from: number; readonly to: number; readonly source: Socket };

export class Links {
  readonly #options: LinkOptions;
  readonly #servers: Server[] = [];
  readonly #ports = new Map<string, number>();
  readonly #flows = new Set<Flow>();
  readonly #cuts = new Map<string, Cut>();

  private constructor(options: LinkOptions) {
    this.#options = options;
  }

  static async open(options: LinkOptions): Promise<Links> {
    const links = new Links(options);
    for (const from of options.ids) {
      for (const to of options.ids.filter((id) => id !== from)) {
        await links.#listen(`transport ${from} ${to}`, links.#createTransportProxy(from, to));
        await links.#listen(`api ${from} ${to}`, links.#createApiProxy(from, to));
      }
    }
    return links;
  }

  /** The address at which one orderer is to reach another. */
  address(kind: 'transport' | 'api', from: number, to: number): string {
    return `127.0.0.1:${this.#ports.get(`${kind} ${from} ${to}`)}`;
  }

  /** Cuts what `from` sends to `to`, whichever of them has opened the connection. */
  cut(from: number, to: number, cut: Cut): void {
    this.#cuts.set(`${from} ${to}`, cut);
    for (const flow of this.#flows) this.#apply(flow);
  }

  heal(): void {
    this.#cuts.clear();
    for (const flow of this.#flows) this.#apply(flow);
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const { source } of this.#flows) source.destroy();
  }

  async #listen(name: string, server: Server): Promise<void> {
    this.#servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    this.#ports.set(name, (server.address() as AddressInfo).port);
  }

  #apply({ from, to, source }: Flow): void {
    const cut = this.#cuts.get(`${from} ${to}`);
    if (cut === 'reset') source.destroy();
    else if (cut === 'silent') source.pause();
    else source.resume();
  }

  #watch(flow: Flow): void {
    this.#flows.add(flow);
    flow.source.on('error', () => {}).once('close', () => this.#flows.delete(flow));
    this.#apply(flow);
  }

  #createTransportProxy(from: number, to: number): Server {
    return createServer({ noDelay: true }, (caller) => {
      const callee = connect({ ...this.#options.transportOf(to), noDelay: true });
      // Not `pipe`, which would resume a socket that a cut has paused.
      caller.on('data', (bytes) => callee.write(bytes)).once('close', () => callee.destroySoon());
      callee.on('data', (bytes) => caller.write(bytes)).once('close', () => caller.destroySoon());
      this.#watch({ from, to, source: caller });
      this.#watch({ from: to, to: from, source: callee });
    });
  }

  #createApiProxy(from: number, to: number): Server {
    const { apiOf, token } = this.#options;
    const cutNow = () => this.#cuts.get(`${from} ${to}`) ?? this.#cuts.get(`${to} ${from}`);
    const server = createHttpServer((incoming, outgoing) => {
      const { method, url: path } = incoming;
      const headers = { ...incoming.headers, authorization: `Bearer ${token}` };
      // Node's server resumes its sockets by itself, so here a silent cut loses the request or its answer.
      const isCut = (): boolean => {
        if (cutNow() === 'reset') outgoing.destroy();
        return cutNow() !== undefined;
      };
      if (isCut()) return;
      const forwarded = request({ ...apiOf(to), method, path, headers, agent: false }, (answer) => {
        answer.on('error', () => outgoing.destroy());
        if (!isCut()) answer.pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers));
      });
      forwarded.on('error', () => outgoing.destroy());
      outgoing.once('close', () => forwarded.destroy());
      incoming.pipe(forwarded);
    });
    return server.on('connection', (socket) => socket.unref());
  }
}
