#include "links/access_witness.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "config/link_history.h"
#include "link_state/promotion_history.h"
#include "links/description.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

constexpr std::size_t kWitnessesMax = 32;

// Nothing when the stored ones will do.
std::optional<std::string> next_witnesses(std::vector<std::string> kept,
                                          std::vector<std::string> others) {
  if (others.empty() || kept.size() >= kWitnessesMax) return std::nullopt;
  // By id and not by name, since topics with like names are deleted together.
  std::ranges::sort(others);
  others.resize(std::min(others.size(), kWitnessesMax - kept.size()));
  kept.insert(kept.end(), others.begin(), others.end());
  return config::join_list(kept);
}

}  // namespace

SourceIdentityCheck check_source_identity(const metadata::Image& image, const std::string& link,
                                          const std::map<base::TopicName, Plan>& plans,
                                          const LeftOut& left_out, std::string_view witnesses,
                                          bool same_id) {
  const std::vector<std::string_view> stored = config::fields_of(witnesses, ',');
  std::vector<std::string> kept;
  std::vector<std::string> others;
  bool known = false;
  std::string missed;
  for (const LocalTopic& topic : topics_of_link(image, link)) {
    if (left_out.contains({link, topic.name()})) continue;
    const auto plan = plans.find(topic.topic().name);
    const std::string_view state = plan == plans.end() ? std::string_view() : plan->second.state;
    std::string id = topic.id().to_string();
    const bool is_witness = std::ranges::count(stored, id) > 0;
    if (config::is_copying(topic.state()) &&
        (state == wire::link_word::kMirroring || state == wire::link_word::kDraining)) {
      // A source that has taken a topic over from this cluster was not set up since.
      known = known || (same_id && topic.stored().mirror.since.has_value());
      (is_witness ? kept : others).push_back(std::move(id));
    } else if (is_witness) {
      known = known || (same_id && state == wire::link_word::kPromoted);
      missed = topic.name();
    }
  }
  SourceIdentityCheck testimony{.mirrors = !kept.empty() || !others.empty()};
  if (testimony.mirrors && kept.empty() && !known && !missed.empty()) {
    testimony.doubt =
        "The source may have been set up anew, so the link changes nothing here: it mirrors only "
        "new topics, and none of the earlier ones, such as " +
        missed +
        ". To follow this source and lose the copies that it lacks, delete the earlier mirrors. "
        "To keep the copies, delete the link and create it again.";
  }
  testimony.witnesses = next_witnesses(std::move(kept), std::move(others));
  return testimony;
}

bool replaces_a_writer(const metadata::Image& image, std::string_view link, std::string_view own_id,
                       std::string_view source_id) {
  bool had_a_term = false;
  for (const LocalTopic& topic : topics_of_link(image, link)) {
    const PromotionHistory lineage = PromotionHistory::of(topic.id(), topic.stored(), "");
    for (const Term& term : lineage.terms()) {
      if (term.topic_id() == topic.id()) return false;
      had_a_term = had_a_term || term.writer == own_id;
    }
  }
  if (!had_a_term) return false;
  // The former writer's topics may only have been deleted, and copied afresh.
  for (const auto& [id, stored] : image.topics()) {
    const LocalTopic topic(image, *stored);
    for (const config::LinkReader& reader : config::link_readers_of(topic.settings())) {
      if (reader.cluster_id == source_id) return false;
    }
  }
  return true;
}

std::string restored_cluster_id(const metadata::Image& image,
                                const std::map<base::TopicName, Plan>& plans) {
  for (const auto& [name, plan] : plans) {
    const std::optional<LocalTopic> topic = LocalTopic::find(image, name.view());
    if (!topic || topic->get(config::kRestoredTermsKey).empty()) continue;
    const std::optional<PromotionHistory>& restored = topic->stored().history.restored;
    if (restored && restored->terms().size() > 1 && restored->last().topic_id() == topic->id()) {
      return restored->terms()[restored->terms().size() - 2].writer;
    }
  }
  return {};
}

}  // namespace moldau::links
