// DescribedConfigs gathers the results of an answer to DescribeConfigs as bytes, a piece at a time:
// those of all topics of a large cluster take many times as much as structs. Off the loops, or on
// one; then it moves to the loop that answers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "apis/api.h"
#include "base/bytes.h"
#include "wire/describe_configs_response.h"
#include "wire/error_counts.h"
#include "wire/wire_error.h"

namespace moldau::broker {

class DescribedConfigs {
 public:
  using Result = wire::DescribeConfigsResponse::DescribeConfigsResult;

  explicit DescribedConfigs(std::int16_t version) : version_(version) {}

  void add(Result result);
  // What is written so far; of the last results a few may be missing.
  [[nodiscard]] std::size_t bytes() const { return written_.size(); }
  // The whole answer, with all results in the order in which they came.
  [[nodiscard]] Answer answer(ApiContext& shard, const RequestContext& context,
                              base::Milliseconds32 throttle);

 private:
  void write_piece();

  std::int16_t version_;
  wire::DescribeConfigsResponse piece_;
  std::size_t piece_value_bytes_ = 0;
  std::size_t count_ = 0;  // of the results in `written_`
  base::ByteChain written_;
  wire::ErrorCounts errors_;
  std::optional<wire::WireError> error_;  // the first one
};

}  // namespace moldau::broker
