"""Generated Protobuf: texts against Wire and protoc, records against Python's library."""

import base64
import random
import tempfile
from pathlib import Path

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from grpc_tools import protoc

from tests.serde import driver, java, protobuf_samples, wire_text


def declared(messages, scope="shop.v1", above=()):
    """The name and the indexes of each message that the samples declare."""
    for index, message in enumerate(messages):
        if message.name.startswith("M"):
            yield (found := (f"{scope}.{message.name}", (*above, index)))
            yield from declared(message.nested_type, *found)


def prefix(indexes):
    return b"\0" if indexes == (0,) else bytes(2 * one for one in (len(indexes), *indexes))


class Protobuf(driver.DriverTest):
    format = "PROTOBUF"

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "confluent/type").mkdir(parents=True)
        (self.folder / "confluent/type/decimal.proto").write_text(protobuf_samples.DECIMAL)

    def compiled(self, text):
        """The descriptors of the imports, and last that of the text."""
        (self.folder / "a.proto").write_text(text, encoding="utf-8")
        # protoc warns of unused imports only in the file that it is given.
        (self.folder / "all.proto").write_text('syntax = "proto3"; import public "a.proto";')
        out = self.folder / "out"
        self.assertEqual(protoc.main([
            "protoc", f"-I{self.folder}", f"-I{Path(protoc.__file__).parent}/_proto", f"-o{out}",
            "--include_imports", "all.proto"]), 0, text)
        return descriptor_pb2.FileDescriptorSet.FromString(out.read_bytes()).file[:-1]

    def taken(self, text, **more):
        response = self.ask(text, **more)
        self.assertNotIn("error", response, text)
        return response

    def test_every_client_reads_a_served_text_as_the_schema_that_was_sent(self):
        judge = self.enterContext(java.Judge())
        for seed in range(driver.SEEDS // 8):
            with self.subTest(seed=seed):
                self.check_texts(judge, protobuf_samples.some_file(random.Random(seed)))

    def check_texts(self, judge, text):
        file = self.compiled(text)[-1]
        indexes = dict(declared(file.message_type))
        sent = self.taken(text)
        by_python = self.taken(base64.b64encode(file.SerializeToString()).decode())
        self.assertEqual(by_python["stored"], sent["stored"])
        stored = self.taken(sent["stored"])
        self.assertEqual(stored["text"], sent["stored"])
        self.assertEqual(self.taken(stored["served"])["stored"], sent["stored"])
        for other in self.compiled(stored["served"])[-1], file.FromString(
                base64.b64decode(stored["serialized"])):
            self.assertEqual(dict(declared(other.message_type)), indexes)
        for printed in stored["served"], stored["text"]:
            tree = judge.protobuf(printed)
            self.assertNotIn("error", tree, printed)
            self.assertEqual([wire_text.message_at(tree, one) for one in indexes.values()],
                             list(indexes))
            again = self.taken(wire_text.text(tree), writer=sent["stored"])
            self.assertEqual(again["identity"], sent["identity"])
            self.assertTrue(again["finds_writer"], printed)

    def test_a_decoded_record_is_encoded_as_an_equal_one(self):
        for seed in range(driver.SEEDS // 4):
            with self.subTest(seed=seed):
                self.check_records(random.Random(seed))

    def check_records(self, rng):
        text = protobuf_samples.some_file(rng)
        pool, files = descriptor_pool.DescriptorPool(), self.compiled(text)
        for file in files:
            pool.Add(file)
        records = []
        for name, indexes in list(declared(files[-1].message_type)) * 4:
            kind = message_factory.GetMessageClass(pool.FindMessageTypeByName(name))
            records.append((name, prefix(indexes), protobuf_samples.fill(rng, kind())))
        stored = self.taken(text)["stored"]
        payloads = [head + record.SerializeToString() for _, head, record in records]
        lines = [one["json"] for one in self.taken(stored, payloads=payloads)["decoded"]]
        for named in True, False:
            values = [[line, name if named else ""]
                      for line, (name, _, _) in zip(lines, records, strict=True)]
            copies = self.taken(stored, values=values)["encoded"]
            for line, (_, head, record), copy in zip(lines, records, copies, strict=True):
                if "error" in copy and not named and head != b"\0":
                    self.assertIn("has no such field", copy["error"])
                    continue
                self.assertNotIn("error", copy, line)
                payload = base64.b64decode(copy["payload"])
                self.assertEqual(payload[:len(head)], head, line)
                self.assertEqual(
                    record.FromString(payload[len(head):]).SerializeToString(deterministic=True),
                    record.SerializeToString(deterministic=True), line)


driver.main()
