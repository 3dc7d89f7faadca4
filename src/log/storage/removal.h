// The gate that every removal of records passes: retention, compaction, trims and the tier's
// expiry. A remover asks after its last wait, and keeps its pass until readers can see the removal.
// A new protection is in force once no pass is left that it would have barred. Truncations are no
// removals: they make a replica agree with its leader. The log's loop.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <vector>

#include "base/time.h"

namespace moldau::storage {

enum class Remover : std::uint8_t {
  kRetention,  // on a disk or in the store
  kCompaction,
  kTrim,
  kMissedTrim,  // a leader on an older disk repeats what its followers have done
  kOwnTopic,    // a coordinator or the quorum prunes what a snapshot has replaced
  kFollower,    // the records are gone already: from the leader, the manifest or the source
  kOffload,     // the store keeps the records
};

struct Removal {
  Remover who = Remover::kTrim;
  // Retention and compaction have chosen no record that is younger.
  base::Milliseconds64 spared_age{0};
};

// What the log knows at the moment of the question.
struct RemovalFacts {
  bool is_protected = false;              // by a hold, or by any minimum
  base::Milliseconds64 protected_age{0};  // the maximum under a hold
  // A leader that hung or is cut off may have missed a hold or a longer retention. If it removed
  // records and led again, its followers would remove them too.
  bool awaits_settings = false;
};

enum class Bar : std::uint8_t { kProtected, kAwaitsSettings };

// Pure.
[[nodiscard]] std::expected<void, Bar> may_remove(const Removal& removal,
                                                  const RemovalFacts& facts);

// The removal is under way while a copy of this lives.
using RemovalPass = std::shared_ptr<const Removal>;

class RemovalGate {
 public:
  [[nodiscard]] std::expected<RemovalPass, Bar> enter(const Removal& removal,
                                                      const RemovalFacts& facts);
  // Whether a removal is under way that the protection in `facts` would have barred.
  [[nodiscard]] bool has_passed_protected(const RemovalFacts& facts) const;

 private:
  std::vector<std::weak_ptr<const Removal>> passes_;
};

}  // namespace moldau::storage
