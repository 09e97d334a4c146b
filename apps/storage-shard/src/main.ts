import { setFlagsFromString } from 'node:v8';
import { runService } from '@synod/service-kit';
import { startStorageShard } from './start';

// V8 counts buffers toward the growth of the heap. With the default, a few large values are enough to cause a full garbage collection.
setFlagsFromString('--heap-growing-percent=300');

void runService(startStorageShard);
