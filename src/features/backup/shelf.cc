#include "backup/shelf.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include <fmt/core.h>

#include "backup/backup_file.h"
#include "base/result.h"
#include "config/link_settings.h"
#include "rt/work.h"
#include "tier/names.h"

namespace moldau::backup {

rt::Task<Outcome<objects::Page>> list_all(objects::Store* store, std::string prefix, bool shallow,
                                          objects::Limit limit) {
  objects::Page all;
  do {
    objects::Page page = CO_TRY(outcome_of(
        co_await store->list({.prefix = prefix, .shallow = shallow, .from = all.next}, limit)));
    std::ranges::move(page.entries, std::back_inserter(all.entries));
    std::ranges::move(page.folders, std::back_inserter(all.folders));
    all.next = std::move(page.next);
  } while (!all.next.empty());
  co_return all;
}

std::string folder_name(std::string_view folder) {
  folder.remove_suffix(1);
  return std::string(folder.substr(folder.rfind('/') + 1));
}

Shelf::Shelf(rt::Loop& loop, objects::Store& store, std::string_view cluster_id,
             objects::Limit limit)
    : loop_(&loop),
      store_(&store),
      prefix_(tier::cluster_prefix(cluster_id) + "backups/"),
      limit_(limit) {}

std::string Shelf::key_of(std::int32_t life, std::int64_t number) const {
  return fmt::format("{}{:04}-{:012}", prefix_, life, number);
}

rt::Task<Outcome<void>> Shelf::list() {
  const objects::Page page = CO_TRY(co_await list_all(store_, prefix_, true, limit_));
  lives_.clear();
  for (const objects::Entry& entry : page.entries) {
    const auto fields = config::fields_of(std::string_view(entry.key).substr(prefix_.size()), '-');
    if (fields.size() != 2) continue;
    const std::int64_t life = config::whole_number_of(fields[0]).value_or(0);
    const std::int64_t number = config::whole_number_of(fields[1]).value_or(0);
    if (life <= 0 || life >= INT32_MAX || number <= 0 || number == INT64_MAX) continue;
    lives_[static_cast<std::int32_t>(life)].push_back(number);
  }
  for (auto& [life, numbers] : lives_) std::ranges::sort(numbers);
  co_return Outcome<void>();
}

rt::Task<Outcome<NewestBackup>> Shelf::newest(std::int32_t life) {
  NewestBackup found{.life = life};
  for (const std::int64_t number : lives_.at(life) | std::views::reverse) {
    const std::string key = key_of(life, number);
    auto object = co_await store_->get(key, limit_);
    if (!object && object.error().kind == objects::Error::Kind::kAbsent) continue;
    const base::SharedBytes bytes = CO_TRY(outcome_of(std::move(object))).bytes;
    auto read =
        co_await rt::run_work(*loop_, [bytes] { return from_object<wire::TierBackup>(bytes); });
    if (read) {
      found.backup = std::move(*read);
      break;
    }
    found.damaged.push_back(key + " cannot be used: " + read.error());
  }
  co_return found;
}

rt::Task<Outcome<bool>> Shelf::append(std::int32_t life, wire::TierBackup backup) {
  auto bytes =
      co_await rt::run_work(*loop_, [backup = std::move(backup)] { return to_object(backup); });
  if (!bytes) co_return std::unexpected("the backup cannot be encoded: " + bytes.error());
  if (bytes->size() > objects::kWholeBytesMax) {
    co_return std::unexpected(
        fmt::format("the backup has {} bytes, and may have {}; delete unused groups or topics",
                    bytes->size(), objects::kWholeBytesMax));
  }
  std::vector<std::int64_t>& numbers = lives_[life];
  const std::int64_t number = numbers.empty() ? 1 : numbers.back() + 1;
  auto put = co_await store_->put_if(key_of(life, number), std::move(*bytes), std::nullopt, limit_);
  if (!put && put.error().kind == objects::Error::Kind::kConditionFailed) co_return false;
  CO_TRY(outcome_of(std::move(put)));
  numbers.push_back(number);
  // What stays is removed with the next backup.
  while (numbers.size() > kBackupsKept &&
         co_await store_->remove(key_of(life, numbers.front()), limit_)) {
    numbers.erase(numbers.begin());
  }
  co_return true;
}

}  // namespace moldau::backup
