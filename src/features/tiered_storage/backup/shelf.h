// The backups of one cluster id in the store: CLUSTER-ID/backups/LIFE-NUMBER. A life is one cluster
// that has had the id. No object is ever replaced, and a cluster removes only those of its own
// life. A backup that is too large for a conditional write lies in LIFE-NUMBER-NONCE, and counts
// once LIFE-NUMBER names it. One loop.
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

// Of each life.
inline constexpr std::size_t kBackupsKept = 12;

// The error is a clause for an operator.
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

// "b" of "a/b/".
[[nodiscard]] std::string folder_name(std::string_view folder);

// The newest backup of a life that can be read.
struct NewestBackup {
  std::int32_t life = 0;
  std::optional<wire::TierBackup> backup;
  std::vector<std::string> damaged;  // a sentence for each newer one
};

class Shelf {
 public:
  // The numbers of each life, rising.
  using Lives = std::map<std::int32_t, std::vector<std::int64_t>>;

  Shelf(rt::Loop& loop, objects::Store& store, std::string_view cluster_id, objects::Limit limit);

  rt::Task<Outcome<void>> list();
  // As list() has found them.
  [[nodiscard]] const Lives& lives() const { return lives_; }
  // How the keys of that life begin.
  [[nodiscard]] std::string keys_of(std::int32_t life) const;
  rt::Task<Outcome<NewestBackup>> newest(std::int32_t life);
  // Behind the last that list() has found of that life. False when another writer was first.
  // `held`: the oldest stay too, since they may be the original's.
  rt::Task<Outcome<bool>> append(std::int32_t life, wire::TierBackup backup, bool held = false);

 private:
  // A backup, or why it cannot be used.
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
  std::vector<LargeObject> large_;  // also those that no backup names
};

}  // namespace moldau::backup
