#include "coord/internal/streams_layout.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>
#include <variant>

#include "base/result.h"
#include "base/text.h"
#include "coord/internal/topics_hash.h"
#include "coord/internal/utf16.h"

namespace moldau::coord {
namespace {

using Subtopology = Topology::Subtopology;
using PartitionCounts = std::map<std::string_view, std::int32_t>;
// Topics may come or change; a topology that is invalid stays so.
using LayoutFault = std::variant<StreamsStatus, std::string>;
template <class T>
using OrLayoutFault = std::expected<T, LayoutFault>;

std::unexpected<LayoutFault> invalid_topology(std::string why) {
  return std::unexpected(LayoutFault(std::move(why)));
}

std::unexpected<LayoutFault> badly_partitioned(std::string detail) {
  return std::unexpected(LayoutFault(StreamsStatus{
      .code = StreamsStatusCode::kIncorrectlyPartitionedTopics, .detail = std::move(detail)}));
}

std::unexpected<LayoutFault> unequal_partitions(const PartitionCounts& topics) {
  std::string list;
  for (const auto& [topic, count] : topics) {
    base::append_listed(list, fmt::format("{}={}", topic, count));
  }
  return badly_partitioned("Following topics do not have the same number of partitions: [{" + list +
                           "}]");
}

std::string first_topics(const std::set<std::string_view>& topics) {
  constexpr std::size_t kShown = 3;
  const std::string list = base::join(std::views::take(topics, kShown));
  if (topics.size() <= kShown) return list;
  return list + " and " + std::to_string(topics.size() - kShown) + " additional topics";
}

std::vector<std::string_view> topics_read_by(const Subtopology& part) {
  std::vector<std::string_view> topics;
  for (const base::TopicName& topic : part.source_topics) topics.push_back(topic.view());
  for (const auto& topic : part.repartition_source_topics) topics.emplace_back(topic.name);
  return topics;
}

// As java.util.HashMap would list them by their ids.
std::vector<const Subtopology*> in_kafkas_order(const Topology& topology) {
  std::uint32_t buckets = 16;
  while (topology.subtopologies.size() > std::size_t{buckets} / 4 * 3) buckets *= 2;
  std::multimap<std::uint32_t, const Subtopology*> by_bucket;
  for (const Subtopology& part : topology.subtopologies) {
    const auto hash = static_cast<std::uint32_t>(java_hash(part.subtopology_id));
    by_bucket.emplace((hash ^ (hash >> 16)) & (buckets - 1), &part);
  }
  std::vector<const Subtopology*> parts;
  for (const auto& [bucket, part] : by_bucket) parts.push_back(part);
  return parts;
}

OrLayoutFault<void> check_internal_topics(const std::vector<Topology::TopicInfo>& topics) {
  std::set<std::string_view> names;
  for (const Topology::TopicInfo& topic : topics) {
    if (!names.insert(topic.name).second) {
      return invalid_topology("A subtopology names the topic " + topic.name + " twice.");
    }
    if (topic.partitions < 0) {
      return invalid_topology("Topic " + topic.name + " has a negative number of partitions.");
    }
    std::set<std::string_view> keys;
    for (const Topology::TopicConfig& config : topic.topic_configs) {
      if (keys.insert(config.key).second) continue;
      return invalid_topology("Topic " + topic.name + " sets " + config.key + " twice.");
    }
  }
  return {};
}

// Kafka fails on such a topology with an exception, also when it loads the record.
OrLayoutFault<void> check_structure(const Topology& topology) {
  if (topology.epoch < 0) return invalid_topology("Topology epoch must be non-negative.");
  std::set<std::string_view> ids;
  for (const Subtopology& part : topology.subtopologies) {
    const std::string& id = part.subtopology_id;
    if (!ids.insert(id).second)
      return invalid_topology("Two subtopologies have the id " + id + ".");
    TRY(check_internal_topics(part.repartition_source_topics));
    TRY(check_internal_topics(part.state_changelog_topics));
    const auto within = [](const std::vector<std::int16_t>& indexes, std::size_t size) {
      return std::ranges::all_of(indexes, [&](int i) { return i >= 0 && std::cmp_less(i, size); });
    };
    for (const Topology::CopartitionGroup& group : part.copartition_groups) {
      if (within(group.source_topics, part.source_topics.size()) &&
          within(group.repartition_source_topics, part.repartition_source_topics.size())) {
        continue;
      }
      return invalid_topology("A copartition group of subtopology " + id +
                              " refers to a topic that the subtopology does not read.");
    }
  }
  return {};
}

// Decides the partition counts of one topology, from its sources downstream.
class LayoutPlanner {
 public:
  LayoutPlanner(const Topology& topology, const metadata::Image& image)
      : image_(&image), parts_(in_kafkas_order(topology)) {}

  OrLayoutFault<void> plan(StreamsLayout& layout) {
    TRY(check_sources());
    TRY(size_repartition_topics());
    for (const Subtopology* part : parts_) {
      for (const auto& group : part->copartition_groups) TRY(copartition(*part, group));
    }
    for (const Subtopology* part : parts_) TRY(add_tasks(*part, layout));
    for (const auto& [id, part] : layout.subtopologies) add_internal_topics(part, layout);
    return check_internal_partitions(layout);
  }

 private:
  // 0 when it does not exist.
  [[nodiscard]] std::int32_t existing(std::string_view name) const {
    const metadata::Topic* topic = image_->topic(name);
    return topic == nullptr ? 0 : static_cast<std::int32_t>(topic->partitions.size());
  }
  [[nodiscard]] std::int32_t count_of(std::string_view name) {
    const std::int32_t count = existing(name);
    return count > 0 ? count : decided_[name];
  }

  [[nodiscard]] OrLayoutFault<void> check_sources() const {
    std::set<std::string_view> missing;
    for (const Subtopology* part : parts_) {
      for (const base::TopicName& topic : part->source_topics) {
        if (existing(topic.view()) == 0) missing.insert(topic.view());
      }
    }
    if (missing.empty()) return {};
    return std::unexpected(LayoutFault(
        StreamsStatus{.code = StreamsStatusCode::kMissingSourceTopics,
                      .detail = "Source topics " + first_topics(missing) + " are missing."}));
  }

  // A subtopology that writes repartition topics, with the counts of what it reads and writes.
  struct Writer {
    std::int32_t sources = 0;
    std::vector<const std::int32_t*> inputs;
    std::vector<std::int32_t*> outputs;

    // Gives the outputs that have no count the largest that is known of what it reads.
    [[nodiscard]] bool settle() const {
      std::int32_t count = sources;
      for (const std::int32_t* input : inputs) count = std::max(count, *input);
      for (std::int32_t* output : outputs) {
        if (*output == 0) *output = count;
        if (*output == 0) return false;
      }
      return true;
    }
  };

  OrLayoutFault<void> size_repartition_topics() {
    std::vector<Writer> writers;
    for (const Subtopology* part : parts_) {
      Writer& writer = writers.emplace_back();
      for (const auto& topic : part->source_topics) {
        writer.sources = std::max(writer.sources, existing(topic.view()));
      }
      for (const auto& topic : part->repartition_source_topics) {
        writer.inputs.push_back(&decided_[topic.name]);
        repartition_topics_.insert(topic.name);
        if (topic.partitions == 0) continue;
        decided_[topic.name] = topic.partitions;
        fixed_.insert(topic.name);
      }
      for (const auto& topic : part->repartition_sink_topics) {
        writer.outputs.push_back(&decided_[topic.view()]);
      }
    }
    while (!writers.empty()) {
      std::vector<Writer> open;
      for (Writer& writer : writers) {
        if (!writer.settle()) open.push_back(std::move(writer));
      }
      if (open.size() == writers.size()) {
        return invalid_topology(
            "Failed to compute number of partitions for all repartition topics. There may be loops "
            "in the topology that cannot be resolved.");
      }
      writers = std::move(open);
    }
    for (const std::string_view topic : repartition_topics_) {
      if (decided_[topic] > 0) continue;
      return invalid_topology(
          "Failed to compute number of partitions for all repartition topics, because a "
          "repartition source topic is never used as a sink topic.");
    }
    for (const std::string_view topic : fixed_) fixed_counts_.insert(count_of(topic));
    return {};
  }

  // Topics that are joined need the same number of partitions.
  OrLayoutFault<void> copartition(const Subtopology& part,
                                  const Topology::CopartitionGroup& group) {
    PartitionCounts sources;
    PartitionCounts repartitioned;
    const auto add = [&](std::string_view topic) {
      (repartition_topics_.contains(topic) ? repartitioned : sources)[topic] = count_of(topic);
    };
    for (const std::int16_t i : group.source_topics) {
      add(part.source_topics[static_cast<std::size_t>(i)].view());
    }
    for (const std::int16_t i : group.repartition_source_topics) {
      add(part.repartition_source_topics[static_cast<std::size_t>(i)].name);
    }
    if (sources.empty() && repartitioned.empty()) return {};
    std::int32_t count = 0;
    if (!sources.empty()) {
      count = sources.begin()->second;
      const auto differs = [&](const auto& topic) { return topic.second != count; };
      if (std::ranges::any_of(sources, differs)) return unequal_partitions(sources);
    } else if (!fixed_.empty()) {
      // Kafka looks at all topics whose count the application has set, also outside this group.
      if (fixed_counts_.size() > 1) return unequal_partitions(repartitioned);
      count = *fixed_counts_.begin();
    } else {
      for (const auto& [topic, own] : repartitioned) count = std::max(count, own);
    }
    for (const auto& [topic, own] : repartitioned) {
      if (own != count && fixed_.contains(topic)) {
        return badly_partitioned("Number of partitions [" + std::to_string(own) +
                                 "] of repartition topic [" + std::string(topic) +
                                 "] doesn't match number of partitions [" + std::to_string(count) +
                                 "] of the source topic.");
      }
      decided_[topic] = count;
    }
    return {};
  }

  OrLayoutFault<void> add_tasks(const Subtopology& part, StreamsLayout& layout) {
    SubtopologyLayout laid{.id = std::make_shared<const std::string>(part.subtopology_id),
                           .definition = &part};
    for (const std::string_view topic : topics_read_by(part)) {
      const std::int32_t count = count_of(topic);
      laid.tasks = std::max(laid.tasks, count);
      layout.partitions_read += static_cast<std::size_t>(count);
    }
    if (laid.tasks == 0) {
      return invalid_topology("No source topics found for subtopology " + part.subtopology_id);
    }
    for (const auto& topic : part.state_changelog_topics) changelogs_[topic.name] = laid.tasks;
    layout.subtopologies.emplace(part.subtopology_id, std::move(laid));
    return {};
  }

  void add_internal_topics(const SubtopologyLayout& part, StreamsLayout& layout) {
    const Subtopology& of = *part.definition;
    for (const auto* topics : {&of.repartition_source_topics, &of.state_changelog_topics}) {
      for (const Topology::TopicInfo& topic : *topics) {
        const auto changelog = changelogs_.find(topic.name);
        const std::int32_t decided =
            changelog == changelogs_.end() ? decided_[topic.name] : changelog->second;
        layout.internal_topics[topic.name] = {
            .definition = &topic,
            .partitions = topic.partitions > 0 ? topic.partitions : decided,
            .exists = existing(topic.name) > 0};
      }
    }
  }

  [[nodiscard]] OrLayoutFault<void> check_internal_partitions(StreamsLayout& layout) const {
    std::set<std::string_view> missing;
    for (const auto& [name, topic] : layout.internal_topics) {
      if (!topic.exists) {
        missing.insert(name);
      } else if (existing(name) != topic.partitions) {
        return badly_partitioned("Existing topic " + std::string(name) +
                                 " has different number of partitions: expected " +
                                 std::to_string(topic.partitions) + ", found " +
                                 std::to_string(existing(name)));
      }
    }
    if (!missing.empty()) {
      layout.obstacle = {.code = StreamsStatusCode::kMissingInternalTopics,
                         .detail = "Internal topics are missing: " + first_topics(missing)};
    }
    return {};
  }

  const metadata::Image* image_;
  std::vector<const Subtopology*> parts_;
  PartitionCounts decided_;  // of repartition topics; 0: not yet
  PartitionCounts changelogs_;
  std::set<std::string_view> repartition_topics_;
  std::set<std::string_view> fixed_;  // of them, those whose count the application has set
  std::set<std::int32_t> fixed_counts_;
};

}  // namespace

MissingTopics StreamsLayout::topics_to_create() const {
  MissingTopics topics;
  if (ready()) return topics;
  for (const auto& [name, internal] : internal_topics) {
    if (internal.exists) continue;
    auto& topic = topics.emplace_back();
    topic.name = base::TopicName(name);
    topic.num_partitions = internal.partitions;
    const std::int16_t replicas = internal.definition->replication_factor;
    topic.replication_factor = replicas == 0 ? std::int16_t{-1} : replicas;
    for (const Topology::TopicConfig& config : internal.definition->topic_configs) {
      topic.configs.push_back({.name = config.key, .value = config.value, .unknown_tags = {}});
    }
  }
  return topics;
}

std::int64_t hash_topics(const Topology& topology, const metadata::Image& image) {
  std::set<std::string_view> topics;
  for (const Subtopology& part : topology.subtopologies) {
    for (const std::string_view topic : topics_read_by(part)) topics.insert(topic);
    for (const auto& topic : part.state_changelog_topics) topics.insert(topic.name);
  }
  return kafka_topics_hash(std::vector(topics.begin(), topics.end()), image);
}

bool same_topology(const Topology& a, const Topology& b) {
  const auto sorted = [](const Topology& topology) {
    std::vector<const Subtopology*> parts;
    for (const Subtopology& part : topology.subtopologies) parts.push_back(&part);
    std::ranges::sort(parts, {}, &Subtopology::subtopology_id);
    return parts;
  };
  return a.epoch == b.epoch &&
         std::ranges::equal(sorted(a), sorted(b), [](auto* x, auto* y) { return *x == *y; });
}

std::expected<StreamsLayout, std::string> lay_out(Stored<Topology> topology,
                                                  const metadata::Image& image) {
  StreamsLayout layout;
  layout.topology = std::move(topology);
  layout.topics_hash = hash_topics(*layout.topology, image);
  auto planned = check_structure(*layout.topology);
  if (planned) planned = LayoutPlanner(*layout.topology, image).plan(layout);
  if (planned) return layout;
  if (auto* why = std::get_if<std::string>(&planned.error())) return std::unexpected(*why);
  layout.obstacle = std::get<StreamsStatus>(std::move(planned.error()));
  layout.subtopologies.clear();
  layout.internal_topics.clear();
  layout.partitions_read = 0;
  return layout;
}

}  // namespace moldau::coord
