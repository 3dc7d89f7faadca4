// IdWitness manages the file moldau.schema-ids, by which a broker notices that its replica of
// _schemas may lack schema ids that were already assigned. The file holds the highest id that the
// broker has replayed, which exposes a log that was rolled back alone. It also holds its own inode
// and creation time, which expose a restore of both log and file. Each write creates a new file, so
// a restore that copies only changed files replaces it too. It lives on loop 0.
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
  // Why assigned ids may be missing, so that this broker must skip ids when it leads _schemas.
  // kCopied means that its files look restored or copied. The file stores these numbers.
  enum class IdRisk : std::uint8_t { kNone = 0, kCopied = 1, kUncleanElection = 2 };

  std::int32_t highest = 0;
  IdRisk risk = IdRisk::kNone;

  bool operator==(const IdsSeen&) const = default;
};

class IdWitness {
 public:
  IdWitness(rt::Loop& loop, const std::string& directory);

  [[nodiscard]] rt::Loop& loop() const { return *loop_; }
  // Reads the file at the node's start. A missing file is created only if `create` is set.
  rt::Task<> load(bool create);
  rt::Task<IdsSeen> seen();
  // Stores `seen` in the file. If the write fails, a warning is logged, and the value is kept in
  // memory until the node stops.
  rt::Task<> note(IdsSeen seen);
  // Writes the current value to a new file. It does nothing if there is no value yet.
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
