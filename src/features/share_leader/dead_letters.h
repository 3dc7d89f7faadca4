// The topic for a group's dead letters, and the letters' way there (KIP-1191). On the loop of the
// partition that they come from. Each error is a clause that says what to do.
// Source: ShareGroupDLQStateManager.java, ShareGroupDLQRecordHelper.java (4.4).
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <vector>

#include "apis/api_context.h"
#include "apis/records/own_produce.h"
#include "base/bytes.h"
#include "config/share_settings.h"
#include "record/batch.h"
#include "share/deliveries.h"

namespace moldau::broker::share_leader {

struct LetterOrder {
  base::GroupId group;
  base::TopicName topic;
  base::PartitionIndex partition;
  std::vector<share::DeadLetters> letters;
  // For copies: whole batches of the log. An offset without a record there gets only the headers.
  base::ByteChain source{};
  base::Timestamp now{0};
  std::size_t bytes_max = 0;  // the first letter may pass it
};

struct LetterBatch {
  base::SharedBytes bytes;
  std::vector<share::DeadLetters> letters;  // the first ones of the order
  std::int32_t count = 0;
};

// It unpacks batches, so it belongs on rt::Work.
[[nodiscard]] std::expected<LetterBatch, std::string> build_letters(const LetterOrder& order);

using LetterTarget = LedPartition;

// Checks the group's topic for the letters of that partition, and creates it if the settings say
// so.
rt::Task<std::expected<LetterTarget, std::string>> find_letter_target(
    ApiContext* shard, config::ShareGroupSettings settings, base::TopicIdPartition source);

struct LetterFailure {
  std::string cause;
  bool too_large = false;
};

// Ends when all in-sync replicas have the batch. After a failure they may have it too.
rt::Task<std::expected<void, LetterFailure>> send_letters(ApiContext* shard, LetterTarget target,
                                                          base::SharedBytes batch);

}  // namespace moldau::broker::share_leader
