// A partition with a remote log, which may have to be checked before the replica leads.
#include <chrono>
#include <memory>
#include <utility>

#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kCheckRemoteAgainAfter = std::chrono::milliseconds(500);

}  // namespace

void Partition::open_remote_log() {
  RemoteStorage* storage = replicas_->remote_storage();
  if (remote_ != nullptr || storage == nullptr || !state_.live()) return;
  std::unique_ptr<RemoteLog> remote = storage->open(*this, *this);
  remote_ = remote.get();
  if (remote != nullptr) attach(std::move(remote));
}

RemoteLog::Owner::Facts Partition::facts() const {
  return {.state = state_,
          .sole = !replicated_,
          .leads_with_loss = recovery_.repair.leads_with_loss(),
          .config = config_};
}

void Partition::download_ended() {
  ++downloads_ended_;
  wake_watches();
}

void Partition::ask_for_election() {
  recovery_.repair.withdraw("the store's manifest has a later leader epoch than the metadata");
}

bool Partition::checks_remote_first(const metadata::Partition& registration) {
  if (remote_log() == nullptr || registration.leader != replicas_->node_id()) return false;
  const RemoteLog::Check check = remote_->check_for(registration);
  if (check == RemoteLog::Check::kNone) return false;
  apply(core().stop(wire::ErrorCode::kNotLeaderOrFollower));
  state_.step(Event::kTruncate);
  remote_->interrupt();
  checks_remote_in_ = registration.leader_epoch;
  replicas_->spawn(check_remote(std::make_unique<Use>(*this), check));
  return true;
}

rt::Task<> Partition::check_remote(std::unique_ptr<Use> use, RemoteLog::Check check) {
  const auto verdict = co_await remote_->check_before_leading(checks_remote_in_, check);
  if (verdict == RemoteLog::Verdict::kMayLead) {
    if (!state_.stopped() && !log_->lost_from()) recovery_.repair.loss_ended();
  } else if (verdict == RemoteLog::Verdict::kNeedsElection) {
    ask_for_election();
  } else if (!state_.stopped()) {
    rt::TimedEvent pause(replicas_->loop(), now() + kCheckRemoteAgainAfter);
    FetchWatch stopping(pause);
    watch(stopping);
    co_await pause.wait();
  }
  checks_remote_in_ = base::kNoLeaderEpoch;
  resume_after_change();
  use.reset();
}

// A registration has to wait for the check, which is of no use for another epoch.
void Partition::end_outdated_check(const metadata::Partition& registration) {
  if (checks_remote_in_ != base::kNoLeaderEpoch && checks_remote_in_ != registration.leader_epoch) {
    remote_->interrupt();
  }
}

}  // namespace moldau::broker
