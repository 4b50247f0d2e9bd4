// The option that chooses among the scenarios of the Docker, Kubernetes and Kafka tests.

/** The names in a list with commas, or all `known` ones without a list. Throws for an unknown name. */
export function chosenScenarios(
  list: string | undefined,
  known: string[],
  option = '--scenario',
): string[] {
  const chosen = list?.split(',') ?? known;
  const unknown = chosen.find((name) => !known.includes(name));
  if (unknown === undefined) return chosen;
  throw new Error(`${option} wants some of ${known.join(', ')}, not ${JSON.stringify(unknown)}`);
}
