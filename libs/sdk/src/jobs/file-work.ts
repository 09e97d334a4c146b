// Parts of the engine that work with the caller's files. Other modules import this one on demand, because few programs need them.
import { prepareProgram, resultFiles } from '@synod/engine';
import { filesOf } from '@synod/files';

export { filesOf, prepareProgram, resultFiles };
