/** A worker of a REST orderer, whose TLS credentials are plain data. */
import { serveRest } from './rest-thread.ts';

await serveRest((getTls) => getTls);
