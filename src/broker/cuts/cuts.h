// The interface through which links and the backup take cuts. A cut is an end offset for each
// partition, with the groups' offsets, that splits no transaction (docs/internals/cuts.md). Use it
// on loop 0.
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

// A request for a cut of some topics: an end offset for each partition, splitting no transaction.
struct Question {
  std::vector<base::TopicId> topics;
  // Whether the cut should include the groups' committed offsets.
  bool with_groups = false;
  // The stamp (see stamp_of() in assembly.h) of the cut that the caller already has, or 0 if it has
  // none.
  std::int64_t known_stamp = 0;
};

struct Taken {
  // The new cut, or std::nullopt if the caller's known cut still includes every committed
  // transaction.
  std::optional<wire::Cut> cut;
  // How far the cut lies in the past. For mirror topics it uses the cuts that their links have
  // stored earlier (see MirroredCuts), and so is as old as those.
  base::Milliseconds64 age{0};
};

struct Failure {
  // kUnsupportedVersion means that some broker does not support cuts. Every other error is
  // retriable.
  wire::ErrorCode error = wire::ErrorCode::kCoordinatorNotAvailable;
  // The reason, as a clause for use in a longer message.
  std::string why;
};

template <class T>
using Result = std::expected<T, Failure>;

// Supplies the cuts (end offsets that split no transaction) that links have stored for mirror
// topics. A mirror's commit markers come from another cluster, so holding back commits in this
// cluster cannot make its end offsets a cut.
class MirroredCuts {
 public:
  // Returns a cut of exactly those `topics` that are mirrors, under their local ids. On success
  // Taken::cut is always set. A mirror without a stored cut has no end offsets in it. The cut's
  // stamp changes whenever its content does.
  virtual rt::Task<Result<Taken>> stored_cut(std::vector<base::TopicId> topics) = 0;

 protected:
  ~MirroredCuts() = default;
};

class Cuts : public broker::Feature {
 public:
  // Takes a cut of the requested topics. It checks no ACLs.
  virtual rt::Task<Result<Taken>> take(Question question) = 0;
  virtual void set_mirrored(MirroredCuts& mirrored) = 0;
};

[[nodiscard]] std::unique_ptr<Cuts> make_cuts(broker::BrokerServices& node);

}  // namespace moldau::cuts
