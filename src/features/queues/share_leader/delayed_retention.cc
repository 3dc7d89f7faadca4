// The metadata has the delays, and only the share coordinators know which group reads which
// partition. They are asked, since no member need have fetched since the leader's start.
#include "share_leader/delayed_retention.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "apis/api_context.h"
#include "apis/share/share_state_client.h"
#include "config/share_settings.h"
#include "replication/topic_lookup.h"
#include "storage/retention_judge.h"

namespace moldau::broker::share_leader {
namespace {

constexpr base::Duration kDelayedStateTimeout = std::chrono::seconds(1);
constexpr base::Milliseconds64 kRetentionExtensionMax = std::chrono::days(365'000);

using GroupDelay = std::pair<base::Milliseconds64, base::GroupId>;

// The longest first.
std::vector<GroupDelay> group_delays(const metadata::Image& image) {
  constexpr metadata::ResourceType kGroup = metadata::ResourceType::kGroup;
  std::vector<GroupDelay> delays;
  for (auto at = image.configs().lower_bound(metadata::ConfigResource{kGroup, {}});
       at != image.configs().end(); ++at) {
    const auto& [resource, values] = *at;
    if (resource.type != kGroup) break;
    const base::Milliseconds64 delay =
        config::share_delay_of(*values).value_or(base::Milliseconds64(0));
    if (delay.count() > 0) delays.emplace_back(delay, base::GroupId(resource.name));
  }
  std::ranges::sort(delays, std::greater());
  return delays;
}

class DelayedRetention final : public PartitionFeature, private storage::RetentionJudge {
 public:
  DelayedRetention(BrokerServices& broker, std::size_t loop) : broker_(&broker), loop_(loop) {}

  void adjust_log_options(const Partition& /*partition*/,
                          storage::LogOptions& options) const override {
    options.retention_judge = this;
  }

 private:
  rt::Task<base::Milliseconds64> extension(base::TopicIdPartition partition,
                                           base::Offset end) const override {
    ApiContext& shard = broker_->shard(loop_);
    const ImagePtr image = shard.image();
    if (image->topic(kShareStateTopic) == nullptr) co_return base::Milliseconds64(0);
    for (const auto& [delay, group] : group_delays(*image)) {
      const ShareStateResult summary = co_await shard.share_states().summarize(
          {group, partition.topic_id, partition.partition}, kDelayedStateTimeout);
      // A group without state has the epoch 0. Without a response the records stay.
      const bool needs_records = summary.state.state_epoch > 0 && summary.state.start_offset < end;
      if (needs_records || summary.error != wire::ErrorCode::kNone) {
        co_return std::min(delay, kRetentionExtensionMax);
      }
    }
    co_return base::Milliseconds64(0);
  }

  BrokerServices* broker_;
  std::size_t loop_;
};

}  // namespace

std::unique_ptr<PartitionFeature> make_delayed_retention(BrokerServices& broker, std::size_t loop) {
  return std::make_unique<DelayedRetention>(broker, loop);
}

}  // namespace moldau::broker::share_leader
