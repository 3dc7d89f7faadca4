#include "registry_host/foreign_ids.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "link_state/linked_topic.h"
#include "metadata/schemas_topic.h"

namespace moldau::broker {
namespace {

// Those that have written the topic. The empty id stands for one that is not known.
std::set<std::string> writing_clusters(const links::LocalTopic& topic, std::string_view own) {
  const links::TopicState& state = topic.stored();
  std::set<std::string> clusters;
  if (!state.link.empty() && state.link != links::kOwnCluster) {
    const auto lineage = links::PromotionHistory::of(topic.id(), state, own);
    for (const links::Term& term : lineage.terms()) clusters.insert(term.writer);
    clusters.emplace();
  }
  for (const auto& [link, peer] : state.merge.peers) clusters.insert(peer.cluster_id);
  if (state.merge.merged != links::Merged::kNo || !state.conflicts_of.empty()) clusters.emplace();
  return clusters;
}

// A fork notes topics and no clusters, so only an original that is still here tells who wrote it.
bool has_untraced_writers(const metadata::Image& image, const links::TopicState& fork) {
  std::vector<base::TopicId> untraced = fork.history.forked_ids;
  for (const base::TopicId& id : fork.history.forked_ids) {
    const metadata::Topic* topic = image.topic(id);
    if (topic == nullptr) continue;
    const links::LocalTopic original(image, *topic);
    const auto lineage = links::PromotionHistory::of(id, original.stored(), "");
    std::erase(untraced, id);
    for (const links::Term& term : lineage.terms()) std::erase(untraced, term.topic_id());
    for (const base::TopicId& former : original.stored().history.restored_ids)
      std::erase(untraced, former);
  }
  // A deleted original is one topic. If it was a mirror, its source is another.
  return untraced.size() > (fork.history.forked_peers.empty() ? 1U : 0U);
}

}  // namespace

bool may_have_foreign_ids(const metadata::Image& image, std::string_view cluster_id,
                          std::string_view topic) {
  const auto local = links::LocalTopic::find(image, topic);
  if (!local) return false;
  if (has_untraced_writers(image, local->stored())) return true;
  std::set<std::string> writers = writing_clusters(*local, cluster_id);
  for (const base::TopicId& id : local->stored().history.forked_ids) {
    const metadata::Topic* original = image.topic(id);
    if (original) writers.merge(writing_clusters(links::LocalTopic(image, *original), cluster_id));
  }
  if (!local->stored().history.forked_peers.empty()) writers.emplace();
  std::set<std::string> sharing;
  if (const auto schemas = links::LocalTopic::find(image, metadata::kSchemasTopic)) {
    sharing = writing_clusters(*schemas, cluster_id);
    for (const auto& [id, reader] : schemas->stored().readers) sharing.insert({id, std::string()});
  }
  sharing.emplace(cluster_id);
  return !std::ranges::includes(sharing, writers);
}

}  // namespace moldau::broker
