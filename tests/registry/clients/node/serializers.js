// Confluent's serializers for JavaScript. They need no Kafka client: the test carries the bytes.
//
//   serializers.js write URLS    prints a JSON object: for each topic a value in base64
//   serializers.js read URLS     takes such an object on standard input, and prints it decoded
const fs = require("node:fs");
const { create, createMutableRegistry } = require("@bufbuild/protobuf");
const sr = require("@confluentinc/schemaregistry");

const [task, urls] = process.argv.slice(2);
const client = new sr.SchemaRegistryClient({ baseURLs: urls.split(","), retriesWaitMs: 50 });
const VALUE = sr.SerdeType.VALUE;

async function write() {
  const bet = { who: "ann", stake: 5 };
  await client.register("node-avro-value", {
    schema: JSON.stringify({
      type: "record",
      name: "Bet",
      fields: [{ name: "who", type: "string" }, { name: "stake", type: "int" }],
    }),
  });
  await client.register("node-json-value", {
    schemaType: "JSON",
    schema: JSON.stringify({ type: "object", properties: { stake: { type: "integer" } } }),
  });
  // This serializer registers a descriptor, and the next reads it back with format=serialized.
  const registry = createMutableRegistry(sr.DecimalSchema);
  const decimal = create(sr.DecimalSchema, { precision: 3, scale: 2 });
  const latest = { useLatestVersion: true };
  const automatic = { autoRegisterSchemas: true, registry };
  const values = {
    "node-avro": await new sr.AvroSerializer(client, VALUE, latest).serialize("node-avro", bet),
    "node-json": await new sr.JsonSerializer(client, VALUE, { ...latest, validate: true })
      .serialize("node-json", bet),
    "node-protobuf": await new sr.ProtobufSerializer(client, VALUE, automatic)
      .serialize("node-protobuf", decimal),
  };
  return Object.fromEntries(Object.entries(values).map(([t, v]) => [t, v.toString("base64")]));
}

async function read() {
  const kinds = { avro: sr.AvroDeserializer, json: sr.JsonDeserializer,
                  protobuf: sr.ProtobufDeserializer };
  const decoded = {};
  for (const [topic, value] of Object.entries(JSON.parse(fs.readFileSync(0)))) {
    const reader = new kinds[topic.split("-")[1]](client, VALUE, {});
    decoded[topic] = await reader.deserialize(topic, Buffer.from(value, "base64"));
  }
  return decoded;
}

({ write, read })[task]().then((result) => console.log(JSON.stringify(result)));
