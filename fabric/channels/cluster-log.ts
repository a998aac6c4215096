/**
 * Logs the events of a channel's consensus with the texts and components of Fabric's own orderers:
 * scripts, alerts and tests wait for them. Only events that exist here are logged.
 */
import type { Log, LogLevel } from '../../orderer/observability/log.ts';
import { type Channel, isRaft } from './channel.ts';

/** Consenters appear by their numbers; 0 stands for none. */
export class ClusterLog {
  readonly #channel: Pick<Channel, 'name' | 'height' | 'config'>;
  readonly #raft: Log;
  readonly #bft: Log;
  /** Separate, so that its lines do not use up the rate limit of the others. */
  readonly #blocks: Log;

  constructor(
    channel: Pick<Channel, 'name' | 'height' | 'config'>,
    logs: (component: string) => Log,
  ) {
    this.#channel = channel;
    this.#raft = logs('orderer.consensus.etcdraft');
    this.#bft = logs('orderer.consensus.smartbft.chain');
    this.#blocks = logs('orderer.consensus.smartbft.consensus');
  }

  get #isRaft(): boolean {
    return isRaft(this.#channel);
  }

  get #log(): Log {
    return this.#isRaft ? this.#raft : this.#bft;
  }

  #write(level: LogLevel, message: string, details?: object): void {
    this.#log({ level, message, channel: this.#channel.name, ...details });
  }

  onLeader(before: number, leader: number, node: number): void {
    const event = this.#isRaft ? 'Raft leader changed' : 'Leader changed';
    this.#write('info', `${event}: ${before} -> ${leader}`, { node });
    if (!this.#isRaft || leader !== node) return;
    const block = this.#channel.height - 1;
    this.#write('info', `Start accepting requests as Raft leader at block [${block}]`, { node });
  }

  /** There has been no leader for seconds. */
  onLeaderLost(node: number, lastLeader: number, consenters: number): void {
    if (this.#isRaft && lastLeader === node)
      this.#write('warn', `${node} stepped down to follower since quorum is not active`, { node });
    this.#write('warn', `No leader is present, cluster size is ${consenters}`, { node });
  }

  /** `isChange`: false for the first view under a config, or after a start. */
  onView(view: number, leader: number, self: number, isChange: boolean): void {
    if (this.#isRaft) return;
    if (isChange) this.#write('debug', `ViewChanged, the new view is ${view}`);
    const role = leader === self ? 'leader' : 'follower';
    this.#write(
      'info',
      `Changing to ${role} role, current view: ${view}, current leader: ${leader}`,
    );
    const { height } = this.#channel;
    this.#write('info', `Starting view with number ${view}, sequence ${height}, and decisions 0`);
  }

  /** The connected consenters, or their leader, have changed. */
  onConnections(connected: readonly number[]): void {
    if (this.#isRaft) this.#write('info', `Store ActiveNodes [${connected.join(' ')}]`);
  }

  /** Called each second. Connected consenters exchange status messages all the time. */
  onInterval(connected: readonly number[], self: number): void {
    if (this.#log.debug === undefined) return;
    if (this.#isRaft)
      this.#write('debug', `Current active nodes in cluster are: [${connected.join(' ')}]`);
    else for (const id of connected) if (id !== self) this.#write('debug', `Message from ${id}`);
  }

  /** The config no longer lists this orderer. */
  onEviction(): void {
    this.#write(
      'info',
      this.#isRaft ? 'Raft node stopped' : 'Evicted in reconfiguration, shutting down',
    );
    this.#write('info', `Created and started a follower.Chain for channel ${this.#channel.name}`);
  }

  /** This orderer has certified a block as a consenter. */
  onBlock(number: number): void {
    if (this.#isRaft || this.#blocks.debug === undefined) return;
    const { name: channel } = this.#channel;
    this.#blocks({ level: 'debug', message: `Deciding on seq ${number}`, channel });
  }
}
