// The features of the Python package, which has only tasks.

import { pythonJobs } from '../peers/python/jobs.ts';
import type { Feature, Features } from './scene.ts';

function tasks(IN_THREADS: string): Feature {
  return {
    measure: async (scene) => {
      const FILLING_BYTES = String(scene.payload.filling.length);
      const settings = { IN_THREADS, FILLING_BYTES, QUEEN_URL: scene.urls.join() };
      const sizes = { ...scene, processes: 1, concurrency: scene.callers };
      return (await pythonJobs(scene.stage, 'with_queen.py', settings, sizes)).perSecond;
    },
  };
}

/** An `async def`, and a plain `def`, which runs in a thread. */
export const PYTHON: Features = { 'python-task': tasks(''), 'python-thread': tasks('1') };
