// The hooks that a feature does not override do nothing.
#include "apis/feature.h"

namespace moldau::broker {

Feature::~Feature() = default;

rt::Task<std::expected<void, std::string>> Feature::start() { co_return {}; }
rt::Task<> Feature::flush() { co_return; }
rt::Task<> Feature::stop_on_loop(ApiContext* /*shard*/) { co_return; }
rt::Task<> Feature::remove_awaited_topics(ApiContext* /*shard*/,
                                          std::set<base::TopicName>* /*names*/) {
  co_return;
}
rt::Task<> Feature::join() { co_return; }
rt::Task<> Feature::close() { co_return; }
rt::Task<MetricFamilies> Feature::metrics() { co_return {}; }

}  // namespace moldau::broker
