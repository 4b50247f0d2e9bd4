// The differences from Apache Kafka's responses that we accept. The manual's Kafka page lists them for users.

/** `where` is matched against `API: label: path`, and `ours` against our value as JSON, or `absent`. */
export interface Accepted {
  readonly why: string;
  readonly where: RegExp;
  readonly ours?: RegExp;
}

export const ACCEPTED: readonly Accepted[] = [
  // The cluster and its topics
  { why: 'a leader epoch is a time', where: /\.leaderEpoch$/, ours: /^\d{7,}$/ },
  {
    why: "a later epoch is that of another cluster, and Java's client would retry Kafka's error in silence",
    where: /^Fetch: later leader epoch: .*errorCode$/,
    ours: /^104$/,
  },
  { why: 'a topic is ready in the response that creates it', where: /^Metadata: topic to create:/ },
  { why: 'roles take the place of ACLs', where: /: operations: .*uthorizedOperations$/ },
  {
    why: 'a refused handshake names the mechanisms',
    where: /^SaslHandshake: without SASL: mechanisms$/,
  },
  { why: 'any replication factor is accepted', where: /^CreateTopics: three replicas:/ },
  {
    why: 'a topic that is only validated gets no id',
    where: /^CreateTopics: validate: .*topicId$/,
  },

  // Configs
  { why: 'every write is synced', where: /\[flush\.(messages|ms)\]\.value$/, ours: /^"[01]"$/ },
  {
    why: 'records are kept by default',
    where: /^CreateTopics: .*\[retention\.ms\]\.value$/,
    ours: /^"-1"$/,
  },
  {
    why: 'timestamps may lie in the future',
    where: /^Produce: a day ahead:|\[message\.timestamp\.after\.max\.ms\]\.value$/,
  },
  {
    why: 'there are no defaults for the cluster',
    where: /\[min\.insync\.replicas\]\.configSource$/,
    ours: /^5$/,
  },
  {
    why: 'our own topic config exists, and three of older releases',
    where: /configs\[(queen\.keys|message\.(downconversion|format|timestamp\.difference)\..*?)\]/,
  },
  {
    why: 'the newest topic configs are absent',
    where:
      /configs\[(remote\.copy\.lag\.(ms|bytes)|max\.decompressed\.message\.bytes|errors\.deadletterqueue\.group\.enable)\]/,
    ours: /^absent$/,
  },
  {
    why: 'configs have no synonyms',
    where: /^DescribeConfigs: synonyms: .*\.synonyms/,
    ours: /^(absent|\[\])$/,
  },
  {
    why: 'broker configs are static, and their numbers are longs',
    where: /^DescribeConfigs: broker: .*(readOnly|configSource|configType)$/,
  },

  // Producers
  { why: 'Produce v2 gets an error, not a closed connection', where: /^Produce: v2:/ },
  {
    why: 'a refusal does not say where the partition starts',
    where: /^Produce: (?!two records|into an emptied).*logStartOffset$/,
    ours: /^-1$/,
  },
  {
    why: 'bad compression gets a specific error',
    where: /^Produce: (codec 5|bad gzip): .*errorCode$/,
    ours: /^(76|87)$/,
  },
  {
    why: 'a repeated batch gets no append time',
    where: /^Produce: repeat.*logAppendTimeMs$/,
    ours: /^-1$/,
  },
  {
    why: 'a known producer must start a partition with sequence 0',
    where: /^Produce: first on a partition, not from 0:/,
  },
  {
    why: 'an empty transactional id means none',
    where: /^InitProducerId: empty transactional id:/,
  },

  // Consumers
  {
    why: 'a response starts at the offset, not at its batch',
    where: /^Fetch: inside a batch: .*records\[0\]/,
    ours: /^absent$/,
  },
  {
    why: 'an unknown partition has null for aborted transactions',
    where: /^Fetch: unknown .*abortedTransactions$/,
    ours: /^null$/,
  },
  { why: 'there are no fetch sessions', where: /^Fetch: new session: sessionId$/, ours: /^0$/ },
  {
    why: 'a group needs a name',
    where: /^(OffsetCommit: empty group name|DeleteGroups: empty name): .*errorCode$/,
    ours: /^24$/,
  },
  {
    why: 'a join is checked only when it comes back with its member id',
    where: /^JoinGroup: empty name, first step:/,
  },
  {
    why: 'a rebalance shows no assignments',
    where: /^DescribeGroups: collecting joins: .*memberAssignment$/,
    ours: /^""$/,
  },
  {
    why: 'a member of a group that is gone is told to join again',
    where:
      /^(OffsetCommit: member of no group|ConsumerGroupHeartbeat: unknown group): .*errorCode$/,
    ours: /^2[25]$/,
  },
  { why: 'older tools see a consumer group', where: /^DescribeGroups: consumer group:/ },
];
