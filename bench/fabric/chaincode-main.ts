/**
 * The process of the benchmark's chaincode.
 *
 * node chaincode-main.js <port> <package ID>
 */
import { serveChaincode } from './chaincode.ts';

const [port, packageId] = process.argv.slice(2);
if (port && packageId) await serveChaincode(Number(port), packageId);
