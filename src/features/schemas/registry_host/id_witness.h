// IdWitness is a broker's file moldau.schema-ids, by which it notices that its replica of _schemas
// may lack ids that were given out. The file holds the highest id that the broker has replayed, for
// a log that goes back without it, and its own identity, for a restore of both. Each write makes a
// new file, so a restore that copies only what differs replaces it too. Loop 0.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "rt/io_error.h"
#include "rt/loop.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::broker {

struct IdsSeen {
  // Why this broker has to skip ids when it leads. The file has these numbers.
  enum class Doubt : std::uint8_t { kNone = 0, kCopied = 1, kUncleanElection = 2 };

  std::int32_t highest = 0;
  Doubt doubt = Doubt::kNone;

  bool operator==(const IdsSeen&) const = default;
};

class IdWitness {
 public:
  IdWitness(rt::Loop& loop, const std::string& directory);

  [[nodiscard]] rt::Loop& loop() const { return *loop_; }
  // At the node's start. Only with `create` does it make a file where there was none.
  rt::Task<> load(bool create);
  rt::Task<IdsSeen> seen();
  // A file that cannot be written is logged; the value counts until the node stops.
  rt::Task<> note(IdsSeen seen);
  // Writes the same again, if there is a file.
  rt::Task<> renew();

 private:
  rt::Task<rt::IoResult<std::string>> identity_of(std::string path);
  rt::Task<rt::IoResult<void>> write();

  rt::Loop* loop_;
  std::string path_;
  std::optional<IdsSeen> seen_;
  bool failing_ = false;
  rt::Mutex writing_;
};

}  // namespace moldau::broker
