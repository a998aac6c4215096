/** The floods of `flood-suite.ts` in the fault model `hybrid`. */
import { floodSuite } from './flood-suite.ts';

floodSuite('hybrid');
