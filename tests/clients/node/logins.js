// Logins of KafkaJS, as tests/sasl/test_clients.py describes them.
"use strict";
const { readFileSync } = require("node:fs");
const { Kafka, logLevel } = require("kafkajs");

async function attempt([address, protocol, mechanism, username, password, ca, identity]) {
  const settings = { brokers: [address], logLevel: logLevel.NOTHING, connectionTimeout: 30000 };
  if (protocol.endsWith("SSL")) settings.ssl = { ca: readFileSync(ca), servername: "localhost" };
  if (mechanism) {
    const oauthBearerProvider = async () => ({ value: password });
    settings.sasl = { mechanism, username, password, oauthBearerProvider };
  } else {
    settings.ssl.cert = readFileSync(`${identity}.crt`);
    settings.ssl.key = readFileSync(`${identity}.key`);
  }
  const producer = new Kafka(settings).producer({ retry: { retries: 2 } });
  try {
    await producer.connect();
    await producer.send({ topic: "logins", messages: [{ value: "x" }] });
    return "ok";
  } catch (error) {
    // It takes the refusal of a token for a success, and finds out at its next request.
    if (mechanism === "OAUTHBEARER" && error.message === "Closed connection") return "refused";
    return error.name === "KafkaJSSASLAuthenticationError" ? "refused" : String(error);
  } finally {
    await producer.disconnect();
  }
}

(async () => {
  for (const line of readFileSync(0, "utf8").split("\n").filter(Boolean)) {
    console.log(await attempt(line.split("\t")));
  }
})();
