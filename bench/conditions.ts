/** The conditions under which a bench is run. Its report contains them. */

/** Where and how a bench was run. */
export type RunConditions = {
  readonly machine: string;
  readonly cores: number;
  /** Load average of the last minute before the start, caused by other processes. */
  readonly load: number;
  readonly orderers: number;
  readonly writers: 'anyone' | 'listed';
  readonly durability: string;
  readonly provider: string;
};

export type LoadOptions = {
  readonly envelopeBytes: number;
  readonly perRequest: number;
  /** Number of concurrent requests. */
  readonly connections: number;
  /**
   * Offered transactions per second, independent of the answers. Null: each connection sends its
   * next request after the answer to the last one.
   */
  readonly rate: number | null;
};
