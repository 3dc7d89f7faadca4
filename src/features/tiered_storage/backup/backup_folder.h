// BackupFolder reads and writes the backups of one cluster id, whose keys are
// CLUSTER-ID/backups/LIFE-NUMBER. A "life" is a backup generation: the backups of one of the
// clusters that have had this id. No object is ever replaced, and a cluster removes only those of
// its own generation. A backup that is too large for a conditional write lies in LIFE-NUMBER-NONCE,
// and counts once LIFE-NUMBER points to it. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "objects/store.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "wire/tier_backup.h"

namespace moldau::backup {

// The number of backups that are kept of each backup generation (the backups of one of the clusters
// that have had this cluster id).
inline constexpr std::size_t kBackupsKept = 12;

// A result whose error is a clause for use in a message to an operator.
template <class T>
using Outcome = std::expected<T, std::string>;

template <class T>
[[nodiscard]] Outcome<T> outcome_of(objects::Result<T> result) {
  if (!result) return std::unexpected(std::move(result.error().message));
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return std::move(*result);
  }
}

// Returns the last name in a folder's key: "b" for "a/b/".
[[nodiscard]] std::string folder_name(std::string_view folder);

// The newest readable backup of a backup generation (`life`).
struct NewestBackup {
  std::int32_t life = 0;
  std::optional<wire::TierBackup> backup;
  // One sentence for each newer backup that cannot be read.
  std::vector<std::string> damaged;
  std::int64_t number = 0;
};

class BackupFolder {
 public:
  // The numbers of the backups in each backup generation, in ascending order.
  using Lives = std::map<std::int32_t, std::vector<std::int64_t>>;

  BackupFolder(rt::Loop& loop, objects::Store& store, std::string_view cluster_id,
               objects::Limit limit);

  rt::Task<Outcome<void>> list();
  // Returns the backups that list() has found.
  [[nodiscard]] const Lives& lives() const { return lives_; }
  // Returns the prefix of the keys of this backup generation.
  [[nodiscard]] std::string keys_of(std::int32_t life) const;
  // Reads only the backups whose numbers are less than `below`.
  rt::Task<Outcome<NewestBackup>> newest(std::int32_t life, std::int64_t below = INT64_MAX);
  // Writes the backup under the number after the last one that list() has found in this generation.
  // Returns false if another writer was first. `held` says that this cluster may run on copies of
  // another cluster's disks. The oldest backups are then kept too, since they may be that
  // cluster's.
  rt::Task<Outcome<bool>> append(std::int32_t life, wire::TierBackup backup, bool held = false);

 private:
  // A backup, or the reason why it cannot be used.
  using Read = std::expected<wire::TierBackup, std::string>;
  struct LargeObject {
    std::int32_t life = 0;
    std::int64_t number = 0;
    std::string key;
  };

  [[nodiscard]] std::string key_of(std::int32_t life, std::int64_t number) const;
  rt::Task<Outcome<Read>> read(std::string key, base::SharedBytes object);
  rt::Task<objects::Result<void>> write(std::string key, base::SharedBytes bytes);
  rt::Task<> remove_oldest(std::int32_t life, std::size_t spared);

  rt::Loop* loop_;
  objects::Store* store_;
  std::string prefix_;
  objects::Limit limit_;
  Lives lives_;
  // The objects of large backups, including those that no backup points to.
  std::vector<LargeObject> large_;
};

}  // namespace moldau::backup
