#include "linker/merge_admission.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "links/merge_members.h"
#include "metadata/schemas_topic.h"
#include "wire/link_commands.h"

namespace moldau::linker {
namespace {

links::Plan postponed_admission(std::string problem) {
  return {.state = wire::link_word::kStarting, .problem = std::move(problem)};
}

}  // namespace

rt::Task<FilledTopics> which_have_records(client::Cluster* cluster,
                                          std::vector<base::TopicName> names) {
  FilledTopics filled;
  if (names.empty() || cluster == nullptr) co_return filled;
  if (!co_await cluster->refresh(names, cluster->default_deadline())) co_return filled;
  links::EndsByTopic starts = co_await offsets_at(cluster, names, Edge::kStart);
  links::EndsByTopic ends = co_await offsets_at(cluster, names, Edge::kEnd);
  const auto is_whole = [](const links::Offsets& offsets) {
    return !offsets.empty() && std::ranges::count(offsets, base::kNoOffset) == 0;
  };
  for (const base::TopicName& name : names) {
    if (is_whole(starts[name]) && is_whole(ends[name])) filled[name] = starts[name] != ends[name];
  }
  co_return filled;
}

rt::Task<Founders> admit_sources(LocalCluster* local_cluster, client::Cluster* source,
                                 const metadata::Image* image,
                                 const std::vector<links::SourceTopic>* topics,
                                 std::map<base::TopicName, links::Plan>* plans) {
  Founders founders;
  std::vector<std::pair<links::LocalTopic, links::SourceTopic>> pairs;
  std::vector<base::TopicName> tables;
  wire::VisitSourceRequest request{.cluster_id = local_cluster->broker().cluster_id(),
                                   .merges = true};
  for (const links::SourceTopic& topic : *topics) {
    const auto local = links::LocalTopic::find(*image, topic.name.view());
    if (!local || plans->contains(topic.name)) continue;
    const links::TopicState& state = local->stored();
    founders[topic.name] = state.merge.founder.value_or(base::TopicId());
    const bool has_met = std::ranges::any_of(
        state.merge.peers, [&](const auto& peer) { return peer.second.topic_id == topic.id; });
    // The plan names an unreadable setting, and passes over a topic of conflicts.
    if (has_met || !state.unreadable.empty() || !state.conflicts_of.empty()) continue;
    // The controller refuses it, and nobody must be advised to empty it.
    if (local->name() == metadata::kSchemasTopic && metadata::registry_is_on(*image)) continue;
    pairs.emplace_back(*local, topic);
    request.topics.push_back({.name = topic.name, .topic_id = topic.id, .copies = false});
    if (topic.compacted()) tables.push_back(topic.name);
  }
  if (pairs.empty()) co_return founders;
  // A merge marks a topic before it brings records, so the state must be the newer information.
  const FilledTopics there = co_await which_have_records(source, tables);
  const FilledTopics here = co_await which_have_records(local_cluster->client().get(), tables);
  auto told =
      co_await source->call_any<wire::VisitSourceResponse>(request, source->default_deadline());
  // The source lists the topics that it refuses last.
  std::map<base::TopicName, wire::VisitSourceResponse::Topic*> answers;
  for (std::size_t i = 0; told && i < told->topics.size(); ++i)
    answers[told->topics[i].name] = &told->topics[i];
  const broker::ImagePtr newest = local_cluster->broker().image();
  for (std::size_t i = 0; i < pairs.size(); ++i) {
    auto& [local, topic] = pairs[i];
    const auto now = links::LocalTopic::find(*newest, local.name());
    wire::VisitSourceResponse::Topic* answer = answers[topic.name];
    if (answer == nullptr || !now || now->step() != local.step()) {
      (*plans)[topic.name] = postponed_admission("");
    } else if (answer->error_code != wire::ErrorCode::kNone) {
      // The visit that follows reports the error.
      (*plans)[topic.name] = postponed_admission(answer->error_message);
    } else if (topic.compacted() && !(here.contains(topic.name) && there.contains(topic.name))) {
      (*plans)[topic.name] = postponed_admission("A leader has not told its offsets.");
    } else {
      links::take_visit(topic, *answer, request.topics[i], request.cluster_id, true);
      const links::Filled filled{.here = topic.compacted() && here.at(topic.name),
                                 .at_source = topic.compacted() && there.at(topic.name)};
      auto founder = links::admit_source(local, topic, filled);
      if (founder) founders[topic.name] = *founder;
      if (!founder) {
        (*plans)[topic.name] = {.state = wire::link_word::kRefused,
                                .problem = std::move(founder.error())};
      }
    }
  }
  co_return founders;
}

rt::Task<> postpone_filled_tables(LocalCluster* local_cluster, const metadata::Image* image,
                                  const Founders* founders,
                                  std::map<base::TopicName, links::Plan>* plans) {
  std::vector<base::TopicName> tables;
  for (const auto& [name, founder] : *founders) {
    const auto local = links::LocalTopic::find(*image, name.view());
    if (local && !local->merged() && founder != local->id() && !plans->contains(name) &&
        local_cluster->is_compacted(*local)) {
      tables.push_back(name);
    }
  }
  const FilledTopics filled = co_await which_have_records(local_cluster->client().get(), tables);
  for (const base::TopicName& name : tables) {
    if (!filled.contains(name) || filled.at(name)) (*plans)[name] = postponed_admission("");
  }
}

}  // namespace moldau::linker
