// Small files: what we write, byte for byte, and what we refuse to read.
#include "storage/format.h"

#include <tuple>

#include <gtest/gtest.h>

#include "storage/internal/dirs/checkpoint_file.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/world_test.h"
#include "storage/snapshot_files.h"

namespace moldau::storage {
namespace {

using namespace testing;

TEST(MetaProperties, VersionOneAsKafkaWritesIt) {
  const MetaProperties meta{.version = 1,
                            .cluster_id = "4L6g3nShT-eMCtK--X86sw",
                            .node_id = base::BrokerId(3),
                            .directory_id = base::DirectoryId(uuid(1))};
  EXPECT_EQ(meta.to_text(),
            "#crc32c 1596431961\nversion=1\ncluster.id=4L6g3nShT-eMCtK--X86sw\nnode.id=3\n"
            "directory.id=AAAAAQAAQAAAAAAAAACAAQ\n");
  EXPECT_EQ(*MetaProperties::parse(meta.to_text()), meta);
}

TEST(MetaProperties, ReadsJavasFormAndKeepsVersionZero) {
  const auto meta = MetaProperties::parse(
      "#\n#Thu Jan 01 00:00:00 UTC 1970\nbroker.id=7\r\nversion = 0\n\ncluster.id:abc\nother=x\n");
  ASSERT_TRUE(meta.has_value());
  EXPECT_EQ(meta->version, 0);
  EXPECT_EQ(meta->node_id, base::BrokerId(7));
  EXPECT_EQ(meta->cluster_id, "abc");
  EXPECT_EQ(meta->to_text(), "#crc32c 674335660\nversion=0\ncluster.id=abc\nbroker.id=7\n");
}

TEST(MetaProperties, SaysWhatIsWrong) {
  const auto reason = [](std::string_view text) {
    const auto meta = MetaProperties::parse(text);
    return meta ? std::string("accepted") : meta.error();
  };
  EXPECT_EQ(reason("version=2\n"), "version is 2, wanted 0 or 1");
  EXPECT_EQ(reason("version=1\nnode.id=1\n"), "cluster.id is missing");
  EXPECT_EQ(reason("version=1\ncluster.id=a\n"), "node.id is missing");
  EXPECT_EQ(reason("version=1\ncluster.id=a\nnode.id=x\n"), "node.id is \"x\", wanted a number");
  EXPECT_EQ(reason("version=1\ncluster.id=a\nnode.id=1\ndirectory.id=short\n"),
            "directory.id is \"short\", wanted 22 characters of base64");
  EXPECT_EQ(reason(""), "it is empty");
}

// One bit may make another valid id, whose directory this is not; or the file ends early.
TEST(MetaProperties, NoDamageIsTakenForSomebodyElses) {
  const MetaProperties meta{.version = 1,
                            .cluster_id = "4L6g3nShT-eMCtK--X86sw",
                            .node_id = base::BrokerId(3),
                            .directory_id = base::DirectoryId(uuid(1))};
  const std::string text = meta.to_text();
  for (std::size_t at = 0; at < text.size(); ++at) {
    EXPECT_FALSE(MetaProperties::parse(text.substr(0, at)).has_value()) << at;
    for (int bit = 0; bit < 8; ++bit) {
      std::string turned = text;
      turned[at] = static_cast<char>(turned[at] ^ (1 << bit));
      const auto read = MetaProperties::parse(turned);
      EXPECT_TRUE(!read || *read == meta) << turned;
    }
  }
}

TEST(Checkpoint, IsKafkasTextWithAChecksum) {
  internal::OffsetCheckpoint entries;
  entries[{base::TopicName("b"), base::PartitionIndex(10)}] = Offset(5);
  entries[{base::TopicName("b"), base::PartitionIndex(2)}] = Offset(7);
  entries[{base::TopicName("a"), base::PartitionIndex(0)}] = Offset(1L << 40);
  const std::string text = internal::encode_checkpoint(entries);
  EXPECT_EQ(text, "0\n4\na 0 1099511627776\nb 2 7\nb 10 5\n#crc32c 0 3284742273\n");
  EXPECT_EQ(*internal::decode_checkpoint(text), entries);
  EXPECT_EQ(*internal::decode_checkpoint("0\n3\na 0 1099511627776\nb 2 7\nb 10 5\n"), entries);
  EXPECT_TRUE(internal::decode_checkpoint("")->empty());
}

TEST(Checkpoint, RefusesWhatDoesNotFit) {
  for (const char* text : {"1\n0\n", "0\n", "0\nx\n", "0\n2\na 0 1\n", "0\n1\na 0\n",
                           "0\n1\na b 1\n", "0\n1\na 0 1 2\n", "0\n0\na 0 1\n", "\n"}) {
    EXPECT_FALSE(internal::decode_checkpoint(text).has_value()) << text;
  }
}

// A digit that turned into another one used to be another offset.
TEST(Checkpoint, NoticesEachBitThatTurns) {
  internal::OffsetCheckpoint entries;
  for (int i = 0; i < 3; ++i) {
    entries[{base::TopicName("t"), base::PartitionIndex(i)}] = Offset(1'234 * i);
  }
  std::string text = internal::encode_checkpoint(entries);
  for (std::size_t bit = 0; bit < 8 * text.size(); ++bit) {
    const char turned = static_cast<char>(1 << (bit % 8));
    text[bit / 8] = static_cast<char>(text[bit / 8] ^ turned);
    const auto read = internal::decode_checkpoint(text);
    // Of the checksum's own line another entry may become, of a partition that is not there.
    if (read) {
      for (const auto& [partition, offset] : entries) EXPECT_EQ(read->at(partition), offset) << bit;
    }
    text[bit / 8] = static_cast<char>(text[bit / 8] ^ turned);
  }
}

TEST(PartitionMetadata, IsKafkasText) {
  const base::TopicId id(uuid(1));
  EXPECT_EQ(internal::partition_metadata_text(id), "version: 0\ntopic_id: AAAAAQAAQAAAAAAAAACAAQ");
  EXPECT_EQ(internal::parse_partition_metadata("version: 0\ntopic_id: AAAAAQAAQAAAAAAAAACAAQ\n"),
            id);
  for (const char* text : {"", "version: 0\n", "version: x\ntopic_id: AAAAAQAAQAAAAAAAAACAAQ",
                           "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA", "topic_id: x"}) {
    EXPECT_FALSE(internal::parse_partition_metadata(text).has_value()) << text;
  }
}

TEST(DirectoryName, OfEachKind) {
  const auto name = parse_directory_name("my-topic-12");
  ASSERT_TRUE(name.has_value());
  EXPECT_EQ(name->partition.to_string(), "my-topic-12");
  const base::TopicPartition partition{base::TopicName(std::string(249, 't')),
                                       base::PartitionIndex(100'000)};
  const std::string deleted = suffixed_directory_name(partition, uuid(5), "-delete");
  EXPECT_EQ(deleted.size(), 255U);
  EXPECT_EQ(parse_directory_name(deleted)->kind, PartitionDirectoryKind::kDelete);
  EXPECT_EQ(parse_directory_name("t-1.0123-stray")->kind, PartitionDirectoryKind::kStray);
  EXPECT_EQ(parse_directory_name("t-1.0123-future")->partition.to_string(), "t-1");
  for (const char* bad : {"topic", "-1", "topic-", "topic-x", "t-1-delete", "lost+found", ".git"}) {
    EXPECT_FALSE(parse_directory_name(bad).has_value()) << bad;
  }
}

TEST(Directory, IsRefusedWithTheReason) {
  World world(1);
  auto open = [&] { return world.run(0, Storage::open(world.node->loops(), world.options())); };
  EXPECT_TRUE(world.run(0, world.node->disk().make_directories("/data/strange")).has_value());
  EXPECT_EQ(
      open().error().message,
      "data directory /data holds strange, which is not the directory of a partition; move it "
      "away");
  EXPECT_TRUE(world.run(0, world.node->disk().remove_tree("/data/strange")).has_value());
  world.options().node_id = base::BrokerId(2);
  EXPECT_EQ(open().error().message,
            "/data/meta.properties: node.id is 1, but the configuration says 2; correct node.id or "
            "log.dirs");
  world.options().node_id = base::BrokerId(1);
  world.options().log_dirs = {"/elsewhere"};
  EXPECT_EQ(open().error().message,
            "data directory /elsewhere does not exist; run moldau storage format");
}

rt::Task<> format_as(rt::Disk& disk, FormatOptions options) {
  EXPECT_TRUE((co_await format_directory(disk, std::move(options))).has_value());
}

// Regression: killed between a rename and its sync, the format left names in memory only, and the
// node that was started on them lost the cluster with all its topics at the next power loss.
TEST(Directory, StaysFormattedWhereverTheFormatWasKilled) {
  bool finished = false;
  int started = 0;
  for (int i = 0; !finished; ++i) {
    World world(1);
    const FormatOptions options{.path = "/fresh",
                                .cluster_id = std::string(kClusterId),
                                .node_id = base::BrokerId(1),
                                .directory_id = base::DirectoryId(uuid(8))};
    finished = sim::try_task(world.simulation, world.node->loop(0),
                             format_as(world.node->disk(), options), i * 20us);
    world.node->crash(sim::CrashKind::kProcess);
    world.node->restart();
    const auto meta = world.run(0, read_meta_properties(world.node->disk(), options.path));
    ASSERT_TRUE(meta.has_value());
    if (!meta->has_value()) continue;
    ++started;
    world.options().log_dirs = {options.path};
    world.start();
    world.crash(sim::CrashKind::kPower);
    const auto after = world.run(0, read_meta_properties(world.node->disk(), options.path));
    ASSERT_TRUE(after.has_value() && after->has_value()) << "killed after " << i * 20 << " us";
  }
  EXPECT_GT(started, 1);
}

// Regression: the name of the metadata log was synced only together with meta.properties. A power
// loss that kept the one and not the other left a node without a voter, which never started.
TEST(Directory, IsWholeOrNotFormattedWhereverThePowerWent) {
  int formatted = 0;
  for (int i = 0; i < 1'000; ++i) {
    World world(static_cast<std::uint64_t>(i));
    const FormatOptions options{.path = std::string(kPath),
                                .cluster_id = std::string(kClusterId),
                                .node_id = base::BrokerId(2),
                                .directory_id = base::DirectoryId(uuid(8)),
                                .metadata_checkpoint = base::SharedBytes::copy_of("voters")};
    const std::string before = world.file("meta.properties");
    std::ignore = sim::try_task(world.simulation, world.node->loop(0),
                                format_as(world.node->disk(), options), i * 7us);
    world.crash(sim::CrashKind::kPower);
    if (world.file("meta.properties") == before) continue;
    ++formatted;
    ASSERT_EQ(world.list(std::string(kMetadataLogName)).size(), 1U) << "seed " << i;
  }
  EXPECT_GT(formatted, 0);
}

TEST(Directory, IsLocked) {
  World world(2);
  world.start();
  const auto second = world.run(0, Storage::open(world.node->loops(), world.options()));
  ASSERT_FALSE(second.has_value());
  EXPECT_NE(second.error().message.find("is in use"), std::string::npos) << second.error().message;
}

TEST(SnapshotFiles, AppearWholeOrNotAtAll) {
  World world(3);
  rt::Disk& disk = world.node->disk();
  const std::string directory = "/data/__cluster_metadata-0";
  EXPECT_TRUE(world.run(0, disk.make_directories(directory)).has_value());
  const SnapshotName name{.end_offset = Offset(123), .epoch = LeaderEpoch(4)};
  EXPECT_EQ(to_file_name(name), "00000000000000000123-0000000004.checkpoint");
  auto writer = world.run(0, SnapshotWriter::create(disk, directory, name));
  ASSERT_TRUE(writer.has_value());
  base::ByteChain bytes(base::SharedBytes::copy_of("abc"));
  bytes.append(base::SharedBytes::copy_of("defgh"));
  EXPECT_TRUE(world.run(0, writer->append(bytes)).has_value());
  EXPECT_EQ(world.list("__cluster_metadata-0"),
            std::vector<std::string>{"00000000000000000123-0000000004.checkpoint.part"});
  EXPECT_TRUE(world.run(0, writer->finish()).has_value());
  world.node->crash(sim::CrashKind::kPower);
  world.node->restart();
  rt::Disk& after = world.node->disk();
  const auto snapshots = world.run(0, list_snapshots(after, directory));
  ASSERT_EQ(snapshots->size(), 1U);
  EXPECT_EQ(snapshots->front().name, name);
  EXPECT_EQ(snapshots->front().size, 8U);
  EXPECT_EQ(world.run(0, read_snapshot(after, directory, name))->text(), "abcdefgh");
  EXPECT_EQ(world.run(0, read_snapshot_part(after, directory, name, 6, 100))->text(), "gh");
  EXPECT_TRUE(world.run(0, remove_snapshot(after, directory, name)).has_value());
  EXPECT_TRUE(world.run(0, list_snapshots(after, directory))->empty());
}

}  // namespace
}  // namespace moldau::storage
