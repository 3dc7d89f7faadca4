// The checks of ../README.md for clients with the interface of KafkaJS. A client's file calls run()
// with what differs: version, admin (connected), and
//   producer(codec)                     gives {producer, options of each send}
//   consumer(group, member, options)    a connected one that tells the member by assigned() and
//                                       revoked() what it owns; options: fromBeginning, instance,
//                                       cooperative
//   subscribeOptions(options), runOptions   where the client wants some there
//   config(topic)                       name -> value, where the client reads configurations
//   alter(topic)                        changes the topic and compares what is then read
// What a client cannot do it answers with Beyond.
"use strict";
const assert = require("node:assert/strict");
const { once } = require("node:events");
const readline = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");

const CODECS = ["none", "gzip", "snappy", "lz4", "zstd"];
const PARTITIONS = 4;
const RECORDS = 1000;
const COMMITTED = 400;
const AFTER_KILL = 100;
const FIRST_TIME = 1_700_000_000_000;
const WAIT_MS_MAX = 30_000;
const STILL_MS = 1500; // several heartbeats, in which nothing may move

class Beyond extends Error {}

// The records of a topic from one number to another, as every reader has to see them.
function records(first, end, partitions = PARTITIONS) {
  return Array.from({ length: end - first }, (_, i) => first + i).map((n) => ({
    partition: n % partitions,
    offset: Math.floor(n / partitions),
    key: `${n}`,
    value: `record ${n} `.repeat(20),
    time: FIRST_TIME + n,
  }));
}

// By partition; within one the order of their arrival stays.
const ordered = (seen) => [...seen].sort((a, b) => a.partition - b.partition);

async function until(what, done, state = () => "") {
  const deadline = Date.now() + WAIT_MS_MAX;
  while (!done()) {
    assert(Date.now() < deadline, `not within ${WAIT_MS_MAX} ms: ${what} ${state()}`);
    await sleep(20);
  }
}

class Member {
  owned = new Set();
  lost = 0; // partitions that it has had to give up so far
  seen = [];

  static async join(client, group, topic, options = {}) {
    const member = new Member();
    const wanted = { fromBeginning: true, ...options };
    member.consumer = await client.consumer(group, member, wanted);
    await member.consumer.subscribe({ topics: [topic], ...client.subscribeOptions?.(wanted) });
    await member.consumer.run({
      ...client.runOptions,
      eachMessage: async ({ partition, message }) => member.seen.push({
        partition,
        offset: Number(message.offset),
        key: message.key.toString(),
        value: message.value.toString(),
        time: Number(message.timestamp),
      }),
    });
    return member;
  }

  assigned(partitions) {
    this.owned = new Set([...this.owned, ...partitions]);
  }

  revoked(partitions) {
    this.owned = new Set([...this.owned].filter((each) => !partitions.includes(each)));
    this.lost += partitions.length;
  }

  close() {
    return this.consumer.disconnect();
  }
}

async function produce(client, topic, wanted, codec = "none") {
  client.producers ??= {};
  const { producer, options } = (client.producers[codec] ??= await client.producer(codec));
  const messages = wanted.map(({ partition, key, value, time }) => (
    { partition, key, value, timestamp: `${time}` }));
  await producer.send({ topic, messages, ...options });
}

// Reads from these offsets on (partition -> offset), and nothing before them.
async function read(client, topic, offsets, count) {
  const member = await Member.join(client, `read-${topic}`, topic, { fromBeginning: false });
  // KafkaJS starts anew when the coordinator is still loading, and forgets a seek of before.
  await until("the reader has joined", () => member.owned.size > 0);
  const seek = () => Object.entries(offsets)
    .filter(([partition]) => !member.seen.some((record) => record.partition === Number(partition)))
    .forEach(([partition, offset]) => member.consumer.seek(
      { topic, partition: Number(partition), offset: `${offset}` }));
  seek();
  // While a partition starts, confluent's client drops a seek, and only its log says so.
  const again = setInterval(seek, 5000);
  await until(`${count} records of ${topic}`, () => member.seen.length >= count,
    () => `${member.seen.length} of them`).finally(() => clearInterval(again));
  await member.close();
  return member.seen;
}

async function partitionsOf(client, topic) {
  const described = await client.admin.fetchTopicMetadata({ topics: [topic] });
  return (described.topics ?? described)[0].partitions.length;
}

const create = (client, topic, numPartitions) =>
  client.admin.createTopics({ topics: [{ topic, numPartitions, replicationFactor: -1 }] });

async function checkCreate(client) {
  await create(client, "create", 3);
  assert.equal(await partitionsOf(client, "create"), 3);
}

async function checkCodec(client, codec) {
  const wanted = records(0, RECORDS);
  await create(client, codec, PARTITIONS);
  await produce(client, codec, wanted, codec);
  const seen = await read(client, codec, Array(PARTITIONS).fill(0), RECORDS);
  assert.deepEqual(ordered(seen), ordered(wanted));
}

// Two members that share a fresh topic; the second comes when the first has everything.
async function pair(client, name, first = {}, second = first) {
  await create(client, name, PARTITIONS);
  const a = await Member.join(client, name, name, first);
  await until("one member owns all", () => a.owned.size === PARTITIONS);
  const b = await Member.join(client, name, name, second);
  const shared = () => a.owned.size === PARTITIONS / 2 && b.owned.size === PARTITIONS / 2
    && new Set([...a.owned, ...b.owned]).size === PARTITIONS;
  await until("two members share", shared, () => `${[...a.owned]} and ${[...b.owned]}`);
  return [a, b];
}

async function eachOnce(client, topic, members) {
  const wanted = records(0, RECORDS);
  const seen = () => members.flatMap((member) => member.seen);
  await produce(client, topic, wanted);
  await until("each record", () => seen().length >= RECORDS, () => `${seen().length} of them`);
  assert.deepEqual(ordered(seen()), ordered(wanted));
  await Promise.all(members.map((member) => member.close()));
}

async function checkGroup(client) {
  await eachOnce(client, "group", await pair(client, "group"));
}

// A member that comes back under its name has its partitions, and nobody else notices.
async function checkStatic(client) {
  const [a, b] = await pair(client, "static", { instance: "a" }, { instance: "b" });
  const { lost } = a;
  const { owned } = b;
  await b.close();
  const back = await Member.join(client, "static", "static", { instance: "b" });
  await until("it is back", () => back.owned.size > 0);
  await sleep(STILL_MS);
  assert.deepEqual([back.owned, a.lost], [owned, lost]);
  await eachOnce(client, "static", [a, back]);
}

// The first member gives up what the second gets, and no more.
async function checkCooperative(client) {
  const [a, b] = await pair(client, "cooperative", { cooperative: true });
  assert.deepEqual([a.lost, b.lost], [PARTITIONS / 2, 0]);
  await eachOnce(client, "cooperative", [a, b]);
}

async function checkResume(client) {
  await create(client, "resume", 1);
  await produce(client, "resume", records(0, RECORDS, 1));
  const member = await Member.join(client, "resume", "resume");
  await until("some records", () => member.seen.length >= COMMITTED);
  await member.consumer.commitOffsets([{ topic: "resume", partition: 0, offset: `${COMMITTED}` }]);
  await member.close();
  const answer = once(readline.createInterface({ input: process.stdin }), "line");
  console.log("KILL");
  await answer;
  const end = RECORDS + AFTER_KILL;
  await produce(client, "resume", records(RECORDS, end, 1));
  const next = await Member.join(client, "resume", "resume");
  await until("the rest", () => next.seen.length >= end - COMMITTED);
  await next.close();
  assert.deepEqual(next.seen, records(COMMITTED, end, 1));
}

// Between two records of the partition, so that the later one is meant.
async function checkTime(client) {
  const [wanted] = records(RECORDS / 2, RECORDS / 2 + 1);
  const offsets = await client.admin.fetchTopicOffsetsByTimestamp("none", wanted.time - 1);
  const { offset } = offsets.find(({ partition }) => partition === wanted.partition);
  const seen = await read(client, "none", { [wanted.partition]: offset }, 1);
  assert.deepEqual(seen[0], wanted);
}

async function checkList(client) {
  const topics = await client.admin.listTopics();
  const { groups } = await client.admin.listGroups();
  const ids = groups.map(({ groupId }) => groupId);
  assert(["create", "none"].every((topic) => topics.includes(topic)), `topics ${topics}`);
  assert(["group", "resume"].every((group) => ids.includes(group)), `groups ${ids}`);
}

async function checkDescribe(client) {
  assert.equal(await partitionsOf(client, "none"), PARTITIONS);
  if (client.config) {
    assert.equal((await client.config("none"))["cleanup.policy"], "delete");
  }
}

async function checkDelete(client) {
  await client.admin.deleteTopics({ topics: ["create"] });
  assert(!(await client.admin.listTopics()).includes("create"), "the topic is still listed");
}

const CHECKS = {
  create: checkCreate,
  ...Object.fromEntries(CODECS.map((codec) => [codec, (client) => checkCodec(client, codec)])),
  group: checkGroup,
  static: checkStatic,
  cooperative: checkCooperative,
  resume: checkResume,
  time: checkTime,
  list: checkList,
  describe: checkDescribe,
  alter: (client) => client.alter("create"),
  delete: checkDelete,
};

async function run(client) {
  console.log(`version ${client.version}`);
  for (const [name, check] of Object.entries(CHECKS)) {
    try {
      await check(client);
      console.log(`ok ${name}`);
    } catch (error) {
      const why = `${error.message}`.replaceAll(/\s+/g, " ").slice(0, 500);
      if (!(error instanceof Beyond)) console.error(error);
      console.log(error instanceof Beyond ? `none ${name}: ${why}` : `FAIL ${name}: ${why}`);
    }
  }
  process.exit();
}

module.exports = { Beyond, partitionsOf, run };
