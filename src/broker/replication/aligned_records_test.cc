#include "replication/aligned_records.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "wire/frame.h"
#include "wire/replication_tags.h"

namespace moldau::broker {
namespace {

TEST(AlignedRecords, RecordsLieAtTheirPlacesAndStayTheSame) {
  constexpr std::int16_t kVersion = wire::FetchResponse::kStableVersion;
  wire::FetchResponse plain;
  plain.responses.resize(2);
  for (auto& topic : plain.responses) {
    for (const std::size_t bytes : {100UL, 100'001UL, 70'000UL}) {
      base::ByteChain& records = topic.partitions.emplace_back().records.emplace();
      records.append(base::SharedBytes::copy_of(std::string(61, 'h')));
      records.append(base::SharedBytes::copy_of(std::string(bytes, 'b')));
    }
  }
  for (std::uint16_t place = 0; place < kPlacedBlockBytes; place += 39) {
    wire::FetchResponse response = plain;
    const std::vector<PlacedRecords> placed{{0, 1, place}, {1, 1, 4095}, {1, 2, place}};
    align_records(response, kVersion, placed);
    const base::SharedBytes frame =
        wire::response_frame(response, kVersion, base::CorrelationId(7))->flatten().slice(4);
    wire::Reader in(frame);
    ASSERT_TRUE(wire::decode_response_header(wire::ApiKey::kFetch, kVersion, in));
    wire::FetchResponse got;
    ASSERT_TRUE(decode(got, kVersion, in));
    for (const PlacedRecords& one : placed) {
      auto& data = got.responses[one.topic].partitions[one.partition];
      const auto at = static_cast<std::size_t>(data.records->parts()[0].data() - frame.data());
      EXPECT_EQ(at % kPlacedBlockBytes, one.place);
      data.aborted_transactions.emplace();
    }
    EXPECT_TRUE(got == plain);
  }
  wire::FetchResponse small = plain;
  align_records(small, kVersion, std::vector<PlacedRecords>{{0, 0, 5}});
  EXPECT_TRUE(small == plain);
}

TEST(AlignedRecords, ATagOfAnotherSizeIsIgnored) {
  EXPECT_EQ(block_place_in({block_place_tag(3 * kPlacedBlockBytes + 17)}), 17);
  EXPECT_FALSE(block_place_in({}));
  for (const std::string bytes : {"", "1", "123"}) {
    EXPECT_FALSE(block_place_in({{wire::kBlockPlaceTag, base::SharedBytes::copy_of(bytes)}}));
  }
}

}  // namespace
}  // namespace moldau::broker
