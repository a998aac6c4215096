/** The port of `GET /metrics` in a local network. */
import { operationsPortOffset } from '../../cli/machine/addresses.ts';
import { apiPort } from '../../cli/network/home.ts';

export const operationsPort = (...orderer: Parameters<typeof apiPort>): number =>
  apiPort(...orderer) + operationsPortOffset;
