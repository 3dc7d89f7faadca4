// What other features use of cuts (docs/internals/cuts.md). Loop 0.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "apis/feature.h"
#include "base/ids.h"
#include "base/time.h"
#include "rt/task.h"
#include "wire/cut.h"
#include "wire/error_code.h"

namespace moldau::broker {
class BrokerServices;
}

namespace moldau::cuts {

struct Question {
  std::vector<base::TopicId> topics;
  bool with_groups = false;
  std::int64_t known_stamp = 0;
};

struct Taken {
  std::optional<wire::Cut> cut;  // nothing: the known one still has every transaction
  base::Milliseconds64 age{0};
};

struct Failure {
  // kUnsupportedVersion: a broker takes no part in cuts. After any other, ask again.
  wire::ErrorCode error = wire::ErrorCode::kCoordinatorNotAvailable;
  std::string why;  // a clause
};

template <class T>
using Result = std::expected<T, Failure>;

// The markers of a mirror come from another cluster, so no hold here makes its ends a cut.
class MirroredCuts {
 public:
  // Always a cut, of exactly those of the topics that are mirrors, by their ids here. One without a
  // stored cut has no ends. The stamp changes whenever the rest does.
  virtual rt::Task<Result<Taken>> stored_cut(std::vector<base::TopicId> topics) = 0;

 protected:
  ~MirroredCuts() = default;
};

class Cuts : public broker::Feature {
 public:
  // Asks no ACL.
  virtual rt::Task<Result<Taken>> take(Question question) = 0;
  virtual void set_mirrored(MirroredCuts& mirrored) = 0;
};

[[nodiscard]] std::unique_ptr<Cuts> make_cuts(broker::BrokerServices& node);

}  // namespace moldau::cuts
