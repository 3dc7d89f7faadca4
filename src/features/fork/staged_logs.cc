// Searches the data directories for the staged files of a fork's partition.
#include "fork/staged_logs.h"

#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "storage/fork.h"

namespace moldau::broker {
namespace {

class StagedLogs final : public PartitionFeature {
 public:
  explicit StagedLogs(ReplicaManager& replicas) : replicas_(&replicas) {}

  [[nodiscard]] bool may_stage_logs(const config::TopicConfig& config) const override {
    return config.fork_epoch != 0;
  }
  rt::Task<storage::Result<storage::DataDirectory*>> find_staged_log(
      storage::LogSpec spec) override;

 private:
  ReplicaManager* replicas_;
};

rt::Task<storage::Result<storage::DataDirectory*>> StagedLogs::find_staged_log(
    storage::LogSpec spec) {
  if (spec.options.fork.first_own <= base::LeaderEpoch(0)) co_return nullptr;
  rt::Loop* loop = &replicas_->loop();
  const std::string name = storage::staged_fork_name(spec.partition, spec.topic_id);
  std::vector<storage::DataDirectory*> staged;
  const storage::Error* offline = nullptr;  // of a directory that may have the staged files
  bool has_log = false;
  for (const auto& directory : replicas_->node().storage().directories()) {
    storage::Outage& outage = directory->outage();
    const std::string path = directory->path() + "/" + name;
    const auto info = co_await loop->disk().info(path);
    const bool absent = !info && info.error().code == rt::IoErrorCode::kNotFound;
    storage::Result<bool> is_log = false;
    if (!info && !absent) {
      is_log = outage.checked<bool>(storage::io_error("look at", path, info.error()));
    } else if (outage.cause() == nullptr) {
      const std::string place = directory->partition_path(spec.partition);
      is_log = outage.checked(co_await storage::is_log_of(loop, place, spec.topic_id));
    }
    if (outage.cause() != nullptr) {
      if (!absent) offline = outage.cause();
      continue;
    }
    has_log |= CO_TRY(std::move(is_log));
    if (!absent) staged.push_back(directory.get());
  }
  for (storage::DataDirectory* directory : staged) {
    if (!has_log) co_return directory;
    // A late repetition of StageFork must not replace a log that has lived on since.
    CO_TRY(co_await storage::remove_staged_fork(loop, directory->path() + "/" + name));
  }
  // An empty log in another directory would lead, and its followers would drop the fork's records.
  if (offline != nullptr && !has_log &&
      replicas_->may_be_elected({spec.topic_id, spec.partition.partition})) {
    co_return std::unexpected(*offline);
  }
  co_return nullptr;
}

}  // namespace

std::unique_ptr<PartitionFeature> make_staged_logs(ReplicaManager& replicas) {
  return std::make_unique<StagedLogs>(replicas);
}

}  // namespace moldau::broker
