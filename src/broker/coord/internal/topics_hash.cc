#include "coord/internal/topics_hash.h"

#include <algorithm>
#include <string>
#include <vector>
#include <xxhash.h>

#include "coord/internal/utf16.h"

namespace moldau::coord {
namespace {

// Numbers and texts as Kafka's library, hash4j, gives them to XXH3 (frozen).
class HashedBytes {
 public:
  void put(std::uint64_t number, int bytes) {
    for (int i = 0; i < bytes; ++i) bytes_.push_back(static_cast<unsigned char>(number >> (8 * i)));
  }
  void put(std::u16string_view text) {
    for (const char16_t unit : text) put(unit, 2);
    put(text.size(), 4);
  }
  [[nodiscard]] bool empty() const { return bytes_.empty(); }
  [[nodiscard]] std::uint64_t hash() const { return XXH3_64bits(bytes_.data(), bytes_.size()); }

 private:
  std::vector<unsigned char> bytes_;
};

std::uint64_t kafka_topic_hash(const metadata::Topic& topic, const metadata::Image& image) {
  HashedBytes bytes;
  bytes.put(0, 1);  // The version of this layout.
  bytes.put(topic.id.value().msb, 8);
  bytes.put(topic.id.value().lsb, 8);
  bytes.put(to_utf16(topic.name.view()));
  bytes.put(topic.partitions.size(), 4);
  std::vector<std::u16string> racks;
  for (const auto& [index, partition] : topic.partitions) {
    bytes.put(static_cast<std::uint64_t>(index.value()), 4);
    racks.clear();
    for (const base::BrokerId replica : partition.replicas) {
      const metadata::BrokerRegistration* broker = image.broker(replica);
      if (broker != nullptr && broker->rack) racks.push_back(to_utf16(*broker->rack));
    }
    std::ranges::sort(racks);
    for (const std::u16string& rack : racks) {
      bytes.put(rack.size(), 4);
      bytes.put(rack);
    }
  }
  return bytes.hash();
}

}  // namespace

std::int64_t kafka_topics_hash(std::span<const std::string_view> topics,
                               const metadata::Image& image) {
  HashedBytes hashes;
  for (const std::string_view name : topics) {
    const metadata::Topic* topic = image.topic(name);
    if (topic != nullptr) hashes.put(kafka_topic_hash(*topic, image), 8);
  }
  return hashes.empty() ? 0 : static_cast<std::int64_t>(hashes.hash());
}

}  // namespace moldau::coord
