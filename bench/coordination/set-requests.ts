/** The load of `verbatim bench --compare-zookeeper`: one setData in each request. */

import { type Connection, type Protocol, RequestSender } from '../harness/request-sender.ts';
import type { SetDataPlan } from '../load-plans.ts';
import type { LoadRequests } from '../load-requests.ts';
import { encodeCreate, encodeSetData } from './frames.ts';
import { SessionConnection } from './session-connection.ts';

/** Largest data of a setData: with its path, it is one frame of the size that ZooKeeper accepts. */
export const setDataBytesMax = 1_000_000;

const pathOf = ({ pathPrefix }: SetDataPlan, index: number): string => `${pathPrefix}${index}`;

/** Creates a node for each request that the plan keeps in flight. */
export async function createPlannedNodes(plan: SetDataPlan): Promise<void> {
  const connection = await SessionConnection.open(plan.ports[0]!);
  const paths = Array.from({ length: plan.connections }, (_, index) => pathOf(plan, index));
  await Promise.all(paths.map((path) => connection.request(encodeCreate(path))));
  await connection.close();
}

/** The data of each setData is as large as an envelope. */
export function openSetRequests(plan: SetDataPlan): LoadRequests {
  const data = Buffer.alloc(plan.envelopeBytes, 'verbatim ');
  const sender = new RequestSender(plan.ports, setRequests);
  let [nextIndex, nextNumber] = [0, 0];
  return {
    create() {
      const bytes = encodeSetData(pathOf(plan, nextIndex++), data);
      return { bytes, body: bytes.subarray(0, 0) };
    },
    renew: () => nextNumber++,
    sendUntilConfirmed: (request) => sender.sendUntilConfirmed(request),
    stop: () => sender.stop(),
  };
}

/** `closed`: the load has stopped. */
type SetResult = 'written' | 'closed' | Error;

/** Each connection has a session of its own. */
function connect(port: number): Connection<SetResult> {
  const opened = SessionConnection.open(port);
  const connection = {
    isOpen: true,
    send(request: Buffer, onResult: (result: SetResult) => void): void {
      opened
        .then((session) => session.request(request))
        .then(
          () => onResult('written'),
          (error: Error) => onResult(connection.isOpen ? error : 'closed'),
        );
    },
    close(): void {
      connection.isOpen = false;
      opened.then(
        (session) => session.destroy(),
        () => {}, // `send` has reported it
      );
    },
  };
  return connection;
}

const setRequests: Protocol<SetResult> = {
  connect,
  retryDelayOf(result) {
    if (result instanceof Error) throw result;
    return result === 'written' ? undefined : 0;
  },
};
