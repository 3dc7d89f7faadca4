// The topic for a group's dead letters, and the letters' way there (KIP-1191). On the loop of the
// partition that they come from. Each error is a clause that says what to do.
// Source: ShareGroupDLQStateManager.java, ShareGroupDLQRecordHelper.java (4.4).
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "apis/api_context.h"
#include "apis/records/own_produce.h"
#include "base/bytes.h"
#include "config/share_settings.h"
#include "record/batch.h"
#include "share/deliveries.h"
#include "share/letter_attempt.h"

namespace moldau::broker::share_leader {

struct LetterOrder {
  base::GroupId group;
  base::TopicName topic;
  base::PartitionIndex partition;
  std::vector<share::DeadLetters> letters;
  share::LetterAttempt attempt;
  bool copies = false;
  bool from_letter_topic = false;  // its letters get no further ones
  std::string cause{};             // in place of Kafka's message
  // Whole batches of the log, with all records of those offsets. Nothing when the log cannot give
  // them any more: each offset then gets a letter without a copy.
  std::optional<base::ByteChain> source{};
  base::Timestamp now{0};
  std::size_t bytes_max = 0;  // uncompressed; the first letter may pass it
};

struct LetterBatch {
  base::SharedBytes bytes;                  // empty when none of the offsets has a record
  std::vector<share::DeadLetters> letters;  // the first ones of the order
  std::int32_t count = 0;
  base::Offset first = base::kNoOffset;  // that has a letter
  bool has_copies = false;
};

// It unpacks batches, so it belongs on rt::Work.
[[nodiscard]] std::expected<LetterBatch, std::string> build_letters(const LetterOrder& order);

using LetterTarget = LedPartition;

// Whether the topic may hold dead letters.
[[nodiscard]] bool is_letter_topic(const metadata::Image& image, std::string_view topic);

// Checks the group's topic for the letters of that partition, and creates it if the settings say
// so. Without one it gives config::kDefaultLetterTopic.
rt::Task<std::expected<LetterTarget, std::string>> find_letter_target(
    ApiContext* shard, config::ShareGroupSettings settings, base::TopicIdPartition source);

struct LetterFailure {
  std::string cause;
  share::RefusedLetters refused{};
};

// Ends when all in-sync replicas have the batch. After a failure they may have it too.
rt::Task<std::expected<void, LetterFailure>> send_letters(ApiContext* shard, LetterTarget target,
                                                          const LetterBatch* batch);

}  // namespace moldau::broker::share_leader
