// What a node runs only to convert the data of an older release.

export { ConversionWatch } from './conversion-watch.ts';
