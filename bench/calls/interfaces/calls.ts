/** The calls that the benchmark measures, and the places at which an interface makes them. */
import type { Event, Range } from './events.ts';

/** Where an event was stored. In etcd, the block is the revision. */
export type Stored = { readonly id?: string | undefined; readonly block: number };

/** Each call throws unless its answer is right. */
type AllCalls = {
  write(event: Event): Promise<void>;
  /** The result is empty if the interface names no places. */
  writeList(events: readonly Event[]): Promise<readonly Stored[]>;
  lookUp(event: Event): Promise<void>;
  prove(event: Event & { readonly id: string }): Promise<void>;
  /** Reads the range as a stream, and leaves that after the last event. */
  follow(range: Range): Promise<void>;
  readPages(range: Range): Promise<void>;
  status(): Promise<void>;
  /** Lists the newest `tailBlocks` blocks, or all of a shorter chain. */
  tail(): Promise<void>;
};

export const tailBlocks = 10;

export type CallName = keyof AllCalls;

/** A call as plain data. */
export type Call = {
  [Name in CallName]: { readonly name: Name; readonly input: Parameters<AllCalls[Name]>[0] };
}[CallName];

/** An interface has only some of the calls. */
export type Calls = Partial<AllCalls> & { close?(): unknown };

export const makeCall = (calls: Calls, { name, input }: Call): Promise<unknown> =>
  calls[name]!(input as never);

/** `module`: the URL of the public exports of a build. */
export type LibraryPlace = {
  readonly kind: 'library';
  readonly module: string;
  readonly orderers: readonly string[];
  readonly channel: string;
  readonly genesisFile: string;
  readonly keyFile: string;
};

export type HttpPlace =
  | { readonly kind: 'sidecar'; readonly url: string }
  /** `identity`: the public key of the writer whose events are looked up. */
  | { readonly kind: 'orderer'; readonly url: string; readonly identity: string };

export type CommandPlace = {
  readonly kind: 'command';
  readonly commandLine: string;
  readonly environment: NodeJS.ProcessEnv;
};

export type GatewayPlace = {
  readonly kind: 'gateway';
  readonly module: string;
  readonly port: number;
};

export type EtcdPlace = { readonly kind: 'etcd'; readonly ports: readonly number[] };

export type Place = LibraryPlace | HttpPlace | CommandPlace | GatewayPlace | EtcdPlace;

export type InterfaceName = Place['kind'];
