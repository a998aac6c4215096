/** The floods of `stale-floods.ts` in the fault model `hybrid`. */
import { floodSuite } from './stale-floods.ts';

floodSuite('hybrid');
