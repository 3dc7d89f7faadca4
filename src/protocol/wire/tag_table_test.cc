#include "wire/tag_table.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include <gtest/gtest.h>

namespace moldau::wire {
namespace {

struct GoldenTag {
  std::uint32_t tag = 0;
  std::string_view body;
  std::string_view hex;
};

// The hand-written codecs that preceded the generated ones wrote these bytes. They are frozen.
constexpr GoldenTag kGoldenTags[] = {
    {19815, "Compaction", "00000000000000090000000000000007"},
    {19920, "HoleRequestBody", "0102030405060708090a0b0c0d0e0f1000000002000000000000000300000004"},
    {19920, "HoleResponseBody",
     "02010000000300000000000000040000000500000000000000060000000000000007000000000000"
     "00080000000000000009abcd"},
    {19980, "LogClaimBody",
     "00000000000000080000000000000009000000020000000100000000000000020000000300000000"
     "000000040000000000000005"},
    {19981, "Successor", "00000001000000000000000200"},
    {19982, "MissingStartBody", "00000000000000010000000000000002"},
    {20150, "BlockPlaceBody", "0123"},
    {19820, "MarkerStamp", "f1020304050607080000000000000002"},
    {19821, "Decision", "0000000000000002"},
    {19800, "LogIdentityBody",
     "000000010102030405060708090a0b0c0d0e0f100000000000000002000000000000000300000004"
     "0000000000000005"},
    {19834, "EpochHistoryBody",
     "00000001000000000000000200000000000000030000000000000004000000050000000000000006"
     "0000000000000007ffffffffffffffff"},
    {19854, "EpochHistoryBody",
     "00000001000000000000000200000000000000030000000000000004000000050000000000000006"
     "0000000000000007ffffffffffffffff"},
    {19852, "ProgressReportBody",
     "05020000000100000002000000000000000300000004000000050000000000000006"},
    {19853, "VoterAddressBody", "2385412f68"},
    {19831, "DiskProgressBody",
     "000000010102030405060708090a0b0c0d0e0f100000000000000002000000030102030405060708"
     "090a0b0c0d0e0f100000000000000004"},
    {19833, "ReceiptBody", "0102030405060708090a0b0c0d0e0f10abcd"},
    {19837, "AgreedTime", "0000000000000009"},
    {19835, "ClockReportBody", "000000010000000000000002000000000000000301"},
    {19835, "ClockVerdictBody", "02000000000000000100000000000000030000000400000005"},
    {19836, "ClockBoundsBody", "00000000000000010000000000000002"},
    {19793, "DurationBody", "00002328"},
    {19805, "DurationBody", "00002328"},
    {19806, "DurationBody", "00002328"},
    {19830, "DiskReport",
     "0102030405060708090a0b0c0d0e0f1000000000000000020102030405060708090a0b0c0d0e0f10"},
    {19832, "ForwardId", "0102030405060708090a0b0c0d0e0f100000000000000002"},
    {19930, "LowestProducerId", "0000000000000007"},
    {20120, "UsageRequestBody", "00000000000000010000000000000002"},
    {20121, "UsageBody",
     "00000000000000010000000000000002020102030405060708090a0b0c0d0e0f1000000000000000"
     "090000000000000004020102030405060708090a0b0c0d0e0f10000000050000000000000006"},
    {20122, "BalanceStatusBody", "0302026102620200000001030000000200000003"},
    {20123, "DirectoriesBody", "010000000000000002"},
    {20125, "AskingBody", "020102030405060708090a0b0c0d0e0f1000000003"},
    {20124, "AddingReplicasBody", "030000000100000002"},
    {19811, "ReplicaStatusBody", "000000010302000000020001"},
    {19826, "HiddenTopicBody", "00000002"},
    {19845, "ForkReceiptsBody",
     "00000001000000000000000200000000000000030000000400000000000000050000000000000006"},
    {19850, "LogEndBody", "00000001000000020000000000000003"},
    {19851, "DesignatedLeaderBody", "00000003"},
    {20110, "ControllerRacksBody", "03000000010261000000020262"},
    {20111, "HiddenRackRuleBody", "0000000300000002"},
    {19860, "PlainUsersBody", "00000002026102620263026402650266"},
    {19861, "AccountBody", "0202610262000000030263"},
    {19862, "PlainLogin", "000000010261"},
    {19864, "PlainLogin", "000000010261"},
    {19911, "OffsetOrigin", "000000000000000501"},
    {19940, "IdleTimesBody", "0000000000000001f1020304050607080000000000000003"},
    {19970, "FirstPartitionsBody", "00000006"},
    {19972, "ShareOwnerBody", "f102030405060708"},
    {19973, "ShareWaits", "000000000000000100000000000000020000000000000003"},
};

base::SharedBytes golden_tag_bytes(std::string_view hex) {
  std::string bytes;
  for (std::size_t at = 0; at < hex.size(); at += 2) {
    bytes.push_back(static_cast<char>(std::stoi(std::string(hex.substr(at, 2)), nullptr, 16)));
  }
  return base::SharedBytes::copy_of(bytes);
}

TEST(TagTable, EachCodecKeepsItsFrozenBytes) {
  for (const TagCodec& codec : all_tag_codecs()) {
    SCOPED_TRACE(std::string(codec.body));
    const auto* golden = std::ranges::find_if(kGoldenTags, [&](const GoldenTag& one) {
      return one.tag == codec.tag && one.body == codec.body;
    });
    ASSERT_NE(golden, std::ranges::end(kGoldenTags));
    const UnknownTag tag{.tag = codec.tag, .bytes = golden_tag_bytes(golden->hex)};
    EXPECT_TRUE(codec.recode({tag}) == tag);
    EXPECT_FALSE(codec.recode({}));
  }
}

}  // namespace
}  // namespace moldau::wire
