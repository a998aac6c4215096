/** For the commands that serve at a port. */
import { once } from 'node:events';
import { Failure } from '../../base/failure.ts';
import { errorCode } from './file-errors.ts';

export const isLoopbackHost = (host: string): boolean => /^(127\.[\d.]+|::1|localhost)$/.test(host);

export const waitForStopSignal = () =>
  Promise.race(['SIGINT', 'SIGTERM', 'SIGHUP'].map((name) => once(process, name)));

/** Returns a handler for the failure of opening a port. */
export const explainListen =
  ({ host, port }: { readonly host: string; readonly port: number }, flag: string) =>
  (error: Error): never => {
    const code = errorCode(error.cause ?? error);
    const advice = `Choose another one with ${flag}.`;
    if (code === 'EADDRINUSE')
      throw new Failure('configuration', `Port ${port} is in use. ${advice}`);
    if (code === 'EADDRNOTAVAIL')
      throw new Failure('configuration', `${host} is no address of this machine. ${advice}`);
    throw error;
  };
