#include "controller_server/receipts.h"

#include <array>

#include <gtest/gtest.h>

#include "wire/create_delegation_token_response.h"
#include "wire/delete_topics_response.h"

namespace moldau::broker {
namespace {

constexpr base::Uuid kReceiptId{.msb = 1, .lsb = 2};

// Guards: repeated-change
TEST(Receipts, PassThroughTheLogAndGoWithAnUncommittedBatch) {
  wire::DeleteTopicsResponse response;
  response.responses.emplace_back().name = base::TopicName("orders");
  const auto bytes = metadata::encode_record(Receipts::record(kReceiptId, response, 6));
  Receipts receipts;
  receipts.replay(std::array{metadata::decode_record(bytes.value()).value()}, base::Offset(7));
  receipts.roll_back_to(base::Offset(7));
  const auto stored = receipts.response<wire::DeleteTopicsResponse>(kReceiptId, 6)
                          .value_or(wire::DeleteTopicsResponse());
  ASSERT_EQ(stored.responses.size(), 1U);
  EXPECT_EQ(stored.responses[0].name, base::TopicName("orders"));
  receipts.roll_back_to(base::Offset(6));
  EXPECT_FALSE(receipts.may_be_decided({.id = kReceiptId, .repeats_after = base::Offset(3)}));
}

TEST(Receipts, HoldNoToken) {
  using Response = wire::CreateDelegationTokenResponse;
  Receipts receipts;
  receipts.replay(std::array{Receipts::record(kReceiptId, Response(), 3)}, base::Offset(7));
  EXPECT_TRUE(receipts.may_be_decided({.id = kReceiptId}));
  EXPECT_FALSE(receipts.response<Response>(kReceiptId, 3).has_value());
}

TEST(Receipts, ThatAreForgottenStopOnlyOlderRepeats) {
  Receipts evicted;
  for (std::uint64_t i = 0; i <= kReceiptsMax; ++i)
    evicted.add({.msb = 0, .lsb = i}, base::Offset(7));
  Receipts loaded;
  loaded.skip_to(base::Offset(7));
  for (const Receipts* receipts : {&evicted, &loaded}) {
    EXPECT_TRUE(receipts->may_be_decided({.id = kReceiptId, .repeats_after = base::Offset(6)}));
    EXPECT_FALSE(receipts->may_be_decided({.id = kReceiptId, .repeats_after = base::Offset(7)}));
    EXPECT_FALSE(receipts->may_be_decided({.id = kReceiptId}));
  }
}

}  // namespace
}  // namespace moldau::broker
