// A partition has a key index while its topic asks for one, as leader and as follower: a new leader
// has nothing to build.
#include <utility>

#include "lookup/key_index.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {

lookup::KeyIndex* Partition::key_index() const {
  return key_index_ == nullptr || key_index_->stopped() ? nullptr : key_index_.get();
}

void Partition::start_or_stop_key_index() {
  const bool wanted = config_->lookup && log_ != nullptr && !state_.stopped();
  if (key_index_ != nullptr) {
    if (!wanted) key_index_->stop();
  } else if (wanted) {
    key_index_ = std::make_unique<lookup::KeyIndex>(replicas_->index_share(), *log_);
    replicas_->spawn(run_key_index(std::make_unique<Use>(*this)));
  }
}

rt::Task<> Partition::run_key_index(std::unique_ptr<Use> use) {
  co_await key_index_->run();
  if (!config_->lookup) co_await key_index_->remove_files();
  key_index_.reset();
  start_or_stop_key_index();
  use.reset();
}

void Partition::log_cleaned(storage::Log& /*log*/) {
  if (key_index_ != nullptr) key_index_->log_changed();
}

}  // namespace moldau::broker
