// Up to cluster version 3, retained messages stayed in the records before the log's start: the archive (ADR 0069).

const SEGMENTS_VERSION = 4;

/** Whether data of this version keeps its messages in an archive, which the mover has yet to convert. */
export function hasArchive(dataVersion: number): boolean {
  return dataVersion < SEGMENTS_VERSION;
}
