#include "backup/backup_folder.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <ranges>
#include <tuple>
#include <utility>

#include <fmt/core.h>

#include "backup/backup_file.h"
#include "base/number_text.h"
#include "base/result.h"
#include "config/link_settings.h"
#include "rt/work.h"
#include "tier/names.h"
#include "tiering/archive.h"

namespace moldau::backup {
namespace {

// An upload that has not ended by then has lost its process.
constexpr base::Duration kBackupUploadAgeMax = std::chrono::hours(1);

std::string key_of_large(std::string_view key, const LargeBackup& large) {
  return fmt::format("{}-{}", key, large.nonce);
}

// A backup that no restore can read must not push out those that it can.
Outcome<base::SharedBytes> readable_object(wire::TierBackup backup) {
  auto bytes = to_object(std::exchange(backup, {}));
  if (!bytes) return std::unexpected("the backup cannot be encoded: " + bytes.error());
  if (bytes->size() <= kBackupBytesMax && from_object<wire::TierBackup>(*bytes)) return bytes;
  return std::unexpected(
      fmt::format("the backup has {} bytes, and may have {}, with up to {} topics, and as many "
                  "ACLs, users and quotas; delete unused ones, or unused groups",
                  bytes->size(), kBackupBytesMax, wire::kElementsMax));
}

}  // namespace

std::string folder_name(std::string_view folder) {
  folder.remove_suffix(1);
  return std::string(folder.substr(folder.rfind('/') + 1));
}

BackupFolder::BackupFolder(rt::Loop& loop, objects::Store& store, std::string_view cluster_id,
                           objects::Limit limit)
    : loop_(&loop),
      store_(&store),
      prefix_(tier::cluster_prefix(cluster_id) + "backups/"),
      limit_(limit) {}

std::string BackupFolder::keys_of(std::int32_t life) const {
  return fmt::format("{}{:04}-", prefix_, life);
}

std::string BackupFolder::key_of(std::int32_t life, std::int64_t number) const {
  return fmt::format("{}{:012}", keys_of(life), number);
}

rt::Task<Outcome<void>> BackupFolder::list() {
  const objects::Page page =
      CO_TRY(outcome_of(co_await tiering::list_all(store_, prefix_, true, limit_)));
  lives_.clear();
  large_.clear();
  for (const objects::Entry& entry : page.entries) {
    const auto fields = config::fields_of(std::string_view(entry.key).substr(prefix_.size()), '-');
    if (fields.size() != 2 && fields.size() != 3) continue;
    const std::int64_t life = base::parse_integer(fields[0]).value_or(0);
    const std::int64_t number = base::parse_integer(fields[1]).value_or(0);
    if (life <= 0 || life >= INT32_MAX || number <= 0 || number == INT64_MAX) continue;
    if (fields.size() == 2) {
      lives_[static_cast<std::int32_t>(life)].push_back(number);
    } else if (std::ranges::all_of(fields[2], [](char c) { return c >= '0' && c <= '9'; })) {
      large_.push_back({static_cast<std::int32_t>(life), number, entry.key});
    }
  }
  for (auto& [life, numbers] : lives_) std::ranges::sort(numbers);
  co_return Outcome<void>();
}

rt::Task<Outcome<BackupFolder::Read>> BackupFolder::read(std::string key,
                                                         base::SharedBytes object) {
  if (stands_for_large_backup(object)) {
    const auto large = large_backup_in(object);
    if (!large) co_return Read(std::unexpect, large.error());
    key = key_of_large(key, *large);
    base::ByteBuffer whole(large->bytes);
    while (whole.size() < large->bytes) {
      const std::size_t length = std::min(large->bytes - whole.size(), objects::kPieceBytes);
      auto got = co_await store_->get_range(key, whole.size(), length, limit_);
      if (!got && got.error().kind == objects::Error::Kind::kAbsent) {
        co_return Read(std::unexpect, key + " is not in the store");
      }
      const base::SharedBytes piece = CO_TRY(outcome_of(std::move(got)));
      if (piece.size() != length) co_return Read(std::unexpect, key + " is cut off");
      whole.append(piece.span());
    }
    object = whole.freeze();
  }
  co_return co_await rt::run_work(*loop_,
                                  [object] { return from_object<wire::TierBackup>(object); });
}

rt::Task<Outcome<NewestBackup>> BackupFolder::newest(std::int32_t life, std::int64_t below) {
  NewestBackup found{.life = life};
  for (const std::int64_t number : lives_.at(life) | std::views::reverse) {
    if (number >= below) continue;
    const std::string key = key_of(life, number);
    auto object = co_await store_->get(key, limit_);
    if (!object && object.error().kind == objects::Error::Kind::kAbsent) continue;
    const base::SharedBytes bytes = CO_TRY(outcome_of(std::move(object))).bytes;
    Read backup = CO_TRY(co_await read(key, bytes));
    if (backup) {
      found.backup = std::move(*backup);
      found.number = number;
      break;
    }
    found.damaged.push_back(key + " cannot be used: " + backup.error());
  }
  co_return found;
}

rt::Task<objects::Result<void>> BackupFolder::write(std::string key, base::SharedBytes bytes) {
  if (bytes.size() <= objects::kWholeBytesMax) {
    CO_TRY(co_await store_->put_if(key, std::move(bytes), std::nullopt, limit_));
    co_return objects::Result<void>();
  }
  std::ignore = co_await store_->sweep(prefix_, kBackupUploadAgeMax, limit_);
  const LargeBackup large{.nonce = loop_->rng().next(), .bytes = bytes.size()};
  CO_TRY(co_await objects::put_bytes(store_, key_of_large(key, large), std::move(bytes), limit_));
  auto put = co_await store_->put_if(key, framed(large), std::nullopt, limit_);
  if (put) co_return objects::Result<void>();
  if (put.error().kind != objects::Error::Kind::kUnknown) {
    std::ignore = co_await store_->remove(key_of_large(key, large), limit_);
  }
  co_return std::unexpected(std::move(put.error()));
}

// What stays is removed with the next backup.
rt::Task<> BackupFolder::remove_oldest(std::int32_t life, std::size_t spared) {
  std::vector<std::int64_t>& numbers = lives_.at(life);
  while (numbers.size() > spared + kBackupsKept &&
         co_await store_->remove(key_of(life, numbers[spared]), limit_)) {
    numbers.erase(numbers.begin() + static_cast<std::ptrdiff_t>(spared));
  }
  for (const LargeObject& large : large_) {
    if (large.life != life || large.number > numbers.back() ||
        std::ranges::binary_search(numbers, large.number))
      continue;
    if (!co_await store_->remove(large.key, limit_)) break;
  }
}

rt::Task<Outcome<bool>> BackupFolder::append(std::int32_t life, wire::TierBackup backup,
                                             bool held) {
  auto bytes = co_await rt::run_work(*loop_, [backup = std::move(backup)]() mutable {
    return readable_object(std::move(backup));
  });
  if (!bytes) co_return std::unexpected(std::move(bytes.error()));
  std::vector<std::int64_t>& numbers = lives_[life];
  const std::int64_t number = numbers.empty() ? 1 : numbers.back() + 1;
  auto put = co_await write(key_of(life, number), std::move(*bytes));
  if (!put && put.error().kind == objects::Error::Kind::kConditionFailed) co_return false;
  CO_TRY(outcome_of(std::move(put)));
  numbers.push_back(number);
  co_await remove_oldest(life, held ? kBackupsKept : 0);
  co_return true;
}

}  // namespace moldau::backup
