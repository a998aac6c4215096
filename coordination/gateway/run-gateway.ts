/** Keeps a gateway running. One that cannot continue its tree (`chain/recovery.ts`) is replaced by a new one. */
import { Gateway, type GatewayOptions } from './gateway.ts';

/**
 * Resolves when `stopped` has resolved, and the gateway is closed. `onChange` is called with each gateway,
 * and with undefined while the next one reads its snapshot. Rejects if the port cannot be opened.
 */
export async function runGateway(
  options: GatewayOptions,
  stopped: Promise<unknown>,
  onChange: (gateway: Gateway | undefined) => void,
): Promise<void> {
  for (let next = options; ;) {
    const gateway = await Gateway.start(next);
    const listen = { host: next.listen.host, port: gateway.port };
    onChange(gateway);
    const reopening = await Promise.race([
      stopped.then(() => {}),
      gateway.follower.recovery.prepared,
    ]);
    await gateway.close();
    if (!reopening) return;
    onChange(undefined);
    next = { ...next, ...reopening, listen };
  }
}
