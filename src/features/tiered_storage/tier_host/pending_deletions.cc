// The file has a line with its version, and a line for each id.
#include "tier_host/pending_deletions.h"

#include <optional>
#include <sstream>
#include <string_view>
#include <utility>

#include "base/trace.h"
#include "rt/disk.h"

namespace moldau::broker {
namespace {

constexpr std::string_view kPendingVersion = "1";

}  // namespace

PendingDeletions::PendingDeletions(rt::Loop& loop, const std::string& directory)
    : loop_(&loop), path_(directory + "/moldau.deleted-topics"), saving_(loop) {}

void PendingDeletions::add(const base::TopicId& topic) {
  if (topics_.size() < kPendingDeletionsMax) {
    changed_ = topics_.insert(topic).second || changed_;
    overflowed_ = false;
  } else if (!topics_.contains(topic) && !std::exchange(overflowed_, true)) {
    LOG_WARN(loop_->log(), "tier",
             "{count} deleted topics wait for the store, and this broker remembers no more of "
             "them; `moldau tier check` lists the objects that stay",
             topics_.size());
  }
}

void PendingDeletions::remove(const base::TopicId& topic) {
  changed_ = topics_.erase(topic) > 0 || changed_;
}

rt::Task<rt::IoResult<void>> PendingDeletions::load() {
  const auto content = co_await rt::read_file(loop_->disk(), path_);
  if (!content && content.error().code == rt::IoErrorCode::kNotFound) co_return {};
  if (!content) co_return std::unexpected(content.error());
  std::istringstream lines{std::string(content->text())};
  std::string line;
  bool whole = std::getline(lines, line) && line == kPendingVersion;
  while (whole && std::getline(lines, line)) {
    const std::optional<base::Uuid> id = base::Uuid::parse(line);
    if (id) add(base::TopicId(*id));
    whole = id.has_value();
  }
  if (!whole) {
    LOG_WARN(loop_->log(), "tier",
             "{path} is damaged, so objects of deleted topics may stay in the store; `moldau tier "
             "check` lists them",
             path_);
  }
  changed_ = true;
  co_return {};
}

rt::Task<rt::IoResult<void>> PendingDeletions::write() {
  if (topics_.empty()) {
    // Should the file come back after a crash, its topics are only looked for again.
    const auto removed = co_await loop_->disk().remove(path_);
    if (removed || removed.error().code == rt::IoErrorCode::kNotFound) co_return {};
    co_return std::unexpected(removed.error());
  }
  std::string text = std::string(kPendingVersion) + "\n";
  for (const base::TopicId& topic : topics_) text += topic.to_string() + "\n";
  co_return co_await rt::write_file_atomically(loop_->disk(), path_,
                                               base::SharedBytes::copy_of(text));
}

rt::Task<> PendingDeletions::save() {
  const auto turn = co_await saving_.lock();
  rt::IoResult<void> done;
  if (!loaded_) done = co_await load();
  loaded_ = done.has_value();
  if (done && std::exchange(changed_, false)) done = co_await write();
  if (!done && !failing_) {
    LOG_WARN(loop_->log(), "tier",
             "cannot keep the deleted topics in {path}: {error}; trying again", path_,
             done.error().to_string());
  }
  failing_ = !done;
  changed_ = changed_ || failing_;
}

}  // namespace moldau::broker
