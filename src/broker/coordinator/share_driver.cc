// Each call of the runtime is one step of the core.
#include "coordinator/share_driver.h"

#include <algorithm>
#include <utility>

#include "coordinator/share_host.h"

namespace moldau::broker {
namespace {

// Loaded state names no user, nor do the calls of Kafka. As one owner, they
// leave room for the users who are known.
base::PoolOwner share_payer(base::PoolOwner owner) {
  constexpr base::PoolOwner kUnknownUsers{1};
  return owner == base::PoolOwner::kNobody ? kUnknownUsers : owner;
}

}  // namespace

ShareDriver::ShareDriver(ShareHost& host, ReplicaManager& replicas, Partition& partition)
    : CoordinatorRuntime(host.kind_, replicas, partition), host_(&host) {}

void ShareDriver::ask(const coord::ShareStateCall& call, ShareCallsWait::One& wait) {
  wait.result.error = refusal_error();
  if (wait.result.error == wire::ErrorCode::kNone && !in_charge()) {
    wait.result.error = wire::ErrorCode::kNotCoordinator;
  }
  if (wait.result.error != wire::ErrorCode::kNone) return wait.all->finish_one();
  take(core_->step(reinterpret_cast<coord::Token>(&wait), call, share_moment(call.owner)),
       call.owner);
}

coord::ShareMoment ShareDriver::share_moment(base::PoolOwner owner) const {
  GroupCount& memory = host_->groups_->count();
  return {.time = moment(),
          .committed_end = partition().replica()->high_watermark(),
          .bytes_left = memory.room(owner).bytes,
          .reserve_bytes = memory.reserve_bytes()};
}

void ShareDriver::count_bytes(std::size_t bytes, base::PoolOwner owner) {
  if (bytes == counted_bytes_) return;
  GroupCount& count = host_->groups_->count();
  if (bytes > counted_bytes_) {
    static_cast<void>(count.room(share_payer(owner)));
    count.took(share_payer(owner), {.bytes = bytes - counted_bytes_});
  }
  count.change_bytes(std::exchange(counted_bytes_, bytes), bytes);
}

void ShareDriver::take(coord::ShareOutput output, base::PoolOwner owner) {
  for (const coord::FreedShareBytes& freed : output.freed) {
    host_->groups_->count().gave_back(share_payer(freed.owner), {.bytes = freed.bytes});
  }
  count_bytes(core_->memory_bytes(), owner);
  if (output.lacked_memory) host_->groups_->tell_full();
  for (coord::ShareAnswer& answer : output.answers) {
    auto& wait = *reinterpret_cast<ShareCallsWait::One*>(answer.token);
    wait.result = std::move(answer.result);
    wait.all->finish_one();
  }
  if (output.append) host_->records_ += output.append->records.size();
  if (output.prune_to) prune_to(*output.prune_to);
  submit(std::move(output.append));
}

void ShareDriver::begin_load() {
  core_ = std::make_unique<coord::ShareCoordinator>(host_->settings_);
}

std::expected<void, std::string> ShareDriver::replay(const coord::LoadedRecord& loaded) {
  return core_->replay(loaded);
}

void ShareDriver::abandon_load() { core_.reset(); }

void ShareDriver::activate() {
  core_->activate(moment());
  // What lies above moldau.groups.bytes lessens everybody's room. Otherwise each load would let the
  // state grow further.
  GroupCount& count = host_->groups_->count();
  const std::size_t bytes = core_->memory_bytes();
  count_bytes(std::min(bytes, base::PoolLevel{count.bytes(), count.bytes_max()}.free()));
  count.change_bytes(std::exchange(counted_bytes_, bytes), bytes);
}

void ShareDriver::image_changed(const ImagePtr& image) {
  core_->set_image(image, moment());
  submit(std::nullopt);
}

void ShareDriver::committed(std::uint64_t batch) { take(core_->committed(batch)); }

void ShareDriver::append_refused(std::uint64_t batch, wire::ErrorCode error) {
  take(core_->append_refused(batch, error));
}

base::Instant ShareDriver::wake_at() const { return core_->wake_at(); }

void ShareDriver::tick() { take(core_->step(coord::Tick{}, share_moment())); }

void ShareDriver::resign() {
  take(core_->resign());
  core_.reset();
  count_bytes(0);
}

}  // namespace moldau::broker
