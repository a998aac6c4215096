/** A worker of the REST port. Fabric's TLS credentials contain functions, so it builds them from the files. */
import { serveRest } from '../../orderer/host/workers/rest-thread.ts';
import type { TlsFiles } from '../settings/tls-files.ts';
import { serverCredentials } from '../tls/server-credentials.ts';

await serveRest<TlsFiles>((getFiles, log) => serverCredentials('rest', getFiles, log));
