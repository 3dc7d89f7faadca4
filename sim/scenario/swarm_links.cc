#include "sim/scenario/swarm_links.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "config/link_settings.h"
#include "metadata/schemas_topic.h"
#include "sim/scenario/failback.h"
#include "sim/scenario/served_topic.h"
#include "sim/scenario/standby.h"
#include "sim/scenario/swarm_registry.h"

namespace moldau::sim {
namespace {

class LinksFeature final : public SwarmFeature {
 public:
  LinksFeature(FeaturePair& pair, base::Rng rng) : pair_(&pair), rng_(rng) {}

  // Any cluster can be linked.
  void shape(ClusterShape& /*shape*/) override {}

  void attach(ClusterWorld& world) override {
    world_ = &world;
    RegionSettings more;
    if (pair_->has(Feature::kRegistry)) more.emplace_back(kRegistryListener);
    standby_ = std::make_unique<Standby>(world, more, rng_.fork());
    pair_->standby = standby_.get();
    failback_ = std::make_unique<Failback>(world, *standby_, rng_.fork());
  }

  bool begin(ClusterWorld& world) override {
    std::vector<std::string> returning{std::string(kFailbackTopic)};
    if (pair_->has(Feature::kRegistry)) returning.emplace_back(metadata::kSchemasTopic);
    topics_ = returning;
    topics_.push_back(world.any_partition().topic.value());
    for (const base::TopicName& topic : pair_->topics) {
      if (std::ranges::count(topics_, topic.value()) == 0) topics_.push_back(topic.value());
    }
    return failback_->begin(pair_->topic_configs) && standby_->begin(topics_, returning);
  }

  FaultEnd strike() override { return standby_->strike(); }

  bool episode(int round) override {
    return standby_->heal() && compare_all(false) && (round > 0 || failback_->fail_over());
  }

  bool finish() override { return standby_->heal() && failback_->finish() && failback_->verify(); }
  bool verify() override { return failback_->verify(); }
  bool epilogue() override { return compare_all(true); }

 private:
  bool compare_all(bool at_rest) {
    return std::ranges::all_of(topics_,
                               [&](const std::string& topic) { return compare(topic, at_rest); });
  }

  // The source is read last: what it has deleted by then, the mirror may rightly lack.
  bool compare(const std::string& topic, bool at_rest) {
    if (!standby_->await_mirror(topic)) return false;
    const auto image = world_->servers().newest_image();
    const auto& configs = image->configs(metadata::ResourceType::kTopic, topic);
    const bool compacted = config::text_at(configs, "cleanup.policy").contains("compact");
    const bool expires = !config::text_at(configs, "retention.bytes").empty();
    const auto mirror = standby_->read(standby_->mirror_of(topic), topic, false);
    const auto source =
        mirror ? standby_->read(standby_->writer_of(topic), topic, false) : std::nullopt;
    if (!source || !check(topic, *mirror, *source, {compacted, expires, at_rest})) return false;
    // Where a link has skipped a range, it has aborted the transactions that were open.
    const auto is_trimmed = [](const ReplicaLog& log) { return log.start > base::Offset(0); };
    if (!at_rest || compacted || std::ranges::any_of(*source, is_trimmed)) return true;
    const auto here = standby_->read(standby_->mirror_of(topic), topic, true);
    const auto there =
        here ? standby_->read(standby_->writer_of(topic), topic, true) : std::nullopt;
    return there &&
           check(topic + " under read_committed", *here, *there, {compacted, expires, at_rest});
  }

  struct Terms {
    bool compacted = false;
    bool expires = false;  // the mirror applies retention by itself
    bool at_rest = false;  // nobody writes
  };

  bool check(const std::string& name, const ServedTopic& mirror, const ServedTopic& source,
             Terms terms) {
    Problems& problems = world_->trial().problems();
    if (mirror.size() != source.size())
      problems.add("the mirror of " + name + " has other partitions");
    for (std::size_t i = 0; i < source.size() && problems.empty(); ++i) {
      const ReplicaLog& copy = mirror[i];
      const ReplicaLog& original = source[i];
      const std::string which = fmt::format("the mirror of partition {} of {}", i, name);
      const std::string why = not_a_prefix(copy, original, terms.compacted);
      if (!why.empty()) problems.add(which + " is no prefix of its source: " + why);
      const bool lacks_start = copy.start > original.start && !terms.expires && !terms.compacted;
      if (lacks_start || (terms.at_rest && copy.end != original.end)) {
        problems.add(fmt::format("{} has the offsets from {} to {}, and its source from {} to {}",
                                 which, copy.start.value(), copy.end.value(),
                                 original.start.value(), original.end.value()));
      }
    }
    return problems.empty();
  }

  FeaturePair* pair_;
  base::Rng rng_;
  ClusterWorld* world_ = nullptr;
  std::unique_ptr<Standby> standby_;
  std::unique_ptr<Failback> failback_;
  std::vector<std::string> topics_;  // that are mirrored
};

}  // namespace

std::unique_ptr<SwarmFeature> make_links_feature(FeaturePair& pair, base::Rng rng) {
  return std::make_unique<LinksFeature>(pair, rng);
}

}  // namespace moldau::sim
